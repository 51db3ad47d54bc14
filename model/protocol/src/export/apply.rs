//! Applies an incremental export to the items of a table.

use std::collections::BTreeMap;

/// Applies changes to items: a new image replaces the item with its key, and `None` deletes it (EXPORT-INCR-024).
///
/// Unchanged items come first, then the new images, both in their given order. Of several changes to one key, the last
/// wins. Duplicates among unchanged items are kept, so that a later comparison still finds them.
///
/// This is for code that checks exports. Code that writes them must not use it, or a defect here could cancel itself
/// out.
pub fn apply_changes<K: Ord, V>(
    items: impl IntoIterator<Item = (K, V)>,
    changes: impl IntoIterator<Item = (K, Option<V>)>,
) -> Vec<(K, V)> {
    let mut latest = BTreeMap::new();
    for (position, (key, image)) in changes.into_iter().enumerate() {
        latest.insert(key, (position, image));
    }
    let mut result: Vec<_> = items.into_iter().filter(|(key, _)| !latest.contains_key(key)).collect();
    let mut changed = Vec::from_iter(latest);
    changed.sort_by_key(|(_, (position, _))| *position);
    result.extend(changed.into_iter().filter_map(|(key, (_, image))| Some((key, image?))));
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_change_wins_and_unchanged_duplicates_are_kept() {
        let items = [('a', 1), ('b', 1), ('c', 1), ('c', 2)];
        let changes = [('b', None), ('d', Some(3)), ('a', None), ('b', Some(4)), ('e', None)];
        assert_eq!(apply_changes(items, changes), [('c', 1), ('c', 2), ('d', 3), ('b', 4)]);
    }
}
