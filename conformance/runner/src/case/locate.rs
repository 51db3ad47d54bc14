//! Finds the source spans of JSON values, and duplicate members, for error messages.
//!
//! serde_json locates only syntax errors, but a validation error must also point to a line.

use std::collections::BTreeSet;
use std::{fmt, iter};

use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

#[allow(deprecated)]
pub use crate::compat::Places;

/// The span of each value in a JSON text.
#[derive(Clone, Debug, Default)]
pub struct JsonSpans {
    entries: Vec<(String, usize, usize)>,
    /// Pointers of members that the same object holds more than once.
    pub duplicates: Vec<String>,
}

impl JsonSpans {
    /// Indexes a text. Invalid JSON gives an empty index.
    pub fn of(text: &str) -> Self {
        let mut places = Self::default();
        if let Ok(whole) = serde_json::from_str::<&RawValue>(text) {
            places.add(text, String::new(), whole.get());
        }
        places
    }

    /// Adds `value`, a slice of `text`, and its descendants.
    fn add(&mut self, text: &str, pointer: String, value: &str) {
        let offset = value.as_ptr().addr() - text.as_ptr().addr();
        self.entries.push((pointer.clone(), offset, value.len()));
        // A scalar has no children.
        let Parts(parts) = serde_json::from_str(value).unwrap_or_default();
        let mut names = BTreeSet::new();
        for (name, part) in parts {
            let below = format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1"));
            if !names.insert(name) {
                self.duplicates.push(below.clone());
            }
            self.add(text, below, part.get());
        }
    }

    /// Offset and length of the value at `pointer`. `a//b` means the first member `b` anywhere below `a`.
    pub fn find(&self, pointer: &str) -> Option<(usize, usize)> {
        if let Some((above, name)) = pointer.rsplit_once("//") {
            let ending = format!("/{name}");
            return self
                .entries
                .iter()
                .filter(|(at, ..)| at.starts_with(above) && at.ends_with(&ending))
                .map(|(_, from, length)| (*from, *length))
                .min();
        }
        let exact = self
            .entries
            .iter()
            .find(|(at, ..)| at == pointer)
            .map(|(_, from, length)| (*from, *length));
        exact.or_else(|| {
            pointer
                .rsplit_once('/')
                .and_then(|(above, _)| self.find(above))
        })
    }
}

/// Whether any object has a duplicate member. `value` was parsed from `text`, and kept only the last one.
pub(super) fn has_duplicates(text: &str, value: &Value) -> bool {
    fn members(value: &Value) -> usize {
        match value {
            Value::Object(inside) => inside.len() + inside.values().map(members).sum::<usize>(),
            Value::Array(inside) => inside.iter().map(members).sum(),
            _ => 0,
        }
    }
    // Each member has one colon outside strings, that is, in every second piece between unescaped quotes.
    let plain = text.replace(r"\\", "").replace(r#"\""#, "");
    let outside = plain.split('"').step_by(2);
    let colons = outside.map(|piece| piece.bytes().filter(|byte| *byte == b':').count());
    colons.sum::<usize>() > members(value)
}

/// The members of an object or the elements of a list, as they are written.
#[derive(Default)]
struct Parts<'t>(Vec<(String, &'t RawValue)>);

impl<'t> Deserialize<'t> for Parts<'t> {
    fn deserialize<D: Deserializer<'t>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ReadParts)
    }
}

struct ReadParts;

impl<'t> Visitor<'t> for ReadParts {
    type Value = Parts<'t>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object or a list")
    }

    fn visit_map<A: MapAccess<'t>>(self, mut members: A) -> Result<Parts<'t>, A::Error> {
        let members = iter::from_fn(|| members.next_entry().transpose());
        members.collect::<Result<_, _>>().map(Parts)
    }

    fn visit_seq<A: SeqAccess<'t>>(self, mut list: A) -> Result<Parts<'t>, A::Error> {
        let list = iter::from_fn(|| list.next_element().transpose()).enumerate();
        let list = list.map(|(index, element)| Ok((index.to_string(), element?)));
        list.collect::<Result<_, _>>().map(Parts)
    }
}

#[cfg(test)]
mod tests {
    use super::{JsonSpans, has_duplicates};

    #[test]
    fn a_nested_value_is_found() {
        let text = r#"{"a": [1, {"b/c": "x"}]}"#;
        let (from, length) = JsonSpans::of(text).find("/a/1/b~1c").unwrap();
        assert_eq!(&text[from..from + length], "\"x\"");
    }

    #[test]
    fn a_missing_value_falls_back_to_its_parent() {
        let text = r#"{"a": {"b": 1}}"#;
        let (from, length) = JsonSpans::of(text).find("/a/zzz").unwrap();
        assert_eq!(&text[from..from + length], r#"{"b": 1}"#);
    }

    #[test]
    fn a_member_below_is_found_by_name() {
        let text = r#"{"a": {"b": {"deep": 7}}}"#;
        let (from, length) = JsonSpans::of(text).find("/a//deep").unwrap();
        assert_eq!(&text[from..from + length], "7");
    }

    #[test]
    fn a_duplicate_member_is_detected() {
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
