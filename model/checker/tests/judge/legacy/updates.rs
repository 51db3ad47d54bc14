//! DynamoDB's legacy update parameter `AttributeUpdates`.

use serde_json::{Value, json};

use super::{add_strong_read, assert_clean_pass, assert_one_violation, script_with_item, update};
use crate::script::Script;

/// Asserts that the update turns `before` into `after`, and that other results are violations.
#[track_caller]
fn assert_update(before: Option<Value>, updates: Value, after: Option<Value>) {
    let history = |observed: Option<Value>| {
        let mut script = before.clone().map_or_else(Script::new, script_with_item);
        let out = json!({});
        script.call(10, 20, "UpdateItem", update(updates.clone()), out);
        add_strong_read(&mut script, 30, observed);
        script
    };
    assert_clean_pass(&history(after.clone()));
    let unrelated_attributes = json!({"other": {"S": "x"}});
    for wrong in [before.clone(), None, Some(json!({})), Some(unrelated_attributes)] {
        if wrong != after {
            assert_one_violation(&history(wrong));
        }
    }
}

#[test]
fn an_update_without_changes_stores_at_least_the_key() {
    assert_update(None, json!({}), Some(json!({})));
    assert_update(Some(json!({"v": {"N": "1"}})), json!({}), Some(json!({"v": {"N": "1"}})));
}

#[test]
fn an_update_that_only_deletes_creates_no_item() {
    assert_update(None, json!({"v": {"Action": "DELETE"}, "w": {"Action": "DELETE", "Value": {"SS": ["x"]}}}), None);
}

#[test]
fn all_attributes_change_at_once() {
    assert_update(
        Some(json!({"n": {"N": "1"}, "gone": {"S": "x"}, "tags": {"SS": ["a", "b"]}})),
        json!({
            "n": {"Action": "ADD", "Value": {"N": "1"}}, "gone": {"Action": "DELETE"},
            "tags": {"Action": "DELETE", "Value": {"SS": ["a"]}}, "put": {"Value": {"BOOL": true}},
        }),
        Some(json!({"n": {"N": "2"}, "tags": {"SS": ["b"]}, "put": {"BOOL": true}})),
    );
}
