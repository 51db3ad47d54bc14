//! The `wait_s` step of a case: lets time pass.

use std::time::{Duration, Instant};

use lookback_client::wait::Wait;

use super::suspend::Suspension;
use crate::case::{LAG_WAIT_S, NO_LAG_WAIT_S, WaitStep};
use crate::run::observe::session::{Session, Stop};
use crate::verdict::reason::Prerequisite;

/// A case releases its concurrency slot to another case during waits of at least this many seconds.
const RELEASE_SLOT_WAIT_S_MIN: f64 = 2.5;
/// The same for a wait of unknown length, once it has lasted this long.
const RELEASE_SLOT_AFTER: Duration = Duration::from_millis(300);
/// The interval at which a waiting case checks for an interruption, in seconds.
const INTERRUPT_CHECK_S: f64 = 0.5;

impl Session<'_> {
    pub(in crate::run) async fn run_wait(&mut self, step: &WaitStep) -> Result<(), Stop> {
        if step.is_for_lag()
            && let Some(transcript) = self.controls.of_case()
        {
            transcript.note_lag_passed();
        }
        // After a wait, later steps no longer rely on a temporary status such as CREATING.
        self.attempt.transient_status = None;
        let seconds = match self.resume_point.take() {
            Some(resume_point) => resume_point.left_s,
            None if step.is_for_lag() && self.has_movable_clock() => LAG_WAIT_S,
            None if step.is_for_lag() => match self.has_no_lag().await? {
                true => return Ok(()),
                false => LAG_WAIT_S - NO_LAG_WAIT_S,
            },
            None => self.quantity(Some(&step.wait_s), 0.0).await?,
        };
        if Duration::try_from_secs_f64(seconds).is_err() {
            return Err(self.fail_with("a time", &seconds.to_string()));
        }
        self.attempt.tape.require_same_seconds("wait_s", seconds);
        if seconds > self.options.wait_s_max && !self.has_movable_clock() {
            return Err(match self.options.keeper {
                Some(_) => Stop::Suspend(Suspension::Wait { left_s: seconds }),
                None => Stop::Unsupported(Prerequisite::MovableClock.reason()),
            });
        }
        self.before_wait(seconds).await;
        let window_goal_s = self.window_goal_s(seconds).await?;
        let left_s = self.pass_expiry(seconds).await?;
        self.wait_without_slot(left_s).await?;
        match window_goal_s {
            Some(goal_s) => self.wait_for_windows(goal_s).await,
            None => Ok(()),
        }
    }

    /// Lets other cases run once a wait in real time has turned out to be long. This case then finishes without a slot.
    pub(in crate::run) fn release_slot_after(&self, wait: &Wait) {
        // Only a started service gives each case a clock of its own. Elsewhere the next case would move this one's.
        let shares_clock = self.has_movable_clock() && !self.options.shared.service_ends_with_run;
        if wait.elapsed() > RELEASE_SLOT_AFTER && !shares_clock {
            self.slot.release();
        }
    }

    /// Waits, and lets other cases run meanwhile if that takes long.
    pub(in crate::run) async fn wait_without_slot(&self, seconds: f64) -> Result<(), Stop> {
        if seconds < RELEASE_SLOT_WAIT_S_MIN || self.has_movable_clock() {
            return self.sleep(seconds).await;
        }
        self.slot.release();
        let waited = self.wait_interruptibly(seconds).await;
        self.slot.acquire().await;
        waited
    }

    /// Waits in short sleeps, and ends the case if the run is interrupted meanwhile.
    pub(in crate::run) async fn wait_interruptibly(&self, seconds: f64) -> Result<(), Stop> {
        let (started, mut left_s) = (Instant::now(), seconds);
        // Use a single sleep on a movable clock, when a recorded run is replayed, or when there is no wait limit: a run that estimates
        // costs simulates waits of months, which must not take millions of sleeps.
        let interval_s = if self.options.wait_s_max.is_finite()
            && !self.attempt.tape.is_replay()
            && !self.has_movable_clock()
        {
            INTERRUPT_CHECK_S
        } else {
            seconds
        };
        while left_s > 0.0 {
            self.check_interrupted()?;
            self.sleep(left_s.min(interval_s)).await?;
            left_s -= interval_s;
            if !self.has_movable_clock() {
                // Each sleep ends a little late, which adds up over a thousand of them.
                left_s = left_s.min(seconds - started.elapsed().as_secs_f64());
            }
        }
        Ok(())
    }

    pub(in crate::run) async fn sleep(&self, seconds: f64) -> Result<(), Stop> {
        let waited = self.target.wait(Duration::from_secs_f64(seconds)).await;
        waited.map_err(|error| Stop::Indeterminate(error.to_string()))
    }
}
