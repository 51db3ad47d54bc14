//! The JSON in steps: its pointers, operators and strings.

pub use lookback_cases::json::Json;
use lookback_cases::json::unescaped;
use serde_json::{Map, Value};

pub fn segments(pointer: &str) -> Vec<String> {
    pointer.split('/').skip(1).map(unescaped).collect()
}

pub fn child(pointer: &str, name: &str) -> String {
    format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1"))
}

/// The field of an object that has only one, such as an operator or a typed value.
pub fn only_field(value: &Value) -> Option<(&str, &Value)> {
    let (name, inner) = value
        .as_object()
        .filter(|it| it.len() == 1)?
        .iter()
        .next()?;
    Some((name, inner))
}

pub fn is_operator(name: &str) -> bool {
    name.starts_with('$') && !name.starts_with("${")
}

pub fn operator(value: &Value) -> Option<(&str, &Value)> {
    only_field(value).filter(|(name, _)| is_operator(name))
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

/// The text and the count of the variable `repeat:TEXT:COUNT`.
pub fn repetition(name: &str) -> Option<(&str, usize)> {
    let (text, count) = name.strip_prefix("repeat:")?.rsplit_once(':')?;
    Some((text, count.parse().ok()?))
}
