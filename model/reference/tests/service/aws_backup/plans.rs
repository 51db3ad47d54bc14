//! Plans, and the jobs that they start.

use lookback_reference::Caller;

use super::copies::as_caller;
use super::*;

fn with_copy(place: &str) -> Value {
    let action = json!({"DestinationBackupVaultArn": format!("arn:aws:backup:{place}:backup-vault:safe")});
    rule("daily", json!({"CopyActions": [action], "Lifecycle": {"DeleteAfterDays": 35}}))
}

#[test]
fn rules_19_47_each_point_and_its_copy_have_the_items_of_their_day() {
    let services = [TestService::with_fixed_delays(), TestService::with_aws_delays()];
    for aws in services.into_iter().chain((0..5).map(TestService::adversarial)) {
        let (mut aws, there) = (aws.with_vault(), Caller::new("111122223333", "eu-west-1"));
        as_caller(&mut aws, &there, |it| it.backup_ok("CreateBackupVault", json!({"BackupVaultName": "safe"})));
        let plan = aws.plan(&[with_copy("eu-west-1:111122223333")]);
        for day in 0..3 {
            aws.put("Music", json!({"pk": format!("day{day}")}));
            aws.advance_s(DAY_S);
        }
        let (backups, copies) = (aws.jobs("Backup"), aws.jobs("Copy"));
        assert_eq!((backups.len(), copies.len()), (3, 3));
        for (day, (backup, copy)) in backups.iter().zip(&copies).enumerate() {
            assert_eq!(backup["CreationDate"], json!(1_700_024_400.0 + 86_400.0 * day as f64));
            assert_eq!(backup["CreatedBy"]["BackupPlanId"], plan["BackupPlanId"]);
            assert_eq!(copy["CreatedByBackupJobId"], backup["BackupJobId"]);
            let (point, name) = (text(&copy["DestinationRecoveryPointArn"]), format!("copy{day}"));
            assert_eq!(as_caller(&mut aws, &there, |it| it.keys_of(&point, &name)).len(), day + 2);
        }
    }
}

/// Items expire between the firings, without any request.
#[test]
fn one_step_of_the_clock_stops_at_every_firing() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let specification = json!({"AttributeName": "until", "Enabled": true});
    aws.ok("UpdateTimeToLive", json!({"TableName": "Music", "TimeToLiveSpecification": specification}));
    for days in [5, 15] {
        let until = (aws.now_us / 1_000_000 + days * DAY_S).to_string();
        aws.ok(
            "PutItem",
            json!({"TableName": "Music", "Item": {"pk": {"S": format!("{days}")}, "until": {"N": until}}}),
        );
    }
    aws.plan(&[rule("daily", json!({}))]);
    aws.advance_s(20 * DAY_S);
    let jobs = aws.jobs("Backup");
    for (day, keys) in [(2, &["15", "5", "a"][..]), (10, &["15", "a"]), (19, &["a"])] {
        assert_eq!(aws.keys_of(&text(&jobs[day]["RecoveryPointArn"]), &format!("day{day}")), keys);
    }
}

#[test]
fn rule_46_a_copy_into_a_vault_without_a_policy_fails() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let (other, safe) = (Caller::new("444455556666", "us-east-1"), json!({"BackupVaultName": "safe"}));
    as_caller(&mut aws, &other, |it| it.backup_ok("CreateBackupVault", safe.clone()));
    aws.plan(&[with_copy("us-east-1:444455556666")]);
    let policy = json!({"Statement": {"Effect": "Allow", "Principal": "*", "Action": "backup:*"}}).to_string();
    for operation in ["PutBackupVaultAccessPolicy", "DeleteBackupVaultAccessPolicy"] {
        aws.advance_s(DAY_S);
        as_caller(&mut aws, &other, |it| {
            it.backup_ok(operation, merged(safe.clone(), json!({"Policy": policy})));
            match it.call_backup("GetBackupVaultAccessPolicy", safe.clone()) {
                Ok(read) => assert_eq!(read["Policy"], policy),
                Err(error) => assert_eq!((&*error.code, &operation[..3]), ("ResourceNotFoundException", "Del")),
            }
        });
    }
    aws.advance_s(DAY_S);
    let jobs = aws.jobs("Copy");
    assert_eq!(Vec::from_iter(jobs.iter().map(|it| &it["State"])), ["FAILED", "COMPLETED", "FAILED"]);
    assert_eq!(jobs[0]["StatusMessage"], "Access Denied trying to call AWS Backup service");
}

#[test]
fn rule_49_a_plan_is_read_changed_and_deleted_after_its_selections() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let daily = [rule("daily", json!({}))];
    let plan = aws.plan(&daily);
    let named = json!({"BackupPlanId": plan["BackupPlanId"]});
    assert_eq!(aws.backup_error("CreateBackupPlan", plan_input(&daily)).code, "AlreadyExistsException");
    let weekly = plan_input(&[rule("weekly", json!({"ScheduleExpression": "cron(0 5 ? * SUN *)"}))]);
    aws.backup_ok("UpdateBackupPlan", merged(weekly, named.clone()));
    aws.advance_s(7 * DAY_S);
    assert_eq!(aws.jobs("Backup").len(), 1);
    let first = aws.backup_ok("GetBackupPlan", plan.clone());
    assert_eq!(first["BackupPlan"]["Rules"][0]["ScheduleExpression"], "cron(0 5 ? * * *)");
    assert_eq!(aws.backup_ok("GetBackupPlan", named.clone())["BackupPlan"]["Rules"][0]["RuleName"], "weekly");

    assert_eq!(aws.backup_error("DeleteBackupPlan", named.clone()).code, "InvalidRequestException");
    let selection = aws.backup_ok("ListBackupSelections", named.clone())["BackupSelectionsList"][0].clone();
    assert_eq!(aws.backup_ok("GetBackupSelection", selection.clone())["BackupSelection"]["Resources"], json!([MUSIC]));
    aws.backup_ok("DeleteBackupSelection", selection.clone());
    assert_eq!(aws.backup_error("GetBackupSelection", selection).message, "Cannot find Backup selection");
    aws.backup_ok("DeleteBackupPlan", named.clone());
    assert_eq!(aws.backup_error("GetBackupPlan", named).message, "Failed reading Backup plan with provided version");
    aws.advance_s(7 * DAY_S);
    assert_eq!(aws.jobs("Backup").len(), 1);
}

#[test]
fn rule_64_a_job_of_a_plan_is_forgotten_after_30_days_but_not_its_point() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let called = aws.backup_ok("StartBackupJob", backup_input(json!({})));
    aws.plan(&[rule("daily", json!({}))]);
    aws.advance_s(DAY_S);
    let scheduled = aws.jobs("Backup").pop().unwrap();
    aws.advance_s(32 * DAY_S);
    assert_eq!(aws.job("Backup", &called)["State"], "COMPLETED");
    assert_eq!(aws.backup_error("DescribeBackupJob", scheduled.clone()).message, "Cannot find Backup job");
    assert_eq!(aws.keys_of(&text(&scheduled["RecoveryPointArn"]), "old"), ["a"]);
}

#[test]
fn the_fault_of_a_request_spares_the_jobs_that_came_due_before_it() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    aws.plan(&[rule("daily", json!({}))]);
    aws.advance_s(DAY_S);
    let body = backup_input(json!({})).to_string();
    aws.service.answer_in_part(aws.now_us, &aws.caller, Some("AWSBackup.StartBackupJob"), body.as_bytes());
    aws.advance_s(60);
    assert_eq!(Vec::from_iter(aws.jobs("Backup").iter().map(|it| &it["State"])), ["COMPLETED", "FAILED"]);
}
