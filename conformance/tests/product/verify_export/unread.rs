//! Data that could not be read or verified never counts as intact.

use std::fs;

use indicatif::ProgressBar;
use lookback_conformance::verify_export::finding::Findings;
use lookback_conformance::verify_export::objects::Objects;
use lookback_conformance::verify_export::place::{ExportLocation, S3};
use lookback_conformance::verify_export::scan::Scan;
use lookback_conformance::verify_export::spill::{PLAIN_BYTES, Spill};
use lookback_conformance::verify_export::{manifests, pool};
use lookback_formats::Format;
use tempfile::tempdir;
use tokio::runtime::Runtime;

use super::exports::{full_export, objects, table};

#[test]
fn a_data_file_that_vanishes_after_the_listing_is_an_error() {
    let (bucket, runtime) = (tempdir().unwrap(), Runtime::new().unwrap());
    let folder = full_export(bucket.path(), 1, Format::DynamoDbJson, 0, &table(20));
    let location = folder.to_str().unwrap();
    let store = Objects {
        place: ExportLocation::find(location, &S3::default()).unwrap(),
        runtime: runtime.handle().clone(),
    };
    let findings = Findings::new(1);
    let exports = [manifests::load(0, store, location, &findings)
        .unwrap()
        .unwrap()];
    fs::remove_file(&objects(&folder.join("data"))[0]).unwrap();

    let (spill, bar) = (Spill::<PLAIN_BYTES>::new(None), ProgressBar::hidden());
    let scan = Scan::new(&exports, None, &spill, &findings, &bar);
    let error = pool::run(&scan, scan.files(), 1).unwrap_err();
    assert!(error.0.contains("was listed, but is gone"), "{error}");
}
