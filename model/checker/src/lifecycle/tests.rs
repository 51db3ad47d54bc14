//! Tests of the rules about backup retention and rate limits.

mod existence;
mod expiry;

use serde_json::{Value, json};

use crate::trace::Trace;
use crate::{Contract, history};

const ARN: &str = "arn:aws:dynamodb:us-east-1:1:table/music/backup/1";
const EXPIRY_MS: i64 = 35 * 86_400_000;

/// A call: its send time in milliseconds, its operation, its request, and the members of its `return` entry.
type Call = (i64, &'static str, Value, Value);

/// The ids of the retention and rate-limit clauses that these calls violate.
fn violated_clauses(all_clients_recorded: bool, calls: &[Call]) -> Vec<String> {
    let mut lines = vec![json!({"history": {"version": 1}})];
    for (id, (at_ms, op, input, mut returned)) in calls.iter().cloned().enumerate() {
        lines.push(json!({"call": {"id": id, "at_us": at_ms * 1_000, "op": op, "in": input}}));
        returned["id"] = id.into();
        returned["at_us"] = (at_ms * 1_000 + 500).into();
        lines.push(json!({ "return": returned }));
    }
    let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
    let contract = if all_clients_recorded { Contract::dynamodb_exclusive() } else { Contract::dynamodb() };
    let trace = Trace::new(&history::read(text.as_bytes()).unwrap(), &contract);
    // Contracts other than DynamoDB's have no such rules.
    assert!(super::judge(&trace, &Contract::snapshot()).is_empty());
    let violations = super::judge(&trace, &contract).into_iter();
    violations.flat_map(|violation| violation.clauses).collect()
}

fn listing_with_backup(at_ms: i64, kind: &str) -> Call {
    let mut backup = json!({"BackupArn": ARN, "BackupName": "b", "BackupType": kind, "BackupCreationDateTime": 0});
    if kind == "SYSTEM" {
        backup["BackupExpiryDateTime"] = json!(EXPIRY_MS / 1_000);
    }
    let returned = json!({"out": {"BackupSummaries": [backup]}});
    (at_ms, "ListBackups", json!({"BackupType": "ALL"}), returned)
}

fn failed(at_ms: i64, op: &'static str, error: &str) -> Call {
    let input = json!({"BackupArn": ARN, "BackupName": "b", "TargetTableName": "copy"});
    (at_ms, op, input, json!({ "error": error }))
}

fn not_found(at_ms: i64) -> Call {
    failed(at_ms, "DescribeBackup", "BackupNotFoundException")
}

fn throttled(at_ms: i64, op: &'static str) -> Call {
    failed(at_ms, op, "ThrottlingException")
}

#[test]
fn a_system_backup_lasts_35_days_and_no_longer() {
    let violations_with = |call| violated_clauses(true, &[listing_with_backup(0, "SYSTEM"), call]);
    assert_eq!(violations_with(not_found(EXPIRY_MS - 2_000)), ["SYSTEM-BACKUP-004"]);
    assert_eq!(violations_with(listing_with_backup(EXPIRY_MS + 2_000, "SYSTEM")), ["SYSTEM-BACKUP-006"]);
    assert!(violations_with(not_found(EXPIRY_MS - 500)).is_empty());
    assert!(violations_with(listing_with_backup(EXPIRY_MS + 500, "SYSTEM")).is_empty());
    assert!(violated_clauses(true, &[listing_with_backup(2 * EXPIRY_MS, "USER")]).is_empty());
}

#[test]
fn without_exclusive_access_only_an_overdue_backup_is_a_violation() {
    let calls = [listing_with_backup(0, "USER"), not_found(1), throttled(2, "ListBackups")];
    assert!(violated_clauses(false, &calls).is_empty());
    assert_eq!(violated_clauses(true, &calls), ["SURVIVAL-001", "RATE-004"]);
    assert!(
        violated_clauses(false, &[listing_with_backup(0, "SYSTEM"), listing_with_backup(EXPIRY_MS + 60_000, "SYSTEM")])
            .is_empty()
    );
    let next_day = listing_with_backup(EXPIRY_MS + 86_400_000, "SYSTEM");
    assert_eq!(violated_clauses(false, &[listing_with_backup(0, "SYSTEM"), next_day]), ["SYSTEM-BACKUP-006"]);
}

#[test]
fn only_a_complete_matching_listing_proves_that_a_backup_is_gone() {
    let violations_with = |input, output| {
        let listing = (1, "ListBackups", input, json!({ "out": output }));
        violated_clauses(true, &[listing_with_backup(0, "USER"), listing])
    };
    assert_eq!(violations_with(json!({"TableName": "music"}), json!({})), ["SURVIVAL-001"]);
    assert!(violations_with(json!({"TableName": "other"}), json!({})).is_empty());
    assert!(violations_with(json!({"BackupType": "SYSTEM"}), json!({})).is_empty());
    assert!(violations_with(json!({"TimeRangeLowerBound": 5}), json!({})).is_empty());
    assert!(violations_with(json!({}), json!({ "LastEvaluatedBackupArn": ARN })).is_empty());
}

#[test]
fn the_sixth_listing_in_a_second_may_be_throttled_and_the_fifth_may_not() {
    // Sends `count` listings that end with `returned`, then one at `at_ms` that is throttled. The limit is 5 per
    // second.
    let throttle_after = |count, returned: Value, at_ms| {
        let earlier = (0..count).map(|at_ms| (at_ms, "ListBackups", json!({}), returned.clone()));
        let calls: Vec<Call> = earlier.chain([throttled(at_ms, "ListBackups")]).collect();
        violated_clauses(true, &calls)
    };
    assert_eq!(throttle_after(4, json!({"out": {}}), 900), ["RATE-004"]);
    assert!(throttle_after(5, json!({"out": {}}), 900).is_empty());
    assert_eq!(throttle_after(5, json!({"out": {}}), 1_100), ["RATE-004"]);
    // Unanswered requests may arrive late.
    assert!(throttle_after(5, json!({"uncertain": "timeout"}), 60_000).is_empty());
}

#[test]
fn an_effect_of_a_throttled_call_is_a_violation_unless_a_failed_retry_explains_it() {
    let listing_with_restored_table = (9, "ListTables", json!({}), json!({"out": {"TableNames": ["copy"]}}));
    for (op, before, after) in [
        ("CreateBackup", not_found(0), listing_with_backup(9, "USER")),
        ("DeleteBackup", listing_with_backup(0, "USER"), not_found(9)),
        ("RestoreTableFromBackup", listing_with_backup(0, "USER"), listing_with_restored_table),
    ] {
        let reports_effect = |calls: &[Call]| violated_clauses(true, calls).contains(&"ERRORS-015".to_owned());
        let mut calls = vec![before, throttled(1, op), after];
        assert!(reports_effect(&calls), "{op}");
        calls.insert(2, failed(2, op, "InternalServerError"));
        assert!(!reports_effect(&calls), "{op}");
    }
}

const DAY_S: i64 = 86_400;

fn succeeded(at_s: i64, op: &'static str, input: Value, output: Value) -> Call {
    (at_s * 1_000, op, input, json!({ "out": output }))
}

fn key_schema(name: &str) -> Value {
    json!([{"AttributeName": name, "KeyType": "HASH"}])
}

fn create_table() -> Call {
    succeeded(0, "CreateTable", json!({"TableName": "music", "KeySchema": key_schema("pk")}), json!({}))
}

/// Enables recovery with this period, or disables it.
fn set_recovery(at_s: i64, days: Option<i64>) -> Call {
    let recovery = json!({"PointInTimeRecoveryEnabled": days.is_some(), "RecoveryPeriodInDays": days});
    let input = json!({"TableName": "music", "PointInTimeRecoverySpecification": recovery});
    succeeded(at_s, "UpdateContinuousBackups", input, json!({}))
}

fn window(at_s: i64, earliest_s: i64, latest_s: i64) -> Call {
    let window = json!({
        "PointInTimeRecoveryStatus": "ENABLED", "EarliestRestorableDateTime": earliest_s, "LatestRestorableDateTime": latest_s,
    });
    let output = json!({"ContinuousBackupsDescription": {"PointInTimeRecoveryDescription": window}});
    succeeded(at_s, "DescribeContinuousBackups", json!({"TableName": "music"}), output)
}

fn restore_to(at_s: i64, time_s: i64) -> Call {
    let input = json!({"SourceTableName": "music", "TargetTableName": "copy", "RestoreDateTime": time_s});
    succeeded(at_s, "RestoreTableToPointInTime", input, json!({}))
}

fn with_error((at_ms, op, input, _): Call, error: &str) -> Call {
    (at_ms, op, input, json!({ "error": error }))
}

/// The violated clauses, separated by spaces, when these calls follow the creation of the table and the enabling of
/// recovery for 35 days at second 1,000.
fn after_enabling(calls: &[Call]) -> String {
    let calls = [&[create_table(), set_recovery(1_000, Some(35))], calls].concat();
    violated_clauses(true, &calls).join(" ")
}

#[test]
fn the_window_follows_from_the_calls_and_not_from_the_description() {
    let now_s = 40 * DAY_S;
    for (earliest_s, lag_s, clause) in [
        (5 * DAY_S, 0, ""),
        (5 * DAY_S + 30, 600, ""),
        (22 * DAY_S, 300, "PITR-CFG-015"),
        (4 * DAY_S, 300, "PITR-CFG-015"),
        (5 * DAY_S, 30 * DAY_S, "PITR-CFG-014"),
        (5 * DAY_S, -300, "PITR-CFG-014"),
    ] {
        assert_eq!(after_enabling(&[window(now_s, earliest_s, now_s - lag_s)]), clause);
    }
}

#[test]
fn history_that_was_discarded_stays_lost() {
    let now_s = 20 * DAY_S;
    for (days, earliest_s) in [(Some(7), 13 * DAY_S), (None, now_s + 1)] {
        let clause_for = |shown_s| {
            let described = window(now_s + 400, shown_s, now_s + 100);
            after_enabling(&[set_recovery(now_s, days), set_recovery(now_s + 1, Some(35)), described])
        };
        assert_eq!(clause_for(earliest_s), "");
        assert_eq!(clause_for(1_000), "PITR-CFG-015");
    }
}

#[test]
fn a_restore_must_succeed_inside_the_window_and_fail_outside_it() {
    for (time_s, if_accepted, if_rejected) in [
        (900, "PITR-RESTORE-004", ""),
        (2_000, "", "PITR-RESTORE-004"),
        // After the latest restorable time, either is allowed.
        (8_900, "", ""),
        (9_100, "PITR-RESTORE-004", ""),
    ] {
        let restore = restore_to(9_000, time_s);
        assert_eq!(after_enabling(std::slice::from_ref(&restore)), if_accepted);
        assert_eq!(after_enabling(&[with_error(restore, "InvalidRestoreTimeException")]), if_rejected);
    }
}

#[test]
fn an_unanswered_call_makes_the_state_uncertain() {
    let (disable, accepted) = (set_recovery(2_000, None), restore_to(9_000, 1_500));
    let rejected = with_error(accepted.clone(), "PointInTimeRecoveryUnavailableException");
    let unanswered = with_error(disable.clone(), "InternalServerError");
    assert_eq!(after_enabling(std::slice::from_ref(&rejected)), "PITR-RESTORE-005");
    assert_eq!(after_enabling(&[disable.clone(), accepted.clone()]), "PITR-RESTORE-005");
    assert_eq!(after_enabling(&[disable, rejected.clone()]), "");
    assert_eq!(after_enabling(&[unanswered.clone(), accepted]), "");
    assert_eq!(after_enabling(&[unanswered, rejected]), "");
}

#[test]
fn a_table_is_found_until_it_is_deleted_and_its_name_is_taken() {
    let delete = succeeded(2_000, "DeleteTable", json!({"TableName": "music"}), json!({}));
    let back_up = |at_s| succeeded(at_s, "CreateBackup", json!({"TableName": "music"}), json!({}));
    assert_eq!(after_enabling(&[with_error(back_up(2_000), "TableNotFoundException")]), "BACKUP-CREATE-010");
    assert_eq!(after_enabling(&[delete.clone(), back_up(2_001)]), "");
    assert_eq!(after_enabling(&[delete, back_up(9_000)]), "BACKUP-CREATE-010");
    assert_eq!(after_enabling(&[restore_to(8_000, 2_000), restore_to(9_000, 2_000)]), "RESTORE-005");
}

#[test]
fn without_exclusive_access_another_client_may_have_changed_the_table() {
    let calls = [create_table(), set_recovery(1_000, None), restore_to(9_000, 500)];
    assert!(violated_clauses(false, &calls).is_empty());
    assert_eq!(violated_clauses(false, &[restore_to(9_000, 9_100)]), ["PITR-RESTORE-004"]);
}

#[test]
fn an_incremental_period_lasts_from_15_minutes_to_a_day() {
    for (length_s, clause) in [(899, "EXPORT-INCR-006"), (900, ""), (DAY_S, ""), (DAY_S + 1, "EXPORT-INCR-007")] {
        let period = json!({"ExportFromTime": 2_000, "ExportToTime": 2_000 + length_s});
        let input = json!({"TableArn": "arn:aws:dynamodb:r:1:table/music", "IncrementalExportSpecification": period});
        let export = succeeded(2 * DAY_S, "ExportTableToPointInTime", input, json!({}));
        assert_eq!(after_enabling(std::slice::from_ref(&export)), clause);
        let rejected = with_error(export, "InvalidExportTimeException");
        assert_eq!(after_enabling(&[rejected]).is_empty(), !clause.is_empty());
    }
}

#[test]
fn a_deleted_backup_is_gone_and_a_system_backup_cannot_be_deleted() {
    let delete = succeeded(1, "DeleteBackup", json!({ "BackupArn": ARN }), json!({}));
    let clauses = |kind, later: Call| violated_clauses(false, &[listing_with_backup(0, kind), delete.clone(), later]);
    let restore = succeeded(2, "RestoreTableFromBackup", json!({ "BackupArn": ARN }), json!({}));
    assert_eq!(clauses("USER", restore), ["BACKUP-DELETE-002"]);
    assert_eq!(clauses("USER", listing_with_backup(90_000, "USER")), ["BACKUP-DELETE-002"]);
    assert!(clauses("USER", listing_with_backup(2_000, "USER")).is_empty());
    assert!(clauses("USER", not_found(2_000)).is_empty());
    assert_eq!(clauses("SYSTEM", not_found(2_000)), ["BACKUP-DELETE-005"]);
}

#[test]
fn the_pages_of_a_listing_are_judged_together() {
    let other = json!({"BackupArn": "other", "BackupType": "USER"});
    let clauses = |last_page: Value| {
        let first = succeeded(
            1,
            "ListBackups",
            json!({}),
            json!({"BackupSummaries": [other], "LastEvaluatedBackupArn": "other"}),
        );
        let last = succeeded(
            2,
            "ListBackups",
            json!({"ExclusiveStartBackupArn": "other"}),
            json!({ "BackupSummaries": last_page }),
        );
        violated_clauses(true, &[listing_with_backup(0, "USER"), first, last]).join(" ")
    };
    let ours = json!({"BackupArn": ARN, "BackupType": "USER"});
    assert_eq!(clauses(json!([ours])), "");
    assert_eq!(clauses(json!([])), "SURVIVAL-001");
    assert_eq!(clauses(json!([other, ours])), "LIST-BACKUPS-018");
    assert_eq!(clauses(json!([ours, {"BackupArn": "third", "BackupType": "SYSTEM"}])), "LIST-BACKUPS-021");
}

#[test]
fn a_backup_keeps_its_creation_time() {
    let mut later = listing_with_backup(9_000, "USER");
    later.3["out"]["BackupSummaries"][0]["BackupCreationDateTime"] = json!(9);
    assert_eq!(violated_clauses(true, &[listing_with_backup(0, "USER"), later]), ["BACKUP-CREATE-004"]);
}

#[test]
fn a_restored_table_has_the_key_of_its_source() {
    for (key, clause) in [("pk", ""), ("id", "RESTORE-007")] {
        let mut restore = restore_to(9_000, 2_000);
        restore.3 = json!({"out": {"TableDescription": {"KeySchema": key_schema(key)}}});
        assert_eq!(after_enabling(&[restore]), clause);
    }
}
