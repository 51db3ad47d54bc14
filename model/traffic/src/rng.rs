//! Seeded random numbers.

use oorandom::Rand64;

/// A random number generator. Different streams of one seed are independent.
#[derive(Clone, Debug)]
pub struct SeededRng(Rand64);

impl SeededRng {
    /// The sequence of this seed and stream.
    pub fn new(seed: u64, stream: u64) -> Self {
        Self(Rand64::new((u128::from(seed) << 64) | u128::from(stream.wrapping_add(1))))
    }

    /// A number in `0..bound`, or 0 if that is empty.
    pub fn below(&mut self, bound: u64) -> u64 {
        if bound == 0 { 0 } else { self.0.rand_range(0..bound) }
    }

    /// A number in `low..=high`, or `low` if that is empty.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.below(high.saturating_sub(low).saturating_add(1))
    }

    /// Returns `true` with a probability of `per_mille` / 1000.
    pub fn chance_per_mille(&mut self, per_mille: u32) -> bool {
        self.below(1_000) < u64::from(per_mille)
    }

    /// A uniform choice among `first` and `others`.
    pub fn pick<T: Copy>(&mut self, first: T, others: &[T]) -> T {
        match self.below(others.len() as u64 + 1) {
            0 => first,
            choice => others.get(choice as usize - 1).copied().unwrap_or(first),
        }
    }

    pub fn choose<T: Clone>(&mut self, list: &[T]) -> Option<T> {
        list.get(self.below(list.len() as u64) as usize).cloned()
    }

    /// Up to `count` of the elements, in random order.
    pub fn sample<T>(&mut self, mut list: Vec<T>, count: usize) -> Vec<T> {
        let draws = 0..count.min(list.len());
        draws.map(|_| list.swap_remove(self.below(list.len() as u64) as usize)).collect()
    }

    /// An index, chosen in proportion to its weight. `None` if all weights are 0.
    pub fn weighted(&mut self, weights: impl Iterator<Item = u64> + Clone) -> Option<usize> {
        let mut drawn = self.below(weights.clone().sum());
        for (index, weight) in weights.enumerate() {
            if drawn < weight {
                return Some(index);
            }
            drawn -= weight;
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Saved seeds rely on the same numbers on every machine and in every later version.
    #[test]
    fn the_stream_of_a_seed_never_changes() {
        let mut rng = SeededRng::new(7, 3);
        let drawn: Vec<u64> = (0..5).map(|_| rng.below(1_000)).collect();
        assert_eq!(drawn, [706, 952, 604, 636, 770]);
    }

    #[test]
    fn streams_of_one_seed_differ() {
        let mut sequences: Vec<Vec<u64>> = (0..20)
            .map(|stream| {
                let mut rng = SeededRng::new(1, stream);
                (0..4).map(|_| rng.below(1 << 40)).collect()
            })
            .collect();
        sequences.sort();
        sequences.dedup();
        assert_eq!(sequences.len(), 20);
    }

    #[test]
    fn between_covers_exactly_its_inclusive_range() {
        let mut rng = SeededRng::new(1, 1);
        let drawn: Vec<u64> = (0..200).map(|_| rng.between(3, 5)).collect();
        assert!((3..=5).all(|number| drawn.contains(&number)));
        assert!(drawn.iter().all(|number| (3..=5).contains(number)));
        assert_eq!(rng.between(5, 3), 5);
        assert_eq!(rng.below(0), 0);
    }

    #[test]
    fn weighted_choice_follows_the_weights() {
        let mut rng = SeededRng::new(1, 1);
        let mut counts = [0_u32; 3];
        for _ in 0..4_000 {
            counts[rng.weighted([1, 0, 3].into_iter()).unwrap()] += 1;
        }
        assert_eq!(counts[1], 0);
        assert!((850..1_150).contains(&counts[0]), "{counts:?}");
        assert_eq!(rng.weighted([0, 0].into_iter()), None);
    }
}
