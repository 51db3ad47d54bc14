//! A raw HTTP client, which can also send malformed requests.

use std::net::SocketAddr;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::HANG_LIMIT;

/// An unprocessed HTTP response.
#[derive(Debug)]
pub struct RawResponse {
    pub status: u16,
    /// The status line and the headers.
    pub head: String,
    pub body: Vec<u8>,
}

impl RawResponse {
    pub fn header(&self, name: &str) -> Option<&str> {
        self.head
            .lines()
            .skip(1)
            .filter_map(|line| line.split_once(':'))
            .find_map(|(header_name, value)| header_name.eq_ignore_ascii_case(name).then(|| value.trim()))
    }

    pub fn text(&self) -> String {
        String::from_utf8(self.body.clone()).unwrap()
    }

    pub fn json(&self) -> serde_json::Value {
        serde_json::from_slice(&self.body).unwrap_or_else(|error| panic!("{error}: {}", self.text()))
    }

    /// The error code: what follows `#` in the body's `__type`.
    pub fn error(&self) -> String {
        let body = self.json();
        body["__type"].as_str().unwrap().rsplit('#').next().unwrap().to_owned()
    }
}

/// One connection.
pub struct Client {
    stream: TcpStream,
    unparsed: Vec<u8>,
}

impl Client {
    pub async fn connect(addr: SocketAddr) -> Self {
        Self { stream: TcpStream::connect(addr).await.unwrap(), unparsed: Vec::new() }
    }

    /// Sends bytes. Errors are ignored, because the server may already have responded and closed the connection.
    pub async fn send(&mut self, bytes: &[u8]) {
        let _ = self.stream.write_all(bytes).await;
    }

    /// The next response, or `None` if the server closed the connection without one.
    pub async fn receive(&mut self) -> Option<RawResponse> {
        let read = async {
            let head_end = loop {
                if let Some(offset) = self.unparsed.windows(4).position(|window| window == b"\r\n\r\n") {
                    break offset + 4;
                }
                self.read_more().await?;
            };
            let head = String::from_utf8(self.unparsed.drain(..head_end).collect()).unwrap();
            let status = head.split(' ').nth(1).unwrap().parse().unwrap();
            let mut raw = RawResponse { status, head, body: Vec::new() };
            let length = raw.header("content-length").map_or(0, |text| text.parse().unwrap());
            while self.unparsed.len() < length {
                self.read_more().await?;
            }
            raw.body = self.unparsed.drain(..length).collect();
            Some(raw)
        };
        tokio::time::timeout(HANG_LIMIT, read).await.expect("the server answers")
    }

    /// Whether the server closes its side.
    pub async fn is_closed(&mut self) -> bool {
        tokio::time::timeout(HANG_LIMIT, async { while self.read_more().await.is_some() {} }).await.is_ok()
    }

    async fn read_more(&mut self) -> Option<()> {
        let mut buffer = [0; 16 * 1024];
        let length = self.stream.read(&mut buffer).await.ok().filter(|length| *length > 0)?;
        self.unparsed.extend_from_slice(&buffer[..length]);
        Some(())
    }
}

/// An Authorization header for DynamoDB with this access key and a dummy signature.
pub fn authorization(access_key: &str, region: &str) -> String {
    format!(
        "AWS4-HMAC-SHA256 Credential={access_key}/20260101/{region}/dynamodb/aws4_request, SignedHeaders=host, Signature=0"
    )
}

/// The bytes of an HTTP request. `line` is the method and the path, such as `GET /`.
pub fn request(line: &str, headers: &[(&str, &str)], body: &[u8]) -> Vec<u8> {
    let mut text = format!("{line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}\r\n", body.len());
    for (name, value) in headers {
        text.push_str(&format!("{name}: {value}\r\n"));
    }
    let mut bytes = (text + "\r\n").into_bytes();
    bytes.extend_from_slice(body);
    bytes
}

/// The bytes of a signed request for the DynamoDB operation `name`.
pub fn operation(name: &str, body: &[u8]) -> Vec<u8> {
    let target = format!("DynamoDB_20120810.{name}");
    request("POST /", &[("X-Amz-Target", &target), ("Authorization", &authorization("k", "us-east-1"))], body)
}

/// Sends bytes on a new connection and reads one response.
pub async fn round_trip(addr: SocketAddr, bytes: &[u8]) -> RawResponse {
    let mut client = Client::connect(addr).await;
    client.send(bytes).await;
    client.receive().await.expect("an answer")
}
