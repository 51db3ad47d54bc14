//! Reads and writes, without backups.

use serde_json::json;

use crate::script::{Script, item, key};

#[test]
fn a_read_sees_the_last_write() {
    let mut script = Script::new();
    script.put(10, 20, "a", 1);
    script.get(30, 40, "a", Some(1));
    script.delete(50, 60, "a");
    script.get(70, 80, "a", None);
    script.put(90, 95, "a", 2);
    script.get(100, 110, "a", Some(2));
    script.assert_passes("dynamodb");
}

#[test]
fn a_strong_read_of_an_overwritten_value_is_stale() {
    let mut script = Script::new();
    script.put(10, 20, "a", 1);
    script.put(30, 40, "a", 2);
    script.get(50, 60, "a", Some(1));
    let summaries = script.violations("dynamodb");
    assert_eq!(summaries.len(), 1);
    assert!(
        summaries[0].contains("was acknowledged at +0.040 s, 10 ms before it was asked for, and is missing"),
        "{summaries:?}"
    );
}

#[test]
fn an_eventual_read_may_be_stale_but_not_from_the_future() {
    let mut script = Script::new();
    script.put(10, 20, "a", 1);
    script.put(30, 40, "a", 2);
    script.get_eventually_consistent(50, 60, "a", Some(1));
    script.get_eventually_consistent(50, 60, "a", None);
    script.assert_passes("dynamodb");
    script.get_eventually_consistent(2, 5, "a", Some(2));
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn all_reads_must_agree_on_the_order_of_concurrent_writes() {
    let mut script = Script::new();
    script.put(10, 50, "a", 1);
    script.put(10, 50, "a", 2);
    script.get(60, 70, "a", Some(1));
    script.assert_passes("dynamodb");
    script.get(80, 90, "a", Some(2));
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn a_value_that_was_never_written_is_reported_as_such() {
    let mut script = Script::new();
    script.get(10, 20, "a", Some(7));
    let summaries = script.violations("dynamodb");
    assert_eq!(
        summaries,
        [
            r#"What a read shows was never written. GetItem of client 1 at +0.010 s shows {"v":{"N":"7"}} for t {"pk":{"S":"a"}}, which no client ever wrote."#
        ]
    );
}

#[test]
fn an_unanswered_write_may_have_happened_or_not_but_not_both() {
    let mut script = Script::new();
    script.put(0, 5, "a", 1);
    script.timed_out(10, 20, "PutItem", json!({"TableName": "t", "Item": item("a", 2)}));
    script.get(30, 40, "a", Some(1));
    script.assert_passes("dynamodb");
    script.get(50, 60, "a", Some(2));
    script.assert_passes("dynamodb");
    script.get(70, 80, "a", Some(1));
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn a_rejected_write_has_not_happened() {
    let mut script = Script::new();
    script.put(0, 5, "a", 1);
    let input = json!({"TableName": "t", "Item": item("a", 2)});
    script.rejected(10, 20, "PutItem", input, "ValidationException", json!({}));
    script.get(30, 40, "a", Some(2));
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn a_write_that_fails_with_an_internal_error_may_have_taken_effect() {
    let passes_with = |error: &str| {
        let mut script = Script::new();
        let input = json!({"TableName": "t", "Item": item("a", 2)});
        script.rejected(10, 20, "PutItem", input, error, json!({}));
        script.get(30, 40, "a", Some(2));
        script.judge("dynamodb").is_pass()
    };
    assert!(passes_with("InternalServerError"));
    assert!(passes_with("com.amazonaws.dynamodb.v20120810#InternalServerError"));
    assert!(passes_with("503"));
    assert!(!passes_with("413"));
}

#[test]
fn a_duplicated_write_may_take_effect_again() {
    let mut script = Script::new();
    let first = script.put(0, 5, "a", 1);
    script.put(10, 20, "a", 2);
    script.get(30, 40, "a", Some(1));
    assert_eq!(script.violations("dynamodb").len(), 1);
    script.line(1, json!({"fault": {"at_us": 1_000, "kind": "duplicated", "call": first}}));
    script.assert_passes("dynamodb");
}

#[test]
fn unprocessed_writes_of_a_batch_have_no_effect() {
    let mut script = Script::new();
    let put = |name: &str| json!({"PutRequest": {"Item": item(name, 1)}});
    script.call(
        0,
        5,
        "BatchWriteItem",
        json!({"RequestItems": {"t": [put("a"), put("b")]}}),
        json!({"UnprocessedItems": {"t": [put("b")]}}),
    );
    script.call(
        10,
        15,
        "BatchGetItem",
        json!({"RequestItems": {"t": {"Keys": [key("a"), key("b")], "ConsistentRead": true}}}),
        json!({"Responses": {"t": [item("a", 1)]}}),
    );
    script.assert_passes("dynamodb");
    script.get(20, 25, "b", Some(1));
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn unprocessed_writes_of_a_duplicated_batch_may_have_happened() {
    let mut script = Script::new();
    let put = json!({"PutRequest": {"Item": item("a", 1)}});
    let call = script.call(
        0,
        5,
        "BatchWriteItem",
        json!({"RequestItems": {"t": [put]}}),
        json!({"UnprocessedItems": {"t": [put]}}),
    );
    script.get(20, 25, "a", Some(1));
    assert_eq!(script.violations("dynamodb").len(), 1);
    script.line(1, json!({"fault": {"at_us": 1_000, "kind": "duplicated", "call": call}}));
    script.assert_passes("dynamodb");
}

#[test]
fn a_batch_response_may_write_table_names_and_numbers_differently_from_the_request() {
    const ARN: &str = "arn:aws:dynamodb:us-east-1:111122223333:table/t";
    let mut script = Script::new();
    script.put(0, 5, "a", 1);
    let put = |number: &str| json!({"PutRequest": {"Item": {"pk": {"S": "b"}, "v": {"N": number}}}});
    script.call(
        10,
        15,
        "BatchWriteItem",
        json!({"RequestItems": {ARN: [put("1.0")]}}),
        json!({"UnprocessedItems": {"t": [put("1")]}}),
    );
    script.get(20, 25, "b", None);
    script.call(
        30,
        35,
        "BatchGetItem",
        json!({"RequestItems": {ARN: {"Keys": [key("a"), key("b")], "ConsistentRead": true}}}),
        json!({"Responses": {"t": [item("a", 1)]}}),
    );
    script.put(40, 45, "a", 2);
    script.call(
        50,
        55,
        "BatchGetItem",
        json!({"RequestItems": {ARN: {"Keys": [key("a")], "ConsistentRead": true}}}),
        json!({"Responses": {"t": []}, "UnprocessedKeys": {"t": {"Keys": [key("a")]}}}),
    );
    script.assert_passes("dynamodb");
}

#[test]
fn a_strong_scan_must_return_every_existing_item() {
    let mut script = Script::new();
    script.put(0, 5, "a", 1);
    script.put(0, 5, "b", 1);
    let input = json!({"TableName": "t", "ConsistentRead": true});
    script.call(10, 15, "Scan", input.clone(), json!({"Items": [item("a", 1), item("b", 1)]}));
    script.assert_passes("dynamodb");
    script.call(20, 25, "Scan", input, json!({"Items": [item("a", 1)]}));
    let summaries = script.violations("dynamodb");
    assert!(summaries[0].contains(r#"t {"pk":{"S":"b"}}"#), "{summaries:?}");
}

#[test]
fn the_pages_of_a_scan_are_checked_together() {
    let mut script = Script::new();
    script.put(0, 5, "a", 1);
    script.put(0, 5, "b", 1);
    let page = |id: u64, at_us: i64, input: serde_json::Value, out: serde_json::Value| {
        [
            json!({"call": {"id": id, "at_us": at_us, "client": 99, "op": "Scan", "in": input}}),
            json!({"return": {"id": id, "at_us": at_us + 1_000, "out": out}}),
        ]
    };
    let first = page(
        900,
        10_000,
        json!({"TableName": "t", "ConsistentRead": true, "Limit": 1}),
        json!({"Items": [item("a", 1)], "LastEvaluatedKey": key("a")}),
    );
    let second = page(
        901,
        20_000,
        json!({"TableName": "t", "ConsistentRead": true, "ExclusiveStartKey": key("a")}),
        json!({"Items": []}),
    );
    for line in first {
        script.line(12, line);
    }
    script.assert_passes("dynamodb");
    for line in second {
        script.line(25, line);
    }
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn a_projected_read_is_checked_against_the_projected_attributes() {
    let mut script = Script::new();
    script.put(0, 5, "a", 1);
    let get = |out: serde_json::Value| {
        (json!({"TableName": "t", "Key": key("a"), "ConsistentRead": true, "ProjectionExpression": "v"}), out)
    };
    let (input, out) = get(json!({"Item": {"v": {"N": "1"}}}));
    script.call(10, 15, "GetItem", input, out);
    script.assert_passes("dynamodb");
    let (input, out) = get(json!({"Item": {"v": {"N": "2"}}}));
    script.call(20, 25, "GetItem", input, out);
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn numbers_are_compared_by_value() {
    let mut script = Script::new();
    let written = json!({"pk": {"S": "a"}, "v": {"N": "1.0"}});
    script.call(0, 5, "PutItem", json!({"TableName": "t", "Item": written}), json!({}));
    script.get(10, 20, "a", Some(1));
    script.assert_passes("dynamodb");
}
