//! The recorder's clock: this machine's monotonic clock plus all *moves*, the jumps by which the run advances the
//! target's movable clock.
//!
//! Calls hold a shared lock and moves an exclusive one, so the clock never jumps during a call.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicUsize, Ordering};
use std::time::Duration;

use crate::tasks::lock;
use tokio::sync::{RwLock, RwLockReadGuard, RwLockWriteGuard, watch};
use tokio::time::Instant;

/// The recorder's clock, in microseconds since the run began.
#[derive(Debug)]
pub struct Time {
    started: Instant,
    /// The total by which the run has advanced the target's clock.
    moved_us: AtomicI64,
    /// The most real time that the clock shows.
    real_us_max: AtomicI64,
    /// Shared by calls in flight, and held exclusively while the clock is advanced.
    advance_lock: RwLock<()>,
    /// Notified on every move and on stop.
    changes: watch::Sender<()>,
    stopped: AtomicBool,
    sleepers: Mutex<Sleepers>,
    /// The number of registered tasks that are not sleeping.
    awake: AtomicUsize,
    movable: bool,
}

#[derive(Debug, Default)]
struct Sleepers {
    last_id: u64,
    /// By sleeper id: the wake-up time, and whether the clock must not be advanced past it in one jump.
    wakes: BTreeMap<u64, (i64, bool)>,
}

/// A guard that keeps a task registered with the clock. While the task is not sleeping, the run briefly delays
/// advancing a movable clock.
#[derive(Debug)]
pub(crate) struct Awake<'a>(&'a Time);

impl Drop for Awake<'_> {
    fn drop(&mut self) {
        self.0.awake.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Keeps a wake-up time registered until the guard is dropped.
pub(crate) struct Wake<'a> {
    time: &'a Time,
    id: u64,
}

impl Drop for Wake<'_> {
    fn drop(&mut self) {
        lock(&self.time.sleepers).wakes.remove(&self.id);
    }
}

/// Counts a registered task as sleeping until the guard is dropped.
struct Asleep<'a>(&'a Time);

impl Drop for Asleep<'_> {
    fn drop(&mut self) {
        self.0.awake.fetch_add(1, Ordering::Relaxed);
    }
}

impl Time {
    /// Starts the clock. `movable` says whether the run advances it.
    pub fn new(movable: bool) -> Self {
        Self {
            started: Instant::now(),
            moved_us: AtomicI64::new(0),
            real_us_max: AtomicI64::new(i64::MAX),
            advance_lock: RwLock::new(()),
            changes: watch::Sender::new(()),
            stopped: AtomicBool::new(false),
            sleepers: Mutex::default(),
            awake: AtomicUsize::new(0),
            movable,
        }
    }

    /// Microseconds since the run began, including advances of the target's movable clock.
    pub fn now_us(&self) -> i64 {
        let real_us = self.real_us().min(self.real_us_max.load(Ordering::SeqCst));
        real_us.saturating_add(self.moved_us.load(Ordering::SeqCst))
    }

    /// Makes the clock stand still from this [real time](Self::real_us) on, until a later one is set.
    pub(crate) fn halt_at(&self, real_us: i64) {
        self.real_us_max.store(real_us, Ordering::SeqCst);
    }

    /// Real microseconds since the run began, excluding advances of the target's movable clock.
    pub fn real_us(&self) -> i64 {
        i64::try_from(self.started.elapsed().as_micros()).unwrap_or(i64::MAX)
    }

    /// Whether the target has a movable clock that the run advances, so that waiting takes almost no real time.
    pub fn is_movable(&self) -> bool {
        self.movable
    }

    /// Advances the clock and wakes the sleepers. Only the recorder calls this, so every move is recorded.
    pub(super) fn jump(&self, by_us: i64) {
        self.moved_us.fetch_add(by_us, Ordering::SeqCst);
        self.changes.send_replace(());
    }

    /// Registers the current task until the guard is dropped, so that it gets time to run before a movable clock
    /// advances.
    pub(crate) fn register_task(&self) -> Awake<'_> {
        self.awake.fetch_add(1, Ordering::Relaxed);
        Awake(self)
    }

    /// Whether all registered tasks are sleeping.
    pub(crate) fn all_asleep(&self) -> bool {
        self.awake.load(Ordering::Relaxed) == 0
    }

    /// Stops the run and wakes all sleepers.
    pub fn stop(&self) {
        self.stopped.store(true, Ordering::Relaxed);
        self.changes.send_replace(());
    }

    /// Whether the run is over.
    pub fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::Relaxed)
    }

    /// Takes the shared lock that each call holds, which keeps the clock from being advanced during the call.
    pub async fn lock_for_call(&self) -> RwLockReadGuard<'_, ()> {
        self.advance_lock.read().await
    }

    /// Waits for the calls in flight and blocks new ones.
    pub async fn lock_exclusively(&self) -> RwLockWriteGuard<'_, ()> {
        self.advance_lock.write().await
    }

    /// Sleeps until `at_us` or until the run stops. A movable clock may jump past that time.
    pub async fn sleep_until(&self, at_us: i64) {
        self.wait(at_us, false).await;
    }

    /// Like [`Self::sleep_until`], but a movable clock never jumps past `at_us`.
    pub(crate) async fn sleep_exactly_until(&self, at_us: i64) {
        self.wait(at_us, true).await;
    }

    /// Sleeps for a duration of this clock.
    pub async fn sleep(&self, time: Duration) {
        let us = i64::try_from(time.as_micros()).unwrap_or(i64::MAX);
        self.sleep_until(self.now_us().saturating_add(us)).await;
    }

    async fn wait(&self, at_us: i64, exactly: bool) {
        let mut changes = self.changes.subscribe();
        let _wake = self.register_wake(at_us, exactly);
        self.awake.fetch_sub(1, Ordering::Relaxed);
        let _asleep = Asleep(self);
        loop {
            let remaining_us = at_us.saturating_sub(self.now_us());
            if remaining_us <= 0 || self.is_stopped() {
                return;
            }
            let remaining = Duration::from_micros(u64::try_from(remaining_us).unwrap_or(0));
            tokio::select! {
                () = tokio::time::sleep(remaining) => {}
                _ = changes.changed() => {}
            }
        }
    }

    /// Keeps a movable clock from jumping past `at_us` until the guard is dropped. From then on, it runs in real time.
    pub(crate) fn limit_jumps(&self, at_us: i64) -> Wake<'_> {
        self.register_wake(at_us, true)
    }

    fn register_wake(&self, at_us: i64, exactly: bool) -> Wake<'_> {
        let mut sleepers = lock(&self.sleepers);
        sleepers.last_id += 1;
        let id = sleepers.last_id;
        sleepers.wakes.insert(id, (at_us, exactly));
        Wake { time: self, id }
    }

    /// The earliest wake-up time of all sleepers, and of those in [`Self::sleep_exactly_until`].
    pub(crate) fn next_wakes(&self) -> (Option<i64>, Option<i64>) {
        let sleepers = lock(&self.sleepers);
        let earliest_us = sleepers.wakes.values().map(|(at_us, _)| *at_us).min();
        let exact_wakes = sleepers.wakes.values().filter(|(_, exactly)| *exactly);
        (earliest_us, exact_wakes.map(|(at_us, _)| *at_us).min())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[tokio::test]
    async fn advancing_the_clock_wakes_sleeping_tasks() {
        let time = Arc::new(Time::new(true));
        let sleeper = tokio::spawn({
            let time = time.clone();
            async move {
                let _task = time.register_task();
                time.sleep(Duration::from_secs(3_600)).await;
                time.now_us()
            }
        });
        while time.next_wakes().0.is_none() {
            tokio::task::yield_now().await;
        }
        assert!(time.all_asleep());
        time.jump(3_600_000_000);
        assert!(sleeper.await.unwrap() >= 3_600_000_000);
        assert_eq!(time.next_wakes(), (None, None));
    }

    #[tokio::test]
    async fn stopping_wakes_all_sleepers() {
        let time = Time::new(false);
        let _task = time.register_task();
        let wait = time.sleep(Duration::from_secs(3_600));
        let stop = async { time.stop() };
        tokio::join!(wait, stop);
        assert!(time.is_stopped());
    }

    #[tokio::test]
    async fn advancing_the_clock_waits_for_calls_in_flight() {
        let time = Time::new(true);
        let call = time.lock_for_call().await;
        let lock_attempt = tokio::time::timeout(Duration::from_millis(20), time.lock_exclusively()).await;
        assert!(lock_attempt.is_err());
        drop(call);
        drop(time.lock_exclusively().await);
    }
}
