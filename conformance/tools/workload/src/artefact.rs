//! Produces the *artefacts* of a soak test: the items that a backup, restore or export returns, as the history records
//! them. To that end the [`Driver`] runs these admin operations, and table deletions, concurrently with the load.
//!
//! Failures are counted in [`Notes`]. An operation is left out if the target (the service under test) *lacks* a
//! capability that it needs: the user has declared so with `--lacks`, or the target has responded that it does not
//! implement it.
//!
//! The run tolerates a slow service. It tries a backup, restore or export up to ten times after a throttle, HTTP 5xx or
//! a lost connection, and a new backup may stay invisible for 60 s, or 10 minutes on a movable clock. It restores
//! points in time at a whole second, at a millisecond and at the latest restorable time. About half of the exports are
//! in Ion, and on a movable clock incremental ones are compared, old images included, with the full export before them.

mod admin_client;
mod control;
mod deletion;
mod error;
mod export;
mod faults;
mod final_checks;
mod live_indexes;
mod paths;
mod point_in_time;
mod read;
mod retry;
mod source;
mod table;
mod wait;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicI64, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use lookback_client::wait::TimedOut;
use lookback_gate::evidence::Coverage;
use lookback_protocol::time::MINUTE_US;
use lookback_traffic::artefact::back_up;
use lookback_traffic::{AdminOperation, AdminOperationKind, Pause, Step, Traffic};
use serde_json::Value;
use tokio::sync::{OnceCell, RwLockReadGuard, Semaphore};
use tokio::task::JoinSet;

use crate::caller::Caller;
use crate::run::Options;
use crate::tasks::lock;
use lookback_client::Answer;
use lookback_client::Request;

use admin_client::AdminClient;
use control::Control;
use error::{AdminError, Cause, require_success};
use source::SourceTable;
pub use table::create;
pub(crate) use table::create_within;

/// The maximum number of concurrent admin operations. DynamoDB allows 50 concurrent restores (API model).
const CONCURRENCY_MAX: u32 = 32;
/// How long after its creation time a backup may still read items (CONSISTENCY-001).
const BACKUP_READ_WINDOW_US: i64 = MINUTE_US;

/// Runs the admin operations of one soak.
pub struct Driver {
    caller: Caller,
    traffic: Traffic,
    options: Options,
    /// Unused client ids for the history. They are numbered after those of the load's clients.
    free_client_ids: Mutex<BTreeSet<u32>>,
    /// The sequence number for the next table or backup name.
    next_name_number: AtomicU64,
    /// The prefix of every table, backup and bucket name.
    prefix: String,
    /// Set once the export bucket exists.
    bucket_created: OnceCell<()>,
    /// The bands of the backups so far. These windows are unrelated to that of point-in-time recovery.
    backup_windows: Arc<Bands>,
    /// Limits the number of concurrent admin operations.
    permits: Arc<Semaphore>,
    notes: Mutex<Notes>,
    /// The state of each table under load, in the order of `traffic.names()`.
    tables: Vec<SourceTable>,
    /// When unfinished operations are abandoned, on the recorder's clock.
    deadline_us: AtomicI64,
    /// How many seconds a new table may take to become ACTIVE. On a movable clock, it is also the real time that a job
    /// still gets once the clock has reached the deadline.
    wait_s_max: f64,
    /// Whether it pays to hold a movable clock back for a new job, as a score for each polled operation, such as
    /// DescribeBackup. A job that ends while the clock is held adds 1, and one that does not end subtracts 1. Below 0,
    /// `give_time_to_read` no longer spends real time on such jobs.
    real_time_gains: Mutex<BTreeMap<String, i32>>,
    /// The operations whose polls have run out of time.
    stuck_polls: Mutex<BTreeSet<String>>,
    /// How many reads and writes have been generated after the load.
    final_calls: AtomicUsize,
    /// The indexes of the source tables, which are the control group for those of restored tables: a defect that both
    /// have is not the restore's.
    control: Control,
    faults: faults::Faults,
}

/// The cause (the text by which expectations identify a violation) if a table deletion leaves no SYSTEM backup.
pub(crate) const UNLISTED_SYSTEM_BACKUP: &str = "system-backup: not listed";

/// Findings that are not part of the history. They are counted by their error messages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Notes {
    /// Operations and features that the target does not offer.
    pub lacks: BTreeSet<String>,
    /// Inconclusive checks, which could not be completed. They make the outcome unknown.
    pub oddities: BTreeMap<String, u32>,
    /// Violations, which contradict a guarantee, such as a failed restore or inconsistent export files.
    pub contradictions: BTreeMap<String, u32>,
    /// Failures of the clean-up, or caused by the run itself. They do not affect the outcome.
    pub skipped: BTreeMap<String, u32>,
    /// For each message of `contradictions`, the causes that identify it in expectations.
    pub causes: BTreeMap<String, BTreeSet<String>>,
    /// Whether each recovery path, and the restart of the target, was judged, and why not otherwise.
    pub coverage: BTreeMap<&'static str, Coverage>,
    /// For each polled operation, such as DescribeTable, the input of its last poll that timed out in real time.
    pub expired_polls: BTreeMap<String, Value>,
}

impl Notes {
    /// Remembers a poll that timed out, if the polled job has had enough real time. Whether the job ever ends can only
    /// be tested after the run, because that advances the clock by days.
    pub(crate) fn note_expired_poll(&mut self, operation: &str, input: &Value, timed_out: TimedOut) {
        if timed_out.real >= lookback_launch::unfinished::REAL_TIME_MIN {
            self.expired_polls.insert(operation.to_owned(), input.clone());
        }
    }

    /// The messages of one of these maps for a report, each with its count if it occurred more than once.
    pub fn lines(counts: &BTreeMap<String, u32>) -> impl Iterator<Item = String> {
        counts.iter().map(|(message, count)| match count {
            1 => message.clone(),
            _ => format!("{message} ({count} times)"),
        })
    }
}

/// A backup's *band* is the time window in which it may capture items. Only the end of each band, its *edge*, is kept,
/// on the recorder's clock, because clients time bursts of writes to coincide with it.
#[derive(Debug, Default)]
pub struct Bands(Mutex<BTreeSet<i64>>);

impl Bands {
    /// Adds the band of a backup that was requested at `created_us`.
    fn add(&self, created_us: i64) {
        lock(&self.0).insert(created_us + BACKUP_READ_WINDOW_US);
    }

    /// The first edge after `now_us`.
    pub(crate) fn next_edge_us(&self, now_us: i64) -> Option<i64> {
        lock(&self.0).range(now_us + 1..).next().copied()
    }
}

impl Driver {
    /// A driver for the tables of the generated load, `traffic`. Its calls use client ids from `first_client_id`
    /// upwards.
    pub fn new(
        caller: Caller,
        traffic: Traffic,
        first_client_id: u32,
        prefix: &str,
        backup_windows: Arc<Bands>,
    ) -> Self {
        let tables = traffic.names().iter().map(|_| SourceTable::default());
        Self {
            tables: tables.collect(),
            next_name_number: AtomicU64::new(traffic.names().len() as u64),
            caller,
            traffic,
            options: Options::default(),
            free_client_ids: Mutex::new((first_client_id..first_client_id + CONCURRENCY_MAX).collect()),
            prefix: prefix.to_owned(),
            bucket_created: OnceCell::new(),
            backup_windows,
            permits: Arc::new(Semaphore::new(CONCURRENCY_MAX as usize)),
            notes: Mutex::default(),
            deadline_us: AtomicI64::new(i64::MAX),
            wait_s_max: table::WAIT_S_MAX,
            real_time_gains: Mutex::default(),
            stuck_polls: Mutex::default(),
            final_calls: AtomicUsize::new(0),
            control: Control::default(),
            faults: Default::default(),
        }
    }

    /// Sets the options, and notes the capabilities that they declare missing. With a `fault_seed`, some backup,
    /// restore and export calls are sent twice. `descriptions` holds each new table's description by name, for
    /// comparison with the tables that are restored from it.
    pub(crate) fn with_options(
        mut self,
        options: Options,
        wait_s_max: f64,
        fault_seed: Option<u64>,
        descriptions: BTreeMap<String, Value>,
    ) -> Self {
        lock(&self.notes).lacks.extend(options.lacks.names().map(str::to_owned));
        (self.options, self.wait_s_max) = (options, wait_s_max);
        self.faults.seed = fault_seed;
        self.control.descriptions = descriptions;
        self
    }

    /// Starts admin operations until `end_us`, waits for the unfinished ones until `deadline_us`, and deletes the
    /// export bucket.
    pub async fn run(self: &Arc<Self>, end_us: i64, deadline_us: i64) {
        self.set_deadline(deadline_us);
        self.run_random_operations(end_us).await;
        {
            // A registered task gets time to run before a movable clock advances.
            let _task = self.caller.time.register_task();
            // Restored tables with wrong indexes have waited until now, when no writes disturb a look at their sources.
            self.record_suspects().await;
        }
        self.remove_bucket().await;
    }

    pub(crate) fn set_deadline(&self, deadline_us: i64) {
        self.deadline_us.store(deadline_us, Ordering::Relaxed);
    }

    /// Starts the randomly generated admin operations until `end_us`, and waits for them.
    pub(crate) async fn run_random_operations(self: &Arc<Self>, end_us: i64) {
        let mut tasks = JoinSet::new();
        for step in self.traffic.admin_operations() {
            let now_us = self.caller.time.now_us();
            if self.caller.time.is_stopped() || now_us >= end_us {
                break;
            }
            match step {
                Step::Pause(Pause::For { us }) => {
                    let us = i64::try_from(us).unwrap_or(i64::MAX);
                    let until_us = now_us.saturating_add(us).min(end_us);
                    let _task = self.caller.time.register_task();
                    self.caller.time.sleep_until(until_us).await;
                }
                // An admin operation: a backup, restore, export or deletion.
                Step::Deed(operation) => {
                    // Applies back-pressure when operations take longer than the pauses between them.
                    let Ok(permit) = self.permits.clone().acquire_owned().await else {
                        break;
                    };
                    let driver = self.clone();
                    tasks.spawn(async move {
                        driver.execute(operation).await;
                        drop(permit);
                    });
                }
                _ => {}
            }
        }
        self.join_all(tasks).await;
    }

    /// Waits for tasks, and notes those that have panicked.
    pub(crate) async fn join_all(&self, tasks: JoinSet<()>) {
        crate::tasks::join_all(tasks, &self.notes).await;
    }

    /// Counts a check that could not be completed, in [`Notes::oddities`].
    pub(crate) fn record_inconclusive(&self, reason: String) {
        self.record_failure(Err(AdminError::Inconclusive(reason)));
    }

    /// The findings so far.
    pub fn notes(&self) -> Notes {
        lock(&self.notes).clone()
    }

    async fn execute(&self, operation: AdminOperation) {
        let _task = self.caller.time.register_task();
        let (Some(name), Some(source)) = (self.traffic.names().get(operation.table), self.tables.get(operation.table))
        else {
            return;
        };
        let client = lock(&self.free_client_ids).pop_first().unwrap_or_default();
        let admin = AdminClient::new(self, client);
        let result = match operation.kind {
            AdminOperationKind::Backup => back_up(&admin, name, 1).await,
            AdminOperationKind::BackupTwice => back_up(&admin, name, 2).await,
            AdminOperationKind::RecoveryOn => admin.set_recovery(name, true).await,
            AdminOperationKind::RecoveryOff => {
                let _reset = source.begin_recovery_window_reset();
                admin.set_recovery(name, false).await
            }
            AdminOperationKind::RestoreToSecond
            | AdminOperationKind::RestoreToMillisecond
            | AdminOperationKind::RestoreToLatest => match admin.export_seed(operation) {
                // The generated traffic has no exports, so some restores become exports if the target offers them.
                // `draw` is what this choice leaves of the operation's random number, for the export's parameters.
                Some(draw) => source.skip_if_reset(admin.export(AdminOperation { draw, ..operation }, name)).await,
                None => source.skip_if_reset(admin.restore_to_point_in_time(operation, name)).await,
            },
            AdminOperationKind::DeleteTable => admin.delete(operation.table, name).await,
        };
        lock(&self.free_client_ids).insert(client);
        self.record_failure(result);
    }

    /// Counts an error in [`Notes`] as a violation (`contradictions`), an incomplete check (`oddities`) or a skipped
    /// step, or notes an unsupported operation (`lacks`). Does nothing on success.
    fn record_failure(&self, result: Result<(), AdminError>) {
        let Err(error) = result else { return };
        // A corrupt export or a missing SYSTEM backup is a violation only if the contract guarantees that feature.
        // Unlike the checker, the run knows that no other client has disabled recovery: it owns its tables.
        let is_guaranteed = |kind| self.is_guaranteed(kind);
        let mut notes = lock(&self.notes);
        let counts = match &error {
            AdminError::Unsupported(name) => {
                notes.lacks.insert(name.clone());
                return;
            }
            AdminError::Violation(..) => &mut notes.contradictions,
            AdminError::CorruptExport(..) if is_guaranteed("export") || is_guaranteed("export-at") => {
                &mut notes.contradictions
            }
            AdminError::NoSystemBackup if is_guaranteed("system-backup") => &mut notes.contradictions,
            AdminError::Skipped(_) | AdminError::CorruptExport(..) | AdminError::NoSystemBackup => &mut notes.skipped,
            AdminError::Rejected { .. }
            | AdminError::RecoveryDisabled
            | AdminError::ExportFailed(_)
            | AdminError::Inconclusive(_) => &mut notes.oddities,
        };
        // Time-outs that differ only in their times count as the first of them.
        let message = error.to_string();
        let without_times = |text: &str| text.replace(char::is_numeric, "");
        let is_same_time_out =
            |other: &&String| message.ends_with("--max-wait") && without_times(other) == without_times(&message);
        let first = counts.keys().find(is_same_time_out).cloned();
        let message = first.unwrap_or(message);
        let count = counts.entry(message.clone()).or_default();
        *count = if error.counts_once() { 1 } else { *count + 1 };
        if let Some(cause) = error.cause()
            && notes.contradictions.contains_key(&message)
        {
            notes.causes.entry(message).or_default().insert(cause);
        }
    }

    /// Whether the contract, if there is one, covers this kind of artefact. It calls an export of the present state
    /// `export`, and one of a requested time `export-at`.
    fn is_guaranteed(&self, kind: &str) -> bool {
        let contract = self.options.contract.as_ref();
        contract.is_none_or(|it| it.promise(kind).is_some())
    }

    pub(crate) fn record_coverage(&self, subject: &'static str, coverage: Coverage) {
        lock(&self.notes).coverage.insert(subject, coverage);
    }

    /// Prevents the run from deleting a table while the guard is held.
    async fn prevent_deletion(&self, table: &str) -> Option<RwLockReadGuard<'_, ()>> {
        Some(self.source(table)?.lock.read().await)
    }

    fn source(&self, table: &str) -> Option<&SourceTable> {
        let index = self.traffic.names().iter().position(|name| name == table)?;
        self.tables.get(index)
    }

    /// Sends a request that is not recorded in the history.
    async fn request_unrecorded(&self, operation: &str, body: &Value) -> Result<Answer, AdminError> {
        self.require_capability(operation)?;
        if let Some(name) = self.options.lacks.needed_by_raw(&Request::of(operation, body)) {
            return Err(AdminError::Unsupported(name.to_owned()));
        }
        self.caller.wait_for_restart().await;
        let answer = self.caller.call_unrecorded(operation, body).await;
        let answer = answer.map_err(|why| format!("{operation}: {why}"))?;
        require_success(operation, answer)
    }

    /// Fails if the target was found or declared not to support this operation or feature.
    fn require_capability(&self, operation: &str) -> Result<(), AdminError> {
        if lock(&self.notes).lacks.contains(operation) {
            return Err(AdminError::Unsupported(operation.to_owned()));
        }
        Ok(())
    }
}
