//! Decodes files as UTF-8: skips a byte-order mark and diagnoses other encodings.

/// The UTF-8 byte-order mark.
const UTF8_BOM: &[u8] = b"\xef\xbb\xbf";

/// A file is not valid UTF-8.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EncodingError {
    /// The file is UTF-16 or UTF-32.
    #[error("this file is in UTF-16 or UTF-32; save it as UTF-8")]
    Wide,
    /// An invalid byte, typically from Latin-1 or Windows-1252.
    #[error("line {line} is not UTF-8: it has the byte 0x{byte:02x}; save the file as UTF-8")]
    Byte {
        /// The line, counted from 1.
        line: usize,
        /// The first invalid byte.
        byte: u8,
    },
}

/// Given the first bytes of a file, returns the offset of its text: 3 after a byte-order mark, otherwise 0.
///
/// # Errors
/// The file is UTF-16 or UTF-32.
pub fn text_begin(first_bytes: &[u8]) -> Result<usize, EncodingError> {
    match first_bytes {
        // All supported formats start with an ASCII character, which includes a zero byte in UTF-16 and UTF-32.
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [0, ..] | [_, 0, ..] => Err(EncodingError::Wide),
        _ if first_bytes.starts_with(UTF8_BOM) => Ok(UTF8_BOM.len()),
        _ => Ok(0),
    }
}

/// Decodes a whole file.
///
/// # Errors
/// It is not in UTF-8.
pub fn text(mut bytes: Vec<u8>) -> Result<String, EncodingError> {
    bytes.drain(..text_begin(&bytes)?);
    String::from_utf8(bytes).map_err(|error| {
        let valid_to = error.utf8_error().valid_up_to();
        let bytes = error.as_bytes();
        let before = bytes.iter().take(valid_to);
        EncodingError::Byte {
            line: 1 + before.filter(|byte| **byte == b'\n').count(),
            byte: bytes.get(valid_to).copied().unwrap_or_default(),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_order_mark_is_skipped() {
        assert_eq!(text(b"\xef\xbb\xbf{}".to_vec()).unwrap(), "{}");
        assert_eq!(text(b"{}".to_vec()).unwrap(), "{}");
        assert_eq!(text(Vec::new()).unwrap(), "");
    }

    #[test]
    fn other_encodings_are_diagnosed() {
        let utf16 =
            |unit: fn(u16) -> [u8; 2]| "{}".encode_utf16().flat_map(unit).collect::<Vec<_>>();
        let little_endian = utf16(u16::to_le_bytes);
        let big_endian = utf16(u16::to_be_bytes);
        let with_bom = [b"\xff\xfe", &*little_endian].concat();
        for bytes in [little_endian, big_endian, with_bom] {
            assert_eq!(text(bytes), Err(EncodingError::Wide));
        }
        let latin1 = b"{\n\"title\": \"\xe9t\xe9\"}".to_vec();
        assert_eq!(
            text(latin1),
            Err(EncodingError::Byte {
                line: 2,
                byte: 0xe9
            })
        );
    }
}
