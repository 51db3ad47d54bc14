//! Undoes what editors, git and formatters do to a manifest, so that its checksum can still be verified.

use lookback_formats::Md5;
use lookback_formats::manifest::{FileEntry, Summary};

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// The manifest as the service formats it: no white space, except a line feed after each entry if it is in JSON Lines
/// format (manifest-files.json). Invalid JSON is returned unchanged, so that errors describe the actual file.
pub fn compact(bytes: &[u8], is_json_lines: bool) -> Vec<u8> {
    if parse_json_values(bytes).is_none() {
        return bytes.to_vec();
    }
    let mut compact = Vec::with_capacity(bytes.len());
    let (mut in_string, mut escaped, mut depth) = (false, false, 0_i64);
    for &byte in bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes) {
        match byte {
            _ if escaped => escaped = false,
            b'"' => in_string = !in_string,
            _ if in_string => escaped = byte == b'\\',
            b' ' | b'\t' | b'\r' | b'\n' => continue,
            b'{' => depth += 1,
            b'}' => depth -= 1,
            _ => {}
        }
        compact.push(byte);
        if is_json_lines && byte == b'}' && depth == 0 && !in_string {
            compact.push(b'\n');
        }
    }
    compact
}

/// Recovers the original bytes: a formatting of the same content whose MD5 is `md5`, if there is one.
pub fn recover_original(bytes: &[u8], is_json_lines: bool, md5: Md5) -> Option<Vec<u8>> {
    let mut with_lf_endings = bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes).to_vec();
    with_lf_endings.retain(|byte| *byte != b'\r');
    let compact = compact(bytes, is_json_lines);
    let content = parse_json_values(bytes)?;
    let reordered = match is_json_lines {
        true => FileEntry::read_all(&compact).map(|entries| FileEntry::write_all(&entries)),
        false => Summary::read(&compact).map(|summary| summary.write()),
    };
    let candidates = [with_lf_endings.trim_ascii_end().to_vec(), with_lf_endings, compact];
    candidates
        .into_iter()
        .chain(reordered)
        .find(|candidate| Md5::of(candidate) == md5)
        // Reserialising drops unknown members, which would hide a corrupted member name.
        .filter(|candidate| parse_json_values(candidate) == Some(content))
}

fn parse_json_values(bytes: &[u8]) -> Option<Vec<serde_json::Value>> {
    let bytes = bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes);
    serde_json::Deserializer::from_slice(bytes).into_iter().map(Result::ok).collect()
}

/// Names the most visible formatting difference between `bytes` and `original`, for a note in the report.
pub fn describe_change(bytes: &[u8], original: &[u8]) -> &'static str {
    if bytes.starts_with(BYTE_ORDER_MARK) {
        "a byte-order mark"
    } else if bytes.contains(&b'\r') {
        "CRLF line endings"
    } else if bytes.trim_ascii_end() == original.trim_ascii_end() {
        "a final newline added or removed"
    } else {
        "indentation or the order of fields"
    }
}
