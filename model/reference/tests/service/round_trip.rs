//! Round-trip tests: exporting a table to files in either format and importing them preserves the items and their
//! counts.
//!
//! The checks from `lookback_formats::laws` (`imported`, `formats_agree`) return the violations that they find.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::Arc;

use lookback_formats::import::ImportSource;
use lookback_formats::laws::{ImportCounts, Table, formats_agree, imported, table_of};
use lookback_formats::manifest::{FileEntry, Summary};
use lookback_formats::{ExportPlan, Format, RecordReader, Sink, write_export};
use lookback_protocol::value::Item;
use lookback_reference::{Choices, Failure};
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::fixture::{TestService, merged, table_creation_parameters, text};

#[derive(Default)]
struct Bucket(BTreeMap<String, Vec<u8>>);

impl Sink for Bucket {
    fn put(&mut self, key: &str, write: &mut dyn FnMut(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
        let mut bytes = Vec::new();
        write(&mut bytes)?;
        self.0.insert(key.to_owned(), bytes);
        Ok(())
    }
}

/// Writes the next due export, as a server would, and returns its description.
fn run_pending_export(aws: &mut TestService, bucket: &mut Bucket) -> Value {
    let due = aws.wait_for_due_export();
    let arn = due.description.export_arn.clone().unwrap();
    let plan = ExportPlan::new(&due.description, &due.key).unwrap();
    write_export(&plan, &due, bucket).unwrap();
    aws.service.export_written(&arn, Ok(()));
    aws.describe_export(&arn)
}

/// Reads the next due import, as a server would, and returns its description.
fn run_pending_import(aws: &mut TestService, bucket: &Bucket) -> Value {
    let due = aws.wait_for_due_import().description;
    let arn = due.import_arn.clone().unwrap();
    let source = due.s3_bucket_source.as_ref().unwrap();
    let prefix = source.s3_key_prefix.as_deref().unwrap_or_default();
    let objects = bucket.0.iter().filter(|(key, _)| key.starts_with(prefix));
    assert!(aws.service.open_import(&arn));
    let mut bytes = 0;
    for (_, object) in objects {
        let mut items = ImportSource::of(&due).unwrap().read(&**object);
        aws.service.import_items(&arn, &mut items);
        bytes += items.bytes();
    }
    aws.service.import_ended(&arn, Ok(bytes));
    aws.wait_for_import(&arn)
}

fn import_parameters(prefix: &str, format: &str, compression: &str) -> Value {
    json!({
        "S3BucketSource": {"S3Bucket": "demo-bucket", "S3KeyPrefix": prefix},
        "InputFormat": format,
        "InputCompressionType": compression,
    })
}

/// Creates a table with the given number of items and exports it. Returns the fixture, the bucket, the export's
/// description and its folder.
fn export_sample_table(items: usize, format: &str) -> (TestService, Bucket, Value, String) {
    // The test plays the part of S3, and `exact` selects short, fixed delays.
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table_with_pitr("music");
    for number in 0..items {
        let item = json!({
            "pk": format!("k{number}"),
            "n": number * 100,
            "set": {"wire": {"NS": ["1", "2.5", "600"]}},
            "bytes": {"wire": {"B": "AP8="}},
            "list": [1, null, true, {"in ner": "x\"y\\z\n"}],
        });
        aws.put("music", item);
    }
    aws.start_export("music", json!({"S3Prefix": "nightly", "ExportFormat": format}));
    let mut bucket = Bucket::default();
    let description = run_pending_export(&mut aws, &mut bucket);
    let manifest = text(&description["ExportManifest"]);
    let folder = manifest.strip_suffix("manifest-summary.json").unwrap();
    (aws, bucket, description.clone(), folder.to_owned())
}

#[test]
fn export_then_import_preserves_items_and_counts() {
    for format in ["DYNAMODB_JSON", "ION"] {
        let (mut aws, bucket, export, folder) = export_sample_table(50, format);
        let request = import_parameters(&format!("{folder}data/"), format, "GZIP");
        aws.start_import("copy", request);
        let import = run_pending_import(&mut aws, &bucket);
        assert_eq!(import["ImportStatus"], "COMPLETED", "{import}");
        let count = |description: &Value, name: &str| description[name].as_u64().unwrap();
        let counts = ImportCounts {
            exported: count(&export, "ItemCount"),
            processed: count(&import, "ProcessedItemCount"),
            imported: count(&import, "ImportedItemCount"),
            errors: count(&import, "ErrorCount"),
        };
        let (exported, scanned) = (aws.items("music"), aws.items("copy"));
        assert_eq!(imported(&exported, &scanned, counts), []);
    }
}

/// Parses the bucket's data files into a table keyed by `pk`.
fn read_data_files(bucket: &Bucket, format: &str) -> Table<String, Arc<Item>> {
    let format = Format::from_name(format).unwrap();
    let files = bucket.0.iter().filter(|(key, _)| key.ends_with(".gz"));
    let records = files.flat_map(|(_, bytes)| RecordReader::new(&**bytes, format));
    let loaded = table_of(records.map(Result::unwrap), &"pk".parse().unwrap());
    assert_eq!(loaded.duplicates, Vec::<String>::new());
    assert_eq!(loaded.strangers, 0);
    loaded.found
}

#[test]
fn both_formats_hold_the_same_items() {
    let [json, ion] = ["DYNAMODB_JSON", "ION"].map(|format| {
        let (_, bucket, ..) = export_sample_table(50, format);
        read_data_files(&bucket, format)
    });
    assert_eq!(json.len(), 50);
    assert_eq!(formats_agree(&json, &ion), []);
}

/// EXPORT-FORMAT-017, -025.
#[test]
fn manifests_match_the_description() {
    let (_, bucket, description, _) = export_sample_table(20, "DYNAMODB_JSON");
    let summary = &bucket.0[&text(&description["ExportManifest"])];
    let summary = Summary::read(summary).unwrap();
    let files = FileEntry::read_all(&bucket.0[&summary.manifest_files_s3_key]).unwrap();
    let items: u64 = files.iter().map(|file| file.item_count).sum();
    assert_eq!(items, summary.item_count);
    assert_eq!(json!(summary.item_count), description["ItemCount"]);
    assert_eq!(json!(summary.export_arn), description["ExportArn"]);
    let summary_json = serde_json::to_value(&summary).unwrap();
    assert_eq!(summary_json["exportTime"], summary_json["startTime"]);
}

/// IMPORT-028: importing the export's root folder also parses the manifests. With the wrong compression no item parses.
#[test]
fn importing_the_root_folder_or_with_the_wrong_compression_fails() {
    let (mut aws, bucket, _, folder) = export_sample_table(8, "DYNAMODB_JSON");
    aws.start_import("root", import_parameters(&folder, "DYNAMODB_JSON", "GZIP"));
    let root = run_pending_import(&mut aws, &bucket);
    assert_eq!(root["ImportStatus"], "FAILED");
    assert_eq!(root["ImportedItemCount"], 8);
    assert_eq!(root["ErrorCount"], 4, "the two manifests and their two checksum files are not items");
    let data = format!("{folder}data/");
    aws.start_import("plain", import_parameters(&data, "DYNAMODB_JSON", "NONE"));
    let plain = run_pending_import(&mut aws, &bucket);
    assert_eq!(plain["ImportStatus"], "FAILED");
    assert_eq!(plain["ImportedItemCount"], 0);
}

/// The same requests at the same instants write the same bytes.
#[test]
fn exports_are_byte_for_byte_deterministic() {
    let (_, first, ..) = export_sample_table(30, "ION");
    let (_, second, ..) = export_sample_table(30, "ION");
    assert_eq!(first.0, second.0);
}

/// A bucket that rejects every write as if the disk were full. No manifest may be written after a data write fails.
struct FullBucket;

impl Sink for FullBucket {
    fn put(&mut self, key: &str, _: &mut dyn FnMut(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
        assert!(!key.contains("manifest"), "a manifest was written after a data write failed");
        Err(io::Error::other("no space left"))
    }
}

#[test]
fn a_full_disk_fails_the_export_without_a_manifest() {
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table_with_pitr("music");
    aws.start_export("music", json!({}));
    let due = aws.wait_for_due_export();
    let arn = due.description.export_arn.clone().unwrap();
    let plan = ExportPlan::new(&due.description, &due.key).unwrap();
    let error = write_export(&plan, &due, &mut FullBucket).unwrap_err();
    let failure = Failure::new("S3Unavailable", error.to_string());
    aws.service.export_written(&arn, Err(failure));
    let description = aws.describe_export(&arn);
    assert_eq!(description["ExportStatus"], "FAILED");
    assert_eq!(description["FailureMessage"], "no space left");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn any_table_survives_export_and_import(items in prop::collection::btree_map("[a-z]{1,4}", any::<i64>(), 0..30)) {
        for format in ["DYNAMODB_JSON", "ION"] {
            let mut aws = TestService::with_buckets(Choices::exact());
            aws.create_table_with_pitr("music");
            for (pk, v) in &items {
                aws.put("music", json!({"pk": pk, "v": v}));
            }
            aws.start_export("music", json!({"ExportFormat": format}));
            let mut bucket = Bucket::default();
            run_pending_export(&mut aws, &mut bucket);
            let parameters = json!({"TableCreationParameters": table_creation_parameters("copy")});
            let data: Vec<(String, Vec<u8>)> = bucket
                .0
                .into_iter()
                .filter(|(key, _)| key.ends_with(".gz"))
                .collect();
            let bucket = Bucket(data.into_iter().collect());
            let request = merged(import_parameters("AWSDynamoDB/", format, "GZIP"), parameters);
            aws.start_import("copy", request);
            let import = run_pending_import(&mut aws, &bucket);
            prop_assert_eq!(&import["ProcessedItemCount"], &json!(items.len()));
            prop_assert_eq!(aws.items("copy"), aws.items("music"));
        }
    }
}
