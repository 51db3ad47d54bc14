//! Adapts the shared transport to `object_store`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use futures::{StreamExt, TryStreamExt};
use http_body_util::StreamBody;
use hyper::body::Frame;
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpResponseBody, HttpService,
};

use crate::Unreachable;
use crate::limits::BODY_BYTES_MAX;
use crate::retry::Backoff;
use crate::transport::{Transport, TransportError};

/// Makes `object_store` send its requests through a [`Transport`].
#[derive(Clone, Copy, Debug)]
pub struct Connector;

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(Transport::default()))
    }
}

/// How long an outage is waited out by a [`Retrying`] that is patient. A signature is valid for 15 minutes.
const PATIENCE: Duration = Duration::from_secs(600);
/// The unit of the pauses. An endpoint that has never responded may be the wrong one, and is given up after three
/// seconds.
const PAUSE_UNIT: Duration = Duration::from_millis(2);

/// Like [`Connector`], but repeats failed requests by the shared retry policy, in place of that of `object_store`.
#[derive(Clone, Debug, Default)]
pub(super) struct Retrying {
    transport: Arc<Transport>,
    /// Whether requests wait out an outage, which they do once the endpoint has responded. `None` if they never do.
    is_patient: Option<Arc<AtomicBool>>,
}

impl Retrying {
    /// A connector that waits out outages once the endpoint has responded, so that a long read is not lost.
    pub fn patient_after_an_answer() -> Self {
        Self { is_patient: Some(Arc::default()), ..Self::default() }
    }

    pub fn be_patient(&self) {
        self.is_patient.iter().for_each(|it| it.store(true, Ordering::Relaxed));
    }
}

impl HttpConnector for Retrying {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for Retrying {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let is_patient = self.is_patient.iter().any(|it| it.load(Ordering::Relaxed));
        let patience = if is_patient { PATIENCE } else { Duration::ZERO };
        let mut backoff = Backoff::new(PAUSE_UNIT).with_patience(patience);
        loop {
            let error = match self.transport.stream(request.clone()).await {
                Ok(response) if matches!(response.status().as_u16(), 408 | 429 | 500..) => {
                    Unreachable::Broken(format!("S3 answers with HTTP {}", response.status()))
                }
                Ok(response) => {
                    self.be_patient();
                    return Ok(response);
                }
                Err(error) => error.into(),
            };
            if !backoff.retries_unanswered(&error).await {
                // `object_store` does not repeat a request after an error of this kind.
                return Err(HttpError::new(HttpErrorKind::Unknown, error));
            }
        }
    }
}

/// Converts an error. Its kind determines whether `object_store` retries the request.
fn http_error(error: TransportError) -> HttpError {
    let kind = match error {
        TransportError::Connect(_) => HttpErrorKind::Connect,
        TransportError::Interrupted(_) => HttpErrorKind::Interrupted,
        TransportError::Timeout(_) => HttpErrorKind::Timeout,
        TransportError::TooLarge(_) => HttpErrorKind::Decode,
    };
    HttpError::new(kind, error)
}

#[async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        self.stream(request).await.map_err(http_error)
    }
}

impl Transport {
    async fn stream(&self, request: HttpRequest) -> Result<HttpResponse, TransportError> {
        let reads_an_object = request.method() == "GET" && request.uri().query().is_none();
        let (head, body) = self.send(request).await?.into_parts();
        // Objects are streamed and may have any declared length. All other responses end up in memory.
        let content_length = head.headers.get("content-length");
        let content_length = content_length.and_then(|length| length.to_str().ok()?.parse().ok());
        let object_bytes = content_length.filter(|_| reads_an_object && head.status.is_success());
        let chunks = self.chunks(body, object_bytes.unwrap_or(BODY_BYTES_MAX));
        // Fused, because `object_store` polls an empty body again after its end.
        let frames = chunks.map_ok(Frame::data).map_err(http_error).fuse();
        Ok(HttpResponse::from_parts(head, HttpResponseBody::new(StreamBody::new(frames))))
    }
}

#[cfg(test)]
mod tests {
    use hyper::Request;
    use object_store::client::HttpRequestBody;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;
    use crate::limits::HANG_LIMIT;

    /// Sends a GET to a server that writes these bytes and then stalls.
    async fn get(response_bytes: &'static [u8], stall_max: Duration) -> Result<Vec<u8>, HttpError> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let endpoint = tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            stream.read_u8().await.unwrap();
            stream.write_all(response_bytes).await.unwrap();
            std::future::pending::<()>().await;
        });
        let http = Transport::new(stall_max);
        let request = Request::get(format!("http://{address}/")).body(HttpRequestBody::empty());
        let answer = http.call(request.unwrap()).await;
        let read = match answer {
            Ok(answer) => answer.into_body().bytes().await.map(|bytes| bytes.to_vec()),
            Err(error) => Err(error),
        };
        endpoint.abort();
        read
    }

    #[tokio::test]
    async fn an_endless_answer_is_rejected_for_its_size() {
        let response_bytes = [b"HTTP/1.1 200 OK\r\n\r\n".to_vec(), vec![0; BODY_BYTES_MAX + 1]].concat();
        let error = get(response_bytes.leak(), HANG_LIMIT).await.unwrap_err();
        assert_eq!(error.kind(), HttpErrorKind::Decode, "{error:?}");
    }

    #[tokio::test]
    async fn a_stalled_endpoint_times_out() {
        for response_bytes in ["", "HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\nab"] {
            let error = get(response_bytes.as_bytes(), Duration::from_millis(100)).await.unwrap_err();
            assert_eq!(error.kind(), HttpErrorKind::Timeout, "{response_bytes}: {error:?}");
        }
        let whole = b"HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\nabcd";
        assert_eq!(get(whole, HANG_LIMIT).await.unwrap(), b"abcd");
    }
}
