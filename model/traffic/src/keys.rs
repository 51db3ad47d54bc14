//! The distribution of requests over keys.

use serde::{Deserialize, Serialize};

use crate::rng::SeededRng;

/// The distribution of accesses over a table's keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Popularity {
    /// All keys are equally likely.
    Uniform,
    /// The n-th key is used 1/n times as often as the first.
    Zipf,
    /// One key gets an extra share of the accesses. The rest are uniform over all keys.
    Hot {
        /// The hot key's extra share, in thousandths.
        per_mille: u32,
    },
}

impl Popularity {
    /// Picks a random key number in `0..key_count`.
    pub(crate) fn draw(self, rng: &mut SeededRng, key_count: u32) -> u32 {
        let uniform_key = |rng: &mut SeededRng| rng.below(u64::from(key_count)) as u32;
        match self {
            Self::Uniform => uniform_key(rng),
            // Integers only: floating-point rounding could make streams differ between machines.
            Self::Zipf => {
                let weights = (1..=u64::from(key_count)).map(|rank| 1_000_000 / rank);
                rng.weighted(weights).unwrap_or(0) as u32
            }
            Self::Hot { per_mille } if rng.chance_per_mille(per_mille) => 0,
            Self::Hot { .. } => uniform_key(rng),
        }
    }

    /// Picks up to `wanted` different key numbers in `0..key_count`.
    pub(crate) fn distinct_keys(self, rng: &mut SeededRng, key_count: u32, wanted: u64) -> Vec<u32> {
        let mut chosen: Vec<u32> = Vec::new();
        // Bounded, because a hot key may be drawn many times.
        for _ in 0..wanted.saturating_mul(4) {
            let key = self.draw(rng, key_count);
            if !chosen.contains(&key) {
                chosen.push(key);
            }
            if chosen.len() as u64 >= wanted {
                break;
            }
        }
        chosen
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn draw_histogram(popularity: Popularity) -> Vec<u32> {
        let mut rng = SeededRng::new(5, 5);
        let mut counts = vec![0; 10];
        for _ in 0..10_000 {
            counts[popularity.draw(&mut rng, 10) as usize] += 1;
        }
        counts
    }

    #[test]
    fn uniform_keys_are_equally_frequent() {
        let counts = draw_histogram(Popularity::Uniform);
        assert!(counts.iter().all(|count| (850..1_150).contains(count)), "{counts:?}");
    }

    #[test]
    fn the_second_zipf_key_is_half_as_frequent_as_the_first() {
        let counts = draw_histogram(Popularity::Zipf);
        let ratio = f64::from(counts[0]) / f64::from(counts[1]);
        assert!((1.8..2.2).contains(&ratio), "{counts:?}");
    }

    #[test]
    fn a_hot_key_takes_its_share() {
        let counts = draw_histogram(Popularity::Hot { per_mille: 700 });
        // The hot key gets its 70% and a tenth of the remaining 30%.
        assert!((7_100..7_500).contains(&counts[0]), "{counts:?}");
    }

    #[test]
    fn distinct_keys_have_no_duplicates() {
        let mut rng = SeededRng::new(5, 5);
        for _ in 0..100 {
            let mut keys = Popularity::Hot { per_mille: 900 }.distinct_keys(&mut rng, 10, 5);
            let drawn_count = keys.len();
            keys.sort_unstable();
            keys.dedup();
            assert_eq!(keys.len(), drawn_count);
            assert!((1..=5).contains(&drawn_count));
        }
    }
}
