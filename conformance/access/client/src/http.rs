//! Buffered HTTP requests to a target.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};

use hyper::header::{HeaderName, HeaderValue};

use crate::fault::Cut;
use crate::retry::{Backoff, after_lost_connection};
use crate::transport::{Transport, TransportError};
use crate::{ChildLink, Unreachable};

/// An HTTP client for one server.
#[derive(Debug, Default)]
pub struct HttpClient {
    pool: Arc<Mutex<Pool>>,
    child: Option<Arc<ChildLink>>,
    /// Set once a connection without TLS has broken: some emulators close a connection after its first response without
    /// announcing it. TLS connections are always reused, because a handshake costs more than a request.
    keep_alive_disabled: AtomicBool,
}

/// Connections, and the conditions under which they were opened.
#[derive(Debug, Default)]
pub(crate) struct Pool {
    transport: Arc<Transport>,
    clock_offset: Duration,
    closes_connections: bool,
}

impl Pool {
    /// Closes the idle connections to a child, and the others when their requests have ended.
    pub(crate) fn close(&mut self) {
        self.transport = Arc::new(Transport::to_child());
    }
}

impl HttpClient {
    /// A client for a child process, or else for any server.
    pub(crate) fn over(child: Option<&Arc<ChildLink>>) -> Self {
        let transport = child.map(|_| Arc::new(Transport::to_child()));
        let pool = Arc::new(Mutex::new(Pool {
            transport: transport.unwrap_or_default(),
            clock_offset: Duration::ZERO,
            closes_connections: false,
        }));
        child.inspect(|it| it.note_pool(&pool));
        Self { pool, child: child.cloned(), ..Self::default() }
    }

    /// Another client for the same kind of server.
    pub(crate) fn sibling(&self) -> Self {
        Self::over(self.child.as_ref())
    }

    /// The time to sign a request with.
    pub(crate) fn signing_time(&self) -> SystemTime {
        self.child.as_ref().map_or_else(SystemTime::now, |it| it.now())
    }

    /// The connection pool, which is replaced in two cases. After the child's clock has moved, the next request would
    /// race with the server's idle time-out. After keep-alive was turned off, `Connection: close` alone would not keep
    /// a request off an idle connection.
    fn transport(&self, closes_connections: bool) -> Arc<Transport> {
        let mut pool = self.pool.lock().unwrap_or_else(PoisonError::into_inner);
        let clock_offset = self.child.as_ref().map_or(Duration::ZERO, |it| it.clock_offset());
        if (pool.clock_offset, pool.closes_connections) != (clock_offset, closes_connections) {
            let transport = self.child.as_ref().map(|_| Arc::new(Transport::to_child()));
            *pool = Pool { transport: transport.unwrap_or_default(), clock_offset, closes_connections };
        }
        pool.transport.clone()
    }

    /// Sends a GET, or a POST if there is a JSON body. Returns the status and the response body.
    ///
    /// # Errors
    /// No complete response arrived.
    pub async fn send(&self, url: &str, json: Option<String>) -> Result<(u16, Vec<u8>), Unreachable> {
        let method = if json.is_some() { "POST" } else { "GET" };
        let content_type = || ("content-type".to_owned(), "application/json".to_owned());
        let headers = json.iter().map(|_| content_type()).collect();
        let body = json.map(String::into_bytes);
        let answer = self.request(method, url, headers, body).await?;
        Ok((answer.status, answer.body))
    }

    /// Sends a request once.
    ///
    /// # Errors
    /// No complete response arrived.
    pub async fn request(
        &self,
        method: &str,
        url: &str,
        headers: Vec<(String, String)>,
        body: Option<Vec<u8>>,
    ) -> Result<HttpResponse, Unreachable> {
        self.request_or_cut(method, url, headers, body, None).await
    }

    /// Sends a request. With a `cut`, the connection is closed before the response, so the result is always an error.
    pub(crate) async fn request_or_cut(
        &self,
        method: &str,
        url: &str,
        headers: Vec<(String, String)>,
        body: Option<Vec<u8>>,
        cut: Option<Cut>,
    ) -> Result<HttpResponse, Unreachable> {
        if let Some(silence) = self.child.as_ref().and_then(|it| it.given_up_after()) {
            return Err(Unreachable::Timeout(silence.as_secs()));
        }
        let length = body.as_ref().map(|body| ("content-length".to_owned(), body.len().to_string()));
        let avoids_keep_alive = self.child.as_ref().is_some_and(|it| it.avoids_keep_alive());
        let close = (avoids_keep_alive || self.keep_alive_disabled.load(Ordering::Relaxed))
            .then(|| ("connection".to_owned(), "close".to_owned()));
        let transport = self.transport(close.is_some());
        let build = || -> hyper::http::Result<_> {
            let mut request =
                hyper::Request::builder().method(method).uri(url).body(body.unwrap_or_default().into())?;
            // The caller's headers come last, so that they replace the defaults.
            for (name, value) in close.into_iter().chain(length).chain(headers) {
                request.headers_mut().insert(HeaderName::try_from(name)?, HeaderValue::try_from(value)?);
            }
            Ok(request)
        };
        let request = build().map_err(|error| Unreachable::Broken(error.to_string()))?;
        if let Some(cut) = cut {
            transport.cut(request, cut).await?;
            return Err(Unreachable::Broken("the client has closed the connection".to_owned()));
        }
        let response = transport.fetch(request).await;
        if matches!(response, Err(TransportError::Interrupted(_))) && !url.starts_with("https:") {
            self.keep_alive_disabled.store(true, Ordering::Relaxed);
        }
        let (head, body) = response?.into_parts();
        let headers = head
            .headers
            .iter()
            .map(|(name, value)| (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into_owned()));
        Ok(HttpResponse { status: head.status.as_u16(), headers: headers.collect(), body })
    }

    /// As [`HttpClient::request`], for a request that is safe to repeat: a lost connection, an occasional HTTP 500 or a
    /// throttle is retried.
    pub(crate) async fn request_retried(
        &self,
        method: &str,
        url: &str,
        headers: Vec<(String, String)>,
        body: Option<Vec<u8>>,
    ) -> Result<HttpResponse, Unreachable> {
        let mut backoff = Backoff::default();
        loop {
            let send = || self.request(method, url, headers.clone(), body.clone());
            let answer = after_lost_connection(send().await, send).await?;
            let pause = match answer.status {
                500 | 502 | 504 => backoff.server_error(),
                429 | 503 => backoff.throttle(),
                _ => None,
            };
            match pause {
                Some(pause) => tokio::time::sleep(pause).await,
                None => return Ok(answer),
            }
        }
    }
}

/// A complete HTTP response.
#[derive(Clone, Debug)]
pub struct HttpResponse {
    /// HTTP status.
    pub status: u16,
    /// The headers, with lower-case names.
    pub headers: Vec<(String, String)>,
    /// The body's bytes.
    pub body: Vec<u8>,
}

impl HttpResponse {
    /// The value of a header, by its lower-case name.
    pub fn header(&self, name: &str) -> Option<&str> {
        let found = self.headers.iter().find(|(header_name, _)| header_name == name);
        found.map(|(_, value)| value.as_str())
    }
}

impl From<TransportError> for Unreachable {
    fn from(error: TransportError) -> Self {
        match error {
            TransportError::Connect(cause) => Self::Refused(cause),
            TransportError::Timeout(waited) => Self::Timeout(waited.as_secs()),
            TransportError::Interrupted(_) => Self::Broken(error.to_string()),
            TransportError::TooLarge(_) => Self::TooLarge(error.to_string()),
        }
    }
}

/// A URL without its path.
pub fn origin(url: &str) -> &str {
    let host = url.find("://").map_or(0, |index| index + 3);
    let path = url.get(host..).and_then(|rest| rest.find('/'));
    path.and_then(|path| url.get(..host + path)).unwrap_or(url)
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::*;
    use crate::limits::HANG_LIMIT;

    #[tokio::test]
    async fn an_endless_body_is_rejected_for_its_size() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        tokio::spawn(async move {
            let (mut connection, _) = listener.accept().await.unwrap();
            connection.read_u8().await.unwrap();
            connection.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
            let piece = vec![b' '; 1 << 20];
            while connection.write_all(&piece).await.is_ok() {}
        });
        let http = HttpClient::default();
        http.pool.lock().unwrap().transport = Arc::new(Transport::new(HANG_LIMIT));
        let error = http.send(&url, None).await.unwrap_err();
        assert!(error.to_string().contains("limit of 64 MiB"), "{error}");
    }

    #[tokio::test]
    async fn keep_alive_is_disabled_after_an_unannounced_close() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        let server = tokio::spawn(async move {
            loop {
                let (mut connection, _) = listener.accept().await.unwrap();
                tokio::spawn(async move {
                    let mut request = [0; 1_024];
                    assert_ne!(connection.read(&mut request).await.unwrap(), 0);
                    let answer = b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}";
                    connection.write_all(answer).await.unwrap();
                    // The next request is read and gets no response.
                    drop(connection.read(&mut request).await);
                });
            }
        });
        let http = HttpClient::default();
        // Two requests leave two idle connections. A request meets one unless it comes so late that the client has
        // closed them.
        let meeting = async {
            loop {
                let (one, other) = tokio::join!(http.send(&url, None), http.send(&url, None));
                if one.is_err() || other.is_err() || http.send(&url, None).await.is_err() {
                    break;
                }
            }
        };
        tokio::time::timeout(HANG_LIMIT, meeting).await.unwrap();
        for _ in 0..4 {
            http.send(&url, None).await.unwrap();
        }
        server.abort();
    }
}
