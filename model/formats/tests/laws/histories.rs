//! Property tests: the invariants between exports hold for any writes, and a single wrong record is detected.

use std::collections::BTreeMap;

use lookback_formats::laws::{Changes, ImageChange, Table, check_replay, composed, composed_effect, same_items};
use lookback_formats::manifest::View;
use proptest::prelude::*;

type State = Table<u8, u8>;

/// The incremental export between two states. With `include_unchanged`, it has records for items rewritten with the
/// same value.
fn incremental_export(before: &State, after: &State, written_keys: &[u8], include_unchanged: bool) -> Changes<u8, u8> {
    let records = written_keys.iter().filter_map(|key| {
        let old = before.get(key).copied();
        let new = after.get(key).copied();
        let has_record = old != new || (include_unchanged && new.is_some());
        has_record.then_some((*key, ImageChange { old, new }))
    });
    Changes { view: View::NewAndOldImages, records: records.collect() }
}

fn without_old_images(changes: &Changes<u8, u8>) -> Changes<u8, u8> {
    let records = changes.records.iter();
    Changes {
        view: View::NewImage,
        records: records.map(|(key, change)| (*key, ImageChange { old: None, new: change.new })).collect(),
    }
}

/// Each write is a key and its new value, or `None` for a deletion.
type Writes = Vec<(u8, Option<u8>)>;

fn writes() -> impl Strategy<Value = Writes> {
    prop::collection::vec((0..8_u8, prop::option::of(0..3_u8)), 0..12)
}

fn state() -> impl Strategy<Value = State> {
    prop::collection::btree_map(0..8_u8, 0..3_u8, 0..8)
}

fn apply_writes(state: &State, writes: &Writes) -> State {
    let mut after = state.clone();
    for (key, value) in writes {
        match value {
            Some(value) => after.insert(*key, *value),
            None => after.remove(key),
        };
    }
    after
}

fn keys(writes: &Writes) -> Vec<u8> {
    writes.iter().map(|(key, _)| *key).collect()
}

proptest! {
    #[test]
    fn the_invariants_hold_for_any_writes(a in state(), first in writes(), second in writes(), include_unchanged: bool) {
        let b = apply_writes(&a, &first);
        let c = apply_writes(&b, &second);
        let both: Writes = first.iter().chain(&second).copied().collect();
        let a_to_b = incremental_export(&a, &b, &keys(&first), include_unchanged);
        let b_to_c = incremental_export(&b, &c, &keys(&second), include_unchanged);
        let a_to_c = incremental_export(&a, &c, &keys(&both), !include_unchanged);
        prop_assert_eq!(check_replay(&a, &[a_to_b.clone(), b_to_c.clone()], &c), []);
        prop_assert_eq!(composed(&a_to_b, &b_to_c, &a_to_c), []);
        let [a_to_b, b_to_c, a_to_c] = [a_to_b, b_to_c, a_to_c].map(|export| without_old_images(&export));
        prop_assert_eq!(check_replay(&a, &[a_to_b.clone(), b_to_c.clone()], &c), []);
        prop_assert_eq!(composed(&a_to_b, &b_to_c, &a_to_c), []);
        prop_assert_eq!(composed_effect(&a, &a_to_b, &b_to_c, &a_to_c), []);
    }

    /// A lost or altered record is reported for exactly its key.
    #[test]
    fn one_wrong_record_is_detected(
        a in state(),
        writes in writes(),
        key_index in any::<prop::sample::Index>(),
        lost: bool,
    ) {
        let b = apply_writes(&a, &writes);
        let mut changes = incremental_export(&a, &b, &keys(&writes), false);
        prop_assume!(!changes.records.is_empty());
        let key = *key_index.get(&changes.records.keys().copied().collect::<Vec<_>>());
        if lost {
            changes.records.remove(&key);
        } else {
            // No generated value is 9.
            changes.records.get_mut(&key).unwrap().new = Some(9);
        }
        for changes in [changes.clone(), without_old_images(&changes)] {
            let reported = check_replay(&a, std::slice::from_ref(&changes), &b);
            prop_assert_eq!(reported.len(), 1);
            prop_assert_eq!(reported[0].key, key);
        }
    }

    #[test]
    fn exactly_the_differing_keys_are_reported(expected in state(), actual in state()) {
        let reported: BTreeMap<u8, ()> = same_items(&expected, &actual)
            .into_iter()
            .map(|difference| (difference.key, ()))
            .collect();
        for key in 0..8 {
            prop_assert_eq!(reported.contains_key(&key), expected.get(&key) != actual.get(&key));
        }
    }
}
