//! Expectations excuse known violations, and nothing else.

use std::collections::BTreeSet;

use lookback_checker::{Contract, history};
use lookback_gate::causes::{Gate, GateOptions};
use lookback_workload::{Listed, Recorded, Report};
use serde_json::{Value, json};

const BACKUP: &str = "on-demand-backup";
const RESTORE: &str = "point-in-time-restore";
pub const STEPS: u64 = 10_000;

/// A run that puts the items `a` and `b`. Much later it reads the keys `live` from the table, and these keys from
/// artefacts.
fn run(live: &str, artefacts: &[(&str, &str)]) -> Report {
    let item = |key: char| json!({ "pk": { "S": key } });
    let items = |keys: &str| Value::from_iter(keys.chars().map(item));
    let mut lines = vec![
        json!({ "history": { "version": 1 } }),
        json!({ "table": { "name": "music", "at_us": 0, "key_schema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
            "attribute_definitions": [{ "AttributeName": "pk", "AttributeType": "S" }] } }),
    ];
    for (id, op, member, value, out) in [
        (10, "PutItem", "Item", item('a'), json!({})),
        (20, "PutItem", "Item", item('b'), json!({})),
        (90_000_000, "Scan", "ConsistentRead", json!(true), json!({ "Items": items(live) })),
    ] {
        lines.push(
            json!({ "call": { "id": id, "at_us": id, "op": op, "in": { "TableName": "music", member: value } } }),
        );
        lines.push(json!({ "return": { "id": id, "at_us": id + 1, "out": out } }));
    }
    for (id, (kind, keys)) in (1..).zip(artefacts) {
        lines.push(json!({ "artefact": { "id": id, "kind": kind, "table": "music", "anchor_us": 99_000_000, "items": items(keys) } }));
    }
    lines.push(json!({ "end": { "at_us": 99_000_001 } }));
    let text = String::from_iter(lines.iter().map(|line| format!("{line}\n")));
    let recorded = Recorded {
        history: history::read(text.as_bytes()).unwrap(),
        notes: Default::default(),
        lost: Vec::new(),
        interrupted: false,
    };
    let mut report = Report::judge(recorded, &Contract::dynamodb(), STEPS);
    report.judge_remaining_paths(STEPS);
    report
}

pub fn status(report: Report, expected: &BTreeSet<String>) -> u8 {
    let listed = Listed { causes: expected.clone(), is_outdated: false };
    status_beside(report, &listed)
}

fn status_beside(mut report: Report, listed: &Listed) -> u8 {
    let options = GateOptions { command: "soak", expectations: None, update_expectations: false, junit: None };
    report.compare(Some(listed), &mut Gate::open(options).unwrap());
    report.conclusion().status()
}

#[test]
fn known_wrong_items_hide_no_duplicate_and_no_other_path() {
    let known = run("ab", &[(RESTORE, "a")]).causes();
    assert_eq!(Vec::from_iter(&known), ["point-in-time-restore: wrong items"]);
    for (restore, backup, expected) in [("b", "ab", 0), ("ac", "ab", 0), ("aa", "ab", 1), ("a", "a", 1)] {
        let report = run("ab", &[(RESTORE, restore), (BACKUP, backup)]);
        assert_eq!(status(report, &known), expected, "{restore} {backup}");
    }
}

#[test]
fn a_known_violation_hides_none_that_the_checker_only_counts() {
    let known = run("ab", &[(RESTORE, "aab")]).causes();
    let report = run("ab", &[(RESTORE, "aab"), (BACKUP, "abb")]);
    assert_eq!(status(report, &known), 1);
}

#[test]
fn a_copy_is_not_blamed_for_duplicates_if_the_live_table_has_some() {
    for copy in ["aab", "abb"] {
        let causes = run("abb", &[(RESTORE, copy)]).causes();
        assert_eq!(Vec::from_iter(&causes), ["live table: duplicate items"]);
    }
}

#[test]
fn what_was_not_judged_never_passes() {
    let known_run = || run("ab", &[(RESTORE, "a")]);
    let (mut incomplete, mut lacking) = (known_run(), known_run());
    incomplete.recorded.notes.oddities.insert("a time-out".to_owned(), 1);
    assert_eq!(status(incomplete, &known_run().causes()), 3);
    lacking.recorded.notes.lacks.insert("CreateBackup".to_owned());
    assert_eq!(status(lacking, &known_run().causes()), 1);
    let wrong_table = || run("a", &[(BACKUP, "a")]);
    assert_eq!(status(wrong_table(), &wrong_table().causes()), 3);
}

#[test]
fn a_known_failure_hides_none_with_the_same_message() {
    let failing = |causes: &[&str]| {
        let mut report = run("ab", &[(BACKUP, "ab")]);
        let (notes, message) = (&mut report.recorded.notes, "a listed file does not exist");
        notes.contradictions.insert(message.to_owned(), 2);
        notes.causes.insert(message.to_owned(), causes.iter().map(|it| it.to_string()).collect());
        report
    };
    let (known, new) = ("export as ION: no summary", "export as ION: no data file");
    let expected = failing(&[known]).causes();
    assert_eq!(status(failing(&[known]), &expected), 0);
    assert_eq!(status(failing(&[known, new]), &expected), 1);
}

#[test]
fn what_the_file_of_another_release_does_not_list_is_not_judged() {
    let listed = Listed { causes: run("ab", &[(RESTORE, "a")]).causes(), is_outdated: true };
    for (backup, expected) in [("ab", 0), ("a", 3)] {
        let report = run("ab", &[(RESTORE, "a"), (BACKUP, backup)]);
        assert_eq!(status_beside(report, &listed), expected, "{backup}");
    }
    let mut report = run("ab", &[(RESTORE, "a")]);
    report.recorded.lost.push("music".to_owned());
    assert_eq!(status_beside(report, &listed), 1);
}
