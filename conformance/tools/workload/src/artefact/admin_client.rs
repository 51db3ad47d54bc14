//! Implements [`Admin`], through which `lookback-traffic` runs its backup, restore and export procedures on the target.
//!
//! Each procedure yields an [`Artefact`]: the items that were read back from the backup, restore or export.

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use lookback_checker::history::Artefact;
use lookback_formats::Format;
use lookback_protocol::export::{Change, ExportRecord};
use lookback_protocol::value::Item;
use lookback_protocol::wire::Request;
use lookback_protocol::wire::backup::DeleteBackupInput;
use lookback_traffic::AdminOperation;
use lookback_traffic::artefact::{Admin, AdminResponse, has_duplicate_key, items_implied_by_old_images};
use serde_json::json;

use super::export::corrupt_export;
use super::{AdminError, Cause, Driver};
use crate::caller::{micros, request_body};
use crate::lacks::EXPORTS;
use lookback_client::Answer;

/// One in this many point-in-time restores is replaced by an export, if the target has S3.
const EXPORT_EVERY: u64 = 3;

/// Runs one admin operation. The history shows its calls under one client id.
pub(super) struct AdminClient<'a> {
    pub driver: &'a Driver,
    /// The client id under which the history records the calls.
    pub client: u32,
    /// The requested format of the operation's exports.
    pub format: Format,
    /// Whether the last export that it requested is incremental.
    pub is_incremental: AtomicBool,
    /// Whether that export lists a key twice.
    pub has_duplicates: AtomicBool,
    /// The point in time to record for a restore whose response does not report one.
    pub default_anchor_us: Option<i64>,
    /// How many restarts of the target had begun when this client sent its last request.
    pub restarts_before_job: AtomicU64,
}

impl Deref for AdminClient<'_> {
    type Target = Driver;

    fn deref(&self) -> &Driver {
        self.driver
    }
}

impl Admin for AdminClient<'_> {
    type Stop = AdminError;

    /// Sends and records a request that must succeed, with retries.
    async fn done(&self, request: Request) -> Result<AdminResponse, AdminError> {
        let (_table_guard, backup_requested_us) = match &request {
            Request::CreateBackup(input) => {
                self.require_capability("RestoreTableFromBackup")?;
                let table_guard = self.prevent_deletion(&input.table_name).await;
                (table_guard, Some(self.caller.time.now_us()))
            }
            Request::ExportTableToPointInTime(input) => {
                let period = input.incremental_export_specification.as_ref();
                self.is_incremental.store(period.is_some(), Ordering::Relaxed);
                if let Some(end) = period.and_then(|period| period.export_to_time) {
                    self.wait_for_target_time(end.0).await;
                }
                (None, None)
            }
            _ => (None, None),
        };
        let (call, answer) = self.with_retries(&request).await?;
        if let Some(now_us) = backup_requested_us {
            self.backup_windows.add(now_us);
        }
        let call = Some(call);
        Ok(AdminResponse { call, ..parse_response(&answer) })
    }

    /// Polls until the response satisfies `wanted`. A backup or a manifest that stays missing is a violation.
    async fn until(&self, request: Request, wanted: fn(&AdminResponse) -> bool) -> Result<AdminResponse, AdminError> {
        let body = serde_json::from_slice(&request_body(&request)).unwrap_or_default();
        let (operation, target) = (request.operation().name(), self.caller.unrecorded());
        let judge = |answer: Result<&Answer, &AdminError>| match answer.map(parse_response) {
            Ok(response) if wanted(&response) => Some(Ok(response)),
            Ok(response) if response.status.as_deref() == Some("COMPLETED") => Some(Err(corrupt_export(
                "no manifest",
                &"it is COMPLETED, and has no ExportManifest (EXPORT-FULL-014)",
            ))),
            Err(error) if error.is_rejection("BackupNotFoundException") => Some(Err(AdminError::Violation(
                Cause::new("on-demand-backup", "gone"),
                format!("an acknowledged backup is gone: {error}"),
            ))),
            Err(error) if error.is_rejection("ExportNotFoundException") => self.interruption().map(Err),
            _ => None,
        };
        self.give_time_to_read(operation, &body, |answer| judge(answer).is_some()).await;
        let mut visibility = self.visibility_wait();
        loop {
            let missing = match self.poll(operation, &body, judge).await? {
                Ok(response) => return Ok(response),
                Err(missing) => missing,
            };
            let paused = visibility.pause(&target).await;
            if self.caller.time.is_stopped() {
                return Err(format!("{operation}: not done when the run ended").into());
            }
            paused.map_err(|_| missing)?;
        }
    }

    fn export_failed(&self, code: &str) -> AdminError {
        (self.interruption()).unwrap_or_else(|| AdminError::ExportFailed(code.to_owned()))
    }

    /// A table or backup name that this run has not used yet.
    fn fresh_name(&self, purpose: &str) -> String {
        let number = self.next_name_number.fetch_add(1, Ordering::Relaxed);
        format!("{}-{number}-{purpose}", self.prefix)
    }

    /// Records the items of a restored table in the history, then deletes the table.
    async fn read(&self, restored: &str, mut artefact: Artefact) -> Result<(), AdminError> {
        artefact.anchor_us = artefact.anchor_us.or(self.default_anchor_us);
        let description = self.wait_until_active_unless(restored, || {
            let (interruption, note) = (self.interruption()?, Some(restored.to_owned()));
            self.caller.recorder.fault("restore-interrupted", artefact.call, note);
            Some(interruption)
        });
        self.driver.read(restored, &description.await?, artefact).await
    }

    /// Deletes a backup without recording the call.
    async fn forget(&self, request: DeleteBackupInput) -> Result<(), AdminError> {
        let body = json!({ "BackupArn": request.backup_arn });
        self.request_unrecorded("DeleteBackup", &body).await.map(drop).map_err(AdminError::during_clean_up)
    }

    /// Reads the records of a completed export.
    async fn records(&self, _table: &str, manifest: &str) -> Result<Vec<ExportRecord>, AdminError> {
        let records = self.read_export(manifest).await?;
        let changes = Vec::from_iter(records.iter().filter_map(|record| match record {
            ExportRecord::Change(change) => Some(change.clone()),
            ExportRecord::Item(_) => None,
        }));
        // `contradicted` needs this flag to choose its cause. It gets only a message, whose wording may change.
        let has_duplicates = has_duplicate_key(&changes);
        self.has_duplicates.store(has_duplicates, Ordering::Relaxed);
        Ok(records)
    }

    /// Records the items of a backup, restore or export in the history.
    fn show(&self, artefact: Artefact) {
        self.caller.recorder.artefact(artefact);
    }

    /// Cross-checks an incremental export against `before`, the items of the preceding full export. Returns the items
    /// that its old images imply, if those differ.
    fn doubted(&self, _table: &str, before: &[Arc<Item>], changes: &[Change]) -> Option<Vec<Arc<Item>>> {
        items_implied_by_old_images(before, changes)
    }

    fn contradicted(&self, _table: &str, message: &'static str) {
        let kind = match self.has_duplicates.load(Ordering::Relaxed) {
            true => "duplicate items",
            false => "writes outside the period",
        };
        let error = corrupt_export(kind, &message);
        self.record_failure(Err(error.on_path(&self.export_path())));
    }
}

impl<'a> AdminClient<'a> {
    pub(super) fn new(driver: &'a Driver, client: u32) -> Self {
        Self {
            driver,
            client,
            format: Format::DynamoDbJson,
            is_incremental: AtomicBool::new(false),
            has_duplicates: AtomicBool::new(false),
            default_anchor_us: None,
            restarts_before_job: driver.restart_count().into(),
        }
    }

    /// Decides at random whether to run an export instead of this restore. If so, returns the random number that
    /// determines the export's parameters.
    pub(super) fn export_seed(&self, operation: AdminOperation) -> Option<u64> {
        let can_export = self.caller.target.buckets().is_some()
            && self.require_capability("ExportTableToPointInTime").and(self.require_capability(EXPORTS)).is_ok();
        (can_export && operation.draw.is_multiple_of(EXPORT_EVERY)).then_some(operation.draw / EXPORT_EVERY)
    }
}

/// Extracts the description of a backup, restore or export.
fn parse_response(answer: &Answer) -> AdminResponse {
    let description_paths = [
        "/BackupDetails",
        "/BackupDescription/BackupDetails",
        "/TableDescription/RestoreSummary",
        "/ExportDescription",
    ];
    let description = description_paths.into_iter().find_map(|path| answer.at(path));
    let text = |name: &str| description?.get(name)?.as_str().map(str::to_owned);
    let time_us = |name: &str| description?.get(name)?.as_f64().map(micros);
    AdminResponse {
        call: None,
        arn: text("BackupArn").or_else(|| text("ExportArn")),
        status: text("BackupStatus").or_else(|| text("ExportStatus")),
        at_us: time_us("BackupCreationDateTime")
            .or_else(|| time_us("RestoreDateTime"))
            .or_else(|| time_us("ExportTime")),
        manifest: text("ExportManifest"),
        failure: text("FailureCode"),
    }
}
