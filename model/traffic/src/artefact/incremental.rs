//! Combines the records of an incremental export with the items of the full export before it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lookback_protocol::export::{Change, apply_changes};
use lookback_protocol::value::Item;
use lookback_protocol::wire::write_item;

/// Applies an incremental export to a full one. Unchanged items come first, in their original order.
pub fn apply_incremental_export(before: Vec<Arc<Item>>, changes: Vec<Change>) -> Vec<Arc<Item>> {
    let Some(first_keys) = changes.first().map(|change| change.keys.clone()) else {
        return before;
    };
    let key = |item: &Item| key_text(item, &first_keys);
    let old = before.into_iter().map(|item| (key(&item), item));
    let new = changes.into_iter().map(|change| (key(&change.keys), change.new_image));
    apply_changes(old, new).into_iter().map(|(_, item)| item).collect()
}

/// The table at the start of an incremental export according to its old images, if they disagree with `before`, the
/// items of a full export of that time. If a key occurs twice, its first change counts.
pub fn items_implied_by_old_images(before: &[Arc<Item>], changes: &[Change]) -> Option<Vec<Arc<Item>>> {
    let first_keys = &changes.first()?.keys;
    let items_by_key: BTreeMap<Vec<u8>, &Arc<Item>> =
        before.iter().map(|item| (key_text(item, first_keys), item)).collect();
    let agrees = |change: &Change| {
        let exported = items_by_key.get(&key_text(&change.keys, first_keys));
        change.old_image.as_ref() == exported.copied()
    };
    if changes.iter().all(agrees) {
        return None;
    }
    let undone = changes.iter().rev().map(|change| Change { new_image: change.old_image.clone(), ..change.clone() });
    Some(apply_incremental_export(before.to_vec(), undone.collect()))
}

/// Whether an incremental export has two records of one key, which EXPORT-INCR-011 forbids.
pub fn has_duplicate_key(changes: &[Change]) -> bool {
    let mut keys = BTreeSet::new();
    let mut texts = changes.iter().map(|it| key_text(&it.keys, &it.keys));
    !texts.all(|text| keys.insert(text))
}

/// The rule that the records of an incremental export of this period break, if any. Timestamps and period are on the
/// service's clock, so no tolerance applies.
pub fn broken_rule(changes: &[Change], (from_us, to_us): (i64, i64)) -> Option<&'static str> {
    let is_inside = |change: &Change| (from_us..to_us).contains(&change.write_timestamp_us);
    if has_duplicate_key(changes) {
        Some("an incremental export contains a key twice (EXPORT-INCR-011)")
    } else if !changes.iter().all(is_inside) {
        Some("an incremental export contains a write from outside its period (EXPORT-INCR-003)")
    } else {
        None
    }
}

/// The primary key of `item` as JSON. `example_key` supplies the names of the key attributes.
fn key_text(item: &Item, example_key: &Item) -> Vec<u8> {
    let attributes = example_key.iter().filter_map(|(name, _)| Some((name.clone(), item.get(name)?.clone())));
    let mut text = Vec::new();
    write_item(&attributes.collect(), &mut text);
    text
}

#[cfg(test)]
mod tests {
    use lookback_protocol::wire::AnswerItem;

    use super::*;

    fn item(text: &str) -> Arc<Item> {
        serde_json::from_str::<AnswerItem>(text).unwrap().0
    }

    #[test]
    fn changes_replace_add_and_delete_items() {
        let change = |keys: &str, new: Option<&str>| Change {
            write_timestamp_us: 7,
            keys: Arc::unwrap_or_clone(item(keys)),
            old_image: None,
            new_image: new.map(item),
        };
        let before = [
            r#"{"pk":{"S":"a"},"v":{"N":"1"}}"#,
            r#"{"pk":{"S":"b"},"v":{"N":"1"}}"#,
            r#"{"pk":{"S":"d"},"v":{"N":"1"}}"#,
        ];
        let after = [
            r#"{"pk":{"S":"d"},"v":{"N":"1"}}"#,
            r#"{"pk":{"S":"b"},"v":{"N":"2"}}"#,
            r#"{"pk":{"S":"c"},"v":{"N":"3"}}"#,
        ];
        let changes = vec![
            change(r#"{"pk":{"S":"a"}}"#, None),
            change(r#"{"pk":{"S":"b"}}"#, Some(after[1])),
            change(r#"{"pk":{"S":"c"}}"#, Some(after[2])),
        ];
        let found = apply_incremental_export(before.map(item).to_vec(), changes);
        assert_eq!(found, after.map(item));
    }

    fn change_from(key: &str, old_image: Option<&str>) -> Change {
        Change {
            write_timestamp_us: 7,
            keys: Arc::unwrap_or_clone(item(&format!(r#"{{"pk":{{"S":"{key}"}}}}"#))),
            old_image: old_image.map(item),
            new_image: None,
        }
    }

    #[test]
    fn old_images_that_disagree_with_the_full_export_imply_other_items() {
        let a1 = r#"{"pk":{"S":"a"},"v":{"N":"1"}}"#;
        let a2 = r#"{"pk":{"S":"a"},"v":{"N":"2"}}"#;
        let b1 = r#"{"pk":{"S":"b"},"v":{"N":"1"}}"#;
        let implied = |key, old_image| items_implied_by_old_images(&[item(a1)], &[change_from(key, old_image)]);
        assert_eq!(implied("a", Some(a1)), None);
        assert_eq!(implied("b", None), None);
        assert_eq!(implied("a", Some(a2)), Some(vec![item(a2)]));
        assert_eq!(implied("a", None), Some(Vec::new()));
        assert_eq!(implied("b", Some(b1)), Some(vec![item(a1), item(b1)]));
    }

    #[test]
    fn a_period_includes_its_start_and_excludes_its_end() {
        let is_broken = |period_us| broken_rule(&[change_from("a", None)], period_us).is_some();
        assert_eq!([(7, 8), (6, 7), (8, 9)].map(is_broken), [false, true, true]);
    }

    #[test]
    fn duplicate_keys_are_detected() {
        let changes = ["a", "b", "a"].map(|key| change_from(key, None));
        assert!(has_duplicate_key(&changes));
        assert!(!has_duplicate_key(&changes[..2]));
    }
}
