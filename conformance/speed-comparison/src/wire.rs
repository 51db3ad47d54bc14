//! Requests as bytes that are made once, and answers read only as far as their end has to be found.
//!
//! A general HTTP client costs as much as a fast service, and would hide the difference between two of them.

use std::io::{Error, ErrorKind, Result};
use std::net::SocketAddr;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Headers of an answer at most.
const HEADERS_MAX: usize = 64;
/// How much is read at once, in bytes.
const READ_BYTES: usize = 64 * 1024;

/// Emulators read who calls and verify nothing.
fn authorization(service: &str) -> String {
    format!(
        "AWS4-HMAC-SHA256 Credential=lookback/20260101/us-east-1/{service}/aws4_request, \
         SignedHeaders=host;x-amz-date, Signature=00"
    )
}

/// A request of a DynamoDB operation.
pub fn operation(host: &str, name: &str, body: &[u8]) -> Vec<u8> {
    let target = format!(
        "X-Amz-Target: DynamoDB_20120810.{name}\r\nContent-Type: application/x-amz-json-1.0\r\n"
    );
    request("POST", "/", host, "dynamodb", &target, body)
}

/// A request of S3.
pub fn of_s3(host: &str, method: &str, path: &str) -> Vec<u8> {
    request(
        method,
        path,
        host,
        "s3",
        "X-Amz-Content-Sha256: UNSIGNED-PAYLOAD\r\n",
        b"",
    )
}

/// A request of any kind; `more` are whole lines of headers.
pub fn request(
    method: &str,
    path: &str,
    host: &str,
    service: &str,
    more: &str,
    body: &[u8],
) -> Vec<u8> {
    let mut bytes = format!(
        "{method} {path} HTTP/1.1\r\nHost: {host}\r\n{more}X-Amz-Date: 20260101T000000Z\r\nAuthorization: {}\r\nContent-Length: {}\r\n\r\n",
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

struct Head {
    status: u16,
    bytes: usize,
    framing: Framing,
    closes: bool,
}

/// A connection that is kept, and made anew where the service closes it.
#[derive(Debug)]
pub struct Connection {
    address: SocketAddr,
    stream: Option<TcpStream>,
    buffer: Vec<u8>,
    /// The body of the last answer lies here in the buffer, or in `joined` where it came in chunks.
    body: std::ops::Range<usize>,
    joined: Option<Vec<u8>>,
}

impl Connection {
    /// One to this address; it is made with the first request.
    pub fn new(address: SocketAddr) -> Self {
        Self {
            address,
            stream: None,
            buffer: Vec::new(),
            body: 0..0,
            joined: None,
        }
    }

    /// Sends a request and waits for the end of its answer; gives the status.
    ///
    /// # Errors
    /// No answer came, or none of HTTP.
    pub async fn send(&mut self, request: &[u8]) -> Result<u16> {
        if self.stream.is_some() {
            match self.exchange(request).await {
                // A service may close a connection that has rested: the request did not reach it.
                Err(_) if self.buffer.is_empty() => {}
                answered => return answered,
            }
        }
        let stream = TcpStream::connect(self.address).await?;
        stream.set_nodelay(true)?;
        self.stream = Some(stream);
        self.exchange(request).await
    }

    /// The body of the last answer.
    pub fn body(&self) -> &[u8] {
        let kept = || self.buffer.get(self.body.clone()).unwrap_or_default();
        self.joined.as_deref().unwrap_or_else(kept)
    }

    async fn exchange(&mut self, request: &[u8]) -> Result<u16> {
        self.buffer.clear();
        self.joined = None;
        // Taken out: whoever gives up waiting leaves no connection with half an answer in it.
        let mut stream = self.stream.take().ok_or(ErrorKind::NotConnected)?;
        stream.write_all(request).await?;
        let head = loop {
            if read(&mut stream, &mut self.buffer).await? == 0 {
                return Err(ErrorKind::UnexpectedEof.into());
            }
            match head(&self.buffer)? {
                // An interim answer (100 Continue) comes before the real one.
                Some(head) if head.status < 200 => drop(self.buffer.drain(..head.bytes)),
                Some(head) => break head,
                None => {}
            }
        };
        match head.framing {
            Framing::Length(length) => {
                within_limit(length)?;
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
                let came = self.buffer.get(head.bytes..).unwrap_or_default();
                if let Some(body) = joined(came)? {
                    self.joined = Some(body);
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
    within_limit(buffer.len())?;
    buffer.reserve(READ_BYTES);
    stream.read_buf(buffer).await
}

fn within_limit(bytes: usize) -> Result<()> {
    const ANSWER_MIB_MAX: usize = 64;
    if bytes > ANSWER_MIB_MAX << 20 {
        return Err(invalid(format!(
            "longer than the limit of {ANSWER_MIB_MAX} MiB"
        )));
    }
    Ok(())
}

fn invalid(error: impl std::fmt::Display) -> Error {
    Error::new(
        ErrorKind::InvalidData,
        format!("no answer of HTTP: {error}"),
    )
}

/// The head of an answer, once it is there whole.
fn head(bytes: &[u8]) -> Result<Option<Head>> {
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
    let says = |name: &str, word: &str| {
        header(name).is_some_and(|value| value.eq_ignore_ascii_case(word.as_bytes()))
    };
    let length_header = header("content-length").and_then(|value| std::str::from_utf8(value).ok());
    let framing = if matches!(status, 100..200 | 204 | 304) {
        Framing::Length(0)
    } else if says("transfer-encoding", "chunked") {
        Framing::Chunks
    } else if let Some(value) = length_header {
        Framing::Length(value.parse().map_err(invalid)?)
    } else {
        Framing::UntilClosed
    };
    let closes = match response.version {
        Some(0) => !says("connection", "keep-alive"),
        _ => says("connection", "close"),
    };
    Ok(Some(Head {
        status,
        bytes: length,
        framing,
        closes: closes || framing == Framing::UntilClosed,
    }))
}

/// The body that came in chunks, once the last one is there.
fn joined(mut came: &[u8]) -> Result<Option<Vec<u8>>> {
    // Joined only at the end: this runs again after every read.
    let mut chunks: Vec<&[u8]> = Vec::new();
    loop {
        let size =
            httparse::parse_chunk_size(came).map_err(|_| invalid("a chunk without a size"))?;
        let httparse::Status::Complete((skip, size)) = size else {
            return Ok(None);
        };
        let end = usize::try_from(size).map_err(invalid)?.saturating_add(skip);
        // Each chunk ends with an empty line; the last one is empty, and nobody sends trailers here.
        let (Some(chunk), Some(rest)) = (came.get(skip..end), came.get(end.saturating_add(2)..))
        else {
            return Ok(None);
        };
        if chunk.is_empty() {
            return Ok(Some(chunks.concat()));
        }
        chunks.push(chunk);
        came = rest;
    }
}

#[cfg(test)]
mod tests;
