//! Property tests: the invariants between exports (*laws*) hold for any writes, and a single wrong record is detected.

use std::collections::BTreeMap;

use lookback_formats::laws::{
    Changes, ImageChange, Table, check_replay, composed, composed_effect, same_items,
};
use lookback_formats::manifest::View;
use proptest::prelude::*;

type State = Table<u8, u8>;

/// The incremental export between two states. With `rewrites`, it includes items rewritten with the same value.
fn between(before: &State, after: &State, written: &[u8], rewrites: bool) -> Changes<u8, u8> {
    let records = written.iter().filter_map(|key| {
        let old = before.get(key).copied();
        let new = after.get(key).copied();
        let is_record = old != new || (rewrites && new.is_some());
        is_record.then_some((*key, ImageChange { old, new }))
    });
    Changes {
        view: View::NewAndOldImages,
        records: records.collect(),
    }
}

fn without_old(changes: &Changes<u8, u8>) -> Changes<u8, u8> {
    let records = changes.records.iter();
    Changes {
        view: View::NewImage,
        records: records
            .map(|(key, change)| {
                (
                    *key,
                    ImageChange {
                        old: None,
                        new: change.new,
                    },
                )
            })
            .collect(),
    }
}

type Writes = Vec<(u8, Option<u8>)>;

fn writes() -> impl Strategy<Value = Writes> {
    prop::collection::vec((0..8_u8, prop::option::of(0..3_u8)), 0..12)
}

fn state() -> impl Strategy<Value = State> {
    prop::collection::btree_map(0..8_u8, 0..3_u8, 0..8)
}

fn written(state: &State, writes: &Writes) -> State {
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
    fn the_laws_hold_for_any_writes(a in state(), first in writes(), second in writes(), rewrites: bool) {
        let b = written(&a, &first);
        let c = written(&b, &second);
        let both: Writes = first.iter().chain(&second).copied().collect();
        let to_b = between(&a, &b, &keys(&first), rewrites);
        let to_c = between(&b, &c, &keys(&second), rewrites);
        let whole = between(&a, &c, &keys(&both), !rewrites);
        prop_assert_eq!(check_replay(&a, &[to_b.clone(), to_c.clone()], &c), []);
        prop_assert_eq!(composed(&to_b, &to_c, &whole), []);
        let [to_b, to_c, whole] = [to_b, to_c, whole].map(|one| without_old(&one));
        prop_assert_eq!(check_replay(&a, &[to_b.clone(), to_c.clone()], &c), []);
        prop_assert_eq!(composed(&to_b, &to_c, &whole), []);
        prop_assert_eq!(composed_effect(&a, &to_b, &to_c, &whole), []);
    }

    /// A lost or altered record is reported for exactly its key.
    #[test]
    fn one_wrong_record_is_detected(
        a in state(),
        writes in writes(),
        at in any::<prop::sample::Index>(),
        lost: bool,
    ) {
        let b = written(&a, &writes);
        let mut changes = between(&a, &b, &keys(&writes), false);
        prop_assume!(!changes.records.is_empty());
        let key = *at.get(&changes.records.keys().copied().collect::<Vec<_>>());
        if lost {
            changes.records.remove(&key);
        } else {
            changes.records.get_mut(&key).unwrap().new = Some(9);
        }
        for changes in [changes.clone(), without_old(&changes)] {
            let reported = check_replay(&a, std::slice::from_ref(&changes), &b);
            prop_assert_eq!(reported.len(), 1);
            prop_assert_eq!(reported[0].key, key);
        }
    }

    #[test]
    fn exactly_the_differing_keys_are_reported(one in state(), other in state()) {
        let reported: BTreeMap<u8, ()> = same_items(&one, &other)
            .into_iter()
            .map(|difference| (difference.key, ()))
            .collect();
        for key in 0..8 {
            prop_assert_eq!(reported.contains_key(&key), one.get(&key) != other.get(&key));
        }
    }
}
