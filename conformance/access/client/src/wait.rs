//! Polling, as all commands do it: check a condition, and [`Wait::pause`] until it holds.
//!
//! If the service has a *movable clock*, which Lookback can advance, the pauses first advance that clock. Such *virtual
//! time* costs nothing. A service may do its work in threads or on real timers, so once the virtual time is used up the
//! wait continues in real time.

pub mod grace;

use std::fmt;
use std::time::Duration;

use serde_json::Value;
use tokio::time::Instant;

use crate::{Description, Target};

/// The virtual time that a wait may use by default. No job on test data is documented or recorded to take as long.
const VIRTUAL_LIMIT: Duration = Duration::from_secs(4 * 3_600);
/// The shortest and the longest pause on a movable clock.
const VIRTUAL_PAUSES: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(600));
/// The shortest and the longest pause in real time.
const REAL_PAUSES: (Duration, Duration) = (Duration::from_millis(10), Duration::from_secs(5));

/// The growing pauses between the checks of one condition, within a time limit.
#[derive(Clone, Debug)]
pub struct Wait {
    real_limit: Duration,
    virtual_limit: Duration,
    /// Each pause is this fraction of the time waited so far.
    growth: f64,
    /// The shortest and the longest pause, if the caller sets them.
    pauses: Option<(Duration, Duration)>,
    started: Instant,
    /// The sum of the pauses in real time. A model that simulates a real clock returns from them at once.
    slept: Duration,
    moved: Duration,
}

/// A wait has run out. That is no failure of the service, unless its documentation limits the time: the test gets no
/// verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[must_use]
pub struct TimedOut {
    /// The real time that has passed.
    pub real: Duration,
    /// How far the wait has advanced the service's clock.
    pub moved: Duration,
}

impl fmt::Display for TimedOut {
    /// Completes a phrase such as "the table is not ACTIVE".
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "after {} s of real time", self.real.as_secs())?;
        match self.moved.as_secs() {
            0 => Ok(()),
            moved_s => write!(out, " and {moved_s} s of virtual time"),
        }
    }
}

impl Wait {
    /// Starts a wait of at most `limit` in real time, which is usually `--max-wait`.
    pub fn new(limit: Duration) -> Self {
        Self {
            real_limit: limit,
            virtual_limit: VIRTUAL_LIMIT,
            growth: 0.5,
            pauses: None,
            started: Instant::now(),
            slept: Duration::ZERO,
            moved: Duration::ZERO,
        }
    }

    /// Like [`Self::new`], for a number of seconds that may be infinite.
    pub fn of_seconds(limit_s: f64) -> Self {
        Self::new(Duration::try_from_secs_f64(limit_s.max(0.0)).unwrap_or(Duration::MAX))
    }

    /// Sets how far a movable clock is advanced before the wait continues in real time.
    #[must_use]
    pub fn with_virtual_limit(self, virtual_limit: Duration) -> Self {
        Self { virtual_limit, ..self }
    }

    /// Makes each pause the fraction `growth` of the time waited so far, within bounds. That limits the error of a
    /// duration that is measured by waiting.
    #[must_use]
    pub fn with_pauses(self, shortest: Duration, growth: f64, longest: Duration) -> Self {
        Self { growth, pauses: Some((shortest, longest)), ..self }
    }

    /// The longest of the real and the virtual time that has passed.
    pub fn elapsed(&self) -> Duration {
        self.real().max(self.moved)
    }

    /// Whether a pause has taken real time.
    pub fn has_slept(&self) -> bool {
        !self.slept.is_zero()
    }

    /// Lets time pass before the next check.
    ///
    /// # Errors
    /// No time is left. The last pause ends at the limit, so the condition was checked then.
    pub async fn pause(&mut self, target: &dyn Target) -> Result<(), TimedOut> {
        let description = target.describe();
        if description.movable_clock && self.moved < self.virtual_limit {
            let pause = self.next_pause(self.moved, VIRTUAL_PAUSES, self.virtual_limit);
            // A clock that does not respond belongs to a service that is down for the moment, which only real time can
            // fix.
            if target.wait(pause).await.is_ok() {
                self.moved += pause;
                return Ok(());
            }
        }
        if is_inert(description) {
            return Err(self.timed_out());
        }
        let pause = self.real_pause()?;
        // A movable clock is advanced too, because it may stand still by itself.
        if target.wait(pause).await.is_err() || description.movable_clock {
            tokio::time::sleep(pause).await;
        }
        Ok(())
    }

    /// Like [`Self::pause`], in real time alone.
    ///
    /// # Errors
    /// No time is left.
    pub async fn sleep(&mut self) -> Result<(), TimedOut> {
        tokio::time::sleep(self.real_pause()?).await;
        Ok(())
    }

    fn real_pause(&mut self) -> Result<Duration, TimedOut> {
        if self.real() >= self.real_limit {
            return Err(self.timed_out());
        }
        let pause = self.next_pause(self.real(), REAL_PAUSES, self.real_limit);
        self.slept += pause;
        Ok(pause)
    }

    fn timed_out(&self) -> TimedOut {
        TimedOut { real: self.real(), moved: self.moved }
    }

    fn real(&self) -> Duration {
        self.started.elapsed().max(self.slept)
    }

    fn next_pause(&self, waited: Duration, bounds: (Duration, Duration), limit: Duration) -> Duration {
        let (shortest, longest) = self.pauses.unwrap_or(bounds);
        let pause = waited.mul_f64(self.growth).clamp(shortest, longest);
        pause.min(limit.saturating_sub(waited))
    }
}

/// Whether real time changes nothing: a model in this process does nothing between two calls.
pub(crate) fn is_inert(target: &Description) -> bool {
    target.movable_clock && !target.http
}

/// Whether a table's description says that it and its global indexes are ready. Some emulators give an index no status.
pub fn is_active(table: &Value) -> bool {
    let indexes = table.get("GlobalSecondaryIndexes").and_then(Value::as_array);
    let is_index_active = |index: &Value| index.get("IndexStatus").is_none_or(|it| it == "ACTIVE");
    table.get("TableStatus").is_some_and(|it| it == "ACTIVE") && indexes.into_iter().flatten().all(is_index_active)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scripted::Scripted;

    async fn time_out(target: &Scripted) -> String {
        let mut wait = Wait::of_seconds(90.0);
        loop {
            if let Err(timed_out) = wait.pause(target).await {
                return timed_out.to_string();
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_wait_uses_virtual_time_and_then_real_time() {
        let mut target = Scripted::new(|_, _| Ok((200, Value::Null)));
        assert_eq!(time_out(&target).await, "after 90 s of real time");
        target.description.movable_clock = true;
        let both = "after 90 s of real time and 14400 s of virtual time";
        assert_eq!(time_out(&target).await, both);
        target.description.http = false;
        let only_virtual = "after 0 s of real time and 14400 s of virtual time";
        assert_eq!(time_out(&target).await, only_virtual);
    }
}
