//! What a server logs about settings that it accepts, but does not enforce.

use lookback_reference::Caller;

use super::*;

#[track_caller]
fn assert_noted(aws: &mut TestService, words: &str, count: usize) {
    let notes = aws.service.take_new_remarks();
    let found = notes.iter().filter(|it| it.contains(words)).count();
    assert_eq!(found, count, "{words}: {notes:?}");
}

#[test]
fn a_key_is_noted_wherever_it_is_accepted_unless_aws_manages_it() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let sse = |key| json!({"Enabled": true, "SSEType": "KMS", "KMSMasterKeyId": key});
    let arn = |id| format!("arn:aws:kms:us-east-1:111122223333:key/{id}");
    aws.create_table_with("Managed", json!({"SSESpecification": {"Enabled": true}}));
    assert_noted(&mut aws, "KMS", 0);
    aws.create_table_with("Own", json!({"SSESpecification": sse("created")}));
    assert_noted(&mut aws, "key/created are not enforced", 1);
    aws.ok("UpdateTable", json!({"TableName": "Own", "SSESpecification": sse("updated")}));
    assert_noted(&mut aws, "key/updated", 1);
    let backup = aws.backup("Music");
    aws.restore_with(&backup, "Restored", json!({"SSESpecificationOverride": sse("restored")}));
    assert_noted(&mut aws, "key/restored", 1);
    let metadata = json!({"targetTableName": "Copy", "encryptionType": "KMS", "kmsMasterKeyArn": arn("job")});
    let input = restore_input(&aws.point(json!({})), metadata);
    aws.run_job("Restore", input);
    assert_noted(&mut aws, "key/job", 1);
    aws.create_table_with_pitr("Exported");
    aws.advance_s(600);
    aws.start_export("Exported", json!({"S3SseAlgorithm": "KMS", "S3SseKmsKeyId": arn("export")}));
    assert_noted(&mut aws, "key/export", 1);
    assert!(!aws.has_remarked("KMS"));
}

#[test]
fn an_idle_plan_does_not_silence_its_namesakes() {
    let mut aws = TestService::with_fixed_delays();
    for (account, region) in
        [("111122223333", "us-east-1"), ("111122223333", "eu-west-1"), ("444455556666", "us-east-1")]
    {
        aws.caller = Caller::new(account, region);
        aws.backup_ok("CreateBackupVault", json!({"BackupVaultName": "main"}));
        aws.backup_ok("CreateBackupPlan", plan_input(&[rule("daily", json!({}))]));
        aws.advance_s(2 * DAY_S);
        assert!(aws.jobs("Backup").is_empty());
        assert_noted(&mut aws, &format!("took no table (account {account}, {region})"), 1);
    }
}

#[test]
fn rule_65_the_note_on_a_policy_says_what_applies() {
    for (more, words, count) in [
        (json!({"Resource": "*"}), "not enforced", 0),
        (json!({}), "without Resource", 1),
        (
            json!({"Resource": "*", "Condition": {"StringEquals": {"aws:PrincipalOrgID": "o-1"}}}),
            "whatever its conditions are",
            1,
        ),
    ] {
        let mut aws = TestService::with_fixed_delays().with_vault();
        let allow = json!({"Effect": "Allow", "Principal": {"AWS": ROLE}, "Action": "backup:CopyIntoBackupVault"});
        let policy = json!({"Statement": merged(allow, more)}).to_string();
        aws.backup_ok("PutBackupVaultAccessPolicy", json!({"BackupVaultName": "main", "Policy": policy}));
        assert_noted(&mut aws, words, count);
    }
}
