//! The state that all generators of request parts share.

use crate::rng::SeededRng;

/// Generates the requests of one random test program, with that program's probabilities.
pub(super) struct Generator<'a> {
    pub rng: &'a mut SeededRng,
    /// The chance that a part of a request is deliberately invalid.
    pub malformed_per_mille: u32,
    /// The chance that a request uses legacy parameters.
    pub legacy_per_mille: u32,
}

impl Generator<'_> {
    /// Randomly decides whether the next part of a request is deliberately made invalid.
    pub fn should_malform(&mut self) -> bool {
        let per_mille = self.malformed_per_mille;
        self.rng.chance_per_mille(per_mille)
    }

    /// Randomly decides whether the next request uses legacy parameters, such as Expected, instead of expressions.
    pub fn should_use_legacy(&mut self) -> bool {
        let per_mille = self.legacy_per_mille;
        self.rng.chance_per_mille(per_mille)
    }

    /// True with this probability.
    pub fn chance_per_mille(&mut self, per_mille: u32) -> bool {
        self.rng.chance_per_mille(per_mille)
    }

    /// A uniform choice among the arguments.
    pub fn pick<T: Copy>(&mut self, first: T, others: &[T]) -> T {
        self.rng.pick(first, others)
    }

    /// A random number in `low..=high`.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        self.rng.between(low, high)
    }
}
