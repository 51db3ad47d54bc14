//! Snapshots of point-in-time recovery responses: the scenario recorded on the live service (AWS records S1..S20 in
//! `corpus/records`), and SYSTEM backups.

use insta::assert_snapshot;
use lookback_protocol::time::SECOND_US;
use serde_json::{Value, json};

use crate::fixture::{START_US, TestService, Transcript, capacity, global_index, key_schema, text};

/// An item with `gpk`, the partition key of the global index.
fn indexed_item(pk: &str, v: i64, gpk: &str) -> Value {
    json!({"pk": pk, "v": v, "gpk": gpk})
}

/// Creates a provisioned table with a global index, three items and a one-day recovery period, then changes its items
/// and capacity. Returns the fixture and a restore point (in microseconds) before those changes.
///
/// The offsets from `START_US`, here and in the tests, follow the recorded scenario. Recovery is enabled at 60.7 s.
fn set_up_recorded_scenario(script: &mut Transcript) -> (TestService, i64) {
    let mut aws = TestService::with_aws_delays();
    aws.create_table_with(
        "music",
        json!({
            "BillingMode": "PROVISIONED",
            "ProvisionedThroughput": capacity(2, 2),
            "KeySchema": key_schema("pk", None),
            "AttributeDefinitions": [
                {"AttributeName": "gpk", "AttributeType": "S"},
                {"AttributeName": "pk", "AttributeType": "S"},
            ],
            "GlobalSecondaryIndexes": [global_index("by-gpk", "gpk", "ALL", Some((2, 2)))],
        }),
    );
    for item in [indexed_item("alpha", 1, "old"), indexed_item("beta", 1, "old"), json!({"pk": "stable", "v": 1})] {
        aws.put("music", item);
    }
    aws.now_us = START_US + 60 * SECOND_US + 700_000;
    let recovery = json!({"PointInTimeRecoveryEnabled": true, "RecoveryPeriodInDays": 1});
    script.call(
        &mut aws,
        "UpdateContinuousBackups",
        json!({"TableName": "music", "PointInTimeRecoverySpecification": recovery}),
    );
    let restore_point_us = START_US + 66 * SECOND_US;
    aws.now_us = restore_point_us + 2 * SECOND_US;
    aws.put("music", indexed_item("alpha", 2, "new"));
    aws.delete("music", json!({"pk": "beta"}));
    aws.put("music", indexed_item("gamma", 1, "new"));
    aws.ok(
        "UpdateTable",
        json!({
            "TableName": "music",
            "ProvisionedThroughput": capacity(3, 4),
            "GlobalSecondaryIndexUpdates": [
                {"Update": {"IndexName": "by-gpk", "ProvisionedThroughput": capacity(4, 3)}},
            ],
        }),
    );
    (aws, restore_point_us)
}

/// Records a Query that counts the index entries with the key `gpk`.
fn record_index_count(aws: &mut TestService, script: &mut Transcript, table: &str, gpk: &str) {
    script.call(
        aws,
        "Query",
        json!({
            "TableName": table,
            "IndexName": "by-gpk",
            "KeyConditionExpression": "gpk = :gpk",
            "ExpressionAttributeValues": {":gpk": {"S": gpk}},
            "Select": "COUNT",
        }),
    );
}

/// Restores to a past instant and to the latest restorable time. In the notes, "the switch" is the point-in-time
/// recovery setting, and "pinned" means that the latest restorable time still equals the earliest one.
#[test]
fn the_recorded_restores_of_one_source_to_two_times() {
    let mut script = Transcript::default();
    let (mut aws, restore_point_us) = set_up_recorded_scenario(&mut script);
    let source = json!({"TableName": "music"});
    script.note("296 seconds after the switch: pinned");
    aws.now_us = START_US + 356 * SECOND_US;
    script.call(&mut aws, "DescribeContinuousBackups", source.clone());
    script.note("311.115 seconds after it: five minutes behind");
    aws.now_us = START_US + 371 * SECOND_US + 115_000;
    script.call(&mut aws, "DescribeContinuousBackups", source);
    aws.now_us = START_US + 386 * SECOND_US;
    let restore_request = |target: &str, time: Value| {
        crate::fixture::merged(json!({"SourceTableName": "music", "TargetTableName": target}), time)
    };
    let point = json!({"RestoreDateTime": restore_point_us / SECOND_US});
    let latest = json!({"UseLatestRestorableTime": true});
    script.call(&mut aws, "RestoreTableToPointInTime", restore_request("past", point));
    script.call(&mut aws, "RestoreTableToPointInTime", restore_request("late", latest));
    script.note("200 seconds later");
    aws.advance_s(200);
    for (table, gpks) in [("past", ["old", "new"]), ("late", ["old", "new"])] {
        script.call(&mut aws, "DescribeTable", json!({"TableName": table}));
        script.call(&mut aws, "Scan", json!({"TableName": table, "ConsistentRead": true}));
        for gpk in gpks {
            record_index_count(&mut aws, &mut script, table, gpk);
        }
    }
    script.note("seconds later: the switch of the restored table, and its tags");
    aws.advance_s(10);
    script.call(&mut aws, "DescribeContinuousBackups", json!({"TableName": "past"}));
    let arn = text(&aws.describe("past")["TableArn"]);
    script.call(&mut aws, "ListTagsOfResource", json!({"ResourceArn": arn}));
    assert_snapshot!(script.text());
}

/// The invalid restore and recovery requests whose errors were recorded from AWS.
#[test]
fn the_recorded_errors() {
    let mut script = Transcript::default();
    let (mut aws, _) = set_up_recorded_scenario(&mut script);
    aws.now_us = START_US + 387 * SECOND_US + 95_000;
    let now_s = aws.now_us / SECOND_US;
    for time in [
        json!({"RestoreDateTime": START_US / SECOND_US}),
        json!({"RestoreDateTime": now_s + 3_600}),
        json!({}),
        json!({"UseLatestRestorableTime": false}),
        json!({"UseLatestRestorableTime": true, "RestoreDateTime": now_s - 310}),
    ] {
        let mut input = time;
        input["SourceTableName"] = json!("music");
        input["TargetTableName"] = json!("again");
        script.expect_error(&mut aws, "RestoreTableToPointInTime", input);
    }
    let recovery = json!({"PointInTimeRecoveryEnabled": true, "RecoveryPeriodInDays": 36});
    script.expect_error(
        &mut aws,
        "UpdateContinuousBackups",
        json!({"TableName": "music", "PointInTimeRecoverySpecification": recovery}),
    );
    let recovery = json!({"PointInTimeRecoveryEnabled": false});
    script.call(
        &mut aws,
        "UpdateContinuousBackups",
        json!({"TableName": "music", "PointInTimeRecoverySpecification": recovery}),
    );
    let input = json!({
        "SourceTableName": "music", "TargetTableName": "again", "UseLatestRestorableTime": true,
    });
    script.expect_error(&mut aws, "RestoreTableToPointInTime", input);
    assert_snapshot!(script.text());
}

/// Deleting a table with point-in-time recovery leaves a SYSTEM backup, which cannot be deleted.
#[test]
fn what_a_deleted_table_leaves_behind() {
    let mut script = Transcript::default();
    let (mut aws, _) = set_up_recorded_scenario(&mut script);
    aws.advance_s(100);
    script.call(&mut aws, "DeleteTable", json!({"TableName": "music"}));
    script.call(&mut aws, "DescribeTable", json!({"TableName": "music"}));
    script.note("eight seconds later");
    aws.advance_s(8);
    script.expect_error(&mut aws, "DescribeTable", json!({"TableName": "music"}));
    let listed = script.call(&mut aws, "ListBackups", json!({"BackupType": "SYSTEM"}));
    let arn = text(&listed["BackupSummaries"][0]["BackupArn"]);
    script.call(&mut aws, "DescribeBackup", json!({"BackupArn": arn}));
    script.expect_error(&mut aws, "DeleteBackup", json!({"BackupArn": arn}));
    script.call(&mut aws, "ListBackups", json!({}));
    assert_snapshot!(script.text());
}
