//! The rows of a summary: a planted bug breaks its own row and no other, and a run says what it has judged.

use crate::reference::simulate;

/// Planted bugs of the model that its first seed catches, for each row in order.
const BUGS_BY_ROW: [&[&str]; 6] = [
    &["backup-before-the-band", "restores-of-one-backup-differ", "indexes-not-restored"],
    &["backups-deleted-with-the-table", "backups-emptied-with-the-table"],
    &[
        "system-backup-expires-late",
        "system-backup-two-seconds-old",
        "system-backup-gone-after-the-period",
        "system-backup-reports-half-the-period",
    ],
    &["rate-limit-off-by-one", "throttling-outlasts-the-burst"],
    &["restore-20-ms-early", "restore-a-minute-early", "window-of-17-days"],
    &["export-loses-an-item", "export-turns-numbers-into-strings", "old-images-dropped"],
];

/// The rows of a summary, each as its text and its verdict without the details.
fn rows(printed: &str) -> Vec<(&str, &str)> {
    let is_heading = |line: &str| line.ends_with("of virtual time");
    let lines = printed.lines().skip_while(|line| !is_heading(line)).skip(2);
    let rows = lines.take_while(|line| !line.is_empty()).map(|line| {
        let (text, verdict) = line.trim().split_once("   ").unwrap();
        let mut verdicts = ["kept", "broken", "not judged"].into_iter();
        (text, verdicts.find(|it| verdict.trim().starts_with(it)).unwrap())
    });
    rows.collect()
}

fn verdicts(printed: &str) -> Vec<&str> {
    rows(printed).into_iter().map(|(_, verdict)| verdict).collect()
}

#[test]
fn a_planted_bug_breaks_its_row_and_the_others_stay_kept() {
    for (row, bugs) in BUGS_BY_ROW.into_iter().enumerate() {
        for &bug in bugs {
            let printed = simulate(&format!("--bug {bug} --seeds 1 --shrink-runs 0"), 1);
            let mut expected = ["kept"; 6];
            expected[row] = "broken";
            // A backup that was stale from the start cannot show what the deletion does to it.
            if bug == "backup-before-the-band" {
                expected[1] = "not judged";
            }
            assert_eq!(verdicts(&printed), expected, "{printed}");
        }
    }
}

/// Each seed tries, but a fault may hold the request up until the index is built.
#[test]
fn most_seeds_take_a_backup_during_a_backfill() {
    let printed = simulate("--bug backup-during-a-backfill-empty --seeds 8 --shrink-runs 0", 1);
    assert!((6..=8).any(|count| printed.contains(&format!("   broken in {count} seeds\n"))), "{printed}");
    let expected = ["broken", "kept", "kept", "kept", "kept", "kept"];
    assert_eq!(verdicts(&printed), expected, "{printed}");
}

#[test]
fn a_finding_outside_the_promises_breaks_no_row() {
    let printed = simulate("--bug import-overlooks-bad-items --seeds 1 --shrink-runs 0", 1);
    assert_eq!(verdicts(&printed), ["kept"; 6], "{printed}");
    assert!(!printed.contains("promises are kept"), "{printed}");
}

#[test]
fn a_run_of_the_specimen_has_rows_for_what_it_has_judged() {
    let printed = simulate("--profile swarm --seeds 1", 0);
    let expected = [
        ("the reads and writes of each item are linearizable", "kept"),
        ("a restore brings back a recent time", "kept"),
    ];
    assert_eq!(rows(&printed), expected, "{printed}");
}

#[test]
fn a_bug_of_the_specimen_breaks_a_row_in_the_words_of_its_contract() {
    let printed = simulate("--bug export-misses-files --shrink-runs 0", 1);
    let expected = [
        ("the reads and writes of each item are linearizable", "kept"),
        ("a restore is a snapshot of a recent time", "kept"),
        ("an export is a snapshot of its table", "broken"),
    ];
    assert_eq!(rows(&printed), expected, "{printed}");
}
