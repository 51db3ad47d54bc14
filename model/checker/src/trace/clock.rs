//! How the clock of the service under test (the target) relates to that of the process that recorded the history.
//!
//! Without an estimate, the clocks count as equal. If the creation times of tables, backups and exports contradict
//! that, and one offset of up to 15 minutes explains them all, the checker uses that offset and says so, unless the
//! contract has a `skew_us`.

use lookback_protocol::time::{MINUTE_US, SECOND_US};

use crate::history::Estimate;

/// September 2001 as a Unix time. No service reports an earlier time, and no clock that starts at boot gets this far.
const UNIX_TIME_US_MIN: i64 = 1_000_000_000_000_000;

/// The greatest offset that is inferred. Beyond it, DynamoDB rejects a request's signature.
const INFERRED_OFFSET_US_MAX: i64 = 15 * MINUTE_US;
/// Two clocks drift apart by at most one part in this many.
const DRIFT_PARTS: i64 = 10_000;

/// A history's estimates of the clock offset (the target's clock minus the recorder's), in chronological order.
#[derive(Clone, Debug, Default)]
pub struct Clock {
    estimates: Vec<Estimate>,
    /// The last instant of the history on the recorder's clock, in microseconds.
    last_us: i64,
    /// The offset, if the estimates were inferred from responses.
    pub(crate) inferred_offset_us: Option<i64>,
}

impl Clock {
    pub(super) fn add(&mut self, estimate: Estimate) {
        self.estimates.push(estimate);
    }

    pub(super) fn set_end(&mut self, last_us: i64) {
        self.last_us = last_us;
    }

    /// Gives a history without estimates those that follow from `stamps_us`: times that the service chose, each with
    /// the interval of its call. This happens only if equal clocks cannot explain them and one offset can. Otherwise
    /// the clocks count as equal, and a time outside its call is the service's fault.
    pub(super) fn infer_offset(&mut self, stamps_us: impl Iterator<Item = (i64, (i64, i64))>) {
        // A time may be rounded to the second.
        let estimate = |(stamp_us, (sent_us, returned_us)): (i64, (i64, i64))| Estimate {
            at_us: sent_us,
            offset_us_min: stamp_us.saturating_sub(returned_us).saturating_sub(SECOND_US),
            offset_us_max: stamp_us.saturating_sub(sent_us).saturating_add(SECOND_US),
        };
        let mut estimates: Vec<Estimate> = stamps_us.map(estimate).collect();
        let allows_zero = |it: &Estimate| (it.offset_us_min..=it.offset_us_max).contains(&0);
        if !self.estimates.is_empty() || estimates.iter().all(allows_zero) {
            return;
        }
        estimates.sort_by_key(|it| it.at_us);
        let (mut least_us, mut greatest_us, mut last_us) = (i64::MIN, i64::MAX, i64::MIN);
        for it in &estimates {
            let drift_us = it.at_us.saturating_sub(last_us) / DRIFT_PARTS;
            least_us = least_us.saturating_sub(drift_us).max(it.offset_us_min).max(-INFERRED_OFFSET_US_MAX);
            greatest_us = greatest_us.saturating_add(drift_us).min(it.offset_us_max).min(INFERRED_OFFSET_US_MAX);
            last_us = it.at_us;
            if least_us > greatest_us {
                return;
            }
        }
        self.inferred_offset_us = Some(midpoint(least_us, greatest_us));
        self.estimates = estimates;
    }

    /// Whether a time on the target's clock can be converted. It cannot if the target counts from 1970, the recorder
    /// does not, and there is no estimate of the offset.
    pub fn knows(&self, target_us: i64) -> bool {
        !self.estimates.is_empty() || target_us < UNIX_TIME_US_MIN || self.last_us >= UNIX_TIME_US_MIN
    }

    /// By how much the offset may vary around this time on the recorder's clock.
    pub(crate) fn uncertainty_us_at(&self, at_us: i64) -> i64 {
        let earlier = self.estimates.iter().take_while(|it| it.at_us <= at_us);
        earlier.last().map_or(0, |it| it.offset_us_max.saturating_sub(it.offset_us_min))
    }

    /// Converts a time on the target's clock to an interval on the recorder's, in microseconds. Clocks drift, so only
    /// the nearest estimates before and after that time are used. Without estimates the clocks are assumed equal.
    pub fn on_recorder_us(&self, target_us: i64) -> (i64, i64) {
        let is_before_target = |estimate: &Estimate| {
            let offset_us = midpoint(estimate.offset_us_min, estimate.offset_us_max);
            estimate.at_us.saturating_add(offset_us) <= target_us
        };
        let split_index = self.estimates.partition_point(is_before_target);
        let (before, after) = self.estimates.split_at(split_index);
        // An estimate that may lie on either side of the time does not bound it, so the next one is used as well.
        let surely_before = |it: &Estimate| it.at_us.saturating_add(it.offset_us_max) <= target_us;
        let surely_after = |it: &Estimate| it.at_us.saturating_add(it.offset_us_min) >= target_us;
        let from = before.iter().rposition(surely_before).unwrap_or(0);
        let to = after.iter().position(surely_after).map_or(after.len(), |at| at + 1);
        let nearest = before.iter().skip(from).chain(after.iter().take(to));
        let (mut offset_min, mut offset_max) = (None, None);
        for estimate in nearest {
            offset_min = Some(offset_min.unwrap_or(i64::MAX).min(estimate.offset_us_min));
            offset_max = Some(offset_max.unwrap_or(i64::MIN).max(estimate.offset_us_max));
        }
        (target_us.saturating_sub(offset_max.unwrap_or(0)), target_us.saturating_sub(offset_min.unwrap_or(0)))
    }
}

fn midpoint(a: i64, b: i64) -> i64 {
    a.saturating_add(b.saturating_sub(a) / 2)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A clock with these estimates: `(at_us, offset_us_min, offset_us_max)`.
    fn clock(estimates: &[(i64, i64, i64)]) -> Clock {
        let mut clock = Clock::default();
        for (at_us, offset_us_min, offset_us_max) in estimates.iter().copied() {
            clock.add(Estimate { at_us, offset_us_min, offset_us_max });
        }
        clock
    }

    #[test]
    fn without_an_estimate_the_clocks_are_equal() {
        assert_eq!(clock(&[]).on_recorder_us(17), (17, 17));
    }

    #[test]
    fn the_converted_interval_is_as_wide_as_the_uncertainty_of_the_estimate() {
        assert_eq!(clock(&[(0, 90, 110)]).on_recorder_us(1_000), (890, 910));
    }

    #[test]
    fn a_time_between_two_estimates_uses_the_bounds_of_both() {
        let drifting = clock(&[(0, 0, 10), (1_000, 50, 60), (2_000, 100, 110)]);
        assert_eq!(drifting.on_recorder_us(1_500), (1_390, 1_450));
    }

    #[test]
    fn an_estimate_that_overlaps_the_time_is_combined_with_its_neighbours() {
        // The second estimate alone would map 1,005 on the target's clock to 935..=1,025.
        let uncertain = clock(&[(0, 90, 100), (1_000, -20, 70), (2_000, 110, 120)]);
        assert_eq!(uncertain.on_recorder_us(1_005), (885, 1_025));
    }

    /// Chronological samples of a drifting clock: the time, the true offset, and how far the estimate extends below and
    /// above that offset. Between samples the offset changes linearly.
    fn drift_samples() -> impl Strategy<Value = Vec<(i64, i64, i64, i64)>> {
        let estimate = (1_i64..1_000, -300_i64..300, 0_i64..400, 0_i64..400);
        prop::collection::vec(estimate, 2..6).prop_map(|steps| {
            let (mut at_us, mut offset_us) = (0, 0);
            let estimates = steps.into_iter().map(|(elapsed_us, drift_us, below_us, above_us)| {
                at_us += elapsed_us;
                // Clocks never run backwards.
                offset_us += drift_us.max(1 - elapsed_us);
                (at_us, offset_us, below_us, above_us)
            });
            estimates.collect()
        })
    }

    proptest! {
        #[test]
        fn the_converted_interval_contains_the_true_instant(
            samples in drift_samples(),
            permille in 0_i64..=1_000,
        ) {
            let (first, last) = (samples[0].0, samples[samples.len() - 1].0);
            let at_us = first + (last - first) * permille / 1_000;
            let next = samples.partition_point(|(sample_us, ..)| *sample_us <= at_us).min(samples.len() - 1);
            let ((from_us, from_offset_us, ..), (to_us, to_offset_us, ..)) = (samples[next - 1], samples[next]);
            let offset_us = from_offset_us + (to_offset_us - from_offset_us) * (at_us - from_us) / (to_us - from_us);
            let estimates: Vec<(i64, i64, i64)> = samples
                .iter()
                .map(|(at_us, offset_us, below, above)| (*at_us, offset_us - below, offset_us + above))
                .collect();
            let (from_us, to_us) = clock(&estimates).on_recorder_us(at_us + offset_us);
            prop_assert!((from_us..=to_us).contains(&at_us), "{at_us} is not in {from_us}..={to_us}");
        }
    }
}
