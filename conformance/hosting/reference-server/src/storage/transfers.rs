//! Runs the transfers (exports and imports) that are due in the model, which is the in-memory DynamoDB implementation.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Mutex, MutexGuard, PoisonError};

use lookback_reference::{DueExport, ExportProgress, Failure, PartialExport, Service};
use tokio::runtime::Handle;

use super::export::Written;
use super::store::Store;
use super::{export, import};

/// Keys collected for an export each time the model is locked. This limits how long other requests wait.
const KEYS_PER_BATCH: usize = 4_000;

/// The exports that wait for their next stage, by ARN.
#[derive(Debug, Default)]
pub(super) struct PausedExports(Mutex<BTreeMap<String, (DueExport, Written)>>);

impl PausedExports {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, (DueExport, Written)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Short-lived access to the model, so that file I/O does not hold its lock.
pub trait ModelHandle: Send + Sync {
    /// Locks the model and calls `work` with it and the current time in microseconds since the Unix epoch.
    /// Returns `None` if the backend has no model.
    fn enter<R>(&self, work: impl FnOnce(&mut Service, i64) -> R) -> Option<R>;
}

/// Whether [`run_due_transfers`] has anything to do.
pub fn has_due_transfers(model: &impl ModelHandle) -> bool {
    model.enter(|service, now_us| service.files_due(now_us)).unwrap_or(false)
}

/// Writes the `_started` marker objects of new exports and runs all due exports and imports, one at a time. Blocks the
/// thread.
pub fn run_due_transfers(model: &impl ModelHandle, store: &Store, runtime: &Handle) {
    loop {
        let new_export = model.enter(|service, _| service.next_begun_export());
        if let Some(new_export) = new_export.flatten() {
            let write_result = catch_panic(|| export::begin(store, &new_export, runtime));
            log_failure("an export cannot begin", &new_export.arn, &write_result);
            model.enter(|service, _| service.export_begun(&new_export.arn, write_result));
            continue;
        }
        let resumed = model.enter(|service, now_us| service.next_resumed_export(now_us));
        if let Some(arn) = resumed.flatten() {
            let paused = store.paused_exports.lock().remove(&arn);
            if let Some((due, written)) = paused {
                advance_export(model, store, due, written, runtime);
            }
            continue;
        }
        let partial = model.enter(|service, now_us| service.begin_due_export(now_us));
        if let Some(partial) = partial.flatten() {
            if let Some(due) = collect_records(model, partial) {
                advance_export(model, store, due, Written::default(), runtime);
            }
            continue;
        }
        let due = model.enter(|service, now_us| service.next_due_import(now_us)).flatten();
        let Some(due) = due else { return };
        let arn = due.description.import_arn.clone().unwrap_or_default();
        let read_result = catch_panic(|| {
            import::read(store, &due, model, runtime);
            Ok(())
        });
        if let Err(failure) = read_result {
            model.enter(|service, _| service.import_ended(&arn, Err(failure)));
        }
    }
}

/// Writes the stages of an export that are due, and then pauses or ends it.
fn advance_export(model: &impl ModelHandle, store: &Store, due: DueExport, mut written: Written, runtime: &Handle) {
    let Some(now_us) = model.enter(|service, now_us| service.latest_us(now_us)) else {
        return;
    };
    let arn = due.description.export_arn.clone().unwrap_or_default();
    match catch_panic(|| export::write_due_stages(store, &due, &mut written, now_us, runtime)) {
        Ok(Some(next_stage_us)) => {
            store.paused_exports.lock().insert(arn.clone(), (due, written));
            model.enter(|service, _| service.pause_export(&arn, next_stage_us));
        }
        ended => {
            // Free the records before a client can see that the export has finished.
            drop(due);
            let write_result = ended.map(drop);
            log_failure("an export failed", &arn, &write_result);
            model.enter(|service, _| service.export_written(&arn, write_result));
        }
    }
}

/// Collects the records of an export in batches, releasing the model between them.
fn collect_records(model: &impl ModelHandle, mut partial: PartialExport) -> Option<DueExport> {
    loop {
        match model.enter(|service, _| service.gather_export(partial, KEYS_PER_BATCH))? {
            // `Part`: records remain. `Whole`: all are collected. `Gone`: the export no longer exists.
            ExportProgress::Part(updated) => partial = updated,
            ExportProgress::Whole(due) => return Some(*due),
            ExportProgress::Gone => return None,
        }
    }
}

fn log_failure(message: &str, arn: &str, write_result: &Result<(), Failure>) {
    if let Err(failure) = write_result {
        tracing::info!(%arn, code = %failure.code, reason = %failure.message, "{message}");
    }
}

/// Turns a panic into a failed transfer, so that clients do not poll forever. The panic hook prints the details.
fn catch_panic<T>(work: impl FnOnce() -> Result<T, Failure>) -> Result<T, Failure> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|_| {
        tracing::error!("an export or an import panicked; this is a defect of Lookback");
        Err(Failure::new("UNKNOWN", "Internal failure"))
    })
}
