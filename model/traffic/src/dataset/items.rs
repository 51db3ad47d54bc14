//! The initial items of each kind of dataset.

use std::collections::BTreeSet;
use std::sync::Arc;

use lookback_protocol::number::Number;
use lookback_protocol::value::AttributeValue::{self, B, Bs, L, N, Ns, S, Ss};
use lookback_protocol::value::{ITEM_SIZE_BYTES_MAX, Item, item_size_bytes};

use super::schema::{GROUP_INDEX_KEY, RANK_INDEX_KEY, VALUE};
use super::{Dataset, Key, Kind, Scalar, Schema, documents, values};
use crate::rng::SeededRng;

/// The size limits of partition and sort keys (ITEM-002).
const HASH_BYTES_MAX: usize = 2048;
const RANGE_BYTES_MAX: usize = 1024;

/// The items that the first round of writes loads in bulk, in the order in which they are written. A mixed dataset has
/// none.
pub(super) fn initial_items(dataset: &Dataset) -> Vec<(Key, Arc<Item>)> {
    let (schema, count) = (&dataset.schema(), dataset.count());
    let rng = &mut SeededRng::new(dataset.seed, 0);
    let mut items = match dataset.kind {
        Kind::Numbers => {
            let random_values = (0..count).map(|_| values::random_number(rng));
            let mut items =
                items_for_scalars(schema, values::numbers().into_iter().chain(random_values).map(Scalar::N));
            // Concatenating the parts of either key gives "314".
            for (hash, range) in [(3_u64, 14_u64), (31, 4)] {
                items.push(((Scalar::N(hash.into()), Some(Scalar::N(range.into()))), Item::new()));
            }
            items
        }
        Kind::Text => {
            let random_values = (0..count).map(|_| random_text(rng, 40));
            let mut items = items_for_scalars(schema, values::texts().into_iter().chain(random_values).map(Scalar::S));
            items.extend(confusable_keys(Scalar::S));
            items
        }
        Kind::Bytes => {
            let random_values = (0..count).map(|position| random_bytes(rng, 50 + position % 50));
            let mut items = items_for_scalars(schema, values::bytes().into_iter().chain(random_values).map(Scalar::B));
            items.extend(confusable_keys(|text| Scalar::B(text.into_bytes())));
            items
        }
        Kind::Documents => documents::items(schema, rng, count),
        Kind::Large => large_items(schema, rng, count),
        Kind::Many => many_items(rng, count),
        Kind::Mixed => Vec::new(),
        Kind::History => {
            let keys = values::numbers().into_iter().map(|it| (Scalar::N(it), None));
            keys.map(|key| (key, attributes([(VALUE, number(rng.below(1_000) as usize))]))).collect()
        }
    };
    // Shuffle, so that a service that returns insertion order instead of key order is caught.
    for last in 1..items.len() {
        items.swap(last, rng.below(last as u64 + 1) as usize);
    }
    let items_with_keys = items.into_iter().filter_map(|(key, item)| {
        let item = schema.with_key(&key, item);
        // A flat dataset holds only what CSV can represent.
        let item = if dataset.flat { flatten(schema, item)? } else { item };
        Some((key, Arc::new(item)))
    });
    items_with_keys.collect()
}

/// An item from pairs of names and values.
pub(super) fn attributes<const LEN: usize>(list: [(&str, AttributeValue); LEN]) -> Item {
    list.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

pub(super) fn number(value: usize) -> AttributeValue {
    N(Number::from(value as u64))
}

pub(super) fn text(value: &str) -> AttributeValue {
    S(value.into())
}

/// Items that use each value as a sort key, a partition key, an index key, an attribute value, an attribute name
/// and an element of a map, a list and a set.
fn items_for_scalars(schema: &Schema, values: impl Iterator<Item = Scalar>) -> Vec<(Key, Item)> {
    let values: Vec<Scalar> = values.collect::<BTreeSet<_>>().into_iter().collect();
    let ordinary_value = |number: usize| schema.ordinary_value(schema.hash, 9_000_000 + number);
    let mut items = Vec::new();
    // `mirrored` is the value at the same position from the other end, so the index sorts opposite to the table.
    for (value, mirrored) in values.iter().zip(values.iter().rev()) {
        let indexed = attributes([
            (GROUP_INDEX_KEY, ordinary_value(0).value()),
            (RANK_INDEX_KEY, mirrored.value()),
            (VALUE, value.value()),
        ]);
        items.push(((ordinary_value(0), Some(value.clone())), indexed));
        items.push(((value.clone(), Some(ordinary_value(0))), attributes([(VALUE, mirrored.value())])));
    }
    // Three items hold the first 500 values: as top-level attributes, in a map and a set, and in a list.
    for variant in 1..=3 {
        let name = |position: usize, value: &Scalar| match value {
            Scalar::S(text) => text.clone(),
            _ => format!("m{position}"),
        };
        let values_by_name = values.iter().take(500).enumerate();
        let values_by_name: Item =
            values_by_name.map(|(position, value)| (name(position, value), value.value())).collect();
        let body = match variant {
            1 => values_by_name,
            2 => attributes([("map", AttributeValue::map(values_by_name)), ("set", set_of(&values))]),
            _ => attributes([(
                "list",
                AttributeValue::list(values_by_name.values().cloned().chain([set_of(&values)]).collect()),
            )]),
        };
        items.push(((ordinary_value(1), Some(ordinary_value(variant))), body));
    }
    items
}

/// A set of the first 500 values, which all have the same type.
fn set_of(values: &[Scalar]) -> AttributeValue {
    let (mut texts, mut numbers, mut binaries) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for value in values.iter().take(500).cloned() {
        match value {
            Scalar::S(text) => texts.insert(text),
            Scalar::N(number) => numbers.insert(number),
            Scalar::B(bytes) => binaries.insert(bytes),
        };
    }
    match values.first() {
        Some(Scalar::N(_)) => Ns(numbers.into()),
        Some(Scalar::B(_)) => Bs(binaries.into()),
        _ => Ss(texts.into()),
    }
}

/// Keys that become equal when their parts are joined, swapped or truncated.
fn confusable_keys(scalar: impl Fn(String) -> Scalar) -> Vec<(Key, Item)> {
    let mut pairs =
        vec![("p".to_owned(), "q".to_owned()), ("q".to_owned(), "p".to_owned()), ("p".to_owned(), "p".to_owned())];
    let single_characters = "#|:/,;.-_~$@+= \t\n\0\u{1}\u{1e}\u{1f}\\".chars().map(String::from);
    for separator in single_characters.chain(["", "::", "||", "##", "__"].map(String::from)) {
        pairs.push((format!("x{separator}y"), "z".to_owned()));
        pairs.push(("x".to_owned(), format!("y{separator}z")));
    }
    for last in ['1', '2'] {
        let longest = |bytes: usize| format!("{}{last}", "k".repeat(bytes - 1));
        pairs.push((longest(HASH_BYTES_MAX), "é".repeat(RANGE_BYTES_MAX / 2)));
        pairs.push(("x".to_owned(), longest(RANGE_BYTES_MAX)));
    }
    let items = pairs.into_iter().enumerate().map(|(position, (hash, range))| {
        ((scalar(hash), Some(scalar(range))), attributes([(VALUE, S(position.to_string().into()))]))
    });
    items.collect()
}

/// Items around the usual buffer sizes, then `count` items of nearly the largest size.
fn large_items(schema: &Schema, rng: &mut SeededRng, count: usize) -> Vec<(Key, Item)> {
    let key = |position: usize| (Scalar::S(format!("large{position:04}")), None);
    let key_and_name_bytes = item_size_bytes(&schema.key_item(&key(0))) + VALUE.len();
    let letters = |rng: &mut SeededRng, length: usize| {
        // A prime period: no block repeats at a buffer boundary.
        let period: String = (0..1_021).map(|_| char::from(b'a' + rng.below(26) as u8)).collect();
        let mut text = period.repeat(length / period.len() + 1);
        text.truncate(length);
        S(text.into())
    };
    let mut values = vec![
        letters(rng, 4_097),
        letters(rng, 65_536),
        AttributeValue::list(vec![AttributeValue::map(attributes([("nested", letters(rng, 70_000))]))]),
        letters(rng, ITEM_SIZE_BYTES_MAX - key_and_name_bytes),
        // Characters of several bytes lie across every buffer boundary.
        S("é日😀".repeat(24_000).into()),
        S("😀é日".repeat(24_000).into()),
        // These two exceed the item limit, and a megabyte, once they are encoded.
        B(random_bytes(rng, 1_021).repeat(380).into()),
        S("\u{1}".repeat(180_000).into()),
        B(random_bytes(rng, 70_000).into()),
    ];
    values.extend((0..count).map(|position| letters(rng, 400_000 - position)));
    let items = values.into_iter().enumerate().map(|(position, value)| {
        let mut item = attributes([(VALUE, value)]);
        if position < 3 {
            item.insert(GROUP_INDEX_KEY.to_owned(), text("large"));
            item.insert(RANK_INDEX_KEY.to_owned(), S(position.to_string().into()));
        }
        (key(position), item)
    });
    items.collect()
}

/// Small items. A quarter of them share one "hot" partition, which exceeds a page of one megabyte.
fn many_items(rng: &mut SeededRng, count: usize) -> Vec<(Key, Item)> {
    let items = (0..count).map(|position| {
        let is_hot = position % 4 == 0;
        let hash = if is_hot { "hot".to_owned() } else { format!("p{}", position / 2) };
        // 2,500 hot items with 44 repeats of 10 bytes each add up to more than a megabyte.
        let repeats = if is_hot && position < 10_000 { 44 } else { 1 };
        let value = format!("é{:08x}", rng.below(1 << 32)).repeat(repeats);
        let key = (Scalar::S(hash), Some(Scalar::N(Number::from(position as i64 - 100))));
        (key, attributes([(VALUE, S(value.into())), (RANK_INDEX_KEY, number(position % 7))]))
    });
    items.collect()
}

/// Reduces an item to what CSV can represent: typed keys and text (IMPORT-033). RFC 4180 allows no control characters
/// except line breaks. `None` if CSV cannot represent the item's primary key.
fn flatten(schema: &Schema, mut item: Item) -> Option<Item> {
    item.retain(|name, value| schema.is_key(name) || (name == VALUE && !matches!(value, L(_) | B(_))));
    if let Some(N(number)) = item.get(VALUE) {
        item.insert(VALUE.to_owned(), S(number.to_string().into()));
    }
    let is_legal = |character: char| !character.is_control() || matches!(character, '\r' | '\n');
    let is_representable = |value: &AttributeValue| match value {
        S(text) => !text.trim().is_empty() && text.chars().all(is_legal),
        other => matches!(other, N(_)),
    };
    item.retain(|_, value| is_representable(value));
    schema.key(&item).map(|_| item)
}

fn random_text(rng: &mut SeededRng, length: usize) -> String {
    let letters = (0..length).filter_map(|_| {
        // The exclusive upper bounds of the code points that take 1, 2, 3 and 4 bytes in UTF-8.
        let end = rng.pick(0x80, &[0x800, 0x1_0000, 0x11_0000]);
        char::from_u32(rng.below(end) as u32)
    });
    letters.collect()
}

fn random_bytes(rng: &mut SeededRng, length: usize) -> Vec<u8> {
    let chunks = std::iter::repeat_with(|| rng.below(u64::MAX).to_le_bytes());
    chunks.flatten().take(length).collect()
}
