//! The call sequences of backups, restores and exports (*artefacts*), shared by `lookback soak` and the simulation.
//!
//! The caller implements [`Admin`], which supplies the transport, the clock and the *history*: the log of calls and
//! restored or exported items that the checker verifies later.
//!
//! An [`Artefact`] is the history's entry for one backup, restore or export. Its `anchor_us` is the point in time that
//! its data represents.

mod incremental;

use std::sync::Arc;

use lookback_checker::history::Artefact;
use lookback_protocol::export::{Change, ExportRecord};
use lookback_protocol::value::Item;
use lookback_protocol::wire::backup::{CreateBackupInput, DeleteBackupInput, DescribeBackupInput};
use lookback_protocol::wire::export::{
    DescribeExportInput, ExportTableToPointInTimeInput, IncrementalExportSpecification,
};
use lookback_protocol::wire::restore::{RestoreTableFromBackupInput, RestoreTableToPointInTimeInput};
use lookback_protocol::wire::{Request, Timestamp, write_item};
use serde_json::value::RawValue;

pub use incremental::{apply_incremental_export, broken_rule, has_duplicate_key, items_implied_by_old_images};

/// The maximum number of attempts at one restore, each with a new table name.
const ATTEMPTS_MAX: u32 = 5;

/// The fields of a response that describe a backup, a restore or an export. Absent fields are `None`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AdminResponse {
    /// The number of the call in the history.
    pub call: Option<u64>,
    /// The ARN of the backup or export, or the name of a table restored to a point in time.
    pub arn: Option<String>,
    /// The status, such as `AVAILABLE` or `COMPLETED`.
    pub status: Option<String>,
    /// The point in time that the data represents, in microseconds since the Unix epoch.
    pub at_us: Option<i64>,
    /// The S3 key of an export's summary manifest.
    pub manifest: Option<String>,
    /// The FailureCode of an export.
    pub failure: Option<String>,
}

/// A client for table, backup and export operations.
pub trait Admin {
    /// The error type. It is built from a message when a response is incomplete.
    type Stop: From<String>;

    /// Sends a request, records it in the history, and returns its response. A rejection is an error.
    fn done(&self, request: Request) -> impl Future<Output = Result<AdminResponse, Self::Stop>>;

    /// Polls until `wanted` accepts the response.
    fn until(
        &self,
        request: Request,
        wanted: fn(&AdminResponse) -> bool,
    ) -> impl Future<Output = Result<AdminResponse, Self::Stop>>;

    /// The error for an export that ended with this FailureCode.
    fn export_failed(&self, code: &str) -> Self::Stop {
        format!("an export has failed: {code}").into()
    }

    /// Whether a restore that failed with this error is retried with a new table name.
    fn tries_again(&self, _error: &Self::Stop) -> bool {
        false
    }

    /// A new, unique table or backup name that contains `purpose`.
    fn fresh_name(&self, purpose: &str) -> String;

    /// Waits for the table named `restored`, records its items in `history_entry`, and deletes the table.
    fn read(&self, restored: &str, history_entry: Artefact) -> impl Future<Output = Result<(), Self::Stop>>;

    /// Deletes a backup.
    fn forget(&self, request: DeleteBackupInput) -> impl Future<Output = Result<(), Self::Stop>>;

    /// Reads the records of the export with this summary manifest.
    fn records(&self, table: &str, manifest: &str) -> impl Future<Output = Result<Vec<ExportRecord>, Self::Stop>>;

    /// Records the items of an export in the history.
    fn show(&self, history_entry: Artefact);

    /// Cross-checks the old images of an incremental export against `before`, the items of the preceding full export.
    /// If they disagree, returns the table that the old images imply. By default, nothing is compared.
    fn doubted(&self, _table: &str, _before: &[Arc<Item>], _changes: &[Change]) -> Option<Vec<Arc<Item>>> {
        None
    }

    /// Whether the records of incremental exports have their `WriteTimestampMicros`.
    fn has_write_timestamps(&self) -> bool {
        true
    }

    /// Reports that the files of an export break a rule. By default, they are not judged.
    fn contradicted(&self, _table: &str, _message: &'static str) {}
}

/// Creates a backup, restores and reads it `times` times, and deletes it.
///
/// # Errors
/// A call fails or times out.
pub async fn back_up<A: Admin>(admin: &A, table: &str, times: u32) -> Result<(), A::Stop> {
    let response = create_backup(admin, table).await?;
    for _ in 0..times {
        restore(admin, "on-demand-backup", table, &response).await?;
    }
    let backup_arn = response.arn.unwrap_or_default();
    admin.forget(DeleteBackupInput { backup_arn }).await
}

/// Creates a backup, and waits until it can be restored.
pub async fn create_backup<A: Admin>(admin: &A, table: &str) -> Result<AdminResponse, A::Stop> {
    let request = CreateBackupInput { table_name: table.to_owned(), backup_name: admin.fresh_name("backup") };
    let response = admin.done(request.into()).await?;
    let (Some(arn), Some(_)) = (&response.arn, response.at_us) else {
        return Err(A::Stop::from("CreateBackup: no ARN or no creation time".to_owned()));
    };
    until_available(admin, arn).await?;
    Ok(response)
}

/// Waits until a backup can be restored.
///
/// # Errors
/// The backup does not become AVAILABLE in time.
pub async fn until_available<A: Admin>(admin: &A, arn: &str) -> Result<(), A::Stop> {
    let request = DescribeBackupInput { backup_arn: arn.to_owned() };
    let is_available = |response: &AdminResponse| response.status.as_deref() == Some("AVAILABLE");
    admin.until(request.into(), is_available).await.map(drop)
}

/// Restores a backup to a new table and records its items. `kind` is the history entry's kind, such as
/// `on-demand-backup`.
///
/// # Errors
/// A call fails or times out.
pub async fn restore<A: Admin>(admin: &A, kind: &str, table: &str, backup: &AdminResponse) -> Result<(), A::Stop> {
    for _ in 0..ATTEMPTS_MAX {
        let target = admin.fresh_name("restored");
        let request = RestoreTableFromBackupInput {
            target_table_name: target.clone(),
            backup_arn: backup.arn.clone().unwrap_or_default(),
            ..RestoreTableFromBackupInput::default()
        };
        match admin.done(request.into()).await {
            Ok(_) => {
                return admin.read(&target, history_entry(kind, table, backup)).await;
            }
            Err(error) if admin.tries_again(&error) => {}
            Err(error) => return Err(error),
        }
    }
    Err(A::Stop::from("RestoreTableFromBackup: never answered".to_owned()))
}

/// Restores a table to `at_us`, or else to the latest restorable time, and reads the result.
///
/// # Errors
/// A call fails or times out.
pub async fn restore_to_point_in_time<A: Admin>(admin: &A, table: &str, at_us: Option<i64>) -> Result<(), A::Stop> {
    let target = admin.fresh_name("past");
    let request = RestoreTableToPointInTimeInput {
        source_table_name: Some(table.to_owned()),
        target_table_name: target.clone(),
        use_latest_restorable_time: at_us.is_none().then_some(true),
        restore_date_time: at_us.map(Timestamp),
        ..RestoreTableToPointInTimeInput::default()
    };
    let mut response = admin.done(request.into()).await?;
    response.arn = Some(target.clone());
    response.at_us = response.at_us.or(at_us);
    let history_entry = history_entry("point-in-time-restore", table, &response);
    admin.read(&target, history_entry).await
}

/// Takes a full export at `from_us` (default: now). If both `from_us` and `to_us` are given, an incremental export of
/// that period follows. `request` names the table, the bucket and the format.
///
/// The checker judges whole tables, so the incremental export is applied to the full one and the result is recorded.
///
/// # Errors
/// A call or the export fails or times out.
pub async fn export<A: Admin>(
    admin: &A,
    table: &str,
    request: ExportTableToPointInTimeInput,
    (from_us, to_us): (Option<i64>, Option<i64>),
) -> Result<(), A::Stop> {
    let record_export = |kind, response: &AdminResponse, anchor_us, items: &[Arc<Item>]| {
        admin.show(Artefact { anchor_us, items: raw(items), ..history_entry(kind, table, response) });
    };
    let full = ExportTableToPointInTimeInput { export_time: from_us.map(Timestamp), ..request.clone() };
    let (response, records) = run_export(admin, table, full).await?;
    let as_item = |record| match record {
        ExportRecord::Item(item) => Some(item),
        ExportRecord::Change(_) => None,
    };
    let before: Vec<Arc<Item>> = records.into_iter().filter_map(as_item).collect();
    // The history calls an export of the present state `export`, and one as of a requested time `export-at`.
    let kind = from_us.map_or("export", |_| "export-at");
    record_export(kind, &response, response.at_us.or(from_us), &before);
    let (Some(from_us), Some(to_us)) = (from_us, to_us) else {
        return Ok(());
    };
    let period = IncrementalExportSpecification {
        export_from_time: Some(Timestamp(from_us)),
        export_to_time: Some(Timestamp(to_us)),
        export_view_type: None,
    };
    let incremental = ExportTableToPointInTimeInput {
        export_type: Some("INCREMENTAL_EXPORT".to_owned()),
        incremental_export_specification: Some(period),
        ..request
    };
    let (response, records) = run_export(admin, table, incremental).await?;
    let as_change = |record| match record {
        ExportRecord::Item(_) => None,
        ExportRecord::Change(change) => Some(change),
    };
    let changes: Vec<Change> = records.into_iter().filter_map(as_change).collect();
    let period_us = admin.has_write_timestamps().then_some((from_us, to_us));
    if let Some(message) = broken_rule(&changes, period_us.unwrap_or((i64::MIN, i64::MAX))) {
        admin.contradicted(table, message);
    }
    if let Some(items_from_old_images) = admin.doubted(table, &before, &changes) {
        // The old images disagree with the full export: either a write happened at exactly `from_us`, or they are
        // wrong. Record them as the state just before `from_us`, and let the checker decide.
        record_export("export-at", &response, Some(from_us - 1), &items_from_old_images);
    }
    // `to_us` itself is not part of the exported period (EXPORT-INCR-003).
    let after = apply_incremental_export(before, changes);
    record_export("export-at", &response, Some(to_us - 1), &after);
    Ok(())
}

/// Starts an export, waits for it, and reads its records.
async fn run_export<A: Admin>(
    admin: &A,
    table: &str,
    request: ExportTableToPointInTimeInput,
) -> Result<(AdminResponse, Vec<ExportRecord>), A::Stop> {
    let response = admin.done(request.into()).await?;
    let Some(export_arn) = response.arn.clone() else {
        return Err(A::Stop::from("ExportTableToPointInTime: no ARN".to_owned()));
    };
    let has_ended = |response: &AdminResponse| match response.status.as_deref() {
        None | Some("IN_PROGRESS") => false,
        Some("COMPLETED") => response.manifest.is_some(),
        Some(_) => true,
    };
    let request = DescribeExportInput { export_arn };
    let ended = admin.until(request.into(), has_ended).await?;
    match (ended.status.as_deref(), ended.manifest) {
        (Some("COMPLETED"), Some(manifest)) => Ok((response, admin.records(table, &manifest).await?)),
        _ => {
            let code = ended.failure.unwrap_or_default();
            Err(admin.export_failed(&code))
        }
    }
}

/// The history entry of a backup, restore or export, without its items.
fn history_entry(kind: &str, table: &str, response: &AdminResponse) -> Artefact {
    Artefact {
        kind: kind.to_owned(),
        name: response.arn.clone(),
        table: table.to_owned(),
        call: response.call,
        anchor_us: response.at_us,
        ..Artefact::default()
    }
}

/// Serialises items as DynamoDB JSON, for a history entry.
pub fn raw(items: &[Arc<Item>]) -> Vec<Box<RawValue>> {
    let text = |item: &Arc<Item>| {
        let mut text = Vec::new();
        write_item(item, &mut text);
        RawValue::from_string(String::from_utf8(text).ok()?).ok()
    };
    items.iter().filter_map(text).collect()
}
