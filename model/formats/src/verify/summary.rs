//! Validates `manifest-summary.json` (EXPORT-FORMAT-012..017).

use lookback_protocol::export::{ExportLayout, INCREMENTAL_BILLED_BYTES_MIN};
use lookback_protocol::time::{MINUTE_US, SECOND_US};

use crate::format::Format;
use crate::manifest::{ExportKind, Summary};

/// StartTime of an incremental export is truncated to whole seconds (VALIDATION-007).
const START_UNCERTAINTY_US: i64 = SECOND_US;

/// Returns the invalid values and internal contradictions of a summary.
pub fn summary_faults(summary: &Summary) -> Vec<String> {
    let kind = match summary.kind() {
        Ok(kind) => kind,
        Err(message) => return vec![message],
    };
    let mut faults = Vec::new();
    let mut expect = |holds: bool, message: &dyn Fn() -> String| {
        if !holds {
            faults.push(message());
        }
    };
    let version = if kind.is_incremental() { "2023-08-01" } else { "2020-06-30" };
    expect(summary.version == version, &|| {
        format!("version is {}, but this export type has version {version}", summary.version)
    });
    let arn_prefix = format!("{}/export/", summary.table_arn);
    let id = summary.export_arn.strip_prefix(&arn_prefix);
    expect(id.is_some_and(|id| !id.contains('/')), &|| {
        format!("exportArn does not belong to tableArn: {}", summary.export_arn)
    });
    let layout = ExportLayout::new(summary.s3_prefix.as_deref(), id.unwrap_or_default(), kind.is_incremental());
    expect(id.is_none() || summary.manifest_files_s3_key == layout.manifest_files(), &|| {
        format!(
            "manifestFilesS3Key is {}, but s3Prefix and exportArn imply {}",
            summary.manifest_files_s3_key,
            layout.manifest_files()
        )
    });
    expect(summary.start_time <= summary.end_time, &|| {
        format!("endTime {} is before startTime {}", summary.end_time, summary.start_time)
    });
    let exported_time = kind.ends();
    let latest_start_us = summary.start_time.0.saturating_add(START_UNCERTAINTY_US);
    expect(exported_time.0 <= latest_start_us, &|| {
        format!("startTime {} is before the exported time {}", summary.start_time, exported_time)
    });
    expect(Format::from_name(&summary.output_format).is_some(), &|| {
        format!("outputFormat is {}", summary.output_format)
    });
    let algorithm = summary.s3_sse_algorithm.as_str();
    expect(matches!(algorithm, "AES256" | "KMS"), &|| format!("s3SseAlgorithm is {algorithm}"));
    match kind {
        ExportKind::Full { .. } => {
            let has_no_incremental_members =
                summary.export_from_time.is_none() && summary.export_to_time.is_none() && summary.output_view.is_none();
            expect(has_no_incremental_members, &|| "a full export with fields of an incremental one".to_owned());
        }
        ExportKind::Incremental { from, to, .. } => {
            expect(summary.export_time.is_none(), &|| "an incremental export with exportTime".to_owned());
            let allowed_period_us = 15 * MINUTE_US..=24 * 60 * MINUTE_US;
            expect(allowed_period_us.contains(&(to.0.saturating_sub(from.0))), &|| {
                format!("the period from {from} to {to} is outside the allowed length of 15 minutes to 24 hours")
            });
            let billed = summary.billed_size_bytes;
            expect(billed >= INCREMENTAL_BILLED_BYTES_MIN, &|| {
                format!("billedSizeBytes is {billed}, below the minimum of incremental exports")
            });
        }
    }
    faults
}
