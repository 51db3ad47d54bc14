//! Chains in which several exports cover one period.

use std::path::Path;

use lookback_formats::Format;
use tempfile::{TempDir, tempdir};

use super::fixtures::{Table, full_export, incremental_export, options, run_verify};
use crate::program::lookback;

const BOTH: &str = "NEW_AND_OLD_IMAGES";
const NEW: &str = "NEW_IMAGE";

/// The table at an hour. Key 0 changes every hour, 1 is changed, 2 deleted and 3 created at hour 2, and 4 never
/// changes.
fn table_at(hour: i64) -> Table {
    let others = match hour < 2 {
        true => [(1, 0), (2, 0), (4, 0)],
        false => [(1, 1), (3, 0), (4, 0)],
    };
    others.into_iter().chain([(0, hour as u32)]).collect()
}

/// A full export of hour 1, and incremental ones in this order. Each has a view, a period, and a key that it leaves
/// out.
fn chain(exports: &[(&str, (i64, i64), Option<u32>)]) -> TempDir {
    let bucket = tempdir().unwrap();
    full_export(bucket.path(), 0, Format::Ion, 1, &table_at(1));
    for (id, &(view, hours, omitted)) in (1..).zip(exports) {
        let [before, after] = [hours.0, hours.1].map(|hour| {
            let mut table = table_at(hour);
            table.retain(|key, _| Some(*key) != omitted);
            table
        });
        incremental_export(bucket.path(), id, view, hours, (&before, &after));
    }
    bucket
}

fn disagreements(bucket: &Path) -> usize {
    let report = run_verify(&options(bucket)).unwrap();
    let findings = report.findings.iter();
    let count = findings.filter(|it| it.what.contains("disagree")).count();
    assert_eq!(report.sound, count == 0, "{}", report.json());
    count
}

#[test]
fn exports_that_cover_one_period_must_agree() {
    for (view, other_view) in [(BOTH, BOTH), (NEW, NEW), (BOTH, NEW), (NEW, BOTH)] {
        // One period twice, also where it overlaps the full export, and one export over two others.
        for (periods, other) in [(&[(1, 2)][..], (1, 2)), (&[(0, 2)], (0, 2)), (&[(1, 2), (2, 3)], (1, 3))] {
            for omitted in [None, Some(1), Some(2), Some(3)] {
                let mut exports = Vec::from_iter(periods.iter().map(|it| (view, *it, None)));
                exports.push((other_view, other, omitted));
                for _order in 0..2 {
                    let found = disagreements(chain(&exports).path());
                    assert_eq!(found, usize::from(omitted.is_some()), "{exports:?}");
                    exports.reverse();
                }
            }
        }
    }
}

#[test]
fn periods_that_only_overlap_and_a_write_that_changes_nothing_are_no_disagreement() {
    let periods = [(0, 1), (0, 1), (0, 2), (1, 2), (1, 3), (2, 4), (3, 4)];
    let bucket = chain(&periods.map(|it| (BOTH, it, None)));
    assert_eq!(disagreements(bucket.path()), 0);

    let bucket = chain(&[(NEW, (1, 2), None)]);
    let mut before = table_at(1);
    before.remove(&4);
    incremental_export(bucket.path(), 9, NEW, (1, 2), (&before, &table_at(2)));
    assert_eq!(disagreements(bucket.path()), 0);
}

#[test]
fn no_repair_is_written_from_exports_that_disagree() {
    let (bucket, other) = (chain(&[(NEW, (1, 2), None)]), tempdir().unwrap());
    let mut wrong = table_at(2);
    wrong.insert(1, 99);
    incremental_export(bucket.path(), 9, NEW, (1, 2), (&table_at(1), &wrong));
    let correct = full_export(other.path(), 1, Format::Ion, 2, &table_at(2));
    let file = other.path().join("repair.jsonl");
    let [chain, correct, path] = [bucket.path(), &correct, &file].map(|it| it.to_str().unwrap());
    let output = lookback(&["verify-export", chain, "--against", correct, "--repair", path]);
    assert_eq!((output.status, file.exists()), (Some(1), false));
    assert!(output.out.contains("disagree"), "{}", output.out);
}
