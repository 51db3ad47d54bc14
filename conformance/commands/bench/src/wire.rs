//! A minimal HTTP/1.1 client: requests are serialized in advance, and responses are only parsed far enough to find
//! their end.
//!
//! A general-purpose HTTP client uses as much CPU as a fast service, and would hide the difference between two such
//! services.

use std::io::{Error, ErrorKind, Result};
use std::net::SocketAddr;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// The maximum number of response headers.
const HEADERS_MAX: usize = 64;
/// How much is read at once, in bytes.
const READ_BYTES: usize = 64 * 1024;

/// A dummy signature: emulators read the credential scope but do not verify it.
fn authorization(service: &str) -> String {
    format!(
        "AWS4-HMAC-SHA256 Credential=lookback/20260101/us-east-1/{service}/aws4_request, \
         SignedHeaders=host;x-amz-date, Signature=00"
    )
}

/// Serializes the HTTP request for the DynamoDB operation `name`.
pub fn operation(host: &str, name: &str, body: &[u8]) -> Vec<u8> {
    let target = format!("X-Amz-Target: DynamoDB_20120810.{name}\r\nContent-Type: application/x-amz-json-1.0\r\n");
    request("POST", "/", host, "dynamodb", &target, body)
}

/// Serializes any request. `service` is the AWS service in the signature, and `extra_headers` consists of complete
/// header lines.
pub fn request(method: &str, path: &str, host: &str, service: &str, extra_headers: &str, body: &[u8]) -> Vec<u8> {
    let mut bytes = format!(
        "{method} {path} HTTP/1.1\r\nHost: {host}\r\n{extra_headers}X-Amz-Date: 20260101T000000Z\r\nAuthorization: {}\r\nContent-Length: {}\r\n\r\n",
        authorization(service),
        body.len()
    )
    .into_bytes();
    bytes.extend_from_slice(body);
    bytes
}

/// How the end of a body is found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Framing {
    Length(usize),
    Chunks,
    UntilClosed,
}

/// The parsed status line and headers of a response.
struct Head {
    status: u16,
    /// The length of the status line and the headers, in bytes.
    bytes: usize,
    framing: Framing,
    /// Whether the service closes the connection after this response.
    closes: bool,
}

/// A keep-alive connection that reconnects when the service closes it.
#[derive(Debug)]
pub struct Connection {
    address: SocketAddr,
    stream: Option<TcpStream>,
    buffer: Vec<u8>,
    /// The position of the last body in the buffer. A chunked body is in `dechunked` instead.
    body: std::ops::Range<usize>,
    dechunked: Option<Vec<u8>>,
}

impl Connection {
    /// A connection that is opened by the first request.
    pub fn new(address: SocketAddr) -> Self {
        Self { address, stream: None, buffer: Vec::new(), body: 0..0, dechunked: None }
    }

    /// Sends a request, reads the whole response, and returns its status.
    ///
    /// # Errors
    /// The connection failed, or the response is not valid HTTP.
    pub async fn send(&mut self, request: &[u8]) -> Result<u16> {
        if self.stream.is_some() {
            match self.exchange(request).await {
                // No response arrived: assume that the service had closed the idle connection, and retry on a new one.
                Err(_) if self.buffer.is_empty() => {}
                result => return result,
            }
        }
        let stream = TcpStream::connect(self.address).await?;
        stream.set_nodelay(true)?;
        self.stream = Some(stream);
        self.exchange(request).await
    }

    /// The body of the last response.
    pub fn body(&self) -> &[u8] {
        let buffered = || self.buffer.get(self.body.clone()).unwrap_or_default();
        self.dechunked.as_deref().unwrap_or_else(buffered)
    }

    async fn exchange(&mut self, request: &[u8]) -> Result<u16> {
        self.buffer.clear();
        self.dechunked = None;
        // Taking the stream closes it on cancellation, so a half-read response is never reused.
        let mut stream = self.stream.take().ok_or(ErrorKind::NotConnected)?;
        stream.write_all(request).await?;
        let head = loop {
            match parse_head(&self.buffer)? {
                // The final response may already be buffered behind an interim one (100 Continue).
                Some(head) if head.status < 200 => drop(self.buffer.drain(..head.bytes)),
                Some(head) => break head,
                None if read(&mut stream, &mut self.buffer).await? == 0 => {
                    return Err(ErrorKind::UnexpectedEof.into());
                }
                None => {}
            }
        };
        match head.framing {
            Framing::Length(length) => {
                check_size_limit(length)?;
                let end = head.bytes + length;
                self.buffer.reserve(end.saturating_sub(self.buffer.len()));
                while self.buffer.len() < end {
                    if read(&mut stream, &mut self.buffer).await? == 0 {
                        return Err(ErrorKind::UnexpectedEof.into());
                    }
                }
                self.body = head.bytes..end;
            }
            Framing::Chunks => loop {
                let received = self.buffer.get(head.bytes..).unwrap_or_default();
                if let Some(body) = decode_chunked(received)? {
                    self.dechunked = Some(body);
                    break;
                }
                if read(&mut stream, &mut self.buffer).await? == 0 {
                    return Err(ErrorKind::UnexpectedEof.into());
                }
            },
            Framing::UntilClosed => {
                while read(&mut stream, &mut self.buffer).await? > 0 {}
                self.body = head.bytes..self.buffer.len();
            }
        }
        if !head.closes {
            self.stream = Some(stream);
        }
        Ok(head.status)
    }
}

async fn read(stream: &mut TcpStream, buffer: &mut Vec<u8>) -> Result<usize> {
    check_size_limit(buffer.len())?;
    buffer.reserve(READ_BYTES);
    stream.read_buf(buffer).await
}

fn check_size_limit(bytes: usize) -> Result<()> {
    const ANSWER_MIB_MAX: usize = 64;
    if bytes > ANSWER_MIB_MAX << 20 {
        return Err(invalid(format!("longer than the limit of {ANSWER_MIB_MAX} MiB")));
    }
    Ok(())
}

fn invalid(error: impl std::fmt::Display) -> Error {
    Error::new(ErrorKind::InvalidData, format!("invalid HTTP response: {error}"))
}

/// Parses a response's head. `None` while it is incomplete.
fn parse_head(bytes: &[u8]) -> Result<Option<Head>> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut response = httparse::Response::new(&mut headers);
    let httparse::Status::Complete(length) = response.parse(bytes).map_err(invalid)? else {
        return Ok(None);
    };
    let status = response.code.unwrap_or_default();
    let header = |name: &str| {
        let mut headers = response.headers.iter();
        let found = headers.find(|header| header.name.eq_ignore_ascii_case(name));
        found.map(|header| header.value.trim_ascii())
    };
    let header_is =
        |name: &str, expected: &str| header(name).is_some_and(|value| value.eq_ignore_ascii_case(expected.as_bytes()));
    let length_header = header("content-length").and_then(|value| std::str::from_utf8(value).ok());
    let framing = if matches!(status, 100..200 | 204 | 304) {
        Framing::Length(0)
    } else if header_is("transfer-encoding", "chunked") {
        Framing::Chunks
    } else if let Some(value) = length_header {
        Framing::Length(value.parse().map_err(invalid)?)
    } else {
        Framing::UntilClosed
    };
    let closes = match response.version {
        // HTTP/1.0 closes the connection by default.
        Some(0) => !header_is("connection", "keep-alive"),
        _ => header_is("connection", "close"),
    };
    Ok(Some(Head { status, bytes: length, framing, closes: closes || framing == Framing::UntilClosed }))
}

/// Decodes a chunked body. `None` while it is incomplete.
fn decode_chunked(mut received: &[u8]) -> Result<Option<Vec<u8>>> {
    // Joined only at the end: this runs again after every read.
    let mut chunks: Vec<&[u8]> = Vec::new();
    loop {
        let size = httparse::parse_chunk_size(received).map_err(|_| invalid("a chunk without a size"))?;
        let httparse::Status::Complete((size_line_bytes, size)) = size else {
            return Ok(None);
        };
        let end = usize::try_from(size).map_err(invalid)?.saturating_add(size_line_bytes);
        // Each chunk ends with CRLF, and the last one is empty. Trailers are not supported.
        let (Some(chunk), Some(rest)) = (received.get(size_line_bytes..end), received.get(end.saturating_add(2)..))
        else {
            return Ok(None);
        };
        if chunk.is_empty() {
            return Ok(Some(chunks.concat()));
        }
        chunks.push(chunk);
        received = rest;
    }
}

#[cfg(test)]
pub(crate) mod tests;
