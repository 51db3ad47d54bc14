//! One backup has one content, that content was written before it was read, and the verdict says how much was decided.

use lookback_checker::Outcome;
use lookback_checker::conclusion::Conclusion;
use serde_json::{Value, json};

use crate::script::{Script, item, us};

/// Creates a backup whose ARN is its time.
fn create_backup(script: &mut Script, at_ms: i64) -> u64 {
    let details = json!({"BackupArn": at_ms.to_string(), "BackupCreationDateTime": at_ms / 1_000});
    let output = json!({ "BackupDetails": details });
    script.call(at_ms, at_ms + 1, "CreateBackup", json!({"TableName": "t"}), output)
}

/// Restores the backup of `backup_ms`, and scans the new table if `items` are given.
fn restore(script: &mut Script, backup_ms: i64, at_ms: i64, items: Option<&[Value]>) {
    let table = format!("copy-{at_ms}");
    let input = json!({"BackupArn": backup_ms.to_string(), "TargetTableName": table});
    script.call(at_ms, at_ms + 1, "RestoreTableFromBackup", input, json!({}));
    if let Some(items) = items {
        let input = json!({"TableName": table, "ConsistentRead": true});
        script.call(at_ms + 2, at_ms + 3, "Scan", input, json!({ "Items": items }));
    }
}

fn record(script: &mut Script, call: u64, items: &[Value]) {
    let members = json!({"anchor_us": us(100_000), "call": call});
    script.artefact(200_000, "on-demand-backup", items, members);
}

#[test]
fn two_restores_of_one_backup_may_not_differ_even_inside_the_permitted_interval() {
    for recorded_count in 0..=2 {
        for second in [vec![item("a", 1)], vec![item("a", 2)], vec![]] {
            let mut script = Script::new();
            script.put(90_000, 90_010, "a", 1);
            script.put(100_000, 100_010, "a", 2);
            let call = create_backup(&mut script, 100_000);
            for (number, items) in (0..).zip([&[item("a", 1)], &second[..]]) {
                match number < recorded_count {
                    true => record(&mut script, call, items),
                    false => restore(&mut script, 100_000, 300_000 + 10 * number, Some(items)),
                }
            }
            let violations = script.judge("dynamodb").violations;
            let clauses: Vec<&str> = violations.iter().map(|it| &*it.clauses[0]).collect();
            let expected = (second != [item("a", 1)]).then_some("BACKUP-CREATE-017");
            assert_eq!(clauses, expected.as_slice());
        }
    }
}

#[test]
fn a_restored_table_cannot_show_a_write_that_was_sent_after_it_was_read() {
    for (restore_ms, outcome) in [(105_000, Outcome::Violation), (135_000, Outcome::Pass)] {
        let mut script = Script::new();
        create_backup(&mut script, 100_000);
        script.put(130_000, 130_010, "a", 1);
        restore(&mut script, 100_000, restore_ms, Some(&[item("a", 1)]));
        assert_eq!(script.judge("dynamodb").outcome(), outcome);
    }
}

#[test]
fn each_restore_must_be_read() {
    let outcome_with_restores_of = |backups_ms: &[i64]| {
        let mut script = Script::new();
        let call = create_backup(&mut script, 100_000);
        record(&mut script, call, &[]);
        create_backup(&mut script, 400_000);
        for (number, backup_ms) in (0..).zip(backups_ms) {
            restore(&mut script, *backup_ms, 600_000 + 10 * number, None);
        }
        script.judge("dynamodb").outcome()
    };
    assert_eq!(outcome_with_restores_of(&[100_000]), Outcome::Pass);
    assert_eq!(outcome_with_restores_of(&[400_000]), Outcome::Unknown);
    assert_eq!(outcome_with_restores_of(&[100_000, 100_000]), Outcome::Unknown);
}

#[test]
fn a_backup_of_which_nothing_was_decided_is_unknown() {
    let mut script = Script::new();
    script.put(90_000, 90_010, "recent", 1);
    script.backup(100_000, &[]);
    let verdict = script.judge("dynamodb");
    assert_eq!(Conclusion::of(&verdict).outcome(), Outcome::Unknown);
    assert!(verdict.readings.values().all(|it| !it.must_hold_item));
}

#[test]
fn items_are_counted_by_what_the_writes_decide() {
    let mut script = Script::new();
    for key in ["old", "other", "rewritten", "deleted", "just deleted"] {
        script.put(1_000, 1_010, key, 1);
    }
    script.delete(2_000, 2_010, "deleted");
    script.put(90_000, 90_010, "rewritten", 2);
    script.delete(90_000, 90_010, "just deleted");
    script.backup(100_000, &["old", "other", "rewritten"].map(|key| item(key, 1)));
    let verdict = script.judge("dynamodb");
    let it = verdict.decided;
    assert_eq!([it.one_value, it.present, it.absent, it.open], [2, 1, 1, 1]);
    let nonempty = verdict.readings.values().filter(|it| it.must_hold_item);
    assert_eq!(nonempty.count(), 1);
    assert_eq!(Conclusion::of(&verdict).outcome(), Outcome::Pass);
}

#[test]
fn a_long_key_is_shortened_to_its_two_ends() {
    let mut script = Script::new();
    script.put(1_000, 1_010, &format!("first{}last", "é".repeat(1_000)), 1);
    script.backup(100_000, &[]);
    let summary = &script.violations("dynamodb")[0];
    assert!(summary.chars().count() < 400, "{summary}");
    assert!(summary.contains("firsté") && summary.contains("élast"), "{summary}");
}

#[test]
fn a_restore_to_the_start_of_the_window_may_hold_the_items_of_the_enabling() {
    for (enabled_ms, remark_count) in [(10_800, 0), (5_000, 1)] {
        let mut script = Script::new();
        script.put(10_400, 10_410, "a", 1);
        let input = json!({"TableName": "t", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": true}});
        script.call(enabled_ms, enabled_ms + 1, "UpdateContinuousBackups", input, json!({}));
        script.artefact(20_000, "point-in-time-restore", &[item("a", 1)], json!({"anchor_us": us(10_000)}));
        let verdict = script.judge("dynamodb");
        assert!(verdict.is_pass());
        assert_eq!(verdict.remarks.len(), remark_count);
    }
}
