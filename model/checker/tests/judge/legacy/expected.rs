//! Expected and ConditionalOperator.

use serde_json::{Value, json};

use super::{FAILED, has_one_violation, keyed, passes_without_remarks, shows, update, with};
use crate::script::{Script, item, key};

/// Each conditional operation with this `Expected`.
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
fn holds_under(before: Option<Value>, expected: Value, operator: Option<&str>) {
    for (name, input) in writes(&expected, operator) {
        let mut done = before.clone().map_or_else(Script::new, with);
        let mut failed = before.clone().map_or_else(Script::new, with);
        done.call(10, 20, name, input.clone(), json!({}));
        passes_without_remarks(&done);
        failed.rejected(10, 20, name, input, FAILED, json!({}));
        has_one_violation(&failed);
    }
}

/// Asserts that the condition does not hold: each write must fail and change nothing.
#[track_caller]
fn fails_under(before: Option<Value>, expected: Value, operator: Option<&str>) {
    for (name, input) in writes(&expected, operator) {
        let mut done = before.clone().map_or_else(Script::new, with);
        let mut failed = before.clone().map_or_else(Script::new, with);
        done.call(10, 20, name, input.clone(), json!({}));
        has_one_violation(&done);
        failed.rejected(10, 20, name, input, FAILED, json!({}));
        shows(&mut failed, 30, before.clone());
        passes_without_remarks(&failed);
    }
}

fn holds(before: Value, expected: Value) {
    holds_under(Some(before), expected, None);
}

fn fails(before: Value, expected: Value) {
    fails_under(Some(before), expected, None);
}

#[test]
fn an_expected_value_must_match() {
    for expected in [
        json!({"v": {"Value": {"N": "1"}}}),
        json!({"v": {"Value": {"N": "1.0"}, "Exists": true}}),
    ] {
        holds(json!({"v": {"N": "1"}}), expected.clone());
        fails(json!({"v": {"N": "2"}}), expected.clone());
        fails(json!({"w": {"N": "1"}}), expected.clone());
        fails_under(None, expected, None);
    }
}

#[test]
fn conditions_combine_with_and_by_default_or_with_or() {
    let one_of_two = json!({"v": {"Value": {"N": "1"}}, "w": {"Exists": false}});
    let both = Some(json!({"v": {"N": "1"}}));
    let first = Some(json!({"v": {"N": "1"}, "w": {"N": "1"}}));
    let second = Some(json!({"v": {"N": "2"}}));
    let none = Some(json!({"v": {"N": "2"}, "w": {"N": "1"}}));
    for operator in [None, Some("AND")] {
        holds_under(both.clone(), one_of_two.clone(), operator);
        for unmet in [&first, &second, &none] {
            fails_under(unmet.clone(), one_of_two.clone(), operator);
        }
    }
    for met in [both, first, second] {
        holds_under(met, one_of_two.clone(), Some("OR"));
    }
    fails_under(none, one_of_two, Some("OR"));
}

#[test]
fn a_failed_condition_that_returns_the_item_is_a_read() {
    let returning = |value: i64| {
        let mut script = Script::new();
        script.put(0, 5, "a", 1);
        script.put(10, 15, "a", 2);
        let input = json!({
            "TableName": "t", "Item": item("a", 3), "Expected": {"pk": {"Exists": false}},
            "ReturnValuesOnConditionCheckFailure": "ALL_OLD",
        });
        let body = json!({"Item": item("a", value)});
        script.rejected(20, 25, "PutItem", input, FAILED, body);
        script
    };
    passes_without_remarks(&returning(2));
    has_one_violation(&returning(1));
}

#[test]
fn a_conditional_deletion_returns_the_deleted_item() {
    let returning = |shown: i64| {
        let mut script = with(json!({"v": {"N": "1"}}));
        let input = json!({
            "TableName": "t", "Key": key("a"), "Expected": {"v": {"Value": {"N": "1"}}}, "ReturnValues": "ALL_OLD",
        });
        let out = json!({"Attributes": keyed(json!({"v": {"N": shown.to_string()}}))});
        script.call(10, 20, "DeleteItem", input, out);
        shows(&mut script, 30, None);
        script
    };
    passes_without_remarks(&returning(1));
    has_one_violation(&returning(2));
}
