//! Tests of the rules that count exports, imports and SYSTEM backups, and that follow tables in listings.

use serde_json::{Value, json};

use super::{Call, DAY_S, after_enabling, create_table, set_recovery, succeeded, violated_clauses};

fn delete_table(at_s: i64) -> Call {
    succeeded(at_s, "DeleteTable", json!({"TableName": "music"}), json!({}))
}

fn unanswered((at_ms, op, input, _): Call) -> Call {
    (at_ms, op, input, json!({"uncertain": "timeout"}))
}

#[test]
fn a_repeated_token_starts_nothing_new_for_eight_hours() {
    let export = |at_s, token: &str, arn: &str| {
        let input = json!({"TableArn": "music", "S3Bucket": "files", "ClientToken": token});
        let output = json!({"ExportDescription": {"ExportArn": arn}});
        succeeded(at_s, "ExportTableToPointInTime", input, output)
    };
    let then = |second| after_enabling(&[export(DAY_S, "x", "1"), second]);
    assert_eq!(then(export(DAY_S + 60, "x", "2")), "EXPORT-API-001");
    assert_eq!(then(export(DAY_S + 60, "x", "1")), "");
    assert_eq!(then(export(DAY_S + 60, "y", "2")), "");
    assert_eq!(then(export(DAY_S + 8 * 3_600, "x", "2")), "");
    // The hours may have begun with an attempt whose response was lost.
    let lost = unanswered(export(DAY_S - 8 * 3_600 + 30, "x", "1"));
    let calls = [lost, export(DAY_S, "x", "1"), export(DAY_S + 60, "x", "2")];
    assert_eq!(after_enabling(&calls), "");

    let import = |at_s, arn: &str| {
        let output = json!({"ImportTableDescription": {"ImportArn": arn}});
        succeeded(at_s, "ImportTable", json!({"ClientToken": "x"}), output)
    };
    let then = |second| violated_clauses(true, &[import(0, "1"), second]);
    assert_eq!(then(import(60, "2")), ["IMPORT-037"]);
    assert_eq!(then(import(60, "1")), [""; 0]);
}

#[test]
fn each_deletion_leaves_one_system_backup() {
    let listing = |count: i64| {
        let backup = |number: i64| {
            json!({
                "BackupArn": format!("backup/{number}"), "BackupType": "SYSTEM", "TableName": "music",
                "BackupCreationDateTime": DAY_S + 20 * number,
            })
        };
        let output = json!({"BackupSummaries": Vec::from_iter((0..count).map(backup))});
        let input = json!({"BackupType": "SYSTEM"});
        succeeded(2 * DAY_S, "ListBackups", input, output)
    };
    let once = |count| after_enabling(&[delete_table(DAY_S), listing(count)]);
    assert_eq!([once(1), once(2)], ["", "SYSTEM-BACKUP-001"]);
    let twice = |count| {
        let (_, op, input, output) = create_table();
        after_enabling(&[
            delete_table(DAY_S),
            ((DAY_S + 10) * 1_000, op, input, output),
            set_recovery(DAY_S + 15, Some(35)),
            delete_table(DAY_S + 20),
            listing(count),
        ])
    };
    assert_eq!([twice(2), twice(3)], ["", "SYSTEM-BACKUP-001"]);
}

#[test]
fn a_complete_listing_shows_exactly_the_settled_tables() {
    let page = |at_s, input: Value, output: Value| succeeded(at_s, "ListTables", input, output);
    let list = |at_s, names: &[&str]| page(at_s, json!({}), json!({"TableNames": names}));
    let after_creation = |calls: &[Call]| {
        let calls = [&[create_table()], calls].concat();
        assert_eq!(violated_clauses(false, &calls), [""; 0]);
        violated_clauses(true, &calls).join(" ")
    };
    assert_eq!(after_creation(&[list(DAY_S, &[])]), "TABLE-017");
    assert_eq!(after_creation(&[list(DAY_S, &["music", "older"])]), "");
    assert_eq!(after_creation(&[list(60, &[])]), "");
    let deleted = |call| after_creation(&[delete_table(DAY_S), call]);
    assert_eq!(deleted(list(2 * DAY_S, &["music"])), "TABLE-017");
    assert_eq!(deleted(list(DAY_S + 60, &["music"])), "");
    assert_eq!(deleted(list(2 * DAY_S, &[])), "");
    let lost = unanswered(delete_table(DAY_S));
    assert_eq!(after_creation(&[lost, list(2 * DAY_S, &[])]), "");

    let first = page(DAY_S, json!({}), json!({"LastEvaluatedTableName": "a"}));
    let last = page(DAY_S + 9, json!({"ExclusiveStartTableName": "a"}), json!({}));
    assert_eq!(after_creation(std::slice::from_ref(&first)), "");
    assert_eq!(after_creation(&[first.clone(), last.clone()]), "TABLE-017");
    assert_eq!(after_creation(&[first, delete_table(DAY_S + 5), last]), "");
}
