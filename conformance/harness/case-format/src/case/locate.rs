//! Finds the source spans of JSON values, and duplicate fields, for error messages.
//!
//! serde_json locates only syntax errors, but a validation error must also point to a line.

use std::collections::BTreeSet;
use std::{fmt, iter};

use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

/// The span of each value in a JSON text.
#[derive(Clone, Debug, Default)]
pub(crate) struct JsonSpans {
    /// The JSON pointer, byte offset and length of each value.
    entries: Vec<(String, (usize, usize))>,
    /// Pointers of fields that the same object holds more than once.
    pub duplicates: Vec<String>,
}

impl JsonSpans {
    /// Indexes a text. Invalid JSON gives an empty index.
    pub fn of(text: &str) -> Self {
        let mut spans = Self::default();
        if let Ok(root) = serde_json::from_str::<&RawValue>(text) {
            spans.add(text, String::new(), root.get());
        }
        spans
    }

    /// Adds `value`, a slice of `text`, and its descendants.
    fn add(&mut self, text: &str, pointer: String, value: &str) {
        let offset = value.as_ptr().addr() - text.as_ptr().addr();
        self.entries.push((pointer.clone(), (offset, value.len())));
        // A scalar has no children.
        let Children(children) = serde_json::from_str(value).unwrap_or_default();
        let mut names = BTreeSet::new();
        for (name, child) in children {
            let child_pointer = lookback_findings::json::child(&pointer, &name);
            if !names.insert(name) {
                self.duplicates.push(child_pointer.clone());
            }
            self.add(text, child_pointer, child.get());
        }
    }

    /// Offset and length of the value at `pointer`. `a//b` means the first field `b` anywhere below `a`.
    /// Any other pointer to a missing value falls back to its nearest ancestor.
    pub fn find(&self, pointer: &str) -> Option<(usize, usize)> {
        let mut entries = self.entries.iter();
        if let Some((parent, name)) = pointer.rsplit_once("//") {
            let ending = format!("/{name}");
            let below = entries.filter(|(at, _)| at.starts_with(parent) && at.ends_with(&ending));
            return below.map(|(_, span)| *span).min();
        }
        let exact = entries.find(|(at, _)| at == pointer).map(|(_, span)| *span);
        exact.or_else(|| self.find(pointer.rsplit_once('/')?.0))
    }
}

/// Whether any object has a duplicate field. `value` was parsed from `text`; parsing drops duplicates, so `text`
/// then has more fields than `value`.
pub(super) fn has_duplicates(text: &str, value: &Value) -> bool {
    fn count_fields(value: &Value) -> usize {
        match value {
            Value::Object(children) => children.len() + children.values().map(count_fields).sum::<usize>(),
            Value::Array(children) => children.iter().map(count_fields).sum(),
            _ => 0,
        }
    }
    // Each field has one colon outside strings, that is, in every second piece between unescaped quotes.
    let without_escapes = text.replace(r"\\", "").replace(r#"\""#, "");
    let outside_strings = without_escapes.split('"').step_by(2);
    let colons = outside_strings.map(|piece| piece.bytes().filter(|byte| *byte == b':').count());
    colons.sum::<usize>() > count_fields(value)
}

/// The fields of an object or the elements of a list, as they are written.
#[derive(Default)]
struct Children<'t>(Vec<(String, &'t RawValue)>);

impl<'t> Deserialize<'t> for Children<'t> {
    fn deserialize<D: Deserializer<'t>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ChildrenVisitor)
    }
}

struct ChildrenVisitor;

impl<'t> Visitor<'t> for ChildrenVisitor {
    type Value = Children<'t>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object or a list")
    }

    fn visit_map<A: MapAccess<'t>>(self, mut fields: A) -> Result<Children<'t>, A::Error> {
        let fields = iter::from_fn(|| fields.next_entry().transpose());
        fields.collect::<Result<_, _>>().map(Children)
    }

    fn visit_seq<A: SeqAccess<'t>>(self, mut list: A) -> Result<Children<'t>, A::Error> {
        let list = iter::from_fn(|| list.next_element().transpose()).enumerate();
        let list = list.map(|(index, element)| Ok((index.to_string(), element?)));
        list.collect::<Result<_, _>>().map(Children)
    }
}

#[cfg(test)]
mod tests {
    use super::{JsonSpans, has_duplicates};

    #[test]
    fn a_pointer_finds_its_value_or_else_its_parent_or_a_descendant_by_name() {
        for (text, pointer, value) in [
            (r#"{"a": [1, {"b/c": "x"}]}"#, "/a/1/b~1c", "\"x\""),
            (r#"{"a": {"b": 1}}"#, "/a/zzz", r#"{"b": 1}"#),
            (r#"{"a": {"b": {"deep": 7}}}"#, "/a//deep", "7"),
        ] {
            let (offset, length) = JsonSpans::of(text).find(pointer).unwrap();
            assert_eq!(&text[offset..offset + length], value);
        }
    }

    #[test]
    fn a_duplicate_field_is_detected() {
        let doubled = r#"{"a": {"b": 1, "b": 2}}"#;
        assert_eq!(JsonSpans::of(doubled).duplicates, ["/a/b"]);
        for (text, expected) in [
            (doubled, true),
            (r#"{"a:\\": [{"b": "\": \\"}, {"b": ":"}]}"#, false),
            (r#"{"a:\\": [{"b": "\": \\", "b": ":"}]}"#, true),
        ] {
            let value = serde_json::from_str(text).unwrap();
            assert_eq!(has_duplicates(text, &value), expected, "{text}");
        }
    }
}
