//! Requests exports and reads their files.

use std::rc::Rc;

use lookback_protocol::export::ExportRecord;
use lookback_protocol::time::MILLISECOND_US;
use lookback_protocol::wire::export::ExportTableToPointInTimeInput;
use lookback_traffic::artefact;

use super::Caller;
use super::admin::AdminError;
use super::attempts::OperationKind;
use crate::Guarantee;
use crate::archive::{self, Manifest};
use crate::object_store::checksum;
use crate::plan::AdminStep;

impl Caller {
    /// Runs a full export, of the current or a past time, sometimes followed by an incremental one.
    pub(super) async fn export(&self, admin_step: &AdminStep) -> Result<(), AdminError> {
        let Some((earliest_us, latest_us)) = self.recovery_window_us(&admin_step.table).await? else {
            return Ok(());
        };
        let pick_time_us = |random_bits: u64, from_us: i64| {
            let span_us = u64::try_from(latest_us - from_us).unwrap_or(0);
            let offset_us = i64::try_from(random_bits % span_us.max(1)).unwrap_or(0);
            let at_us = (from_us + offset_us) / MILLISECOND_US * MILLISECOND_US;
            at_us.min(latest_us).max(from_us)
        };
        // The random number `draw` selects the kind: of five exports, one is of the current time and four are of a past
        // time. Three of those four are followed by an incremental export.
        let from_us = (!admin_step.draw.is_multiple_of(5)).then(|| pick_time_us(admin_step.draw, earliest_us));
        let to_us = from_us.map(|from_us| pick_time_us(admin_step.draw / 7, from_us + MILLISECOND_US));
        let to_us = to_us.filter(|to_us| admin_step.draw % 5 >= 2 && *to_us <= latest_us);
        let request = ExportTableToPointInTimeInput {
            table_arn: format!("arn:aws:dynamodb:us-east-1:000000000000:table/{}", admin_step.table),
            s3_bucket: "archive".to_owned(),
            ..ExportTableToPointInTimeInput::default()
        };
        artefact::export(self, &admin_step.table, request, (from_us, to_us)).await?;
        if to_us.is_some() {
            self.workload.note_success(OperationKind::IncrementalExport);
        }
        Ok(())
    }

    /// Reads the records of all files in a manifest; `None` if a file cannot be read or parsed. Reports a violation if
    /// a file's checksum or item count differs from the manifest.
    pub(super) async fn read_export_records(&self, table: &str, manifest: &str) -> Option<Vec<ExportRecord>> {
        let object = |name: &str| Rc::clone(&self.workload.store).object(name.to_owned());
        let manifest = object(manifest).await?;
        let manifest: Manifest = serde_json::from_slice(&manifest).ok()?;
        let mut records = Vec::new();
        for file in manifest.files {
            let bytes = object(&file.name).await?;
            let count_before = records.len();
            for line in bytes.split(|byte| *byte == b'\n') {
                if !line.is_empty() {
                    let line: archive::Change = serde_json::from_slice(line).ok()?;
                    records.push(line.record()?);
                }
            }
            if checksum(&bytes) != file.checksum || records.len() - count_before != file.item_count {
                let violation_message = "a data file is not as its export lists it (EXPORT-FORMAT-017)";
                self.workload.report_violation(
                    Some(Guarantee::Export),
                    table,
                    violation_message,
                    [
                        &format!("{} records with the checksum {}", file.item_count, file.checksum),
                        &format!("{} records with the checksum {}", records.len() - count_before, checksum(&bytes)),
                    ],
                );
            }
        }
        Some(records)
    }
}
