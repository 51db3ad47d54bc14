//! Content that was not compared, or not against all its rules, must not pass.

use lookback_checker::{Contract, Outcome};
use serde_json::{Value, json};

use crate::script::{Script, item, key, us};

fn create_table() -> Value {
    json!({
        "TableName": "t",
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    })
}

/// Adds a call from 200 s to 201 s that exports `t` as of 200 s, and returns its id.
fn request_export(script: &mut Script) -> u64 {
    let input = json!({"TableArn": "t", "S3Bucket": "files", "ExportTime": us(200_000) / 1_000_000});
    script.call(200_000, 201_000, "ExportTableToPointInTime", input, json!({}))
}

#[test]
fn reads_after_an_unanswered_creation_of_the_same_name_are_unknown() {
    let outcome_after = |add_creation: fn(&mut Script) -> u64| {
        let mut script = Script::new();
        script.put(1_000, 1_010, "a", 1);
        script.call(2_000, 2_010, "DeleteTable", json!({"TableName": "t"}), json!({}));
        add_creation(&mut script);
        // This read overlaps the creation, which alone is harmless.
        script.get(3_002, 3_004, "a", None);
        script.get(600_000, 600_010, "a", None);
        script.judge("dynamodb").outcome()
    };
    let answered = |it: &mut Script| it.call(3_000, 3_010, "CreateTable", create_table(), json!({}));
    let unanswered = |it: &mut Script| it.timed_out(3_000, 3_010, "CreateTable", create_table());
    assert_eq!(outcome_after(answered), Outcome::Pass);
    assert_eq!(outcome_after(unanswered), Outcome::Unknown);
}

#[test]
fn content_that_is_recorded_before_its_call_returns_is_checked_against_the_call() {
    for recorded_ms in [200_500, 202_000] {
        for (anchor_ms, outcome) in [(200_000, Outcome::Pass), (80_000, Outcome::Violation)] {
            let mut script = Script::new();
            script.put(1_000, 1_010, "a", 1);
            let call = request_export(&mut script);
            let members = json!({"call": call, "anchor_us": us(anchor_ms)});
            script.artefact(recorded_ms, "export", &[item("a", 1)], members);
            let verdict = script.judge("dynamodb");
            assert_eq!(verdict.outcome(), outcome, "{recorded_ms}: {verdict:?}");
        }
    }
}

#[test]
fn content_without_the_log_position_that_its_contract_needs_is_unknown() {
    let contract = json!({"name": "by-position", "artefacts": {"snapshot": {"anchor": "position"}}});
    let contract: Contract = serde_json::from_str(&contract.to_string()).unwrap();
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    script.artefact(2_000, "snapshot", &[item("a", 666)], json!({}));
    let verdict = script.judge_with_contract(&contract);
    assert_eq!(verdict.outcome(), Outcome::Unknown);
}

#[test]
fn the_content_of_an_export_does_not_stand_in_for_an_unread_restore() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    let call = request_export(&mut script);
    let members = json!({"call": call, "anchor_us": us(200_000)});
    script.artefact(202_000, "export", &[item("a", 1)], members);
    script.assert_passes("dynamodb");
    let input = json!({"SourceTableName": "t", "TargetTableName": "copy", "UseLatestRestorableTime": true});
    script.call(700_000, 700_010, "RestoreTableToPointInTime", input, json!({}));
    assert_eq!(script.judge("dynamodb").outcome(), Outcome::Unknown);
}

#[test]
fn accepted_exports_that_were_not_read_are_counted_in_a_remark() {
    let remarks = |script: &Script| {
        let remarks = script.judge("dynamodb").remarks.into_iter();
        remarks.map(|it| it.subject).collect::<Vec<_>>()
    };
    let operation = "ExportTableToPointInTime";
    let input = || json!({"TableArn": "t", "S3Bucket": "files"});
    let accept = |script: &mut Script, arn: &str| {
        let output = json!({"ExportDescription": {"ExportArn": arn}});
        script.call(200_000, 201_000, operation, input(), output)
    };
    let mut script = Script::new();
    script.timed_out(1_000, 2_000, operation, input());
    let error = "LimitExceededException";
    script.rejected(1_000, 2_000, operation, input(), error, json!({}));
    // A repeated request with the same client token returns the same export.
    accept(&mut script, "first");
    let call = accept(&mut script, "first");
    let members = json!({"call": call, "anchor_us": us(200_000)});
    script.artefact(202_000, "export", &[], members);
    assert_eq!(remarks(&script), [""; 0]);
    accept(&mut script, "second");
    request_export(&mut script);
    assert_eq!(remarks(&script), ["2 of 3 accepted exports"]);
    // Content that names no call counts for one export.
    script.artefact(202_000, "export", &[], json!({"anchor_us": us(200_000)}));
    assert_eq!(remarks(&script), ["1 of 3 accepted exports"]);
}

fn not_found(script: &mut Script, at_ms: i64, operation: &str, input: Value) {
    script.rejected(at_ms, at_ms + 5, operation, input, "ResourceNotFoundException", json!({}));
}

#[test]
fn a_table_that_vanishes_without_a_deletion_is_unknown() {
    let mut script = Script::new();
    script.put(10, 15, "a", 1);
    not_found(&mut script, 20, "GetItem", json!({"TableName": "t", "Key": key("a")}));
    // The clean-up after a run explains nothing.
    script.timed_out(30, 35, "DeleteTable", json!({"TableName": "t"}));
    let verdict = script.judge("dynamodb");
    assert!(verdict.violations.is_empty(), "{verdict:#?}");
    assert!(verdict.unknowns[0].reason.starts_with("the table t was not found"));
}

#[test]
fn a_table_may_be_missing_before_its_first_use_and_after_a_deletion_began() {
    let put = json!({"TableName": "t", "Item": item("a", 2)});
    let mut script = Script::new();
    not_found(&mut script, 1, "PutItem", put.clone());
    not_found(&mut script, 10, "PutItem", put.clone());
    script.put(20, 25, "a", 1);
    not_found(&mut script, 30, "Scan", json!({"TableName": "t", "IndexName": "none"}));
    let keys = json!({"Keys": [key("a")]});
    not_found(&mut script, 40, "BatchGetItem", json!({"RequestItems": {"t": keys, "none": keys}}));
    not_found(&mut script, 50, "PutItem", put);
    script.timed_out(52, 60, "DeleteTable", json!({"TableName": "t"}));
    script.assert_passes("dynamodb");
}

#[test]
fn a_completed_export_of_a_whole_table_must_be_read() {
    for (status, filter, expected) in [
        ("COMPLETED", None, Outcome::Unknown),
        ("COMPLETED", Some(json!({})), Outcome::Pass),
        ("FAILED", None, Outcome::Pass),
    ] {
        let mut script = Script::new();
        script.put(1_000, 1_010, "a", 1);
        script.backup(100_000, &[item("a", 1)]);
        let input = json!({"TableArn": "t", "S3Bucket": "files", "FilterSpecification": filter});
        let output = json!({"ExportDescription": {"ExportArn": "x", "ExportStatus": status}});
        script.call(200_000, 201_000, "ExportTableToPointInTime", input, output);
        assert_eq!(script.judge("dynamodb").outcome(), expected, "{status}");
    }
}

#[test]
fn a_query_whose_key_range_is_not_known_is_unknown() {
    for (condition, expected) in [("pk = :a", Outcome::Pass), ("v = :a", Outcome::Unknown)] {
        let mut script = Script::new();
        script.put(1_000, 1_010, "a", 1);
        let input = json!({"TableName": "t", "KeyConditionExpression": condition, "ExpressionAttributeValues": {":a": {"S": "a"}}});
        let output = json!({"Items": [item("a", 1)]});
        script.call(2_000, 2_010, "Query", input, output);
        assert_eq!(script.judge("dynamodb").outcome(), expected);
    }
}
