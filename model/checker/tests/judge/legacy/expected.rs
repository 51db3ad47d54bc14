//! DynamoDB's legacy condition parameters `Expected` and `ConditionalOperator`.

use serde_json::{Value, json};

use super::{
    CONDITION_FAILED, add_strong_read, assert_clean_pass, assert_one_violation, script_with_item, update, with_key,
};
use crate::script::{Script, item, key};

/// A put, an update and a deletion with this `Expected` and `ConditionalOperator`, each as operation name and request.
fn writes(expected: &Value, operator: Option<&str>) -> [(&'static str, Value); 3] {
    let writes = [
        ("PutItem", json!({"TableName": "t", "Item": item("a", 99)})),
        ("UpdateItem", update(json!({"v": {"Value": {"N": "99"}}}))),
        ("DeleteItem", json!({"TableName": "t", "Key": key("a")})),
    ];
    writes.map(|(name, mut input)| {
        input["Expected"] = expected.clone();
        if let Some(operator) = operator {
            input["ConditionalOperator"] = json!(operator);
        }
        (name, input)
    })
}

/// Asserts that the condition holds for the item `before`: each write must succeed.
#[track_caller]
fn assert_condition_holds(before: Option<Value>, expected: Value, operator: Option<&str>) {
    for (name, input) in writes(&expected, operator) {
        let mut succeeded = before.clone().map_or_else(Script::new, script_with_item);
        let mut failed = before.clone().map_or_else(Script::new, script_with_item);
        succeeded.call(10, 20, name, input.clone(), json!({}));
        assert_clean_pass(&succeeded);
        failed.rejected(10, 20, name, input, CONDITION_FAILED, json!({}));
        assert_one_violation(&failed);
    }
}

/// Asserts that the condition does not hold: each write must fail and change nothing.
#[track_caller]
fn assert_condition_fails(before: Option<Value>, expected: Value, operator: Option<&str>) {
    for (name, input) in writes(&expected, operator) {
        let mut succeeded = before.clone().map_or_else(Script::new, script_with_item);
        let mut failed = before.clone().map_or_else(Script::new, script_with_item);
        succeeded.call(10, 20, name, input.clone(), json!({}));
        assert_one_violation(&succeeded);
        failed.rejected(10, 20, name, input, CONDITION_FAILED, json!({}));
        add_strong_read(&mut failed, 30, before.clone());
        assert_clean_pass(&failed);
    }
}

fn assert_holds_for_item(before: Value, expected: Value) {
    assert_condition_holds(Some(before), expected, None);
}

fn assert_fails_for_item(before: Value, expected: Value) {
    assert_condition_fails(Some(before), expected, None);
}

#[test]
fn an_expected_value_must_match() {
    for expected in [json!({"v": {"Value": {"N": "1"}}}), json!({"v": {"Value": {"N": "1.0"}, "Exists": true}})] {
        assert_holds_for_item(json!({"v": {"N": "1"}}), expected.clone());
        assert_fails_for_item(json!({"v": {"N": "2"}}), expected.clone());
        assert_fails_for_item(json!({"w": {"N": "1"}}), expected.clone());
        assert_condition_fails(None, expected, None);
    }
}

#[test]
fn conditions_combine_with_and_by_default_or_with_or() {
    let two_conditions = json!({"v": {"Value": {"N": "1"}}, "w": {"Exists": false}});
    let meets_both = Some(json!({"v": {"N": "1"}}));
    let meets_first = Some(json!({"v": {"N": "1"}, "w": {"N": "1"}}));
    let meets_second = Some(json!({"v": {"N": "2"}}));
    let meets_neither = Some(json!({"v": {"N": "2"}, "w": {"N": "1"}}));
    for operator in [None, Some("AND")] {
        assert_condition_holds(meets_both.clone(), two_conditions.clone(), operator);
        for unmet in [&meets_first, &meets_second, &meets_neither] {
            assert_condition_fails(unmet.clone(), two_conditions.clone(), operator);
        }
    }
    for met in [meets_both, meets_first, meets_second] {
        assert_condition_holds(met, two_conditions.clone(), Some("OR"));
    }
    assert_condition_fails(meets_neither, two_conditions, Some("OR"));
}

#[test]
fn a_failed_condition_that_returns_the_item_is_a_read() {
    let script_returning = |value: i64| {
        let mut script = Script::new();
        script.put(0, 5, "a", 1);
        script.put(10, 15, "a", 2);
        let input = json!({
            "TableName": "t", "Item": item("a", 3), "Expected": {"pk": {"Exists": false}},
            "ReturnValuesOnConditionCheckFailure": "ALL_OLD",
        });
        let body = json!({"Item": item("a", value)});
        script.rejected(20, 25, "PutItem", input, CONDITION_FAILED, body);
        script
    };
    assert_clean_pass(&script_returning(2));
    assert_one_violation(&script_returning(1));
}

#[test]
fn a_conditional_deletion_returns_the_deleted_item() {
    let script_returning = |observed: i64| {
        let mut script = script_with_item(json!({"v": {"N": "1"}}));
        let input = json!({
            "TableName": "t", "Key": key("a"), "Expected": {"v": {"Value": {"N": "1"}}}, "ReturnValues": "ALL_OLD",
        });
        let out = json!({"Attributes": with_key(json!({"v": {"N": observed.to_string()}}))});
        script.call(10, 20, "DeleteItem", input, out);
        add_strong_read(&mut script, 30, None);
        script
    };
    assert_clean_pass(&script_returning(1));
    assert_one_violation(&script_returning(2));
}
