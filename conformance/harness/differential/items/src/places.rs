//! Finds the places at which two JSON bodies differ, and describes them without the names and values of one particular
//! run.
//!
//! For example, `{"Item": {"colour": {"S": "red"}}}` and `{"Item": {"colour": {"S": "blue"}}}` differ at the path
//! `Item`, `colour`, `S`. Its [`generic_path`] is `/Item/../S`, and the [shape](describe_shape) on both sides is "a
//! text". A wrong string in any other attribute gets the same description, and so falls into the same class of
//! differences.

use std::collections::BTreeSet;

use lookback_client::Operation;
use serde_json::Value;

use super::difference::{DifferenceKind, ItemCause};
use super::normalise::INDEX_ORDER;

/// The segment of a path that stands for any element of a list, or for any table name.
pub const ANY: &str = "*";
/// What [`generic_path`] writes in place of the names of attributes.
pub const OMITTED_SEGMENTS: &str = "/../";

/// The members of a response below which the names of attributes may occur.
const MEMBERS_WITH_ITEMS: [&str; 7] =
    ["Item", "Attributes", "Items", "Responses", "CancellationReasons", "LastEvaluatedKey", INDEX_ORDER];
/// The last segments that [`generic_path`] keeps below those members: the types of attributes, and the members of a
/// cancellation reason.
const KEPT_LAST_SEGMENTS: [&str; 12] = ["S", "N", "B", "BOOL", "NULL", "SS", "NS", "BS", "L", "M", "Code", "Message"];

/// A place at which two bodies differ, with the value that each has there, if any.
pub struct DifferingPlace<'v> {
    pub path: Vec<String>,
    pub expected: Option<&'v Value>,
    pub found: Option<&'v Value>,
}

impl DifferingPlace<'_> {
    /// The class of this difference in the responses to `operation`.
    pub(super) fn cause(&self, operation: Operation) -> ItemCause {
        ItemCause {
            operation,
            kind: DifferenceKind::Body,
            at: generic_path(&self.path),
            expected: describe_shape(self.expected),
            found: describe_shape(self.found),
        }
    }
}

/// The innermost places at which two bodies differ. Lists of different lengths differ as a whole.
pub fn differing_places<'v>(expected: &'v Value, found: &'v Value) -> Vec<DifferingPlace<'v>> {
    let mut walk = PlacesWalk::default();
    walk.compare(Some(expected), Some(found));
    walk.places
}

/// Descends into two bodies at once.
#[derive(Default)]
struct PlacesWalk<'v> {
    /// The path of the values that are being compared.
    path: Vec<String>,
    places: Vec<DifferingPlace<'v>>,
}

impl<'v> PlacesWalk<'v> {
    fn compare(&mut self, expected: Option<&'v Value>, found: Option<&'v Value>) {
        if expected == found {
            return;
        }
        match (expected, found) {
            // 1 and 1.0 are one JSON number.
            (Some(Value::Number(expected)), Some(Value::Number(found))) if expected.as_f64() == found.as_f64() => {}
            (Some(Value::Object(expected)), Some(Value::Object(found))) => {
                let names: BTreeSet<&String> = expected.keys().chain(found.keys()).collect();
                for name in names {
                    self.descend(name, expected.get(name), found.get(name));
                }
            }
            (Some(Value::Array(expected)), Some(Value::Array(found))) if expected.len() == found.len() => {
                for (expected, found) in expected.iter().zip(found) {
                    self.descend(ANY, Some(expected), Some(found));
                }
            }
            _ => self.places.push(DifferingPlace { path: self.path.clone(), expected, found }),
        }
    }

    fn descend(&mut self, segment: &str, expected: Option<&'v Value>, found: Option<&'v Value>) {
        self.path.push(segment.to_owned());
        self.compare(expected, found);
        self.path.pop();
    }
}

/// A path as text, without the names of tables and attributes. It ends at the first member that holds items, and of the
/// rest it keeps at most the last segment. So `Item`, `colour`, `S` gives `/Item/../S`, and `Item`, `colour` gives
/// `/Item`.
pub fn generic_path(segments: &[String]) -> String {
    let mut path = String::new();
    for name in segments {
        path.push('/');
        path.push_str(if is_table_name(name) { ANY } else { name });
        if !MEMBERS_WITH_ITEMS.contains(&name.as_str()) {
            continue;
        }
        if let Some(last) = segments.last()
            && KEPT_LAST_SEGMENTS.contains(&last.as_str())
        {
            path.push_str(OMITTED_SEGMENTS);
            path.push_str(last);
        }
        break;
    }
    path
}

/// Whether a segment is the placeholder of a table, such as `${t}`, or the name that Lookback has given to one.
fn is_table_name(segment: &str) -> bool {
    segment.contains("${") || segment.starts_with("lb-")
}

/// Describes a value by its JSON type, so that the description does not depend on the data.
fn describe_shape(value: Option<&Value>) -> String {
    match value {
        None => "nothing".to_owned(),
        Some(Value::Object(members)) if members.is_empty() => "{}".to_owned(),
        Some(Value::Object(_)) => "an object".to_owned(),
        Some(Value::Array(elements)) if elements.is_empty() => "[]".to_owned(),
        Some(Value::Array(_)) => "a list".to_owned(),
        Some(Value::String(_)) => "a text".to_owned(),
        Some(Value::Number(_)) => "a number".to_owned(),
        Some(other) => other.to_string(),
    }
}
