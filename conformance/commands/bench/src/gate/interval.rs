//! Bounds the median of ratios by a sequential sign test.
//!
//! The test only counts the ratios on either side of a bound, so it assumes no distribution, and a round that another
//! program has ruined weighs no more than any other. Its evidence is a mean of likelihood ratios. If the bound is the
//! true median, that mean ever reaches `1 / risk` with a probability of at most `risk` (Ville's inequality). So the
//! interval may be read after every round, which the fixed-size interval of [`crate::ratio`] does not allow.

/// The alternatives that the evidence averages: the probability that a ratio lies beyond the bound.
const ALTERNATIVES: [f64; 6] = [0.55, 0.6, 0.7, 0.8, 0.9, 0.99];

/// The evidence that the median lies beyond a bound, if `beyond` ratios do and `others` do not.
fn evidence(beyond: usize, others: usize) -> f64 {
    let likelihood_ratio = |probability: f64| {
        let (gain, loss) = ((2.0 * probability).ln(), (2.0 - 2.0 * probability).ln());
        (beyond as f64 * gain + others as f64 * loss).exp()
    };
    ALTERNATIVES.map(likelihood_ratio).iter().sum::<f64>() / ALTERNATIVES.len() as f64
}

/// How many of `count` ratios may lie outside one end of the interval. `None` if even 0 is too risky.
fn outside_max(count: usize, risk: f64) -> Option<usize> {
    let is_safe = |outside: &usize| evidence(count - outside, *outside) * risk >= 1.0;
    (0..count).take_while(is_safe).last()
}

/// A value that exceeds the true median with a probability of at most `risk`.
pub fn low(sorted: &[f64], risk: f64) -> Option<f64> {
    sorted.get(outside_max(sorted.len(), risk)?).copied()
}

/// A value that the true median exceeds with a probability of at most `risk`.
pub fn high(sorted: &[f64], risk: f64) -> Option<f64> {
    let outside = outside_max(sorted.len(), risk)?;
    sorted.iter().rev().nth(outside).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sums over all sequences of a fair coin, so nothing is sampled.
    #[test]
    fn the_risk_holds_although_the_interval_is_read_after_every_round() {
        for risk in [0.05, 0.001] {
            // For each number of ratios outside, the probability of having it without an error so far.
            let mut paths = vec![1.0];
            for count in 1..=400 {
                let (same, one_more) = (paths.iter().chain(&[0.0]), [0.0].iter().chain(&paths));
                paths = same.zip(one_more).map(|(a, b)| (a + b) / 2.0).collect();
                if let Some(outside) = outside_max(count, risk) {
                    paths[..=outside].fill(0.0);
                }
            }
            let error = 1.0 - paths.iter().sum::<f64>();
            assert!((risk / 4.0..=risk).contains(&error), "{error} of {risk}");
        }
    }

    #[test]
    fn the_ends_are_ratios_equally_far_from_the_extremes() {
        let ratios = Vec::from_iter((1..=100).map(f64::from));
        let (low_end, high_end) = (low(&ratios, 0.05).unwrap(), high(&ratios, 0.05).unwrap());
        assert!((30.0..45.0).contains(&low_end) && low_end + high_end == 101.0);
        assert_eq!((low(&ratios[..4], 0.05), high(&[], 0.05)), (None, None));
    }
}
