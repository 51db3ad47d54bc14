//! JSON as text: parse errors, pointers and escapes.

use serde::Deserialize;
use serde::de::Error as _;

use crate::limits::{Exceeded, NESTING, too_deep_at};

/// Parses JSON that a user has given.
///
/// # Errors
/// It does not match `T`, or is nested too deeply.
pub fn parse<'t, T: Deserialize<'t>>(json: &'t [u8]) -> Result<T, serde_json::Error> {
    serde_json::from_slice(json).map_err(|error| naming_the_limit(json, error))
}

/// The parser does not say which limit a text exceeds. The text is searched only after an error, which keeps good files
/// fast.
pub(crate) fn naming_the_limit(json: &[u8], error: serde_json::Error) -> serde_json::Error {
    let Some(before) = too_deep_at(json).and_then(|offset| json.get(..offset)) else {
        return error;
    };
    let lines = || before.rsplit(|byte| *byte == b'\n');
    let (line, column) = (lines().count(), lines().next().map_or(0, <[u8]>::len) + 1);
    if (error.line(), error.column()) < (line, column) {
        return error;
    }
    let why = Exceeded::Limit(NESTING);
    serde_json::Error::custom(format!("{why} at line {line} column {column}"))
}

/// A name as a segment of a JSON pointer.
pub fn segment(name: &str) -> String {
    name.replace('~', "~0").replace('/', "~1")
}

/// The name that a segment of a JSON pointer stands for.
pub fn unescaped(segment: &str) -> String {
    segment.replace("~1", "/").replace("~0", "~")
}

/// JSON text with every character beyond printable ASCII as an escape.
pub fn escape_non_ascii(json: &str) -> String {
    let mut escaped = String::with_capacity(json.len());
    for unit in json.encode_utf16() {
        match u8::try_from(unit) {
            Ok(byte) if byte < 0x7f => escaped.push(char::from(byte)),
            _ => escaped.push_str(&format!("\\u{unit:04x}")),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn deep_nesting_is_refused_with_its_limit_and_its_place() {
        let text = format!("{{\n  \"a\": {}", "[".repeat(100_000));
        let error = parse::<Value>(text.as_bytes()).unwrap_err();
        assert!(error.to_string().contains(&NESTING.to_string()), "{error}");
        assert_eq!((error.line(), error.column()), (2, 7 + NESTING.max));
    }
}
