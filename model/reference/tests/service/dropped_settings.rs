//! Resource policies, Kinesis destinations and contributor insights: the settings that a restore does not carry over.
//! These tests need exact timing or an existing Kinesis stream, so they cannot be conformance cases.

use lookback_reference::Throttling;
use serde_json::{Value, json};

use crate::fixture::TestService;

fn policy(sid: &str) -> String {
    let statement = json!({"Sid": sid, "Effect": "Deny", "Principal": "*", "Action": "dynamodb:Scan", "Resource": "*"});
    json!({"Version": "2012-10-17", "Statement": statement}).to_string()
}

#[test]
fn a_table_and_each_of_its_streams_have_separate_policies() {
    let mut aws = TestService::with_aws_delays();
    let stream_enabled = json!({"StreamEnabled": true, "StreamViewType": "KEYS_ONLY"});
    aws.create_table_with("music", json!({"ResourcePolicy": policy("OfTable"), "StreamSpecification": stream_enabled}));
    let get_policy = |aws: &mut TestService, arn_field: &str| {
        let arn = aws.describe("music")[arn_field].take();
        aws.call("GetResourcePolicy", json!({"ResourceArn": arn}))
            .map_or_else(|error| error.code, |body| body.to_string())
    };
    let stream = aws.describe("music")["LatestStreamArn"].take();
    aws.ok("PutResourcePolicy", json!({"ResourceArn": stream, "Policy": policy("OfStream")}));
    assert_eq!(
        get_policy(&mut aws, "LatestStreamArn"),
        "PolicyNotFoundException",
        "a new policy is not visible immediately"
    );
    aws.wait_for_pending_changes();
    assert!(get_policy(&mut aws, "LatestStreamArn").contains("OfStream"));
    for stream in [json!({"StreamEnabled": false}), stream_enabled] {
        aws.ok("UpdateTable", json!({"TableName": "music", "StreamSpecification": stream}));
        aws.wait_for_pending_changes();
    }
    assert_eq!(get_policy(&mut aws, "LatestStreamArn"), "PolicyNotFoundException");
    assert!(get_policy(&mut aws, "TableArn").contains("OfTable"));
}

#[test]
fn a_second_policy_at_the_same_instant_is_a_new_revision_or_throttled() {
    for throttling in [Throttling::Off, Throttling::Observed] {
        let mut aws = TestService::throttled(throttling);
        aws.create_table("music");
        let arn = aws.describe("music")["TableArn"].take();
        let put = |sid| json!({"ResourceArn": arn, "Policy": policy(sid)});
        let first = aws.ok("PutResourcePolicy", put("A"));
        assert_eq!(aws.ok("PutResourcePolicy", put("A")), first);
        if throttling == Throttling::Observed {
            assert_eq!(aws.expect_error("PutResourcePolicy", put("B")).code, "ThrottlingException");
            aws.advance_s(15);
        }
        assert_ne!(aws.ok("PutResourcePolicy", put("B")), first);
    }
}

#[test]
fn the_error_for_a_malformed_policy_names_the_fault() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    let arn = aws.describe("music")["TableArn"].take();
    for (document, fault) in [
        ("[]".to_owned(), "JSON object"),
        ("{}".to_owned(), "at least one Statement"),
        (policy("a-b"), "statement 1: Sid"),
        (policy("A").replace("2012", "2013"), "Version"),
        (policy("A").replace("Deny", "Maybe"), "Effect"),
        (policy("A").replace("Deny", "Allow"), "unbounded access"),
        (policy("A").replace("Action", "Actions"), "\"Actions\""),
        (policy("A").replace("Sid", "NotAction"), "either Action or NotAction"),
    ] {
        let error = aws.expect_error("PutResourcePolicy", json!({"ResourceArn": arn, "Policy": document}));
        assert!(error.message.contains(fault), "{error:?}");
    }
}

#[test]
fn the_lifecycle_of_a_kinesis_destination() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    let table = aws.describe("music")["TableArn"].take();
    let same_account_stream = table.as_str().unwrap().replace("dynamodb", "kinesis").replace("table/", "stream/");
    let same_account_stream = same_account_stream.as_str();
    let other_account_stream = "arn:aws:kinesis:us-east-1:999999999999:stream/music";
    let precision = "ApproximateCreationDateTimePrecision";
    let mut listed = Value::Null;
    for (action, stream, response, final_status) in [
        ("Enable", other_account_stream, "ENABLING", "ENABLE_FAILED"),
        ("Enable", same_account_stream, "ENABLING", "ACTIVE"),
        ("Enable", same_account_stream, "must be DISABLED", "ACTIVE"),
        ("Enable", other_account_stream, "must be DISABLED", "ENABLE_FAILED"),
        ("Disable", same_account_stream, "DISABLING", "DISABLED"),
        ("Update", same_account_stream, "must be ACTIVE", "DISABLED"),
        ("Enable", same_account_stream, "ENABLING", "ACTIVE"),
        ("Update", same_account_stream, "UPDATING", "ACTIVE"),
        ("Update", same_account_stream, "already set", "ACTIVE"),
    ] {
        let input = json!({"TableName": table, "StreamArn": stream, "UpdateKinesisStreamingConfiguration": {precision: "MICROSECOND"}});
        let result = aws.call(&format!("{action}KinesisStreamingDestination"), input);
        let text = result.map_or_else(|error| error.message, |body| body.to_string());
        assert!(text.contains(response), "{action}: {text}");
        assert_eq!(text.contains("EnableKinesisStreamingConfiguration"), response == "ENABLING");
        aws.wait_for_pending_changes();
        let body = aws.ok("DescribeKinesisStreamingDestination", json!({"TableName": "music"}));
        let all = body["KinesisDataStreamDestinations"].as_array().unwrap();
        listed = all.iter().find(|destination| destination["StreamArn"] == stream).unwrap().clone();
        assert_eq!(listed["DestinationStatus"], final_status, "{action}");
    }
    assert_eq!(listed[precision], "MICROSECOND");
}

#[test]
fn insights_are_paginated_and_removed_with_their_index() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_indexed_table("music");
    aws.create_table("music-2");
    let index = aws.describe("music")["GlobalSecondaryIndexes"][0]["IndexName"].take();
    let mut expected = vec![json!(["music", null]), json!(["music", index]), json!(["music-2", null])];
    for names in &expected {
        let input = |action| json!({"TableName": names[0], "IndexName": names[1], "ContributorInsightsAction": action});
        aws.ok("UpdateContributorInsights", input("ENABLE"));
        let error = aws.expect_error("UpdateContributorInsights", input("DISABLE"));
        assert!(error.message.contains("must be ENABLED or FAILED"));
    }
    let list = |aws: &mut TestService| {
        aws.wait_for_pending_changes();
        let (mut listed, mut token) = (Vec::new(), Value::Null);
        while listed.is_empty() || !token.is_null() {
            let page = aws.ok("ListContributorInsights", json!({"MaxResults": 1, "NextToken": token}));
            let summary = &page["ContributorInsightsSummaries"][0];
            listed.push(json!([summary["TableName"], summary["IndexName"]]));
            token = page["NextToken"].clone();
        }
        listed
    };
    assert_eq!(list(&mut aws), expected);
    aws.ok(
        "UpdateTable",
        json!({"TableName": "music", "GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": index}}]}),
    );
    expected.remove(1);
    assert_eq!(list(&mut aws), expected);
}
