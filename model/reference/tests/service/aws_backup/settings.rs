//! No setting is accepted and silently ignored.

use super::copies::copy_input;
use super::*;

#[test]
fn rule_21_a_point_that_was_taken_without_advanced_backup_cannot_be_copied() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    aws.backup_ok("CreateBackupVault", json!({"BackupVaultName": "safe"}));
    let points = [false, true].map(|is_on| {
        aws.backup_ok("UpdateRegionSettings", json!({"ResourceTypeManagementPreference": {"DynamoDB": is_on}}));
        aws.point(json!({}))
    });
    assert_eq!(aws.keys_of(&points[0], "Copy"), ["a"]);
    let states = points.map(|it| aws.run_job("Copy", copy_input(&it, "us-east-1:111122223333"))["State"].take());
    assert_eq!(states, ["FAILED", "COMPLETED"]);
}

#[test]
fn rule_73_options_for_other_resources_are_returned() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let archive = "OptInToArchiveForSupportedResources";
    let more = json!({"BackupOptions": {"WindowsVSS": "disabled"}, "Lifecycle": {archive: true}});
    let job = aws.run_job("Backup", backup_input(more.clone()));
    assert_eq!(job["BackupOptions"], more["BackupOptions"]);
    assert_eq!(job["RecoveryPointLifecycle"][archive], true);
}

#[test]
fn rule_73_a_deleting_event_and_a_key_of_another_region_are_rejected() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let job = backup_input(json!({"Lifecycle": {"DeleteAfterEvent": "DELETE_AFTER_COPY"}}));
    let vault = json!({"BackupVaultName": "safe", "EncryptionKeyArn": "arn:aws:kms:eu-west-1:111122223333:key/1"});
    for (operation, input) in [("StartBackupJob", job), ("CreateBackupVault", vault)] {
        assert_eq!(aws.backup_error(operation, input).code, INVALID_VALUE);
    }
}

#[test]
fn what_cannot_be_enforced_is_remarked_on() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let point = aws.point(json!({"IamRoleArn": "arn:aws:iam::444455556666:role/backup"}));
    let restore = restore_input(&point, json!({"targetTableName": "Copy"}));
    aws.run_job("Restore", merged(restore, json!({"CopySourceTagsToRestoredResource": true})));
    let vault = json!({"BackupVaultName": "safe", "EncryptionKeyArn": "arn:aws:kms:us-east-1:111122223333:key/1"});
    aws.backup_ok("CreateBackupVault", vault);
    let remarks = ["is no role of 111122223333", "CopySourceTags", "key of the vault safe"];
    assert_eq!(remarks.map(|it| aws.has_remarked(it)), [true; 3]);
}
