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

pub fn as_caller<T>(aws: &mut TestService, caller: &Caller, work: impl FnOnce(&mut TestService) -> T) -> T {
    let own = std::mem::replace(&mut aws.caller, caller.clone());
    let result = work(aws);
    aws.caller = own;
    result
}

#[test]
fn rules_37_43_44_45_a_copy_is_a_point_of_its_own_in_the_other_region() {
    let mut aws = TestService::with_aws_delays().with_vault();
    let (there, safe) = (Caller::new("111122223333", "eu-west-1"), json!({"BackupVaultName": "safe"}));
    as_caller(&mut aws, &there, |aws| aws.backup_ok("CreateBackupVault", safe.clone()));
    let point = aws.point(json!({"Lifecycle": {"DeleteAfterDays": 7}}));
    let started = aws.backup_ok("StartCopyJob", copy_input(&point, "eu-west-1:111122223333"));
    aws.backup_ok("DeleteRecoveryPoint", in_main(&point));
    aws.start_delete_table("Music");
    aws.advance_s(10);
    for (pause_s, state) in [(0, "CREATED"), (200, "RUNNING"), (200, "COMPLETED")] {
        aws.advance_s(pause_s);
        assert_eq!(aws.backup_ok("DescribeCopyJob", started.clone())["CopyJob"]["State"], state);
    }
    let copy = text(&aws.job("Copy", &started)["DestinationRecoveryPointArn"]);
    let keyless = restore_input(&copy, json!({"targetTableName": "Music"}));
    assert_eq!(aws.backup_error("StartRestoreJob", keyless.clone()).message, "Cannot find recovery point");
    aws.caller = there;
    assert_eq!(aws.backup_error("DescribeCopyJob", started).code, "ResourceNotFoundException");
    let described = aws.backup_ok("DescribeRecoveryPoint", merged(in_main(&copy), safe));
    assert_eq!((&described["ResourceArn"], &described["Lifecycle"]["DeleteAfterDays"]), (&json!(MUSIC), &json!(7)));
    assert!(aws.backup_error("StartRestoreJob", keyless).message.contains("encryptionType"));
    assert_eq!(aws.keys_of(&copy, "Music"), ["a"]);
}

#[test]
fn rule_46_another_account_takes_a_copy_only_if_its_policy_allows_it() {
    let statement = |effect: &str, principal: Value, action: &str| json!({"Effect": effect, "Principal": principal, "Action": [action], "Resource": "*"});
    let (copy, root) = ("backup:CopyIntoBackupVault", json!({"AWS": "arn:aws:iam::111122223333:root"}));
    let allow = statement("Allow", root.clone(), copy);
    for (statements, state) in [
        (Value::Null, "FAILED"),
        (allow.clone(), "COMPLETED"),
        (statement("Allow", json!({"AWS": ROLE}), copy), "COMPLETED"),
        (statement("Allow", json!({"AWS": format!("{ROLE}-other")}), copy), "FAILED"),
        (merged(allow.clone(), json!({"Resource": "arn:*:backup-vault:other"})), "FAILED"),
        (json!([statement("Allow", json!("*"), "backup:Copy*")]), "COMPLETED"),
        (json!([statement("Allow", json!({"AWS": ["999999999999"]}), copy)]), "FAILED"),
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
        let job = aws.run_job("Copy", copy_input(&point, &format!("us-east-1:{OTHER_ACCOUNT}")));
        assert_eq!(job["State"], state, "{statements}");
        aws.caller = there;
        match job["DestinationRecoveryPointArn"].as_str() {
            Some(copy) => assert_eq!(aws.keys_of(copy, "Music"), ["a"]),
            None => assert_eq!(job["StatusMessage"], "Access Denied trying to call AWS Backup service"),
        }
    }
}

/// Adds the vault `safe` in another region, and returns its owner.
fn with_a_far_vault(aws: &mut TestService) -> Caller {
    let there = Caller::new("111122223333", "eu-west-1");
    as_caller(aws, &there, |aws| aws.backup_ok("CreateBackupVault", json!({"BackupVaultName": "safe"})));
    there
}

#[test]
fn rule_57_a_point_is_copied_only_until_it_goes_cold() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    with_a_far_vault(&mut aws);
    let point = aws.point(json!({"Lifecycle": {"MoveToColdStorageAfterDays": 8}}));
    for (pause_days, is_copied) in [(7, true), (1, false)] {
        aws.advance_s(pause_days * 86_400);
        let started = aws.call_backup("StartCopyJob", copy_input(&point, "eu-west-1:111122223333"));
        let is_completed = started.is_ok_and(|it| aws.end_of_job("Copy", &it)["State"] == "COMPLETED");
        assert_eq!(is_completed, is_copied);
    }
}

#[test]
fn rule_58_a_copy_without_an_end_of_its_own_expires_with_its_source() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let there = with_a_far_vault(&mut aws);
    for (source_days, copy_days, days) in [(7, 30, json!(30)), (7, -1, json!(7)), (-1, -1, Value::Null)] {
        let lifecycle = |days| json!({"Lifecycle": {"DeleteAfterDays": days}});
        let point = aws.point(lifecycle(source_days));
        let input = merged(copy_input(&point, "eu-west-1:111122223333"), lifecycle(copy_days));
        let copy = aws.run_job("Copy", input)["DestinationRecoveryPointArn"].take();
        let described = as_caller(&mut aws, &there, |aws| {
            aws.backup_ok("DescribeRecoveryPoint", json!({"BackupVaultName": "safe", "RecoveryPointArn": copy}))
        });
        assert_eq!(described["Lifecycle"]["DeleteAfterDays"], days);
    }
}

#[test]
fn rule_59_a_restore_needs_a_key_that_it_can_use() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let there = with_a_far_vault(&mut aws);
    let point = aws.point(json!({}));
    let copy = aws.run_job("Copy", copy_input(&point, "eu-west-1:111122223333"));
    aws.caller = there;
    for (number, (key, is_usable)) in [
        ("us-east-1:111122223333:key/00000000-0000-4000-8000-00000000dd0b", false),
        ("us-east-1:111122223333:key/own", false),
        ("eu-west-1:444455556666:key/00000000-0000-4000-8000-00000000dd0b", false),
        ("eu-west-1:444455556666:key/shared", true),
        ("eu-west-1:111122223333:key/00000000-0000-4000-8000-00000000dd0b", true),
    ]
    .into_iter()
    .enumerate()
    {
        let metadata = json!({"targetTableName": format!("Copy{number}"), "encryptionType": "KMS", "kmsMasterKeyArn": format!("arn:aws:kms:{key}")});
        let input = restore_input(&text(&copy["DestinationRecoveryPointArn"]), metadata);
        let started = aws.call_backup("StartRestoreJob", input);
        let is_completed = started.is_ok_and(|it| aws.end_of_job("Restore", &it)["Status"] == "COMPLETED");
        assert_eq!(is_completed, is_usable, "{key}");
    }
}

#[test]
fn rule_72_a_global_setting_stops_copies_between_accounts() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    as_caller(&mut aws, &Caller::new(OTHER_ACCOUNT, "us-east-1"), |aws| {
        let policy = json!({"Statement": {"Effect": "Allow", "Principal": "*", "Action": "*"}});
        let vault = json!({"BackupVaultName": "safe", "Policy": policy.to_string()});
        aws.backup_ok("CreateBackupVault", vault.clone());
        aws.backup_ok("PutBackupVaultAccessPolicy", vault);
    });
    let input = copy_input(&aws.point(json!({})), &format!("us-east-1:{OTHER_ACCOUNT}"));
    let name = "isCrossAccountBackupEnabled";
    for (value, state) in [("false", "FAILED"), ("true", "COMPLETED")] {
        aws.backup_ok("UpdateGlobalSettings", json!({"GlobalSettings": {name: value}}));
        assert_eq!(aws.backup_ok("DescribeGlobalSettings", json!({}))["GlobalSettings"][name], value);
        assert_eq!(aws.run_job("Copy", input.clone())["State"], state);
    }
}
