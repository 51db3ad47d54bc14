//! Splits JSON or Ion text into top-level values, wherever its line breaks are (IMPORT-055, observed on AWS: record
//! 5.5 in `corpus/records`).
//!
//! Only brackets, quotes and comments are recognised here. That is enough to limit a value's size before it is parsed.

use std::io::BufRead;

use lookback_files::limits::{IMPORT_ELEMENTS, IMPORT_VALUE};
use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::WireItem;

use super::{ParsedItem, unreadable_object_error};

/// Ion has comments, blobs and single quotes in addition to the syntax of JSON.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Syntax {
    Json,
    Ion,
}

/// The items of an object. `parse` receives one value with the comments and Ion version markers before it, or the
/// text after the last value.
pub(super) fn parsed_items(
    mut input: impl BufRead,
    syntax: Syntax,
    parse: fn(&[u8]) -> Result<Vec<WireItem>, String>,
) -> impl Iterator<Item = ParsedItem> {
    let mut line = 1;
    let values = std::iter::from_fn(move || {
        let mut scanner = Scanner::new(syntax);
        let raw_text = match scanner.read(&mut input) {
            Ok(raw_text) if raw_text.is_empty() => return None,
            Ok(raw_text) => raw_text,
            Err(error) => return Some(vec![Err(unreadable_object_error(&error))]),
        };
        let text = raw_text.trim_ascii_start();
        let whitespace = raw_text.iter().take(raw_text.len() - text.len());
        let first_line = line + whitespace.filter(|byte| **byte == b'\n').count();
        line += scanner.line_feeds;
        let items = scanner.check(&raw_text).and_then(|()| parse(text));
        Some(match items {
            Ok(items) => items.into_iter().map(Ok).collect(),
            Err(reason) => vec![Err(ServiceError::validation(format!(
                "The item that begins on line {first_line} is invalid: {reason}"
            )))],
        })
    });
    values.flatten()
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// Outside any string, blob or comment.
    Structure,
    /// Inside a string or symbol that this quote character delimits.
    Quoted(u8),
    /// After a backslash in such a string or symbol.
    QuotedEscape(u8),
    /// After `{`, which may begin a blob.
    Brace,
    Blob,
    /// After `'`, and after `''`: a symbol, or the beginning of a long string.
    Apostrophe,
    TwoApostrophes,
    /// In an Ion long string (`'''...'''`), after this many of its three closing quotes.
    LongString(u8),
    LongStringEscape,
    /// After `/`, which may begin a comment.
    Slash,
    LineComment,
    BlockComment,
    /// After `*` in a block comment.
    BlockCommentStar,
    /// After the value's closing bracket.
    End,
}

/// Finds the end of one value.
struct Scanner {
    syntax: Syntax,
    state: State,
    depth: usize,
    brackets: usize,
    commas: usize,
    line_feeds: usize,
}

impl Scanner {
    fn new(syntax: Syntax) -> Self {
        Self { syntax, state: State::Structure, depth: 0, brackets: 0, commas: 0, line_feeds: 0 }
    }

    /// Reads to the end of the value, to the end of the input, or just beyond [`IMPORT_VALUE`].
    fn read(&mut self, input: &mut impl BufRead) -> std::io::Result<Vec<u8>> {
        let mut text = Vec::new();
        while self.state != State::End && text.len() <= IMPORT_VALUE.max {
            let buffer = input.fill_buf()?;
            if buffer.is_empty() {
                break;
            }
            let end = buffer.iter().position(|byte| {
                self.line_feeds += usize::from(*byte == b'\n');
                self.state = self.next_state(*byte);
                matches!(self.state, State::End)
            });
            let count = end.map_or(buffer.len(), |end| end + 1);
            text.extend_from_slice(buffer.get(..count).unwrap_or_default());
            input.consume(count);
        }
        Ok(text)
    }

    /// Rejects a value that exceeds a limit or begins with a byte-order mark.
    fn check(&self, text: &[u8]) -> Result<(), String> {
        let advice = "an item has at most 400 KB; check for a missing bracket or quote";
        if text.len() > IMPORT_VALUE.max {
            return Err(format!("it is longer than {} MiB, but {advice}", IMPORT_VALUE.max >> 20));
        }
        if self.brackets.max(self.commas) > IMPORT_ELEMENTS.max {
            return Err(format!("it has more than {} elements, but {advice}", IMPORT_ELEMENTS.max));
        }
        // It is unknown whether DynamoDB accepts a byte-order mark here.
        if text.trim_ascii_start().starts_with(super::UTF8_BOM) {
            return Err("it begins with a byte-order mark; save the file as UTF-8 without one".to_owned());
        }
        Ok(())
    }

    fn next_state(&mut self, byte: u8) -> State {
        use State::*;
        match (self.state, byte) {
            (Quoted(quote), b'\\') => QuotedEscape(quote),
            (Quoted(quote), _) if byte == quote => Structure,
            (Quoted(quote) | QuotedEscape(quote), _) => Quoted(quote),
            (Apostrophe, b'\'') => TwoApostrophes,
            (Apostrophe, b'\\') => QuotedEscape(b'\''),
            (Apostrophe, _) => Quoted(b'\''),
            (LongString(2), b'\'') => Structure,
            (LongString(quotes), b'\'') => LongString(quotes + 1),
            (LongString(_), b'\\') => LongStringEscape,
            (TwoApostrophes, b'\'') | (LongString(_) | LongStringEscape, _) => LongString(0),
            // The outer braces of a blob count as brackets; two slashes inside it are base64.
            (Blob, b'}') | (LineComment, b'\n' | b'\r') | (BlockCommentStar, b'/') => Structure,
            (Brace, b'{') | (Blob, _) => Blob,
            (Slash, b'/') | (LineComment, _) => LineComment,
            (BlockComment | BlockCommentStar, b'*') => BlockCommentStar,
            (Slash, b'*') | (BlockComment | BlockCommentStar, _) => BlockComment,
            (Structure | Brace | Slash | TwoApostrophes | End, _) => self.next_state_in_structure(byte),
        }
    }

    fn next_state_in_structure(&mut self, byte: u8) -> State {
        match byte {
            b'{' | b'[' => {
                self.depth += 1;
                self.brackets += 1;
            }
            b'}' | b']' if self.depth <= 1 => return State::End,
            b'}' | b']' => self.depth -= 1,
            b',' => self.commas += 1,
            _ => {}
        }
        match (self.syntax, byte) {
            (_, b'"') => State::Quoted(byte),
            (Syntax::Ion, b'{') => State::Brace,
            (Syntax::Ion, b'\'') => State::Apostrophe,
            (Syntax::Ion, b'/') => State::Slash,
            _ => State::Structure,
        }
    }
}
