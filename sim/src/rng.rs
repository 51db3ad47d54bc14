//! Seeded random numbers. Each purpose has its own stream, so changing one fault does not affect the others.

use std::cell::RefCell;

use oorandom::Rand64;

/// The purpose of a random stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stream {
    /// Latencies and losses of messages.
    Network,
    /// Disk latencies, and how much unsynced data survives a crash.
    Disk,
    /// Latencies and errors of the object store.
    Objects,
    /// The clocks of the nodes.
    Clocks,
    /// Election time-outs.
    Elections,
    /// The fault schedule.
    Faults,
    /// A client's random decisions, such as its choice of router.
    Clients,
    /// The TTL workload.
    Expiring,
    /// Swarm testing: which kinds of fault a seed enables.
    Swarm,
}

/// A seeded random number generator.
#[derive(Debug)]
pub struct SeededRng(RefCell<Rand64>);

impl SeededRng {
    /// The sequence of this seed for this purpose.
    pub fn new(seed: u64, stream: Stream) -> Self {
        // The offset avoids the stream numbers of `lookback-traffic`, which uses the low ones and the highest one.
        let stream = (stream as u128) + (1 << 40);
        Self(RefCell::new(Rand64::new((u128::from(seed) << 64) | stream)))
    }

    /// An independent sequence for each `number`, such as one per client.
    pub fn numbered(seed: u64, stream: Stream, number: u32) -> Self {
        let stream = (stream as u128) + (1 << 40) + ((u128::from(number) + 1) << 44);
        Self(RefCell::new(Rand64::new((u128::from(seed) << 64) | stream)))
    }

    /// A number in `low..=high`; `low` if the range is empty.
    pub fn between(&self, low: i64, high: i64) -> i64 {
        let Ok(span) = u64::try_from(high.saturating_sub(low)) else {
            return low;
        };
        let offset = self.0.borrow_mut().rand_range(0..span.saturating_add(1));
        low.saturating_add(i64::try_from(offset).unwrap_or(0))
    }

    /// True with a probability of `per_mille` / 1000.
    pub fn chance(&self, per_mille: u32) -> bool {
        self.between(0, 999) < i64::from(per_mille)
    }

    /// One of the choices, with a probability that is proportional to its weight; `None` if there are none.
    pub fn weighted<T: Copy>(&self, choices: &[(T, i64)]) -> Option<T> {
        let total: i64 = choices.iter().map(|(_, weight)| weight).sum();
        let mut rest = self.between(0, total - 1);
        choices.iter().find_map(|&(choice, weight)| {
            rest -= weight;
            (rest < 0).then_some(choice)
        })
    }

    /// A random element; `None` if the slice is empty.
    pub fn pick<'a, T>(&self, elements: &'a [T]) -> Option<&'a T> {
        let last = i64::try_from(elements.len()).unwrap_or(i64::MAX) - 1;
        let index = self.between(0, last.max(0));
        elements.get(usize::try_from(index).unwrap_or(0))
    }
}
