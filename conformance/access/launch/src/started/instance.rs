//! One running copy of a service that Lookback has started, as a [`Target`] for requests.
//!
//! An instance keeps its ports and its clock when its process is restarted. This file forwards requests and records
//! what happens to them. The submodules start, stop and restart the process, detect its crashes, and move its clock.

mod clock;
mod outage;
mod recipe;
mod restarts;
mod start;
mod stop;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, UNIX_EPOCH};

use futures::future::BoxFuture;
use lookback_client::endpoint::Endpoint;
use lookback_client::fault::Shutdown;
use lookback_client::{ConnectOptions, Description, Need, RawAnswer, Request, Target, Unreachable};
use lookback_command::CommandError;

use super::Launcher;
use super::jumps::Jumps;
use crate::Process;
use crate::unproved::UnprovedChanges;
pub use clock::{Care, Monotonic};
pub(super) use outage::History;
pub use outage::{Outage, OutageKind};
pub(super) use recipe::FailureKind;
use recipe::{Connection, Recipe, Running};
pub use restarts::Durability;

const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// One running process of a service, which is stopped on drop.
pub struct Instance {
    endpoint: Endpoint,
    description: Description,
    options: ConnectOptions,
    recipe: Recipe,
    /// False if the service has a clock of its own, or runs on the real one.
    has_moved_clock: bool,
    /// The clock's offset when the service was last shown to follow it, and the lag of its timestamps then, in seconds.
    last_proof: Mutex<(Duration, f64)>,
    jumps: Mutex<Jumps>,
    care: Mutex<Care>,
    durability: Mutex<Durability>,
    history: Arc<History>,
    outages: Mutex<Vec<Outage>>,
    /// The position of its latest outage in the log of incidents.
    last_incident: Mutex<Option<usize>>,
    /// The operation of the first request that has lost its connection since the last response.
    unanswered_operation: Mutex<Option<String>>,
    /// After Ctrl-C: since when it has given no response.
    silent_since: Mutex<Option<tokio::time::Instant>>,
    /// Why the instance is permanently down: a restart has failed, or it was abandoned after Ctrl-C.
    failed_start: OnceLock<String>,
    /// Held while its process is replaced.
    replacing: tokio::sync::Mutex<()>,
    /// Whether the first process accepted ListTables. If so, a restart is complete only when ListTables succeeds again.
    lists_tables: bool,
    /// Whether the current test case has restart steps, which turns the automatic restarts off.
    has_own_restarts: AtomicBool,
    unproved: Mutex<UnprovedChanges>,
    /// Each call in flight holds a read lock. An automatic restart takes the write lock, and so waits for them.
    calls: tokio::sync::RwLock<()>,
    /// The operation before which it was first restarted in the current case.
    first_restart: Mutex<Option<String>>,
    running: Mutex<Option<Running>>,
    broken_requests: Mutex<Vec<BrokenRequest>>,
}

/// A request whose connection was closed without a response.
#[derive(Clone, Debug)]
pub struct BrokenRequest {
    pub request: Request,
    /// How many bytes the service had printed when it was sent.
    output_bytes: u64,
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Instance {
    fn new(launcher: &Launcher, recipe: Recipe, running: Running, connection: Connection) -> Self {
        let Connection { endpoint, options, lists_tables } = connection;
        let endpoint = endpoint.without(launcher.lacks.iter().copied());
        let mut description = endpoint.describe().clone();
        let has_moved_clock = recipe.clock.is_some() && !description.movable_clock;
        if has_moved_clock {
            description.movable_clock = true;
            description.lacks.remove(&Need::MovableClock);
        }
        Self {
            endpoint,
            description,
            options,
            recipe,
            has_moved_clock,
            last_proof: Mutex::new((Duration::ZERO, launcher.lag_s)),
            jumps: Mutex::default(),
            care: Mutex::default(),
            durability: launcher.durability.into(),
            history: launcher.history.clone(),
            outages: Mutex::default(),
            last_incident: Mutex::default(),
            unanswered_operation: Mutex::default(),
            silent_since: Mutex::default(),
            failed_start: OnceLock::new(),
            replacing: Default::default(),
            lists_tables,
            has_own_restarts: false.into(),
            unproved: Mutex::default(),
            calls: Default::default(),
            first_restart: Mutex::default(),
            running: Mutex::new(Some(running)),
            broken_requests: Mutex::default(),
        }
    }

    /// Connects to this instance through another address, such as that of a proxy.
    ///
    /// # Errors
    /// No DynamoDB responds there.
    pub async fn connect_through(&self, url: &str, clock_url: Option<String>) -> Result<Endpoint, CommandError> {
        let options = ConnectOptions { clock_url, ..self.options.clone() };
        Ok(options.connect_over(Some(&self.recipe.link), url, &self.description.name).await?)
    }

    fn with_process<T: Default>(&self, read: impl FnOnce(&mut Process) -> T) -> T {
        lock(&self.running).as_mut().map(|it| read(&mut it.process)).unwrap_or_default()
    }

    pub(super) fn process_id(&self) -> Option<u32> {
        self.with_process(|it| Some(it.id()))
    }

    /// Whether the process has ended by itself, or has not come back from a restart.
    pub fn has_ended(&self) -> bool {
        self.failed_start.get().is_some() || self.crash().is_some()
    }

    /// The last lines that the process has printed.
    pub fn output_tail(&self) -> String {
        self.with_process(Process::output_tail)
    }

    /// How many bytes the process has printed.
    pub fn output_bytes(&self) -> u64 {
        self.with_process(|it| it.output_bytes())
    }

    /// The last lines that the process has printed after its first `skipped_bytes`, without its log of HTTP requests.
    pub fn remarks(&self, skipped_bytes: u64, lines_max: usize) -> Vec<String> {
        self.with_process(|it| it.remarks(skipped_bytes, lines_max))
    }

    /// The first broken request of each operation since the last call of this method, in order.
    pub fn take_broken_requests(&self) -> Vec<BrokenRequest> {
        std::mem::take(&mut lock(&self.broken_requests))
    }

    /// The first and the last `edge_lines` that the process has printed since it got this request.
    pub fn output_since(&self, broken: &BrokenRequest, edge_lines: usize) -> Vec<String> {
        self.with_process(|it| it.output_excerpt(broken.output_bytes, edge_lines))
    }

    /// See [`lookback_client::ChildLink::avoid_keep_alive`].
    pub fn avoid_keep_alive(&self) {
        self.recipe.link.avoid_keep_alive();
    }
}

impl std::fmt::Debug for Instance {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.description.fmt(formatter)
    }
}

impl lookback_client::wrapper::Wrapper for Instance {
    fn inner(&self) -> &dyn Target {
        &self.endpoint
    }

    fn describe(&self) -> &Description {
        &self.description
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async move {
            if self.is_persistent() && !self.has_own_restarts.load(Ordering::Relaxed) {
                self.restart_before(request).await?;
            }
            let output_bytes = self.output_bytes();
            let in_flight = self.calls.read().await;
            let answer = self.endpoint.call(request).await;
            drop(in_flight);
            if let (Ok(raw), true) = (&answer, self.has_moved_clock || self.is_persistent()) {
                lock(&self.jumps).note_call(request, raw);
            }
            if answer.is_ok() {
                lock(&self.unanswered_operation).take();
                lock(&self.silent_since).take();
            }
            if let (Err(Unreachable::Broken(_)), None) = (&answer, request.cut) {
                lock(&self.unanswered_operation).get_or_insert_with(|| request.operation.clone().to_string());
                let mut broken = lock(&self.broken_requests);
                if broken.iter().all(|it| it.request.operation != request.operation) {
                    broken.push(BrokenRequest { request: request.clone(), output_bytes });
                }
            }
            answer
        })
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        Box::pin(async move {
            match self.has_moved_clock {
                true => {
                    let care = *lock(&self.care);
                    self.let_time_pass(time, care).await
                }
                false => self.endpoint.wait(time).await,
            }
        })
    }

    fn wait_on_all_clocks(&self, time: Duration) -> Option<BoxFuture<'_, Result<(), Unreachable>>> {
        if !self.has_moved_clock {
            return self.endpoint.wait_on_all_clocks(time);
        }
        let care = match self.monotonic() {
            Monotonic::Real => return None,
            monotonic => Care { moves_monotonic: monotonic == Monotonic::Movable, ..Care::default() },
        };
        Some(Box::pin(self.let_time_pass(time, care)))
    }

    fn stop_and_start(&self, shutdown: Shutdown) -> Option<BoxFuture<'_, Result<(), String>>> {
        let restart = async move { self.restart_by(shutdown).await.map_err(|it| it.0) };
        let is_allowed = lock(&self.durability).survives(shutdown);
        is_allowed.then(|| Box::pin(restart) as _)
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        Box::pin(async move {
            let Some(now) = self.moved_clock().map(|it| it.now()) else {
                return self.endpoint.now().await;
            };
            Ok(now.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as f64 / 1000.0)
        })
    }
}

lookback_client::target_from_wrapper!(Instance);
