//! Maps key numbers to attribute values: ordinary ones, or edge cases from `dataset::values`.

use lookback_protocol::wire::{WireItem, WireValue};

use crate::dataset::values;
use crate::rng::SeededRng;
use crate::table::{HASH, KeyType, RANGE, TableShape};

/// Values that collide under a careless encoding are adjacent in the lists of edge cases. To keep them together, the
/// lists are shuffled in runs of this length.
const RUN_LENGTH: usize = 4;
/// Added to ordinary key numbers once the edge cases run out, because some edge cases are small numbers.
const ORDINARY_KEY_OFFSET: u32 = 70_000_000;

/// The edge-case values of one table's key attributes. The default has none, and gives ordinary keys.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyValues {
    hash: Vec<WireValue>,
    range: Vec<WireValue>,
    /// For the partition key of the global index.
    group: Vec<WireValue>,
    /// For the sort key of the local index.
    order: Vec<WireValue>,
}

impl KeyValues {
    /// Shuffled edge-case values for each key attribute of a table.
    pub fn with_edge_cases(rng: &mut SeededRng, shape: &TableShape) -> Self {
        Self {
            hash: shuffled_edge_cases(rng, shape.hash),
            range: shape.range.map_or_else(Vec::new, |kind| shuffled_edge_cases(rng, kind)),
            group: shuffled_edge_cases(rng, KeyType::S),
            order: shuffled_edge_cases(rng, KeyType::N),
        }
    }

    /// The primary key of the item with this number.
    pub fn primary_key(&self, shape: &TableShape, number: u32) -> WireItem {
        let per_hash = shape.range.map_or(1, |_| shape.per_hash.max(1));
        let mut key = WireItem::from([(HASH.to_owned(), nth_key_value(&self.hash, shape.hash, number / per_hash))]);
        if let Some(kind) = shape.range {
            key.insert(RANGE.to_owned(), nth_key_value(&self.range, kind, number % per_hash));
        }
        key
    }

    /// A partition key of the global index.
    pub fn global_index_key(&self, number: u32) -> WireValue {
        let edge_case = self.group.get(number as usize).cloned();
        edge_case.unwrap_or_else(|| WireValue::S(format!("g{number}")))
    }

    /// A sort key of the local index.
    pub fn local_index_key(&self, number: u32) -> WireValue {
        nth_key_value(&self.order, KeyType::N, number)
    }
}

/// The edge-case value with this number, or an ordinary value once those run out.
fn nth_key_value(edge_cases: &[WireValue], kind: KeyType, number: u32) -> WireValue {
    if let Some(value) = edge_cases.get(number as usize) {
        return value.clone();
    }
    let number = number.wrapping_add(if edge_cases.is_empty() { 0 } else { ORDINARY_KEY_OFFSET });
    match kind {
        KeyType::S => WireValue::S(format!("k{number}")),
        KeyType::N => WireValue::N(number.to_string()),
        KeyType::B => WireValue::B(number.to_be_bytes().to_vec()),
    }
}

fn shuffled_edge_cases(rng: &mut SeededRng, kind: KeyType) -> Vec<WireValue> {
    let mut all: Vec<WireValue> = match kind {
        KeyType::S => values::texts().into_iter().map(WireValue::S).collect(),
        KeyType::N => values::numbers().iter().map(|number| WireValue::N(number.to_string())).collect(),
        KeyType::B => values::bytes().into_iter().map(WireValue::B).collect(),
    };
    // Varies where the runs are split, so that every pair of neighbours meets under some seed.
    all.rotate_left(rng.below(RUN_LENGTH as u64) as usize);
    let runs = all.chunks(RUN_LENGTH).map(|run| (rng.below(u64::MAX), run));
    let mut runs: Vec<_> = runs.collect();
    runs.sort_by_key(|(rank, _)| *rank);
    runs.into_iter().flat_map(|(_, run)| run).cloned().collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn different_numbers_give_different_keys() {
        for hash in [KeyType::S, KeyType::N, KeyType::B] {
            for range in [None, Some(hash)] {
                let shape = TableShape { hash, range, per_hash: 3, ..TableShape::hash_only(1_500) };
                for values in [KeyValues::default(), KeyValues::with_edge_cases(&mut SeededRng::new(1, 1), &shape)] {
                    let keys = (0..shape.keys).map(|number| format!("{:?}", values.primary_key(&shape, number)));
                    assert_eq!(BTreeSet::from_iter(keys).len(), 1_500, "{shape:?}");
                }
            }
        }
    }

    #[test]
    fn colliding_keys_occur_even_in_a_small_table() {
        let pair = ["9007199254740992", "9007199254740993"].map(|text| WireValue::N(text.to_owned()));
        assert!((0..200).any(|seed| {
            let keys = shuffled_edge_cases(&mut SeededRng::new(seed, 0), KeyType::N);
            keys.iter().take(RUN_LENGTH).filter(|key| pair.contains(key)).count() == 2
        }));
    }
}
