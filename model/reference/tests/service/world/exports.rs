//! Test helpers for exports.

use std::collections::BTreeMap;

use lookback_protocol::export::ExportRecord;
use lookback_protocol::value::Item;
use lookback_protocol::wire::write_item;
use lookback_reference::{Buckets, Choices, DueExport, Service, Settings};
use serde_json::{Value, json};

use super::recovery::us_to_timestamp;
use super::{ACCOUNT, ErrorResponse, HOME_REGION, Items, START_US, World, merged, plain, text};

/// The description and records of a completed export.
pub struct CompletedExport {
    /// The ExportDescription after the export has completed.
    pub description: Value,
    /// The exported items or changes, as plain JSON (see `plain_record`).
    pub records: Vec<Value>,
}

/// An item as plain JSON.
fn plain_item(item: &Item) -> Value {
    let mut bytes = Vec::new();
    write_item(item, &mut bytes);
    plain(&serde_json::from_slice(&bytes).unwrap())
}

/// A record as plain JSON: the item itself, or a change with `keys`, `us` (the write time), and `old` and `new` if
/// those images exist.
fn plain_record(record: &ExportRecord) -> Value {
    match record {
        ExportRecord::Item(item) => plain_item(item),
        ExportRecord::Change(change) => {
            let image = |image: &Option<_>| image.as_deref().map(plain_item);
            let mut record =
                json!({"keys": plain_item(&change.keys), "us": change.write_timestamp_us});
            for (name, image) in [
                ("old", image(&change.old_image)),
                ("new", image(&change.new_image)),
            ] {
                if let Some(image) = image {
                    record[name] = image;
                }
            }
            record
        }
    }
}

/// The exported items or changes, as plain JSON.
pub fn records(due: &DueExport) -> Vec<Value> {
    due.records().map(|record| plain_record(&record)).collect()
}

impl CompletedExport {
    /// The items of a full export by the text of their key `pk`.
    pub fn items(&self) -> Items {
        let items = self.records.iter();
        items
            .map(|item| (text(&item["pk"]), item.clone()))
            .collect()
    }

    /// The records of an incremental export by the text of their key `pk`.
    pub fn changes(&self) -> BTreeMap<String, Value> {
        let records = self.records.iter();
        records
            .map(|record| (text(&record["keys"]["pk"]), record.clone()))
            .collect()
    }
}

/// The ARN of a table.
pub fn table_arn(table: &str) -> String {
    format!("arn:aws:dynamodb:{HOME_REGION}:{ACCOUNT}:table/{table}")
}

/// The request parameters for an incremental export between two times.
pub fn export_period(from_us: i64, to_us: i64) -> Value {
    json!({
        "ExportType": "INCREMENTAL_EXPORT",
        "IncrementalExportSpecification": {
            "ExportFromTime": us_to_timestamp(from_us),
            "ExportToTime": us_to_timestamp(to_us),
        },
    })
}

/// The request parameters for a full export as of a time.
pub fn export_time(us: i64) -> Value {
    json!({"ExportTime": us_to_timestamp(us)})
}

fn export_input(table: &str, parameters: Value) -> Value {
    merged(
        json!({"TableArn": table_arn(table), "S3Bucket": "demo-bucket"}),
        parameters,
    )
}

impl World {
    /// A fixture in which the test plays the part of S3: it collects the records of exports and supplies those of
    /// imports.
    pub fn with_buckets(choices: Choices) -> Self {
        let settings = Settings {
            choices,
            ..Settings::default()
        };
        let service = Service::new(settings.clone()).with_buckets(Buckets::Served);
        Self {
            service,
            ..Self::new(settings, START_US)
        }
    }

    /// Calls ExportTableToPointInTime and returns the ExportDescription.
    pub fn start_export(&mut self, table: &str, parameters: Value) -> Value {
        self.ok("ExportTableToPointInTime", export_input(table, parameters))["ExportDescription"]
            .take()
    }

    /// Calls ExportTableToPointInTime, which must fail, and returns its error.
    pub fn expect_export_error(&mut self, table: &str, parameters: Value) -> ErrorResponse {
        self.expect_error("ExportTableToPointInTime", export_input(table, parameters))
    }

    pub fn describe_export(&mut self, arn: &str) -> Value {
        self.ok("DescribeExport", json!({"ExportArn": arn}))["ExportDescription"].take()
    }

    /// Starts an export, waits until it completes or fails, and returns its description.
    pub fn export(&mut self, table: &str, parameters: Value) -> Value {
        let description = self.start_export(table, parameters);
        let arn = text(&description["ExportArn"]);
        self.wait_for_export(&arn)
    }

    /// Advances the clock until an export has ended. Returns its description.
    pub fn wait_for_export(&mut self, arn: &str) -> Value {
        loop {
            let description = self.describe_export(arn);
            if description["ExportStatus"] != "IN_PROGRESS" {
                return description;
            }
            self.now_us = self.service.next_due(self.now_us).unwrap();
        }
    }

    /// Advances the clock until an export is ready to be written, and returns it.
    pub fn wait_for_due_export(&mut self) -> DueExport {
        loop {
            if let Some(due) = self.service.next_due_export(self.now_us) {
                return due;
            }
            self.now_us = self.service.next_due(self.now_us).unwrap();
        }
    }

    /// Runs an export to completion and returns its description and records. Needs [`World::with_buckets`].
    pub fn run_export(&mut self, table: &str, parameters: Value) -> CompletedExport {
        let arn = text(&self.start_export(table, parameters)["ExportArn"]);
        let due = self.wait_for_due_export();
        assert_eq!(due.description.export_arn.as_deref(), Some(&*arn));
        let records = records(&due);
        self.service.export_written(&arn, Ok(()));
        CompletedExport {
            description: self.describe_export(&arn),
            records,
        }
    }
}
