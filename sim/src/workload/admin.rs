//! Runs admin operations (backups, restores, exports, deletions), each with its own client.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use lookback_protocol::error::ErrorCode;
use lookback_traffic::AdminOperationKind;
use lookback_traffic::artefact::back_up;

use super::Workload;
use super::attempts::OperationKind;
use crate::plan::{Action, AdminStep, Lane};
use crate::runtime;
use crate::{BrokenPromise, Guarantee};

/// Polling interval while a table is locked.
const POLL_INTERVAL_US: i64 = 50_000;

/// On average, one in this many restores to a chosen time is replaced by an export.
const EXPORT_ONE_IN: u64 = 3;

/// Why an admin operation ended early.
#[derive(Debug, thiserror::Error)]
pub enum AdminError {
    #[error("{0}: no answer")]
    Timeout(&'static str),
    #[error("{}: {}", .0, .1.name())]
    Rejected(&'static str, ErrorCode),
    #[error("{0}")]
    Other(String),
}

impl From<String> for AdminError {
    fn from(message: String) -> Self {
        Self::Other(message)
    }
}

/// Statistics of the admin operations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AdminStats {
    /// Operations started.
    pub begun: u32,
    /// Operations finished.
    pub ended: u32,
    /// Counts of the errors that ended an operation early.
    pub oddities: BTreeMap<String, u32>,
    /// Counts of the violations that the workload detected.
    pub broken: BTreeMap<BrokenPromise, u32>,
    /// Descriptions of the running operations, by number.
    pub open: BTreeMap<u32, String>,
    /// The guarantees whose tests the workload itself saw fail.
    pub failed_guarantees: BTreeSet<Guarantee>,
}

impl AdminStats {
    pub(crate) fn add_violation(&mut self, guarantee: Option<Guarantee>, violation: BrokenPromise) {
        self.failed_guarantees.extend(guarantee);
        *self.broken.entry(violation).or_default() += 1;
    }
}

impl Workload {
    /// Spawns the admin operations at their times until the load ends.
    pub async fn run_admin_operations(self: Rc<Self>) {
        for (delay, action) in self.steps_of_actor(Lane::Deeds) {
            self.wait(delay).await;
            if self.load_has_ended() {
                break;
            }
            self.record_step(Lane::Deeds, &action);
            if let Action::Deed(admin_step) = action {
                let description = format!("{:?} of table {}", admin_step.kind, admin_step.table);
                runtime::spawn(self.track_until_finished(&description, move |workload| async move {
                    workload.run_admin(&admin_step).await
                }));
            }
        }
        runtime::Sleep::until(self.stop_us).await;
    }

    /// Lists `work` as a running operation until it finishes. Work that is still listed at the end of the run is a
    /// liveness violation.
    pub fn track_until_finished<W, F>(
        self: &Rc<Self>,
        description: &str,
        work: W,
    ) -> impl Future<Output = ()> + use<W, F>
    where
        W: FnOnce(Rc<Self>) -> F,
        F: Future<Output = ()>,
    {
        let workload = Rc::clone(self);
        let number = {
            let mut admin_stats = self.admin_stats.borrow_mut();
            let number = admin_stats.begun;
            admin_stats.begun += 1;
            admin_stats.open.insert(number, description.to_owned());
            number
        };
        let work = work(Rc::clone(self));
        async move {
            work.await;
            let mut admin_stats = workload.admin_stats.borrow_mut();
            admin_stats.ended += 1;
            admin_stats.open.remove(&number);
        }
    }

    /// Runs an admin operation with a new client.
    pub(super) async fn run_admin(self: &Rc<Self>, admin_step: &AdminStep) {
        let name = &admin_step.table;
        self.lock_table(admin_step).await;
        let caller = self.caller();
        let failed = |operation_kind| move |error: &AdminError| self.note_failure(operation_kind, name, error);
        let result = match admin_step.kind {
            AdminOperationKind::Backup => back_up(&caller, name, 1).await.inspect_err(failed(OperationKind::Backup)),
            AdminOperationKind::BackupTwice => {
                back_up(&caller, name, 2).await.inspect_err(failed(OperationKind::Backup))
            }
            AdminOperationKind::RecoveryOn => caller.set_recovery(name, true).await,
            AdminOperationKind::RecoveryOff => caller.set_recovery(name, false).await,
            AdminOperationKind::RestoreToSecond | AdminOperationKind::RestoreToMillisecond
                if admin_step.draw.is_multiple_of(EXPORT_ONE_IN) =>
            {
                let result = caller.export(admin_step).await;
                // An incremental export begins once the full one is recorded.
                let operation_kind = if caller.has_recorded_artefact.get() {
                    OperationKind::IncrementalExport
                } else {
                    OperationKind::Export
                };
                result.inspect_err(failed(operation_kind))
            }
            AdminOperationKind::RestoreToSecond
            | AdminOperationKind::RestoreToMillisecond
            | AdminOperationKind::RestoreToLatest => {
                caller.restore_to_time(admin_step).await.inspect_err(failed(OperationKind::PointInTimeRestore))
            }
            AdminOperationKind::DeleteTable => {
                let result = caller.delete_and_recreate_table(name).await;
                self.note_result(OperationKind::DeleteTable, name, &result);
                result
            }
        };
        drop(caller);
        self.unlock_table(admin_step);
        self.count_error(result);
    }

    /// Counts the error of an operation that ended early.
    pub(super) fn count_error(&self, result: Result<(), AdminError>) {
        if let Err(error) = result {
            let mut admin_stats = self.admin_stats.borrow_mut();
            *admin_stats.oddities.entry(error.to_string()).or_default() += 1;
        }
    }

    /// Records a violation that the workload itself detected on this table.
    pub(super) fn report_violation(
        &self,
        guarantee: Option<Guarantee>,
        table: &str,
        promise: &'static str,
        [expected, got]: [&str; 2],
    ) {
        let violation = BrokenPromise {
            promise,
            subject: table.to_owned(),
            expected: expected.to_owned(),
            got: got.to_owned(),
            ..BrokenPromise::default()
        };
        let mut admin_stats = self.admin_stats.borrow_mut();
        admin_stats.add_violation(guarantee, violation);
    }

    /// Locks the table: exclusively for a deletion, shared otherwise.
    async fn lock_table(&self, admin_step: &AdminStep) {
        let exclusive = admin_step.kind == AdminOperationKind::DeleteTable;
        loop {
            let deleting = self.deleting.borrow().contains(&admin_step.table);
            let running = self.running_by_table.borrow().get(&admin_step.table).copied().unwrap_or(0);
            if !deleting && (!exclusive || running == 0) {
                break;
            }
            runtime::sleep_us(POLL_INTERVAL_US).await;
        }
        if exclusive {
            self.deleting.borrow_mut().insert(admin_step.table.clone());
        } else {
            let mut running = self.running_by_table.borrow_mut();
            *running.entry(admin_step.table.clone()).or_default() += 1;
        }
    }

    fn unlock_table(&self, admin_step: &AdminStep) {
        if admin_step.kind == AdminOperationKind::DeleteTable {
            self.deleting.borrow_mut().remove(&admin_step.table);
        } else if let Some(running) = self.running_by_table.borrow_mut().get_mut(&admin_step.table) {
            *running = running.saturating_sub(1);
        }
    }
}
