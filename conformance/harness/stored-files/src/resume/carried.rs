//! Packs the copy of a case that the state file of `--resume` holds. The file is rewritten at every change, so the copy
//! is kept small: gzipped, and then encoded in Base64.

use std::io::{self, Write as _};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use flate2::Compression;
use flate2::write::GzEncoder;
use lookback_case_format::case::Case;

pub(super) fn pack(case: &Case) -> io::Result<String> {
    let mut packed = GzEncoder::new(Vec::new(), Compression::default());
    packed.write_all(case.source().to_string().as_bytes())?;
    Ok(BASE64_STANDARD.encode(packed.finish()?))
}

pub(super) fn unpack(id: &str, packed: &str) -> Result<Case, Box<dyn std::error::Error>> {
    let bytes = lookback_findings::gzip::decompress(&BASE64_STANDARD.decode(packed)?)??;
    Ok(lookback_judge::stored::carried_case(id, &String::from_utf8(bytes)?)?)
}
