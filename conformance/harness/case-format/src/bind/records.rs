//! Applies, merges and compares the change records of incremental exports. A test case writes one as
//! `{"keys", "old", "new"}`: an item's key, and its optional images before and after the export period.

use lookback_findings::equality::{self, items_equal};
use lookback_findings::json::{Json, elements};
use lookback_protocol::export::apply_changes;
use serde_json::{Value, json};

use crate::pattern::Difference;
use crate::pattern::difference::shown;

/// Applies records to items: a new image is put, and a record without one deletes the item (EXPORT-INCR-024).
pub fn apply(items: &[Value], records: &[Value]) -> Value {
    let keys = Vec::from_iter(records.iter().map(|it| it.at("keys")));
    // Equal keys may be spelled differently (1 and 1.0), so a key is identified by the first record that has it.
    let key_index = |value: &Value| keys.iter().position(|keys| equality::has(keys, value));
    let items = items.iter().map(|item| (key_index(item), item));
    let changes = keys
        .iter()
        .zip(records)
        .enumerate()
        .map(|(index, (keys, record))| (key_index(keys).or(Some(index)), record.get("new")));
    apply_changes(items, changes).into_iter().map(|(_, item)| item.clone()).collect()
}

/// Merges the records of two consecutive periods, keeping the first old image and the last new one. An item that exists
/// at neither end has no record.
pub fn compose(first: &[Value], second: &[Value]) -> Value {
    let is_same = |one: &Value, other: &Value| items_equal(one.at("keys"), other.at("keys"));
    let composed = first.iter().filter_map(|record| {
        let Some(later) = second.iter().find(|it| is_same(record, it)) else {
            return Some(record.clone());
        };
        let mut fields = vec![("keys", record.at("keys").clone())];
        fields.extend(record.get("old").map(|it| ("old", it.clone())));
        fields.extend(later.get("new").map(|it| ("new", it.clone())));
        (fields.len() > 1).then(|| Value::from_iter(fields))
    });
    let is_new = |record: &&Value| !first.iter().any(|it| is_same(it, record));
    composed.chain(second.iter().filter(is_new).cloned()).collect()
}

/// The expected records that were not found, and the found ones that were not expected.
pub fn unmatched(expected: &Value, found: Option<&Value>) -> (Vec<Value>, Vec<Value>) {
    let found = effective_records(found.unwrap_or(&Value::Null));
    equality::unmatched(effective_records(expected), found, records_equal)
}

/// The difference for an expected record that is absent. Its wording must not change, because
/// the files of expected failures hold a checksum of it.
pub fn missing_record(record: &Value, found: Option<&Value>) -> Difference {
    let expected = format!("the record {}", shown(record));
    Difference::words("/records", expected, shown(found.unwrap_or(&Value::Null)))
}

/// The difference for an unexpected record. Its wording must not change, because
/// the files of expected failures hold a checksum of it.
pub fn extra_record(record: &Value) -> Difference {
    Difference::words("/records", "no further record", shown(record))
}

/// The records, except those whose old and new image are equal.
fn effective_records(records: &Value) -> Vec<Value> {
    let changes_item = |record: &&Value| match (record.get("old"), record.get("new")) {
        (Some(old), Some(new)) => !items_equal(old, new),
        _ => true,
    };
    let records = elements(records).iter();
    records.filter(changes_item).cloned().collect()
}

fn records_equal(left: &Value, right: &Value) -> bool {
    let field = |record: &Value, name: &str| record.get(name).cloned().unwrap_or(json!(false));
    ["keys", "old", "new"].iter().all(|name| items_equal(&field(left, name), &field(right, name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn item(key: &str, n: &str) -> Value {
        json!({ "pk": { "S": key }, "n": { "N": n } })
    }

    fn record(key: &str, old: Option<&str>, new: Option<&str>) -> Value {
        let mut record = json!({ "keys": { "pk": { "S": key } }, "at_us": 1 });
        for (name, n) in [("old", old), ("new", new)] {
            if let Some(n) = n {
                record.set(name, item(key, n));
            }
        }
        record
    }

    fn differences(expected: &Value, found: Option<&Value>) -> Vec<Value> {
        let (missing, extra) = unmatched(expected, found);
        [missing, extra].concat()
    }

    #[test]
    fn records_are_applied_to_items() {
        let items = [item("a", "1"), item("b", "1")];
        let records = [record("a", Some("1"), Some("2")), record("b", Some("1"), None), record("c", None, Some("1"))];
        assert_eq!(apply(&items, &records), json!([item("a", "2"), item("c", "1")]));
    }

    #[test]
    fn consecutive_periods_are_merged() {
        let first = [record("a", None, Some("1")), record("b", Some("1"), Some("2")), record("c", None, Some("1"))];
        let second = [record("a", Some("1"), Some("3")), record("c", Some("1"), None), record("d", None, Some("1"))];
        let merged =
            json!([record("a", None, Some("3")), record("b", Some("1"), Some("2")), record("d", None, Some("1"))]);
        let composed = compose(&first, &second);
        assert!(differences(&merged, Some(&composed)).is_empty(), "{composed}");
    }

    #[test]
    fn records_are_compared_as_sets_by_value() {
        let expected = json!([record("a", None, Some("1")), record("b", Some("1"), Some("1.0"))]);
        let actual = json!([record("a", None, Some("1.0"))]);
        assert!(differences(&expected, Some(&actual)).is_empty());
        assert_eq!(differences(&json!([]), Some(&actual)).len(), 1);
        assert_eq!(differences(&expected, None).len(), 1);
    }
}
