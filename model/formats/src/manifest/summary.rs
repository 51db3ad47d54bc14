//! manifest-summary.json (EXPORT-FORMAT-012..018).

use lookback_protocol::export::ExportLayout;
use lookback_protocol::wire::Timestamp;
use lookback_protocol::wire::export::ExportDescription;
use serde::{Deserialize, Serialize};

use super::ManifestTime;
use super::fields::Kind::{self, Count, Text, Time};
use super::fields::Need::{self, Essential, Optional, Required};
use super::fields::{Salvaged, salvage};
use crate::error::FormatError;

const FIELDS: [(&str, Kind, Need); 19] = [
    ("version", Text, Required),
    ("exportArn", Text, Required),
    ("startTime", Time, Required),
    ("endTime", Time, Required),
    ("tableArn", Text, Required),
    ("tableId", Text, Required),
    ("exportTime", Time, Optional),
    ("exportFromTime", Time, Optional),
    ("exportToTime", Time, Optional),
    ("s3Bucket", Text, Required),
    ("s3Prefix", Text, Optional),
    ("s3SseAlgorithm", Text, Required),
    ("s3SseKmsKeyId", Text, Optional),
    ("manifestFilesS3Key", Text, Required),
    ("billedSizeBytes", Count, Required),
    ("itemCount", Count, Required),
    ("outputFormat", Text, Essential),
    ("outputView", Text, Optional),
    ("exportType", Text, Optional),
];

/// The summary of an export: its members in the order in which the service writes them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Summary {
    /// `2020-06-30` for full exports, `2023-08-01` for incremental ones (EXPORT-FORMAT-013).
    pub version: String,
    /// ExportArn.
    pub export_arn: String,
    /// StartTime.
    pub start_time: ManifestTime,
    /// EndTime.
    pub end_time: ManifestTime,
    /// TableArn.
    pub table_arn: String,
    /// TableId.
    pub table_id: String,
    /// The instant of a full export.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub export_time: Option<ManifestTime>,
    /// The start of an incremental export's period, inclusive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub export_from_time: Option<ManifestTime>,
    /// The end of an incremental export's period, exclusive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub export_to_time: Option<ManifestTime>,
    /// S3Bucket.
    pub s3_bucket: String,
    /// S3Prefix, null if the export request omitted it (EXPORT-FORMAT-014).
    pub s3_prefix: Option<String>,
    /// `AES256` or `KMS`.
    pub s3_sse_algorithm: String,
    /// S3SseKmsKeyId, null if the export request omitted it.
    pub s3_sse_kms_key_id: Option<String>,
    /// The key of manifest-files.json, from the root of the bucket (EXPORT-FORMAT-025).
    #[serde(rename = "manifestFilesS3Key")]
    pub manifest_files_s3_key: String,
    /// BilledSizeBytes.
    pub billed_size_bytes: u64,
    /// The total number of records in the data files (EXPORT-FORMAT-017).
    pub item_count: u64,
    /// `DYNAMODB_JSON` or `ION`.
    pub output_format: String,
    /// The ExportViewType of an incremental export: `NEW_AND_OLD_IMAGES` or `NEW_IMAGE`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub output_view: Option<String>,
    /// `INCREMENTAL_EXPORT`; full exports have none, or `FULL_EXPORT` (EXPORT-FORMAT-015).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub export_type: Option<String>,
}

impl Summary {
    /// The summary of a completed export.
    ///
    /// # Errors
    /// [`FormatError::Whole`]: the description lacks a member of a completed export.
    pub fn of(description: &ExportDescription, layout: &ExportLayout) -> Result<Self, FormatError> {
        let period = description.incremental_export_specification.as_ref();
        let time = |time: Option<Timestamp>| time.map(|time| ManifestTime(time.0));
        let version = match period {
            None => "2020-06-30",
            Some(_) => "2023-08-01",
        };
        Ok(Self {
            version: version.to_owned(),
            export_arn: required("ExportArn", description.export_arn.as_ref())?,
            start_time: required("StartTime", time(description.start_time).as_ref())?,
            end_time: required("EndTime", time(description.end_time).as_ref())?,
            table_arn: required("TableArn", description.table_arn.as_ref())?,
            table_id: required("TableId", description.table_id.as_ref())?,
            export_time: time(description.export_time),
            export_from_time: period.and_then(|period| time(period.export_from_time)),
            export_to_time: period.and_then(|period| time(period.export_to_time)),
            s3_bucket: required("S3Bucket", description.s3_bucket.as_ref())?,
            s3_prefix: description.s3_prefix.clone(),
            s3_sse_algorithm: required("S3SseAlgorithm", description.s3_sse_algorithm.as_ref())?,
            s3_sse_kms_key_id: description.s3_sse_kms_key_id.clone(),
            manifest_files_s3_key: layout.manifest_files(),
            billed_size_bytes: required_count("BilledSizeBytes", description.billed_size_bytes)?,
            item_count: required_count("ItemCount", description.item_count)?,
            output_format: required("ExportFormat", description.export_format.as_ref())?,
            output_view: period.and_then(|period| period.export_view_type.clone()),
            export_type: period.map(|_| "INCREMENTAL_EXPORT".to_owned()),
        })
    }

    /// Serialises the summary as one line of JSON without a line feed (EXPORT-FORMAT-012).
    pub fn write(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Parses the content of manifest-summary.json.
    ///
    /// # Errors
    /// [`FormatError::Whole`]: the JSON is invalid, or a member is missing or has the wrong type.
    pub fn read(bytes: &[u8]) -> Result<Self, FormatError> {
        Self::salvage(bytes).whole().map_err(FormatError::Whole)
    }

    /// Like [`Self::read`], but goes on past the fields that a reader of the data can do without.
    pub fn salvage(bytes: &[u8]) -> Salvaged<Self> {
        salvage(bytes, &FIELDS)
    }
}

fn required<T: Clone>(member: &str, value: Option<&T>) -> Result<T, FormatError> {
    let missing = || FormatError::Whole(format!("the export has no {member}: it is not completed"));
    value.cloned().ok_or_else(missing)
}

fn required_count(member: &str, value: Option<i64>) -> Result<u64, FormatError> {
    let value = required(member, value.as_ref())?;
    u64::try_from(value).map_err(|_| FormatError::Whole(format!("{member} is below zero: {value}")))
}
