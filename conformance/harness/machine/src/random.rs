//! Helpers for random choices on top of `SeededRng`, used by `draw` and `invariant`.
//!
//! Each call advances the generator, so reordering two calls changes the programs of every seed.

use lookback_traffic::rng::SeededRng;

use crate::Known;

pub trait Random {
    /// One entry of a list that is not empty. An entry that is listed twice is twice as likely.
    fn one_of<T: Clone>(&mut self, list: &[T]) -> T;

    /// True with a probability of 1 in `count`.
    fn one_in(&mut self, count: u64) -> bool;

    /// True with a probability of `percent` in 100.
    fn chance(&mut self, percent: u32) -> bool;

    /// A position in a list of this length, or 0 if that is empty.
    fn position_below(&mut self, length: usize) -> usize;

    fn shuffled<T>(&mut self, list: Vec<T>) -> Vec<T>;

    /// The seed of another generator.
    fn new_seed(&mut self) -> u64;
}

impl Random for SeededRng {
    #[track_caller]
    fn one_of<T: Clone>(&mut self, list: &[T]) -> T {
        self.choose(list).known("the entries of a choice")
    }

    fn one_in(&mut self, count: u64) -> bool {
        self.below(count) == 0
    }

    fn chance(&mut self, percent: u32) -> bool {
        self.chance_per_mille(10 * percent)
    }

    fn position_below(&mut self, length: usize) -> usize {
        self.below(length as u64) as usize
    }

    fn shuffled<T>(&mut self, list: Vec<T>) -> Vec<T> {
        self.sample(list, usize::MAX)
    }

    fn new_seed(&mut self) -> u64 {
        self.below(u64::MAX)
    }
}
