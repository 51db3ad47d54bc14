//! Rejections and members as the live service was recorded to send them.

use super::copies::copy_input;
use super::*;

#[test]
fn rule_56_rejections_have_the_recorded_errors() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let point = aws.point(json!({}));
    let (unknown, missing) = ("ResourceNotFoundException", "MissingParameterValueException");
    let absent = "arn:aws:backup:us-east-1:111122223333:recovery-point:1";
    let foreign = "arn:aws:backup:us-east-1:444455556666:recovery-point:1";
    let copy = |point: &str| copy_input(point, "us-east-1:111122223333");
    let roleless = json!({"IamRoleArn": null});
    let bad_policy = "Provided Policy is not valid. Please input a valid policy and retry the request.";
    for (operation, input, error) in [
        ("StartBackupJob", backup_input(roleless.clone()), forbidden()),
        (
            "StartRestoreJob",
            merged(restore_input(absent, json!({})), roleless),
            error_response(missing, "IAM Role is null"),
        ),
        ("StartCopyJob", copy(absent), no_such_point()),
        ("StartCopyJob", copy("latest"), error_response(INVALID_VALUE, "Invalid recovery point ARN")),
        (
            "StartCopyJob",
            merged(copy(&point), json!({"DestinationBackupVaultArn": null})),
            error_response(missing, "Backup Vault ARN is null"),
        ),
        ("DescribeBackupJob", json!({"BackupJobId": "1"}), error_response(unknown, "Cannot find Backup job")),
        ("DescribeCopyJob", json!({"CopyJobId": "1"}), error_response(unknown, "Copy job not found")),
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
    assert_eq!(aws.run_job("Backup", backup_input(json!({})))["VaultType"], Value::Null);
}

#[test]
fn rule_69_plans_and_selections_get_the_recorded_responses() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let plan = aws.plan(&[rule("daily", json!({}))]);
    let (own, absent) = (&*text(&plan["BackupPlanId"]), "00000000-0000-4000-8000-000000000000");
    let ids = |plan: &str, selection: &str| json!({"BackupPlanId": plan, "SelectionId": selection});
    let with = |more| plan_input(&[rule("r", more)]);
    let selecting = |arn| selection_input(&plan, json!({"Resources": [arn]}));
    let (unknown, no_plan) = ("ResourceNotFoundException", "Cannot find Backup plan with ID");
    #[rustfmt::skip]
    let rows = [
        ("CreateBackupSelection", selecting(MUSIC), "AlreadyExistsException", "Backup selection with the same selection document already exists"),
        ("CreateBackupSelection", selecting("*"), "", ""),
        ("DeleteBackupSelection", ids(own, absent), "", ""),
        ("ListBackupSelections", ids(absent, ""), "", ""),
        ("GetBackupSelection", ids(own, "tables"), INVALID_VALUE, "Invalid Backup selection ID"),
        ("GetBackupSelection", ids(absent, absent), INVALID_VALUE, no_plan),
        ("DeleteBackupSelection", ids(absent, absent), INVALID_VALUE, no_plan),
        ("GetBackupPlan", ids(&text(&plan["BackupPlanArn"]), ""), INVALID_VALUE, "Invalid Backup plan ID"),
        ("DeleteBackupPlan", ids(absent, ""), unknown,
            &format!("Failed reading latest version of backup plan arn:aws:backup:us-east-1:111122223333:backup-plan:{absent} - backup plan does not exist!")),
        ("UpdateBackupPlan", merged(with(json!({})), ids(absent, "")), unknown, "Cannot update the Backup plan. Backup plan does not exist or has been deleted"),
        ("UpdateBackupPlan", merged(plan_input(&[]), ids(own, "")), "MissingParameterValueException", "No rules are set"),
        ("CreateBackupPlan", with(json!({"ScheduleExpression": "daily"})), INVALID_VALUE,
            "Error in some rules due to : Cron expression is not valid: Invalid cron expression"),
        ("CreateBackupPlan", with(json!({"Lifecycle": {"MoveToColdStorageAfterDays": 30, "DeleteAfterDays": 60}})), INVALID_VALUE,
            "Error in some rules due to : Invalid lifecycle. DeleteAfterDays cannot be less than 90 days apart from MoveToColdStorageAfterDays"),
        ("CreateBackupPlan", with(json!({"CopyActions": [{"DestinationBackupVaultArn": "safe"}]})), INVALID_VALUE, "Invalid backup vault ARN"),
    ];
    for (operation, input, code, message) in rows {
        let expected = (!code.is_empty()).then(|| error_response(code, message));
        assert_eq!(aws.call_backup(operation, input).err(), expected, "{operation}");
    }
}
