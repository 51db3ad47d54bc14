//! The items that result from a dataset's acknowledged writes.

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_protocol::value::Item;

use super::{Dataset, Effect, Key, items, rounds};

/// The expected state of a table.
#[derive(Clone, Debug, Default)]
pub struct Contents {
    /// For each key that was ever written: the round of its last write, and its item unless it is deleted.
    entries: BTreeMap<Key, (usize, Option<Arc<Item>>)>,
}

impl Contents {
    /// Replays the rounds from `first_round` on. `observe` gets each acknowledged effect with the number of its round.
    pub(super) fn replay(&mut self, dataset: &Dataset, first_round: usize, mut observe: impl FnMut(usize, &Effect)) {
        let initial_items = items::initial_items(dataset);
        for (number, round) in dataset.rounds.iter().enumerate().skip(first_round) {
            let writes = rounds::writes(dataset, &initial_items, self, number, round.activity);
            let effects = writes.into_iter().flat_map(|write| {
                let should_be_accepted = write.expected.is_accepted();
                write.effects.into_iter().map(move |effect| (should_be_accepted, effect))
            });
            for (position, (should_be_accepted, effect)) in effects.enumerate() {
                // `deviations` lists the effects of writes with an unexpected result. A write took effect if it was
                // accepted as expected, or accepted unexpectedly.
                if should_be_accepted != round.deviations.contains(&position) {
                    observe(number, &effect);
                    self.entries.insert(effect.0, (number, effect.1));
                }
            }
        }
    }

    pub(super) fn key_count(&self) -> usize {
        self.entries.len()
    }

    /// Keeps only the items that have the attribute `name`.
    pub fn retain_having(&mut self, name: &str) {
        self.entries.retain(|_, (_, item)| item.as_ref().is_some_and(|item| item.contains_key(name)));
    }

    /// Replaces or deletes an item.
    pub fn apply(&mut self, (key, item): Effect) {
        self.entries.entry(key).or_default().1 = item;
    }

    /// The items in key order.
    pub fn items(&self) -> impl Iterator<Item = (&Key, &Item)> {
        self.written_since(0).filter_map(|(key, item)| Some((key, item?)))
    }

    /// The item with this key.
    pub fn get(&self, key: &Key) -> Option<&Item> {
        self.entries.get(key)?.1.as_deref()
    }

    /// The keys that were written in or after a round, each with its item unless it is deleted.
    pub fn written_since(&self, round: usize) -> impl Iterator<Item = (&Key, Option<&Item>)> {
        let entries = self.entries.iter().filter(move |(_, (last_write_round, _))| *last_write_round >= round);
        entries.map(|(key, (_, item))| (key, item.as_deref()))
    }
}
