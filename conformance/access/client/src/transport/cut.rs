//! Simulates a client that disconnects: sends a request, or half of its body, and closes the connection. The bytes are
//! written by hand, because an HTTP client that is dropped does not say how much it has sent.

use bytes::Bytes;
use hyper::Request;
use hyper_util::rt::TokioIo;
use lookback_command::chain;
use rustls::RootCertStore;
use tokio::io::AsyncWriteExt as _;
use tokio::time::timeout;
use tower_service::Service as _;

use super::{Transport, TransportError, tcp, tls, with_tls};
use crate::fault::Cut;
use crate::trust;

impl Transport {
    pub(crate) async fn cut(&self, request: Request<Bytes>, cut: Cut) -> Result<(), TransportError> {
        let (uri, body) = (request.uri(), request.body());
        let mut connector = match uri.scheme_str() {
            Some("https") if self.is_to_child => with_tls(tcp(), crate::link::tls_config()),
            Some("https") => tls(tcp(), trust::roots()),
            _ => tls(tcp(), RootCertStore::empty()),
        };
        let stream = connector.call(uri.clone()).await;
        let stream = stream.map_err(|error| TransportError::Connect(chain(error.as_ref())))?;
        let path = uri.path_and_query().map_or("/", |it| it.as_str());
        let mut bytes = format!("{} {path} HTTP/1.1\r\n", request.method()).into_bytes();
        let host = uri.authority().map(|it| ("host", it.as_str().as_bytes()));
        let headers = request.headers().iter();
        let headers = headers.map(|(name, value)| (name.as_str(), value.as_bytes()));
        for (name, value) in headers.chain(host.filter(|_| !request.headers().contains_key("host"))) {
            bytes.extend([name.as_bytes(), b": ", value, b"\r\n"].concat());
        }
        let sent_bytes = match cut {
            Cut::InRequest => body.len() / 2,
            Cut::BeforeResponse => body.len(),
        };
        bytes.extend(b"\r\n".iter().chain(body.iter().take(sent_bytes)));
        let mut stream = TokioIo::new(stream);
        let written = timeout(self.stall_max, async {
            stream.write_all(&bytes).await?;
            stream.flush().await
        });
        match written.await {
            Ok(written) => written.map_err(|error| TransportError::Interrupted(chain(&error))),
            Err(_) => Err(TransportError::Timeout(self.stall_max)),
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt as _;
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn the_server_reads_as_much_as_was_sent_and_then_the_end() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        for (cut, body) in [(Cut::InRequest, "ab"), (Cut::BeforeResponse, "abcd")] {
            let request = Request::post(format!("http://{address}/")).header("content-length", 4);
            let request = request.body("abcd".into()).unwrap();
            Transport::default().cut(request, cut).await.unwrap();
            let (mut connection, mut text) = (listener.accept().await.unwrap().0, String::new());
            connection.read_to_string(&mut text).await.unwrap();
            let head = format!("POST / HTTP/1.1\r\ncontent-length: 4\r\nhost: {address}\r\n\r\n");
            assert_eq!(text, head + body);
        }
    }
}
