//! Deep, wide and empty containers, and attributes that look like a store's own metadata.

use lookback_protocol::number::Number;
use lookback_protocol::value::AttributeValue::{self, B, Bool, Bs, Ns, Null, S, Ss};
use lookback_protocol::value::{Item, NESTING_LEVELS_MAX};

use super::items::{attributes, number, text};
use super::schema::{GROUP_INDEX_KEY, RANK_INDEX_KEY, VALUE};
use super::{Key, Scalar, Schema, values};
use crate::rng::SeededRng;

/// The number of elements in a wide container: more than the usual limits of 1,000 and 1,024.
const WIDE_ELEMENT_COUNT: usize = 1_030;

/// Attribute names that a store, a serialiser or a language runtime might treat as its own.
#[rustfmt::skip]
const METADATA_NAMES: &[&str] = &[
    "Item", "Items", "Key", "Keys", "NewImage", "OldImage", "Metadata", "Record", "TableName", "PK", "sk", "id", "_id", "_rev", "key", "type",
    "__type", "__proto__", "constructor", "toString", "length", "$ref", "@type", ":v", "ttl", "TTL", "expires", "expiresAt", "expires_at",
    "timestamp", "_ts", "version", "_version", "deleted", "_deleted", "__deleted", "tombstone", "rowid", "aws:rep:deleting", "password",
];

/// The initial items of a documents dataset: fixed edge cases, then `count` random items.
pub(super) fn items(schema: &Schema, rng: &mut SeededRng, count: usize) -> Vec<(Key, Item)> {
    let mut non_key_attributes = vec![Item::new()];
    for value in minimal_values() {
        let nested = AttributeValue::map(attributes([
            ("m", value.clone()),
            ("l", AttributeValue::list(vec![value.clone(), text("x"), value.clone()])),
        ]));
        non_key_attributes.push(attributes([(VALUE, value.clone())]));
        non_key_attributes.push(attributes([("map", nested), ("list", AttributeValue::list(vec![value]))]));
    }
    let containers = deeply_nested_values().chain(wide_containers()).chain(lookalikes());
    non_key_attributes.extend(containers.map(|value| attributes([(VALUE, value)])));
    non_key_attributes.push((0..WIDE_ELEMENT_COUNT).map(|it| (format!("a{it:04}"), number(it))).collect());
    non_key_attributes
        .push(attributes([("a.b", number(1)), ("a", AttributeValue::map(attributes([("b", number(2))])))]));
    // Each is a prefix length and a last character. The first two names differ only after 255 bytes.
    let long_names = [(255, '1'), (255, '2'), (2_000, '1'), (32_999, '1')];
    non_key_attributes.push(
        long_names
            .into_iter()
            .map(|(length, last)| (format!("{}{last}", "n".repeat(length)), number(length)))
            .collect(),
    );
    for value in [Bool(true), number(1_700_000_000), AttributeValue::map(attributes([("pk", text("inner"))]))] {
        let names = METADATA_NAMES.iter().chain(&AttributeValue::DESCRIPTORS);
        let named: Item = names.map(|name| ((*name).to_owned(), value.clone())).collect();
        non_key_attributes.push(attributes([(VALUE, AttributeValue::map(named.clone()))]));
        non_key_attributes.push(named);
    }
    // Items that differ only in their keys.
    non_key_attributes.extend(vec![attributes([(VALUE, text("twin"))]); 4]);
    non_key_attributes.extend((0..count).map(|_| values::edge_case_attributes(rng)));

    // Edge-case partition keys in a table without a sort key.
    let keys = values::texts().into_iter().chain((0..).map(|it| format!("document{it}")));
    let items = keys.zip(non_key_attributes).enumerate().map(|(position, (key, mut item))| {
        // A third of the items get index keys.
        if position % 3 == 1 {
            item.insert(GROUP_INDEX_KEY.to_owned(), text("documents"));
            item.insert(RANK_INDEX_KEY.to_owned(), schema.ordinary_value(RANK_INDEX_KEY, position % 5).value());
        }
        ((Scalar::S(key), None), item)
    });
    items.collect()
}

/// Values that are empty, false or alone in their set.
fn minimal_values() -> Vec<AttributeValue> {
    vec![
        Null,
        Bool(false),
        Bool(true),
        number(0),
        text(""),
        B([].into()),
        AttributeValue::list(Vec::new()),
        AttributeValue::map(Item::new()),
        Ss([String::new()].into()),
        Ss([String::new(), "1".to_owned()].into()),
        Ns([Number::from(0_u64)].into()),
        Bs([Vec::new()].into()),
        Bs([Vec::new(), vec![0xff]].into()),
    ]
}

/// Nested maps, nested lists, and both alternating, down to the nesting limit (ITEM-009).
fn deeply_nested_values() -> impl Iterator<Item = AttributeValue> {
    let levels_max = NESTING_LEVELS_MAX;
    // Each is `(levels, map_every)`: every `map_every`-th level is a map, and the others are lists.
    let shapes = [(levels_max, 1), (levels_max, 2), (levels_max, levels_max), (12, 2)];
    shapes.into_iter().map(|(levels, map_every)| {
        (1..levels).fold(B([0xff, 0].into()), |inner, level| match level % map_every {
            0 => AttributeValue::map(attributes([("down", inner), ("level", number(level))])),
            _ => AttributeValue::list(vec![inner, number((1 << 30) + level)]),
        })
    })
}

fn wide_containers() -> [AttributeValue; 5] {
    [
        AttributeValue::list((0..WIDE_ELEMENT_COUNT).rev().map(number).collect()),
        AttributeValue::map((0..WIDE_ELEMENT_COUNT).map(|it| (format!("{it:04}"), Bool(it % 2 == 0))).collect()),
        Ss((0..WIDE_ELEMENT_COUNT).map(|it| it.to_string()).collect()),
        Ns((0..WIDE_ELEMENT_COUNT as u64).map(Number::from).collect()),
        Bs((0..WIDE_ELEMENT_COUNT as u16).map(|it| it.to_be_bytes().to_vec()).collect()),
    ]
}

/// Containers that resemble a typed value, a set or a list.
fn lookalikes() -> Vec<AttributeValue> {
    let single = |name: &str, value| AttributeValue::map(attributes([(name, value)]));
    vec![
        single("S", text("a")),
        single("N", text("1")),
        single("B", text("YQ==")),
        single("NULL", Bool(true)),
        single("BOOL", Bool(false)),
        single("SS", AttributeValue::list(vec![text("a")])),
        single("L", AttributeValue::list(Vec::new())),
        single("M", single("M", AttributeValue::map(Item::new()))),
        AttributeValue::map(attributes([("0", text("a")), ("1", text("b"))])),
        AttributeValue::map(attributes([("type", text("Buffer")), ("data", AttributeValue::list(vec![number(1)]))])),
        AttributeValue::list(vec![text("b"), text("a")]),
        AttributeValue::list(vec![text("a"), text("a")]),
        AttributeValue::list(vec![B([2].into()), B([1].into())]),
        AttributeValue::list(vec![number(1), S("1".into()), Bool(true), B(b"1".to_vec().into())]),
        AttributeValue::list(vec![
            AttributeValue::list(vec![number(1), number(2)]),
            AttributeValue::list(vec![AttributeValue::list(Vec::new())]),
        ]),
    ]
}
