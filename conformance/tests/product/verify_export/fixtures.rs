//! Fixtures: exports of known tables, written to a folder.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use indicatif::ProgressBar;
use lookback_command::CommandError;
use lookback_export_files::place::S3;
use lookback_export_files::{Options, Report, verify};
use lookback_formats::{ExportPlan, Format, Sink, write_export};
use lookback_protocol::export::{Change, ExportRecord};
use lookback_protocol::key::{KeyAttribute, KeySchema, KeyType};
use lookback_protocol::value::Item;
use lookback_protocol::wire::item_from_wire;
use serde_json::{Value, json};

/// Hour 0 of the fixtures, 2027-02-03T05:00:00Z, in seconds since the Unix epoch.
pub const FIRST_EXPORT_S: i64 = 1_801_630_800;
pub const HOUR_S: i64 = 3_600;

/// A table, as a map from key to value.
pub type Table = BTreeMap<u32, u32>;

/// Writes the objects of an export as files below a folder.
struct Folder<'f>(&'f Path);

impl Sink for Folder<'_> {
    fn put(&mut self, key: &str, write: &mut dyn FnMut(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
        let path = self.0.join(key);
        fs::create_dir_all(path.parent().unwrap())?;
        write(&mut fs::File::create(path)?)
    }
}

pub fn item(key: u32, value: u32) -> Arc<Item> {
    let wire = json!({
        "pk": {"S": format!("key {key}")},
        "value": {"N": value.to_string()},
        "tags": {"SS": ["x", "y"]},
    });
    Arc::new(item_from_wire(serde_json::from_value(wire).unwrap()).unwrap())
}

fn key_schema() -> KeySchema {
    KeySchema { hash: KeyAttribute { name: "pk".to_owned(), kind: KeyType::S }, range: None }
}

/// Writes an export and returns its folder. `extra_members` adds members to the common ExportDescription.
fn write(bucket: &Path, export_number: u32, format: Format, extra_members: Value, records: &[ExportRecord]) -> PathBuf {
    let id = format!("01801640000000-{export_number:08x}");
    let table = "arn:aws:dynamodb:eu-west-1:111122223333:table/Orders";
    let mut members = json!({
        "ExportArn": format!("{table}/export/{id}"),
        "TableArn": table,
        "TableId": "0f0e0d0c-0b0a-4908-8706-050403020100",
        "StartTime": FIRST_EXPORT_S + 240 * HOUR_S,
        "EndTime": FIRST_EXPORT_S + 241 * HOUR_S,
        "ExportStatus": "COMPLETED",
        "S3Bucket": "demo-bucket",
        "S3Prefix": "nightly",
        "S3SseAlgorithm": "AES256",
        "ExportFormat": format.name(),
        "ItemCount": records.len(),
        "BilledSizeBytes": 10_000_000,
    });
    for (name, value) in extra_members.as_object().unwrap() {
        members[name] = value.clone();
    }
    let description = serde_json::from_value(members).unwrap();
    let plan = ExportPlan::new(&description, &key_schema()).unwrap();
    write_export(&plan, records, &mut Folder(bucket)).unwrap();
    bucket.join("nightly/AWSDynamoDB").join(id)
}

/// Writes a full export of `table` at `hour` hours after [`FIRST_EXPORT_S`], and returns its folder. `export_number`
/// makes its id unique.
pub fn full_export(bucket: &Path, export_number: u32, format: Format, hour: i64, table: &Table) -> PathBuf {
    let records = table.iter();
    let records = records.map(|(key, value)| ExportRecord::Item(item(*key, *value)));
    let records: Vec<ExportRecord> = records.collect();
    let extra_members = json!({"ExportTime": FIRST_EXPORT_S + hour * HOUR_S});
    write(bucket, export_number, format, extra_members, &records)
}

/// Writes the incremental export between two states of a table, as DynamoDB JSON, and returns its folder. `hours` is
/// its period and `tables` the states before and after.
pub fn incremental_export(
    bucket: &Path,
    export_number: u32,
    view_type: &str,
    hours: (i64, i64),
    tables: (&Table, &Table),
) -> PathBuf {
    incremental_export_in_format(Format::DynamoDbJson, bucket, export_number, view_type, hours, tables)
}

/// Like [`incremental_export`], in the given format.
pub fn incremental_export_in_format(
    format: Format,
    bucket: &Path,
    export_number: u32,
    view_type: &str,
    hours: (i64, i64),
    tables: (&Table, &Table),
) -> PathBuf {
    let (before, after) = tables;
    let changed_keys = (0..1_000_u32).filter(|key| before.get(key) != after.get(key));
    let records = changed_keys.map(|key| {
        let image = |table: &Table| table.get(&key).map(|value| item(key, *value));
        ExportRecord::Change(Change {
            write_timestamp_us: (FIRST_EXPORT_S + hours.0 * HOUR_S + 7) * 1_000_000,
            keys: key_schema().key_attributes(&item(key, 0)),
            old_image: image(before).filter(|_| view_type == "NEW_AND_OLD_IMAGES"),
            new_image: image(after),
        })
    });
    let records: Vec<ExportRecord> = records.collect();
    let extra_members = json!({
        "ExportType": "INCREMENTAL_EXPORT",
        "IncrementalExportSpecification": {
            "ExportFromTime": FIRST_EXPORT_S + hours.0 * HOUR_S,
            "ExportToTime": FIRST_EXPORT_S + hours.1 * HOUR_S,
            "ExportViewType": view_type,
        },
    });
    write(bucket, export_number, format, extra_members, &records)
}

/// A table with the given number of items.
pub fn table_of_size(items: u32) -> Table {
    (0..items).map(|key| (key, key * 10)).collect()
}

/// Options that verify `export` alone, with the key `pk`.
pub fn options(export: &Path) -> Options {
    Options {
        export: export.to_str().unwrap().to_owned(),
        incrementals: Vec::new(),
        against: None,
        key: Some("pk".parse().unwrap()),
        differences_max: 20,
        findings_max: 20,
        threads: NonZero::new(2).unwrap(),
        temp_dir: None,
        s3: S3::default(),
    }
}

/// Runs the export verification in process, on a new Tokio runtime.
pub fn run_verify(options: &Options) -> Result<Report, CommandError> {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    verify(options, runtime.handle(), &ProgressBar::hidden())
}

/// The findings of a report as (check, file name, line).
pub fn finding_locations(report: &Report) -> Vec<(&'static str, String, Option<u64>)> {
    let findings = report.findings.iter();
    let locations = findings.map(|finding| {
        let name = finding.object.rsplit('/').next().unwrap();
        (finding.check.name(), name.to_owned(), finding.line)
    });
    locations.collect()
}

/// The sorted paths of all files below `folder`.
pub fn objects(folder: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            paths.extend(objects(&path));
        } else {
            paths.push(path);
        }
    }
    paths.sort();
    paths
}
