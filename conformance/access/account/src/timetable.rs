//! Estimates how long a run takes on AWS, and how many calls it makes, from a rehearsal of its test cases on the
//! reference model.
//!
//! A run is a series of *batches*. The cases of a batch run concurrently, `jobs` at a time. A case in a long wait does
//! not count against that limit.

use std::fmt;
use std::time::Duration;

/// What a call is assumed to take from outside AWS, with its share of the pauses that rate limits require.
const LATENCY: Duration = Duration::from_millis(100);
/// A case that pauses no longer than this is polling, and still counts against the limit of concurrent cases.
const POLL_PAUSE_MAX: Duration = Duration::from_secs(5);
/// The time and the number of calls that a run needs to start, and to search for its leftovers at the end.
const RUN_OVERHEAD: (Duration, f64) = (Duration::from_secs(60), 100.0);

/// An allowance for calls that AWS throttles or defers. The reference model causes no such retries in the estimate.
const SHARE_OF_RETRIES: f64 = 0.1;

/// The time of one case.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CaseTime {
    pub whole: Duration,
    /// The part in which it counts as one of the run's concurrent cases.
    busy: Duration,
    calls: f64,
}

impl CaseTime {
    pub fn add_call(&mut self) {
        self.add_wait(LATENCY);
        self.calls += 1.0;
    }

    pub fn add_wait(&mut self, time: Duration) {
        self.whole = self.whole.saturating_add(time);
        if time <= POLL_PAUSE_MAX {
            self.busy += time;
        }
    }
}

/// The batches of a run, which follow each other.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timetable {
    time: Duration,
    calls: f64,
    /// The cases of the batch that has not ended.
    batch: Vec<CaseTime>,
}

impl Timetable {
    pub fn add(&mut self, time: Duration, calls: f64) {
        (self.time, self.calls) = (self.time.saturating_add(time), self.calls + calls);
    }

    pub fn add_case(&mut self, case: CaseTime) {
        self.batch.push(case);
    }

    /// Adds an upper bound for the current batch. At worst, a case starts only after the busy time of all other cases,
    /// spread over `jobs`, and then takes its whole time.
    pub fn end_batch(&mut self, jobs: usize) {
        let mut cases = std::mem::take(&mut self.batch);
        cases.retain(|it| it.calls > 0.0);
        let busy: Duration = cases.iter().map(|it| it.busy).sum();
        let begin = |case: &CaseTime| match cases.len() > jobs {
            true => busy.saturating_sub(case.busy).div_f64(jobs.max(1) as f64),
            false => Duration::ZERO,
        };
        let end = cases.iter().map(|it| begin(it).saturating_add(it.whole)).max();
        self.add(end.unwrap_or_default(), cases.iter().map(|it| it.calls).sum());
    }

    /// The timetable including the unfinished batch and the run's overhead.
    fn whole(&self) -> Self {
        let mut whole = self.clone();
        whole.end_batch(1);
        whole.add(RUN_OVERHEAD.0, RUN_OVERHEAD.1);
        whole
    }

    pub fn duration(&self) -> Duration {
        self.whole().time
    }
}

impl fmt::Display for Timetable {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let whole = self.whole();
        let time = match whole.time.as_millis().div_ceil(60_000) {
            minutes @ ..=120 => format!("{minutes} minutes"),
            minutes @ ..=2_880 => format!("{} hours", minutes.div_ceil(60)),
            minutes => format!("{} days", minutes.div_ceil(1_440)),
        };
        let calls = (whole.calls * (1.0 + SHARE_OF_RETRIES) / 100.0).ceil() * 100.0;
        write!(
            out,
            "duration: up to {time} and {calls} calls, if restores and exports are as slow as the slowest on record"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn duration(case_count: usize, pause_s: u64, jobs: usize) -> String {
        let (mut timetable, mut case) = (Timetable::default(), CaseTime::default());
        case.add_call();
        (0..3_000 / pause_s).for_each(|_| case.add_wait(Duration::from_secs(pause_s)));
        (0..case_count).for_each(|_| timetable.add_case(case));
        timetable.end_batch(jobs);
        timetable.to_string()
    }

    #[test]
    fn waits_overlap_without_limit_and_polls_as_far_as_there_are_jobs() {
        assert!(duration(80, 3_000, 8).contains("52 minutes and 200 calls"));
        assert!(duration(8, 5, 8).contains("52 minutes"));
        assert!(duration(80, 5, 8).contains("10 hours"));
    }
}
