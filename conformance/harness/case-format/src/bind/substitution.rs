//! Substitutes each `${name}` in one JSON value, and limits the size of the result. Without a limit, a case that
//! repeats `a = "${a}${a}"` would exhaust the memory.

use lookback_files::limits::{CASE_VALUE, NESTING};
use lookback_findings::json::repetition;
use serde_json::Value;

use super::text::{Piece, pieces};
use super::{BindError, Bindings};

/// The size that is counted for each JSON value besides its text, since a long list of numbers takes memory too.
const VALUE_BYTES: usize = 16;

/// One substitution, with the number of bytes that it has produced so far.
pub(super) struct Substitution<'b> {
    bindings: &'b Bindings,
    made_bytes: usize,
}

impl<'b> Substitution<'b> {
    pub fn new(bindings: &'b Bindings) -> Self {
        Self { bindings, made_bytes: 0 }
    }

    /// Counts bytes before they are allocated, and fails if the total exceeds the limit.
    pub fn count(&mut self, bytes: usize) -> Result<(), BindError> {
        self.made_bytes = self.made_bytes.saturating_add(bytes);
        Ok(CASE_VALUE.check(self.made_bytes)?)
    }

    fn name(&mut self, name: &str) -> Result<Value, BindError> {
        if let Some((text, count)) = repetition(name) {
            self.count(text.len().saturating_mul(count))?;
        } else if let Some(value) = self.bindings.values.get(name) {
            NESTING.check(levels(value))?;
            self.count(size_bytes(value))?;
        }
        let value = self.bindings.get(name);
        value.ok_or_else(|| BindError::Unknown(name.to_owned()))
    }

    pub fn text(&mut self, text: &str) -> Result<Value, BindError> {
        let parts = pieces(text);
        if let [Piece::Name(name)] = parts.as_slice() {
            return self.name(name);
        }
        let mut result = String::with_capacity(text.len());
        for part in parts {
            match part {
                Piece::Text(text) => result.push_str(text),
                Piece::Name(name) => result.push_str(&into_text(self.name(name)?)),
            }
        }
        Ok(Value::String(result))
    }

    pub fn string(&mut self, text: &str) -> Result<String, BindError> {
        self.text(text).map(into_text)
    }

    pub fn value(&mut self, value: &Value) -> Result<Value, BindError> {
        match value {
            Value::String(text) => self.text(text),
            Value::Array(values) => values.iter().map(|it| self.value(it)).collect(),
            Value::Object(fields) => {
                fields.iter().map(|(name, value)| Ok((self.string(name)?, self.value(value)?))).collect()
            }
            other => Ok(other.clone()),
        }
    }
}

fn into_text(value: Value) -> String {
    match value {
        Value::String(text) => text,
        other => other.to_string(),
    }
}

pub(super) fn size_bytes(value: &Value) -> usize {
    let field_bytes = |(name, value): (&String, _)| name.len() + size_bytes(value);
    VALUE_BYTES
        + match value {
            Value::String(text) => text.len(),
            Value::Array(values) => values.iter().map(size_bytes).sum(),
            Value::Object(fields) => fields.iter().map(field_bytes).sum(),
            _ => 0,
        }
}

fn levels(value: &Value) -> usize {
    match value {
        Value::Array(values) => 1 + values.iter().map(levels).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(levels).max().unwrap_or(0),
        _ => 0,
    }
}
