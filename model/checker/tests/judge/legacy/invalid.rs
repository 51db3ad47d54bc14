//! Invalid legacy parameters.

use serde_json::{Value, json};

use super::{add_one, add_strong_read, assert_clean_pass, assert_one_violation, script_with_item, update};
use crate::script::{Script, item, key};

/// Requests that must be rejected, each for a different reason (ITEM-014, ITEM-015).
fn invalid_requests() -> Vec<(&'static str, Value)> {
    let put = |members: Value| {
        let mut input = json!({"TableName": "t", "Item": item("a", 9)});
        for (name, value) in members.as_object().unwrap() {
            input[name] = value.clone();
        }
        ("PutItem", input)
    };
    let mut with_update_expression = add_one();
    with_update_expression["UpdateExpression"] = json!("REMOVE v");
    let mut with_condition_expression = add_one();
    with_condition_expression["ConditionExpression"] = json!("attribute_exists(pk)");
    let mut with_conditional_operator = add_one();
    with_conditional_operator["ConditionalOperator"] = json!("OR");
    vec![
        ("UpdateItem", update(json!({"v": {"Action": "PUT"}}))),
        ("UpdateItem", update(json!({"v": {"Action": "ADD", "Value": {"BOOL": true}}}))),
        ("UpdateItem", update(json!({"v": {"Action": "DELETE", "Value": {"N": "1"}}}))),
        ("UpdateItem", with_update_expression),
        ("UpdateItem", with_condition_expression),
        ("UpdateItem", with_conditional_operator),
        put(json!({"ConditionalOperator": "AND"})),
        put(json!({"ConditionalOperator": "OR", "Expected": {"v": {"Exists": false}}})),
        put(json!({"Expected": {"v": {"Exists": true}}})),
        put(json!({"Expected": {"v": {"Exists": false}}, "ConditionExpression": "attribute_exists(pk)"})),
        put(json!({"Expected": {"v": {"ComparisonOperator": "BETWEEN", "AttributeValueList": [{"N": "1"}]}}})),
    ]
}

#[test]
fn a_rejected_write_has_no_effect() {
    for (name, input) in invalid_requests() {
        for (observed, is_legal) in [(1, true), (9, false)] {
            let mut script = script_with_item(json!({"v": {"N": "1"}}));
            script.rejected(10, 20, name, input.clone(), "ValidationException", json!({}));
            script.get(30, 40, "a", Some(observed));
            if is_legal {
                assert_clean_pass(&script);
            } else {
                assert_one_violation(&script);
            }
        }
    }
}

#[test]
fn an_invalid_write_cannot_succeed() {
    for (name, input) in invalid_requests() {
        let mut script = script_with_item(json!({"v": {"N": "1"}}));
        script.call(10, 20, name, input, json!({}));
        assert_one_violation(&script);
    }
}

#[test]
fn an_unanswered_invalid_write_has_no_effect() {
    for (name, input) in invalid_requests() {
        let mut script = script_with_item(json!({"v": {"N": "1"}}));
        script.timed_out(10, 20, name, input);
        script.get(30, 40, "a", Some(1));
        assert_clean_pass(&script);
        script.get(50, 60, "a", Some(9));
        assert_one_violation(&script);
    }
}

#[test]
fn a_rejected_update_of_the_key_leaves_the_item_unchanged() {
    let mut script = script_with_item(json!({"v": {"N": "1"}}));
    let input = update(json!({"pk": {"Value": {"S": "b"}}, "v": {"Action": "DELETE"}}));
    script.rejected(10, 20, "UpdateItem", input, "ValidationException", json!({}));
    add_strong_read(&mut script, 30, Some(json!({"v": {"N": "1"}})));
    assert_clean_pass(&script);
}

#[test]
fn adding_to_a_string_cannot_succeed() {
    let mut rejected = script_with_item(json!({"v": {"S": "x"}}));
    rejected.rejected(10, 20, "UpdateItem", add_one(), "ValidationException", json!({}));
    add_strong_read(&mut rejected, 30, Some(json!({"v": {"S": "x"}})));
    assert_clean_pass(&rejected);
    let mut succeeded = script_with_item(json!({"v": {"S": "x"}}));
    succeeded.call(10, 20, "UpdateItem", add_one(), json!({}));
    assert_one_violation(&succeeded);
}

#[test]
fn an_expression_is_not_confused_with_the_display_text_of_legacy_parameters() {
    let expected = json!({"v": {"Exists": false}});
    let put = json!({"TableName": "t", "Item": item("a", 9)});
    let mut legacy = put.clone();
    legacy["Expected"] = expected.clone();
    let mut expression = put;
    expression["ConditionExpression"] = json!(format!("Expected {expected}"));
    let history = |second_put: Value| {
        let mut script = Script::new();
        script.call(10, 20, "PutItem", legacy.clone(), json!({}));
        let delete = json!({"TableName": "t", "Key": key("a")});
        script.call(30, 40, "DeleteItem", delete, json!({}));
        script.call(50, 60, "PutItem", second_put, json!({}));
        script
    };
    assert_clean_pass(&history(legacy.clone()));
    assert_one_violation(&history(expression));
}
