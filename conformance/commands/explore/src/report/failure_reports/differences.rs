//! Reduces the body of a response to the parts in which it differs from another, so that a report shows the wrong item
//! and not the whole Scan. `report::failure_reports` calls [`without_common_parts`] once for the expected body and once
//! for the actual one.

use serde_json::{Map, Value};

/// The key attributes of the tables of item programs. They are kept even if they are equal, because they say which item
/// is meant.
const KEY_NAMES: [&str; 2] = ["pk", "sk"];
const SET_TYPES: [&str; 3] = ["SS", "NS", "BS"];
const OTHER_TYPES: [&str; 7] = ["S", "N", "B", "BOOL", "NULL", "L", "M"];
/// The type and the message of an error. They are omitted, because a difference in them is reported separately from one
/// in the body.
const ERROR_FIELDS: [&str; 3] = ["__type", "message", "Message"];

/// `own` without the fields and the elements that `other` has too. The value of an attribute stays whole.
pub(super) fn without_common_parts(own: &Value, other: &Value) -> Value {
    match (own, other) {
        (Value::Object(fields), Value::Object(others)) if !is_attribute_value(fields) => {
            Value::Object(differing_fields(fields, others))
        }
        (Value::Array(elements), Value::Array(others)) => Value::Array(differing_elements(elements, others)),
        _ => own.clone(),
    }
}

/// Whether an object is a typed value of DynamoDB, such as `{"S": "a"}`.
fn is_attribute_value(fields: &Map<String, Value>) -> bool {
    let is_type = |name: &String| SET_TYPES.contains(&name.as_str()) || OTHER_TYPES.contains(&name.as_str());
    fields.len() == 1 && fields.keys().all(is_type)
}

/// The `fields` that `others` lacks or has with another value, each reduced in turn, and the key attributes.
fn differing_fields(fields: &Map<String, Value>, others: &Map<String, Value>) -> Map<String, Value> {
    let is_error = fields.contains_key("__type");
    let mut kept = Map::new();
    for (name, value) in fields {
        if is_error && ERROR_FIELDS.contains(&name.as_str()) {
            continue;
        }
        let is_key = KEY_NAMES.contains(&name.as_str());
        let shown = match others.get(name) {
            None => value.clone(),
            Some(other) if !are_equal(value, other) => without_common_parts(value, other),
            Some(_equal) if is_key => value.clone(),
            Some(_equal) => continue,
        };
        kept.insert(name.clone(), shown);
    }
    kept
}

/// The `elements` that `others` lacks. An item is reduced further if `others` has a different item with the same key.
/// If both lists have the same elements, only their order can differ, so the whole list is returned.
fn differing_elements(elements: &[Value], others: &[Value]) -> Vec<Value> {
    let own_only = elements_not_in(elements, others);
    let other_only = elements_not_in(others, elements);
    if own_only.is_empty() && other_only.is_empty() {
        return elements.to_vec();
    }
    let mut kept = Vec::new();
    for element in own_only {
        let has_same_key = |other: &&&Value| KEY_NAMES.iter().all(|name| other.get(name) == element.get(name));
        kept.push(match other_only.iter().find(has_same_key) {
            Some(other) => without_common_parts(element, other),
            None => element.clone(),
        });
    }
    kept
}

/// The `candidates` that are not in `list`.
fn elements_not_in<'v>(candidates: &'v [Value], list: &[Value]) -> Vec<&'v Value> {
    let is_lacking = |candidate: &&Value| !list.iter().any(|element| are_equal(element, candidate));
    candidates.iter().filter(is_lacking).collect()
}

/// Compares two JSON values, ignoring the order of the members of each set (`SS`, `NS` or `BS`).
fn are_equal(first: &Value, second: &Value) -> bool {
    match (first, second) {
        (Value::Object(fields), Value::Object(others)) => {
            let is_in_others = |(name, value): (&String, &Value)| match (value, others.get(name)) {
                (Value::Array(members), Some(Value::Array(other))) if SET_TYPES.contains(&name.as_str()) => {
                    members.len() == other.len() && elements_not_in(members, other).is_empty()
                }
                (_, other) => other.is_some_and(|other| are_equal(value, other)),
            };
            fields.len() == others.len() && fields.iter().all(is_in_others)
        }
        (Value::Array(elements), Value::Array(others)) => {
            let mut pairs = elements.iter().zip(others);
            elements.len() == others.len() && pairs.all(|(element, other)| are_equal(element, other))
        }
        _ => first == second,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_scan_is_reduced_to_the_key_and_the_wrong_attribute_of_one_item() {
        let item = |key: &str, set: [&str; 2], number: &str| json!({ "pk": { "S": key }, "s": { "SS": set }, "n": { "N": number } });
        let expected = json!({ "Count": 2, "Items": [item("a", ["x", "y"], "1"), item("b", ["x", "y"], "1")] });
        let found = json!({ "Count": 2, "Items": [item("b", ["y", "x"], "2"), item("a", ["y", "x"], "1")] });
        assert_eq!(
            without_common_parts(&found, &expected),
            json!({ "Items": [{ "pk": { "S": "b" }, "n": { "N": "2" } }] })
        );
    }
}
