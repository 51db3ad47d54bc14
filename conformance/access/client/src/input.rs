//! The fields by which a request names tables, backups, jobs and times:
//!
//! ```
//! use lookback_client::{Operation, Request};
//!
//! let body = serde_json::json!({ "BackupArn": "arn:...", "TargetTableName": "copy" });
//! let request = Request::of(Operation::RestoreTableFromBackup, &body);
//! assert_eq!(request.created_table(), Some("copy"));
//! assert_eq!(request.input().backup_arn.as_deref(), Some("arn:..."));
//! ```
//!
//! A case may send a wrong body on purpose, so a [`Body`] keeps its bytes, and a field of the wrong type counts as
//! absent.

use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use serde_json::Value;

use crate::Operation;

/// The bytes of a request's body. Its clones share them, and what has been parsed.
#[derive(Clone, Default)]
pub struct Body(Arc<Content>);

#[derive(Default)]
struct Content {
    bytes: Vec<u8>,
    /// Parsed on first use, because most requests are item writes, whose `Input` is never needed.
    input: OnceLock<Box<Input>>,
}

impl Body {
    pub fn input(&self) -> &Input {
        self.0.input.get_or_init(|| Box::new(Input::of(&self.json())))
    }

    /// The whole body, for code that shows it, or sends a changed copy. Null if it is not JSON.
    pub fn json(&self) -> Value {
        // `from_slice` would be compiled here, and so without optimisation in a debug build.
        str::from_utf8(&self.0.bytes).unwrap_or_default().parse().unwrap_or_default()
    }
}

impl From<Vec<u8>> for Body {
    fn from(bytes: Vec<u8>) -> Self {
        Self(Arc::new(Content { bytes, input: OnceLock::new() }))
    }
}

impl From<String> for Body {
    fn from(text: String) -> Self {
        text.into_bytes().into()
    }
}

impl Deref for Body {
    type Target = Vec<u8>;

    fn deref(&self) -> &Vec<u8> {
        &self.0.bytes
    }
}

impl PartialEq for Body {
    fn eq(&self, other: &Self) -> bool {
        self.0.bytes == other.0.bytes
    }
}

impl fmt::Debug for Body {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        String::from_utf8_lossy(&self.0.bytes).fmt(out)
    }
}

/// What a request says about tables, backups, jobs and times. Tables are names or ARNs, as the request has them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Input {
    pub table_name: Option<String>,
    /// The table that is read or changed, or from which something is recovered, whichever field names it.
    pub source_table: Option<String>,
    /// The table that a restore or an import creates.
    pub target_table: Option<String>,
    pub resource_arn: Option<String>,
    /// The index that a Query or a Scan reads.
    pub index_name: Option<String>,
    /// The global index that an UpdateTable creates.
    pub new_index: Option<String>,
    pub backup_arn: Option<String>,
    pub export_arn: Option<String>,
    pub import_arn: Option<String>,
    /// The `BackupType` that a listing asks for.
    pub backup_type: Option<String>,
    /// The `TimeRangeLowerBound` of a listing.
    pub created_since_s: Option<f64>,
    /// The time of a point-in-time restore or of a full export, or the end of an incremental export's period.
    pub time_s: Option<f64>,
    pub incremental: Option<IncrementalExport>,
    /// The `FilterSpecification` of an export.
    pub export_filter: Option<Value>,
    /// The bucket that an export writes to, or an import reads from.
    pub bucket: Option<String>,
    /// The prefix of the objects in that bucket.
    pub prefix: Option<String>,
    pub enables_recovery: bool,
    pub recovery_period_days: Option<f64>,
    pub enables_time_to_live: bool,
    pub time_to_live_attribute: Option<String>,
    /// Whether it has an idempotency token.
    pub has_token: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct IncrementalExport {
    pub from_s: Option<f64>,
    pub has_old_images: bool,
}

impl Input {
    /// Reads a body, or the input of a step. A step may have a variable in the place of a time, which is then `None`.
    #[allow(clippy::indexing_slicing, reason = "indexing a `Value` gives null for whatever is missing")]
    pub fn of(body: &Value) -> Self {
        let text = |fields: &[&Value]| fields.iter().find_map(|it| it.as_str()).map(str::to_owned);
        let source_tables = [&body["TableName"], &body["TableArn"], &body["SourceTableName"], &body["SourceTableArn"]];
        let period = &body["IncrementalExportSpecification"];
        let times = [&body["RestoreDateTime"], &period["ExportToTime"], &body["ExportTime"]];
        let recovery = &body["PointInTimeRecoverySpecification"];
        let time_to_live = &body["TimeToLiveSpecification"];
        let files = &body["S3BucketSource"];
        Self {
            table_name: text(&[&body["TableName"]]),
            source_table: text(&source_tables),
            target_table: text(&[&body["TargetTableName"], &body["TableCreationParameters"]["TableName"]]),
            resource_arn: text(&[&body["ResourceArn"]]),
            index_name: text(&[&body["IndexName"]]),
            new_index: text(&[&body["GlobalSecondaryIndexUpdates"][0]["Create"]["IndexName"]]),
            backup_arn: text(&[&body["BackupArn"]]),
            export_arn: text(&[&body["ExportArn"]]),
            import_arn: text(&[&body["ImportArn"]]),
            backup_type: text(&[&body["BackupType"]]),
            created_since_s: body["TimeRangeLowerBound"].as_f64(),
            time_s: times.iter().find_map(|it| it.as_f64()),
            incremental: period.get("ExportFromTime").map(|from| IncrementalExport {
                from_s: from.as_f64(),
                has_old_images: period["ExportViewType"] != "NEW_IMAGE",
            }),
            export_filter: body.get("FilterSpecification").cloned(),
            bucket: text(&[&body["S3Bucket"], &files["S3Bucket"]]),
            prefix: text(&[&body["S3Prefix"], &files["S3KeyPrefix"]]),
            enables_recovery: recovery["PointInTimeRecoveryEnabled"] == true,
            recovery_period_days: recovery["RecoveryPeriodInDays"].as_f64(),
            enables_time_to_live: time_to_live["Enabled"] == true,
            time_to_live_attribute: text(&[&time_to_live["AttributeName"]]),
            has_token: !(body["ClientToken"].is_null() && body["ClientRequestToken"].is_null()),
        }
    }

    /// The table that this input creates, if it is that of `operation`.
    pub fn created_table(&self, operation: Operation) -> Option<&str> {
        match operation {
            Operation::CreateTable => self.table_name.as_deref(),
            _ => self.target_table.as_deref().filter(|_| operation.creates_table()),
        }
    }

    /// The table that is created, or else the one in the field `TableName`.
    pub fn new_or_named_table(&self) -> Option<&str> {
        self.target_table.as_deref().or(self.table_name.as_deref())
    }

    /// The ARN of the backup, export or import that the request is about.
    pub fn job_arn(&self) -> Option<&str> {
        [&self.backup_arn, &self.export_arn, &self.import_arn].into_iter().find_map(Option::as_deref)
    }

    pub fn lists_system_backups(&self) -> bool {
        self.backup_type.as_deref() == Some("SYSTEM")
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_malformed_body_has_no_fields() {
        let wrong_types = r#"{"TableName": 1, "TableCreationParameters": [], "ExportTime": "noon"}"#;
        for text in [wrong_types, "[1]", "null", r#"{"TableName": "#, ""] {
            assert_eq!(*Body::from(text.to_owned()).input(), Input::default(), "{text}");
        }
    }

    #[test]
    fn an_incremental_export_has_its_period() {
        let period = json!({ "ExportFromTime": 10, "ExportToTime": 910, "ExportViewType": "NEW_IMAGE" });
        let input = Input::of(&json!({ "TableArn": "arn", "IncrementalExportSpecification": period }));
        assert_eq!(input.incremental, Some(IncrementalExport { from_s: Some(10.0), has_old_images: false }));
        assert_eq!((input.source_table.as_deref(), input.time_s), (Some("arn"), Some(910.0)));
    }

    #[test]
    fn only_an_operation_that_creates_a_table_names_a_new_one() {
        let input = Input::of(&json!({ "TableName": "old", "TargetTableName": "new" }));
        assert_eq!(input.created_table(Operation::RestoreTableFromBackup), Some("new"));
        assert_eq!(input.created_table(Operation::CreateTable), Some("old"));
        assert_eq!(input.created_table(Operation::CreateBackup), None);
    }
}
