//! The lock of a vault.

use super::*;

const PUT: &str = "PutBackupVaultLockConfiguration";
const DELETE: &str = "DeleteBackupVaultLockConfiguration";

fn of_main(more: Value) -> Value {
    merged(json!({"BackupVaultName": "main"}), more)
}

#[test]
fn rules_50_51_a_lock_protects_at_once_and_becomes_permanent_on_its_date() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let (old, point) = (aws.point(json!({})), aws.point(json!({"Lifecycle": {"DeleteAfterDays": 4}})));
    for bad in [json!({"ChangeableForDays": 2}), json!({"MinRetentionDays": 7, "MaxRetentionDays": 6})] {
        assert_eq!(aws.backup_error(PUT, of_main(bad)).code, INVALID_VALUE);
    }
    aws.backup_ok(PUT, of_main(json!({})));
    assert!(aws.backup_error("DeleteRecoveryPoint", in_main(&old)).message.contains("configured with Lock"));
    aws.advance_s(DAY_S / 2);
    aws.backup_ok(DELETE, of_main(json!({})));
    aws.backup_ok("DeleteRecoveryPoint", in_main(&old));

    aws.backup_ok(PUT, of_main(json!({"ChangeableForDays": 3, "MinRetentionDays": 7})));
    let vault = aws.backup_ok("DescribeBackupVault", of_main(json!({})));
    assert_eq!((&vault["Locked"], &vault["MinRetentionDays"]), (&json!(true), &json!(7)));
    aws.advance_s(3 * DAY_S);
    for operation in [PUT, DELETE] {
        assert!(aws.backup_error(operation, of_main(json!({}))).message.contains("immutable"));
    }
    // An older point keeps its lifecycle.
    aws.advance_s(DAY_S);
    assert_eq!(aws.backup_error("DescribeRecoveryPoint", in_main(&point)), no_such_point());
}

#[test]
fn rule_52_a_retention_outside_the_bounds_fails_the_job() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let source = aws.point(json!({}));
    aws.backup_ok("CreateBackupVault", json!({"BackupVaultName": "safe"}));
    aws.backup_ok(PUT, json!({"BackupVaultName": "safe", "MinRetentionDays": 7, "MaxRetentionDays": 30}));
    for (days, state) in [
        (json!(6), "FAILED"),
        (json!(7), "COMPLETED"),
        (json!(30), "COMPLETED"),
        (json!(31), "FAILED"),
        (Value::Null, "FAILED"),
    ] {
        let more = json!({"BackupVaultName": "safe", "Lifecycle": {"DeleteAfterDays": days}});
        let copy = merged(copies::copy_input(&source, "us-east-1:111122223333"), more.clone());
        for job in [aws.run_job("Backup", backup_input(more)), aws.run_job("Copy", copy)] {
            assert_eq!(job["State"], state, "{job}");
            assert_eq!(job["StatusMessage"].to_string().contains("outside the valid range"), state == "FAILED");
        }
    }
    aws.plan(&[rule("endless", json!({"TargetBackupVaultName": "safe"}))]);
    aws.advance_s(DAY_S);
    assert!(text(&aws.jobs("Backup").pop().unwrap()["StatusMessage"]).contains("outside the valid range"));
}
