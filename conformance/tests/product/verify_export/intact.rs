//! Undamaged exports pass `verify-export`, wherever they were copied to.

use std::fs;

use lookback_formats::Format;
use tempfile::tempdir;

use super::fixtures::{full_export, incremental_export, options, run_verify, table_of_size};

#[test]
fn a_full_export_passes_in_both_formats() {
    for format in [Format::DynamoDbJson, Format::Ion] {
        let bucket = tempdir().unwrap();
        let export = full_export(bucket.path(), 1, format, 24, &table_of_size(500));
        let report = run_verify(&options(&export)).unwrap();
        assert!(report.sound, "{report:?}");
        let read = report.exports[0].read.as_ref().unwrap();
        assert_eq!((read.files, read.records), (4, 500));
        assert_eq!(report.key, Some(vec!["pk".to_owned()]));
        assert_eq!(report.notes, Vec::<String>::new());
    }
}

#[test]
fn the_key_is_inferred_from_an_incremental_export() {
    for view in ["NEW_AND_OLD_IMAGES", "NEW_IMAGE"] {
        let bucket = tempdir().unwrap();
        let export = incremental_export(bucket.path(), 1, view, (0, 24), (&table_of_size(10), &table_of_size(200)));
        let mut options = options(&export);
        options.key = None;
        let report = run_verify(&options).unwrap();
        assert!(report.sound, "{report:?}");
        assert_eq!(report.key, Some(vec!["pk".to_owned()]));
        assert_eq!(report.exports[0].read.as_ref().unwrap().records, 190);
    }
}

#[test]
fn an_empty_export_passes() {
    let bucket = tempdir().unwrap();
    let export = full_export(bucket.path(), 1, Format::DynamoDbJson, 24, &table_of_size(0));
    assert!(run_verify(&options(&export)).unwrap().sound);
}

#[test]
fn without_a_key_the_report_says_what_was_not_checked() {
    let bucket = tempdir().unwrap();
    let export = full_export(bucket.path(), 1, Format::DynamoDbJson, 24, &table_of_size(5));
    let mut options = options(&export);
    options.key = None;
    let report = run_verify(&options).unwrap();
    assert!(report.sound);
    assert!(report.notes[0].contains("--key HASH[,RANGE]"), "{report:?}");
}

#[test]
fn an_export_is_found_from_a_parent_folder_or_its_summary() {
    let bucket = tempdir().unwrap();
    let export = full_export(bucket.path(), 1, Format::DynamoDbJson, 24, &table_of_size(5));
    let parent = export.parent().unwrap();
    for location in [parent, parent.parent().unwrap(), &export.join("manifest-summary.json")] {
        let report = run_verify(&options(location)).unwrap();
        assert!(report.sound, "{location:?}");
    }
}

#[test]
fn a_full_export_passes_after_its_folder_is_moved_and_renamed() {
    let bucket = tempdir().unwrap();
    let export = full_export(bucket.path(), 1, Format::DynamoDbJson, 24, &table_of_size(5));
    let copy = bucket.path().join("copied here");
    fs::rename(export, &copy).unwrap();
    assert!(run_verify(&options(&copy)).unwrap().sound);
}

#[test]
fn a_folder_with_several_exports_is_an_error_that_lists_them() {
    let bucket = tempdir().unwrap();
    let export = full_export(bucket.path(), 1, Format::DynamoDbJson, 24, &table_of_size(5));
    full_export(bucket.path(), 2, Format::DynamoDbJson, 24, &table_of_size(5));
    let error_message = run_verify(&options(export.parent().unwrap())).unwrap_err().0;
    assert!(error_message.contains("2 exports"), "{error_message}");
    assert!(error_message.contains("01801640000000-00000002"), "{error_message}");
}

#[test]
fn a_location_without_an_export_is_an_error() {
    let bucket = tempdir().unwrap();
    let error_message = run_verify(&options(bucket.path())).unwrap_err().0;
    assert!(error_message.contains("there is no export here"), "{error_message}");
    let nowhere = bucket.path().join("nowhere");
    let error_message = run_verify(&options(&nowhere)).unwrap_err().0;
    assert!(error_message.contains("give the folder of an export"), "{error_message}");
}
