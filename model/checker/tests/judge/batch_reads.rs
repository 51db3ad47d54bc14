//! BatchGetItem returns only the requested items, each once.

use lookback_checker::Outcome::{self, Pass, Unknown, Violation};
use serde_json::{Value, json};

use crate::script::{Script, item, key};

/// A history with the items `a` and `b` in the tables `t` and `other`, and one BatchGetItem of `t`.
fn batch_get(request: Value, output: Value) -> Script {
    let mut script = Script::new();
    script.table("other", 0, &[item("a", 1), item("b", 1)]);
    script.put(0, 5, "a", 1);
    script.put(0, 5, "b", 1);
    let input = json!({"RequestItems": {"t": request}});
    script.call(10, 15, "BatchGetItem", input, output);
    script
}

fn outcome_of(request: &Value, output: Value) -> Outcome {
    let script = batch_get(request.clone(), output);
    script.judge("dynamodb").outcome()
}

fn returning(items: &[Value]) -> Value {
    json!({"Responses": {"t": items}})
}

#[test]
fn an_item_that_was_not_requested_is_a_violation() {
    let request = json!({"Keys": [key("a")]});
    let script = batch_get(request.clone(), returning(&[item("a", 1), item("b", 1)]));
    let summary = &script.violations("dynamodb")[0];
    assert!(summary.contains(r#"not requested. t {"pk":{"S":"b"}}"#), "{summary}");
    for (items, outcome) in [(json!([]), Pass), (json!([item("a", 1)]), Violation)] {
        let output = json!({"Responses": {"t": [item("a", 1)], "other": items}});
        assert_eq!(outcome_of(&request, output), outcome);
    }
}

#[test]
fn an_item_is_returned_at_most_as_often_as_it_was_requested() {
    let twice = returning(&[item("a", 1), item("a", 1)]);
    let script = batch_get(json!({"Keys": [key("a")]}), twice.clone());
    assert!(script.violations("dynamodb")[0].contains("twice"));
    // DynamoDB rejects this request, but a lenient service may accept it.
    let request = json!({"Keys": [key("a"), key("a")]});
    assert_eq!(outcome_of(&request, twice), Pass);
    assert_eq!(outcome_of(&request, returning(&[item("a", 1)])), Pass);
    let wrong_copy = returning(&[item("a", 666), item("a", 1)]);
    assert_eq!(outcome_of(&request, wrong_copy), Violation);
}

#[test]
fn a_returned_item_is_judged_even_if_its_key_is_listed_as_unprocessed() {
    let request = json!({"Keys": [key("a"), key("b")], "ConsistentRead": true});
    for (value, outcome) in [(1, Pass), (666, Violation)] {
        let mut output = returning(&[item("a", value)]);
        output["UnprocessedKeys"] = json!({"t": request});
        assert_eq!(outcome_of(&request, output), outcome);
    }
}

#[test]
fn projected_items_are_identified_only_if_they_hold_their_key() {
    let request = |names| json!({"Keys": [key("a"), key("b")], "ProjectionExpression": names});
    let value = json!({"v": {"N": "1"}});
    let without_keys = returning(&[value.clone(), value]);
    assert_eq!(outcome_of(&request("v"), without_keys), Unknown);
    for (second, outcome) in [("b", Unknown), ("a", Violation), ("c", Violation)] {
        let output = returning(&[key("a"), key(second)]);
        assert_eq!(outcome_of(&request("pk"), output), outcome);
    }
}

#[test]
fn the_key_schema_of_another_table_of_that_name_causes_no_violation() {
    let mut script = Script::new();
    script.put(0, 5, "a", 1);
    script.put(0, 5, "b", 1);
    let table = json!({
        "TableName": "t",
        "KeySchema": [{"AttributeName": "v", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": "v", "AttributeType": "N"}],
    });
    script.timed_out(6, 8, "CreateTable", table);
    let input = json!({"RequestItems": {"t": {"Keys": [key("a"), key("b")]}}});
    let output = returning(&[item("a", 1), item("b", 1)]);
    script.call(10, 15, "BatchGetItem", input, output);
    assert_eq!(script.judge("dynamodb").outcome(), Unknown);
}
