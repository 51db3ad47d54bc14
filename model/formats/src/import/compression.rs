//! Decompresses import sources (IMPORT-025..027).

use std::io::{self, BufRead, BufReader, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use flate2::bufread::MultiGzDecoder;
use lookback_files::limits::{IMPORT_EXPANSION, IMPORT_OBJECT};
use ruzstd::decoding::{FrameDecoder, StreamingDecoder};

use super::CountingReader;

/// How the objects of an import are compressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compression {
    /// Uncompressed.
    None,
    /// Gzip, with one or more members.
    Gzip,
    /// Zstandard, with one or more frames.
    Zstd,
}

impl Compression {
    /// Parses an InputCompressionType value.
    pub fn from_name(name: &str) -> Option<Self> {
        match name {
            "NONE" => Some(Self::None),
            "GZIP" => Some(Self::Gzip),
            "ZSTD" => Some(Self::Zstd),
            _ => None,
        }
    }

    /// Wraps an object in a decompressor. An empty object is valid with every compression (IMPORT-021).
    pub(super) fn decompressed<'r>(
        self,
        mut object: impl BufRead + Send + 'r,
    ) -> io::Result<Box<dyn Read + Send + 'r>> {
        let empty = object.fill_buf()?.is_empty();
        let compressed_bytes = Arc::new(AtomicU64::new(0));
        let bytes = Arc::clone(&compressed_bytes);
        let object = BufReader::new(CountingReader { inner: object, bytes });
        let decoder: Box<dyn Read + Send + 'r> = match self {
            Self::None => Box::new(object),
            _ if empty => Box::new(io::empty()),
            Self::Gzip => Box::new(MultiGzDecoder::new(object)),
            Self::Zstd => Box::new(ZstdFrames::BetweenFrames(object)),
        };
        Ok(Box::new(ExpansionLimit { decoder, compressed_bytes, output_bytes: 0 }))
    }
}

/// Stops a decoder whose output is out of proportion to its input.
struct ExpansionLimit<R> {
    decoder: R,
    compressed_bytes: Arc<AtomicU64>,
    output_bytes: u64,
}

impl<R: Read> Read for ExpansionLimit<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.decoder.read(buffer)?;
        self.output_bytes += count as u64;
        let compressed_bytes = self.compressed_bytes.load(Ordering::Relaxed);
        let allowed_bytes = compressed_bytes.saturating_mul(IMPORT_EXPANSION.max as u64);
        if self.output_bytes > allowed_bytes.max(IMPORT_OBJECT.max as u64) {
            return Err(io::Error::other(format!(
                "it expands beyond {} and {} its size; split it or upload it uncompressed",
                IMPORT_OBJECT.amount(),
                IMPORT_EXPANSION.amount()
            )));
        }
        Ok(count)
    }
}

/// Consumes a skippable frame: a 4-byte magic number, a 4-byte length and the payload.
fn skip_frame(object: &mut impl Read) -> io::Result<()> {
    let mut head = [0; 8];
    object.read_exact(&mut head)?;
    let [_, 0x2a, 0x4d, 0x18, length @ ..] = head else {
        return Err(io::Error::other("invalid Zstandard frame header"));
    };
    let length = u64::from(u32::from_le_bytes(length));
    let skipped = io::copy(&mut object.take(length), &mut io::sink())?;
    if skipped < length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(())
}

/// Decodes concatenated Zstandard frames.
enum ZstdFrames<R: Read> {
    /// Before the first frame, or between two frames.
    BetweenFrames(R),
    /// Inside a frame.
    InFrame(Box<StreamingDecoder<R, FrameDecoder>>),
    Failed,
}

impl<R: BufRead> Read for ZstdFrames<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            match std::mem::replace(self, Self::Failed) {
                Self::Failed => return Err(io::Error::other("the object is damaged")),
                Self::BetweenFrames(mut object) => {
                    match object.fill_buf()?.first() {
                        None => {
                            *self = Self::BetweenFrames(object);
                            return Ok(0);
                        }
                        // A skippable frame. pzstd writes one before each data frame.
                        Some(0x50..=0x5f) => {
                            skip_frame(&mut object)?;
                            *self = Self::BetweenFrames(object);
                            continue;
                        }
                        Some(_) => {}
                    }
                    let frame = StreamingDecoder::new(object).map_err(io::Error::other)?;
                    *self = Self::InFrame(Box::new(frame));
                }
                Self::InFrame(mut frame) => {
                    let read = frame.read(buffer)?;
                    if read > 0 || buffer.is_empty() {
                        *self = Self::InFrame(frame);
                        return Ok(read);
                    }
                    // The decoder computes the checksum but does not compare it.
                    let stored_checksum = frame.decoder.get_checksum_from_data();
                    if stored_checksum.is_some() && stored_checksum != frame.decoder.get_calculated_checksum() {
                        return Err(io::Error::other("a frame does not match its checksum"));
                    }
                    *self = Self::BetweenFrames(frame.into_inner());
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decompression_fails_only_if_both_size_and_ratio_exceed_their_limits() {
        for (compressed_bytes, output_bytes, accepted) in [
            (1, IMPORT_OBJECT.max as u64, true),
            (53_000, IMPORT_OBJECT.max as u64 + 1, false),
            (IMPORT_OBJECT.max as u64 / 100, IMPORT_OBJECT.max as u64 + 1, true),
        ] {
            let mut bounded = ExpansionLimit {
                decoder: io::repeat(b'x'),
                compressed_bytes: Arc::new(AtomicU64::new(compressed_bytes)),
                output_bytes: output_bytes - 1,
            };
            assert_eq!(bounded.read(&mut [0]).is_ok(), accepted, "{compressed_bytes}");
        }
    }
}
