//! The random source that all rules of the grammar share.

use crate::draws::Draws;

/// A random source with the rates of one program.
pub(super) struct Generator<'a> {
    pub draws: &'a mut Draws,
    /// The chance that a detail is malformed.
    pub malformed_per_mille: u32,
    /// The chance that a request uses legacy parameters.
    pub legacy_per_mille: u32,
}

impl Generator<'_> {
    /// Whether the next detail is a malformed one.
    pub fn malformed(&mut self) -> bool {
        let per_mille = self.malformed_per_mille;
        self.draws.chance(per_mille)
    }

    /// Whether the next request uses legacy parameters.
    pub fn legacy(&mut self) -> bool {
        let per_mille = self.legacy_per_mille;
        self.draws.chance(per_mille)
    }

    /// True with this probability.
    pub fn chance(&mut self, per_mille: u32) -> bool {
        self.draws.chance(per_mille)
    }

    /// A uniform choice among the arguments.
    pub fn pick<T: Copy>(&mut self, first: T, others: &[T]) -> T {
        self.draws.pick(first, others)
    }

    /// A random number in `low..=high`.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        self.draws.between(low, high)
    }
}
