//! Runs backups, restores and exports in the simulation. `lookback-traffic` has the call sequences; this module
//! implements its [`Admin`] trait, through which they reach the store.

use std::sync::Arc;

use lookback_checker::history::Artefact;
use lookback_protocol::error::ErrorCode;
use lookback_protocol::export::{Change, ExportRecord};
use lookback_protocol::time::SECOND_US;
use lookback_protocol::value::Item;
use lookback_protocol::wire::backup::{BackupDetails, BackupSummary, DeleteBackupInput, ListBackupsInput};
use lookback_protocol::wire::continuous_backups::{
    DescribeContinuousBackupsInput, PointInTimeRecoverySpecification, UpdateContinuousBackupsInput,
};
use lookback_protocol::wire::export::ExportDescription;
use lookback_protocol::wire::table::{DeleteTableInput, DeleteTableOutput};
use lookback_protocol::wire::{Request, Response};
use lookback_traffic::AdminOperationKind;
use lookback_traffic::artefact::{self, Admin, AdminResponse, raw};

use super::Caller;
use super::admin::AdminError;
use super::attempts::OperationKind;
use super::backoff::Backoff;
use crate::Guarantee;
use crate::plan::{AdminStep, Plan};
use crate::runtime;
use crate::system::CallResult;

const POLL_INTERVAL_US: i64 = 100_000;
/// The maximum number of polls for a table's deletion.
const POLLS_MAX: u32 = 200;

/// The fraction `random_bits / 2^64` of a span. Unlike a remainder, the result changes little when
/// shrinking changes the span.
fn scale_to_span_us(span_us: i64, random_bits: u64) -> i64 {
    let span_us = u128::try_from(span_us).unwrap_or(0);
    i64::try_from((span_us * u128::from(random_bits)) >> 64).unwrap_or(0)
}

/// The time by which a backup that is due now must be listed: after a period without faults as long as the time in
/// which an operation must finish.
fn listing_deadline_us(plan: &Plan) -> i64 {
    let wait_us = plan.profile.settle_us;
    let mut deadline_us = runtime::now_us() + wait_us;
    for fault in &plan.faults {
        let start_us = runtime::EPOCH_US + fault.at_us;
        if start_us <= deadline_us {
            deadline_us = deadline_us.max(start_us + fault.lasts_us + wait_us);
        }
    }
    deadline_us
}

impl Admin for Caller {
    /// Why an operation ends early.
    type Stop = AdminError;

    /// Makes a recorded call that must succeed.
    async fn done(&self, request: Request) -> Result<AdminResponse, AdminError> {
        let operation = request.operation().name();
        let (call, result) = self.call(request).await;
        let summary = summarize(require_success(operation, result)?);
        let call = Some(call);
        Ok(AdminResponse { call, ..summary })
    }

    /// Polls, without recording the calls, until the response satisfies `is_ready`.
    async fn until(&self, request: Request, is_ready: fn(&AdminResponse) -> bool) -> Result<AdminResponse, AdminError> {
        let mut backoff = Backoff::new();
        loop {
            if let Some(Ok(response)) = self.call_unrecorded(request.clone()).await {
                let summary = summarize(response);
                if is_ready(&summary) {
                    return Ok(summary);
                }
            }
            backoff.wait().await;
        }
    }

    /// Whether an operation that failed with this error is retried.
    fn tries_again(&self, error: &AdminError) -> bool {
        matches!(error, AdminError::Timeout(_) | AdminError::Rejected(_, ErrorCode::InternalServerError))
    }

    fn fresh_name(&self, prefix: &str) -> String {
        if prefix == "backup" {
            return prefix.to_owned();
        }
        let number = self.workload.next_restored_number.get();
        self.workload.next_restored_number.set(number + 1);
        format!("sim-restored-{number}")
    }

    /// Scans a restored table, records its items as the content of a backup or restore, and deletes it.
    async fn read(&self, restored: &str, artefact: Artefact) -> Result<(), AdminError> {
        self.wait_until_active(restored).await;
        let items = raw(&self.scan_all(restored).await);
        self.show(Artefact { items, ..artefact });
        let table_name = restored.to_owned();
        let request = DeleteTableInput { table_name }.into();
        self.clean_up(OperationKind::DeleteRestoredTable, restored, request).await;
        Ok(())
    }

    /// Deletes a backup without recording the call.
    async fn forget(&self, request: DeleteBackupInput) -> Result<(), AdminError> {
        let arn = request.backup_arn.clone();
        self.clean_up(OperationKind::DeleteBackup, &arn, request.into()).await;
        Ok(())
    }

    /// Reads the records of an export, retrying until all its files can be read.
    async fn records(&self, table: &str, manifest: &str) -> Result<Vec<ExportRecord>, AdminError> {
        loop {
            if let Some(records) = self.read_export_records(table, manifest).await {
                return Ok(records);
            }
            runtime::sleep_us(POLL_INTERVAL_US).await;
        }
    }

    /// Records the content of a backup, restore or export in the history.
    fn show(&self, artefact: Artefact) {
        let (kind, table, count) = (&artefact.kind, &artefact.table, artefact.items.len());
        self.log("artefact", format_args!("{kind} of {table}: {count} items"));
        self.has_recorded_artefact.set(true);
        if let Some(operation_kind) = OperationKind::of_artefact(kind) {
            self.workload.note_success(operation_kind);
        }
        let name = None;
        let recorder = &self.workload.context.recorder;
        recorder.artefact(Artefact { name, ..artefact });
    }

    /// Cross-checks an incremental export against `before`, the items of the preceding full export. If the old images
    /// of `changes` disagree with `before`, returns the items that they imply.
    fn doubted(&self, _table: &str, before: &[Arc<Item>], changes: &[Change]) -> Option<Vec<Arc<Item>>> {
        artefact::items_implied_by_old_images(before, changes)
    }

    /// The format of [`crate::archive`] has none.
    fn has_write_timestamps(&self) -> bool {
        false
    }

    fn contradicted(&self, table: &str, message: &'static str) {
        self.workload.report_violation(
            Some(Guarantee::Export),
            table,
            message,
            [
                "records that agree with each other and with the export's period",
                &format!("an export of {table} that breaks this rule"),
            ],
        );
    }
}

impl Caller {
    /// Makes an unrecorded deletion whose failure does not end the operation.
    async fn clean_up(&self, operation_kind: OperationKind, subject: &str, request: Request) {
        let operation = request.operation().name();
        let result = require_success(operation, self.call_unrecorded(request).await);
        self.workload.note_result(operation_kind, subject, &result);
    }

    pub(super) async fn set_recovery(&self, name: &str, enabled: bool) -> Result<(), AdminError> {
        let request = UpdateContinuousBackupsInput {
            table_name: name.to_owned(),
            point_in_time_recovery_specification: PointInTimeRecoverySpecification {
                point_in_time_recovery_enabled: enabled,
                ..PointInTimeRecoverySpecification::default()
            },
        };
        let called_us = runtime::now_us();
        let result = self.done(request.into()).await;
        let operation_kind = if enabled { OperationKind::EnableRecovery } else { OperationKind::DisableRecovery };
        self.workload.note_result(operation_kind, name, &result);
        if !enabled && result.is_err() {
            let mut in_doubt = self.workload.recovery_in_doubt.borrow_mut();
            in_doubt.insert(name.to_owned());
        }
        result?;
        if !enabled {
            let mut disabled_us = self.workload.recovery_disabled_us.borrow_mut();
            disabled_us.insert(name.to_owned(), called_us);
        }
        Ok(())
    }

    /// Restores a table to a time in its recovery window, if PITR is enabled.
    pub(super) async fn restore_to_time(&self, admin_step: &AdminStep) -> Result<(), AdminError> {
        let Some((earliest_us, latest_us)) = self.recovery_window_us(&admin_step.table).await? else {
            return Ok(());
        };
        let at_us = earliest_us + scale_to_span_us(latest_us - earliest_us, admin_step.draw);
        let at_us = match admin_step.kind {
            AdminOperationKind::RestoreToLatest => None,
            AdminOperationKind::RestoreToSecond => Some(at_us / SECOND_US * SECOND_US),
            _ => Some(at_us / 1_000 * 1_000),
        };
        artefact::restore_to_point_in_time(self, &admin_step.table, at_us).await
    }

    /// A table's earliest and latest restorable times; `None` if point-in-time recovery is off. Reports a violation if
    /// the window starts before recovery was last disabled.
    pub(super) async fn recovery_window_us(&self, name: &str) -> Result<Option<(i64, i64)>, AdminError> {
        let request = DescribeContinuousBackupsInput { table_name: name.to_owned() };
        let disabled_us = self.workload.recovery_disabled_us.borrow().get(name).copied();
        let result = self.call_unrecorded(request.into()).await;
        let Response::DescribeContinuousBackups(output) = require_success("DescribeContinuousBackups", result)? else {
            return Ok(None);
        };
        let description = output.continuous_backups_description;
        let window = description.and_then(|it| {
            let recovery = it.point_in_time_recovery_description?;
            let earliest = recovery.earliest_restorable_date_time?;
            Some((earliest.0, recovery.latest_restorable_date_time?.0))
        });
        if let (Some((earliest_us, _)), Some(disabled_us)) = (window, disabled_us)
            && earliest_us < disabled_us - self.workload.context.plan.skew_us()
        {
            self.workload.report_violation(
                Some(Guarantee::PointInTime),
                name,
                "can be restored to before its recovery was switched off (PITR-CFG-008)",
                [
                    "a recovery window that begins after recovery was last disabled",
                    &format!(
                        "one that begins {} before that",
                        lookback_checker::format_duration(disabled_us - earliest_us)
                    ),
                ],
            );
        }
        Ok(window)
    }

    /// Deletes a table, restores its SYSTEM backup if there is one, and creates the table again. On a store without
    /// SYSTEM backups, a backup from before the deletion is restored instead.
    pub(super) async fn delete_and_recreate_table(&self, name: &str) -> Result<(), AdminError> {
        let has_recovery = match self.recovery_window_us(name).await {
            Err(AdminError::Rejected(_, ErrorCode::UnknownOperationException)) => false,
            window => window?.is_some(),
        };
        let backup = match self.workload.promises_system_backups {
            true => None,
            false => artefact::create_backup(self, name).await.ok(),
        };
        let table_name = name.to_owned();
        let request = DeleteTableInput { table_name }.into();
        let recorder = &self.workload.context.recorder;
        let call = recorder.call(self.number, &request);
        let result = require_success("DeleteTable", self.call_unrecorded(request).await);
        // No other client deletes this table, so if it is gone, the call succeeded.
        let is_gone = result.is_ok() || self.wait_until_deleted(name).await;
        let deleted: Response = DeleteTableOutput::default().into();
        recorder.returned(call, is_gone.then_some(&Ok(deleted)));
        if !is_gone {
            let mut in_doubt = self.workload.deletion_in_doubt.borrow_mut();
            in_doubt.insert(name.to_owned());
            return result.map(drop);
        }
        if has_recovery {
            let result = self.read_system_backup(name, call).await;
            if let Err(error) = &result {
                self.workload.note_failure(OperationKind::SystemBackup, name, error);
            }
            self.workload.count_error(result);
        }
        if let Some(request) = self.workload.create_table_request(name) {
            self.create_table(request).await;
        }
        let Some(backup) = backup else { return Ok(()) };
        let started_us = runtime::elapsed_us();
        let result = artefact::restore(self, "on-demand-backup", name, &backup).await;
        let plan = &self.workload.context.plan;
        let mut faults = plan.faults.iter().filter(|it| it.at_us <= runtime::elapsed_us());
        // The checker judges rejections. `Other` says that no attempt got a response.
        if matches!(result, Err(AdminError::Other(_)))
            && plan.profile.loss_per_mille == 0
            && faults.all(|it| it.at_us + it.lasts_us < started_us)
        {
            let violation_message = "its backup cannot be restored after its deletion (SURVIVAL-001)";
            self.workload.report_violation(
                Some(Guarantee::Survival),
                name,
                violation_message,
                ["a restore of the backup, which no call has deleted", "an error that says that the backup is gone"],
            );
        }
        result
    }

    async fn wait_until_deleted(&self, name: &str) -> bool {
        for _ in 0..POLLS_MAX {
            if self.table_exists(name).await == Some(false) {
                return true;
            }
            runtime::sleep_us(POLL_INTERVAL_US).await;
        }
        false
    }

    /// The newest SYSTEM backup of a table, among those that no earlier call of this function has seen.
    async fn new_system_backup(&self, name: &str) -> Result<Option<BackupSummary>, AdminError> {
        let mut request = ListBackupsInput {
            table_name: Some(name.to_owned()),
            // By default, only USER backups are listed.
            backup_type: Some("SYSTEM".to_owned()),
            ..ListBackupsInput::default()
        };
        let mut summaries = Vec::new();
        loop {
            let result = self.call_unrecorded(request.clone().into()).await;
            let Response::ListBackups(output) = require_success("ListBackups", result)? else {
                break;
            };
            summaries.extend(output.backup_summaries.into_iter().flatten());
            request.exclusive_start_backup_arn = output.last_evaluated_backup_arn;
            if request.exclusive_start_backup_arn.is_none() {
                break;
            }
        }
        let mut known = self.workload.known_system_backups.borrow_mut();
        summaries.retain(|it| it.backup_type.as_deref() == Some("SYSTEM") && known.insert(it.backup_arn.clone()));
        Ok(summaries.into_iter().max_by_key(|it| it.backup_creation_date_time))
    }

    /// Waits for the SYSTEM backup of a table that was deleted with recovery on. Reports a violation if one is
    /// certainly due and is not listed in time.
    async fn wait_for_system_backup(&self, name: &str) -> Result<Option<BackupSummary>, AdminError> {
        let workload = &self.workload;
        let is_due = workload.promises_system_backups && !workload.recovery_in_doubt.borrow().contains(name);
        let deadline_us = listing_deadline_us(&workload.context.plan);
        let mut backoff = Backoff::new();
        loop {
            let is_late = runtime::now_us() >= deadline_us;
            let backup = self.new_system_backup(name).await?;
            if backup.is_some() || !is_due {
                return Ok(backup);
            }
            if is_late {
                workload.report_violation(
                    Some(Guarantee::SystemBackup),
                    name,
                    "was deleted with recovery on, but has no SYSTEM backup (SYSTEM-BACKUP-001)",
                    [&format!("a SYSTEM backup of {name}"), "no new one in ListBackups, long after the last fault"],
                );
                return Ok(None);
            }
            backoff.wait().await;
        }
    }

    /// Restores the SYSTEM backup of a deleted table and records its items. `call` is the id of the DeleteTable call in
    /// the history.
    async fn read_system_backup(&self, name: &str, call: u64) -> Result<(), AdminError> {
        let Some(newest) = self.wait_for_system_backup(name).await? else {
            return Ok(());
        };
        let arn = newest.backup_arn.unwrap_or_default();
        artefact::until_available(self, &arn).await?;
        let backup = AdminResponse {
            call: Some(call),
            arn: Some(arn),
            at_us: newest.backup_creation_date_time.map(|time| time.0),
            ..AdminResponse::default()
        };
        artefact::restore(self, "system-backup", name, &backup).await
    }
}

/// Converts an error response or a timeout into an error.
pub(super) fn require_success(operation: &'static str, result: CallResult) -> Result<Response, AdminError> {
    match result {
        Some(Ok(response)) => Ok(response),
        Some(Err(error)) => Err(AdminError::Rejected(operation, error.code)),
        None => Err(AdminError::Timeout(operation)),
    }
}

/// Extracts the ARN, status, time and manifest from a response.
fn summarize(response: Response) -> AdminResponse {
    let summarize_backup = |details: BackupDetails| AdminResponse {
        arn: Some(details.backup_arn),
        status: Some(details.backup_status),
        at_us: Some(details.backup_creation_date_time.0),
        ..AdminResponse::default()
    };
    let summarize_export = |description: ExportDescription| AdminResponse {
        arn: description.export_arn,
        status: description.export_status,
        at_us: description.export_time.map(|time| time.0),
        manifest: description.export_manifest,
        ..AdminResponse::default()
    };
    let summary = match response {
        Response::CreateBackup(output) => output.backup_details.map(summarize_backup),
        Response::DescribeBackup(output) => {
            let description = output.backup_description;
            description.and_then(|it| it.backup_details).map(summarize_backup)
        }
        Response::RestoreTableToPointInTime(output) => {
            let summary = output.table_description.and_then(|it| it.restore_summary);
            summary
                .map(|summary| AdminResponse { at_us: Some(summary.restore_date_time.0), ..AdminResponse::default() })
        }
        Response::ExportTableToPointInTime(output) => output.export_description.map(summarize_export),
        Response::DescribeExport(output) => output.export_description.map(summarize_export),
        Response::DescribeTable(output) => {
            output.table.map(|table| AdminResponse { status: table.table_status, ..AdminResponse::default() })
        }
        _ => None,
    };
    summary.unwrap_or_default()
}
