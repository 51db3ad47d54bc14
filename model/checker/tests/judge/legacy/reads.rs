//! DynamoDB's legacy read parameters `AttributesToGet` and `KeyConditions`.

use serde_json::{Value, json};

use super::{assert_clean_pass, assert_one_violation, script_with_item};
use crate::script::{Script, item, key};

fn get_item_script(input: Value, out: Value) -> Script {
    let mut script = script_with_item(json!({"v": {"N": "1"}, "w": {"N": "2"}}));
    script.call(10, 20, "GetItem", input, out);
    script
}

#[test]
fn attributes_to_get_is_checked_as_a_projection() {
    let request_for =
        |names: Value| json!({"TableName": "t", "Key": key("a"), "ConsistentRead": true, "AttributesToGet": names});
    let request_w = request_for(json!(["w", "never-there"]));
    assert_clean_pass(&get_item_script(request_w.clone(), json!({"Item": {"w": {"N": "2"}}})));
    assert_one_violation(&get_item_script(request_w.clone(), json!({"Item": {"w": {"N": "3"}}})));
    assert_one_violation(&get_item_script(request_w.clone(), json!({"Item": {}})));
    assert_one_violation(&get_item_script(request_w, json!({})));
    let request_missing = request_for(json!(["never-there"]));
    assert_clean_pass(&get_item_script(request_missing, json!({"Item": {}})));
}

#[test]
fn a_read_that_mixes_legacy_and_expression_parameters_cannot_succeed() {
    let mut input = json!({"TableName": "t", "Key": key("a"), "AttributesToGet": ["v"]});
    input["ProjectionExpression"] = json!("v");
    assert_one_violation(&get_item_script(input, json!({"Item": {"v": {"N": "1"}}})));
}

fn query_script(operator: &str, items: &[Value]) -> Script {
    let mut script = Script::new();
    script.put(10, 20, "a", 1);
    let input = json!({
        "TableName": "t", "ConsistentRead": true,
        "KeyConditions": {"pk": {"ComparisonOperator": operator, "AttributeValueList": [{"S": "a"}]}},
    });
    script.call(30, 40, "Query", input, json!({"Items": items, "Count": items.len()}));
    script
}

#[test]
fn a_query_with_key_conditions_proves_presence_and_absence() {
    assert_clean_pass(&query_script("EQ", &[item("a", 1)]));
    assert_one_violation(&query_script("EQ", &[item("a", 2)]));
    assert_one_violation(&query_script("EQ", &[]));
}

#[test]
fn an_empty_result_of_a_query_with_invalid_key_conditions_is_unknown() {
    let verdict = query_script("NE", &[]).judge("dynamodb");
    assert_eq!(verdict.outcome(), lookback_checker::Outcome::Unknown);
}
