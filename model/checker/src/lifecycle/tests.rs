//! Tests of the rules about backup retention and rate limits.

use serde_json::{Value, json};

use crate::trace::Trace;
use crate::{Contract, history};

const ARN: &str = "arn:aws:dynamodb:us-east-1:1:table/music/backup/1";
const EXPIRY_MS: i64 = 35 * 86_400_000;

/// A call: its send time in milliseconds, its operation, its request, and the members of its `return` entry.
type Call = (i64, &'static str, Value, Value);

/// The ids of the retention and rate-limit requirements that these calls violate.
fn violated_clauses(all_clients_recorded: bool, calls: &[Call]) -> Vec<String> {
    let mut lines = vec![json!({"history": {"version": 1}})];
    for (id, (at_ms, op, input, mut returned)) in calls.iter().cloned().enumerate() {
        lines.push(json!({"call": {"id": id, "at_us": at_ms * 1_000, "op": op, "in": input}}));
        returned["id"] = id.into();
        returned["at_us"] = (at_ms * 1_000 + 500).into();
        lines.push(json!({ "return": returned }));
    }
    let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
    let contract = if all_clients_recorded {
        Contract::dynamodb_exclusive()
    } else {
        Contract::dynamodb()
    };
    let trace = Trace::new(&history::read(text.as_bytes()).unwrap(), &contract);
    // Contracts other than DynamoDB's have no such rules.
    assert!(super::judge(&trace, &Contract::snapshot()).is_empty());
    let violations = super::judge(&trace, &contract).into_iter();
    violations.flat_map(|violation| violation.clauses).collect()
}

fn listing_with_backup(at_ms: i64, kind: &str) -> Call {
    let backup = json!({"BackupArn": ARN, "BackupName": "b", "BackupType": kind, "BackupCreationDateTime": 0});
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
    assert_eq!(
        violations_with(not_found(EXPIRY_MS - 2_000)),
        ["SYSTEM-BACKUP-004"]
    );
    assert_eq!(
        violations_with(listing_with_backup(EXPIRY_MS + 2_000, "SYSTEM")),
        ["SYSTEM-BACKUP-006"]
    );
    assert!(violations_with(not_found(EXPIRY_MS - 500)).is_empty());
    assert!(violations_with(listing_with_backup(EXPIRY_MS + 500, "SYSTEM")).is_empty());
    assert!(violated_clauses(true, &[listing_with_backup(2 * EXPIRY_MS, "USER")]).is_empty());
}

#[test]
fn without_exclusive_access_only_an_overdue_backup_is_a_violation() {
    let calls = [
        listing_with_backup(0, "USER"),
        not_found(1),
        throttled(2, "ListBackups"),
    ];
    assert!(violated_clauses(false, &calls).is_empty());
    assert_eq!(violated_clauses(true, &calls), ["SURVIVAL-001", "RATE-004"]);
    assert!(
        violated_clauses(
            false,
            &[
                listing_with_backup(0, "SYSTEM"),
                listing_with_backup(EXPIRY_MS + 60_000, "SYSTEM")
            ]
        )
        .is_empty()
    );
    let next_day = listing_with_backup(EXPIRY_MS + 86_400_000, "SYSTEM");
    assert_eq!(
        violated_clauses(false, &[listing_with_backup(0, "SYSTEM"), next_day]),
        ["SYSTEM-BACKUP-006"]
    );
}

#[test]
fn only_a_complete_matching_listing_proves_that_a_backup_is_gone() {
    let violations_with = |input, output| {
        let listing = (1, "ListBackups", input, json!({ "out": output }));
        violated_clauses(true, &[listing_with_backup(0, "USER"), listing])
    };
    assert_eq!(
        violations_with(json!({"TableName": "music"}), json!({})),
        ["SURVIVAL-001"]
    );
    assert!(violations_with(json!({"TableName": "other"}), json!({})).is_empty());
    assert!(violations_with(json!({"BackupType": "SYSTEM"}), json!({})).is_empty());
    assert!(violations_with(json!({"TimeRangeLowerBound": 5}), json!({})).is_empty());
    assert!(violations_with(json!({}), json!({ "LastEvaluatedBackupArn": ARN })).is_empty());
}

#[test]
fn the_sixth_listing_in_a_second_may_be_throttled_and_the_fifth_may_not() {
    // Sends `count` listings that end with `returned`, then one at `at_ms` that is throttled. The limit is 5 per second.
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
    let listing_with_restored_table = (
        9,
        "ListTables",
        json!({}),
        json!({"out": {"TableNames": ["copy"]}}),
    );
    for (op, before, after) in [
        ("CreateBackup", not_found(0), listing_with_backup(9, "USER")),
        ("DeleteBackup", listing_with_backup(0, "USER"), not_found(9)),
        (
            "RestoreTableFromBackup",
            listing_with_backup(0, "USER"),
            listing_with_restored_table,
        ),
    ] {
        let reports_effect =
            |calls: &[Call]| violated_clauses(true, calls).contains(&"ERRORS-015".to_owned());
        let mut calls = vec![before, throttled(1, op), after];
        assert!(reports_effect(&calls), "{op}");
        calls.insert(2, failed(2, op, "InternalServerError"));
        assert!(!reports_effect(&calls), "{op}");
    }
}
