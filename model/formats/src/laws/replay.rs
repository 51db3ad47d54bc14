//! Replaying incremental exports on a full export must give the full export of their end time.

use std::collections::BTreeSet;

use super::{Changes, Difference, ImageChange, Mismatch, Table, same_key, with_key};
use crate::manifest::View;

/// Checks that applying `changes` to the item `earlier` gives `later`, for one key. `changes` has the view type of each
/// incremental export in order, and the export's record for that key, if any.
/// Old images must match the preceding state (EXPORT-INCR-013, -014).
pub fn check_replay_for_key<'c, V: Clone + PartialEq + 'c>(
    earlier: Option<&'c V>,
    changes: impl IntoIterator<Item = (View, Option<&'c ImageChange<V>>)>,
    later: Option<&V>,
) -> Vec<Mismatch<V>> {
    let mut mismatches = Vec::new();
    let mut state = earlier;
    for (export_index, (view, change)) in changes.into_iter().enumerate() {
        let Some(change) = change else { continue };
        if view == View::NewAndOldImages && change.old.as_ref() != state {
            mismatches.push(Mismatch::OldImage {
                change: export_index,
                expected: state.cloned(),
                // The old image that the export recorded.
                told: change.old.clone(),
            });
        }
        state = change.new.as_ref();
    }
    mismatches.extend(same_key(state, later));
    mismatches
}

/// Applies `changes` to `earlier` and compares the result with `later`. Returns the differences in key order.
pub fn check_replay<K: Ord + Clone, V: Clone + PartialEq>(
    earlier: &Table<K, V>,
    changes: &[Changes<K, V>],
    later: &Table<K, V>,
) -> Vec<Difference<K, V>> {
    let changed_keys = changes.iter().flat_map(|export| export.records.keys());
    let keys: BTreeSet<&K> = earlier.keys().chain(later.keys()).chain(changed_keys).collect();
    let differences = |key: &K| {
        let records = changes.iter().map(|export| (export.view, export.records.get(key)));
        with_key(key, check_replay_for_key(earlier.get(key), records, later.get(key)))
    };
    keys.into_iter().flat_map(differences).collect()
}
