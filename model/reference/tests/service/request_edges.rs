//! Edge cases for which there is too little evidence from AWS for a conformance case to require them of other services.

use serde_json::json;

use crate::fixture::{HOME_REGION, TestService, text};

/// AWS record 17.8 in `corpus/records`.
#[test]
fn a_full_scan_consumes_read_capacity_for_every_partition() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    aws.put("music", json!({"pk": "b"}));
    // An on-demand table has four partitions. A scan that stops at its limit is charged only for those that it has
    // entered, and this key is in the second.
    for (consistent, limit, units) in [(true, 9, 4.0), (false, 9, 2.0), (true, 1, 2.0)] {
        let scan = json!({"TableName": "music", "ConsistentRead": consistent, "Limit": limit, "ReturnConsumedCapacity": "TOTAL"});
        assert_eq!(aws.ok("Scan", scan)["ConsumedCapacity"]["CapacityUnits"], units);
    }
}

/// AWS record 17.7 in `corpus/records`.
#[test]
fn two_spellings_of_a_number_key_are_read_once() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table_with("music", json!({"AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "N"}]}));
    aws.put("music", json!({"pk": 1000}));
    let key = |number| json!({"pk": {"N": number}});
    let batch = |second| json!({"RequestItems": {"music": {"Keys": [key("1000"), key(second)]}}});
    assert_eq!(aws.ok("BatchGetItem", batch("1e3"))["Responses"]["music"], json!([key("1000")]));
    assert_eq!(aws.expect_error("BatchGetItem", batch("1000")).code, "ValidationException");
}

#[test]
fn table_arns_of_another_region_are_rejected() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    let arn = text(&aws.describe("music")["TableArn"]).replace(HOME_REGION, "sa-east-1");
    let input = json!({"TableName": arn, "ResourceArn": arn, "BackupName": "nightly", "TagKeys": ["a"]});
    for operation in ["DeleteTable", "CreateBackup", "Scan", "UntagResource"] {
        assert_eq!(aws.expect_error(operation, input.clone()).code, "ValidationException", "{operation}");
    }
}

#[test]
fn an_upper_case_import_id_passes_validation() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    let arn = text(&aws.describe("music")["TableArn"]) + "/import/01700000000000-ABCDEF01";
    assert_eq!(aws.expect_error("DescribeImport", json!({"ImportArn": arn})).code, "ImportNotFoundException");
}

/// Record 18.15.
#[test]
fn no_policy_is_not_taken_for_a_revision() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("Music");
    let arn = aws.describe("Music")["TableArn"].take();
    let policy = json!({"Statement": {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:Scan", "Resource": arn}});
    let input = json!({"ResourceArn": arn, "Policy": policy.to_string(), "ExpectedRevisionId": "NO_POLICY"});
    let first = aws.ok("PutResourcePolicy", input.clone());
    let end = format!(
        ": Requested policy update expecting none to be present for table Music, but a policy exists with revision id {}.",
        first["RevisionId"].as_str().unwrap()
    );
    let message = aws.call("PutResourcePolicy", input).unwrap_err().message;
    assert!(message.ends_with(&end), "{message}");
}
