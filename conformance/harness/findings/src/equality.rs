//! Equality of DynamoDB items: numbers by value, sets without order, binaries by their bytes.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use lookback_protocol::number::Number;
use serde_json::{Map, Value, json};

use crate::json::only_field;

/// The canonical form of an attribute value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Canonical {
    Text(String),
    Number(Number),
    Bytes(Vec<u8>),
    /// The element type (`S`, `N` or `B`) and the sorted elements.
    Set(String, Vec<Canonical>),
    List(Vec<Canonical>),
    Map(Vec<(String, Canonical)>),
    Bool(bool),
    Null,
    /// An invalid attribute value, compared as text.
    Other(String),
}

pub fn items_equal(left: &Value, right: &Value) -> bool {
    match (left.as_object(), right.as_object()) {
        (Some(one), Some(other)) => one.len() == other.len() && has(left, right),
        _ => left == right,
    }
}

/// Whether two items are equal, or both absent.
pub fn are_equal(one: Option<&Value>, other: Option<&Value>) -> bool {
    match (one, other) {
        (Some(one), Some(other)) => items_equal(one, other),
        _ => one.is_none() && other.is_none(),
    }
}

/// The attributes that only one of two items has, or that have different values.
pub fn differing_names<'v>(expected: Option<&'v Value>, found: &'v Value) -> impl Iterator<Item = &'v String> {
    let items = expected.into_iter().chain([found]).filter_map(Value::as_object);
    let names = BTreeSet::from_iter(items.flat_map(Map::keys));
    names.into_iter().filter(move |name| {
        let values = expected.and_then(|it| it.get(name)).zip(found.get(name));
        !values.is_some_and(|(expected, found)| equal(expected, found))
    })
}

/// In a longer list, a search for each element would cost more than the service takes to return them.
const SEARCHED_MAX: usize = 200;

/// Removes the pairs of elements that have the same text.
fn remove_identical(expected: &mut Vec<Value>, found: &mut Vec<Value>) {
    let mut by_text = BTreeMap::<_, Vec<_>>::new();
    for element in found.drain(..) {
        let same = by_text.entry(element.to_string()).or_default();
        same.push(element);
    }
    expected.retain(|element| {
        let same = by_text.get_mut(&element.to_string());
        same.and_then(Vec::pop).is_none()
    });
    found.extend(by_text.into_values().flatten());
}

/// The partial items whose attributes no item has.
pub fn not_contained(mut partial_items: Vec<Value>, items: &[Value]) -> Vec<Value> {
    if items.len() > SEARCHED_MAX {
        remove_identical(&mut partial_items, &mut items.to_vec());
    }
    partial_items.retain(|partial| !items.iter().any(|it| has(partial, it)));
    partial_items
}

/// Pairs off equal elements of two lists. Returns the expected elements that are missing, and the found ones that are
/// extra.
pub fn unmatched(
    mut expected: Vec<Value>,
    mut found: Vec<Value>,
    is_equal: fn(&Value, &Value) -> bool,
) -> (Vec<Value>, Vec<Value>) {
    if found.len() > SEARCHED_MAX {
        remove_identical(&mut expected, &mut found);
    }
    expected.retain(|expected_item| {
        let position = found.iter().position(|found_item| is_equal(expected_item, found_item));
        position.map(|index| found.swap_remove(index)).is_none()
    });
    (expected, found)
}

/// Whether two attribute values are equal.
pub fn equal(left: &Value, right: &Value) -> bool {
    left == right || canonical(left) == canonical(right)
}

/// Whether `item` has at least the attributes of `expected`.
pub fn has(expected: &Value, item: &Value) -> bool {
    expected.as_object().is_some_and(|expected| {
        expected.iter().all(|(name, value)| item.get(name).is_some_and(|other| equal(value, other)))
    })
}

/// A form in which equal items are the same.
pub fn canonical_item(item: &Value) -> Canonical {
    let Some(fields) = item.as_object() else {
        return Canonical::Other(item.to_string());
    };
    let attributes = fields.iter().map(|(name, it)| (name.clone(), canonical(it)));
    Canonical::Map(attributes.collect())
}

/// [`canonical_item`] of these attributes alone. `None` if there are none, or the item lacks one.
pub fn canonical_key(names: &[String], item: &Value) -> Option<Canonical> {
    let mut key = Vec::with_capacity(names.len());
    for name in names {
        key.push((name.clone(), canonical(item.as_object()?.get(name)?)));
    }
    key.sort();
    key.dedup();
    (!key.is_empty()).then_some(Canonical::Map(key))
}

pub fn canonical(value: &Value) -> Canonical {
    let parsed = only_field(value).and_then(|(descriptor, inner)| match (descriptor, inner) {
        ("S", Value::String(text)) => Some(Canonical::Text(text.clone())),
        ("N", Value::String(text)) => Number::parse(text).ok().map(Canonical::Number),
        ("B", Value::String(text)) => STANDARD.decode(text).ok().map(Canonical::Bytes),
        ("BOOL", Value::Bool(flag)) => Some(Canonical::Bool(*flag)),
        ("NULL", Value::Bool(_)) => Some(Canonical::Null),
        ("L", Value::Array(values)) => Some(Canonical::List(values.iter().map(canonical).collect())),
        ("M", Value::Object(_)) => Some(canonical_item(inner)),
        ("SS" | "NS" | "BS", Value::Array(values)) => {
            let kind = descriptor.get(..1).unwrap_or_default();
            let canonical_element = |value: &Value| canonical(&json!({ kind: value }));
            let mut elements: Vec<Canonical> = values.iter().map(canonical_element).collect();
            elements.sort();
            Some(Canonical::Set(kind.to_owned(), elements))
        }
        _ => None,
    });
    parsed.unwrap_or_else(|| Canonical::Other(value.to_string()))
}

/// A text that is the same for equal keys.
pub fn key_text(key: &Value) -> String {
    format!("{:?}", canonical_item(key))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{equal, has};

    #[test]
    fn numbers_are_equal_by_value_and_sets_in_any_order() {
        assert!(equal(&json!({ "N": "1.50" }), &json!({ "N": "15e-1" })));
        let sets = [["1", "2.0"], ["2", "1.0"]].map(|it| json!({ "NS": it }));
        assert!(equal(&sets[0], &sets[1]));
    }

    #[test]
    fn another_value_type_or_order_of_a_list_makes_a_difference() {
        let [a, b] = ["a", "b"].map(|it| json!({ "S": it }));
        for (one, other) in [
            (json!({ "N": "1.5" }), json!({ "N": "1.51" })),
            (json!({ "SS": ["a"] }), json!({ "SS": ["a", "b"] })),
            (json!({ "L": [a, b] }), json!({ "L": [b, a] })),
            (json!({ "S": "1" }), json!({ "N": "1" })),
            (json!({ "S": "AA==" }), json!({ "B": "AA==" })),
            (json!({ "SS": ["1"] }), json!({ "NS": ["1"] })),
        ] {
            assert!(!equal(&one, &other), "{one} {other}");
        }
    }

    #[test]
    fn a_surplus_attribute_makes_a_difference() {
        let expected = json!({ "pk": { "S": "a" } });
        let actual = json!({ "pk": { "S": "a" }, "x": { "N": "1" } });
        assert!(!equal(&json!({ "M": expected }), &json!({ "M": actual })));
        assert!(has(&expected, &actual));
    }
}
