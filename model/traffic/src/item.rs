//! The attributes of generated items.

use lookback_protocol::wire::{WireItem, WireValue};

use crate::client::TableRef;
use crate::dataset::edge_case_attributes_json;
use crate::profile::{Sizes, Values};
use crate::rng::SeededRng;

/// The attribute whose value identifies the write that set it.
pub const VALUE: &str = "v";
/// The attribute that is incremented.
pub const COUNTER: &str = "n";
/// The partition key of the global index. Some items lack it.
pub const GROUP: &str = "g";
/// The sort key of the local index. Some items lack it.
pub const ORDER: &str = "l";
/// The attribute that pads an item to its size.
const PAD: &str = "pad";

/// How many items in a thousand carry edge-case attributes.
const EDGE_CASE_PER_MILLE: u32 = 400;
/// The number of distinct values of [`GROUP`].
const GROUP_COUNT: u64 = 4;
/// The number of values that several writes share.
const SHARED_VALUE_COUNT: u64 = 3;

/// What a write stores in [`VALUE`]: `unique_value`, or sometimes a value that several writes share.
pub(crate) fn value(rng: &mut SeededRng, frequencies: Values, unique_value: &str) -> String {
    if rng.chance_per_mille(frequencies.repeated_per_mille) {
        format!("again-{}", rng.below(SHARED_VALUE_COUNT))
    } else {
        unique_value.to_owned()
    }
}

/// A random value of [`GROUP`].
pub(crate) fn group(rng: &mut SeededRng, table: TableRef<'_>) -> WireValue {
    table.key_values.global_index_key(rng.below(GROUP_COUNT) as u32)
}

/// A random value of [`ORDER`].
pub(crate) fn order(rng: &mut SeededRng, table: TableRef<'_>) -> WireValue {
    table.key_values.local_index_key(rng.below(100) as u32)
}

/// A whole item with the key number `key`, `value` in [`VALUE`], and random other attributes.
pub(crate) fn item(rng: &mut SeededRng, sizes: Sizes, table: TableRef<'_>, key: u32, value: String) -> WireItem {
    let mut item = table.key(key);
    item.insert(VALUE.to_owned(), WireValue::S(value));
    if rng.chance_per_mille(300) {
        let initial_count = rng.below(1_000);
        item.insert(COUNTER.to_owned(), WireValue::N(initial_count.to_string()));
    }
    if rng.chance_per_mille(700) {
        item.insert(GROUP.to_owned(), group(rng, table));
    }
    if rng.chance_per_mille(700) {
        item.insert(ORDER.to_owned(), order(rng, table));
    }
    let pad_bytes = rng.between(u64::from(sizes.bytes_min), u64::from(sizes.bytes_max));
    if pad_bytes > 0 {
        item.insert(PAD.to_owned(), WireValue::S("x".repeat(pad_bytes as usize)));
    }
    item
}

/// Adds, to some items, attributes that faulty storage tends to alter.
pub(crate) fn add_edge_case_attributes(rng: &mut SeededRng, item: &mut WireItem) {
    if rng.chance_per_mille(EDGE_CASE_PER_MILLE) {
        let edge_cases = serde_json::Value::Object(edge_case_attributes_json(rng.below(u64::MAX)));
        for (name, value) in serde_json::from_value::<WireItem>(edge_cases).unwrap_or_default() {
            item.insert(name, value);
        }
    }
}
