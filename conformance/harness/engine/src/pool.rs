//! The processes of the service under test. A program (a test case) [leases](Pool::lease) a process for as long as it
//! runs. Moving a clock or restarting a process would disturb every other program on it, so:
//!
//! | the service | its programs |
//! | --- | --- |
//! | has a real clock, and cannot be restarted | share one process |
//! | has a movable clock, and Lookback has not started it | take turns on it |
//! | was started by Lookback, and has a movable clock or can be restarted | each get a process |
//!
//! A further process is started only while a core is free, and only if each process has its own data store. A process
//! that has crashed or is *spent* (its store or clock can no longer be trusted) is replaced before the next program
//! gets it.

mod lease;
mod process;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use lookback_client::fault::Shutdown;
use lookback_client::{Identities, Target};
use lookback_command::{CommandError, is_interrupted};
use lookback_gate::baseline::Scope;
use lookback_launch::started::{Instance, Launcher};
use lookback_runner::run::{Options, Slots};
use tokio::sync::{Notify, OnceCell};

use crate::lock;
pub use lease::Lease;
use process::Process;

/// Creates the target that one program runs on: a fresh model, or an endpoint that all programs share.
pub type TargetFactory = Arc<dyn Fn() -> Arc<dyn Target> + Send + Sync>;

pub struct Pool {
    /// The service that the run began with.
    first: TargetFactory,
    /// If Lookback has started the service: the launcher of further processes, and the first process.
    started: Option<(Launcher, Arc<Instance>)>,
    /// How many programs may each have a process; `None` if all share one.
    pub count_max: Option<usize>,
    pub has_movable_clock: bool,
    /// How many programs may send requests to a shared process at once.
    jobs: usize,
    /// See [`Self::keeping_ports`].
    keeps_ports: bool,
    /// See [`Self::with_one_timeline`].
    pub(crate) has_one_timeline: bool,
    slots: Slots,
    /// Whether each process has a store of its own, once that has been tested.
    are_independent: OnceCell<bool>,
    /// Why no process is left.
    failed_start: OnceLock<CommandError>,
    /// The first sign that a process has stopped following the clock that Lookback moves.
    clock_error: OnceLock<String>,
    state: Mutex<State>,
    /// Lends processes in the order in which programs have asked for them.
    queue: tokio::sync::Mutex<()>,
    /// Tells the first program in the queue that a lease has ended.
    returned: Notify,
    request_count: Arc<AtomicU64>,
}

#[derive(Default)]
struct State {
    /// The processes that can be lent, used as a stack. A shared process stays here while it is lent.
    available: Vec<Arc<Process>>,
    lent_count: usize,
    /// Set once a further process has shared the first one's store, or has failed to start.
    cannot_grow: bool,
}

/// Which process a program asks for.
#[derive(Clone, Copy, PartialEq)]
enum Wanted {
    Any,
    Unused,
}

pub fn core_count() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

impl Pool {
    /// A service that is already running. On a real clock, `jobs` programs run at once.
    pub fn of_target(first: TargetFactory, jobs: usize) -> Self {
        let has_movable_clock = first().describe().movable_clock;
        let state = State { available: vec![Process::new(None)], ..State::default() };
        Self {
            first,
            started: None,
            count_max: has_movable_clock.then_some(1),
            has_movable_clock,
            jobs,
            keeps_ports: false,
            has_one_timeline: false,
            slots: Slots::new(jobs),
            are_independent: OnceCell::new(),
            failed_start: OnceLock::new(),
            clock_error: OnceLock::new(),
            state: Mutex::new(state),
            queue: tokio::sync::Mutex::default(),
            returned: Notify::new(),
            request_count: Arc::default(),
        }
    }

    /// A service that Lookback has started. If its programs cannot share a process, there are at most `count_max`.
    pub fn started(launcher: Launcher, first: Arc<Instance>, jobs: usize, count_max: usize) -> Self {
        let target = first.clone();
        let mut pool = Self::of_target(Arc::new(move || target.clone()), jobs);
        // This restarts nothing, because the future is not awaited.
        let can_restart = Target::stop_and_start(&*first, Shutdown::Clean).is_some();
        if pool.has_movable_clock || can_restart {
            pool.count_max = Some(count_max.max(1));
            // A program leaves its core idle during short pauses, and while another's items are compared.
            pool.slots = Slots::new(core_count() + 1);
        }
        pool.state().available = vec![Process::new(Some(first.clone()))];
        pool.started = Some((launcher, first));
        pool
    }

    /// For a service that has clients outside the pool too. The pool never stops such a process, and one that ends is
    /// started again on its ports.
    #[must_use]
    pub fn keeping_ports(self) -> Self {
        Self { keeps_ports: true, ..self }
    }

    /// For a run on a real clock that has to end soon after its longest program. Second runs avoid long waits, and
    /// programs that test rate limits run alone, so the others have to tolerate being paused. This changes nothing on a
    /// movable clock.
    #[must_use]
    pub fn with_one_timeline(self) -> Self {
        Self { has_one_timeline: !self.has_movable_clock, ..self }
    }

    pub fn is_shared(&self) -> bool {
        self.count_max.is_none()
    }

    pub fn is_started(&self) -> bool {
        self.started.is_some()
    }

    /// Whether Lookback moves the clock of the service from outside, which the service may not expect.
    pub fn has_forced_clock(&self) -> bool {
        let started = self.started.as_ref();
        started.is_some_and(|(launcher, _)| launcher.moves_clock())
    }

    /// The error that keeps all further programs from running, if no process is left.
    pub fn failed_start(&self) -> Option<&CommandError> {
        self.failed_start.get()
    }

    pub fn identities(&self) -> Identities {
        (self.first)().describe().identities.clone()
    }

    /// How many requests programs have sent to DynamoDB's API.
    pub fn request_count(&self) -> u64 {
        self.request_count.load(Ordering::Relaxed)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    /// Waits for a process.
    ///
    /// # Errors
    /// None is left, and none starts.
    pub async fn lease(&self) -> Result<Lease<'_>, CommandError> {
        self.lease_as(Wanted::Any).await
    }

    /// Like [`Self::lease`], for a process on which nothing has run, if the pool can have one.
    pub(crate) async fn lease_unused(&self) -> Result<Lease<'_>, CommandError> {
        self.lease_as(Wanted::Unused).await
    }

    async fn lease_as(&self, wanted: Wanted) -> Result<Lease<'_>, CommandError> {
        loop {
            if let Some(CommandError(why)) = self.failed_start() {
                return Err(CommandError(why.clone()));
            }
            let first_in_line = self.queue.lock().await;
            if let Some((_, first)) = self.started.as_ref().filter(|_| self.count_max > Some(1)) {
                self.are_independent(first).await;
            }
            while !self.has_room() {
                self.returned.notified().await;
            }
            let mut lease = Lease::new(self, self.slots.acquire_new().await);
            // While a shared process is being replaced, all programs have to wait, so the queue stays locked. Processes
            // that are not shared can start concurrently.
            let _first_in_line = self.is_shared().then_some(first_in_line);
            if self.failed_start().is_none() && Box::pin(lease.make_usable(wanted)).await {
                return Ok(lease);
            }
        }
    }

    /// Whether a process is available, or may be started.
    fn has_room(&self) -> bool {
        let state = self.state();
        let is_unused = state.lent_count == 0;
        match self.count_max {
            Some(count_max) => {
                let may_grow = state.lent_count < count_max && !state.cannot_grow;
                is_unused || may_grow || !state.available.is_empty()
            }
            // A shared process is replaced only when its programs have ended.
            None => is_unused || self.keeps_ports || !self.is_started() || state.available.iter().all(|it| it.is_fit()),
        }
    }

    /// Whether each process has a store of its own. The first call finds out by starting a second one, which joins the
    /// pool if there is room. No program may be running on `instance` meanwhile.
    async fn are_independent(&self, instance: &Instance) -> bool {
        let Some((launcher, _)) = &self.started else {
            return false;
        };
        let test = async || {
            let second = Box::pin(launcher.start_second(instance)).await.ok().flatten();
            let mut state = self.state();
            state.cannot_grow |= second.is_none();
            let are_independent = second.is_some();
            if let Some(second) = second.filter(|_| self.count_max > Some(1)) {
                state.available.insert(0, self.adopt(second));
            }
            are_independent
        };
        *self.are_independent.get_or_init(test).await
    }

    fn adopt(&self, instance: Arc<Instance>) -> Arc<Process> {
        if self.keeps_ports {
            instance.keep_running();
        }
        Process::new(Some(instance))
    }

    /// Starts a process. If that fails, programs go on with the remaining processes. `has_fallback` says whether the
    /// caller still holds one.
    async fn start(&self, has_fallback: bool) -> Option<Arc<Process>> {
        let (launcher, _) = self.started.as_ref()?;
        let started = match is_interrupted() {
            true => Err(CommandError("interrupted".to_owned())),
            false => Box::pin(launcher.start()).await,
        };
        let error = match started {
            Ok(instance) => return Some(self.adopt(instance)),
            Err(error) => error,
        };
        let mut state = self.state();
        let are_others_left = has_fallback || state.lent_count > 1 || !state.available.is_empty();
        let was_reported = std::mem::replace(&mut state.cannot_grow, true) && are_others_left;
        if !was_reported && !is_interrupted() && !launcher.has_given_up() {
            let advice = match are_others_left {
                true => {
                    "If instances cannot run side by side, put {port} into the names of their files, or give --jobs 1. "
                }
                false => "",
            };
            tracing::warn!("no further instance is started. {advice}{error}");
        }
        if !are_others_left {
            self.failed_start.get_or_init(|| error);
        }
        None
    }

    /// Stops the processes that Lookback has started and that no program uses, so that the next one gets a new process.
    pub async fn stop_available(&self) {
        let mut stopped = Vec::new();
        if self.is_started() {
            stopped.append(&mut self.state().available);
        }
        for instance in stopped.iter().flat_map(|it| &it.instance) {
            instance.stop().await;
        }
    }

    /// Logs the crashes that no request has noticed.
    pub async fn look_for_crashes(&self) {
        if let Some((launcher, _)) = &self.started {
            launcher.look_for_crashes().await;
        }
    }

    /// Stops every process of a started service, also those of [renewed](Self::renewed) pools. Only then is the
    /// service's log of incidents complete, because a process may abort when it is stopped.
    pub async fn stop_all(&self) {
        if let Some((launcher, _)) = &self.started {
            launcher.stop_all().await;
        }
        self.stop_available().await;
    }

    /// A pool with a fresh process, for repeating one program or a whole run on a clean store. It is this pool if
    /// Lookback cannot start a process with a store of its own.
    ///
    /// # Errors
    /// The service does not start.
    pub async fn renewed(self: &Arc<Self>, scope: Scope) -> Result<Arc<Self>, CommandError> {
        let Some((launcher, _)) = &self.started else {
            return Ok(self.clone());
        };
        // The lease keeps programs off the process during the test.
        if let Ok(lease) = self.lease().await
            && let Some(instance) = lease.instance()
            && !self.are_independent(instance).await
        {
            return Ok(self.clone());
        }
        let instance = Box::pin(launcher.start()).await?;
        let count_max = match scope {
            Scope::Alone => 1,
            Scope::WholeRun => self.count_max.unwrap_or(1),
        };
        let mut renewed = Self::started(launcher.clone(), instance.clone(), self.jobs, count_max);
        renewed.keeps_ports = self.keeps_ports;
        renewed.are_independent = OnceCell::new_with(Some(true));
        renewed.state().available = vec![self.adopt(instance)];
        Ok(Arc::new(renewed))
    }

    /// Checks the health of a process that all programs use. Call this while none runs, so that a later breakdown can
    /// be blamed on the next program.
    pub(crate) async fn check_health(&self, options: &Options) {
        let is_only_process = self.is_shared() || !self.is_started();
        if is_only_process && let Ok(lease) = self.lease().await {
            lease.health().checkpoint(lease.seat().target, options).await;
        }
    }

    /// Checks that a process still follows its moved clock.
    pub(crate) async fn prove_clock(&self, instance: &Instance) -> Result<(), String> {
        let proof = Box::pin(instance.prove_clock_again()).await;
        proof.inspect_err(|why| drop(self.clock_error.set(why.clone())))
    }

    /// The first sign that any process has stopped following its moved clock. Call this only while no program is
    /// running.
    pub async fn clock_error(&self) -> Option<String> {
        let available = self.state().available.clone();
        let mut proofs = Vec::new();
        for instance in available.iter().flat_map(|it| &it.instance) {
            proofs.push(self.prove_clock(instance));
        }
        futures::future::join_all(proofs).await;
        self.clock_error.get().cloned()
    }
}
