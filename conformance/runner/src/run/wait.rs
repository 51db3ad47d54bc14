//! `wait_s`: lets time pass.

use std::time::Duration;

use super::session::{Session, Stop};
use super::suspend::Pause;
use crate::case::WaitStep;

/// A case releases its slot during waits of at least this many seconds.
const LONG_S: f64 = 2.5;
/// The interval at which a waiting case checks for an interruption, in seconds.
const LOOK_S: f64 = 0.5;

impl Session<'_> {
    pub(super) async fn run_wait(&mut self, step: &WaitStep) -> Result<(), Stop> {
        self.attempt.transient = None;
        let seconds = match self.reentry.take() {
            Some(reentry) => reentry.left_s,
            None => self.quantity(Some(&step.wait_s), 0.0).await?,
        };
        if Duration::try_from_secs_f64(seconds).is_err() {
            return Err(self.fail_words("a time", &seconds.to_string()));
        }
        if self.is_virtual() {
            return self.pass(seconds).await;
        }
        if seconds > self.options.wait_s_max {
            return Err(match self.options.keeper {
                Some(_) => Stop::Pause(Pause::Wait { left_s: seconds }),
                None => Stop::Unsupported("needs a movable clock".to_owned()),
            });
        }
        if seconds < LONG_S {
            return self.pass(seconds).await;
        }
        self.slot.release().await;
        let waited = self.pass_by_and_by(seconds).await;
        self.slot.acquire().await;
        waited
    }

    pub(super) async fn pass_by_and_by(&self, seconds: f64) -> Result<(), Stop> {
        let mut left_s = seconds;
        while left_s > 0.0 {
            self.check_interrupted()?;
            self.pass(left_s.min(LOOK_S)).await?;
            left_s -= LOOK_S;
        }
        Ok(())
    }

    async fn pass(&self, seconds: f64) -> Result<(), Stop> {
        let passed = self.target.wait(Duration::from_secs_f64(seconds)).await;
        passed.map_err(|error| Stop::Indeterminate(error.to_string()))
    }
}
