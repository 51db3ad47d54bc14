//! Reads JSON that may have any shape: a case, a request, or the response of a service with defects.

use std::borrow::BorrowMut;

use lookback_client::Answer;
use lookback_files::json::{segment, unescaped};
use serde_json::Value;

/// Lenient accessors. Each `path` is the name of a field, or a JSON pointer. The empty pointer is the whole value.
pub trait Json {
    fn field(&self, path: &str) -> Option<&Value>;

    /// Null if it is absent.
    fn at(&self, path: &str) -> &Value {
        self.field(path).unwrap_or(&Value::Null)
    }

    /// Whether it is there, and not null.
    fn has(&self, path: &str) -> bool {
        !self.at(path).is_null()
    }

    fn text(&self, path: &str) -> Option<&str> {
        self.field(path)?.as_str()
    }

    fn is(&self, path: &str, text: &str) -> bool {
        self.text(path) == Some(text)
    }

    /// Empty if there is no list.
    fn list(&self, path: &str) -> &[Value] {
        elements(self.at(path))
    }

    fn fields(&self, path: &str) -> impl Iterator<Item = (&String, &Value)> {
        self.at(path).as_object().into_iter().flatten()
    }

    /// Sets a field of an object. Null is first turned into an object.
    fn set(&mut self, name: &str, value: impl Into<Value>)
    where
        Self: BorrowMut<Value>,
    {
        match self.borrow_mut() {
            Value::Object(fields) => drop(fields.insert(name.to_owned(), value.into())),
            null @ Value::Null => *null = Value::from_iter([(name, value.into())]),
            _ => {}
        }
    }

    /// Removes a field or an element, and returns it.
    fn unset(&mut self, path: &str) -> Option<Value>
    where
        Self: BorrowMut<Value>,
    {
        let (parent, name) = path.rsplit_once('/').unwrap_or(("", path));
        match self.borrow_mut().pointer_mut(parent)? {
            Value::Array(list) => {
                let index = name.parse().ok().filter(|it| *it < list.len())?;
                Some(list.remove(index))
            }
            other => other.as_object_mut()?.remove(&unescaped(name)),
        }
    }
}

impl Json for Value {
    fn field(&self, path: &str) -> Option<&Value> {
        match path.is_empty() || path.starts_with('/') {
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

/// Whether a value, or any value within it, passes a test.
pub fn anywhere(value: &Value, test: &impl Fn(&Value) -> bool) -> bool {
    test(value)
        || match value {
            Value::Object(fields) => fields.values().any(|it| anywhere(it, test)),
            other => elements(other).iter().any(|it| anywhere(it, test)),
        }
}

/// The pointer to the field or element `name` of the value at `pointer`.
pub fn child(pointer: &str, name: &str) -> String {
    format!("{pointer}/{}", segment(name))
}

/// The field of an object that has only one, such as an operator or a typed value.
pub fn only_field(value: &Value) -> Option<(&str, &Value)> {
    let fields = value.as_object().filter(|it| it.len() == 1)?;
    fields.iter().next().map(|(name, inner)| (&**name, inner))
}

/// Whether a field of a pattern is an operator, such as `$regex`. `${name}` is a variable instead, as for the table
/// names in a response to BatchGetItem.
pub fn is_operator(name: &str) -> bool {
    name.starts_with('$') && !name.starts_with("${")
}

/// The name and the argument, if the pattern is an operator.
pub fn operator(pattern: &Value) -> Option<(&str, &Value)> {
    only_field(pattern).filter(|(name, _)| is_operator(name))
}

/// The text and the count of the variable `repeat:TEXT:COUNT`.
pub fn repetition(name: &str) -> Option<(&str, usize)> {
    let (text, count) = name.strip_prefix("repeat:")?.rsplit_once(':')?;
    Some((text, count.parse().ok()?))
}

/// An error within a value: the JSON pointer, and what is wrong there.
type CheckedValue = Result<(), (String, String)>;

/// Applies a check to each field or element.
pub fn check_each(value: &Value, check: fn(&Value) -> CheckedValue) -> CheckedValue {
    for (name, inner) in value.as_object().into_iter().flatten() {
        check(inner).map_err(|(at, why)| (format!("/{name}{at}"), why))?;
    }
    for (index, inner) in elements(value).iter().enumerate() {
        check(inner).map_err(|(at, why)| (format!("/{index}{at}"), why))?;
    }
    Ok(())
}
