//! The JSON in steps: its pointers, operators and strings.

use lookback_cases::json::unescaped;
pub use lookback_cases::json::{Json, child, is_operator, only_field, operator, repetition};
use serde_json::{Map, Value};

pub fn segments(pointer: &str) -> Vec<String> {
    pointer.split('/').skip(1).map(unescaped).collect()
}

/// Something that has texts, and so perhaps variables.
pub trait Strings {
    /// Visits every string, and the name of every field.
    fn each_string<'s>(&'s self, visit: &mut dyn FnMut(&'s str));
}

impl Strings for Value {
    fn each_string<'s>(&'s self, visit: &mut dyn FnMut(&'s str)) {
        match self {
            Value::String(text) => visit(text),
            Value::Array(list) => list.iter().for_each(|it| it.each_string(visit)),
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

/// Replaces every string, and the name of every field.
pub fn map_strings(value: &Value, map: &dyn Fn(&str) -> Value) -> Value {
    match value {
        Value::String(text) => map(text),
        Value::Array(list) => list.iter().map(|it| map_strings(it, map)).collect(),
        Value::Object(fields) => {
            let fields = fields
                .iter()
                .map(|(name, it)| (as_text(&map(name)), map_strings(it, map)));
            Map::from_iter(fields).into()
        }
        other => other.clone(),
    }
}

pub fn as_text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

/// A text in which a case sees no variable.
pub fn escaped(text: &str) -> String {
    text.replace("${", "${repeat:$:1}{")
}
