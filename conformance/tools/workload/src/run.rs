//! Runs a soak test: creates the tables, runs the load and the admin operations (backups, restores, exports and table
//! deletions), and makes the final checks.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use lookback_checker::history::Header;
use lookback_checker::{Contract, History};
use lookback_protocol::time::{HOUR_US, SECOND_US};
use lookback_traffic::{Profile, Step, Traffic};
use oorandom::Rand64;
use tokio::task::JoinSet;

use super::artefact::{Bands, Driver, Notes, create_within};
use super::caller::Caller;
use super::client;
use super::estimate::Estimator;
use super::faults::draw::choose_restart_times_us;
use super::faults::proxy::Proxy;
use super::faults::restart::Restart;
use super::lacks::{MOVABLE_CLOCK, MissingCapabilities};
use super::pacer::{Pacer, STILL_CLOCK_LAG_US_MAX, stands_still};
use super::recorder::Recorder;
use super::time::Time;
use lookback_client::Target;
use lookback_launch::started::Instance;

/// How long to wait for unfinished admin operations on a movable clock. It is longer than any restore is allowed to
/// take.
const DRAIN_US: i64 = 4 * HOUR_US;

/// The parameters of a soak.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The seed of all random choices.
    pub seed: u64,
    /// The tables and the mix of operations.
    pub profile: Profile,
    /// The number of concurrent clients.
    pub clients: u32,
    /// The duration of the load, in seconds of the target's clock.
    pub seconds: f64,
    /// How long unfinished admin operations may take after the load, and a new table to become ACTIVE, in seconds of
    /// real time. A movable clock is advanced by hours first.
    pub wait_s_max: f64,
    /// The prefix of every table, backup and bucket name.
    pub prefix: String,
    /// A shell command that restarts the target during the load.
    pub restart: Option<String>,
    /// The header of the history.
    pub header: Header,
    /// A file to which the history is streamed.
    pub file: Option<PathBuf>,
}

/// What the target offers and guarantees. By default, it is assumed to offer and guarantee everything.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// Capabilities that the run does not use.
    pub lacks: MissingCapabilities,
    /// If set, faulty exports and missing SYSTEM backups are violations only if this contract guarantees them.
    pub contract: Option<Contract>,
    /// A started service that is killed and started again during the load.
    pub restarts: Option<Arc<Instance>>,
    /// Whether the target may work in threads and on real timers, which a moved clock does not speed up.
    pub needs_real_time: bool,
    /// Whether the run ends by trying every recovery path even if its profile is not a built-in one.
    pub takes_every_path: bool,
}

/// Counters for a progress display.
#[derive(Debug, Default)]
pub struct Progress {
    /// Calls so far.
    pub calls: AtomicU64,
    /// Backups, restores and exports read so far.
    pub artefacts: AtomicU64,
    /// Seconds elapsed since the run began, including advances of a movable clock.
    pub passed_s: AtomicU64,
    /// The recovery paths that have returned items.
    pub paths: Mutex<Vec<String>>,
}

/// The result of a soak, before it is checked.
#[derive(Clone, Debug)]
pub struct Recorded {
    /// All recorded calls and restored items.
    pub history: History,
    /// Findings outside the history.
    pub notes: Notes,
    /// Tables that disappeared although the run did not delete them.
    pub lost: Vec<String>,
    /// Whether the run was stopped early.
    pub interrupted: bool,
}

/// Why a soak could not run.
#[derive(Debug, thiserror::Error)]
pub enum SoakError {
    /// The history cannot be written.
    #[error("cannot write the history: {0}; give another file")]
    History(#[from] std::io::Error),
    /// A table cannot be created.
    #[error("{0}; fix the service; if it only lacks a feature of this table, such as an index, name that with --lacks")]
    Table(String),
    /// The target's clock does not respond.
    #[error("the service's clock does not respond: {0}")]
    Clock(String),
}

/// Runs a plan to its end, or until `stop` completes. `fault_proxy` is a target that is reached through a fault proxy,
/// and that proxy. If it is given, the load is sent there. Admin operations go directly to `target`, and some are then
/// sent twice.
///
/// # Errors
/// The run could not start, or its history could not be written.
pub async fn soak(
    plan: &Plan,
    target: Arc<dyn Target>,
    fault_proxy: Option<(Arc<dyn Target>, &Proxy)>,
    progress: &Progress,
    stop: impl Future<Output = ()>,
) -> Result<Recorded, SoakError> {
    let options = Options::default();
    soak_with(plan, &options, target, fault_proxy, progress, stop).await
}

/// Like [`soak`], for a target that does not offer or guarantee everything.
///
/// # Errors
/// The run could not start, or its history could not be written.
pub async fn soak_with(
    plan: &Plan,
    options: &Options,
    target: Arc<dyn Target>,
    fault_proxy: Option<(Arc<dyn Target>, &Proxy)>,
    progress: &Progress,
    stop: impl Future<Output = ()>,
) -> Result<Recorded, SoakError> {
    let is_movable = target.describe().movable_clock && !options.lacks.names().any(|name| name == MOVABLE_CLOCK);
    let time = Arc::new(Time::new(is_movable));
    let recorder = Arc::new(Recorder::begin(time.clone(), plan.header.clone(), plan.file.as_deref())?);
    let mut caller = Caller {
        target,
        recorder: recorder.clone(),
        time: time.clone(),
        estimator: Arc::new(Mutex::new(Estimator::new(0))),
        // Set while the run restarts the target.
        away: Arc::default(),
    };
    let mut is_standing_still = false;
    if time.is_movable() {
        is_standing_still = stands_still(&caller).await.map_err(SoakError::Clock)?;
        if is_standing_still {
            caller.estimator = Arc::new(Mutex::new(Estimator::new(STILL_CLOCK_LAG_US_MAX)));
        }
    }
    let run = Run {
        plan,
        options,
        traffic: Traffic::new(plan.seed, &options.lacks.restrict(&plan.profile), &plan.prefix)
            // Adds edge-case attribute values and keys.
            .with_hard_values()
            .with_hard_keys(),
        proxied_caller: fault_proxy.as_ref().map(|(target, _)| caller.with_target(target.clone())),
        caller: &caller,
        loading: AtomicBool::new(true),
    };
    if let Some((_, proxy)) = &fault_proxy {
        proxy.record_to(recorder.clone());
    }
    // Advances a movable clock by random steps (`draws`).
    let pacer = Pacer {
        caller: &caller,
        loading: &run.loading,
        stands_still: is_standing_still,
        draws: Rand64::new(u128::from(plan.seed)),
        followed_us: time.real_us(),
    };
    pacer.limit_lag();
    let result = tokio::select! {
        result = run.execute() => result,
        never = pacer.run() => match never {},
        never = update_progress(&recorder, &time, progress) => match never {},
        never = stop_on_signal(stop, &time) => match never {},
    };
    let (notes, lost_tables) = result?;
    if let Some((_, proxy)) = &fault_proxy {
        // Waits for the requests that are still in flight.
        proxy.settled().await;
    }
    let interrupted = time.is_stopped();
    if !interrupted {
        recorder.end();
    }
    time.stop();
    Ok(Recorded { history: recorder.take()?, notes, lost: lost_tables, interrupted })
}

async fn update_progress(recorder: &Recorder, time: &Time, progress: &Progress) -> Infallible {
    loop {
        let (calls, artefacts) = recorder.counts();
        progress.calls.store(calls, Ordering::Relaxed);
        progress.artefacts.store(artefacts, Ordering::Relaxed);
        if let Ok(mut paths) = progress.paths.lock() {
            *paths = recorder.kinds_with_items();
        }
        let passed_s = u64::try_from(time.now_us() / SECOND_US).unwrap_or(0);
        progress.passed_s.store(passed_s, Ordering::Relaxed);
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Stops the run when `stop` completes. Sleeping tasks wake up, and calls in flight finish.
async fn stop_on_signal(stop: impl Future<Output = ()>, time: &Time) -> Infallible {
    stop.await;
    time.stop();
    std::future::pending().await
}

struct Run<'a> {
    plan: &'a Plan,
    options: &'a Options,
    traffic: Traffic,
    caller: &'a Caller,
    /// Sends the load through the fault proxy, if there is one.
    proxied_caller: Option<Caller>,
    /// Whether the load is still running.
    loading: AtomicBool,
}

impl Run<'_> {
    /// Returns the findings outside the history, and the tables that were lost.
    async fn execute(&self) -> Result<(Notes, Vec<String>), SoakError> {
        let time = &self.caller.time;
        let mut descriptions = BTreeMap::new();
        for (request, name) in self.traffic.tables().iter().zip(self.traffic.names()) {
            let created = create_within(self.caller, 0, request, name, self.plan.wait_s_max).await;
            if time.is_stopped() {
                return Ok((Notes::default(), Vec::new()));
            }
            match created.map_err(SoakError::Table)? {
                Ok(description) => descriptions.insert(name.clone(), description),
                Err(timed_out) => {
                    let mut notes = Notes::default();
                    notes.oddities.insert(format!("a new table is not ACTIVE {timed_out}; raise --max-wait"), 1);
                    let input = serde_json::json!({ "TableName": name });
                    notes.note_expired_poll("DescribeTable", &input, timed_out);
                    return Ok((notes, Vec::new()));
                }
            };
        }
        let load_us = (self.plan.seconds * 1e6) as i64;
        let begun_us = time.now_us();
        let end_us = begun_us.saturating_add(load_us);
        let drain_us = if time.is_movable() { DRAIN_US } else { (self.plan.wait_s_max * 1e6) as i64 };
        // The time windows in which backups may capture items. Clients aim writes at their ends.
        let backup_windows = Arc::new(Bands::default());
        let driver = Driver::new(
            self.caller.with_target(self.caller.target.clone()),
            self.traffic.clone(),
            self.plan.clients,
            &self.plan.prefix,
            backup_windows.clone(),
        );
        let (options, wait_s_max) = (self.options.clone(), self.plan.wait_s_max);
        let fault_seed = self.proxied_caller.is_some().then_some(self.plan.seed);
        let driver = Arc::new(driver.with_options(options, wait_s_max, fault_seed, descriptions));
        let clients = async {
            self.run_clients(&driver, &backup_windows, end_us).await;
            self.loading.store(false, Ordering::Relaxed);
        };
        let restarting = async {
            let by_command = self.plan.restart.as_deref().map(Restart::new);
            let option = if by_command.is_some() { "--restart-cmd" } else { "the restart" };
            if let Some(restart) = by_command.or(self.options.restarts.clone().map(Restart::of_instance)) {
                let times_us = choose_restart_times_us(self.plan.seed, load_us);
                let times_us = Vec::from_iter(times_us.into_iter().map(|it| begun_us + it));
                let restart = restart.with_timeout_s(self.plan.wait_s_max);
                driver.restart_at(&times_us, &restart, option).await;
            }
        };
        driver.set_deadline(end_us + drain_us);
        tokio::join!(clients, driver.run_random_operations(end_us), restarting);
        driver.set_deadline(time.now_us() + drain_us);
        let lost_tables = driver.final_scans().await;
        if lost_tables.is_empty() {
            // A profile from a file is limited to the recovery paths that its operations use.
            let built_in = [Profile::drawn(self.plan.seed), Profile::steady()];
            let listed = Some(&self.plan.profile).filter(|it| !built_in.contains(it) && !self.options.takes_every_path);
            driver.take_every_path(listed, drain_us).await;
        }
        driver.remove_bucket().await;
        Ok((driver.notes(), lost_tables))
    }

    async fn run_clients(&self, driver: &Driver, backup_windows: &Arc<Bands>, end_us: i64) {
        let mut tasks = JoinSet::new();
        let load_caller = self.proxied_caller.as_ref().unwrap_or(self.caller);
        for client_id in 0..self.plan.clients {
            let caller = load_caller.with_target(load_caller.target.clone());
            let (steps, backup_windows) = (self.traffic.client(client_id), backup_windows.clone());
            let missing_capabilities = self.options.lacks.clone();
            let steps = steps.filter(move |step| match step {
                Step::Call(call) => missing_capabilities.allows(&call.request),
                _ => true,
            });
            tasks.spawn(async move { client::run_steps(&caller, client_id, steps, &backup_windows, end_us).await });
        }
        driver.join_all(tasks).await;
    }
}
