//! Quotes the texts of a case for a shell. A *binding* is a `${name}` variable of the case, which becomes a shell variable.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

pub use lookback_command::quote;

use crate::bind::text::{Piece, pieces};

/// The longest repeated text that is written out, in characters.
const INLINE_CHARS_MAX: usize = 80;
/// A control character that is put around a numeric binding, so that its JSON quotes can be removed after serialisation.
const UNQUOTE_MARK: char = '\u{1}';

/// Tracks the bindings that are not quoted in JSON: numbers, and the other non-string values of an `each` step.
#[derive(Clone, Debug, Default)]
pub struct NumericBindings {
    numbers: BTreeSet<String>,
}

impl NumericBindings {
    /// Marks a binding as numeric.
    pub fn mark_numeric(&mut self, name: &str) {
        self.numbers.insert(name.to_owned());
    }

    fn is_number(&self, name: &str) -> bool {
        name == "now" || self.numbers.contains(name)
    }
}

/// The shell variable of a binding.
pub fn variable(name: &str) -> String {
    if name == "case" {
        return "case_".to_owned();
    }
    name.chars()
        .map(|character| {
            if character.is_ascii_alphanumeric() {
                character
            } else {
                '_'
            }
        })
        .collect()
}

/// A JSON value as one shell word, with its bindings as shell variables: `'{"TableName":"'"$music"'"}'`.
pub fn json_word(value: &Value, numeric_bindings: &NumericBindings) -> String {
    let marked = mark_numbers(value, numeric_bindings).to_string();
    let open = format!("\"{}", json_escape(UNQUOTE_MARK));
    let close = format!("{}\"", json_escape(UNQUOTE_MARK));
    text_word(&marked.replace(&open, "").replace(&close, ""))
}

fn json_escape(character: char) -> String {
    format!("\\u{:04x}", u32::from(character))
}

/// Puts markers around each string that is exactly one numeric binding.
fn mark_numbers(value: &Value, numeric_bindings: &NumericBindings) -> Value {
    match value {
        Value::String(text) => match pieces(text).as_slice() {
            [Piece::Name(name)] if numeric_bindings.is_number(name) => {
                Value::String(format!("{UNQUOTE_MARK}{text}{UNQUOTE_MARK}"))
            }
            _ => value.clone(),
        },
        Value::Array(values) => Value::Array(
            values
                .iter()
                .map(|value| mark_numbers(value, numeric_bindings))
                .collect(),
        ),
        Value::Object(members) => Value::Object(
            members
                .iter()
                .map(|(name, value)| (name.clone(), mark_numbers(value, numeric_bindings)))
                .collect(),
        ),
        other => other.clone(),
    }
}

/// A text as one shell word, with its bindings as shell variables.
pub fn text_word(text: &str) -> String {
    let mut word = String::from("'");
    for piece in pieces(text) {
        match piece {
            Piece::Text(text) => word.push_str(&text.replace('\'', r"'\''")),
            Piece::Name(name) => match inline_value(name) {
                Some(text) => word.push_str(&text.replace('\'', r"'\''")),
                None => word.push_str(&format!("'\"{}\"'", expansion(name))),
            },
        }
    }
    word.push('\'');
    // A binding at either end leaves an empty pair of quotes behind.
    if word.starts_with("''\"") {
        word.drain(..2);
    }
    if word.ends_with("\"''") {
        word.truncate(word.len() - 2);
    }
    word
}

/// The text of a `base64:` binding, or of a short `repeat:` binding.
fn inline_value(name: &str) -> Option<String> {
    if let Some(text) = name.strip_prefix("base64:") {
        return Some(STANDARD.encode(text));
    }
    let (text, count) = parse_repeat(name)?;
    (text.len() * count <= INLINE_CHARS_MAX).then(|| text.repeat(count))
}

/// Parses `repeat:TEXT:COUNT`.
fn parse_repeat(name: &str) -> Option<(&str, usize)> {
    let (text, count) = name.strip_prefix("repeat:")?.rsplit_once(':')?;
    Some((text, count.parse().ok()?))
}

/// The shell expression that yields the value of a binding.
fn expansion(name: &str) -> String {
    match parse_repeat(name) {
        Some((text, count)) => format!("$(printf '{text}%.0s' $(seq {count}))"),
        None if name == "now" => "$(now)".to_owned(),
        None => format!("${{{}}}", variable(name)),
    }
}
