//! The processes of one service, which are lent to programs.
//!
//! A program that moves a clock, or restarts the service, needs a process to itself. If Lookback starts the service, it starts further processes, so that
//! the programs that wait in real time overlap with those that work.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use lookback_client::fault::Shutdown;
use lookback_client::wrapper::Wrapper;
use lookback_client::{Identities, RawAnswer, Request, Target, Unreachable};
use lookback_command::CommandError;
use lookback_launch::started::{Instance, Launcher};
use tokio::sync::Notify;

use super::TargetFactory;

/// A program that has sent nothing for this long waits for a real timer, and leaves its core to another.
const SILENCE_MIN: Duration = Duration::from_millis(400);
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

pub(crate) struct Instances {
    first: TargetFactory,
    launcher: Option<Launcher>,
    first_instance: Option<Arc<Instance>>,
    are_independent: tokio::sync::OnceCell<bool>,
    failed_start: OnceLock<CommandError>,
    /// How many programs may have a process to themselves; `None` if all share the first.
    pub count_max: Option<usize>,
    state: Mutex<State>,
    /// Makes programs queue in their order.
    queue: tokio::sync::Mutex<()>,
    returned: Notify,
    clock_error: OnceLock<String>,
    request_count: Arc<AtomicU64>,
}

#[derive(Default)]
struct State {
    /// `None` is the first target, if Lookback has not started it.
    idle: Vec<Option<Arc<Instance>>>,
    /// One for each process that is lent, or is starting.
    lent: Vec<Arc<Silence>>,
    /// Whether a further process would share the store of the first, or has failed to start.
    is_single: bool,
    damaged: Vec<Weak<Instance>>,
}

/// Since when a program has sent nothing; `None` while it awaits a response, or its process.
type Silence = Mutex<Option<Instant>>;

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

struct Watched {
    target: Arc<dyn Target>,
    silence: Arc<Silence>,
    request_count: Arc<AtomicU64>,
}

impl Wrapper for Watched {
    fn inner(&self) -> &dyn Target {
        &*self.target
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async move {
            self.request_count.fetch_add(1, Ordering::Relaxed);
            *lock(&self.silence) = None;
            let answer = self.inner().call(request).await;
            *lock(&self.silence) = Some(Instant::now());
            answer
        })
    }
}

lookback_client::target_from_wrapper!(Watched);

/// The use of a process.
pub(crate) struct Lease<'a> {
    owner: &'a Instances,
    silence: Arc<Silence>,
    /// What becomes idle afterwards.
    process: Option<Option<Arc<Instance>>>,
}

impl Lease<'_> {
    /// The process, if Lookback has started it.
    pub fn instance(&self) -> Option<Arc<Instance>> {
        let own = self.process.clone().flatten();
        own.or_else(|| self.owner.first_instance.clone())
    }

    /// Has its process replaced, so that no later case inherits what a restart has done to its store.
    pub fn note_damage(&self) {
        let instance = self.process.iter().flatten().map(Arc::downgrade);
        self.owner.state().damaged.extend(instance);
    }

    pub fn factory(&self) -> TargetFactory {
        let factory: TargetFactory = match self.process.clone().flatten() {
            Some(instance) => Arc::new(move || instance.clone()),
            None => self.owner.first.clone(),
        };
        let (silence, request_count) = (self.silence.clone(), self.owner.request_count.clone());
        Arc::new(move || {
            Arc::new(Watched {
                target: factory(),
                silence: silence.clone(),
                request_count: request_count.clone(),
            })
        })
    }
}

impl Drop for Lease<'_> {
    fn drop(&mut self) {
        let mut state = self.owner.state();
        if let Some(position) = state
            .lent
            .iter()
            .position(|it| Arc::ptr_eq(it, &self.silence))
        {
            state.lent.remove(position);
            state.idle.extend(self.process.take());
            self.owner.returned.notify_one();
        }
    }
}

fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

impl Instances {
    pub fn has_forced_clock(&self) -> bool {
        self.launcher.as_ref().is_some_and(Launcher::moves_clock)
    }

    /// A service that is running.
    pub fn of_target(first: TargetFactory) -> Self {
        Self {
            count_max: first().describe().movable_clock.then_some(1),
            first,
            launcher: None,
            first_instance: None,
            are_independent: Default::default(),
            failed_start: OnceLock::new(),
            state: Mutex::new(State {
                idle: vec![None],
                ..State::default()
            }),
            queue: Default::default(),
            returned: Notify::new(),
            clock_error: OnceLock::new(),
            request_count: Arc::default(),
        }
    }

    /// A service that Lookback has started. `count_max` is by default four for each core, up to 16.
    pub fn started(launcher: Launcher, first: Arc<Instance>, count_max: Option<usize>) -> Self {
        let first_instance = Some(first.clone());
        let is_restarted = Target::stop_and_start(&*first, Shutdown::Clean).is_some();
        let mut instances = Self::of_target(Arc::new(move || first.clone()));
        instances.state().idle = vec![first_instance.clone()];
        (instances.launcher, instances.first_instance) = (Some(launcher), first_instance);
        if is_restarted || instances.count_max.is_some() {
            instances.count_max = Some(count_max.unwrap_or((4 * cores()).min(16)));
        }
        instances
    }

    /// A new process of the service, or else the service as it is.
    pub async fn renewed(self: &Arc<Self>, is_single: bool) -> Result<Arc<Self>, CommandError> {
        let Some(launcher) = &self.launcher else {
            return Ok(self.clone());
        };
        let lease = self.lease().await?;
        if let Some(instance) = lease.process.clone().flatten()
            && !self.are_independent(launcher, &instance).await
        {
            return Ok(self.clone());
        }
        drop(lease);
        let instance = Box::pin(launcher.start()).await?;
        instance.keep_running();
        let count_max = if is_single { Some(1) } else { self.count_max };
        let renewed = Self::started(launcher.clone(), instance, count_max);
        let _ = renewed.are_independent.set(true);
        Ok(Arc::new(renewed))
    }

    /// Whether each process has a store of its own. No program may be running on `instance`.
    async fn are_independent(&self, launcher: &Launcher, instance: &Instance) -> bool {
        let find_out = async || {
            let second = Box::pin(launcher.start_second(instance)).await;
            let (second, mut state) = (second.ok().flatten(), self.state());
            state.is_single = second.is_none();
            if let Some(second) = second.filter(|_| self.count_max > Some(1)) {
                second.keep_running();
                state.idle.insert(0, Some(second));
            }
            !state.is_single
        };
        *self.are_independent.get_or_init(find_out).await
    }

    /// Why no further program can run, if a process that has not come back from a restart cannot be replaced either.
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

    /// Waits until a program can run.
    pub async fn lease(&self) -> Result<Lease<'_>, CommandError> {
        let Some(count_max) = self.count_max else {
            if let Some(instance) = &self.first_instance
                && !Box::pin(instance.revive()).await
            {
                let why = self.failed_start.get_or_init(|| {
                    CommandError("the service has crashed, and does not start again".to_owned())
                });
                return Err(CommandError(why.0.clone()));
            }
            return Ok(Lease {
                owner: self,
                silence: Arc::default(),
                process: None,
            });
        };
        let Some((launcher, first)) = self.launcher.as_ref().zip(self.first_instance.as_ref())
        else {
            return Ok(self.reserve(count_max).await);
        };
        if count_max > 1 {
            self.are_independent(launcher, first).await;
        }
        loop {
            let mut lease = self.reserve(count_max).await;
            if let Some(why) = self.failed_start() {
                return Err(CommandError(why.0.clone()));
            }
            let current = lease.process.clone().flatten();
            let is_up = match &current {
                Some(instance) => Box::pin(instance.revive()).await,
                None => false,
            };
            if let Some(instance) = current.as_ref().filter(|_| is_up) {
                let own = Arc::downgrade(instance);
                let is_damaged = self.state().damaged.iter().any(|it| it.ptr_eq(&own));
                let is_spent =
                    (is_damaged || instance.is_too_far_ahead()) && !self.state().is_single;
                if !is_spent || !self.are_independent(launcher, instance).await {
                    return Ok(lease);
                }
            }
            match Box::pin(launcher.start()).await {
                Ok(instance) => {
                    instance.keep_running();
                    lease.process = Some(Some(instance));
                    if let Some(replaced) = current {
                        self.prove_clock(&replaced).await;
                    }
                    return Ok(lease);
                }
                Err(why) if current.is_some() && !is_up => drop(self.failed_start.set(why)),
                Err(_) => self.state().is_single = true,
            }
        }
    }

    /// An idle process, or the right to start one.
    async fn reserve(&self, count_max: usize) -> Lease<'_> {
        let _first_in_line = self.queue.lock().await;
        loop {
            {
                let mut state = self.state();
                let working = state.lent.iter();
                let working =
                    working.filter(|it| lock(it).is_none_or(|it| it.elapsed() < SILENCE_MIN));
                // A process rests while Lookback judges its response, so one more than the cores keeps them busy.
                let may_start =
                    working.count() <= cores() && state.lent.len() < count_max && !state.is_single;
                let process = state.idle.pop();
                if process.is_some() || may_start {
                    let silence = Arc::<Silence>::default();
                    state.lent.push(silence.clone());
                    return Lease {
                        owner: self,
                        silence,
                        process,
                    };
                }
            }
            let _ = tokio::time::timeout(CHECK_INTERVAL, self.returned.notified()).await;
        }
    }

    async fn prove_clock(&self, instance: &Instance) {
        if let Err(why) = Box::pin(instance.prove_clock_again()).await {
            let _ = self.clock_error.set(why);
        }
    }

    /// Why nothing can be judged, if a process has stopped following its moved clock. No program may be running.
    pub async fn clock_error(&self) -> Option<String> {
        let idle = self.state().idle.clone();
        futures::future::join_all(idle.iter().flatten().map(|it| self.prove_clock(it))).await;
        self.clock_error.get().cloned()
    }
}
