//! Digests of items.

mod json;
mod tokens;

pub use json::{JsonAttribute, JsonItem};

use lookback_protocol::number::Number;
use lookback_protocol::value::{AttributeValue, Attributes};
use twox_hash::XxHash3_128;

/// A 128-bit hash of an item, independent of the file format and of the order of attributes and set elements.
/// Among 10^9 items, the probability of a collision is below 10^-20. The hash is not cryptographic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Digest(pub u128);

impl Digest {
    /// The digest of an item, or of some of its attributes.
    pub fn of(item: &Attributes) -> Self {
        Self(hash_attributes(item))
    }

    /// The digest of one attribute, for use with [`Digest::of_attributes`].
    pub fn of_attribute(name: &str, value: &AttributeValue) -> Self {
        Self(hash_attribute(name, value))
    }

    /// The digest of an item with these attributes, in any order.
    pub fn of_attributes(attributes: impl IntoIterator<Item = Self>) -> Self {
        Self(combine_unordered(HashSeed::Map, attributes.into_iter().map(|digest| digest.0)))
    }
}

/// A hash seed per type, so that equal bytes of different types get different digests.
#[derive(Clone, Copy)]
enum HashSeed {
    String = 1,
    Number,
    Binary,
    StringSet,
    NumberSet,
    BinarySet,
    Map,
    List,
    True,
    False,
    Null,
    Attribute,
    /// Combines the digest of a list's earlier elements with that of the next.
    ListElement,
}

/// Hashes bytes with the seed of their type.
fn hash_bytes(seed: HashSeed, bytes: &[u8]) -> u128 {
    XxHash3_128::oneshot_with_seed(seed as u64, bytes)
}

/// Combines two digests in order.
fn combine_ordered(seed: HashSeed, first: u128, second: u128) -> u128 {
    let both = [first.to_le_bytes(), second.to_le_bytes()];
    hash_bytes(seed, both.as_flattened())
}

/// Combines digests regardless of their order.
fn combine_unordered(seed: HashSeed, members: impl Iterator<Item = u128>) -> u128 {
    let mut count = 0_u128;
    let sum = members.fold(0_u128, |sum, member| {
        count += 1;
        sum.wrapping_add(member)
    });
    combine_ordered(seed, sum, count)
}

/// The digest of a map or an item.
fn hash_attributes(item: &Attributes) -> u128 {
    combine_unordered(HashSeed::Map, item.iter().map(|(name, value)| hash_attribute(name, value)))
}

fn hash_attribute(name: &str, value: &AttributeValue) -> u128 {
    hash_with_name(name, hash_value(value))
}

/// Combines an attribute's name with the digest of its value.
fn hash_with_name(name: &str, value: u128) -> u128 {
    combine_ordered(HashSeed::Attribute, hash_bytes(HashSeed::Attribute, name.as_bytes()), value)
}

fn hash_number(number: &Number) -> u128 {
    let (negative, coefficient, exponent) = number.parts();
    let exponent_and_sign = (u128::from(exponent.cast_unsigned()) << 1) | u128::from(negative);
    combine_ordered(HashSeed::Number, coefficient, exponent_and_sign)
}

fn hash_value(value: &AttributeValue) -> u128 {
    match value {
        AttributeValue::S(text) => hash_bytes(HashSeed::String, text.as_bytes()),
        AttributeValue::N(number) => hash_number(number),
        AttributeValue::B(bytes) => hash_bytes(HashSeed::Binary, bytes),
        AttributeValue::Ss(set) => {
            let members = set.iter().map(|text| hash_bytes(HashSeed::String, text.as_bytes()));
            combine_unordered(HashSeed::StringSet, members)
        }
        AttributeValue::Ns(set) => combine_unordered(HashSeed::NumberSet, set.iter().map(hash_number)),
        AttributeValue::Bs(set) => {
            let members = set.iter().map(|bytes| hash_bytes(HashSeed::Binary, bytes));
            combine_unordered(HashSeed::BinarySet, members)
        }
        AttributeValue::M(map) => hash_attributes(map),
        AttributeValue::L(list) => {
            let start = hash_bytes(HashSeed::List, &[]);
            let append = |digest, element| combine_ordered(HashSeed::ListElement, digest, hash_value(element));
            list.iter().fold(start, append)
        }
        AttributeValue::Bool(true) => hash_bytes(HashSeed::True, &[]),
        AttributeValue::Bool(false) => hash_bytes(HashSeed::False, &[]),
        AttributeValue::Null => hash_bytes(HashSeed::Null, &[]),
    }
}

#[cfg(test)]
mod tests {
    use lookback_protocol::wire::{WireItem, item_from_wire};
    use serde_json::json;

    use super::*;

    fn item(attributes: serde_json::Value) -> Attributes {
        let wire: WireItem = serde_json::from_value(attributes).unwrap();
        item_from_wire(wire).unwrap()
    }

    #[test]
    fn items_that_differ_have_different_digests() {
        let values = [
            json!({}),
            json!({"a": {"S": ""}}),
            json!({"a": {"S": "1"}}),
            json!({"a": {"N": "1"}}),
            json!({"a": {"N": "-1"}}),
            json!({"a": {"N": "10"}}),
            json!({"a": {"N": "0.1"}}),
            json!({"a": {"B": "MQ=="}}),
            json!({"a": {"BOOL": true}}),
            json!({"a": {"BOOL": false}}),
            json!({"a": {"NULL": true}}),
            json!({"a": {"SS": ["1"]}}),
            json!({"a": {"SS": ["1", "2"]}}),
            json!({"a": {"NS": ["1"]}}),
            json!({"a": {"BS": ["MQ=="]}}),
            json!({"a": {"L": []}}),
            json!({"a": {"L": [{"S": "1"}]}}),
            json!({"a": {"L": [{"S": "1"}, {"S": "2"}]}}),
            json!({"a": {"L": [{"S": "2"}, {"S": "1"}]}}),
            json!({"a": {"L": [{"L": [{"S": "1"}]}]}}),
            json!({"a": {"M": {}}}),
            json!({"a": {"M": {"a": {"S": "1"}}}}),
            json!({"b": {"S": "1"}}),
            json!({"a": {"S": "1"}, "b": {"S": "2"}}),
            json!({"a": {"S": "2"}, "b": {"S": "1"}}),
        ];
        let digests = values.iter().map(|value| Digest::of(&item(value.clone())));
        let distinct: std::collections::BTreeSet<Digest> = digests.collect();
        assert_eq!(distinct.len(), values.len());
    }

    #[test]
    fn the_digest_ignores_order_and_number_notation() {
        let original = item(json!({"a": {"N": "10"}, "b": {"SS": ["x", "y"]}}));
        let reordered = item(json!({"b": {"SS": ["y", "x"]}, "a": {"N": "1.0e1"}}));
        assert_eq!(Digest::of(&original), Digest::of(&reordered));
    }

    #[test]
    fn an_item_digest_can_be_built_from_attribute_digests() {
        let item = item(json!({"a": {"S": "x"}, "b": {"S": "y"}}));
        let parts = item.iter().map(|(name, value)| Digest::of_attribute(name, value));
        let parts: Vec<Digest> = parts.collect();
        assert_eq!(Digest::of_attributes(parts.into_iter().rev()), Digest::of(&item));
    }
}
