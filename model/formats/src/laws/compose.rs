//! Incremental exports of adjacent periods must add up to the export of the combined period.

use std::collections::BTreeSet;

use lookback_protocol::export::apply_changes;

use super::{Changes, Difference, ImageChange, Mismatch, Table, check_replay, same_key, with_key};
use crate::manifest::View;

/// Checks one key: its records in consecutive exports (`parts`) against its record for the combined period (`whole`).
///
/// With [`View::NewAndOldImages`], the net changes must be equal, and each part must start from the previous part's
/// result. A record with equal images counts as no change (EXPORT-INCR-018). With [`View::NewImage`], the initial state
/// is unknown, so only the final images are compared, and only if both sides have a record. See [`composed_effect`] for
/// a stronger check.
pub fn composed_key<'c, V: Clone + PartialEq + 'c>(
    view: View,
    parts: impl IntoIterator<Item = Option<&'c ImageChange<V>>>,
    whole: Option<&'c ImageChange<V>>,
) -> Vec<Mismatch<V>> {
    let mut mismatches = Vec::new();
    let mut check_old_image = |export_index: usize, expected: Option<&V>, recorded: Option<&V>| {
        if expected != recorded {
            mismatches.push(Mismatch::OldImage {
                change: export_index,
                expected: expected.cloned(),
                told: recorded.cloned(),
            });
        }
    };
    let mut first_and_last: Option<(&ImageChange<V>, &ImageChange<V>)> = None;
    for (export_index, change) in parts.into_iter().enumerate() {
        let Some(change) = change else { continue };
        if let (View::NewAndOldImages, Some((_, last))) = (view, first_and_last) {
            check_old_image(export_index, last.new.as_ref(), change.old.as_ref());
        }
        first_and_last = Some((first_and_last.map_or(change, |(first, _)| first), change));
    }
    let final_mismatch = match (view, first_and_last, whole) {
        (View::NewImage, Some((_, last)), Some(whole)) => same_key(last.new.as_ref(), whole.new.as_ref()),
        (View::NewImage, ..) => None,
        (View::NewAndOldImages, ..) => {
            let old = first_and_last.and_then(|(first, _)| first.old.as_ref());
            let new = first_and_last.and_then(|(_, last)| last.new.as_ref());
            let whole_old = whole.and_then(|whole| whole.old.as_ref());
            let whole_new = whole.and_then(|whole| whole.new.as_ref());
            if old == new && whole_old == whole_new {
                None
            } else {
                check_old_image(0, old, whole_old);
                same_key(new, whole_new)
            }
        }
    };
    mismatches.extend(final_mismatch);
    mismatches
}

/// Compares the incremental exports of [a, b) and [b, c) with that of [a, c). Returns the differences in key order.
pub fn composed<K: Ord + Clone, V: Clone + PartialEq>(
    first: &Changes<K, V>,
    second: &Changes<K, V>,
    whole: &Changes<K, V>,
) -> Vec<Difference<K, V>> {
    let exports = [first, second, whole];
    let keys: BTreeSet<&K> = exports.iter().flat_map(|export| export.records.keys()).collect();
    let all_have_old_images = exports.iter().all(|export| export.view == View::NewAndOldImages);
    let view = if all_have_old_images { View::NewAndOldImages } else { View::NewImage };
    let differences = |key: &K| {
        let parts = [first.records.get(key), second.records.get(key)];
        with_key(key, composed_key(view, parts, whole.records.get(key)))
    };
    keys.into_iter().flat_map(differences).collect()
}

/// Checks that applying [a, b) and then [b, c) to `table`, the state at a, has the same result as applying [a, c).
/// Use this for exports without old images. Returns the differences in key order.
pub fn composed_effect<K: Ord + Clone, V: Clone + PartialEq>(
    table: &Table<K, V>,
    first: &Changes<K, V>,
    second: &Changes<K, V>,
    whole: &Changes<K, V>,
) -> Vec<Difference<K, V>> {
    let changes = whole.records.iter().map(|(key, change)| (key.clone(), change.new.clone()));
    let expected_table = Table::from_iter(apply_changes(table.clone(), changes));
    check_replay(table, &[first.clone(), second.clone()], &expected_table)
}
