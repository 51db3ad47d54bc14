//! Executes the steps of a generated test program, and holds the state that the clients share.

use std::cell::{Cell, RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{RemoteHandle, join};
use lookback_protocol::time::{DAY_US, MILLISECOND_US, SECOND_US};
use lookback_traffic::dataset::{Activity, ContentsCache};
use lookback_traffic::recovery::situation::Pair;
use lookback_traffic::recovery::{Id, Step};
use serde_json::Value;

use super::Scenario;
use super::backups::Backup;
use super::client::{Client, Role};
use super::coverage::CoveragePoint;
use super::exports::Export;
use super::tables::Table;
use crate::run::WorkloadResult;
use crate::runtime::{self, EPOCH_US, Sleep, sleep_us};
use crate::{AdminStats, BrokenPromise, Guarantee, RunContext, Store, time};

/// The minimum virtual duration of a run: longer than the 35 days for which DynamoDB keeps SYSTEM backups and
/// point-in-time recovery data.
const DURATION_US_MIN: i64 = 40 * DAY_US;

/// The store under test, and the state that all clients of a recovery run share.
pub(super) struct Driver {
    pub context: RunContext,
    pub store: Rc<dyn Store>,
    pub scenario: Scenario,
    pub next_client_number: Cell<u32>,
    pub next_token_number: Cell<u32>,
    pub state: RefCell<State>,
    admin_stats: RefCell<AdminStats>,
    coverage_counts: RefCell<BTreeMap<&'static str, u64>>,
    tasks: RefCell<Vec<RemoteHandle<()>>>,
}

/// What the steps have created. A step whose input is missing, as after a failed export, is skipped.
#[derive(Default)]
pub(super) struct State {
    /// Includes deleted tables.
    pub tables: BTreeMap<Id, Table>,
    pub backups: BTreeMap<Id, Backup>,
    pub exports: BTreeMap<Id, Export>,
    /// The times that `Step::Mark` saved, as targets for later restores and exports.
    pub saved_times_us: BTreeMap<Id, i64>,
    /// The table and the instant of each write at a saved time. No later write changes its item.
    pub exact_writes: Vec<(Id, i64)>,
    /// The names of tables that may exist.
    pub used_names: BTreeSet<String>,
    /// For the number of a table name, a suffix below which all are used or retired.
    pub first_free_suffixes: BTreeMap<Id, u32>,
    /// The items from which the datasets draw their next writes.
    pub contents: ContentsCache,
    /// Table names that are never reused, because a delayed write to such a table may still arrive.
    pub retired_names: BTreeSet<String>,
    /// The table of each call on items that is under way, or waits for its retry.
    pub tables_in_use: Vec<String>,
    /// The tables that a restore without a response may have created.
    pub doubtful_tables: Vec<String>,
    /// The short number that stands for each id in the names of tables.
    pub name_numbers: BTreeMap<Id, usize>,
    /// The number of CreateBackup steps so far.
    pub backup_count: u32,
    /// The status with which each export and import was seen to end, by its ARN.
    pub final_statuses: BTreeMap<String, String>,
    /// The token of each export that may have been started, with the ARN of its table.
    pub export_tokens: BTreeMap<String, String>,
}

/// Executes the scenario's steps in order, waits out the run's minimum duration, and records the final state.
pub(super) async fn run(context: RunContext, store: Rc<dyn Store>, scenario: &Scenario) -> WorkloadResult {
    let points = CoveragePoint::ALL.iter().map(|it| it.name());
    let driver = Rc::new(Driver {
        context,
        store,
        scenario: scenario.clone(),
        next_client_number: Cell::new(0),
        next_token_number: Cell::new(0),
        state: RefCell::default(),
        admin_stats: RefCell::default(),
        coverage_counts: RefCell::new(points.chain(Pair::all().map(Pair::name)).map(|it| (it, 0)).collect()),
        tasks: RefCell::default(),
    });
    let client = Client::new(&driver);
    if scenario.expiry {
        let client = Client::new(&driver);
        driver.spawn(async move { client.check_life_of_expiry().await });
    }
    let mut completed_in_a_row = 0;
    let (injector, log) = (&driver.context.injector, &driver.context.log);
    for (position, step) in scenario.steps.iter().enumerate() {
        if let Step::Crossed { pair, steps, .. } = *step {
            let mut counts = driver.coverage_counts.borrow_mut();
            *counts.entry(pair.name()).or_default() += u64::from(completed_in_a_row >= usize::from(steps));
            continue;
        }
        injector.begin_step(position);
        if log.is_tracing() {
            log.trace("program", &format!("step {position}"), format_args!("{}", name_of(step)));
        }
        let completed = client.execute(step).await.is_some();
        client.last_job.take();
        client.audit_after_fault().await;
        completed_in_a_row = if completed { completed_in_a_row + 1 } else { 0 };
        client.check_invariants();
        let mut admin_stats = driver.admin_stats.borrow_mut();
        admin_stats.begun += 1;
        admin_stats.ended += u32::from(completed);
    }
    injector.begin_step(scenario.steps.len());
    let announce = |phase| log.trace("program", "", format_args!("{phase}"));
    announce("the steps are over; expiries and the last restores follow");
    Sleep::until(EPOCH_US + DURATION_US_MIN).await;
    driver.finish_tasks().await;
    client.record_final_state().await;
    driver.finish_tasks().await;
    injector.end().await;
    if injector.has_struck() {
        announce("the faults are over; everything is read once more");
        client.audit_everything().await;
    }
    // These checks vary only with the store's settings.
    if scenario.seed % 4 == 1 && !scenario.skips_bounds {
        announce("quotas and lifetimes are tested in another region");
        client.check_bounds().await;
    }
    client.check_invariants();
    WorkloadResult {
        unfinished: Vec::new(),
        admin_stats: driver.admin_stats.take(),
        // How often each edge case occurred.
        sometimes: driver.coverage_counts.take(),
        steps: None,
    }
}

/// The name under which a plan lists a step.
fn name_of(step: &Step) -> String {
    match serde_json::json!(step) {
        Value::Object(step) => String::from_iter(step.keys().cloned()),
        name => name.as_str().unwrap_or_default().to_owned(),
    }
}

impl Driver {
    /// Counts an occurrence of an edge case if the condition holds.
    pub fn count_if(&self, condition: bool, point: CoveragePoint) {
        let mut counts = self.coverage_counts.borrow_mut();
        *counts.entry(point.name()).or_default() += u64::from(condition);
    }

    /// Starts a task that the run waits for.
    pub fn spawn<T>(&self, future: impl Future<Output = T> + 'static) {
        let (task, handle) = async { drop(future.await) }.remote_handle();
        runtime::spawn(task);
        self.tasks.borrow_mut().push(handle);
    }

    async fn finish_tasks(&self) {
        let next_task = || self.tasks.borrow_mut().pop();
        while let Some(task) = next_task() {
            task.await;
        }
    }
}

impl Client {
    /// The state that all clients share. It must be released before the next `await`.
    pub fn state(&self) -> RefMut<'_, State> {
        self.driver.state.borrow_mut()
    }

    /// Counts an occurrence of an edge case, for coverage.
    pub fn count(&self, point: CoveragePoint) {
        self.count_if(true, point);
    }

    /// Counts an occurrence of an edge case if the condition holds.
    pub fn count_if(&self, condition: bool, point: CoveragePoint) {
        self.driver.count_if(condition, point);
    }

    /// Counts an occurrence of an edge case if the service has crashed since this time.
    pub fn count_if_crashed(&self, since_us: i64, point: CoveragePoint) {
        let crash_us = self.driver.context.injector.last_crash_us.get();
        self.count_if(crash_us >= Some(since_us), point);
    }

    /// How far the times that the service reports may be from the true ones.
    pub fn clock_error_us_max(&self) -> i64 {
        let (least_us, greatest_us) = time::clock_error_extremes_us();
        greatest_us.max(-least_us)
    }

    /// Reports a violation. `subject` says where it occurred, such as a table or an ARN. Returns `None`, which abandons
    /// the step.
    pub fn fail<T>(&self, promise: &'static str, subject: &str, [expected, got]: [&str; 2]) -> Option<T> {
        let violation = BrokenPromise {
            promise,
            subject: subject.to_owned(),
            expected: expected.to_owned(),
            got: got.to_owned(),
            at_us: runtime::now_us(),
            origin: self
                .last_job
                .borrow()
                .as_ref()
                .map(|(at_us, request)| (*at_us, request.operation().name(), request.to_raw_json().to_string())),
        };
        let (log, actor) = (&self.driver.context.log, format_args!("c{}", self.number));
        log.trace(actor, "FAIL", format_args!("{promise}"));
        let mut admin_stats = self.driver.admin_stats.borrow_mut();
        admin_stats.add_violation(self.tested.get(), violation);
        None
    }

    /// Runs a part of a step, whose failures break this guarantee.
    pub async fn test<T>(&self, guarantee: Guarantee, part: impl Future<Output = T>) -> T {
        let outer = self.tested.replace(Some(guarantee));
        let result = part.await;
        self.tested.set(outer);
        result
    }

    /// Like [`Self::fail`], unless `condition` is true.
    pub fn ensure(&self, condition: bool, promise: &'static str, subject: &str, sides: [&str; 2]) -> Option<()> {
        if condition { Some(()) } else { self.fail(promise, subject, sides) }
    }

    /// Returns `value`, which was read from the field `member` of a response. If it is missing, reports a violation, so
    /// that the step is not skipped silently.
    pub fn required<T>(&self, value: Option<T>, member: &str) -> Option<T> {
        value.or_else(|| {
            let sides = [&format!("a response with {member}"), "one without it"];
            self.fail("a response lacks a field", member, sides)
        })
    }

    fn check_invariants(&self) {
        if let Some(violation) = self.driver.store.violated_invariant() {
            let sides = ["a state that keeps all invariants", &violation];
            self.fail::<()>("an invariant of the store is violated", "the store", sides);
        }
    }

    async fn execute(&self, step: &Step) -> Option<()> {
        // The guarantee of a restored backup depends on that backup, so `restore_backup` chooses it.
        let guarantee = match step {
            Step::CreateBackup { .. } => Some(Guarantee::Backup),
            Step::SetRecovery { .. } | Step::RestoreToTime { .. } => Some(Guarantee::PointInTime),
            Step::Export { .. } | Step::ReadExport { .. } => Some(Guarantee::Export),
            _ => None,
        };
        self.last_job.take();
        let outer = self.tested.replace(guarantee);
        let result = self.dispatch(step).await;
        self.tested.set(outer);
        result
    }

    async fn dispatch(&self, step: &Step) -> Option<()> {
        match *step {
            Step::CreateTable { target, ref data, has_indexes } => self.create_table(target, data, has_indexes).await,
            Step::Write { table } => self.write_next_batch(table, Activity::Write).await,
            Step::WriteExpiring { table } => {
                let now_s = (self.now_us() / SECOND_US).unsigned_abs();
                self.write_next_batch(table, Activity::PutExpiring(now_s)).await
            }
            Step::Read { table } => self.scan(&self.table(table)?.name).await.map(drop),
            Step::Wait { duration_s } => {
                sleep_us(i64::try_from(duration_s).ok()? * SECOND_US).await;
                self.probe_recovery_windows().await
            }
            // Restores and exports wait by themselves, where a time is rejected as too recent.
            Step::WaitForLag => Some(()),
            Step::WriteAs { table, activity } => self.write_next_batch(table, activity).await,
            Step::Mark { mark } => {
                let at_ms = self.now_us() / MILLISECOND_US + 1;
                self.save_time(mark, at_ms * MILLISECOND_US)
            }
            Step::MarkAfter { mark, since, duration_s } => {
                let duration_us = i64::try_from(duration_s).ok()? * SECOND_US;
                self.save_time(mark, self.saved_time_us(since)? + duration_us);
                sleep_us(duration_us).await;
                Some(())
            }
            Step::Twin { table, place } => self.twin(table, place).await,
            Step::Together(ref steps) => Box::pin(self.execute_together(steps)).await,
            Step::Repeated(ref step) => {
                let client = Self::with_role(&self.driver, Role::Repeating);
                Box::pin(client.execute(step)).await
            }
            Step::SetRecovery { table, period_days } => self.set_recovery(table, period_days).await,
            Step::CreateBackup { table, backup } => self.create_backup(table, backup).await,
            Step::DeleteBackup { backup } => self.delete_backup(backup).await,
            Step::DeleteTable { table, system_backup } => self.delete_table(table, system_backup).await,
            Step::RestoreBackup { backup, target, overrides } => {
                let restored_table = self.restore_backup(&self.backup(backup)?, target.name, overrides).await?;
                self.set_table(target.id, restored_table)
            }
            Step::RestoreToTime { table, mark: saved_time_id, target, overrides } => {
                let restored_table = self.restore_to_time(table, saved_time_id, target.name, overrides).await?;
                self.set_table(target.id, restored_table)
            }
            Step::Export { table, export, format, scope } => self.export(table, export, format, scope).await,
            Step::ReadExport { export } => self.read_export_again(export).await,
            Step::ImportExport { export, target } => self.import_export(export, target).await,
            Step::ImportFiles { ref data, format, objects, target, .. } => {
                self.import_files(data, format, objects, target).await
            }
            Step::Change { table, change } => self.toggle_setting(table, change).await,
            Step::ListBackups { table } => self.list_backups(Some(&self.table(table)?.name)).await.map(drop),
            Step::ListExports { table } => self.list_exports(table).await.map(drop),
            Step::Burst { table, burst } => self.burst(table, burst).await,
            _ => self.unsupported(step),
        }
    }

    /// Reports a step that the simulation does not implement.
    pub fn unsupported(&self, step: &impl std::fmt::Debug) -> Option<()> {
        self.fail(
            "the simulation does not implement this step",
            "the plan",
            ["a step that this release runs", &format!("{step:?}")],
        )
    }

    /// Runs two steps so that the second makes its decisive call directly after the job of the first has started.
    async fn execute_together(&self, steps: &[Step; 2]) -> Option<()> {
        let [first, second] = steps;
        // A dropped sender is the signal, so a step that is abandoned does not hold up the other.
        let ((begin, may_begin), (started, has_started)) = (oneshot::channel(), oneshot::channel());
        let leader = Self::with_role(&self.driver, Role::Leading(Cell::new(Some(started))));
        let channels = Cell::new(Some((begin, has_started)));
        let follower = Self::with_role(&self.driver, Role::Following(channels));
        let leading = async move {
            may_begin.await.ok();
            leader.execute(first).await
        };
        let (first, second) = join(leading, async move { follower.execute(second).await }).await;
        first.and(second)?;
        if let [Step::Export { .. }, other] = steps {
            let is_deletion = matches!(other, Step::DeleteTable { .. });
            self.count_if(is_deletion, CoveragePoint::DeletedDuringExport);
            let is_change = matches!(other, Step::SetRecovery { .. });
            self.count_if(is_change, CoveragePoint::RecoveryChangedDuringExport);
        }
        Some(())
    }

    /// Saves a time, and starts writes just before, at and after it on the newest table with point-in-time recovery.
    fn save_time(&self, saved_time_id: Id, at_us: i64) -> Option<()> {
        let mut state = self.driver.state.borrow_mut();
        state.saved_times_us.insert(saved_time_id, at_us);
        if let Some((id, _)) = state.tables.iter().rfind(|(_, table)| table.has_recovery && !table.is_deleted) {
            self.write_around_instant(*id, at_us);
            self.write_exactly_at(*id, at_us, saved_time_id);
        }
        Some(())
    }

    /// The time that an earlier step saved under this id.
    pub fn saved_time_us(&self, saved_time_id: Id) -> Option<i64> {
        self.state().saved_times_us.get(&saved_time_id).copied()
    }
}
