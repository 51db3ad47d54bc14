//! The median throughput ratio of two services, from pairs of short consecutive measurements, with a confidence
//! interval.
//!
//! Unrelated load on the machine slows both measurements of a pair, so it cancels out of their ratio. The interval
//! comes from the sign test, which needs neither an assumed distribution nor resampling. Existing crates for paired
//! statistics assume normally distributed differences, or measure functions and commands instead of services.

use serde::{Deserialize, Serialize};

/// The probability that the interval misses the true median.
const SIGNIFICANCE: f64 = 0.05;

/// The fewest pairs for a 95 % interval. With five, even the range from the smallest ratio to the largest misses the
/// true median with a probability of 1/16.
pub(crate) const PAIRS_MIN: usize = 6;

/// A median ratio with its 95 % confidence interval.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Ratio {
    pub median: f64,
    /// The lower bound of the interval.
    pub low: f64,
    /// The upper bound of the interval.
    pub high: f64,
}

/// Whether a service's throughput differs from the baseline's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Finding {
    /// Higher, beyond the noise.
    More,
    /// Lower, beyond the noise.
    Less,
    /// No significant difference: two measurements of one service differ by as much.
    None,
}

impl Ratio {
    /// Summarises ratios. `None` if fewer than [`PAIRS_MIN`] are finite.
    pub fn of(mut ratios: Vec<f64>) -> Option<Self> {
        ratios.retain(|ratio| ratio.is_finite());
        ratios.sort_by(f64::total_cmp);
        let count = ratios.len();
        if count < PAIRS_MIN {
            return None;
        }
        let tail_count = tail_count(count);
        Some(Self {
            median: median(&ratios)?,
            low: *ratios.get(tail_count)?,
            high: *ratios.get(count - 1 - tail_count)?,
        })
    }

    /// Whether the interval is narrow: each bound differs from the median by at most the fraction `share`.
    pub fn is_within(&self, share: f64) -> bool {
        let (low, high) = (self.low / self.median, self.high / self.median);
        low >= 1.0 - share && high <= 1.0 + share
    }

    /// Whether the interval allows equal speeds.
    pub fn includes_one(&self) -> bool {
        (self.low..=self.high).contains(&1.0)
    }

    /// Compares the interval with `noise`, the baseline's ratio to itself. Overlapping intervals decide nothing.
    pub fn finding(&self, noise: &Self) -> Finding {
        if self.low > noise.high.max(1.0) {
            Finding::More
        } else if self.high < noise.low.min(1.0) {
            Finding::Less
        } else {
            Finding::None
        }
    }
}

/// The middle of sorted numbers, or the mean of the two in the middle.
pub fn median(sorted: &[f64]) -> Option<f64> {
    let middle = sorted.len() / 2;
    let upper = *sorted.get(middle)?;
    if sorted.len() % 2 == 1 {
        return Some(upper);
    }
    Some(f64::midpoint(upper, *sorted.get(middle.checked_sub(1)?)?))
}

/// How many ratios to drop at each end: the largest k with P(Binomial(count, 1/2) <= k) <= 2.5 %.
fn tail_count(count: usize) -> usize {
    let trials = count as f64;
    let mut probability = 0.5_f64.powf(trials);
    let mut sum = 0.0;
    for successes in 0..count {
        sum += probability;
        if sum > SIGNIFICANCE / 2.0 {
            return successes.saturating_sub(1);
        }
        let successes = successes as f64;
        probability *= (trials - successes) / (successes + 1.0);
    }
    0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_interval_matches_sign_test_tables() {
        // From published sign test tables: the number of ratios, and how many of them the interval excludes at each
        // end.
        for (count, excluded_per_end) in [(6, 0), (8, 0), (9, 1), (10, 1), (20, 5), (30, 9)] {
            let ratios = (0..count).map(|index| f64::from(index) + 1.0).collect();
            let ratio = Ratio::of(ratios).unwrap();
            assert_eq!(ratio.low, f64::from(excluded_per_end) + 1.0, "{count}");
            assert_eq!(ratio.high, f64::from(count - excluded_per_end), "{count}");
            assert_eq!(ratio.median, f64::from(count + 1) / 2.0);
        }
    }

    #[test]
    fn too_few_finite_ratios_give_no_interval() {
        assert_eq!(Ratio::of(vec![1.0; PAIRS_MIN - 1]), None);
        assert_eq!(Ratio::of(vec![f64::NAN; PAIRS_MIN]), None);
    }

    #[test]
    fn only_ratios_outside_the_noise_are_significant() {
        let ratio = |low, high| Ratio { median: f64::midpoint(low, high), low, high };
        let noise = ratio(0.95, 1.04);
        for (measured, finding) in [
            (ratio(1.05, 1.2), Finding::More),
            (ratio(1.03, 1.2), Finding::None),
            (ratio(0.8, 0.96), Finding::None),
            (ratio(0.8, 0.94), Finding::Less),
        ] {
            assert_eq!(measured.finding(&noise), finding, "{measured:?}");
        }
        // Noise that lies wholly above 1 does not make a ratio of 1 significant.
        assert_eq!(ratio(0.99, 1.01).finding(&ratio(1.02, 1.05)), Finding::None);
    }
}
