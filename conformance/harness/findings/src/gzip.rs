//! Decompresses the objects of exports and imports, within a limit.

use std::io::{self, Read as _};

use flate2::read::MultiGzDecoder;
use lookback_files::limits::{Exceeded, OBJECT};

/// The first bytes of every gzip file.
pub const MAGIC: [u8; 2] = [0x1f, 0x8b];

/// Decompresses gzip; returns other bytes unchanged. The inner error means that the object is corrupt. The outer error
/// means that it exceeds Lookback's own limits, which is no defect of the service.
pub fn decompress(bytes: &[u8]) -> Result<io::Result<Vec<u8>>, Exceeded> {
    if !bytes.starts_with(&MAGIC) {
        return Ok(Ok(bytes.to_vec()));
    }
    let mut decompressed = Vec::new();
    let mut decoder = MultiGzDecoder::new(bytes).take(OBJECT.max as u64 + 1);
    match decoder.read_to_end(&mut decompressed) {
        Ok(length) => OBJECT.check(length).map(|()| Ok(decompressed)),
        Err(error) if error.kind() == io::ErrorKind::OutOfMemory => Err(Exceeded::Memory(OBJECT)),
        Err(error) => Ok(Err(error)),
    }
}
