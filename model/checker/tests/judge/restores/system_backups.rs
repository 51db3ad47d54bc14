//! Deleting a table with point-in-time recovery (PITR) must leave a SYSTEM backup that ListBackups shows.

use lookback_checker::Outcome::{self, Pass, Unknown, Violation};
use lookback_checker::history::{Entry, POLLING_CLIENT};
use lookback_checker::verdict::Witness;
use lookback_checker::{Contract, judge};
use serde_json::{Value, json};

use super::CallLog;

fn pitr_request(enabled: bool) -> Value {
    json!({"TableName": "t", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": enabled}})
}

fn backup_summary(kind: &str, table_id: &str) -> Value {
    json!({"BackupArn": table_id, "BackupType": kind, "TableName": "t", "TableId": table_id})
}

fn deleted_with_pitr() -> CallLog {
    let mut log = CallLog::new();
    log.set_pitr(true).delete_table();
    log
}

impl CallLog {
    /// Asserts the outcome without other clients. With them, a missing backup proves nothing: one may have disabled
    /// recovery.
    #[track_caller]
    fn assert_exclusive_outcome(&self, outcome: Outcome) {
        let verdict = self.0.judge("dynamodb-exclusive");
        assert_eq!(verdict.outcome(), outcome, "{verdict:#?}");
        self.assert_outcome(if outcome == Pass { Pass } else { Unknown });
    }

    fn set_pitr(&mut self, enabled: bool) -> &mut Self {
        self.call("UpdateContinuousBackups", pitr_request(enabled), json!({}))
    }

    fn delete_table(&mut self) -> &mut Self {
        self.call("DeleteTable", json!({"TableName": "t"}), json!({"TableDescription": {"TableId": "1"}}))
    }

    fn list_backups(&mut self, backups: &[Value]) -> &mut Self {
        self.call("ListBackups", json!({"BackupType": "ALL"}), json!({"BackupSummaries": backups}))
    }
}

#[test]
fn a_system_backup_that_is_never_listed_is_a_violation() {
    deleted_with_pitr().list_backups(&[]).assert_exclusive_outcome(Violation);
    deleted_with_pitr()
        .list_backups(&[backup_summary("USER", "1"), backup_summary("SYSTEM", "earlier")])
        .assert_exclusive_outcome(Violation);
    let status = json!({"PointInTimeRecoveryDescription": {"PointInTimeRecoveryStatus": "ENABLED"}});
    CallLog::new()
        .call("DescribeContinuousBackups", json!({"TableName": "t"}), json!({"ContinuousBackupsDescription": status}))
        .delete_table()
        .list_backups(&[])
        .assert_exclusive_outcome(Violation);
}

#[test]
fn a_system_backup_may_be_listed_late_or_without_a_table_id() {
    deleted_with_pitr().list_backups(&[]).list_backups(&[backup_summary("SYSTEM", "1")]).assert_exclusive_outcome(Pass);
    deleted_with_pitr().list_backups(&[json!({"BackupArn": "1", "TableName": "t"})]).assert_exclusive_outcome(Pass);
    deleted_with_pitr()
        .list_backups(&[])
        .call("DescribeTable", json!({"TableName": "t"}), json!({"Table": {"TableStatus": "DELETING"}}))
        .assert_exclusive_outcome(Pass);
}

#[test]
fn only_a_complete_listing_within_the_retention_period_proves_a_system_backup_missing() {
    let second_page = json!({"BackupType": "SYSTEM", "ExclusiveStartBackupArn": "x"});
    for input in [
        json!({}),
        json!({"BackupType": "SYSTEM", "TableName": "other"}),
        json!({"BackupType": "SYSTEM", "TimeRangeUpperBound": 1}),
        second_page.clone(),
    ] {
        deleted_with_pitr().call("ListBackups", input, json!({})).assert_exclusive_outcome(Pass);
    }
    let mut log = deleted_with_pitr();
    log.call("ListBackups", json!({"BackupType": "SYSTEM"}), json!({"LastEvaluatedBackupArn": "x"}))
        .assert_exclusive_outcome(Pass);
    log.call("ListBackups", second_page, json!({})).assert_exclusive_outcome(Violation);
    for (after_s, outcome) in [(59, Pass), (61, Violation), (36 * 86_400, Pass)] {
        let mut log = deleted_with_pitr();
        // Shift the time of the latest call, so that the next one comes `after_s` after the deletion, not 600 s.
        log.1 += (after_s - 600) * 1_000;
        log.list_backups(&[]).assert_exclusive_outcome(outcome);
    }
}

/// Deletes a table whose recovery period is a day.
fn deleted_with_short_period() -> CallLog {
    let mut request = pitr_request(true);
    request["PointInTimeRecoverySpecification"]["RecoveryPeriodInDays"] = json!(1);
    let mut log = CallLog::new();
    log.call("UpdateContinuousBackups", request, json!({})).delete_table();
    log
}

#[test]
fn a_listing_after_a_short_period_proves_no_system_backup_missing() {
    for (after_hours, outcome) in [(22, Violation), (25, Pass)] {
        let mut log = deleted_with_short_period();
        log.1 += after_hours * 3_600_000;
        log.list_backups(&[]).assert_exclusive_outcome(outcome);
    }
}

#[test]
fn a_system_backup_must_be_restorable_until_the_expiry_that_it_reports() {
    for (lifetime_days, after_hours, outcome) in [(1, 22, Violation), (1, 25, Pass), (35, 25, Violation)] {
        let mut log = deleted_with_short_period();
        let mut summary = backup_summary("SYSTEM", "1");
        let created_s = log.1 / 1_000;
        summary["BackupCreationDateTime"] = json!(created_s);
        summary["BackupExpiryDateTime"] = json!(created_s + lifetime_days * 86_400);
        log.list_backups(&[summary]);
        log.1 += after_hours * 3_600_000;
        log.rejected_restore("1", "BackupNotFoundException");
        log.assert_outcome(outcome);
    }
}

#[test]
fn no_system_backup_is_due_if_pitr_may_have_been_off() {
    CallLog::new().delete_table().list_backups(&[]).assert_exclusive_outcome(Pass);
    CallLog::new().set_pitr(true).set_pitr(false).delete_table().list_backups(&[]).assert_exclusive_outcome(Pass);
    deleted_with_pitr().set_pitr(false).list_backups(&[]).assert_exclusive_outcome(Pass);
    let mut unanswered = deleted_with_pitr();
    unanswered.0.timed_out(1, 2, "UpdateContinuousBackups", pitr_request(false));
    unanswered.list_backups(&[]).assert_exclusive_outcome(Pass);
    let mut recreated = CallLog::new();
    recreated.set_pitr(true);
    recreated.0.table("t", recreated.1 + 2, &[]);
    recreated.delete_table().list_backups(&[]).assert_exclusive_outcome(Pass);
}

#[test]
fn a_missing_system_backup_is_shown_with_the_poller_and_one_move_of_the_clock() {
    let mut log = deleted_with_pitr();
    for _ in 0..16 {
        log.1 += 1_000;
        let moved = json!({"at_us": log.1 * 1_000, "moved_us": 500_000});
        log.0.line(log.1, json!({"clock": moved}));
    }
    log.1 += 1_000;
    let mut history = log.list_backups(&[]).0.history();
    for entry in &mut history.entries {
        if let Entry::Call(call) = entry
            && call.op == "ListBackups"
        {
            call.client = POLLING_CLIENT;
        }
    }
    let verdict = judge(&history, &Contract::dynamodb_exclusive(), &Default::default());
    let violation = &verdict.violations[0];
    assert_eq!(violation.rule.title(), "control-plane");
    let Witness { facts, context, .. } = &violation.witness;
    assert_eq!(facts[2].lane, "the poller");
    assert_eq!(context.len(), 1);
    assert!(context[0].words.ends_with("moved by 8 s in all"));
}
