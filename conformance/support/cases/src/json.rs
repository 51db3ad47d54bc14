//! Reads JSON that may have any shape: a case, a request, or the response of a service with defects.

use lookback_client::Answer;
use serde_json::Value;

/// Each `path` is the name of a field, or a JSON pointer.
pub trait Json {
    fn field(&self, path: &str) -> Option<&Value>;

    /// Empty if there is no list.
    fn list(&self, path: &str) -> &[Value] {
        self.field(path).map_or(&[], elements)
    }
}

impl Json for Value {
    fn field(&self, path: &str) -> Option<&Value> {
        match path.starts_with('/') {
            true => self.pointer(path),
            false => self.get(path),
        }
    }
}

impl Json for Answer {
    fn field(&self, path: &str) -> Option<&Value> {
        self.json.as_ref()?.field(path)
    }
}

pub fn elements(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Sets a field, if the value is an object.
pub fn set_field(object: &mut Value, name: &str, value: impl Into<Value>) {
    if let Value::Object(fields) = object {
        fields.insert(name.to_owned(), value.into());
    }
}
