//! What two services differ by: the ratio of each pair of neighbouring slices, and an interval for the middle one.
//!
//! What slows both down (another program, a warmer processor) is in both slices of a pair and leaves their ratio alone. The
//! interval is that of the sign test: it holds whatever the ratios are distributed like, and needs no draws. The crates with
//! paired statistics assume normal differences of times, or measure functions and commands, not services.

use serde::{Deserialize, Serialize};

/// How often the interval may miss the true median.
const MISSES: f64 = 0.05;

/// With fewer pairs there is no interval of 95 %: half of two to the power of six are more than one in twenty.
pub const PAIRS_MIN: usize = 6;

/// The median of ratios, and between which two of them the true median lies in 95 of 100 runs.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Ratio {
    /// The median.
    pub median: f64,
    /// The lower end.
    pub low: f64,
    /// The upper end.
    pub high: f64,
}

/// What a ratio says.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Finding {
    /// More than the other, beyond the noise.
    More,
    /// Less than the other, beyond the noise.
    Less,
    /// No difference was shown: the same service differs from itself by as much.
    None,
}

impl Ratio {
    /// Of these ratios; none where they are too few.
    pub fn of(mut ratios: Vec<f64>) -> Option<Self> {
        ratios.retain(|ratio| ratio.is_finite());
        ratios.sort_by(f64::total_cmp);
        let count = ratios.len();
        if count < PAIRS_MIN {
            return None;
        }
        let cut = cut(count);
        Some(Self {
            median: median(&ratios)?,
            low: *ratios.get(cut)?,
            high: *ratios.get(count - 1 - cut)?,
        })
    }

    /// Whether the interval is narrow: each end at most this share away from the median.
    pub fn is_within(&self, share: f64) -> bool {
        let (low, high) = (self.low / self.median, self.high / self.median);
        low >= 1.0 - share && high <= 1.0 + share
    }

    /// What it says beside `noise`, the ratio of a service to itself: only what lies outside of that is a difference.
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

/// How many ratios may be left out at each end: as many heads of `count` fair coins as come up in one of forty throws at most.
fn cut(count: usize) -> usize {
    let coins = count as f64;
    let mut chance = 0.5_f64.powf(coins);
    let mut sum = 0.0;
    for heads in 0..count {
        sum += chance;
        if sum > MISSES / 2.0 {
            return heads.saturating_sub(1);
        }
        let heads = heads as f64;
        chance *= (coins - heads) / (heads + 1.0);
    }
    0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_interval_is_that_of_the_sign_test() {
        // Tables of the sign test: both ends may leave out 0 of 6, 1 of 10, 5 of 20, 9 of 30 ratios.
        for (count, left_out) in [(6, 0), (8, 0), (9, 1), (10, 1), (20, 5), (30, 9)] {
            let ratios = (0..count).map(|it| f64::from(it) + 1.0).collect();
            let ratio = Ratio::of(ratios).unwrap();
            assert_eq!(ratio.low, f64::from(left_out) + 1.0, "{count}");
            assert_eq!(ratio.high, f64::from(count - left_out), "{count}");
            assert_eq!(ratio.median, f64::from(count + 1) / 2.0);
        }
    }

    #[test]
    fn few_ratios_have_no_interval() {
        assert_eq!(Ratio::of(vec![1.0; PAIRS_MIN - 1]), None);
        assert_eq!(Ratio::of(vec![f64::NAN; PAIRS_MIN]), None);
    }

    #[test]
    fn only_what_lies_outside_of_the_noise_is_a_difference() {
        let ratio = |low, high| Ratio {
            median: f64::midpoint(low, high),
            low,
            high,
        };
        let noise = ratio(0.95, 1.04);
        for (one, finding) in [
            (ratio(1.05, 1.2), Finding::More),
            (ratio(1.03, 1.2), Finding::None),
            (ratio(0.8, 0.96), Finding::None),
            (ratio(0.8, 0.94), Finding::Less),
            // A noise that lies to one side excuses nothing on the other.
        ] {
            assert_eq!(one.finding(&noise), finding, "{one:?}");
        }
        assert_eq!(ratio(0.99, 1.01).finding(&ratio(1.02, 1.05)), Finding::None);
    }
}
