//! Makes the start of a long JSON value readable. Stored reports keep only that start, as in
//! `[{"a":1},{"b... (900 characters)`.

use serde_json::Value;

use super::summary::unquoted;

/// What follows the start of a truncated value, before and after the number of its characters.
const MARK_START: &str = "... (";
const MARK_END: &str = " characters)";

/// The complete entries of a truncated list or object.
pub struct Truncated<'t> {
    pub value: Value,
    /// The length of the whole value, such as `900 characters`.
    pub length: String,
    /// The text after the value.
    pub rest: &'t str,
}

impl<'t> Truncated<'t> {
    /// `None` unless the text starts with a truncated value that has a complete entry.
    pub fn at_start_of(text: &'t str) -> Option<Self> {
        let (marked, rest) = text.split_once(MARK_END)?;
        let (start, count) = marked.rsplit_once(MARK_START)?;
        let mut closers = Vec::new();
        let mut closed = None;
        for (offset, character) in unquoted(start) {
            match character {
                '[' => closers.push(']'),
                '{' => closers.push('}'),
                ']' | '}' if closers.len() <= 1 => return None,
                ']' | '}' => closers.truncate(closers.len() - 1),
                ',' => closed = Some((offset, String::from_iter(closers.iter().rev()))),
                _ => {}
            }
        }
        let (last_comma, closers) = closed?;
        Some(Self {
            value: format!("{}{closers}", start.get(..last_comma)?).parse().ok()?,
            length: format!("{count} characters"),
            rest,
        })
    }
}
