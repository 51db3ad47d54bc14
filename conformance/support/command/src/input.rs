//! Reads the user's files as text.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use encoding_rs_io::DecodeReaderBytesBuilder;
use lookback_files::limits::FILE;

/// The text of a stream in UTF-8, without a byte-order mark. UTF-16 is known by its mark. Other bytes pass unchecked.
pub fn decoded(bytes: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(bytes)
}

/// Reads a whole text file.
///
/// # Errors
/// It cannot be read, exceeds [`FILE`], or is no text.
pub fn read(path: &Path) -> io::Result<String> {
    // The bytes are counted, because a pipe or a device has no size to ask for.
    let mut text = decoded(File::open(path)?).take(FILE.max as u64);
    let mut bytes = Vec::new();
    text.read_to_end(&mut bytes)?;
    FILE.check(bytes.len() + text.into_inner().read(&mut [0])?)?;
    String::from_utf8(bytes).map_err(|error| {
        let (before, rest) = error.as_bytes().split_at(error.utf8_error().valid_up_to());
        let line = before.split(|byte| *byte == b'\n').count();
        let byte = rest.first().copied().unwrap_or_default();
        let why = format!(
            "line {line} is not UTF-8: it has the byte 0x{byte:02x}; save the file as UTF-8, or unpack it first if it is an archive"
        );
        io::Error::new(io::ErrorKind::InvalidData, why)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_bytes(bytes: &[u8]) -> io::Result<String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, bytes).unwrap();
        read(file.path())
    }

    #[test]
    fn a_file_with_a_byte_order_mark_opens() {
        for text in ["", "1", "{\"é\": \"😀\"}"] {
            let marked = format!("\u{feff}{text}");
            let wide = |unit: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(unit).collect();
            let mut forms: Vec<Vec<u8>> = vec![text.into(), marked.clone().into()];
            if !text.is_empty() {
                forms.extend([wide(u16::to_le_bytes), wide(u16::to_be_bytes)]);
            }
            for bytes in forms {
                assert_eq!(read_bytes(&bytes).unwrap(), text, "{bytes:?}");
            }
        }
    }

    #[test]
    fn a_byte_of_another_encoding_is_located() {
        let error = read_bytes(b"{\n\"title\": \"\xe9t\xe9\"}").unwrap_err();
        let start = "line 2 is not UTF-8: it has the byte 0xe9";
        assert!(error.to_string().starts_with(start), "{error}");
    }
}
