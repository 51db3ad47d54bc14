//! Snapshots of the responses of backup operations.

use insta::assert_snapshot;
use serde_json::{Value, json};

use crate::fixture::{TestService, Transcript, create_table_with_all_features, table_input, text};

fn arn_of(created: &Value) -> String {
    text(&created["BackupDetails"]["BackupArn"])
}

#[test]
fn the_lifecycle_of_a_backup() {
    let (mut aws, mut script) = (TestService::with_fixed_delays(), Transcript::default());
    aws.create_table("music");
    aws.put("music", json!({"pk": "a", "v": 1}));
    let input = json!({"TableName": "music", "BackupName": "nightly"});
    let arn = arn_of(&script.call(&mut aws, "CreateBackup", input));
    script.call(&mut aws, "DescribeBackup", json!({"BackupArn": arn}));
    script.note("50 ms later");
    aws.advance_ms(50);
    script.call(&mut aws, "DescribeBackup", json!({"BackupArn": arn}));
    script.call(&mut aws, "ListBackups", json!({}));
    script.call(&mut aws, "DeleteBackup", json!({"BackupArn": arn}));
    script.call(&mut aws, "DescribeBackup", json!({"BackupArn": arn}));
    script.call(&mut aws, "ListBackups", json!({}));
    assert_snapshot!(script.text());
}

/// How a backup describes a table that uses every feature.
#[test]
fn a_backup_of_a_table_with_everything() {
    let (mut aws, mut script) = (TestService::with_fixed_delays(), Transcript::default());
    create_table_with_all_features(&mut aws, "music");
    let input = json!({"TableName": "music", "BackupName": "nightly"});
    let arn = arn_of(&script.call(&mut aws, "CreateBackup", input));
    aws.wait_for_pending_changes();
    script.call(&mut aws, "DescribeBackup", json!({"BackupArn": arn}));
    assert_snapshot!(script.text());
}

#[test]
fn a_backup_after_its_table_was_deleted_and_made_again() {
    let (mut aws, mut script) = (TestService::with_fixed_delays(), Transcript::default());
    aws.create_table("music");
    aws.put("music", json!({"pk": "a", "v": 1}));
    aws.advance_s(6 * 3_600);
    let old_table_backup = aws.backup("music");
    aws.delete_table("music");
    aws.ok(
        "CreateTable",
        table_input(
            "music",
            json!({"BillingMode": "PROVISIONED", "ProvisionedThroughput": {
        "ReadCapacityUnits": 1, "WriteCapacityUnits": 2}}),
        ),
    );
    aws.wait_for_pending_changes();
    aws.backup("music");
    script.call(&mut aws, "DescribeBackup", json!({"BackupArn": old_table_backup}));
    script.call(&mut aws, "ListBackups", json!({"TableName": "music"}));
    assert_snapshot!(script.text());
}

/// ListBackups with a page limit, and for a table that never existed.
#[test]
fn pages_of_a_listing() {
    let (mut aws, mut script) = (TestService::with_fixed_delays(), Transcript::default());
    aws.create_table("music");
    for _ in 0..3 {
        aws.backup("music");
    }
    let page = script.call(&mut aws, "ListBackups", json!({"Limit": 2}));
    let cursor = &page["LastEvaluatedBackupArn"];
    script.call(&mut aws, "ListBackups", json!({"Limit": 2, "ExclusiveStartBackupArn": cursor}));
    script.call(&mut aws, "ListBackups", json!({"TableName": "never-there"}));
    assert_snapshot!(script.text());
}

#[test]
fn continuous_backups() {
    let (mut aws, mut script) = (TestService::with_aws_delays(), Transcript::default());
    aws.ok("CreateTable", table_input("music", json!({})));
    aws.advance_s(3);
    script.note("just ACTIVE");
    script.call(&mut aws, "DescribeContinuousBackups", json!({"TableName": "music"}));
    script.note("backups can be taken");
    aws.wait_for_pending_changes();
    script.call(&mut aws, "DescribeContinuousBackups", json!({"TableName": "music"}));
    let recovery_request = |enabled: bool, days: Option<i64>| {
        let mut specification = json!({"PointInTimeRecoveryEnabled": enabled});
        if let Some(days) = days {
            specification["RecoveryPeriodInDays"] = json!(days);
        }
        json!({"TableName": "music", "PointInTimeRecoverySpecification": specification})
    };
    script.call(&mut aws, "UpdateContinuousBackups", recovery_request(true, None));
    aws.advance_s(400);
    script.call(&mut aws, "UpdateContinuousBackups", recovery_request(true, Some(7)));
    script.call(&mut aws, "UpdateContinuousBackups", recovery_request(false, None));
    assert_snapshot!(script.text());
}
