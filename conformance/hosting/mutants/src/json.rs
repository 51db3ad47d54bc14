//! JSON helpers for mutants. Edits at a JSON pointer that does not resolve have no effect. The empty pointer
//! `""` refers to the whole value.

use serde_json::Value;

/// Reads and changes parts of a request or a response.
pub trait Json {
    /// The string at a JSON pointer; empty if there is none.
    fn text(&self, pointer: &str) -> &str;
    /// The number at a pointer.
    fn number(&self, pointer: &str) -> Option<f64>;
    /// Copies of the values in the array or object at a JSON pointer (`""` for `self`).
    fn list(&self, pointer: &str) -> Vec<Value>;
    /// The values in the array or object at a JSON pointer (`""` for `self`).
    fn children_mut(&mut self, pointer: &str) -> Vec<&mut Value>;
    /// Sets the object member at a JSON pointer, if its parent object exists.
    fn put(&mut self, pointer: &str, value: impl Into<Value>);
    /// Sets a member unless it already has a value.
    fn put_if_missing(&mut self, pointer: &str, value: impl Into<Value>);
    /// Removes a member.
    fn remove_at(&mut self, pointer: &str);
    /// Filters the array or object at a JSON pointer (`""` for `self`).
    fn retain(&mut self, pointer: &str, keep: impl FnMut(&Value) -> bool);
    /// Changes every object, the innermost first.
    fn for_each_object(&mut self, change: impl FnMut(&mut Value));
}

impl Json for Value {
    fn text(&self, pointer: &str) -> &str {
        let text = self.pointer(pointer).and_then(Value::as_str);
        text.unwrap_or_default()
    }

    fn number(&self, pointer: &str) -> Option<f64> {
        self.pointer(pointer)?.as_f64()
    }

    fn list(&self, pointer: &str) -> Vec<Value> {
        match self.pointer(pointer) {
            Some(Value::Array(elements)) => elements.clone(),
            Some(Value::Object(members)) => members.values().cloned().collect(),
            _ => Vec::new(),
        }
    }

    fn children_mut(&mut self, pointer: &str) -> Vec<&mut Value> {
        match self.pointer_mut(pointer) {
            Some(Value::Array(elements)) => elements.iter_mut().collect(),
            Some(Value::Object(members)) => members.values_mut().collect(),
            _ => Vec::new(),
        }
    }

    fn put(&mut self, pointer: &str, value: impl Into<Value>) {
        let (object, member) = pointer.rsplit_once('/').unwrap();
        if let Some(Value::Object(members)) = self.pointer_mut(object) {
            members.insert(member.to_owned(), value.into());
        }
    }

    fn put_if_missing(&mut self, pointer: &str, value: impl Into<Value>) {
        if self.pointer(pointer).is_none_or(Value::is_null) {
            self.put(pointer, value);
        }
    }

    fn remove_at(&mut self, pointer: &str) {
        let (object, member) = pointer.rsplit_once('/').unwrap();
        if let Some(Value::Object(members)) = self.pointer_mut(object) {
            members.remove(member);
        }
    }

    fn retain(&mut self, pointer: &str, mut keep: impl FnMut(&Value) -> bool) {
        match self.pointer_mut(pointer) {
            Some(Value::Array(elements)) => elements.retain(keep),
            Some(Value::Object(members)) => members.retain(|_, value| keep(value)),
            _ => {}
        }
    }

    fn for_each_object(&mut self, mut change: impl FnMut(&mut Value)) {
        visit_objects(self, &mut change);
    }
}

fn visit_objects(value: &mut Value, change: &mut impl FnMut(&mut Value)) {
    for inner in value.children_mut("") {
        visit_objects(inner, change);
    }
    if value.is_object() {
        change(value);
    }
}
