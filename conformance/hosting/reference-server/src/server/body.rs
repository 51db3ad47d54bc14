//! Reads request bodies into memory.

use axum::body::{Body, Bytes};
use bytes::BytesMut;
use futures::StreamExt;

/// How much of an oversized body is drained, so that the client gets the error response instead of a connection reset.
const DRAINED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// A request body could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The body exceeds this limit.
    #[error("the body is longer than {0} bytes")]
    TooLarge(usize),
    /// The connection failed before the end of the body.
    #[error("the body ended early: {0}")]
    Broken(axum::Error),
}

/// Reads a body of at most `bytes_max` bytes. A longer body is drained and rejected.
pub async fn read(body: Body, bytes_max: usize) -> Result<Bytes, ReadError> {
    let mut frames = body.into_data_stream();
    // Most bodies arrive in one frame, which is returned without a copy.
    let mut single_frame = Bytes::new();
    let mut joined = BytesMut::new();
    let mut length = 0_usize;
    while let Some(frame) = frames.next().await {
        let frame = frame.map_err(ReadError::Broken)?;
        length += frame.len();
        if length > DRAINED_BYTES_MAX {
            break;
        }
        if length > bytes_max {
            (single_frame, joined) = (Bytes::new(), BytesMut::new());
        } else if single_frame.is_empty() && joined.is_empty() {
            single_frame = frame;
        } else {
            joined.extend_from_slice(&std::mem::take(&mut single_frame));
            joined.extend_from_slice(&frame);
        }
    }
    if length > bytes_max {
        Err(ReadError::TooLarge(bytes_max))
    } else if joined.is_empty() {
        Ok(single_frame)
    } else {
        Ok(joined.freeze())
    }
}
