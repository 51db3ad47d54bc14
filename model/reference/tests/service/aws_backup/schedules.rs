//! When the rules of plans fire. The clock starts on Tuesday, 14 November 2023, at 22:13 UTC.

use super::*;

/// The first three firings after `start`, in UTC.
fn firings(expression: &str, zone: &str, start: &str) -> String {
    let mut aws = TestService::with_fixed_delays().with_vault();
    aws.now_us = format!("{start}T00:00:00Z").parse::<jiff::Timestamp>().unwrap().as_microsecond();
    aws.plan(&[rule("r", json!({"ScheduleExpression": expression, "ScheduleExpressionTimezone": zone}))]);
    aws.advance_s(100 * DAY_S);
    let points = aws.backup_ok("ListRecoveryPointsByBackupVault", json!({"BackupVaultName": "main"}));
    let mut seconds = Vec::from_iter(
        points["RecoveryPoints"].as_array().unwrap().iter().map(|it| it["CreationDate"].as_f64().unwrap() as i64),
    );
    seconds.sort_unstable();
    let shown =
        seconds.iter().take(3).map(|it| jiff::Timestamp::from_second(*it).unwrap().strftime("%m-%d %H:%M").to_string());
    Vec::from_iter(shown).join(", ")
}

#[test]
fn rule_47_each_form_of_an_expression_fires_at_its_times() {
    for (fields, expected) in [
        ("0 5 ? * * *", "01-01 05:00, 01-02 05:00, 01-03 05:00"),
        ("30 5/12 * * ? *", "01-01 05:30, 01-01 17:30, 01-02 05:30"),
        ("0 */8 ? * * *", "01-01 08:00, 01-01 16:00, 01-02 00:00"),
        ("0 2 ? * 1 *", "01-07 02:00, 01-14 02:00, 01-21 02:00"),
        ("0 2 ? * 7 *", "01-06 02:00, 01-13 02:00, 01-20 02:00"),
        ("0 2 ? * FRI-MON *", "01-01 02:00, 01-05 02:00, 01-06 02:00"),
        ("0 2 ? * sat,SUN *", "01-06 02:00, 01-07 02:00, 01-13 02:00"),
        ("0 2 ? * 3#2 *", "01-09 02:00, 02-13 02:00, 03-12 02:00"),
        ("0 2 ? * 6L *", "01-26 02:00, 02-23 02:00, 03-29 02:00"),
        ("0 2 ? * L *", "01-06 02:00, 01-13 02:00, 01-20 02:00"),
        ("0 2 L * ? *", "01-31 02:00, 02-29 02:00, 03-31 02:00"),
        ("0 2 3W * ? *", "01-03 02:00, 02-02 02:00, 03-04 02:00"),
        ("0 2 1 FEB,3 ? 2024-2025", "02-01 02:00, 03-01 02:00"),
        ("0 23-1 2 * ? *", "01-02 00:00, 01-02 01:00, 01-02 23:00"),
        ("0 2 1 nov-FEB ? *", "01-01 02:00, 02-01 02:00"),
        ("0 2 30 2 ? *", ""),
        ("0 2 * * ? 2023", ""),
    ] {
        assert_eq!(firings(&format!("cron({fields})"), "Etc/UTC", "2024-01-01"), expected, "{fields}");
    }
}

#[test]
fn rule_47_a_time_that_daylight_saving_skips_or_repeats_fires_once() {
    let berlin = |start| firings("cron(30 2 * * ? *)", "Europe/Berlin", start);
    assert_eq!(berlin("2024-03-30"), "03-30 01:30, 03-31 01:30, 04-01 00:30");
    assert_eq!(berlin("2024-10-26"), "10-26 00:30, 10-27 00:30, 10-28 01:30");
}

#[test]
fn rule_61_a_bad_rule_is_rejected() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let expressions = [
        "0 5 * * ? *",
        "rate(1 day)",
        "cron(0 5 * * ?)",
        "cron(0 5 * * * *)",
        "cron(0 5 ? * ? *)",
        "cron(0 24 * * ? *)",
        "cron(0 5 ? * 0 *)",
        "cron(0 5 ? * 8 *)",
        "cron(0 5 ? * * 24)",
        "cron(0 5 ? * 2#1,3#2 *)",
        "cron(0 5 ? * +MON *)",
        "cron(0/30 * * * ? *)",
        "cron(* 5 * * ? *)",
        "cron(0 5 ? * é *)",
    ];
    let others = [
        json!({"ScheduleExpressionTimezone": "Mars/Olympus"}),
        json!({"StartWindowMinutes": 59}),
        json!({"RuleName": "with space"}),
        json!({"Lifecycle": {"MoveToColdStorageAfterDays": 30, "DeleteAfterDays": 35}}),
        json!({"CopyActions": [{"DestinationBackupVaultArn": "safe"}]}),
    ];
    for more in expressions.map(|it| json!({"ScheduleExpression": it})).into_iter().chain(others) {
        let error = aws.backup_error("CreateBackupPlan", plan_input(&[rule("r", more.clone())]));
        assert_eq!(error.code, INVALID_VALUE, "{more}");
    }
    let unix = rule("r", json!({"ScheduleExpression": "cron(0 5 ? * 0 *)"}));
    let message = aws.backup_error("CreateBackupPlan", plan_input(&[unix])).message;
    assert!(message.ends_with("the day of the week 0 is not understood; give 1 (SUN) to 7 (SAT)"), "{message}");
    let elsewhere = rule("r", json!({"TargetBackupVaultName": "missing"}));
    assert_eq!(
        aws.backup_error("CreateBackupPlan", plan_input(&[elsewhere])),
        error_response(INVALID_VALUE, "A Backup vault does not exist")
    );
    assert_eq!(aws.pages("ListBackupPlans", json!({}), "BackupPlanId"), [[""; 0]]);
}

/// The example of the guide: an hourly rule is silent for the eight hours in which the other may start.
#[test]
fn rule_47_of_overlapping_rules_the_longer_retention_takes_the_backup() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let hourly = json!({"ScheduleExpression": "cron(0 * * * ? *)", "StartWindowMinutes": 60, "Lifecycle": {"DeleteAfterDays": 1}});
    let twice = json!({"ScheduleExpression": "cron(0 0/12 * * ? *)", "Lifecycle": {"DeleteAfterDays": 7}});
    aws.plan(&[rule("hourly", hourly), rule("twice", twice)]);
    aws.advance_s(DAY_S);
    let jobs = aws.jobs("Backup");
    let count = |name: &str| jobs.iter().filter(|it| it["CreatedBy"]["BackupRuleName"] == name).count();
    assert_eq!((count("hourly"), count("twice")), (8, 2));
    assert!(aws.service.aws_backup_remarks()[0].contains("overlapped that of twice"));
}

#[test]
fn a_step_of_the_clock_has_a_limit_of_jobs() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    (0..99).for_each(|number| aws.create_table(&format!("more-{number}")));
    let plan = aws.backup_ok("CreateBackupPlan", plan_input(&[rule("daily", json!({}))]));
    aws.backup_ok("CreateBackupSelection", selection_input(&plan, json!({"Resources": ["*"]})));
    let (now_us, day_us) = (aws.now_us, DAY_S * 1_000_000);
    assert_eq!(aws.service.check_step(now_us, now_us + 5_000 * day_us), Ok(()));
    let error = aws.service.check_step(now_us, now_us + 5_001 * day_us).unwrap_err();
    assert!(error.contains("shorter steps, or delete the plan nightly"), "{error}");
}

#[test]
fn rules_66_67_a_continuous_rule_and_a_completion_window_have_bounds() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let continuous = |lifecycle| json!({"EnableContinuousBackup": true, "Lifecycle": lifecycle});
    let windows = |start, end| json!({"StartWindowMinutes": start, "CompletionWindowMinutes": end});
    let rows = [
        (continuous(json!({"DeleteAfterDays": 35})), true),
        (continuous(json!({"DeleteAfterDays": 36})), false),
        (continuous(json!({"DeleteAfterDays": -1})), false),
        (continuous(json!({"MoveToColdStorageAfterDays": 1})), false),
        (continuous(Value::Null), false),
        (windows(60, 120), true),
        (windows(60, 119), false),
        (windows(480, 120), false),
    ];
    let accepted =
        rows.clone().map(|(more, _)| aws.call_backup("CreateBackupPlan", plan_input(&[rule("r", more)])).is_ok());
    assert_eq!(accepted, rows.map(|it| it.1));
    assert!(aws.has_remarked("only snapshots"));
}
