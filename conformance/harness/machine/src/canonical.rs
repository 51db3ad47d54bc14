//! Tells whether two values are equal to DynamoDB, which ignores the spelling of a number and the order of a set.
//!
//! The machine uses these canonical forms to identify keys and to compare items in its expected state.

use lookback_protocol::number::Number;
use serde_json::{Value, json};

use crate::{Item, Known};

/// The canonical form of a key. Two keys of a table have the same id if they identify the same item.
pub type KeyId = Vec<String>;

pub fn key_id(key: &Item) -> KeyId {
    key.values().map(canonical).collect()
}

pub fn is_same_item(one: &Item, other: &Item) -> bool {
    let values = one.values().map(canonical);
    one.keys().eq(other.keys()) && values.eq(other.values().map(canonical))
}

/// Splits a value in DynamoDB JSON into its type name, such as `SS`, and its content.
pub fn type_and_content(value: &Value) -> Option<(&str, &Value)> {
    let (name, content) = value.as_object()?.iter().next()?;
    Some((name, content))
}

/// The number in a value of the type `N`. `None` for another type, or if its text is a variable of the program, such as
/// `${expiry0}`.
pub fn number(value: &Value) -> Option<Number> {
    value.get("N")?.as_str()?.parse().ok()
}

/// A text that is the same for all equal values. For example, `{"NS": ["2", "1.50"]}` and `{"NS": ["1.5", "2"]}` have
/// the same one.
pub fn canonical(value: &Value) -> String {
    match type_and_content(value) {
        Some(("L", Value::Array(elements))) => {
            let elements: Vec<String> = elements.iter().map(canonical).collect();
            format!("L[{}]", elements.join(","))
        }
        Some((set_type, Value::Array(members))) => canonical_set(set_type, members),
        // Only a map, of the type `M`, has an object as its content.
        Some((_, Value::Object(entries))) => {
            let entries: String =
                entries.iter().map(|(name, value)| format!("{name:?}:{},", canonical(value))).collect();
            format!("M[{entries}]")
        }
        _ => match number(value) {
            Some(number) => number.to_string(),
            None => value.to_string(),
        },
    }
}

fn canonical_set(set_type: &str, members: &[Value]) -> String {
    let member_type = set_type.strip_suffix('S').known("the type of a set");
    let mut members: Vec<String> = members.iter().map(|member| canonical(&json!({ member_type: member }))).collect();
    members.sort_unstable();
    format!("{set_type}[{}]", members.join(","))
}
