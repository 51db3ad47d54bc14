//! Vaults and backup jobs.

use std::collections::BTreeSet;

use lookback_reference::Throttling;

use super::*;

#[test]
fn rules_7_8_9_a_vault_is_created_once_and_deleted_only_when_empty() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let main = json!({"BackupVaultName": "main"});
    assert_eq!(aws.backup_error("CreateBackupVault", main.clone()).code, "AlreadyExistsException");
    let repeatable = json!({"BackupVaultName": "second", "CreatorRequestId": "1"});
    let second = aws.backup_ok("CreateBackupVault", repeatable.clone());
    assert_eq!(second["BackupVaultArn"], "arn:aws:backup:us-east-1:111122223333:backup-vault:second");
    assert_eq!(aws.backup_ok("CreateBackupVault", repeatable), second);
    let point = aws.point(json!({}));
    assert_eq!(aws.backup_ok("DescribeBackupVault", main.clone())["NumberOfRecoveryPoints"], 1);
    assert_eq!(
        aws.backup_error("DeleteBackupVault", main.clone()),
        error_response(
            "InvalidRequestException",
            "Backup vault cannot be deleted because it contains recovery points."
        )
    );
    aws.backup_ok("DeleteRecoveryPoint", in_main(&point));
    aws.backup_ok("DeleteBackupVault", main);
    assert_eq!(aws.pages("ListBackupVaults", json!({}), "BackupVaultName"), [["second"]]);
    for operation in ["DescribeBackupVault", "DeleteBackupVault", "ListRecoveryPointsByBackupVault", "StartBackupJob"] {
        assert_eq!(aws.backup_error(operation, backup_input(json!({}))), forbidden());
    }
    aws.caller.region = "eu-west-1".to_owned();
    assert_eq!(aws.backup_error("DescribeBackupVault", json!({"BackupVaultName": "second"})), forbidden());
}

#[test]
fn rules_3_6_11_41_bad_requests_are_rejected_and_start_nothing() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let lifecycle =
        |cold: i64, delete: i64| json!({"Lifecycle": {"MoveToColdStorageAfterDays": cold, "DeleteAfterDays": delete}});
    let missing = "MissingParameterValueException";
    for (operation, more, code) in [
        ("CreateBackupVault", json!({"BackupVaultName": "x"}), INVALID_VALUE),
        ("CreateBackupVault", json!({"BackupVaultName": "a.b"}), INVALID_VALUE),
        ("PutBackupVaultAccessPolicy", json!({"Policy": "{"}), INVALID_VALUE),
        ("StartBackupJob", json!({"ResourceArn": ""}), missing),
        ("StartBackupJob", json!({"ResourceArn": 7}), "SerializationException"),
        ("StartBackupJob", json!({"ResourceArn": "arn:aws:s3:::files"}), INVALID_VALUE),
        ("StartBackupJob", json!({"StartWindowMinutes": 59}), INVALID_VALUE),
        ("StartBackupJob", lifecycle(10, 99), INVALID_VALUE),
        ("StartBackupJob", lifecycle(-1, i64::MAX), INVALID_VALUE),
        ("StartCopyJob", json!({"DestinationBackupVaultArn": "main"}), INVALID_VALUE),
        ("ListBackupJobs", json!({"MaxResults": "0"}), INVALID_VALUE),
        ("ListBackupJobs", json!({"MaxResults": 1_001}), INVALID_VALUE),
        ("ListBackupJobs", json!({"NextToken": "next"}), INVALID_VALUE),
        ("ListBackupJobs", json!({"ByState": "DONE"}), INVALID_VALUE),
        ("DescribeBackupJob", json!({"BackupJobId": "1"}), "ResourceNotFoundException"),
        ("CreateRestoreTestingPlan", json!({}), "UnknownOperationException"),
    ] {
        assert_eq!(aws.backup_error(operation, backup_input(more.clone())).code, code, "{more}");
    }
    assert_eq!(aws.backup_ok("ListBackupJobs", json!({}))["BackupJobs"], json!([]));
    aws.point(lifecycle(10, 100));
}

#[test]
fn rule_4_a_token_starts_one_job() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let input = backup_input(json!({"IdempotencyToken": "once"}));
    let first = aws.backup_ok("StartBackupJob", input.clone());
    aws.advance_s(5);
    assert_eq!(aws.backup_ok("StartBackupJob", input.clone()), first);
    let other = merged(input, json!({"StartWindowMinutes": 60}));
    assert_eq!(aws.backup_error("StartBackupJob", other).code, INVALID_VALUE);
    assert_eq!(aws.pages("ListBackupJobs", json!({}), "State"), [["COMPLETED"]]);
}

#[test]
fn rules_2_10_11_17_22_a_typical_job_takes_the_recorded_times() {
    let mut aws = TestService::with_aws_delays().with_vault();
    aws.advance_us(123_456);
    let started = aws.backup_ok("StartBackupJob", backup_input(json!({})));
    let point = in_main(&text(&started["RecoveryPointArn"]));
    assert!(started["CreationDate"].to_string().ends_with(".123"), "{started}");
    for (pause_s, state) in [(0, "CREATED"), (174, "PENDING"), (1, "RUNNING"), (154, "RUNNING")] {
        aws.advance_s(pause_s);
        let job = aws.job("Backup", &started);
        assert_eq!((&job["State"], job.get("CompletionDate")), (&json!(state), Some(&Value::Null)));
        assert_eq!(aws.backup_error("DescribeRecoveryPoint", point.clone()), no_such_point());
    }
    let job = aws.end_of_job("Backup", &started);
    assert_eq!(between_ms(&job, "CreationDate", "StartBy"), 8 * 3_600_000);
    for described in [job, aws.backup_ok("DescribeRecoveryPoint", point)] {
        let times_ms = ["InitiationDate", "CompletionDate"].map(|it| between_ms(&described, "CreationDate", it));
        assert_eq!(times_ms, [175_000, 330_000]);
    }
}

#[test]
fn rules_11_12_a_job_waits_for_another_of_its_table_and_may_expire() {
    let mut aws = TestService::with_aws_delays().with_vault();
    let input = backup_input(json!({"StartWindowMinutes": 60}));
    let jobs = Vec::from_iter((0..24).map(|_| aws.backup_ok("StartBackupJob", input.clone())));
    let jobs = Vec::from_iter(jobs.iter().map(|it| aws.end_of_job("Backup", it)));
    assert_eq!(jobs[1]["InitiationDate"], jobs[0]["CompletionDate"]);
    assert_eq!([&jobs[22]["State"], &jobs[23]["State"]], ["COMPLETED", "EXPIRED"]);
    assert_eq!(jobs[23]["CompletionDate"], jobs[23]["StartBy"]);
    let hurried = aws.run_job("Backup", backup_input(json!({"CompleteWindowMinutes": 4})));
    assert_eq!(hurried["State"], "EXPIRED");
    assert_eq!(aws.points_of_main(json!({})).concat().len(), 23);
}

#[test]
fn rules_13_14_a_missing_table_fails_the_job_and_a_bad_arn_leaves_none() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let input = backup_input(json!({"ResourceArn": "Music"}));
    assert_eq!(aws.backup_error("StartBackupJob", input), forbidden());
    let arn = format!("{MUSIC}-gone");
    let job = aws.run_job("Backup", backup_input(json!({"ResourceArn": arn})));
    assert_eq!(job["MessageCategory"], "RESOURCE_NOT_FOUND");
    assert_eq!(job["StatusMessage"], format!("Requested resource not found: ResourceArn: {arn} not found"));
    assert_eq!(aws.pages("ListBackupJobs", json!({}), "State"), [["FAILED"]]);
    assert!(aws.points_of_main(json!({})).concat().is_empty());
}

#[test]
fn rule_15_a_job_for_a_new_table_may_fail_and_the_next_succeeds() {
    use lookback_reference::{ChoiceKind, Choices, Settings};
    let choices = Choices { applies_to: [ChoiceKind::BackupsEnabling].into_iter().collect(), ..Choices::typical() };
    let settings = Settings { choices, ..Settings::default() };
    let mut aws = TestService::new(settings, crate::fixture::START_US);
    aws.backup_ok("CreateBackupVault", json!({"BackupVaultName": "main"}));
    aws.ok("CreateTable", crate::fixture::table_input("Music", json!({})));
    aws.advance_s(1);
    assert_eq!(aws.table_status("Music"), "ACTIVE");
    let job = aws.run_job("Backup", backup_input(json!({})));
    assert!(text(&job["StatusMessage"]).contains("backups are being enabled"), "{job}");
    aws.advance_s(3);
    aws.point(json!({}));
}

#[test]
fn rule_16_a_table_can_be_deleted_before_its_job_starts_but_not_while_that_runs() {
    for (pause_s, state) in [(100, "FAILED"), (200, "COMPLETED")] {
        let mut aws = TestService::with_aws_delays().with_vault();
        let started = aws.backup_ok("StartBackupJob", backup_input(json!({})));
        aws.advance_s(pause_s);
        let error = aws.call("DeleteTable", json!({"TableName": "Music"})).err();
        let expected = (state == "COMPLETED").then_some("ResourceInUseException");
        assert_eq!(error.as_ref().map(|it| it.code.as_str()), expected);
        aws.advance_s(30 * 86_400 - pause_s);
        assert_eq!(aws.job("Backup", &started)["State"], state);
        assert_eq!(aws.pages("ListBackupJobs", json!({}), "State"), [[state]]);
        aws.advance_s(1);
        assert_eq!(aws.backup_ok("ListBackupJobs", json!({}))["BackupJobs"], json!([]));
    }
}

#[test]
fn rule_18_a_typical_point_holds_the_table_as_of_the_start_of_its_job() {
    let mut aws = TestService::with_aws_delays().with_vault();
    let started = aws.backup_ok("StartBackupJob", backup_input(json!({})));
    for (pause_s, key) in [(174, "before"), (2, "after")] {
        aws.advance_s(pause_s);
        aws.put("Music", json!({"pk": key}));
    }
    aws.advance_s(86_400);
    assert_eq!(aws.keys_of(&text(&started["RecoveryPointArn"]), "Copy"), ["a", "before"]);
}

#[test]
fn rules_11_18_an_adversarial_job_starts_hours_late_and_reads_within_its_band() {
    let (mut longest_wait_ms, mut cuts) = (0, BTreeSet::new());
    for seed in 0..40 {
        let mut aws = TestService::adversarial(seed).with_vault();
        let started = aws.backup_ok("StartBackupJob", backup_input(json!({})));
        aws.advance_s(61);
        aws.put("Music", json!({"pk": "meanwhile"}));
        let job = aws.end_of_job("Backup", &started);
        aws.put("Music", json!({"pk": "after"}));
        aws.delete("Music", json!({"pk": "a"}));
        let keys = aws.keys_of(&text(&started["RecoveryPointArn"]), "Copy");
        assert!(keys == ["a"] || keys == ["a", "meanwhile"], "seed {seed}: {keys:?}");
        let wait_ms = between_ms(&job, "CreationDate", "InitiationDate");
        longest_wait_ms = longest_wait_ms.max(wait_ms);
        cuts.extend((wait_ms > 122_000).then_some(keys.len()));
    }
    assert!((4 * 3_600_000..=8 * 3_600_000).contains(&longest_wait_ms));
    assert_eq!(cuts.len(), 2, "some late jobs read at the request, and others at their start");
}

#[test]
fn rule_55_quotas_apply_only_with_throttling() {
    for (throttling, accepted) in [(Throttling::Off, [300, 6]), (Throttling::Documented, [299, 5])] {
        let mut aws = TestService::throttled(throttling).with_vault();
        let copy = copies::copy_input(&aws.point(json!({})), "us-east-1:111122223333");
        let vaults = (0..300).filter(|number| {
            aws.call_backup("CreateBackupVault", json!({"BackupVaultName": format!("v{number}")})).is_ok()
        });
        let vaults = vaults.count();
        let copies = (0..6).filter(|_| aws.call_backup("StartCopyJob", copy.clone()).is_ok());
        assert_eq!([vaults, copies.count()], accepted);
    }
}
