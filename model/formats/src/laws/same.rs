//! Invariants that require two sets of items to be equal.

use std::collections::BTreeSet;

use super::{Difference, Mismatch, Table};

/// Compares the expected and the actual item for one key.
pub fn same_key<V: Clone + PartialEq>(expected: Option<&V>, found: Option<&V>) -> Option<Mismatch<V>> {
    match (expected.cloned(), found.cloned()) {
        (Some(expected), None) => Some(Mismatch::Missing { expected }),
        (None, Some(found)) => Some(Mismatch::Unexpected { found }),
        (Some(expected), Some(found)) if expected != found => Some(Mismatch::Differs { expected, found }),
        _ => None,
    }
}

/// Returns the differences between two tables, in key order.
pub fn same_items<K: Ord + Clone, V: Clone + PartialEq>(
    expected: &Table<K, V>,
    found: &Table<K, V>,
) -> Vec<Difference<K, V>> {
    let keys: BTreeSet<&K> = expected.keys().chain(found.keys()).collect();
    let difference = |key: &K| {
        let mismatch = same_key(expected.get(key), found.get(key))?;
        let key = key.clone();
        Some(Difference { key, departure: mismatch })
    };
    keys.into_iter().filter_map(difference).collect()
}

/// Checks that a table restored to a point in time equals the full export of that time. Returns the differences.
pub fn restored<K: Ord + Clone, V: Clone + PartialEq>(
    exported: &Table<K, V>,
    restored_table: &Table<K, V>,
) -> Vec<Difference<K, V>> {
    same_items(exported, restored_table)
}

/// Checks that the JSON and the Ion export of one instant hold the same items. Returns the differences.
pub fn formats_agree<K: Ord + Clone, V: Clone + PartialEq>(
    json: &Table<K, V>,
    ion: &Table<K, V>,
) -> Vec<Difference<K, V>> {
    same_items(json, ion)
}

/// Checks that a backup with no writes within 60 s of it equals a point-in-time restore to any time in that interval.
/// Returns the differences.
pub fn quiet_backup<K: Ord + Clone, V: Clone + PartialEq>(
    backup: &Table<K, V>,
    restored_to_instant: &Table<K, V>,
) -> Vec<Difference<K, V>> {
    same_items(backup, restored_to_instant)
}
