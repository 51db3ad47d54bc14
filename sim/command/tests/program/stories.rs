//! The story of a planted bug names the wrong item and its last write, in DynamoDB's words.

use crate::reference::simulate;

/// Words of the checker, which a reader would have to look up, and the ARNs of the run.
const JARGON: [&str; 7] = ["artefact", "anchor", " band", "witness", "item-order", "on demand", ":111122223333:table/"];
const WRITES: [&str; 5] = ["PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem", "TransactWriteItems"];

/// The first story that the program prints for a planted bug.
fn story(bug: &str) -> String {
    let printed = simulate(&format!("--bug {bug} --shrink-runs 0 --jobs 1"), 1);
    let story = printed.split("\n\n").next().unwrap().to_owned();
    assert!(story.starts_with("FAIL  "), "{printed}");
    assert!(story.contains(&format!(" --bug {bug} --seed ")), "{story}");
    assert_ne!(fact(&story, "expected"), fact(&story, "got"));
    for word in JARGON {
        assert!(!story.contains(word), "{word}:\n{story}");
    }
    story
}

fn fact<'a>(story: &'a str, label: &str) -> &'a str {
    let mut lines = story.lines();
    let line = lines.find_map(|line| line.trim_start().strip_prefix(label));
    line.unwrap_or_else(|| panic!("no line {label}:\n{story}")).trim()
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
        let story = story(bug);
        assert!(story.starts_with(&format!("FAIL  {title}")), "{story}");
        assert!(story.contains(&format!("  {recovery}")), "{story}");
        let (expected, got) = (fact(&story, "expected"), fact(&story, "got"));
        let key = key_attribute(got);
        assert!(expected != got && expected.contains(key), "{story}");
        let is_write_of_item =
            |line: &str| line.contains(key) && WRITES.iter().any(|it| line.contains(&format!("  {it} ")));
        assert!(story.lines().any(is_write_of_item), "{story}");
        assert!(fact(&story, "rule").contains(" holds each item as it was "), "{story}");
    }
}

#[test]
fn a_wrong_response_is_told_by_its_calls_and_its_rule() {
    for (bug, calls) in [
        ("system-backup-expires-early", ["DeleteTable", "DescribeBackup"]),
        ("backups-deleted-with-the-table", ["CreateBackup", "DeleteTable"]),
    ] {
        let story = story(bug);
        for call in calls {
            assert!(story.contains(&format!("  {call} ")), "{call}:\n{story}");
        }
        assert!(fact(&story, "rule").contains("backup") || fact(&story, "rule").contains("expire"));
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
        let story = story(bug).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(story.contains(rest), "{story}");
    }
}
