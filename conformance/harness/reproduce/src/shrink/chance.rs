//! Measures how often a case fails, which says how often a candidate and a test have to run.

use lookback_cases::program::Program;
use lookback_cases::run::CaseResult;

use super::{Failing, NotReproduced, Shrinker};
use crate::sequence::Sequence;
use crate::symptom::Failure;

/// So many failures in a row make a case reliable: before it is shrunk, and afterwards.
pub const FIRST_RUNS: u32 = 2;
pub const LAST_RUNS: u32 = 6;
/// The most runs of one candidate. They miss a bug of one run in ten with a chance of 1.5 %.
pub const REPEATS_MAX: u32 = 40;
/// The most runs of one measurement.
const RUNS_MAX: u32 = 80;
/// How often a test may run.
pub const TEST_RUNS_MIN: u16 = 20;
const TEST_RUNS: [u16; 5] = [TEST_RUNS_MIN, 50, 100, 200, 500];

#[derive(Clone, Copy, Default)]
pub struct Rate {
    runs: u32,
    failures: u32,
}

impl Rate {
    pub fn is_flaky(self) -> bool {
        self.failures < self.runs
    }

    /// How often a candidate has to pass before it is rejected.
    pub fn repeats(self) -> u32 {
        match self.is_flaky() {
            true => (4 * self.runs)
                .div_ceil(self.failures.max(1))
                .min(REPEATS_MAX),
            false => 1,
        }
    }

    /// How many runs miss the bug with a chance of 1 %, even if it is half as frequent as measured. `None` if one is enough.
    pub fn runs_of_test(self) -> Option<u16> {
        let passes = 1.0 - f64::from(self.failures) / f64::from(2 * self.runs.max(1));
        let enough = TEST_RUNS
            .into_iter()
            .find(|it| passes.powi((*it).into()) <= 0.01);
        enough
            .or(TEST_RUNS.last().copied())
            .filter(|_| self.is_flaky())
    }
}

impl<S: Fn(Program) -> F, F: Future<Output = Option<CaseResult>>> Shrinker<'_, S> {
    /// Whether a candidate that has failed once may replace the best case. An edit can make a race rare, and one lucky run would then
    /// trade a case that always fails for one that seldom does.
    pub(super) async fn is_as_reliable(&self, candidate: &Sequence, like: &Failure) -> bool {
        let is_at_risk = self.repeats == 1 && candidate.is_race();
        for _ in (0..FIRST_RUNS).filter(|_| is_at_risk) {
            if self.run(candidate, like, true).await.same.is_none() {
                return false;
            }
        }
        true
    }

    /// Runs a case until it has failed so many times.
    pub(super) async fn measure(
        &self,
        failing: &Failing,
        failures: u32,
    ) -> Result<Rate, NotReproduced> {
        let (mut rate, width) = (Rate::default(), self.width(&failing.sequence));
        while rate.failures < failures && rate.runs < RUNS_MAX && !self.is_stopped() {
            let runs = (0..width).map(|_| self.run_once(&failing.sequence, &failing.failure, true));
            for seen in futures::future::join_all(Vec::from_iter(runs)).await {
                rate.runs += 1;
                rate.failures += u32::from(seen.is_some_and(|it| it.same.is_some()));
            }
        }
        match rate.failures {
            0 if !self.is_stopped() => Err(NotReproduced::ByService),
            _ => Ok(rate),
        }
    }
}
