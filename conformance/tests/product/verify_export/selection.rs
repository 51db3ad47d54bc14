//! Which exports under a prefix the morning job checks.

use std::fs;
use std::path::{Path, PathBuf};

use lookback_formats::Format;
use tempfile::tempdir;

use super::fixtures::{FIRST_EXPORT_S, HOUR_S, full_export, incremental_export, objects, table_of_size};
use crate::program::lookback;

/// The hour of the fixtures that lies some days back.
fn hour(days_ago: u32) -> i64 {
    static NOW_S: std::sync::LazyLock<i64> = std::sync::LazyLock::new(|| jiff::Timestamp::now().as_second());
    (*NOW_S - FIRST_EXPORT_S).div_euclid(HOUR_S) - 24 * i64::from(days_ago)
}

fn full(bucket: &Path, days_ago: u32) -> PathBuf {
    let table = table_of_size(20 - days_ago);
    full_export(bucket, days_ago, Format::Ion, hour(days_ago), &table)
}

/// Exports the changes of the day that ended some days back.
fn changes(bucket: &Path, days_ago: u32) -> PathBuf {
    let [before, after] = [19, 20].map(|size| table_of_size(size - days_ago));
    let hours = (hour(days_ago + 1), hour(days_ago));
    incremental_export(bucket, 100 + days_ago, "NEW_IMAGE", hours, (&before, &after))
}

#[track_caller]
fn expect(location: &Path, options: &[&str], status: i32, expected: &str) {
    let output = lookback(&[&["verify-export", location.to_str().unwrap()], options].concat());
    let text = output.out + &output.err;
    assert!(output.status == Some(status) && text.contains(expected), "{text}");
}

const RECENT: &[&str] = &["--max-age", "26h"];

#[test]
fn a_chain_never_passes_without_its_full_export() {
    let (bucket, elsewhere) = (tempdir().unwrap(), tempdir().unwrap());
    let prefix = bucket.path();
    let [first, older, last] = [full(prefix, 2), changes(prefix, 1), changes(prefix, 0)];
    expect(prefix, RECENT, 0, "sound");
    for gone in [first, older] {
        fs::remove_dir_all(gone).unwrap();
        expect(prefix, RECENT, 2, "there is no full export here");
    }
    let other = changes(elsewhere.path(), 1);
    let more = ["--incremental", other.to_str().unwrap()];
    expect(prefix, &more, 2, "there is no full export here");
    expect(&last, &[&more, RECENT].concat(), 2, "there is no full export here");
    // An incremental export can still be checked by itself.
    expect(&last, RECENT, 0, "sound");
    expect(prefix, &[], 0, "checked by itself");
}

#[test]
fn the_greatest_age_chooses_the_newest_full_export() {
    let bucket = tempdir().unwrap();
    let prefix = bucket.path();
    let oldest = full(prefix, 5);
    changes(prefix, 4);
    let chosen = full(prefix, 2);
    let named = |export: &Path| format!("{} is the newest of", export.display());
    expect(prefix, RECENT, 1, "is too old");
    expect(prefix, &[], 2, "give one of");
    changes(prefix, 1);
    changes(prefix, 0);
    fs::remove_dir_all(oldest.join("data")).unwrap();
    expect(prefix, RECENT, 0, &named(&chosen));

    let newest = full(prefix, 0);
    expect(prefix, RECENT, 0, &named(&newest));
    let against = ["--against", newest.to_str().unwrap()];
    expect(prefix, &[&against, RECENT].concat(), 2, "give one of");
    // An intact earlier export does not stand in for a damaged one.
    fs::remove_file(&objects(&newest.join("data"))[0]).unwrap();
    expect(prefix, RECENT, 1, "is missing");
    fs::remove_file(newest.join("manifest-summary.json")).unwrap();
    let id = |days_ago| format!("{:014}-ffffffff", (FIRST_EXPORT_S + hour(days_ago) * HOUR_S) * 1_000);
    let [late, early] = [0, 9].map(|days_ago| newest.with_file_name(id(days_ago)));
    fs::rename(newest, &late).unwrap();
    expect(prefix, RECENT, 1, "manifest-summary.json");
    fs::rename(late, early).unwrap();
    expect(prefix, RECENT, 0, &named(&chosen));
}

#[test]
fn the_newest_export_does_not_speak_for_another_table() {
    let bucket = tempdir().unwrap();
    full(bucket.path(), 0);
    let summary = full(bucket.path(), 5).join("manifest-summary.json");
    let text = fs::read_to_string(&summary).unwrap();
    fs::write(summary, text.replace("table/Orders", "table/Users")).unwrap();
    expect(bucket.path(), RECENT, 2, "those of one table");
}

#[test]
fn exports_in_deeper_folders_are_not_left_out_in_silence() {
    let bucket = tempdir().unwrap();
    let export = full(bucket.path(), 1);
    let prefix = export.ancestors().find(|it| it.join("AWSDynamoDB").is_dir()).unwrap();
    let deeper = changes(&prefix.join("daily"), 0);
    expect(prefix, &[], 0, deeper.file_name().unwrap().to_str().unwrap());
}

#[test]
fn an_export_that_has_lost_its_manifests_or_is_packed_keeps_the_job_from_passing() {
    let bucket = tempdir().unwrap();
    full(bucket.path(), 2);
    changes(bucket.path(), 1);
    let newest = changes(bucket.path(), 0);
    let name = newest.file_name().unwrap().to_str().unwrap();
    let archive = newest.with_extension("tar.gz");
    fs::write(&archive, "").unwrap();
    expect(bucket.path(), &[], 0, "sound");
    fs::remove_dir_all(&newest).unwrap();
    expect(bucket.path(), &[], 3, name);
    fs::remove_file(&archive).unwrap();
    fs::create_dir(&newest).unwrap();
    expect(bucket.path(), &[], 3, name);
}

#[test]
fn an_export_of_the_future_is_not_recent() {
    let bucket = tempdir().unwrap();
    let (tomorrow, table) = (hour(0) + 24, table_of_size(20));
    full_export(bucket.path(), 0, Format::DynamoDbJson, tomorrow, &table);
    expect(bucket.path(), &[], 0, "sound");
    expect(bucket.path(), RECENT, 3, "in the future");
}

#[cfg(unix)]
#[test]
fn a_broken_link_to_an_export_is_not_skipped() {
    let (bucket, elsewhere) = (tempdir().unwrap(), tempdir().unwrap());
    let (_, link) = (full(bucket.path(), 1), changes(bucket.path(), 0));
    let moved = elsewhere.path().join("export");
    fs::rename(&link, &moved).unwrap();
    std::os::unix::fs::symlink(&moved, link).unwrap();
    expect(bucket.path(), &[], 0, "sound");
    fs::remove_dir_all(moved).unwrap();
    expect(bucket.path(), &[], 3, "is a broken link");
}
