//! Requests exports in DynamoDB JSON and Ion, and reads their files from the target's S3.
//!
//! Exports, or those in Ion, are left out if the target does not offer them (see `--lacks`).

use std::sync::atomic::Ordering;

use lookback_client::ledger::Resource;
use lookback_formats::manifest::{FileEntry, Summary};
use lookback_formats::{Format, Md5, RecordReader};
use lookback_protocol::export::ExportRecord;
use lookback_protocol::time::{MINUTE_US, SECOND_US};
use lookback_protocol::wire::export::ExportTableToPointInTimeInput;
use lookback_traffic::AdminOperation;
use lookback_traffic::artefact::export;
use serde_json::Value;

use super::{AdminClient, AdminError, Cause, Driver};
use crate::caller::micros;
use crate::lacks::{EXPORTS, ION};
use crate::report::causes::export_path;
use lookback_client::s3::{Buckets, S3Error};

/// The shortest period of an incremental export, in microseconds (EXPORT-INCR-006).
pub(super) const PERIOD_US_MIN: i64 = 15 * MINUTE_US;

const OPERATION: &str = "ExportTableToPointInTime";

impl AdminClient<'_> {
    /// Prepares the table and the bucket, and returns a request for a full export.
    pub(super) async fn export_request(&self, table: &str) -> Result<ExportTableToPointInTimeInput, AdminError> {
        let buckets = self.caller.target.buckets();
        let buckets = buckets.ok_or_else(|| AdminError::Unsupported(OPERATION.to_owned()))?;
        self.require_capability(OPERATION)?;
        self.require_capability(EXPORTS)?;
        self.set_recovery(table, true).await?;
        let s3_bucket = self.bucket(buckets).await?;
        let description = self.wait_until_active(table).await?;
        let arn = description.get("TableArn").and_then(Value::as_str);
        Ok(ExportTableToPointInTimeInput {
            table_arn: arn.unwrap_or_default().to_owned(),
            s3_bucket,
            // Optional, but some emulators fail without it.
            s3_prefix: Some("soak".to_owned()),
            ..ExportTableToPointInTimeInput::default()
        })
    }

    /// Takes one of three exports at random: a full export of the current state, a full export of a past time, or a
    /// full export of a past time followed by an incremental export from that time.
    pub(super) async fn export(&self, operation: AdminOperation, table: &str) -> Result<(), AdminError> {
        let request = self.export_request(table).await?;
        let (mut from_us, mut to_us) = (None, None);
        // `draw` is the operation's random number. Its remainder modulo 3 selects the kind of export.
        if !operation.draw.is_multiple_of(3) && self.can_window_open(table).await? {
            let begin_us = self.time_to_restore(operation, table).await?;
            from_us = Some(begin_us);
            // An incremental export covers at least 15 minutes, so it is only taken on a movable clock, where waiting
            // is free.
            let length_us = PERIOD_US_MIN + micros((operation.draw % 600) as f64);
            let is_incremental = self.caller.time.is_movable() && operation.draw % 3 == 2;
            to_us = is_incremental.then_some(begin_us + length_us);
        }
        // The low bits of the random number have already chosen the kind of export and its time, so use a high bit.
        let is_ion = (operation.draw >> 32) % 2 == 1 && self.require_capability(ION).is_ok();
        let format = if is_ion { Format::Ion } else { Format::DynamoDbJson };
        self.export_as(format, table, request, (from_us, to_us)).await
    }

    /// Takes and records a full export in this format. `period_us.0` is the time to export (`None`: now). If
    /// `period_us.1` is set, an incremental export follows that covers the period between the two times.
    pub(super) async fn export_as(
        &self,
        format: Format,
        table: &str,
        mut request: ExportTableToPointInTimeInput,
        period_us: (Option<i64>, Option<i64>),
    ) -> Result<(), AdminError> {
        // JSON is the default, and works on a service that does not know the parameter.
        request.export_format = (format != Format::DynamoDbJson).then(|| format.name().to_owned());
        let admin = AdminClient { format, ..Self::new(self.driver, self.client) };
        let result = export(&admin, table, request, period_us).await;
        result.map_err(|error| error.on_path(&admin.export_path()))
    }

    /// The recovery path of this client's last export, such as `export as ION`.
    pub(super) fn export_path(&self) -> String {
        let kind = match self.is_incremental.load(Ordering::Relaxed) {
            true => "incremental-export",
            false => "export",
        };
        export_path(kind, self.format.name())
    }

    /// The name of this run's bucket, which is created on first use.
    async fn bucket(&self, buckets: &dyn Buckets) -> Result<String, AdminError> {
        let name = self.bucket_name();
        let created = self.bucket_created.get_or_try_init(|| async {
            let created = buckets.create(&name).await;
            created.map_err(|error| format!("a bucket for exports: {error}"))
        });
        created.await?;
        Ok(name)
    }

    /// Reads a completed export and checks its files against their manifest.
    pub(super) async fn read_export(&self, manifest: &str) -> Result<Vec<ExportRecord>, AdminError> {
        let buckets = self.caller.target.buckets();
        let buckets = buckets.ok_or_else(|| AdminError::Unsupported(OPERATION.to_owned()))?;
        let bucket = &self.bucket_name();
        let summary = fetch(buckets, bucket, manifest, &SUMMARY).await?;
        let summary = Summary::read(&summary).map_err(|error| corrupt_export("invalid summary", &error))?;
        let format = Format::from_name(&summary.output_format);
        let format = format.ok_or_else(|| corrupt_export("unknown format", &"outputFormat is not known"))?;
        if format != self.format {
            // The export's items are still checked, but they prove nothing about the requested format.
            self.record_failure(Err(AdminError::Inconclusive(format!(
                "an export in {} was written in {}; if the service has no Ion, add --lacks ion",
                self.format.name(),
                format.name()
            ))));
        }
        let file_manifest = fetch(buckets, bucket, &summary.manifest_files_s3_key, &LIST_OF_FILES).await?;
        let data_files =
            FileEntry::read_all(&file_manifest).map_err(|error| corrupt_export("invalid manifest", &error))?;
        let mut records = Vec::new();
        for file in data_files {
            let bytes = fetch(buckets, bucket, &file.data_file_s3_key, &DATA_FILE).await?;
            let records_before = records.len();
            for record in RecordReader::new(&*bytes, format) {
                records.push(record.map_err(|error| corrupt_export("invalid data file", &error))?);
            }
            let md5 = Md5::of(&bytes).to_base64();
            if md5 != file.md5_checksum || (records.len() - records_before) as u64 != file.item_count {
                let kind = match (records.len() - records_before) as u64 == file.item_count {
                    true => "wrong checksum",
                    false => "wrong item count",
                };
                return Err(corrupt_export(kind, &"a data file's checksum or item count differs from the manifest"));
            }
        }
        let is_change = |record: &ExportRecord| matches!(record, ExportRecord::Change(_));
        if records.iter().any(is_change) && !records.iter().all(is_change) {
            return Err(corrupt_export(
                "mixed records",
                &"an export mixes items of a full export with changes of an incremental one",
            ));
        }
        Ok(records)
    }

    /// Waits until the target's clock has passed `at_us`.
    pub(super) async fn wait_for_target_time(&self, at_us: i64) {
        let time = &self.caller.time;
        let remaining_us = at_us - self.caller.target_now_us().unwrap_or(at_us);
        // The extra second covers the error of the clock estimate.
        time.sleep_until(time.now_us() + remaining_us.max(0) + SECOND_US).await;
    }
}

impl Driver {
    fn bucket_name(&self) -> String {
        // `lookback sweep` recognises a run's names by the number after the prefix.
        format!("{}-0-exports", self.prefix).to_lowercase()
    }

    /// Deletes the export bucket and its contents.
    pub(crate) async fn remove_bucket(&self) {
        if self.bucket_created.initialized() {
            let _task = self.caller.time.register_task();
            self.record_failure(self.remove(&Resource::Bucket(self.bucket_name())).await);
        }
    }
}

/// The violation if a file of an export does not exist.
struct MissingFile {
    /// What identifies it in expectations.
    kind: &'static str,
    message: &'static str,
}

const SUMMARY: MissingFile = MissingFile {
    kind: "no summary",
    message: "manifest-summary.json does not exist, although DescribeExport reports COMPLETED and names it",
};
const LIST_OF_FILES: MissingFile = MissingFile {
    kind: "no list of files",
    message: "manifest-files.json does not exist, although manifest-summary.json names it",
};
const DATA_FILE: MissingFile =
    MissingFile { kind: "no data file", message: "a data file does not exist, although manifest-files.json lists it" };

async fn fetch(
    buckets: &dyn Buckets,
    bucket: &str,
    key: &str,
    if_missing: &MissingFile,
) -> Result<Vec<u8>, AdminError> {
    match buckets.get(bucket, key).await {
        Ok(fetched) => Ok(fetched.bytes),
        Err(S3Error::Missing(_)) => Err(corrupt_export(if_missing.kind, &if_missing.message)),
        Err(error) => Err(format!("a file of an export: {error}").into()),
    }
}

pub(super) fn corrupt_export(kind: &str, reason: &dyn std::fmt::Display) -> AdminError {
    AdminError::CorruptExport(Cause::new("export", kind), reason.to_string())
}
