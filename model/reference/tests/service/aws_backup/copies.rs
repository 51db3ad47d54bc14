//! Copy jobs.

use lookback_reference::Caller;

use super::*;

const OTHER_ACCOUNT: &str = "444455556666";

/// Copies a point of `main` into the vault `safe` of this `REGION:ACCOUNT`.
pub fn copy_input(point: &str, place: &str) -> Value {
    json!({
        "RecoveryPointArn": point, "SourceBackupVaultName": "main", "IamRoleArn": ROLE,
        "DestinationBackupVaultArn": format!("arn:aws:backup:{place}:backup-vault:safe"),
    })
}

fn as_caller<T>(
    aws: &mut TestService,
    caller: &Caller,
    work: impl FnOnce(&mut TestService) -> T,
) -> T {
    let own = std::mem::replace(&mut aws.caller, caller.clone());
    let result = work(aws);
    aws.caller = own;
    result
}

#[test]
fn rules_37_43_44_45_a_copy_is_a_point_of_its_own_in_the_other_region() {
    let mut aws = TestService::with_aws_delays().with_vault();
    let (there, safe) = (
        Caller::new("111122223333", "eu-west-1"),
        json!({"BackupVaultName": "safe"}),
    );
    as_caller(&mut aws, &there, |aws| {
        aws.backup_ok("CreateBackupVault", safe.clone())
    });
    let point = aws.point(json!({"Lifecycle": {"DeleteAfterDays": 7}}));
    let started = aws.backup_ok("StartCopyJob", copy_input(&point, "eu-west-1:111122223333"));
    aws.backup_ok("DeleteRecoveryPoint", in_main(&point));
    aws.start_delete_table("Music");
    aws.advance_s(10);
    for (pause_s, state) in [(0, "CREATED"), (200, "RUNNING"), (200, "COMPLETED")] {
        aws.advance_s(pause_s);
        assert_eq!(
            aws.backup_ok("DescribeCopyJob", started.clone())["CopyJob"]["State"],
            state
        );
    }
    let copy = text(&aws.job("Copy", &started)["DestinationRecoveryPointArn"]);
    let keyless = restore_input(&copy, json!({"targetTableName": "Music"}));
    assert_eq!(
        aws.backup_error("StartRestoreJob", keyless.clone()).message,
        "Cannot find recovery point"
    );
    aws.caller = there;
    assert_eq!(
        aws.backup_error("DescribeCopyJob", started).code,
        "ResourceNotFoundException"
    );
    let described = aws.backup_ok("DescribeRecoveryPoint", merged(in_main(&copy), safe));
    assert_eq!(
        (
            &described["ResourceArn"],
            &described["Lifecycle"]["DeleteAfterDays"]
        ),
        (&json!(MUSIC), &json!(7))
    );
    assert!(
        aws.backup_error("StartRestoreJob", keyless)
            .message
            .contains("encryptionType")
    );
    assert_eq!(aws.keys_of(&copy, "Music"), ["a"]);
}

#[test]
fn rule_46_another_account_takes_a_copy_only_if_its_policy_allows_it() {
    let statement = |effect: &str, principal: Value, action: &str| json!({"Effect": effect, "Principal": principal, "Action": [action], "Resource": "*"});
    let (copy, root) = (
        "backup:CopyIntoBackupVault",
        json!({"AWS": "arn:aws:iam::111122223333:root"}),
    );
    let allow = statement("Allow", root.clone(), copy);
    for (statements, state) in [
        (Value::Null, "FAILED"),
        (allow.clone(), "COMPLETED"),
        (
            json!([statement("Allow", json!("*"), "backup:Copy*")]),
            "COMPLETED",
        ),
        (
            json!([statement("Allow", json!({"AWS": ["999999999999"]}), copy)]),
            "FAILED",
        ),
        (json!([statement("Allow", root, "backup:*Point")]), "FAILED"),
        (json!([allow, statement("Deny", json!("*"), "*")]), "FAILED"),
    ] {
        let mut aws = TestService::with_fixed_delays().with_vault();
        let there = Caller::new(OTHER_ACCOUNT, "us-east-1");
        as_caller(&mut aws, &there, |aws| {
            let vault = json!({"BackupVaultName": "safe", "Policy": json!({"Statement": statements}).to_string()});
            aws.backup_ok("CreateBackupVault", vault.clone());
            let is_accepted = aws.call_backup("PutBackupVaultAccessPolicy", vault).is_ok();
            assert_eq!(is_accepted, !statements.is_null());
        });
        let point = aws.point(json!({}));
        let job = aws.run_job(
            "Copy",
            copy_input(&point, &format!("us-east-1:{OTHER_ACCOUNT}")),
        );
        assert_eq!(job["State"], state, "{statements}");
        aws.caller = there;
        match job["DestinationRecoveryPointArn"].as_str() {
            Some(copy) => assert_eq!(aws.keys_of(copy, "Music"), ["a"]),
            None => assert_eq!(
                job["StatusMessage"],
                "Access Denied trying to call AWS Backup service"
            ),
        }
    }
}
