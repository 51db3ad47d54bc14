//! Decompresses request bodies. Like DynamoDB, the server accepts gzip and deflate (AWS record 10.16 in
//! `corpus/records`).

use std::io::Read;

use axum::body::Bytes;
use flate2::read::{MultiGzDecoder, ZlibDecoder};

/// Why a body cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecompressError {
    /// The Content-Encoding is unknown or does not match the body. DynamoDB returns HTTP 500.
    InvalidEncoding,
    /// The decompressed body exceeds the size limit. DynamoDB was seen to accept more, but this server bounds its
    /// memory.
    TooLarge,
}

/// Decodes a body according to its Content-Encoding.
///
/// # Errors
/// The encoding is unknown, the data is corrupt, or the result exceeds `bytes_max`.
pub fn decompress(encoding: Option<&str>, body: Bytes, bytes_max: usize) -> Result<Bytes, DecompressError> {
    let Some(encoding) = encoding.filter(|encoding| !encoding.eq_ignore_ascii_case("identity")) else {
        return Ok(body);
    };
    let decoder: Box<dyn Read> = match encoding.to_ascii_lowercase().as_str() {
        "gzip" => Box::new(MultiGzDecoder::new(&*body)),
        "deflate" if !body.is_empty() => Box::new(ZlibDecoder::new(&*body)),
        _ => return Err(DecompressError::InvalidEncoding),
    };
    let mut decompressed = Vec::new();
    let read_limit = bytes_max as u64 + 1;
    decoder.take(read_limit).read_to_end(&mut decompressed).map_err(|_| DecompressError::InvalidEncoding)?;
    if decompressed.len() > bytes_max {
        return Err(DecompressError::TooLarge);
    }
    Ok(decompressed.into())
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use flate2::Compression;
    use flate2::write::{GzEncoder, ZlibEncoder};

    use super::*;

    fn gzip(text: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(text).unwrap();
        encoder.finish().unwrap()
    }

    fn read(encoding: &str, body: Vec<u8>) -> Result<Bytes, DecompressError> {
        decompress(Some(encoding), body.into(), 100)
    }

    #[test]
    fn deflate_requires_a_complete_zlib_stream() {
        let mut encoder = ZlibEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(b"{}").unwrap();
        let body = encoder.finish().unwrap();
        for end in 0..body.len() {
            assert_eq!(read("deflate", body[..end].to_vec()), Err(DecompressError::InvalidEncoding), "{end}");
        }
        assert_eq!(read("deflate", body).unwrap(), "{}");
    }

    #[test]
    fn the_encoding_name_is_case_insensitive() {
        assert_eq!(read("gzip", gzip(b"{}")).unwrap(), "{}");
        assert_eq!(read("GZIP", gzip(b"{}")).unwrap(), "{}");
    }

    #[test]
    fn gzip_may_have_several_members() {
        assert_eq!(read("gzip", [gzip(b"{"), gzip(b"}")].concat()).unwrap(), "{}");
    }

    #[test]
    fn an_uncompressed_body_is_unchanged() {
        assert_eq!(read("identity", b"{}".to_vec()).unwrap(), "{}");
        assert_eq!(decompress(None, Bytes::from_static(b"{}"), 100).unwrap(), "{}");
    }

    #[test]
    fn corrupt_data_and_unknown_encodings_are_rejected() {
        let truncate = |mut body: Vec<u8>| {
            body.pop();
            body
        };
        for (encoding, body) in [
            ("gzip", b"{}".to_vec()),
            ("gzip", Vec::new()),
            ("gzip", truncate(gzip(b"{}"))),
            ("garbage", b"{}".to_vec()),
        ] {
            assert_eq!(read(encoding, body), Err(DecompressError::InvalidEncoding));
        }
    }

    #[test]
    fn the_size_limit_applies_after_decompression() {
        assert_eq!(read("gzip", gzip(&[b' '; 100])).unwrap().len(), 100);
        assert_eq!(read("gzip", gzip(&[b' '; 101])), Err(DecompressError::TooLarge));
    }
}
