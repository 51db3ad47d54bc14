//! A `Deny` in the policy of a table is enforced, or refused when it is set.

use lookback_protocol::error::ErrorCode;
use lookback_protocol::wire::{Operation, Request};
use serde_json::{Value, json};

use crate::fixture::{TestService, merged};

const MUSIC: &str = "arn:aws:dynamodb:us-east-1:111122223333:table/music";

/// Denies everything to everyone, but for the members of `more`. One that is null is left out.
fn policy(more: Value) -> String {
    let all = json!({"Effect": "Deny", "Principal": "*", "Action": "dynamodb:*", "Resource": MUSIC});
    let mut statement = merged(all, more);
    statement.as_object_mut().unwrap().retain(|_, it| !it.is_null());
    json!({ "Statement": statement }).to_string()
}

fn with_denial(more: Value) -> TestService {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table_with_pitr("music");
    aws.ok(
        "PutResourcePolicy",
        json!({"ResourceArn": MUSIC, "Policy": policy(more), "ConfirmRemoveSelfResourceAccess": true}),
    );
    aws
}

fn is_denied(aws: &mut TestService, operation: &str, input: &Value) -> bool {
    let result = aws.call(operation, input.clone());
    result.is_err_and(|error| error.code == "AccessDeniedException")
}

#[test]
fn a_denial_stops_its_action_however_the_request_names_the_table() {
    let key = json!({"pk": {"S": "a"}});
    let check = json!({"TableName": "music", "Key": key, "ConditionExpression": "attribute_not_exists(pk)"});
    #[rustfmt::skip]
    let requests = [
        ("PutItem", "PutItem", json!({"TableName": "music", "Item": key})),
        ("GetItem", "GetItem", json!({"TableName": MUSIC, "Key": key})),
        ("BatchGetItem", "BatchGetItem", json!({"RequestItems": {"music": {"Keys": [key]}}})),
        ("BatchWriteItem", "BatchWriteItem", json!({"RequestItems": {"music": [{"PutRequest": {"Item": key}}]}})),
        ("GetItem", "TransactGetItems", json!({"TransactItems": [{"Get": {"TableName": "music", "Key": key}}]})),
        ("PutItem", "TransactWriteItems", json!({"TransactItems": [{"Put": {"TableName": "music", "Item": key}}]})),
        ("ConditionCheckItem", "TransactWriteItems", json!({"TransactItems": [{"ConditionCheck": check}]})),
        ("DeleteTable", "DeleteTable", json!({"TableName": "music"})),
        ("CreateBackup", "CreateBackup", json!({"TableName": "music", "BackupName": "nightly"})),
        ("ExportTableToPointInTime", "ExportTableToPointInTime", json!({"TableArn": MUSIC, "S3Bucket": "files"})),
        ("RestoreTableToPointInTime", "RestoreTableToPointInTime",
            json!({"SourceTableArn": MUSIC, "TargetTableName": "copy", "UseLatestRestorableTime": true})),
        ("DeleteResourcePolicy", "DeleteResourcePolicy", json!({"ResourceArn": MUSIC})),
    ];
    for (action, operation, input) in requests {
        let action = format!("dynamodb:{action}");
        let mut aws = with_denial(json!({ "Action": action }));
        assert!(is_denied(&mut aws, operation, &input), "{operation}");
        let mut aws = with_denial(json!({"Action": null, "NotAction": action}));
        aws.ok(operation, input);
    }
}

#[test]
fn a_denial_keeps_to_its_accounts_and_resources() {
    let (table, index) = (json!({"TableName": "music"}), json!({"TableName": "music", "IndexName": "by-year"}));
    for (more, expected) in [
        (json!({"Principal": {"AWS": "111122223333"}}), [true, false]),
        (json!({"Principal": {"AWS": "444455556666"}}), [false, false]),
        (json!({"Resource": format!("{MUSIC}/index/*")}), [false, true]),
    ] {
        let mut aws = with_denial(more.clone());
        let denied = [&table, &index].map(|input| is_denied(&mut aws, "Scan", input));
        assert_eq!(denied, expected, "{more}");
    }
}

#[test]
fn the_policy_of_create_table_stops_a_typed_request_until_it_is_deleted() {
    let mut aws = TestService::with_fixed_delays();
    let scans = policy(json!({"Action": "dynamodb:Scan"}));
    aws.create_table_with("music", json!({ "ResourcePolicy": scans }));
    let scan = |aws: &mut TestService| {
        let request = Request::parse(Operation::Scan, br#"{"TableName": "music"}"#).unwrap();
        let result = aws.service.apply(aws.now_us, &aws.caller, request);
        result.err().map(|error| error.code)
    };
    assert_eq!(scan(&mut aws), Some(ErrorCode::AccessDeniedException));
    aws.ok("DeleteResourcePolicy", json!({"ResourceArn": MUSIC}));
    assert_eq!(scan(&mut aws), None);
}

#[test]
fn a_denial_that_cannot_be_enforced_is_refused_wherever_it_is_set() {
    let role = json!({"AWS": "arn:aws:iam::111122223333:role/app"});
    for (more, reason) in [
        (json!({"Condition": {"Bool": {"aws:SecureTransport": "true"}}}), "Condition"),
        (json!({"Effect": "deny", "Principal": role}), "role/app"),
        (json!({"Principal": null, "NotPrincipal": role}), "NotPrincipal"),
        (json!({"Principal": {"Service": "glue.amazonaws.com"}}), "Service"),
        (json!({"Resource": "arn:aws:dynamodb:*:*:table/${aws:username}"}), "variable"),
        (json!({"Action": ["dynamodb:Scan", "dynamodb:DeleteBackup"]}), "DeleteBackup"),
    ] {
        let mut aws = TestService::with_fixed_delays();
        aws.create_table("music");
        let policy = policy(more);
        let create = json!({
            "TableName": "other", "BillingMode": "PAY_PER_REQUEST", "ResourcePolicy": policy,
            "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        });
        let put = json!({"ResourceArn": MUSIC, "Policy": policy});
        for (operation, input) in [("CreateTable", create), ("PutResourcePolicy", put)] {
            let error = aws.expect_error(operation, input);
            assert_eq!(error.code, "ValidationException");
            assert!(error.message.contains(reason), "{error:?}");
        }
        let stored = aws.expect_error("GetResourcePolicy", json!({"ResourceArn": MUSIC}));
        assert_eq!(stored.code, "PolicyNotFoundException");
        assert_eq!(aws.table_status("other"), "gone");
    }
}

#[test]
fn a_denial_of_calls_without_tls_is_accepted_and_stops_nothing() {
    let mut aws = with_denial(json!({"Condition": {"Bool": {"aws:SecureTransport": "false"}}}));
    aws.ok("Scan", json!({"TableName": "music"}));
}

/// AWS record 24.6 in `corpus/records`.
#[test]
fn a_policy_that_locks_its_author_out_needs_a_confirmation() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    let put = |more| json!({"ResourceArn": MUSIC, "Policy": policy(more)});
    assert!(is_denied(&mut aws, "PutResourcePolicy", &put(json!({}))));
    aws.ok("PutResourcePolicy", put(json!({"Action": "dynamodb:Scan"})));
}

/// AWS record 24.7 in `corpus/records`.
#[test]
fn a_lifted_denial_holds_for_minutes() {
    let mut aws = TestService::with_aws_delays();
    let scans = policy(json!({"Action": "dynamodb:Scan"}));
    aws.create_table_with("music", json!({ "ResourcePolicy": scans }));
    aws.advance_s(60);
    aws.ok("DeleteResourcePolicy", json!({"ResourceArn": MUSIC}));
    for (wait_s, expected) in [(220, true), (20, false)] {
        aws.advance_s(wait_s);
        assert_eq!(is_denied(&mut aws, "Scan", &json!({"TableName": "music"})), expected);
    }
}
