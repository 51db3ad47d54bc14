//! Quotes the texts of a case for a shell. A *binding* is a `${name}` variable of the case, which becomes a shell
//! variable.
//!
//! A *template* is a text in which each shell expansion stands between two NUL characters, which no shell word can
//! contain.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use lookback_findings::json::repetition;
use serde_json::Value;

pub use lookback_command::quote;

use lookback_case_format::bind::text::{Piece, pieces};

/// The longest repeated text that is written out, in bytes.
const INLINE_BYTES_MAX: usize = 80;

/// What a shell variable holds, which decides how it is put into JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VariableKind {
    /// A string that JSON needs no escapes for, such as a name or an ARN.
    Plain,
    /// Any string.
    Text,
    Number,
    /// Any value, as JSON.
    Json,
}

/// The kinds of the bindings that the script has set so far.
#[derive(Clone, Debug, Default)]
pub struct Variables {
    kinds: BTreeMap<String, VariableKind>,
}

impl Variables {
    pub fn set(&mut self, name: &str, kind: VariableKind) {
        self.kinds.insert(name.to_owned(), kind);
    }

    pub fn is_set(&self, name: &str) -> bool {
        self.kinds.contains_key(name)
    }

    fn kind(&self, name: &str) -> VariableKind {
        match repetition(name) {
            Some((text, _)) => literal_kind(text),
            None if name == "now" => VariableKind::Number,
            None => self.kinds.get(name).copied().unwrap_or(VariableKind::Plain),
        }
    }

    /// The kind of a value after its bindings are substituted.
    pub fn kind_of(&self, value: &Value) -> VariableKind {
        match value {
            Value::Number(_) => VariableKind::Number,
            Value::String(text) => match pieces(text).as_slice() {
                [Piece::Name(name)] => self.kind(name),
                parts if parts.iter().all(|part| self.is_plain(part)) => VariableKind::Plain,
                _ => VariableKind::Text,
            },
            _ => VariableKind::Json,
        }
    }

    fn is_plain(&self, piece: &Piece<'_>) -> bool {
        match piece {
            Piece::Text(text) => literal_kind(text) == VariableKind::Plain,
            Piece::Name(name) => {
                matches!(self.kind(name), VariableKind::Plain | VariableKind::Number)
            }
        }
    }

    /// A value as one shell word: a string as it is, anything else as JSON.
    pub fn value_word(&self, value: &Value) -> String {
        match value {
            Value::String(text) => text_word(text),
            other => self.json_word(other),
        }
    }

    /// A JSON value as one shell word: `'{"TableName":"'"${music}"'"}'`.
    pub fn json_word(&self, value: &Value) -> String {
        word(&self.json(value))
    }

    /// A JSON value as a template.
    pub fn json(&self, value: &Value) -> String {
        match value {
            Value::String(text) => match pieces(text).as_slice() {
                [Piece::Name(name)] if matches!(self.kind(name), VariableKind::Number | VariableKind::Json) => {
                    format!("\0{}\0", expansion(name))
                }
                _ => self.json_string(text),
            },
            Value::Array(values) => {
                let values: Vec<String> = values.iter().map(|value| self.json(value)).collect();
                format!("[{}]", values.join(","))
            }
            Value::Object(fields) => {
                let fields: Vec<String> = fields
                    .iter()
                    .map(|(name, value)| format!("{}:{}", self.json_string(name), self.json(value)))
                    .collect();
                format!("{{{}}}", fields.join(","))
            }
            scalar => scalar.to_string(),
        }
    }

    /// A JSON string as a template.
    pub fn json_string(&self, text: &str) -> String {
        let inner: String = pieces(text)
            .into_iter()
            .map(|piece| match resolve(piece) {
                TextPiece::Literal(text) => json_escape(&text),
                TextPiece::Expansion(shell) if self.is_plain(&piece) => format!("\0{shell}\0"),
                TextPiece::Expansion(shell) => format!("\0$(escaped \"{shell}\")\0"),
            })
            .collect();
        format!("\"{inner}\"")
    }
}

fn json_escape(text: &str) -> String {
    let quoted = Value::from(text).to_string();
    let inner = quoted.strip_prefix('"').and_then(|it| it.strip_suffix('"'));
    inner.unwrap_or_default().to_owned()
}

fn literal_kind(text: &str) -> VariableKind {
    if json_escape(text) == text { VariableKind::Plain } else { VariableKind::Text }
}

/// The shell variable of a binding. Upper case is left to the shell and to the script's functions.
pub fn variable(name: &str) -> String {
    if name == "case" {
        return "CASE".to_owned();
    }
    let name = name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_");
    if name.starts_with(|letter: char| letter.is_ascii_lowercase()) { name } else { format!("v_{name}") }
}

/// A text as one shell word, with its bindings as shell variables.
pub fn text_word(text: &str) -> String {
    let template: String = pieces(text)
        .into_iter()
        .map(|piece| match resolve(piece) {
            TextPiece::Literal(text) => text.replace('\0', ""),
            TextPiece::Expansion(shell) => format!("\0{shell}\0"),
        })
        .collect();
    word(&template)
}

/// Rewrites unprintable characters as `printf` calls. Lookback's output would otherwise escape them, and the script
/// would send other bytes than the case.
fn with_hidden_characters_as_expansions(template: &str) -> String {
    let mut is_in_expansion = false;
    let parts = template.chars().map(String::from).map(|it| {
        is_in_expansion ^= it == "\0";
        if is_in_expansion || it == "\0" || lookback_command::sanitised(&it) == it {
            return it;
        }
        let octal = String::from_iter(it.bytes().map(|byte| format!("\\{byte:03o}")));
        format!("\0$(printf '{octal}')\0")
    });
    parts.collect()
}

/// A template as one shell word.
pub fn word(template: &str) -> String {
    let template = &with_hidden_characters_as_expansions(template);
    if !template.contains('\0') {
        return quote(template);
    }
    let mut literals = template.split('\0').step_by(2);
    if !literals.any(|literal| literal.contains(['"', '$', '`', '\\', '!'])) {
        return format!("\"{}\"", template.replace('\0', ""));
    }
    template
        .split('\0')
        .enumerate()
        .filter(|(_, part)| !part.is_empty())
        .map(|(index, part)| match index % 2 {
            0 => quote(part),
            _ => format!("\"{part}\""),
        })
        .collect()
}

/// A piece of a text, as the script has it.
enum TextPiece {
    Literal(String),
    Expansion(String),
}

fn resolve(piece: Piece<'_>) -> TextPiece {
    let name = match piece {
        Piece::Text(text) => return TextPiece::Literal(text.to_owned()),
        Piece::Name(name) => name,
    };
    if let Some(text) = name.strip_prefix("base64:") {
        return TextPiece::Literal(STANDARD.encode(text));
    }
    // A script runs alone, so its names only have to differ from each other.
    if let Some(unique) = name.strip_prefix("unique:") {
        return TextPiece::Literal(unique.replace([':', '\0'], "-"));
    }
    match repetition(name) {
        Some((text, count)) if text.len().saturating_mul(count) <= INLINE_BYTES_MAX => {
            TextPiece::Literal(text.repeat(count))
        }
        _ => TextPiece::Expansion(expansion(name)),
    }
}

/// The shell expression that yields the value of a binding.
fn expansion(name: &str) -> String {
    match repetition(name) {
        Some((text, count)) => format!("$(repeated {} {count})", quote(&text.replace('\0', ""))),
        None if name == "now" => "$(now)".to_owned(),
        None => format!("${{{}}}", variable(name)),
    }
}
