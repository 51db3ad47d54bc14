//! Rejections and members as the live service was recorded to send them.

use super::copies::copy_input;
use super::*;

#[test]
fn rule_56_rejections_have_the_recorded_errors() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let point = aws.point(json!({}));
    let (unknown, missing) = (
        "ResourceNotFoundException",
        "MissingParameterValueException",
    );
    let absent = "arn:aws:backup:us-east-1:111122223333:recovery-point:1";
    let foreign = "arn:aws:backup:us-east-1:444455556666:recovery-point:1";
    let copy = |point: &str| copy_input(point, "us-east-1:111122223333");
    let roleless = json!({"IamRoleArn": null});
    let bad_policy =
        "Provided Policy is not valid. Please input a valid policy and retry the request.";
    for (operation, input, error) in [
        (
            "StartBackupJob",
            backup_input(roleless.clone()),
            forbidden(),
        ),
        (
            "StartRestoreJob",
            merged(restore_input(absent, json!({})), roleless),
            error_response(missing, "IAM Role is null"),
        ),
        ("StartCopyJob", copy(absent), no_such_point()),
        (
            "StartCopyJob",
            copy("latest"),
            error_response(INVALID_VALUE, "Invalid recovery point ARN"),
        ),
        (
            "StartCopyJob",
            merged(copy(&point), json!({"DestinationBackupVaultArn": null})),
            error_response(missing, "Backup Vault ARN is null"),
        ),
        (
            "DescribeBackupJob",
            json!({"BackupJobId": "1"}),
            error_response(unknown, "Cannot find Backup job"),
        ),
        (
            "DescribeCopyJob",
            json!({"CopyJobId": "1"}),
            error_response(unknown, "Copy job not found"),
        ),
        (
            "DescribeBackupVault",
            json!({"BackupVaultName": "arn:aws:backup:us-east-1:111122223333:backup-vault:main"}),
            forbidden(),
        ),
        (
            "PutBackupVaultAccessPolicy",
            json!({"BackupVaultName": "main", "Policy": "{"}),
            error_response(INVALID_VALUE, bad_policy),
        ),
        ("DescribeRecoveryPoint", in_main(foreign), forbidden()),
        ("DeleteRecoveryPoint", in_main(foreign), forbidden()),
    ] {
        assert_eq!(aws.backup_error(operation, input), error, "{operation}");
    }
}

#[test]
fn rule_56_a_backup_job_has_no_vault_type() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    assert_eq!(
        aws.run_job("Backup", backup_input(json!({})))["VaultType"],
        Value::Null
    );
}
