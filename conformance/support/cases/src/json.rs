//! Reads JSON that may have any shape: a case, a request, or the response of a service with defects.

use lookback_client::{Answer, Request};
use serde_json::Value;

/// Each `path` is the name of a field, or a JSON pointer.
pub trait Json {
    fn field(&self, path: &str) -> Option<&Value>;

    fn text(&self, path: &str) -> Option<&str> {
        self.field(path)?.as_str()
    }

    fn is(&self, path: &str, text: &str) -> bool {
        self.text(path) == Some(text)
    }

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

/// Null if the body is not JSON.
pub fn body_of(request: &Request) -> Value {
    // `from_slice` would be compiled here, and so without optimisation in a debug build.
    let text = str::from_utf8(&request.body).unwrap_or_default();
    text.parse().unwrap_or_default()
}

/// Whether a value, or any value within it, passes a test.
pub fn anywhere(value: &Value, test: &impl Fn(&Value) -> bool) -> bool {
    test(value)
        || match value {
            Value::Object(fields) => fields.values().any(|it| anywhere(it, test)),
            other => elements(other).iter().any(|it| anywhere(it, test)),
        }
}

/// Sets a field, if the value is an object.
pub fn set_field(object: &mut Value, name: &str, value: impl Into<Value>) {
    if let Value::Object(fields) = object {
        fields.insert(name.to_owned(), value.into());
    }
}

/// An error within a value: the JSON pointer, and what is wrong there.
type Checked = Result<(), (String, String)>;

/// Applies a check to each field or element.
pub fn check_each(value: &Value, check: fn(&Value) -> Checked) -> Checked {
    for (name, inner) in value.as_object().into_iter().flatten() {
        check(inner).map_err(|(at, why)| (format!("/{name}{at}"), why))?;
    }
    for (index, inner) in elements(value).iter().enumerate() {
        check(inner).map_err(|(at, why)| (format!("/{index}{at}"), why))?;
    }
    Ok(())
}
