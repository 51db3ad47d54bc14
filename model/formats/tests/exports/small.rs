//! The exact output for small exports.

use std::fmt::Write as _;

use lookback_formats::manifest::FileEntry;
use lookback_formats::{DATA_FILES, ExportPlan, Md5, part_etag, write_export};
use serde_json::json;

use crate::bucket::{
    Bucket, export_to_bucket, full_export_description, in_ion, incremental_export_description, key_schema,
    order_changes, orders, record, unzipped,
};

/// Renders each object's key, size and decompressed content, in write order.
fn render(bucket: &Bucket) -> String {
    let mut text = String::new();
    for (key, bytes) in &bucket.0 {
        let content = if key.ends_with(".gz") { unzipped(bytes) } else { String::from_utf8(bytes.clone()).unwrap() };
        writeln!(text, "--- {key}: {} bytes\n{content}", bytes.len()).unwrap();
    }
    text
}

#[test]
fn a_full_export_in_json() {
    insta::assert_snapshot!(render(&export_to_bucket(&full_export_description(2), &orders())));
}

#[test]
fn a_full_export_in_ion() {
    insta::assert_snapshot!(render(&export_to_bucket(&in_ion(full_export_description(2)), &orders())));
}

#[test]
fn an_incremental_export_in_json() {
    insta::assert_snapshot!(render(&export_to_bucket(&incremental_export_description(3), &order_changes())));
}

#[test]
fn an_incremental_export_in_ion() {
    insta::assert_snapshot!(render(&export_to_bucket(&in_ion(incremental_export_description(3)), &order_changes())));
}

/// EXPORT-FORMAT-022: an empty data file from AWS has exactly these 20 bytes.
#[test]
fn an_empty_table_gives_the_same_empty_files_as_aws() {
    let bucket = export_to_bucket(&full_export_description(0), &[]);
    let empty = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0];
    assert_eq!(bucket.data_files().count(), DATA_FILES);
    assert!(bucket.data_files().all(|(_, bytes)| *bytes == empty));
}

#[test]
fn every_data_file_begins_with_the_same_gzip_header_as_on_aws() {
    let bucket = export_to_bucket(&full_export_description(2), &orders());
    let header = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff];
    assert!(bucket.data_files().all(|(_, bytes)| bytes.starts_with(&header)));
}

/// EXPORT-FORMAT-009, -010, -017.
#[test]
fn the_manifest_has_each_files_checksum_and_count() {
    let bucket = export_to_bucket(&full_export_description(2), &orders());
    let entries = FileEntry::read_all(bucket.object_ending_with("manifest-files.json")).unwrap();
    let files: Vec<_> = bucket.data_files().collect();
    assert_eq!(entries.len(), files.len());
    for (entry, (key, bytes)) in entries.iter().zip(files) {
        let md5 = Md5::of(bytes);
        assert_eq!(entry.data_file_s3_key, *key);
        assert_eq!(entry.md5_checksum, md5.to_base64());
        // The ETag is that of a multipart upload with one part.
        assert_eq!(entry.etag, part_etag(md5));
        let lines = unzipped(bytes).lines().count();
        assert_eq!(entry.item_count, lines as u64);
    }
}

/// EXPORT-FORMAT-004, -026.
#[test]
fn the_started_object_comes_first_and_the_summary_last() {
    let bucket = export_to_bucket(&full_export_description(2), &orders());
    let keys: Vec<&str> = bucket.0.iter().map(|(key, _)| key.rsplit('/').next().unwrap()).collect();
    assert_eq!(keys.first(), Some(&"_started"));
    let manifests = &keys[keys.len() - 4..];
    let expected = ["manifest-files.md5", "manifest-files.json", "manifest-summary.md5", "manifest-summary.json"];
    assert_eq!(manifests, expected);
    assert!(bucket.object_ending_with("_started").is_empty());
}

/// EXPORT-FORMAT-005.
#[test]
fn data_file_names_are_unique_and_have_26_base32_characters() {
    let (full_bucket, incremental_bucket) =
        (export_to_bucket(&full_export_description(0), &[]), export_to_bucket(&incremental_export_description(0), &[]));
    let mut names: Vec<&str> = full_bucket
        .data_files()
        .chain(incremental_bucket.data_files())
        .map(|(key, _)| key.rsplit('/').next().unwrap())
        .collect();
    for name in &names {
        let name = name.strip_suffix(".json.gz").unwrap();
        assert_eq!(name.len(), 26);
        let is_base32 = |c: char| c.is_ascii_lowercase() || ('2'..='7').contains(&c);
        assert!(name.chars().all(is_base32), "{name}");
    }
    names.sort_unstable();
    names.dedup();
    assert_eq!(names.len(), 2 * DATA_FILES);
}

/// EXPORT-FORMAT-027: items with one partition key share a file, and the files have similar sizes.
#[test]
fn items_are_spread_over_the_data_files_by_partition_key() {
    let records: Vec<_> =
        (0..400).map(|n| record(json!({"pk": {"S": format!("k{:03}", n / 2)}, "n": {"N": n.to_string()}}))).collect();
    let bucket = export_to_bucket(&full_export_description(400), &records);
    let mut file_by_key = std::collections::BTreeMap::new();
    for (file_index, (_, bytes)) in bucket.data_files().enumerate() {
        let text = unzipped(bytes);
        assert!((50..150).contains(&text.lines().count()));
        for line in text.lines() {
            let line: serde_json::Value = serde_json::from_str(line).unwrap();
            let pk = line["Item"]["pk"]["S"].as_str().unwrap().to_owned();
            assert_eq!(*file_by_key.entry(pk).or_insert(file_index), file_index);
        }
    }
    assert_eq!(file_by_key.len(), 200);
}

/// An incomplete export must not have a manifest.
#[test]
fn no_manifest_is_written_if_the_record_count_is_wrong() {
    let plan = ExportPlan::new(&full_export_description(3), &key_schema()).unwrap();
    let mut bucket = Bucket::default();
    let records = orders();
    let error = write_export(&plan, records.as_slice(), &mut bucket).unwrap_err();
    assert!(error.to_string().contains("2 items were written"), "{error}");
    assert!(bucket.0.iter().all(|(key, _)| !key.contains("manifest")));
}

#[test]
fn planning_an_unfinished_export_fails() {
    let mut description = full_export_description(0);
    description.end_time = None;
    let error = ExportPlan::new(&description, &key_schema()).unwrap_err();
    assert_eq!(error.to_string(), "the export has no EndTime: it is not completed");
}
