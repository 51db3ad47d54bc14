//! The failure report of a planted bug names the wrong item and its last write, in DynamoDB's words.

use crate::reference::simulate;

/// Words of the checker, which a reader would have to look up, and the ARNs of the run.
const JARGON: [&str; 7] = ["artefact", "anchor", " band", "witness", "item-order", "on demand", ":111122223333:table/"];
const WRITES: [&str; 5] = ["PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem", "TransactWriteItems"];

/// The first failure report that the program prints for a planted bug.
fn failure_report(bug: &str) -> String {
    let printed = simulate(&format!("--bug {bug} --shrink-runs 0 --jobs 1"), 1);
    let failure_report = printed.split("\n\n").next().unwrap().to_owned();
    assert!(failure_report.starts_with("FAIL  "), "{printed}");
    assert!(failure_report.contains(&format!(" --bug {bug} --seed ")), "{failure_report}");
    assert_ne!(fact(&failure_report, "expected"), fact(&failure_report, "got"));
    for word in JARGON {
        assert!(!failure_report.contains(word), "{word}:\n{failure_report}");
    }
    failure_report
}

fn fact<'a>(failure_report: &'a str, label: &str) -> &'a str {
    let mut lines = failure_report.lines();
    let line = lines.find_map(|line| line.trim_start().strip_prefix(label));
    line.unwrap_or_else(|| panic!("no line {label}:\n{failure_report}")).trim()
}

/// The first attribute of the first item in a text, which is a part of its key.
fn key_attribute(text: &str) -> &str {
    let (_, item) = text.split_once('{').unwrap();
    item.split([',', '}']).next().unwrap()
}

#[test]
fn a_bug_that_damages_items_is_told_by_the_item_its_write_and_the_recovery() {
    for (bug, title, recovery) in [
        ("backup-before-the-band", "a backup ", "CreateBackup"),
        ("backup-after-the-band", "a backup ", "RestoreTableFromBackup"),
        ("backups-emptied-with-the-table", "a backup lacks an item", "DeleteTable"),
        ("system-backup-two-seconds-old", "a SYSTEM backup ", "DeleteTable"),
        ("restore-20-ms-early", "a restore to a point in time ", "RestoreTableToPointInTime"),
        ("export-loses-an-item", "an export ", "ExportTableToPointInTime"),
        ("export-turns-numbers-into-strings", "an export ", "ExportTableToPointInTime"),
        ("deletions-lost-at-restore", "a", "RestoreTable"),
    ] {
        let failure_report = failure_report(bug);
        assert!(failure_report.starts_with(&format!("FAIL  {title}")), "{failure_report}");
        assert!(failure_report.contains(&format!("  {recovery}")), "{failure_report}");
        let (expected, got) = (fact(&failure_report, "expected"), fact(&failure_report, "got"));
        let key = key_attribute(got);
        assert!(expected != got && expected.contains(key), "{failure_report}");
        let is_write_of_item =
            |line: &str| line.contains(key) && WRITES.iter().any(|it| line.contains(&format!("  {it} ")));
        assert!(failure_report.lines().any(is_write_of_item), "{failure_report}");
        assert!(fact(&failure_report, "rule").contains(" holds each item as it was "), "{failure_report}");
    }
}

#[test]
fn a_wrong_response_is_told_by_its_calls_and_its_rule() {
    for (bug, calls) in [
        ("system-backup-expires-early", ["DeleteTable", "DescribeBackup"]),
        ("backups-deleted-with-the-table", ["CreateBackup", "DeleteTable"]),
    ] {
        let failure_report = failure_report(bug);
        for call in calls {
            assert!(failure_report.contains(&format!("  {call} ")), "{call}:\n{failure_report}");
        }
        assert!(fact(&failure_report, "rule").contains("backup") || fact(&failure_report, "rule").contains("expire"));
    }
}

#[test]
fn a_finding_of_the_workload_shows_the_values_that_are_wrong() {
    for (bug, member) in [
        ("record-time-before-the-last-write", "WriteTimestampMicros"),
        ("period-ends-late", "WriteTimestampMicros"),
        ("import-overlooks-bad-items", "ErrorCount"),
        ("finished-restore-counts", "LimitExceededException"),
    ] {
        let printed = simulate(&format!("--bug {bug} --seeds 1 --shrink-runs 0"), 1);
        assert!(printed.contains(member), "{bug}: {printed}");
    }
}

#[test]
fn a_backup_that_is_gone_seconds_early_is_told_apart_from_one_that_is_gone_weeks_early() {
    for (bug, rest) in [
        ("system-backup-expires-early", " s at this call"),
        ("system-backup-gone-after-the-period", " days at this call"),
    ] {
        let failure_report = failure_report(bug).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(failure_report.contains(rest), "{failure_report}");
    }
}
