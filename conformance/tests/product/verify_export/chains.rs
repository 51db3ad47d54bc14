//! `verify-export` on chains of incremental exports that have no later full export to compare with (open chains). Also
//! tests sharded comparisons, and the file of write requests that `--repair` produces.

use std::fs;
use std::path::Path;

use lookback_formats::Format;
use serde_json::Value;
use tempfile::tempdir;

use super::fixtures::{
    FIRST_EXPORT_S, HOUR_S, Table, full_export, incremental_export, objects, options, run_verify, table_of_size,
};
use crate::program::lookback;

/// The table at the end of `day`. Each day adds one item and changes the value of key 3.
fn table_on_day(day: u32) -> Table {
    table_of_size(20 + day).into_iter().chain([(3, 1_000 + day)]).collect()
}

/// Writes the incremental export of a day, with old images taken from `before`.
fn export_day_changes(bucket: &Path, day: u32, before: &Table) -> std::path::PathBuf {
    let hours = (24 * i64::from(day - 1), 24 * i64::from(day));
    incremental_export(
        bucket,
        // Ids descend as the days ascend, so the order of the chain cannot come from them.
        100 - day,
        "NEW_AND_OLD_IMAGES",
        hours,
        (before, &table_on_day(day)),
    )
}

#[test]
fn an_open_chain_is_checked_for_gaps_and_old_images() {
    let bucket = tempdir().unwrap();
    let report = || run_verify(&options(bucket.path())).unwrap();
    let first = full_export(bucket.path(), 0, Format::DynamoDbJson, 0, &table_on_day(0));
    let days: Vec<_> = (1..=10).map(|day| export_day_changes(bucket.path(), day, &table_on_day(day - 1))).collect();
    let unfinished_export = first.with_file_name("01801640000000-ffffffff");
    fs::create_dir(&unfinished_export).unwrap();
    fs::write(unfinished_export.join("_started"), "").unwrap();
    assert!(report().sound && report().exports.len() == 11, "{}", report().json());

    fs::remove_dir_all(&days[4]).unwrap();
    assert!(report().findings[0].what.contains("no export covers 2027-02-07T05:00:00.000Z to 2027-02-08"));

    // Fill the gap with an export whose old image of key 3 is wrong.
    export_day_changes(bucket.path(), 5, &table_on_day(4).into_iter().chain([(3, 0)]).collect());
    assert!(report().findings.is_empty() && report().json().contains(r#""old-image": 1"#));
}

#[test]
fn shards_partition_the_repair_requests_and_a_damaged_export_yields_none() {
    let bucket = tempdir().unwrap();
    let first = full_export(bucket.path(), 1, Format::Ion, 0, &table_of_size(100));
    // Keys 0..20 are missing and 95..100 are changed (25 puts); keys 100..110 are extra (10 deletes).
    let last = full_export(
        bucket.path(),
        2,
        Format::DynamoDbJson,
        0,
        &(20..110).map(|key| (key, key * 10 + key / 95)).collect(),
    );
    let file = bucket.path().join("repair.jsonl");
    // Returns the write requests that turn `last` back into `first`, or `None` if no repair file is written.
    let repair = |shard: &str| {
        let [first, last, path] = [&first, &last, &file].map(|path| path.to_str().unwrap());
        let output = lookback(&[
            "verify-export",
            first,
            "--against",
            last,
            "--key",
            "pk",
            "--shard",
            shard,
            "--unfiltered",
            "--overwrite",
            "--repair",
            path,
        ]);
        assert_eq!(output.status, Some(1), "{}", output.err);
        let text = fs::read_to_string(&file).ok()?;
        fs::remove_file(&file).unwrap();
        Some(text.lines().map(|line| serde_json::from_str(line).unwrap()).collect::<Vec<Value>>())
    };
    let unsharded_requests = repair("0/1").unwrap();
    assert_eq!(
        ["PutRequest", "DeleteRequest"].map(|kind| unsharded_requests.iter().filter_map(|it| it.get(kind)).count()),
        [25, 10]
    );
    let sharded_requests = ["0/3", "1/3", "2/3"].map(|shard| repair(shard).unwrap()).concat();
    assert!(
        sharded_requests.len() == unsharded_requests.len()
            && unsharded_requests.iter().all(|request| sharded_requests.contains(request))
    );

    fs::remove_file(&objects(&first.join("data"))[0]).unwrap();
    assert_eq!(repair("0/1"), None);
}

#[test]
fn findings_have_the_index_of_their_export_after_sorting() {
    let bucket = tempdir().unwrap();
    full_export(bucket.path(), 0, Format::DynamoDbJson, 0, &table_on_day(0));
    export_day_changes(bucket.path(), 1, &table_on_day(0));
    // This export is loaded before that of day 1. It follows a gap, and has a wrong manifest checksum.
    let last = export_day_changes(bucket.path(), 3, &table_on_day(2));
    fs::copy(last.join("manifest-files.md5"), last.join("manifest-summary.md5")).unwrap();
    let report = run_verify(&options(bucket.path())).unwrap();
    let indexes: Vec<_> = report.findings.iter().map(|it| it.export).collect();
    assert_eq!(indexes, [2, 2], "{}", report.json());
    assert!(report.findings[0].object.starts_with(&report.exports[2].place));
}

#[test]
fn a_full_export_is_rejected_as_an_incremental_one_and_a_shard_says_what_it_compared() {
    let bucket = tempdir().unwrap();
    let exports = [1, 2].map(|id| full_export(bucket.path(), id, Format::Ion, 0, &table_of_size(100)));
    let [first, last] = exports.each_ref().map(|path| path.to_str().unwrap());
    let output = lookback(&["verify-export", first, "--incremental", last]);
    assert_eq!(output.status, Some(2));
    assert!(output.err.contains("is no incremental export"), "{}", output.err);
    let keys = ["0/2", "1/2"].map(|shard| {
        let out = lookback(&["verify-export", first, "--against", last, "--key", "pk", "--shard", shard]).out;
        let (_, keys) = out.split_once(&format!("sound: no difference (shard {shard}, which has ")).unwrap();
        keys.trim_end_matches(" keys)\n").parse::<u32>().unwrap()
    });
    assert_eq!(keys[0] + keys[1], 100);
}

#[test]
fn a_chain_is_not_verified_while_its_newest_export_has_not_finished() {
    let bucket = tempdir().unwrap();
    let first = full_export(bucket.path(), 0, Format::DynamoDbJson, 0, &table_on_day(0));
    export_day_changes(bucket.path(), 1, &table_on_day(0));
    // The finished exports began at hour 240.
    let id = |hour: i64| format!("{:014}-ffffffff", (FIRST_EXPORT_S + hour * HOUR_S) * 1_000);
    for (name, status) in [(id(239), 0), (id(241), 3), ("last-night".to_owned(), 3)] {
        let unfinished = first.with_file_name(&name);
        fs::create_dir(&unfinished).unwrap();
        fs::write(unfinished.join("_started"), "").unwrap();
        let output = lookback(&["verify-export", bucket.path().to_str().unwrap()]);
        assert_eq!(output.status, Some(status), "{}", output.out);
        assert!(output.out.contains(&format!("{name} is still running or has failed")));
        fs::remove_dir_all(unfinished).unwrap();
    }
}

#[test]
fn a_chain_fails_if_its_end_is_older_than_the_greatest_age() {
    let (bucket, other_bucket) = (tempdir().unwrap(), tempdir().unwrap());
    let now = (jiff::Timestamp::now().as_second() - FIRST_EXPORT_S).div_euclid(HOUR_S);
    let tables = (&table_on_day(0), &table_on_day(1));
    full_export(bucket.path(), 0, Format::DynamoDbJson, now - 54, tables.0);
    incremental_export(bucket.path(), 1, "NEW_IMAGE", (now - 54, now - 30), tables);
    let recent = full_export(other_bucket.path(), 2, Format::DynamoDbJson, now, tables.1);
    let old = full_export(other_bucket.path(), 3, Format::DynamoDbJson, now - 54, tables.1);
    let [chain, recent, old] = [bucket.path(), &recent, &old].map(|it| it.to_str().unwrap());
    for (arguments, is_too_old) in [
        (&[chain, "--max-age", "32h"][..], false),
        (&[chain, "--max-age", "26h"], true),
        (&[recent, "--against", old, "--max-age", "26h"], false),
        (&[old, "--against", recent, "--max-age", "26h"], true),
    ] {
        let output = lookback(&[&["verify-export"], arguments].concat());
        let found = (output.status, output.out.contains("is too old"));
        let expected = (Some(i32::from(is_too_old)), is_too_old);
        assert_eq!(found, expected, "{}{}", output.out, output.err);
    }
}
