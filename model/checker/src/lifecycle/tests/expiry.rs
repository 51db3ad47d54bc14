//! Tests of the expiry of a SYSTEM backup whose table had a shorter recovery period.

use serde_json::json;

use super::{ARN, Call, DAY_S, create_table, not_found, set_recovery, succeeded, violated_clauses};

/// Soon after the table's creation, before which any period was possible.
const DELETED_S: i64 = 300;

/// A listing at this age of the backup, in which it reports this lifetime.
fn listed(age_s: i64, lifetime_days: Option<i64>) -> Call {
    let backup = json!({
        "BackupArn": ARN, "BackupType": "SYSTEM", "BackupCreationDateTime": DELETED_S,
        "BackupExpiryDateTime": lifetime_days.map(|days| DELETED_S + days * DAY_S),
    });
    let input = json!({"BackupType": "SYSTEM"});
    succeeded(DELETED_S + age_s, "ListBackups", input, json!({"BackupSummaries": [backup]}))
}

fn gone(age_s: i64) -> Call {
    not_found((DELETED_S + age_s) * 1_000)
}

/// The violated clauses, separated by spaces, when these calls follow the deletion of a table with this period.
fn after_deletion(period_days: i64, calls: &[Call]) -> String {
    let before = [
        create_table(),
        set_recovery(100, Some(3)),
        set_recovery(200, Some(period_days)),
        succeeded(DELETED_S, "DeleteTable", json!({"TableName": "music"}), json!({})),
    ];
    violated_clauses(true, &[&before, calls].concat()).join(" ")
}

#[test]
fn a_backup_lasts_for_35_days_or_its_period_whichever_it_reports() {
    for days in [7, 35] {
        let listed = |age_s| listed(age_s, Some(days));
        let clauses = |later: &[Call]| after_deletion(7, &[&[listed(10)], later].concat());
        let lifetime_s = days * DAY_S;
        assert_eq!(clauses(&[listed(lifetime_s - 2), gone(lifetime_s + 2)]), "");
        assert_eq!(clauses(&[gone(lifetime_s - 2)]), "SYSTEM-BACKUP-005");
        assert_eq!(clauses(&[listed(lifetime_s + 2)]), "SYSTEM-BACKUP-006");
    }
}

#[test]
fn no_other_lifetime_becomes_lawful_by_being_reported() {
    // Three days were an earlier period of the table.
    for days in [0, 1, 3, 6, 8, 34, 36] {
        let calls = [listed(10, Some(days))];
        assert_eq!(after_deletion(7, &calls), "SYSTEM-BACKUP-005", "{days}");
        assert_eq!(after_deletion(35, &calls), "SYSTEM-BACKUP-004", "{days}");
    }
}

#[test]
fn every_reported_expiry_binds() {
    let calls = [listed(10, Some(7)), listed(20, Some(35)), gone(8 * DAY_S)];
    // The second clause is broken because the two listings differ.
    assert_eq!(after_deletion(7, &calls), "SYSTEM-BACKUP-005 LIST-BACKUPS-007");
}

#[test]
fn a_backup_that_reports_no_expiry_lasts_at_least_for_its_period() {
    let clauses = |period_days, later| after_deletion(period_days, &[listed(10, None), later]);
    assert_eq!(clauses(7, gone(6 * DAY_S)), "SYSTEM-BACKUP-005");
    assert_eq!(clauses(7, gone(8 * DAY_S)), "");
    assert_eq!(clauses(7, listed(34 * DAY_S, None)), "");
    assert_eq!(clauses(7, listed(36 * DAY_S, None)), "SYSTEM-BACKUP-006");
    assert_eq!(clauses(35, gone(8 * DAY_S)), "SYSTEM-BACKUP-004");
}
