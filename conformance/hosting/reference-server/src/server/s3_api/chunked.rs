//! Decodes `aws-chunked` bodies: length-prefixed chunks followed by checksum trailers. Chunk signatures are not
//! verified.

use axum::body::Bytes;
use futures::{Stream, StreamExt};
use http_body_util::StreamBody;
use hyper::body::Frame;

use super::digests::Trailers;

/// The longest line between two chunks, in bytes.
const LINE_BYTES_MAX: usize = 16 * 1024;

/// An `aws-chunked` body could not be decoded.
#[derive(Debug, thiserror::Error)]
pub enum ChunkError {
    /// A chunk header is missing or invalid.
    #[error("the body is not aws-chunked: {0}")]
    Malformed(String),
    /// The connection broke.
    #[error("the body ended early: {0}")]
    Broken(#[from] axum::Error),
}

/// Streams the payload, and stores the trailing headers in `trailers`.
pub fn decoded(
    body: impl Stream<Item = Result<Bytes, axum::Error>> + Send + Unpin + 'static,
    trailers: Trailers,
) -> StreamBody<impl Stream<Item = Result<Frame<Bytes>, ChunkError>> + Send> {
    let state = (body, Decoder::default(), trailers);
    StreamBody::new(futures::stream::try_unfold(state, |(mut body, mut decoder, trailers)| async move {
        loop {
            if let Some(chunk) = decoder.next()? {
                return Ok(Some((Frame::data(chunk), (body, decoder, trailers))));
            }
            match body.next().await {
                Some(bytes) => decoder.buffer.extend_from_slice(&bytes?),
                None => {
                    trailers.set(decoder.finish()?);
                    return Ok(None);
                }
            }
        }
    }))
}

#[derive(Debug, Default)]
struct Decoder {
    buffer: Vec<u8>,
    /// Bytes of the chunk that are still to come.
    remaining_bytes: usize,
    has_read_chunk_header: bool,
    finished: bool,
}

impl Decoder {
    /// The next payload bytes. Returns `None` if more input is needed or the payload has ended.
    fn next(&mut self) -> Result<Option<Bytes>, ChunkError> {
        loop {
            if self.finished {
                // Only short trailers follow the last chunk.
                self.buffer.truncate(LINE_BYTES_MAX);
                return Ok(None);
            }
            if self.remaining_bytes > 0 {
                let count = self.remaining_bytes.min(self.buffer.len());
                if count == 0 {
                    return Ok(None);
                }
                self.remaining_bytes -= count;
                return Ok(Some(self.buffer.drain(..count).collect()));
            }
            let Some(line) = self.take_line()? else {
                return Ok(None);
            };
            // The line feed that ends a chunk.
            if line.is_empty() && self.has_read_chunk_header {
                continue;
            }
            let size = line.split(';').next().unwrap_or_default();
            let size = usize::from_str_radix(size, 16).map_err(|_| ChunkError::Malformed(line.clone()))?;
            (self.remaining_bytes, self.has_read_chunk_header, self.finished) = (size, true, size == 0);
        }
    }

    /// Removes the next CRLF-terminated line from the buffer. Returns `None` if the line is incomplete.
    fn take_line(&mut self) -> Result<Option<String>, ChunkError> {
        let Some(end) = self.buffer.windows(2).position(|pair| pair == b"\r\n") else {
            return match self.buffer.len() {
                0..=LINE_BYTES_MAX => Ok(None),
                _ => Err(ChunkError::Malformed("a line has no end".to_owned())),
            };
        };
        let line: Vec<u8> = self.buffer.drain(..end + 2).take(end).collect();
        Ok(Some(String::from_utf8_lossy(&line).into_owned()))
    }

    /// Returns the trailers, or an error if the body ended before the last chunk.
    fn finish(&self) -> Result<String, ChunkError> {
        match self.finished {
            true => Ok(String::from_utf8_lossy(&self.buffer).into_owned()),
            false => Err(ChunkError::Malformed("there is no last chunk".to_owned())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Decodes a body that arrives in frames of `frame_bytes`.
    async fn read(body: &str, frame_bytes: usize) -> Result<String, String> {
        let chunks: Vec<_> =
            body.as_bytes().chunks(frame_bytes).map(|chunk| Ok(Bytes::copy_from_slice(chunk))).collect();
        let collected =
            http_body_util::BodyExt::collect(decoded(futures::stream::iter(chunks), Trailers::default())).await;
        let bytes = collected.map_err(|error| error.to_string())?.to_bytes();
        Ok(String::from_utf8(bytes.to_vec()).unwrap())
    }

    #[tokio::test]
    async fn chunks_are_joined_however_they_arrive() {
        let signed = "3;chunk-signature=ab\r\nabc\r\n2;chunk-signature=cd\r\nde\r\n0;chunk-signature=ef\r\n\r\n";
        let with_trailer = "5\r\na\r\nbc\r\n0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n";
        for frame_bytes in [1, 2, 7, 1000] {
            assert_eq!(read(signed, frame_bytes).await, Ok("abcde".to_owned()));
            assert_eq!(read(with_trailer, frame_bytes).await, Ok("a\r\nbc".to_owned()));
            assert_eq!(read("0\r\n\r\n", frame_bytes).await, Ok(String::new()));
        }
    }

    #[tokio::test]
    async fn malformed_chunks_are_rejected() {
        for body in ["", "x\r\n", "3\r\nab", "3\r\nabc\r\n"] {
            assert!(read(body, 4).await.is_err(), "{body:?}");
        }
    }
}
