//! Data that could not be read or verified never counts as intact.

use std::fs;
use std::num::NonZero;
use std::sync::Arc;

use flate2::read::GzDecoder;
use indicatif::ProgressBar;
use lookback_export_files::band::RestoreWindow;
use lookback_export_files::finding::Findings;
use lookback_export_files::objects::Objects;
use lookback_export_files::place::{ExportLocation, S3};
use lookback_export_files::scan::Scan;
use lookback_export_files::spill::{PLAIN_BYTES, Spill};
use lookback_export_files::table::TableScan;
use lookback_export_files::{Extras, manifests, verify_with};
use lookback_formats::Format;
use lookback_in_process::model::Model;
use lookback_reference::Settings;
use tempfile::tempdir;
use tokio::runtime::Runtime;

use super::fixtures::{
    FIRST_EXPORT_S, HOUR_S, full_export, incremental_export, objects, options, run_verify, table_of_size,
};
use crate::orders::OrdersFixture;

#[test]
fn a_data_file_that_vanishes_after_the_listing_is_an_error() {
    let (bucket, runtime) = (tempdir().unwrap(), Runtime::new().unwrap());
    let folder = full_export(bucket.path(), 1, Format::DynamoDbJson, 0, &table_of_size(20));
    let location = folder.to_str().unwrap();
    let store =
        Objects { place: ExportLocation::find(location, &S3::default()).unwrap(), runtime: runtime.handle().clone() };
    let findings = Findings::new(1);
    let exports = [manifests::load(0, store, location, &findings).unwrap().unwrap()];
    fs::remove_file(&objects(&folder.join("data"))[0]).unwrap();

    let (spill, bar) = (Spill::<PLAIN_BYTES>::new(None), ProgressBar::hidden());
    let scan = Scan::new(&exports, None, &spill, &findings, &bar);
    let error = scan.run(1).unwrap_err();
    assert!(error.0.contains("was listed, but is gone"), "{error}");
}

#[test]
fn differences_are_not_classified_by_an_export_whose_checksums_cannot_be_verified() {
    let (bucket, changes) = (tempdir().unwrap(), tempdir().unwrap());
    let runtime = Runtime::new().unwrap();
    let live = runtime.block_on(async {
        let orders = OrdersFixture::create_on(Model::new(Settings::default())).await;
        TableScan::open(Arc::new(orders.target), "orders", NonZero::<u32>::MIN).await.unwrap()
    });
    let mut options = options(&full_export(bucket.path(), 1, Format::DynamoDbJson, 0, &table_of_size(2)));
    options.against = Some(live.location());
    let extras = Extras { tables: vec![live], keeps_differences: true, ..Extras::default() };
    let incremental =
        incremental_export(changes.path(), 2, "NEW_AND_OLD_IMAGES", (0, 1), (&table_of_size(2), &table_of_size(9)));
    // Explains the differences by the incremental export, as for a restore to `end_us`. Its period starts at `base_us`.
    let classify = || {
        let end_us = (FIRST_EXPORT_S + HOUR_S) * 1_000_000;
        let window = RestoreWindow {
            instants_us: end_us..=end_us,
            base_us: FIRST_EXPORT_S * 1_000_000,
            samples: vec![(end_us, incremental.display().to_string())],
        };
        verify_with(&options, &extras, runtime.handle(), &ProgressBar::hidden()).unwrap().classify_differences(
            window,
            &options,
            &extras,
            runtime.handle(),
        )
    };
    classify().unwrap();

    for path in objects(changes.path()) {
        if path.extension().is_some_and(|extension| extension == "gz") {
            let text = std::io::read_to_string(GzDecoder::new(fs::File::open(&path).unwrap()));
            fs::write(&path, text.unwrap()).unwrap();
        }
    }
    let error = classify().unwrap_err();
    assert!(error.0.contains("not verified"), "{error}");
}

#[test]
fn data_files_with_short_manifests_or_none_are_read_and_compared() {
    let bucket = tempdir().unwrap();
    let export = |id, size| {
        let table = table_of_size(size);
        full_export(bucket.path(), id, Format::DynamoDbJson, 0, &table)
    };
    let (bare, same, larger) = (export(1, 20), export(2, 20), export(3, 21));
    let against = |other: &std::path::Path| {
        let mut options = options(&bare);
        options.against = Some(other.display().to_string());
        let report = run_verify(&options).unwrap();
        assert!(!report.sound, "{}", report.json());
        assert_eq!(report.exports[0].read.as_ref().unwrap().records, 20);
        report.is_damaged()
    };
    let entries = fs::read_to_string(bare.join("manifest-files.json")).unwrap();
    for file in objects(&bare) {
        if file.parent() == Some(&bare) {
            fs::remove_file(file).unwrap();
        }
    }
    assert_eq!([against(&same), against(&larger)], [false, true]);

    let entries = entries.replace("md5Checksum", "other");
    fs::write(bare.join("manifest-files.json"), entries).unwrap();
    for (count, is_damaged) in [(20, false), (21, true)] {
        let summary = format!(r#"{{"itemCount":{count},"outputFormat":"DYNAMODB_JSON"}}"#);
        fs::write(bare.join("manifest-summary.json"), summary).unwrap();
        assert_eq!(against(&same), is_damaged);
    }
}
