//! The state and description of an export (clauses `EXPORT-FULL-*` and `EXPORT-INCR-*` in `corpus/clauses`).

mod content;
mod filter;
mod kms_key;
mod output;
mod registry;
mod stages;

use std::collections::BTreeMap;

use lookback_protocol::export::ExportLayout;
use lookback_protocol::key::KeySchema;
use lookback_protocol::time::DAY_US;
use lookback_protocol::value::AttributeValue;
use lookback_protocol::wire::Timestamp;
use lookback_protocol::wire::export::{
    ExportDescription, ExportSummary, ExportTableToPointInTimeInput, IncrementalExportSpecification,
};

use crate::failure::Failure;
use crate::storage::StoreId;

pub(crate) use content::{Changes, ExportContent};
pub(crate) use filter::{Filter, read_filter_values};
pub(crate) use kms_key::missing_kms_key_failure;
pub use output::{BegunExport, DueExport, ExportProgress, PartialExport};
pub(crate) use registry::{Exports, export_arn};
pub use stages::ExportStages;

/// How long the description of an export is kept after its end (EXPORT-API-015).
const DESCRIPTION_LIFETIME_US: i64 = 90 * DAY_US;

/// The totals that a completed export reports.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ExportTotals {
    /// Items, or records of an incremental export (EXPORT-FULL-015, EXPORT-INCR-021).
    pub items: u64,
    pub billed_bytes: u64,
}

/// The progress of an export. The host is the program that embeds the model and writes to S3.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ExportStage {
    /// The data is pinned in storage (protected from garbage collection), and the host has not fetched it yet.
    Running,
    /// The host has fetched the records and is writing them.
    Writing(ExportTotals),
    /// Everything is written.
    Completed(ExportTotals),
    /// Writing failed.
    Failed(Failure),
}

/// An export to S3, from its request until its description expires.
#[derive(Debug)]
pub(crate) struct Export {
    pub arn: String,
    pub id: String,
    /// The original request.
    pub request: ExportTableToPointInTimeInput,
    /// The validated ExpressionAttributeValues of its filter.
    pub filter_values: Option<BTreeMap<String, AttributeValue>>,
    pub table_arn: String,
    /// Distinguishes tables that had the same name (EXPORT-API-016).
    pub table_id: String,
    pub schema: KeySchema,
    /// StartTime: the time of the request in whole milliseconds, or in whole seconds for an incremental export
    /// (VALIDATION-007).
    pub started_us: i64,
    /// ExportTime: the instant whose data a full export contains (EXPORT-FULL-006).
    pub export_time_us: i64,
    /// The table's size according to its statistics, for which a full export is billed (EXPORT-FULL-016).
    pub table_bytes: u64,
    pub stages: ExportStages,
    /// When the host next has work to do for it.
    pub due_us: i64,
    /// A failure that was detected at the start and is reported at the end (EXPORT-FULL-013).
    pub pending_failure: Option<Failure>,
    /// The version history of the exported table.
    pub store: StoreId,
    pub content: ExportContent,
    pub stage: ExportStage,
}

impl Export {
    /// When the description expires.
    pub fn expires_us(&self) -> i64 {
        self.stages.ends_us.saturating_add(DESCRIPTION_LIFETIME_US)
    }

    /// Whether it counts towards the limit on concurrent exports.
    pub fn is_running(&self) -> bool {
        matches!(self.stage, ExportStage::Running | ExportStage::Writing(_))
    }

    /// Whether its data is still pinned in storage.
    pub fn is_content_pinned(&self) -> bool {
        self.stage == ExportStage::Running
    }

    /// ExportStatus. COMPLETED and FAILED are final (LIFECYCLE-007).
    fn status(&self) -> &'static str {
        match self.stage {
            ExportStage::Running | ExportStage::Writing(_) => "IN_PROGRESS",
            ExportStage::Completed(_) => "COMPLETED",
            ExportStage::Failed(_) => "FAILED",
        }
    }

    /// The entry for ListExports. It has a type even if the request had none (EXPORT-API-010).
    pub fn summary(&self) -> ExportSummary {
        let kind = match self.content {
            ExportContent::Full(_) => "FULL_EXPORT",
            ExportContent::Changes(_) => "INCREMENTAL_EXPORT",
        };
        ExportSummary {
            export_arn: Some(self.arn.clone()),
            export_status: Some(self.status().to_owned()),
            export_type: Some(kind.to_owned()),
            destination_type: Some("S3".to_owned()),
        }
    }

    /// The full description (EXPORT-FULL-003..006, -014, EXPORT-API-017).
    pub fn describe(&self) -> ExportDescription {
        match &self.stage {
            ExportStage::Running | ExportStage::Writing(_) => self.describe_start(),
            ExportStage::Completed(totals) => self.describe_completed(*totals),
            // It has no EndTime (record 4.25).
            ExportStage::Failed(failure) => ExportDescription {
                failure_code: Some(failure.code.clone()),
                failure_message: Some(failure.message.clone()),
                ..self.describe_start()
            },
        }
    }

    /// The naming scheme for its S3 objects.
    fn layout(&self) -> ExportLayout {
        let incremental = matches!(self.content, ExportContent::Changes(_));
        ExportLayout::new(self.request.s3_prefix.as_deref(), &self.id, incremental)
    }

    /// The description after successful completion.
    pub fn describe_completed(&self, totals: ExportTotals) -> ExportDescription {
        ExportDescription {
            export_status: Some("COMPLETED".to_owned()),
            end_time: Some(Timestamp(self.stages.ends_us)),
            export_manifest: Some(self.layout().manifest_summary()),
            item_count: Some(i64::try_from(totals.items).unwrap_or(i64::MAX)),
            billed_size_bytes: Some(i64::try_from(totals.billed_bytes).unwrap_or(i64::MAX)),
            ..self.describe_start()
        }
    }

    /// The initial description: the request's parameters with defaults filled in.
    fn describe_start(&self) -> ExportDescription {
        let request = self.request.clone();
        let or_default = |value: Option<String>, default: &str| value.or_else(|| Some(default.to_owned()));
        let (export_time, period) = match &self.content {
            ExportContent::Full(_) => (Some(Timestamp(self.export_time_us)), None),
            ExportContent::Changes(changes) => (None, Some(changes.specification())),
        };
        ExportDescription {
            export_arn: Some(self.arn.clone()),
            export_status: Some(self.status().to_owned()),
            start_time: Some(Timestamp(self.started_us)),
            table_arn: Some(self.table_arn.clone()),
            table_id: Some(self.table_id.clone()),
            export_time,
            client_token: request.client_token,
            s3_bucket: Some(request.s3_bucket),
            s3_bucket_owner: request.s3_bucket_owner,
            s3_prefix: request.s3_prefix,
            s3_sse_algorithm: or_default(request.s3_sse_algorithm, "AES256"),
            s3_sse_kms_key_id: request.s3_sse_kms_key_id,
            export_format: or_default(request.export_format, "DYNAMODB_JSON"),
            export_type: request.export_type,
            incremental_export_specification: period,
            filter_specification: request.filter_specification,
            destination_type: Some("S3".to_owned()),
            ..ExportDescription::default()
        }
    }
}

impl Changes {
    /// The period with defaults filled in (EXPORT-INCR-020).
    fn specification(&self) -> IncrementalExportSpecification {
        let view = if self.includes_old_images { "NEW_AND_OLD_IMAGES" } else { "NEW_IMAGE" };
        IncrementalExportSpecification {
            export_from_time: Some(Timestamp(self.from_us)),
            export_to_time: Some(Timestamp(self.to_us)),
            export_view_type: Some(view.to_owned()),
        }
    }
}
