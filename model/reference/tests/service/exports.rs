//! Export behaviour that the conformance cases in `corpus/cases` cannot test: durations, adversarial mode, and writes
//! exactly at the bounds of the period that an incremental export covers.
//!
//! With `with_buckets`, the test plays the part of S3.

use lookback_reference::Choices;
use serde_json::json;

use crate::fixture::{
    HOUR_US, SECOND_US, START_US, TestService, export_period, export_time, merged, records, table_arn,
};

/// The start of the incremental export periods in these tests.
const FROM_US: i64 = START_US + 1_000 * SECOND_US;
/// The end of those periods.
const TO_US: i64 = FROM_US + 900 * SECOND_US;

/// EXPORT-FULL-018.
#[test]
fn in_typical_mode_exports_take_minutes() {
    let mut aws = TestService::with_aws_delays();
    aws.create_table_with_pitr("empty");
    aws.create_table_with_pitr("full");
    aws.put("full", json!({"pk": "a"}));
    for (table, seconds) in [("empty", 125..=155), ("full", 706..=740)] {
        let started_us = aws.now_us;
        aws.export(table, json!({}));
        let took_s = (aws.now_us - started_us) / SECOND_US;
        assert!(seconds.contains(&took_s), "{table}: {took_s} s");
    }
}

/// EXPORT-FULL-009, CONSISTENCY-001.
#[test]
fn an_adversarial_export_reads_within_a_minute_of_the_request() {
    let mut skewed_count = 0;
    for seed in 0..30 {
        let mut aws = TestService::with_buckets(Choices::adversarial(seed));
        aws.create_table_with_pitr("music");
        aws.advance_s(1_000);
        let start_us = aws.now_us;
        for second in 0..200_i64 {
            aws.now_us = start_us + second * SECOND_US;
            if second == 100 {
                aws.start_export("music", json!({}));
            }
            aws.put("music", json!({"pk": "a", "v": second}));
        }
        let due = aws.wait_for_due_export();
        let exported_version = records(&due)[0]["v"].as_i64().unwrap();
        assert!((40..=160).contains(&exported_version), "seed {seed}: {exported_version}");
        skewed_count += usize::from(!(98..=100).contains(&exported_version));
    }
    assert!(skewed_count > 20, "{skewed_count} of 30 exports read the item at a time other than their request");
}

/// Recovery needs to be enabled only when the export is requested.
#[test]
fn a_running_export_is_unaffected_by_disabling_recovery() {
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table_with_pitr("music");
    aws.put("music", json!({"pk": "a", "v": 1}));
    aws.advance_s(600);
    aws.start_export("music", export_time(START_US + 60 * SECOND_US));
    aws.set_recovery("music", false, None);
    for v in 2..50 {
        aws.put("music", json!({"pk": "a", "v": v}));
    }
    let due = aws.wait_for_due_export();
    assert_eq!(records(&due), [json!({"pk": "a", "v": 1})]);
}

/// EXPORT-INCR-003.
#[test]
fn the_period_includes_its_start_and_excludes_its_end() {
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table_with_pitr("music");
    for (pk, us) in [("before", FROM_US - 1), ("first", FROM_US), ("last", TO_US - 1), ("behind", TO_US)] {
        aws.now_us = us;
        aws.put("music", json!({"pk": pk}));
    }
    aws.advance_s(1);
    let exported = aws.run_export("music", export_period(FROM_US, TO_US));
    let keys: Vec<String> = exported.changes().into_keys().collect();
    assert_eq!(keys, ["first", "last"]);
}

/// Writes happen just before and just after enabling recovery, in the same microsecond.
#[test]
fn a_period_may_begin_when_recovery_was_enabled() {
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table("music");
    aws.now_us = FROM_US;
    for v in 0..3 {
        aws.put("music", json!({"pk": "old", "v": v}));
    }
    aws.set_recovery("music", true, None);
    aws.put("music", json!({"pk": "old", "v": 3}));
    aws.put("music", json!({"pk": "new", "v": 4}));
    aws.now_us = TO_US;
    let changes = aws.run_export("music", export_period(FROM_US, TO_US)).changes();
    assert_eq!(changes["old"]["old"]["v"], 2);
    assert_eq!(changes["old"]["new"]["v"], 3);
    assert_eq!(changes["new"].get("old"), None);
}

/// The contents are fixed at the request, even if the history is dropped while the export runs.
#[test]
fn an_incremental_export_survives_disabling_recovery_and_deleting_the_table() {
    let mut aws = TestService::with_buckets(Choices::typical());
    aws.create_table_with_pitr("music");
    for v in 1..4 {
        aws.now_us = FROM_US + v * 100 * SECOND_US;
        aws.put("music", json!({"pk": "a", "v": v}));
        aws.delete("music", json!({"pk": "b"}));
        aws.put("music", json!({"pk": "b", "v": v}));
    }
    aws.advance_s(1);
    aws.delete("music", json!({"pk": "b"}));
    let deleted_us = aws.now_us;
    aws.now_us = TO_US + 200 * SECOND_US;
    aws.start_export("music", export_period(FROM_US + 150 * SECOND_US, TO_US + 150 * SECOND_US));
    aws.set_recovery("music", false, None);
    for v in 4..100 {
        aws.put("music", json!({"pk": "a", "v": v}));
        aws.put("music", json!({"pk": "c", "v": v}));
        aws.delete("music", json!({"pk": "c"}));
    }
    aws.start_delete_table("music");
    aws.wait_for_status("music", "gone");
    let due = aws.wait_for_due_export();
    // `us` is the time of the last write, and `old` and `new` are the images.
    let expected = [
        json!({
            "keys": {"pk": "a"},
            "us": FROM_US + 300 * SECOND_US,
            "old": {"pk": "a", "v": 1},
            "new": {"pk": "a", "v": 3},
        }),
        json!({"keys": {"pk": "b"}, "us": deleted_us, "old": {"pk": "b", "v": 1}}),
    ];
    assert_eq!(records(&due), expected);
}

/// EXPORT-INCR-018: AWS does not document whether a write that changes nothing is exported, so in adversarial mode it
/// depends on the seed.
#[test]
fn an_unchanged_rewrite_may_or_may_not_be_exported() {
    let count = |choices| {
        let mut aws = TestService::with_buckets(choices);
        aws.create_table_with_pitr("music");
        aws.put("music", json!({"pk": "a"}));
        aws.advance_s(1_000);
        let from_us = aws.now_us;
        aws.put("music", json!({"pk": "a"}));
        aws.advance_s(1_000);
        let to_us = aws.now_us;
        aws.run_export("music", export_period(from_us, to_us)).records.len()
    };
    assert_eq!(count(Choices::exact()), 1);
    let counts: Vec<usize> = (0..20).map(|seed| count(Choices::adversarial(seed))).collect();
    assert!(counts.contains(&0) && counts.contains(&1), "{counts:?}");
}

/// Observations of AWS disagree (C8 in `corpus/records/conflicts.json`): one source saw an ExportTime after the latest
/// restorable time accepted, so adversarial mode accepts one for some seeds.
#[test]
fn an_export_time_in_the_last_five_minutes_may_be_accepted() {
    let is_accepted = |seed: &u64| {
        let mut aws = TestService::adversarial(*seed);
        aws.create_table_with_pitr("music");
        aws.advance_us(2 * HOUR_US);
        let time = export_time(aws.now_us - SECOND_US);
        let input = json!({"TableArn": table_arn("music"), "S3Bucket": "demo-bucket"});
        aws.call("ExportTableToPointInTime", merged(input, time)).is_ok()
    };
    let accepted = (0..20).filter(is_accepted).count();
    assert!((2..19).contains(&accepted), "{accepted} of 20");
}

/// EXPORT-INCR-008, -023.
#[test]
fn a_period_must_begin_in_the_recovery_window() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    aws.advance_us(HOUR_US);
    aws.set_recovery("music", true, None);
    let enabled_us = aws.now_us;
    aws.advance_us(HOUR_US);
    let before = export_period(enabled_us - SECOND_US, aws.now_us);
    let error = aws.expect_export_error("music", before);
    let text = "Incremental export period from time cannot be less than the earliest restorable time : ";
    assert!(error.message.starts_with(text), "{error:?}");
    let now_us = aws.now_us;
    aws.start_export("music", export_period(enabled_us, now_us));
}
