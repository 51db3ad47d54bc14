//! Reads responses by JSON pointer. An absent value reads as null, empty or zero.

use serde_json::Value;

/// Lenient accessors by JSON pointer: an absent or mistyped value reads as null, empty or zero.
pub trait JsonPointerExt {
    fn at(&self, pointer: &str) -> &Value;

    fn text(&self, pointer: &str) -> &str {
        self.text_or(pointer, "")
    }

    fn text_or<'a>(&'a self, pointer: &str, default: &'a str) -> &'a str {
        self.at(pointer).as_str().unwrap_or(default)
    }

    fn list(&self, pointer: &str) -> &[Value] {
        self.at(pointer).as_array().map_or(&[], Vec::as_slice)
    }

    /// The unsigned integer at `pointer`, or 0.
    fn count(&self, pointer: &str) -> u64 {
        self.at(pointer).as_u64().unwrap_or_default()
    }

    /// A timestamp in microseconds since the Unix epoch, rounded to a millisecond.
    fn instant_us(&self, pointer: &str) -> Option<i64> {
        let seconds = self.at(pointer).as_f64().filter(|seconds| (0.0..1e11).contains(seconds))?;
        Some((seconds * 1e3).round() as i64 * 1_000)
    }
}

impl JsonPointerExt for Value {
    fn at(&self, pointer: &str) -> &Value {
        self.pointer(pointer).unwrap_or(&Value::Null)
    }
}

/// Converts microseconds to the fractional seconds that requests use.
pub fn seconds(instant_us: i64) -> f64 {
    instant_us as f64 / 1e6
}

/// Returns the JSON object with the member `name` set to `value`.
pub fn with_member(mut object: Value, name: &str, value: impl Into<Value>) -> Value {
    if let Some(members) = object.as_object_mut() {
        members.insert(name.to_owned(), value.into());
    }
    object
}
