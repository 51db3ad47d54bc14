//! Filters of exports (EXPORT-FULL-023, EXPORT-INCR-027).

use lookback_reference::Choices;
use serde_json::{Value, json};

use crate::fixture::{TestService, export_period, validation_error};

fn fixture_with_recovery() -> TestService {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table_with_pitr("music");
    aws
}

fn filter(specification: Value) -> Value {
    json!({"FilterSpecification": specification})
}

#[test]
fn an_empty_filter_is_rejected() {
    let expected = validation_error("Invalid Request: Invalid FilterSpecification: The specification can not be empty");
    assert_eq!(fixture_with_recovery().expect_export_error("music", filter(json!({}))), expected);
}

#[test]
fn a_filter_is_validated_like_a_query() {
    let mut aws = fixture_with_recovery();
    for specification in [
        json!({"FilterExpression": "v >"}),
        json!({"FilterExpression": "v = :v"}),
        json!({"KeyConditionExpression": "v = :v", "ExpressionAttributeValues": {":v": {"S": "a"}}}),
        json!({
            "KeyConditionExpression": "pk = :v",
            "FilterExpression": "pk = :v",
            "ExpressionAttributeValues": {":v": {"S": "a"}},
        }),
    ] {
        let error = aws.expect_export_error("music", filter(specification.clone()));
        assert_eq!(error.code, "ValidationException", "{specification}");
    }
}

#[test]
fn a_filter_limits_what_is_exported() {
    // The test plays the part of S3, and `exact` selects short, fixed delays.
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table_with_pitr("music");
    for (pk, v) in [("a", 1), ("b", 2), ("c", 3)] {
        aws.put("music", json!({"pk": pk, "v": v, "w": 0}));
    }
    let filter_and_projection = json!({
        "FilterExpression": "#v > :v",
        "ProjectionExpression": "pk, #v",
        "ExpressionAttributeNames": {"#v": "v"},
        "ExpressionAttributeValues": {":v": {"N": "1"}},
    });
    let exported = aws.run_export("music", filter(filter_and_projection.clone()));
    let expected = [json!({"pk": "b", "v": 2}), json!({"pk": "c", "v": 3})];
    assert_eq!(exported.records, expected);
    assert_eq!(exported.description["FilterSpecification"], filter_and_projection);
    assert_eq!(exported.description["ItemCount"], 2);
    let key_condition = json!({
        "KeyConditionExpression": "pk = :a",
        "ExpressionAttributeValues": {":a": {"S": "a"}},
    });
    let exported = aws.run_export("music", filter(key_condition));
    assert_eq!(exported.records, [json!({"pk": "a", "v": 1, "w": 0})]);
}

#[test]
fn incremental_export_records_keep_their_keys_when_the_projection_omits_them() {
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table_with_pitr("music");
    aws.put("music", json!({"pk": "a", "v": 1, "w": 0}));
    aws.advance_s(100);
    let from_us = aws.now_us;
    aws.advance_s(100);
    aws.put("music", json!({"pk": "a", "v": 2, "w": 0}));
    aws.advance_s(2_000);
    let mut parameters = export_period(from_us, from_us + 1_000_000_000);
    parameters["FilterSpecification"] = json!({"ProjectionExpression": "v"});
    let changes = aws.run_export("music", parameters).changes();
    assert_eq!(changes["a"]["old"], json!({"v": 1}));
    assert_eq!(changes["a"]["new"], json!({"v": 2}));
}
