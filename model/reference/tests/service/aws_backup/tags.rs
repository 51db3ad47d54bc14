//! Tags, and the metadata of a restore job.

use super::*;

fn tags_of(aws: &mut TestService, arn: &Value) -> Value {
    aws.backup_ok("ListTags", json!({"ResourceArn": arn}))["Tags"].clone()
}

#[test]
fn rules_8_63_vaults_and_plans_keep_their_tags() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let tags = json!({"a": "1", "b": ""});
    let vault = aws.backup_ok("CreateBackupVault", json!({"BackupVaultName": "safe", "BackupVaultTags": tags}));
    let plan =
        aws.backup_ok("CreateBackupPlan", merged(plan_input(&[rule("r", json!({}))]), json!({"BackupPlanTags": tags})));
    for arn in [&vault["BackupVaultArn"], &plan["BackupPlanArn"]] {
        aws.backup_ok("TagResource", json!({"ResourceArn": arn, "Tags": {"c": "3"}}));
        aws.backup_ok("UntagResource", json!({"ResourceArn": arn, "TagKeyList": ["a", "z"]}));
        let many = Value::from_iter((0..49).map(|it| (it.to_string(), "")));
        assert_eq!(aws.backup_error("TagResource", json!({"ResourceArn": arn, "Tags": many})).code, INVALID_VALUE);
        assert_eq!(tags_of(&mut aws, arn), json!({"b": "", "c": "3"}));
    }
    aws.backup_ok("DeleteBackupVault", vault.clone());
    assert_eq!(aws.backup_error("ListTags", json!({"ResourceArn": vault["BackupVaultArn"]})), forbidden());
}

#[test]
fn rules_21_63_a_point_has_the_tags_of_its_table_and_its_job_and_a_copy_its_own() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    aws.backup_ok("CreateBackupVault", json!({"BackupVaultName": "safe"}));
    aws.ok(
        "TagResource",
        json!({"ResourceArn": MUSIC, "Tags": [{"Key": "a", "Value": "table"}, {"Key": "b", "Value": "table"}]}),
    );
    aws.advance_s(60);
    let point = aws.point(json!({"RecoveryPointTags": {"b": "job"}}));
    let copy = aws.run_job("Copy", copies::copy_input(&point, "us-east-1:111122223333"));
    aws.backup_ok("UntagResource", json!({"ResourceArn": point, "TagKeyList": ["a"]}));
    assert_eq!(tags_of(&mut aws, &json!(point)), json!({"b": "job"}));
    assert_eq!(tags_of(&mut aws, &copy["DestinationRecoveryPointArn"]), json!({"a": "table", "b": "job"}));
}

#[test]
fn rule_40_the_metadata_of_a_restore_job_hides_its_target() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let point = aws.point(json!({}));
    let job = aws.backup_ok("StartRestoreJob", restore_input(&point, json!({"targetTableName": "back"})));
    assert_eq!(
        aws.backup_ok("GetRestoreJobMetadata", job)["Metadata"],
        json!({"targetTableName": "VALUE_NOT_DISPLAYED"})
    );
}
