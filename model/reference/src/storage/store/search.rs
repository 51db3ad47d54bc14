//! Finds the versions of many keys in one [`Snapshot`].
//!
//! Cache misses dominate the cost. The binary searches of a batch of keys are therefore interleaved, and the items
//! found are prefetched, so that the misses overlap.
//!
//! A key's cutoff is the [`Position`], in the order of commits, of the first write that the snapshot excludes.

use std::hint::black_box;
use std::sync::Arc;

use lookback_protocol::key::Key;
use lookback_protocol::value::Item;

use super::chain::{Position, VersionChain};
use super::snapshot::Snapshot;

/// Keys that are searched at the same time.
const KEYS_PER_BATCH: usize = 64;

/// The items of these keys at the snapshot, in the same order.
pub(super) fn search_all<'a>(
    mut chains: impl Iterator<Item = (&'a Key, &'a VersionChain)>,
    snapshot: &'a Snapshot,
    keys_per_batch_max: usize,
) -> impl Iterator<Item = (&'a Key, &'a Arc<Item>)> {
    let mut found = Vec::new().into_iter();
    std::iter::from_fn(move || {
        loop {
            if let Some(next) = found.next() {
                return Some(next);
            }
            let batch = chains.by_ref().take(KEYS_PER_BATCH.min(keys_per_batch_max));
            let batch: Vec<Search<'a>> =
                batch.map(|(key, chain)| Search::new(key, chain, snapshot.cutoff(key))).collect();
            if batch.is_empty() {
                return None;
            }
            found = search_batch(batch).into_iter();
        }
    })
}

fn search_batch(mut batch: Vec<Search<'_>>) -> Vec<(&Key, &Arc<Item>)> {
    loop {
        let mut more = false;
        for search in &mut batch {
            more |= search.step();
        }
        if !more {
            break;
        }
    }
    let found: Vec<(&Key, &Arc<Item>)> = batch.iter().filter_map(Search::found).collect();
    // Touch each item and its first attribute name, only to load them into the CPU cache.
    let attributes: usize = found.iter().map(|(_, item)| item.len()).sum();
    let first = found.iter().filter_map(|(_, item)| item.iter().next());
    let names: usize = first.map(|(name, _)| name.len()).sum();
    black_box((attributes, names));
    found
}

/// A binary search for the last version before `cutoff`. The candidates are `start` and the next `remaining` versions.
struct Search<'a> {
    key: &'a Key,
    chain: &'a VersionChain,
    cutoff: Position,
    start: usize,
    remaining: usize,
}

impl<'a> Search<'a> {
    fn new(key: &'a Key, chain: &'a VersionChain, cutoff: Position) -> Self {
        Self { key, chain, cutoff, start: 0, remaining: chain.len().saturating_sub(1) }
    }

    /// Halves the candidates. Returns `false` when the search is finished.
    fn step(&mut self) -> bool {
        if self.remaining == 0 {
            return false;
        }
        let half = self.remaining.div_ceil(2);
        let middle = self.chain.get(self.start + half);
        if middle.is_some_and(|middle| middle.at < self.cutoff) {
            self.start += half;
            self.remaining -= half;
        } else {
            self.remaining = half - 1;
        }
        self.remaining > 0
    }

    /// The result, or `None` if no version precedes the cutoff.
    fn found(&self) -> Option<(&'a Key, &'a Arc<Item>)> {
        let version = self.chain.get(self.start)?;
        (version.at < self.cutoff).then_some((self.key, &version.item))
    }
}

#[cfg(test)]
mod tests {
    use super::super::chain::Version;
    use super::super::retention::Retention;
    use super::*;

    fn at(instant_us: i64) -> Position {
        Position { instant_us, sequence: instant_us.unsigned_abs() }
    }

    #[test]
    fn batched_search_matches_plain_binary_search() {
        for versions in 1..20_i64 {
            // With an unlimited backup lookback, every version is kept.
            let retention = Retention::new(i64::MAX);
            let item = || Arc::new(Item::new());
            let mut chain = VersionChain::new(at(10), item());
            for version in 1..versions {
                let next = Version { at: at(10 * (version + 1)), item: item() };
                chain.push(next, &retention);
            }
            assert_eq!(chain.len() as i64, versions);
            let key = Key::from_encoded([1]);
            for cutoff in 0..10 * versions + 20 {
                let search = Search::new(&key, &chain, at(cutoff));
                let found = search_batch(vec![search]);
                let expected = chain.last_before(at(cutoff));
                assert_eq!(found.first().map(|(_, item)| Arc::as_ptr(item)), expected.map(Arc::as_ptr));
            }
        }
    }
}
