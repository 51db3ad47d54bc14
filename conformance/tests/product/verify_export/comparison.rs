//! Comparisons of exports, with `--against`.

use std::path::{Path, PathBuf};

use lookback_export_files::compare::DifferenceKind;
use lookback_export_files::{Options, Report};
use lookback_formats::Format;
use proptest::prelude::*;
use serde_json::{Value, json};
use tempfile::{TempDir, tempdir};

use super::fixtures::{Table, full_export, incremental_export, options, run_verify, table_of_size};

const BOTH_IMAGES: &str = "NEW_AND_OLD_IMAGES";

/// Full exports from the start and the end of a day, and an incremental export for each half of it.
struct Day {
    _bucket: TempDir,
    morning: PathBuf,
    halves: Vec<PathBuf>,
    evening: PathBuf,
}

/// Exports `tables`, the states at hours 0, 12 and 24. The last full export holds `evening`, which may differ from the
/// last state.
fn export_day(tables: [&Table; 3], evening: &Table, view: &str) -> Day {
    let bucket = tempdir().unwrap();
    let bucket_path = bucket.path();
    let [hour_0, hour_12, hour_24] = tables;
    Day {
        morning: full_export(bucket_path, 1, Format::DynamoDbJson, 0, hour_0),
        halves: vec![
            incremental_export(bucket_path, 2, view, (0, 12), (hour_0, hour_12)),
            incremental_export(bucket_path, 3, view, (12, 24), (hour_12, hour_24)),
        ],
        evening: full_export(bucket_path, 4, Format::Ion, 24, evening),
        _bucket: bucket,
    }
}

/// Options that apply `incrementals` to the export `first` and compare the result with `last`.
fn comparison_options(first: &Path, incrementals: &[&PathBuf], last: &Path) -> Options {
    let text = |path: &Path| path.to_str().unwrap().to_owned();
    Options {
        incrementals: incrementals.iter().map(|path| text(path)).collect(),
        against: Some(text(last)),
        key: None,
        ..options(first)
    }
}

/// Key, kind and differing attributes of each difference.
fn differences(report: &Report) -> Vec<(Value, DifferenceKind, Vec<String>)> {
    let comparison = report.comparison.as_ref().unwrap();
    let differences = comparison.differences.iter();
    let mut summaries: Vec<_> = differences
        .map(|difference| {
            let attributes = difference.attributes.iter();
            let names = attributes.map(|attribute| attribute.name.clone()).collect();
            (difference.key.clone(), difference.kind, names)
        })
        .collect();
    summaries.sort_by_key(|(key, kind, _)| (key.to_string(), *kind));
    summaries
}

fn key(number: u32) -> Value {
    json!({"pk": {"S": format!("key {number}")}})
}

#[test]
fn a_full_export_plus_incrementals_equals_the_later_full_export() {
    let mut evening = table_of_size(250);
    evening.insert(7, 1);
    evening.remove(&8);
    let noon = table_of_size(100);
    for view in [BOTH_IMAGES, "NEW_IMAGE"] {
        let day = export_day([&table_of_size(200), &noon, &evening], &evening, view);
        // The order of the options does not matter: exports are sorted by period.
        for incrementals in [[&day.halves[0], &day.halves[1]], [&day.halves[1], &day.halves[0]]] {
            let report = run_verify(&comparison_options(&day.morning, &incrementals, &day.evening)).unwrap();
            assert!(report.sound, "{report:?}");
            assert_eq!(report.key, Some(vec!["pk".to_owned()]));
            assert!(report.comparison.unwrap().holds);
        }
    }
}

#[test]
fn differences_are_reported_by_key_and_attribute() {
    let after = table_of_size(100);
    let mut evening = after.clone();
    evening.remove(&1);
    evening.insert(2, 999);
    evening.insert(500, 5);
    let day = export_day([&table_of_size(50), &table_of_size(60), &after], &evening, BOTH_IMAGES);
    let incrementals = [&day.halves[0], &day.halves[1]];
    let report = run_verify(&comparison_options(&day.morning, &incrementals, &day.evening)).unwrap();
    assert!(!report.sound);
    assert!(report.findings.is_empty());
    let expected = [
        (key(1), DifferenceKind::Missing, vec![]),
        (key(2), DifferenceKind::Differs, vec!["value".to_owned()]),
        (key(500), DifferenceKind::Unexpected, vec![]),
    ];
    assert_eq!(differences(&report), expected);
    let comparison = report.comparison.unwrap();
    let item_differences = comparison.differences.iter();
    let attribute_differences: Vec<_> = item_differences.flat_map(|difference| &difference.attributes).collect();
    assert_eq!(attribute_differences[0].expected, Some(json!({"N": "20"})));
    assert_eq!(attribute_differences[0].found, Some(json!({"N": "999"})));
}

#[test]
fn differences_are_counted_and_the_first_ones_shown() {
    let bucket = tempdir().unwrap();
    let expected_export = full_export(bucket.path(), 1, Format::DynamoDbJson, 24, &table_of_size(300));
    let actual_export = full_export(bucket.path(), 2, Format::DynamoDbJson, 24, &table_of_size(100));
    let mut options = comparison_options(&expected_export, &[], &actual_export);
    options.key = Some("pk".parse().unwrap());
    options.differences_max = 5;
    let comparison = run_verify(&options).unwrap().comparison.unwrap();
    assert_eq!(comparison.differences.len(), 5);
    assert_eq!(comparison.difference_counts[&DifferenceKind::Missing], 200);
}

#[test]
fn an_old_image_that_contradicts_the_earlier_export_is_reported() {
    let (a, b, c) = (table_of_size(10), table_of_size(20), table_of_size(30));
    let mut wrong = a.clone();
    wrong.insert(3, 999);
    let bucket = tempdir().unwrap();
    let bucket_path = bucket.path();
    let first = full_export(bucket_path, 1, Format::DynamoDbJson, 0, &a);
    let mut changed = b.clone();
    changed.insert(3, 4);
    let first_half = incremental_export(bucket_path, 2, BOTH_IMAGES, (0, 12), (&wrong, &changed));
    let mut end = c.clone();
    end.insert(3, 4);
    let second_half = incremental_export(bucket_path, 3, BOTH_IMAGES, (12, 24), (&changed, &end));
    let last = full_export(bucket_path, 4, Format::DynamoDbJson, 24, &end);
    let report = run_verify(&comparison_options(&first, &[&first_half, &second_half], &last)).unwrap();
    let expected = [(key(3), DifferenceKind::OldImage, vec!["value".to_owned()])];
    assert_eq!(differences(&report), expected);
}

#[test]
fn json_and_ion_exports_of_one_instant_are_equal() {
    let bucket = tempdir().unwrap();
    let json = full_export(bucket.path(), 1, Format::DynamoDbJson, 24, &table_of_size(100));
    let ion = full_export(bucket.path(), 2, Format::Ion, 24, &table_of_size(100));
    // Even without a key: whole items are compared.
    assert!(run_verify(&comparison_options(&json, &[], &ion)).unwrap().sound);
}

#[test]
fn two_consecutive_incremental_exports_equal_one_over_both_periods() {
    let (a, b, c) = (table_of_size(10), table_of_size(200), table_of_size(100));
    for view in [BOTH_IMAGES, "NEW_IMAGE"] {
        let bucket = tempdir().unwrap();
        let bucket_path = bucket.path();
        let first = incremental_export(bucket_path, 1, view, (0, 8), (&a, &b));
        let second = incremental_export(bucket_path, 2, view, (8, 16), (&b, &c));
        let whole = incremental_export(bucket_path, 3, view, (0, 16), (&a, &c));
        let report = run_verify(&comparison_options(&first, &[&second], &whole)).unwrap();
        assert!(report.sound, "{report:?}");
        let mut altered = c.clone();
        altered.insert(50, 1);
        let wrong = incremental_export(bucket_path, 4, view, (0, 16), (&a, &altered));
        let report = run_verify(&comparison_options(&first, &[&second], &wrong)).unwrap();
        assert_eq!(differences(&report).len(), 1, "{report:?}");
    }
}

#[test]
fn periods_may_overlap() {
    let bucket = tempdir().unwrap();
    let bucket_path = bucket.path();
    // The table at hours 0 to 4: key 1 holds the hour, and key 2 never changes.
    let [a, b, c, d, e] = [0, 1, 2, 3, 4].map(|hour| Table::from([(1, hour), (2, 0)]));
    let first = full_export(bucket_path, 1, Format::DynamoDbJson, 2, &c);
    let before = incremental_export(bucket_path, 2, BOTH_IMAGES, (0, 1), (&a, &b));
    let overlapping = incremental_export(bucket_path, 3, BOTH_IMAGES, (1, 3), (&b, &d));
    let last_period = incremental_export(bucket_path, 4, BOTH_IMAGES, (2, 4), (&c, &e));
    // Compares with a final full export of `final_items`. `(true, false)` is a pass, `(false, true)` a failure.
    let sound_and_damaged = |export_number, final_items: &[(u32, u32)]| {
        let last =
            full_export(bucket_path, export_number, Format::DynamoDbJson, 4, &final_items.iter().copied().collect());
        let report =
            run_verify(&comparison_options(&first, &[&last_period, &before, &overlapping, &last_period], &last))
                .unwrap();
        (report.sound, report.is_damaged())
    };
    assert_eq!(sound_and_damaged(5, &[(1, 4), (2, 0)]), (true, false));
    assert_eq!(sound_and_damaged(6, &[(1, 3), (2, 0)]), (false, true));
    assert_eq!(sound_and_damaged(7, &[(2, 0)]), (false, true));
    assert_eq!(sound_and_damaged(8, &[(1, 4), (2, 9)]), (false, true));
    // Inconclusive: key 2 may be lost, or may have been created during the overlap and deleted afterwards.
    assert_eq!(sound_and_damaged(9, &[(1, 4)]), (false, false));
    let whole = incremental_export(bucket_path, 10, BOTH_IMAGES, (1, 4), (&b, &e));
    assert!(run_verify(&comparison_options(&overlapping, &[&last_period], &whole)).unwrap().sound);
}

#[test]
fn a_gap_between_periods_is_a_finding() {
    let day = export_day([&table_of_size(1), &table_of_size(2), &table_of_size(3)], &table_of_size(3), BOTH_IMAGES);
    for (incrementals, gap) in [
        (vec![&day.halves[1]], "2027-02-03T05:00:00.000Z to 2027-02-03T17:00:00.000Z"),
        (vec![&day.halves[0]], "2027-02-03T17:00:00.000Z to 2027-02-04T05:00:00.000Z"),
    ] {
        let options = comparison_options(&day.morning, &incrementals, &day.evening);
        let report = run_verify(&options).unwrap();
        assert!(report.findings[0].what.contains(gap), "{}", report.json());
        assert!(report.is_damaged() && report.comparison.is_none());
    }
}

#[test]
fn exports_that_cannot_be_compared_are_reported() {
    let day = export_day([&table_of_size(1), &table_of_size(2), &table_of_size(3)], &table_of_size(3), BOTH_IMAGES);
    let error_message = |first: &Path, incrementals: &[&PathBuf], last: &Path| {
        run_verify(&comparison_options(first, incrementals, last)).unwrap_err().0
    };
    let incremental_last = error_message(&day.morning, &[], &day.halves[0]);
    assert!(incremental_last.contains("give the later full export as --against"), "{incremental_last}");
    let incremental_first = error_message(&day.halves[0], &[], &day.evening);
    assert!(incremental_first.contains("give the earlier full export first"), "{incremental_first}");
    let full_between = error_message(&day.morning, &[&day.evening], &day.evening);
    assert!(full_between.contains("--incremental wants incremental exports"), "{full_between}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    /// For any two tables, the reported differences are exactly those between the tables.
    #[test]
    fn differences_are_those_of_the_tables(
        left in prop::collection::btree_map(0..60_u32, 0..4_u32, 0..60),
        right in prop::collection::btree_map(0..60_u32, 0..4_u32, 0..60),
    ) {
        let bucket = tempdir().unwrap();
        let first = full_export(bucket.path(), 1, Format::DynamoDbJson, 24, &left);
        let second = full_export(bucket.path(), 2, Format::Ion, 24, &right);
        let mut options = comparison_options(&first, &[], &second);
        options.key = Some("pk".parse().unwrap());
        options.differences_max = 1_000;
        let reported = differences(&run_verify(&options).unwrap());
        let mut expected = Vec::new();
        for number in 0..60 {
            let kind = match (left.get(&number), right.get(&number)) {
                (Some(_), None) => DifferenceKind::Missing,
                (None, Some(_)) => DifferenceKind::Unexpected,
                (Some(left), Some(right)) if left != right => DifferenceKind::Differs,
                _ => continue,
            };
            expected.push((key(number), kind));
        }
        expected.sort_by_key(|(key, kind)| (key.to_string(), *kind));
        let reported: Vec<_> = reported.into_iter().map(|(key, kind, _)| (key, kind)).collect();
        prop_assert_eq!(reported, expected);
    }
}
