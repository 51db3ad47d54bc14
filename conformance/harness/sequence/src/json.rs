//! Helpers for the JSON in steps, used throughout this crate: pointers, traversal of strings, and substitution of
//! `${name}` variables.

use lookback_case_format::bind::text::{Piece, pieces};
use lookback_files::json::unescaped;
pub use lookback_findings::json::{Json, child, is_operator, only_field, operator, repetition};
use serde_json::{Map, Value};

/// The names of the fields, or the indexes, along a JSON pointer.
pub fn segments(pointer: &str) -> Vec<String> {
    pointer.split('/').skip(1).map(unescaped).collect()
}

/// A value that contains strings, which may refer to variables.
pub trait Strings {
    /// Visits every string, and the name of every field.
    fn each_string<'s>(&'s self, visit: &mut dyn FnMut(&'s str));
}

impl Strings for Value {
    fn each_string<'s>(&'s self, visit: &mut dyn FnMut(&'s str)) {
        match self {
            Value::String(text) => visit(text),
            Value::Array(list) => {
                for element in list {
                    element.each_string(visit);
                }
            }
            Value::Object(fields) => {
                for (name, inner) in fields {
                    visit(name);
                    inner.each_string(visit);
                }
            }
            _ => {}
        }
    }
}

/// Whether any string or name of a field meets a condition.
pub fn any_string(value: &impl Strings, holds: impl Fn(&str) -> bool) -> bool {
    let mut is_found = false;
    value.each_string(&mut |it| is_found = is_found || holds(it));
    is_found
}

/// Whether any string or name of a field is exactly this text.
pub fn has_string(value: &impl Strings, text: &str) -> bool {
    any_string(value, |it| it == text)
}

/// The values of an object's fields, or the elements of a list. Nothing for any other value.
pub fn children(value: &Value) -> impl Iterator<Item = &Value> {
    // The empty JSON pointer stands for `value` itself.
    let fields = value.fields("").map(|(_, inner)| inner);
    fields.chain(value.list(""))
}

/// Replaces every string, and the name of every field.
pub fn map_strings(value: &Value, map: &dyn Fn(&str) -> Value) -> Value {
    match value {
        Value::String(text) => map(text),
        Value::Array(list) => list.iter().map(|it| map_strings(it, map)).collect(),
        Value::Object(fields) => {
            let fields = fields.iter().map(|(name, it)| (as_text(&map(name)), map_strings(it, map)));
            Map::from_iter(fields).into()
        }
        other => other.clone(),
    }
}

/// A string without its quotes, or the JSON of any other value.
pub fn as_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// The text by which a case refers to a variable: `${name}`.
pub fn template(name: &str) -> String {
    format!("${{{name}}}")
}

/// Replaces the variables of a text for which `value_of` has a value, and leaves the others as they are. A text that is
/// only a variable takes the type of that value: if `n` is the number 5, `${n}` gives that number, and `key-${n}` gives
/// the string `key-5`.
pub fn substituted(text: &str, value_of: &dyn Fn(&str) -> Option<Value>) -> Value {
    if !text.contains('$') {
        return text.into();
    }
    let mut parts = Vec::<Value>::new();
    for piece in pieces(text) {
        parts.push(match piece {
            Piece::Text(text) => text.into(),
            Piece::Name(name) => value_of(name).unwrap_or_else(|| template(name).into()),
        });
    }
    if parts.len() == 1 {
        return parts.remove(0);
    }
    String::from_iter(parts.iter().map(as_text)).into()
}

/// Escapes a text, so that a case sees no variable in it. Cases have no escape character, so the `$` of each `${` is
/// written as `${repeat:$:1}`, which expands to one dollar sign.
pub fn escaped(text: &str) -> String {
    text.replace("${", "${repeat:$:1}{")
}
