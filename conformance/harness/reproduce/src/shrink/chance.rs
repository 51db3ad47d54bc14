//! Measures how often a case fails. From that rate the [`Shrinker`] derives how often to run each edited case (a
//! *candidate*), and how often the generated test repeats itself.
//!
//! For example, a case fails in 2 of 10 runs. Each candidate then gets up to 20 runs, in which 4 failures are expected.
//! The test gets 50 runs: even at half the rate, all of them pass with a probability of 0.9^50, or 0.5%.

use lookback_sequence::sequence::Sequence;
use lookback_sequence::symptom::TrackedFailure;

use super::service::Likeness;
use super::{Failing, NotReproduced, ServiceUnderTest, Shrinker};

/// How many failures a measurement waits for before shrinking. If no run passes meanwhile, the failure counts as
/// reliable.
pub const FAILURES_BEFORE_SHRINKING: u32 = 2;
/// The same after shrinking, when runs are cheaper and the result decides how often the test repeats.
pub const FAILURES_AFTER_SHRINKING: u32 = 6;
/// The most runs of one candidate. A bug that shows in one run out of ten is then missed with a probability of 1.5%.
pub const REPEATS_MAX: u32 = 40;
/// The most runs of one measurement.
const RUNS_MAX: u32 = 80;
/// The smallest repeat count for the test of a flaky failure. `TEST_RUNS` lists all the counts to choose from.
pub const TEST_RUNS_MIN: u16 = 20;
const TEST_RUNS: [u16; 5] = [TEST_RUNS_MIN, 50, 100, 200, 500];

/// A flaky candidate gets enough runs to fail this many times on average.
const EXPECTED_FAILURES: u32 = 4;
/// The accepted probability that the test of a flaky failure passes although the bug is present.
const MISS_PROBABILITY_MAX: f64 = 0.01;

/// A measured failure rate.
#[derive(Clone, Copy, Default)]
pub struct Rate {
    runs: u32,
    failures: u32,
}

impl Rate {
    /// The rate of a failure that was not measured. It counts as reliable.
    pub const UNMEASURED: Self = Self { runs: 0, failures: 0 };

    /// Whether any run has passed.
    pub fn is_flaky(self) -> bool {
        self.failures < self.runs
    }

    /// How many runs a candidate gets to show the failure. If it passes them all, the shrinker discards it.
    pub fn runs_per_candidate(self) -> u32 {
        if !self.is_flaky() {
            return 1;
        }
        // `runs / failures` is the mean number of runs per failure.
        let repeats = (EXPECTED_FAILURES * self.runs).div_ceil(self.failures.max(1));
        repeats.min(REPEATS_MAX)
    }

    /// How many runs the test needs to miss the bug at most 1% of the time, even at half the measured failure rate. The
    /// count is capped at the last of `TEST_RUNS`. `None` if the failure is not flaky.
    pub fn runs_of_test(self) -> Option<u16> {
        if !self.is_flaky() {
            return None;
        }
        let half_failure_rate = f64::from(self.failures) / f64::from(2 * self.runs);
        let chance_to_pass = 1.0 - half_failure_rate;
        let is_enough = |runs: &u16| chance_to_pass.powi(i32::from(*runs)) <= MISS_PROBABILITY_MAX;
        let enough = TEST_RUNS.into_iter().find(is_enough);
        enough.or(TEST_RUNS.last().copied())
    }
}

impl<S: ServiceUnderTest> Shrinker<'_, S> {
    /// Whether a candidate that has failed once may replace the smallest failing case so far. An edit can make a race
    /// between concurrent steps rare, and one lucky run would then trade a case that always fails for one that seldom
    /// does. So such a candidate runs again, and has to show the failure `wanted` each time.
    pub(super) async fn is_as_reliable(&self, candidate: &Sequence, wanted: &TrackedFailure) -> bool {
        let is_already_flaky = self.runs_per_candidate > 1;
        if is_already_flaky || !candidate.is_race() {
            // A failure that is already flaky has no reliability to lose, and only a case with a race can become flaky.
            return true;
        }
        for _ in 0..FAILURES_BEFORE_SHRINKING {
            if !self.fails_with(candidate, wanted).await {
                return false;
            }
        }
        true
    }

    /// Runs a case until it has failed `failure_count` times, or for [`RUNS_MAX`] runs. It is an error if the case
    /// never fails, unless shrinking was stopped meanwhile.
    pub(super) async fn measure(&self, failing: &Failing, failure_count: u32) -> Result<Rate, NotReproduced> {
        let concurrency = self.concurrency(&failing.sequence);
        let run = |_| self.run_once(&failing.sequence, &failing.failure, Likeness::Same);
        let mut rate = Rate::default();
        while rate.failures < failure_count && rate.runs < RUNS_MAX && !self.is_stopped() {
            let runs = Vec::from_iter((0..concurrency).map(run));
            for seen in futures::future::join_all(runs).await {
                rate.runs += 1;
                // Only the failure that is being shrunk counts. A run that fails otherwise, or cannot be made, counts
                // as passed.
                if seen.is_some_and(|it| it.matching.is_some()) {
                    rate.failures += 1;
                }
            }
        }
        if rate.failures == 0 && !self.is_stopped() {
            return Err(NotReproduced::ByService);
        }
        Ok(rate)
    }
}
