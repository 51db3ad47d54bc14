//! The `wait_s` step of a case: lets time pass.

use std::time::{Duration, Instant};

use super::reason::Prerequisite;
use super::session::{Session, Stop};
use super::suspend::Suspension;
use crate::case::WaitStep;

/// A case releases its concurrency slot to another case during waits of at least this many seconds.
const RELEASE_SLOT_WAIT_S_MIN: f64 = 2.5;
/// The interval at which a waiting case checks for an interruption, in seconds.
const INTERRUPT_CHECK_S: f64 = 0.5;

impl Session<'_> {
    pub(super) async fn run_wait(&mut self, step: &WaitStep) -> Result<(), Stop> {
        // After a wait, later steps no longer rely on a temporary status such as CREATING.
        self.attempt.transient_status = None;
        let seconds = match self.resume_point.take() {
            Some(resume_point) => resume_point.left_s,
            None => self.quantity(Some(&step.wait_s), 0.0).await?,
        };
        if Duration::try_from_secs_f64(seconds).is_err() {
            return Err(self.fail_with("a time", &seconds.to_string()));
        }
        self.attempt.tape.require_same_seconds("wait_s", seconds);
        if self.has_movable_clock() {
            return self.sleep(seconds).await;
        }
        if seconds > self.options.wait_s_max {
            // `keeper` is the state file of `--resume`.
            return Err(match self.options.keeper {
                Some(_) => Stop::Suspend(Suspension::Wait { left_s: seconds }),
                None => Stop::Unsupported(Prerequisite::MovableClock.reason()),
            });
        }
        if seconds < RELEASE_SLOT_WAIT_S_MIN {
            return self.sleep(seconds).await;
        }
        self.slot.release();
        let waited = self.wait_interruptibly(seconds).await;
        self.slot.acquire().await;
        waited
    }

    /// Waits in short sleeps, and ends the case if the run is interrupted meanwhile.
    pub(super) async fn wait_interruptibly(&self, seconds: f64) -> Result<(), Stop> {
        let (started, mut left_s) = (Instant::now(), seconds);
        // Use a single sleep when a recorded run is replayed, or when there is no wait limit: a run that estimates costs
        // simulates waits of months, which must not take millions of sleeps.
        let interval_s = if self.options.wait_s_max.is_finite() && !self.attempt.tape.is_replay() {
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

    async fn sleep(&self, seconds: f64) -> Result<(), Stop> {
        let waited = self.target.wait(Duration::from_secs_f64(seconds)).await;
        waited.map_err(|error| Stop::Indeterminate(error.to_string()))
    }
}
