//! Restore jobs.

use super::*;
use crate::fixture::create_table_with_all_features;

fn into(target: &str) -> Value {
    json!({"targetTableName": target})
}

#[test]
fn rules_29_32_the_metadata_of_a_point_restores_it_in_any_letter_case() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let point = aws.point(json!({}));
    let metadata = aws.backup_ok("GetRecoveryPointRestoreMetadata", in_main(&point))["RestoreMetadata"].take();
    let mut keys = Vec::from_iter(metadata.as_object().unwrap().keys().map(String::as_str));
    keys.sort_unstable();
    let recorded = "autoScaling aws:backup:request-id encryptionType kmsMasterKeyArn originalTableName primaryPartitionKey \
        provisionedReadCapacityUnits provisionedWriteCapacityUnits secondaryIndices sortKey stream targetTableName";
    assert_eq!(keys.join(" "), recorded);
    assert_eq!([&metadata["originalTableName"], &metadata["primaryPartitionKey"]], ["Music", "pk"]);
    for (key, target) in [("targetTableName", "Lower"), ("TargetTableName", "Upper")] {
        aws.run_job("Restore", restore_input(&point, merged(metadata.clone(), json!({key: target}))));
        assert_eq!(aws.items(target), aws.items("Music"));
    }
}

#[test]
fn rules_29_30_31_35_a_bad_restore_is_rejected_and_leaves_no_job() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let point = aws.point(json!({}));
    let message = format!(
        "Invalid restore metadata. Target table name must be provided with restore metadata. Restore metadata validation \
         failed for DynamoDB with recoveryPoint {point}."
    );
    let mut error = |input| aws.backup_error("StartRestoreJob", input);
    assert_eq!(error(restore_input(&point, json!({}))), error_response(INVALID_VALUE, message));
    assert_eq!(
        error(restore_input(&format!("{point}0"), into("Copy"))),
        error_response(INVALID_VALUE, "Cannot find recovery point")
    );
    assert_eq!(error(restore_input(&point, into("Music"))).message, "Table already exists: Music");
    assert_eq!(error(restore_input(&point, into("a b"))).code, INVALID_VALUE);
    let without_role = json!({"RecoveryPointArn": point, "Metadata": into("Copy")});
    assert_eq!(error(without_role).message, "IAM Role is null");
    assert_eq!(
        aws.backup_error("DescribeRestoreJob", json!({"RestoreJobId": "1"})),
        error_response("ResourceNotFoundException", "Cannot find restore job")
    );
    assert_eq!(aws.backup_ok("ListRestoreJobs", json!({}))["RestoreJobs"], json!([]));
}

#[test]
fn rules_33_34_38_a_job_is_pending_without_a_table_and_completed_with_an_active_one() {
    let mut aws = TestService::with_aws_delays().with_vault();
    let point = aws.point(json!({}));
    let started = aws.backup_ok("StartRestoreJob", restore_input(&point, into("Copy")));
    assert!(started.as_object().unwrap().keys().eq(["RestoreJobId"]));
    // The job has its own hold on the items.
    aws.backup_ok("DeleteRecoveryPoint", in_main(&point));
    aws.start_delete_table("Music");
    aws.advance_s(10);
    let job = aws.job("Restore", &started);
    assert_eq!([&job["Status"], &job["PercentDone"]], ["PENDING", "0.00%"]);
    assert!(job["CreatedResourceArn"].is_null() && aws.tables().is_empty());
    aws.advance_s(200);
    assert_eq!(aws.pages("ListRestoreJobs", json!({"ByStatus": "RUNNING"}), "Status"), [["RUNNING"]]);
    let job = aws.end_of_job("Restore", &started);
    assert_eq!(job["CreatedResourceArn"], aws.describe("Copy")["TableArn"]);
    assert_eq!(aws.table_status("Copy"), "ACTIVE");
    assert_eq!(aws.items("Copy").len(), 1);
    assert!(between_ms(&job, "CreationDate", "CompletionDate") <= 8 * 60_000);
}

#[test]
fn rule_35_a_name_that_is_taken_meanwhile_fails_the_job() {
    let mut aws = TestService::with_aws_delays().with_vault();
    let point = aws.point(json!({}));
    let started = aws.backup_ok("StartRestoreJob", restore_input(&point, into("Copy")));
    aws.ok("CreateTable", crate::fixture::table_input("Copy", json!({})));
    assert_eq!(aws.end_of_job("Restore", &started)["Status"], "FAILED");
    assert!(aws.items("Copy").is_empty());
}

#[test]
fn rules_36_37_items_indexes_and_capacity_come_back_and_settings_do_not() {
    let mut aws = TestService::with_fixed_delays();
    aws.backup_ok("CreateBackupVault", json!({"BackupVaultName": "main"}));
    create_table_with_all_features(&mut aws, "Music");
    let point = aws.point(json!({}));
    let named = "arn:aws:kms:us-east-1:111122223333:key/mine";
    let managed = aws.describe("Music")["SSEDescription"]["KMSMasterKeyArn"].take();
    for (target, kind, key, expected) in [
        ("Owned", "Default", "Not Applicable", Value::Null),
        ("Managed", "KMS", "Not Applicable", managed),
        ("Named", "KMS", named, json!(named)),
    ] {
        let metadata = json!({"targetTableName": target, "encryptionType": kind, "kmsMasterKeyArn": key});
        aws.run_job("Restore", restore_input(&point, metadata));
        assert_eq!(aws.describe(target)["SSEDescription"]["KMSMasterKeyArn"], expected);
    }
    for index in ["by-genre", "by-year"] {
        assert_eq!(aws.scan_index("Owned", index), aws.scan_index("Music", index));
    }
    let copy = aws.describe("Owned");
    assert_eq!(copy["ProvisionedThroughput"]["WriteCapacityUnits"], 6);
    assert!(copy["StreamSpecification"].is_null());
    let table = json!({"TableName": "Owned", "ResourceArn": copy["TableArn"]});
    for operation in ["DescribeTimeToLive", "ListTagsOfResource"] {
        let setting = aws.ok(operation, table.clone()).to_string();
        assert!(!setting.contains("ENABLED") && !setting.contains("team"), "{setting}");
    }
    let remark = "the restore job of Named did not bring back the stream, time to live, point-in-time recovery";
    assert_eq!(aws.service.aws_backup_remarks().last().unwrap(), remark);
}

#[test]
fn rule_39_the_first_validation_result_is_final() {
    let mut responses = Vec::new();
    for seed in 0..8 {
        let mut aws = TestService::adversarial(seed).with_vault();
        let point = aws.point(json!({}));
        let started = aws.backup_ok("StartRestoreJob", restore_input(&point, into("Copy")));
        let result = |status: &str| {
            merged(started.clone(), json!({"ValidationStatus": status, "ValidationStatusMessage": status}))
        };
        assert_eq!(aws.backup_error("PutRestoreValidationResult", result("FAILED")).code, "InvalidRequestException");
        aws.end_of_job("Restore", &started);
        aws.backup_ok("PutRestoreValidationResult", result("FAILED"));
        responses.push(aws.call_backup("PutRestoreValidationResult", result("SUCCESSFUL")).is_ok());
        let job = aws.job("Restore", &started);
        assert_eq!([&job["ValidationStatus"], &job["ValidationStatusMessage"]], ["FAILED"; 2]);
    }
    assert!(responses.contains(&true) && responses.contains(&false));
}

#[test]
fn a_restored_table_that_no_request_has_read_is_backed_up_whole() {
    let mut aws = TestService::with_fixed_delays();
    let step = std::num::NonZeroUsize::MIN;
    aws.service = std::mem::take(&mut aws.service).with_deferred_restores().with_items_per_step(step);
    let mut aws = aws.with_vault();
    for key in ["b", "c"] {
        aws.put("Music", json!({"pk": key}));
    }
    let point = aws.point(json!({}));
    aws.run_job("Restore", restore_input(&point, into("Music2")));
    let second = aws.point(json!({"ResourceArn": format!("{MUSIC}2")}));
    aws.backup_ok("StartRestoreJob", restore_input(&second, into("Copy")));
    aws.advance_s(60);
    assert!(aws.service.has_due_restores(aws.now_us));
    while aws.service.prepare_tables(aws.now_us, &aws.caller.account, &["Copy"]) {}
    assert_eq!(aws.items("Copy").len(), 3);
}
