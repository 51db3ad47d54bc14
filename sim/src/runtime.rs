//! The interface to madsim, the deterministic simulator library. No other module uses madsim directly.
//!
//! Madsim provides an executor with seeded scheduling and a virtual clock, and intercepts the system's time and
//! entropy.
//!
//! Each run gets a new OS thread, because the standard library's hash seeds depend on the thread's history. Madsim's
//! sleeps last at least a millisecond and its wake-ups have nanoseconds of jitter; [`Pace`] can scale time to hide
//! both.

use std::cell::{Cell, RefCell};
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use madsim::runtime::Runtime;
use madsim::task::JoinHandle;
use madsim::time::TimeHandle;

/// When every run begins, in microseconds since the Unix epoch: 2026-01-01T00:00:00Z.
pub const EPOCH_US: i64 = 1_767_225_600_000_000;

/// How simulated time maps to madsim's clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Pace {
    /// One to one, for stores that use madsim's own timers. A sleep lasts at least a millisecond.
    #[default]
    Real,
    /// One microsecond is one of madsim's milliseconds: every instant is exact.
    Exact,
}

thread_local! {
    /// The time scale of the run on this thread.
    static PACE: Cell<Pace> = const { Cell::new(Pace::Real) };
    /// The clock of the run on this thread. Finding it through madsim takes longer than reading it.
    static CLOCK: RefCell<Option<TimeHandle>> = const { RefCell::new(None) };
}

/// Empties [`CLOCK`] before the runtime ends, even in a panic, because the clock's timers refer to tasks.
struct ClockGuard;

impl Drop for ClockGuard {
    fn drop(&mut self) {
        CLOCK.take();
    }
}

/// Runs a simulation to its end on a thread of its own.
///
/// # Errors
/// The simulation panicked: its message.
pub fn run<T, F>(seed: u64, pace: Pace, simulation: impl FnOnce() -> F + Send) -> Result<T, String>
where
    T: Send,
    F: Future<Output = T>,
{
    let joined = std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().name(format!("seed {seed}"));
        let thread = thread.spawn_scoped(scope, move || {
            PACE.set(pace);
            let_the_allocator_seed_itself();
            let runtime = Runtime::with_seed_and_config(seed, madsim::Config::default());
            let _guard = ClockGuard;
            runtime.block_on(async {
                CLOCK.set(Some(TimeHandle::current()));
                simulation().await
            })
        });
        thread.map(std::thread::ScopedJoinHandle::join)
    });
    joined.map_err(|error| error.to_string())?.map_err(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
        text.unwrap_or("a panic without a message").to_owned()
    })
}

/// mimalloc asks the system for entropy when a thread first fills a good part of a fresh page. On macOS it does so
/// through a function that madsim replaces, so inside a run it would draw from the scheduler's random numbers, at a
/// point that depends on earlier runs. This brings that moment forward. It uses several sizes, because the pages of one
/// size may all be inherited from threads that have ended.
fn let_the_allocator_seed_itself() {
    const BYTES_OF_EACH_SIZE: usize = 96 << 10;
    for size in [448, 896, 1_280, 1_792] {
        let blocks = (0..BYTES_OF_EACH_SIZE / size).map(|_| Vec::<u8>::with_capacity(size));
        std::hint::black_box(Vec::from_iter(blocks));
    }
}

/// The *true time*: simulated time without clock skew, in microseconds since the Unix epoch.
/// Nodes see only their own skewed clocks.
pub fn now_us() -> i64 {
    EPOCH_US.saturating_add(elapsed_us())
}

/// The virtual time since the run began, in microseconds.
pub fn elapsed_us() -> i64 {
    let elapsed = CLOCK.with_borrow(|clock| clock.as_ref().map(TimeHandle::elapsed));
    let elapsed = elapsed.unwrap_or_else(|| TimeHandle::current().elapsed());
    let us = match PACE.get() {
        Pace::Real => elapsed.as_micros(),
        Pace::Exact => elapsed.as_millis(),
    };
    i64::try_from(us).unwrap_or(i64::MAX)
}

/// Sleeps for `us` microseconds of simulated time, unaffected by clock skew.
pub fn sleep_us(us: i64) -> Sleep {
    Sleep::until(now_us().saturating_add(us.max(0)))
}

/// A future that completes when [`now_us`] reaches a given time.
#[derive(Debug)]
pub struct Sleep {
    until_us: i64,
    /// Whether the timer is registered. Madsim's sleep registers a new timer at each poll, so it is polled only once.
    is_timer_registered: bool,
}

impl Sleep {
    /// Sleeps until this instant, in microseconds since the Unix epoch.
    pub fn until(until_us: i64) -> Self {
        Self { until_us, is_timer_registered: false }
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let remaining_us = self.until_us.saturating_sub(now_us());
        if remaining_us <= 0 {
            return Poll::Ready(());
        }
        if !self.is_timer_registered {
            self.is_timer_registered = true;
            let remaining_us = u64::try_from(remaining_us).unwrap_or(u64::MAX);
            let wait = match PACE.get() {
                Pace::Real => Duration::from_micros(remaining_us),
                Pace::Exact => Duration::from_millis(remaining_us),
            };
            let mut timer = madsim::time::sleep(wait);
            let _pending = Pin::new(&mut timer).poll(context);
        }
        Poll::Pending
    }
}

/// A [`Sleep`] whose end can move between polls. It sets a new timer only when the end has moved.
#[derive(Debug, Default)]
pub struct Alarm(Option<Sleep>);

impl Alarm {
    /// Ready from `due_us` on, and never without it.
    pub fn poll_until(&mut self, due_us: Option<i64>, context: &mut Context<'_>) -> Poll<()> {
        let Some(due_us) = due_us else {
            return Poll::Pending;
        };
        self.0.take_if(|sleep| sleep.until_us != due_us);
        Pin::new(self.0.get_or_insert(Sleep::until(due_us))).poll(context)
    }
}

/// The future's output, or `None` if it takes longer than `us` microseconds.
pub async fn within_us<T>(us: i64, future: impl Future<Output = T>) -> Option<T> {
    let mut future = std::pin::pin!(future);
    let mut sleep = sleep_us(us);
    std::future::poll_fn(move |context| {
        if let Poll::Ready(output) = future.as_mut().poll(context) {
            return Poll::Ready(Some(output));
        }
        Pin::new(&mut sleep).poll(context).map(|()| None)
    })
    .await
}

/// The handle of a spawned task.
#[derive(Debug)]
pub struct Task(JoinHandle<()>);

impl Task {
    /// Cancels the task.
    pub fn abort(&self) {
        self.0.abort();
    }
}

/// Starts a task.
pub fn spawn(future: impl Future<Output = ()> + 'static) -> Task {
    Task(madsim::task::spawn_local(future))
}
