//! Connects the shrinker, `lookback_reproduce`, to the service under test: it runs the shrinker's candidate programs,
//! and sets its limits.

use std::time::Duration;

use lookback_case_format::program::Program;
use lookback_reproduce::Limits;
use lookback_runner::run::CaseResult;

use crate::run::Explorer;

/// See [`Explorer::confirmation_time`], which allows for this many runs of a program that waits as long as it may.
const CONFIRMATION_ROUNDS: u64 = 3;

impl Explorer {
    /// Runs one of the shrinker's candidates on the service. `None` if it could not be run.
    pub(crate) async fn run_case(&self, case: Program) -> Option<CaseResult> {
        self.run_once(case).await.ok()?
    }

    /// The limits for shrinking on this service. Shrinking ends when `stops` returns true. `progress` receives the
    /// number of candidates tried and the number of steps.
    pub(crate) fn limits<'a>(
        &self,
        tries_max: u32,
        stops: &'a (dyn Fn() -> bool + Sync),
        progress: &'a (dyn Fn(u32, usize) + Sync),
    ) -> Limits<'a> {
        Limits {
            tries_max,
            has_movable_clock: self.has_movable_clock,
            has_forced_clock: self.pool.has_forced_clock(),
            stops,
            progress,
        }
    }

    /// The time that is added to the limit for shrinking, so that shrunk cases can be confirmed with their waits at
    /// full length. It is zero if the service's clock can be moved, because waits then take no real time.
    pub(crate) fn confirmation_time(&self) -> Duration {
        if self.has_movable_clock {
            return Duration::ZERO;
        }
        Duration::from_secs(CONFIRMATION_ROUNDS * self.settings.wait_s_max)
    }

    /// How many findings can be shrunk at once. If each program needs a process of the service to itself, that is the
    /// limit on those processes. If all programs share one, it is the number of jobs.
    pub(crate) fn concurrent_shrinks(&self) -> usize {
        self.pool.count_max.unwrap_or(self.settings.jobs)
    }
}
