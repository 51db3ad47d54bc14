//! The current position while two responses are compared, such as `Table`, `GlobalSecondaryIndexes`, element 1,
//! `IndexStatus`.
//!
//! A position gives the JSON pointer for a report, and the nested pattern by which a saved test checks that field. A
//! *section* of `corpus/api/fields.txt` describes one structure within a response, its *root*, and has a *row* for each
//! field.

use lookback_findings::json::Json;
use serde_json::{Value, json};

/// One step from a structure or a list to its part.
#[derive(Clone)]
pub(super) enum Part {
    Field(String),
    /// An element's index in the service's list, and its *selector*: a pattern that identifies it, such as its
    /// IndexName.
    Element(usize, Value),
}

/// The way from the whole response to one of its values.
#[derive(Clone)]
pub(super) struct Position {
    /// The fields that lead from the response to the root of the section.
    pub root: Vec<String>,
    /// The steps from that root to the value.
    pub parts: Vec<Part>,
}

impl Position {
    fn names(&self) -> impl DoubleEndedIterator<Item = &str> {
        self.parts.iter().filter_map(|part| match part {
            Part::Field(name) => Some(name.as_str()),
            Part::Element(..) => None,
        })
    }

    /// The field names below the root, by which the section looks up a row. Empty at the root.
    pub fn path(&self) -> String {
        Vec::from_iter(self.names()).join("/")
    }

    /// The innermost name of the path.
    pub fn name(&self) -> String {
        self.names().next_back().unwrap_or_default().to_owned()
    }

    /// The outermost name of the path.
    pub fn member(&self) -> &str {
        self.names().next().unwrap_or_default()
    }

    pub fn is_in_list(&self) -> bool {
        self.parts.iter().any(|it| matches!(it, Part::Element(..)))
    }

    /// The JSON pointer into the service's response.
    pub fn pointer(&self) -> String {
        let of_root = self.root.iter().map(|name| format!("/{name}"));
        let of_parts = self.parts.iter().map(|part| match part {
            Part::Field(name) => format!("/{name}"),
            Part::Element(index, _) => format!("/{index}"),
        });
        of_root.chain(of_parts).collect()
    }

    /// The pattern for the root that demands `inner` here.
    pub fn pattern_of_root(&self, inner: Value) -> Value {
        self.parts.iter().rfold(inner, |inner, part| match part {
            Part::Field(name) => json!({ name: inner }),
            Part::Element(_, selector) => json!({ "$contains": [element(selector, inner)] }),
        })
    }

    /// The pattern for the whole response that demands `of_root` at the root.
    pub fn pattern_of_response(&self, of_root: Value) -> Value {
        let names = self.root.iter();
        names.rfold(of_root, |inner, name| json!({ name: inner }))
    }
}

/// The pattern for the element of a list that has this selector, and matches `inner`.
fn element(selector: &Value, inner: Value) -> Value {
    let Value::Object(fields) = inner else {
        return inner;
    };
    let mut element = selector.clone();
    for (name, pattern) in fields {
        element.set(&name, pattern);
    }
    element
}
