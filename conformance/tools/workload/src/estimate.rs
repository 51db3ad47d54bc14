//! Estimates the offset between the target's clock and the recorder's.
//!
//! The target reads its clock between a request and its response, so each timestamp bounds the offset. Intersecting
//! many recent bounds narrows it to about one round trip, even if the timestamps are whole seconds.

use std::collections::VecDeque;

/// How long a sample is used, in real time.
const SAMPLE_LIFETIME_US: i64 = 10_000_000;
/// The interval between estimates, in real time.
const INTERVAL_US: i64 = 500_000;
/// How many of the newest samples are kept when the samples contradict each other.
const SAMPLES_KEPT: usize = 8;
/// By how much two clocks may drift apart, in parts per million.
const DRIFT_PPM: i64 = 200;

/// A timestamp that the target reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockReading {
    /// When the call was made, in microseconds on the recorder's clock.
    pub called_us: i64,
    /// When the call returned, in microseconds on the recorder's clock.
    pub returned_us: i64,
    /// The reported time, in microseconds since the Unix epoch.
    pub told_us: i64,
    /// The resolution to which the reported time was truncated, in microseconds.
    pub unit_us: i64,
    /// Whether the reported time is the creation time of a table or backup, whose correctness is itself under test.
    /// Such a reading may narrow an estimate from other readings but never shifts it. If all recent readings are of
    /// this kind, the estimate starts from the newest.
    pub doubted: bool,
}

impl ClockReading {
    /// The minimum and maximum clock offset that this reading allows, in microseconds.
    fn bounds(self) -> (i64, i64) {
        (self.told_us - self.returned_us, self.told_us + self.unit_us - self.called_us)
    }
}

/// The bounds of the clock offset that follow from one reading.
#[derive(Clone, Copy, Debug)]
struct Sample {
    /// When it was taken, in microseconds of this machine's clock.
    taken_us: i64,
    /// The minimum and maximum clock offset that it allows.
    bounds_us: (i64, i64),
    /// Whether the reported time is itself under test, so that it may only narrow an estimate.
    is_under_test: bool,
}

impl Sample {
    /// The bounds at a later time, widened by the possible drift.
    fn widened(self, real_us: i64) -> (i64, i64) {
        let drift_us = (real_us - self.taken_us) * DRIFT_PPM / 1_000_000;
        (self.bounds_us.0 - drift_us, self.bounds_us.1 + drift_us)
    }
}

/// Computes bounds of the clock offset from recent readings.
#[derive(Clone, Debug, Default)]
pub struct Estimator {
    /// The margin added to every bound. It covers the lag of a movable target clock that stands still between requests
    /// to advance it.
    slack_us: i64,
    samples: VecDeque<Sample>,
    last_estimate_us: Option<i64>,
}

impl Estimator {
    /// An estimator that widens every bound by `slack_us`.
    pub fn new(slack_us: i64) -> Self {
        Self { slack_us, ..Self::default() }
    }

    /// Adds a reading taken at the real time `real_us`. Returns new bounds if an estimate is due.
    pub fn add(&mut self, real_us: i64, reading: ClockReading) -> Option<(i64, i64)> {
        let (low_us, high_us) = reading.bounds();
        let slack_us = self.slack_us;
        self.samples.push_back(Sample {
            taken_us: real_us,
            bounds_us: (low_us - slack_us, high_us + slack_us),
            is_under_test: reading.doubted,
        });
        let is_old = |sample: &Sample| real_us - sample.taken_us > SAMPLE_LIFETIME_US;
        while self.samples.front().is_some_and(is_old) {
            self.samples.pop_front();
        }
        if self.last_estimate_us.is_some_and(|last_estimate_us| real_us - last_estimate_us < INTERVAL_US) {
            return None;
        }
        self.last_estimate_us = Some(real_us);
        self.bounds(real_us)
    }

    /// The minimum and maximum of the target's clock minus the recorder's, in microseconds. `None` before the first
    /// reading.
    pub fn bounds(&mut self, real_us: i64) -> Option<(i64, i64)> {
        let all_bounds = self.samples.iter().map(|sample| sample.widened(real_us));
        let trusted = self.samples.iter().filter(|sample| !sample.is_under_test);
        let trusted = trusted.map(|sample| sample.widened(real_us));
        let mut common_bounds = trusted.clone().reduce(intersection).or_else(|| all_bounds.clone().next_back())?;
        if common_bounds.0 > common_bounds.1 {
            // The samples disagree: the clock was set, or a timestamp was stale. Any of them may be right, so cover
            // them all.
            let enclosing_bounds = trusted.reduce(|left, right| (left.0.min(right.0), left.1.max(right.1)));
            let discarded_count = self.samples.len().saturating_sub(SAMPLES_KEPT);
            self.samples.drain(..discarded_count);
            return enclosing_bounds;
        }
        for bounds in all_bounds {
            let narrowed = intersection(common_bounds, bounds);
            if narrowed.0 <= narrowed.1 {
                common_bounds = narrowed;
            }
        }
        Some(common_bounds)
    }
}

fn intersection(left: (i64, i64), right: (i64, i64)) -> (i64, i64) {
    (left.0.max(right.0), left.1.min(right.1))
}

/// The time of a Date header, in microseconds since the Unix epoch.
pub(crate) fn date_us(header: &str) -> Option<i64> {
    let date = jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(header).ok()?;
    Some(date.as_microsecond())
}

#[cfg(test)]
mod tests {
    use super::*;

    const OFFSET_US: i64 = 1_700_000_000_123_456;

    /// A call of 2 ms in which the target reads its clock after 1 ms.
    fn reading(called_us: i64, offset_us: i64, unit_us: i64) -> ClockReading {
        let now_us = called_us + 1_000 + offset_us;
        ClockReading {
            called_us,
            returned_us: called_us + 2_000,
            told_us: now_us - now_us.rem_euclid(unit_us),
            unit_us,
            doubted: false,
        }
    }

    #[test]
    fn one_whole_second_reading_bounds_the_offset_to_a_second() {
        let mut estimator = Estimator::new(0);
        let (low, high) = estimator.add(0, reading(0, OFFSET_US, 1_000_000)).unwrap();
        assert!(low <= OFFSET_US && OFFSET_US <= high);
        assert_eq!(high - low, 1_002_000);
    }

    #[test]
    fn many_whole_second_readings_bound_the_offset_to_milliseconds() {
        let mut estimator = Estimator::new(0);
        let mut last = None;
        for call in 0..2_000_i64 {
            let at_us = call * 4_567;
            last = estimator.add(at_us, reading(at_us, OFFSET_US, 1_000_000)).or(last);
        }
        let (low, high) = last.unwrap();
        assert!(low <= OFFSET_US && OFFSET_US <= high);
        assert!(high - low < 15_000, "{}", high - low);
    }

    #[test]
    fn the_bounds_hold_when_the_clock_jumps() {
        let mut estimator = Estimator::new(0);
        for call in 0..4_000_i64 {
            let at_us = call * 10_000;
            let offset_us = if call < 2_000 { OFFSET_US } else { OFFSET_US - 5_000_000 };
            if let Some((low, high)) = estimator.add(at_us, reading(at_us, offset_us, 1_000)) {
                assert!(low <= offset_us && offset_us <= high, "call {call}");
            }
        }
    }

    #[test]
    fn a_creation_time_narrows_an_estimate_but_never_shifts_it() {
        let mut estimator = Estimator::new(0);
        let from_date_header = estimator.add(0, reading(0, OFFSET_US, 1_000_000)).unwrap();
        let creation_time = |offset_us| ClockReading { doubted: true, ..reading(600_000, offset_us, 1_000) };
        let after_wrong_time = estimator.add(600_000, creation_time(OFFSET_US - 30_000_000)).unwrap();
        assert!(
            (after_wrong_time.0 - from_date_header.0).abs() < 1_000
                && (after_wrong_time.1 - from_date_header.1).abs() < 1_000
        );
        let after_correct_time = estimator.add(1_200_000, creation_time(OFFSET_US)).unwrap();
        assert!(after_correct_time.0 <= OFFSET_US && OFFSET_US <= after_correct_time.1);
        assert!(
            after_correct_time.1 - after_correct_time.0 < 10_000,
            "{}",
            after_correct_time.1 - after_correct_time.0
        );
    }

    #[test]
    fn http_dates_are_parsed() {
        assert_eq!(date_us("Thu, 01 Jan 1970 00:00:07 GMT"), Some(7_000_000));
        assert_eq!(date_us("today"), None);
    }
}
