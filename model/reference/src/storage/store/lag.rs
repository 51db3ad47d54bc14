//! The delay of an asynchronous effect, such as a TTL deletion or a global index update.

use crate::seeded_random::seeded_in_range;

/// A range of delays and the seed that picks from it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Lag {
    pub min_us: i64,
    pub max_us: i64,
    pub seed: u64,
}

impl Lag {
    /// A pseudo-random delay from the range. The same `hash_input`, such as an item's key, always gives the same delay.
    pub fn delay_us(&self, hash_input: &[u8]) -> i64 {
        if self.min_us == self.max_us {
            self.min_us
        } else {
            seeded_in_range(self.seed, hash_input, self.min_us, self.max_us)
        }
    }
}
