//! Advances a target's movable clock, so that minutes pass in seconds.
//!
//! During the load, the clock advances in fractions of a second, and the tasks that wake up run between the steps. A
//! step never passes the wake-up time of a task that must wake at an exact time. After the load, the clock jumps from
//! one wake-up time to the next.
//!
//! A service may read a backup's items some real seconds after the request. A moved clock would be minutes ahead by
//! then, and a correct backup would seem too new. So 40 s after a backup or export is requested, the clock stops
//! jumping until that job has ended, or for 12 real seconds. If most jobs take longer, the run no longer waits for
//! them.

use std::convert::Infallible;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use oorandom::Rand64;

use super::caller::{Caller, micros};
use super::estimate::ClockReading;

/// The length of a step during the load.
const STEP_US: std::ops::Range<u64> = 30_000..400_000;
/// The longest step after the load.
const IDLE_STEP_US_MAX: i64 = 60_000_000;
/// The shortest step that is worth a request, in microseconds.
const STEP_US_MIN: i64 = 500;
/// The longest wait for woken tasks before the next step.
const YIELD_MS_MAX: u32 = 15;
/// The real time between two readings of the clock, which are the only trusted source of the estimate.
const READING_INTERVAL_US: i64 = 100_000;
/// The pause before retrying a clock that does not respond.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// How far a movable target clock that only moves on request may lag behind the recorder's.
pub(crate) const STILL_CLOCK_LAG_US_MAX: i64 = 200_000;

/// Advances the target's movable clock during one run.
pub struct Pacer<'a> {
    /// Reaches the target directly, without the fault proxy.
    pub caller: &'a Caller,
    /// Whether the load is still running.
    pub loading: &'a AtomicBool,
    /// Whether the target's clock stands still, that is, moves only on request. Each step then also adds the real time
    /// that has passed.
    pub stands_still: bool,
    /// The random number generator for step lengths.
    pub draws: Rand64,
    /// When a still clock was last advanced, in real microseconds since the run began.
    pub followed_us: i64,
}

/// Whether the target's movable clock stands still, that is, moves only on request.
///
/// # Errors
/// The target's clock cannot be read.
pub(crate) async fn stands_still(caller: &Caller) -> Result<bool, String> {
    let now = || async { caller.target.now().await.map_err(|error| error.to_string()) };
    let before_s = now().await?;
    tokio::time::sleep(Duration::from_millis(60)).await;
    // A running clock would have advanced by about 0.06 s.
    Ok(now().await? - before_s < 0.02)
}

impl Pacer<'_> {
    /// Keeps advancing a movable clock. It never returns: drop the future to stop it.
    pub async fn run(mut self) -> Infallible {
        let mut next_reading_us = 0;
        while self.caller.time.is_movable() && !self.caller.time.is_stopped() {
            if self.caller.time.real_us() >= next_reading_us && !self.caller.is_restarting() {
                self.read_clock().await;
                next_reading_us = self.caller.time.real_us() + READING_INTERVAL_US;
            }
            self.yield_to_tasks().await;
            let step_us = self.step_us();
            if step_us < STEP_US_MIN && !self.stands_still {
                continue;
            }
            if self.caller.is_restarting() || self.advance(step_us.max(0)).await.is_err() {
                tokio::time::sleep(RETRY_PAUSE).await;
                self.resynchronise().await;
            }
        }
        std::future::pending().await
    }

    /// Keeps the recorder's clock from running far ahead of a target clock that stands still, while this task is
    /// delayed. A write would otherwise be recorded seconds after the time that the target gives it, and a correct
    /// restore would seem to hold a later write.
    pub(crate) fn limit_lag(&self) {
        if self.stands_still {
            self.caller.time.halt_at(self.followed_us + STILL_CLOCK_LAG_US_MAX);
        }
    }

    /// Gives the woken tasks time to run.
    async fn yield_to_tasks(&self) {
        for _ in 0..YIELD_MS_MAX {
            tokio::time::sleep(Duration::from_millis(1)).await;
            if self.caller.time.all_asleep() {
                return;
            }
        }
    }

    /// How far to advance the clock next.
    fn step_us(&mut self) -> i64 {
        let time = &self.caller.time;
        let (next_wake_us, next_exact_wake_us) = time.next_wakes();
        let now_us = time.now_us();
        let remaining_us = |at_us: Option<i64>| at_us.map(|at_us| at_us - now_us);
        if self.loading.load(Ordering::Relaxed) {
            let random_us = self.draws.rand_range(STEP_US);
            let random_us = i64::try_from(random_us).unwrap_or(STEP_US_MIN);
            remaining_us(next_exact_wake_us).map_or(random_us, |us| us.min(random_us))
        } else {
            remaining_us(next_wake_us).map_or(0, |us| us.min(IDLE_STEP_US_MAX))
        }
    }

    /// Advances the target's clock and the recorder's.
    async fn advance(&mut self, step_us: i64) -> Result<(), ()> {
        let caller = self.caller;
        let _clock_guard = caller.time.lock_exclusively().await;
        let mut target_step_us = step_us;
        if self.stands_still {
            // A still clock must also catch up with the real time since it was last advanced (`followed_us`).
            let real_us = caller.time.real_us();
            target_step_us += real_us - self.followed_us;
            self.followed_us = real_us;
        }
        let duration = Duration::from_micros(u64::try_from(target_step_us).unwrap_or(0));
        caller.target.wait(duration).await.map_err(drop)?;
        self.limit_lag();
        if step_us > 0 {
            // Records the step, and advances the recorder's clock by it.
            caller.recorder.moved(step_us);
        }
        Ok(())
    }

    /// Reads the target's clock again after a restart, or after a request to advance it failed and may have taken
    /// effect.
    async fn resynchronise(&mut self) {
        let _clock_guard = self.caller.time.lock_exclusively().await;
        self.followed_us = self.caller.time.real_us();
        self.limit_lag();
        self.read_clock().await;
    }

    async fn read_clock(&self) {
        let called_us = self.caller.time.now_us();
        if let Ok(now_s) = self.caller.target.now().await {
            self.caller.add_clock_reading(ClockReading {
                called_us,
                returned_us: self.caller.time.now_us(),
                told_us: micros(now_s),
                unit_us: 1_000,
                doubted: false,
            });
        }
    }
}
