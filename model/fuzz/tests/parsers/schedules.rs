//! Fuzzes the schedules of backup plans. An input is an expression, and a time zone on a second line.

use lookback_protocol::time::DAY_US;
use lookback_reference::{Caller, Service};
use serde_json::json;

/// Just before daylight saving begins in Europe: 30 March 2024.
const START_US: i64 = 19_812 * DAY_US;

/// A schedule is rejected as invalid, or its firings can be found.
pub fn check(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    let (expression, zone) = text.split_once('\n').unwrap_or((&text, ""));
    let (mut service, caller) = (Service::default(), Caller::new("111122223333", "us-east-1"));
    let rule = json!({"RuleName": "r", "TargetBackupVaultName": "main", "ScheduleExpression": expression, "ScheduleExpressionTimezone": zone});
    for (days, operation, body) in [
        (0, "CreateBackupVault", json!({"BackupVaultName": "main"})),
        (0, "CreateBackupPlan", json!({"BackupPlan": {"BackupPlanName": "p", "Rules": [rule]}})),
        (3, "ListBackupPlans", json!({})),
    ] {
        let target = format!("AWSBackup.{operation}");
        let answer = service.answer(START_US + days * DAY_US, &caller, Some(&target), body.to_string().as_bytes());
        let output = String::from_utf8(answer.body).unwrap();
        assert!(answer.status == 200 || output.contains("InvalidParameterValueException"), "{output}");
    }
}
