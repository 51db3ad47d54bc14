//! Backfills a new index in small steps.
//!
//! This is not observable: a query or a statistics refresh completes the backfill first.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use lookback_protocol::key::Key;

use super::Store;
use super::chain::VersionChain;
use super::index::IndexStore;

#[derive(Debug, Default)]
pub(super) struct Backfill {
    /// The last table key that was copied.
    last_copied_key: Option<Key>,
    /// Keys after `last_copied_key` that were written during the backfill and are therefore already indexed.
    indexed_ahead: BTreeSet<Key>,
}

impl Backfill {
    /// Marks a key as indexed. Returns `true` if it was not indexed before.
    pub fn mark_indexed(&mut self, key: &Key) -> bool {
        self.last_copied_key.as_ref().is_none_or(|last_copied_key| key > last_copied_key)
            && self.indexed_ahead.insert(key.clone())
    }
}

impl IndexStore {
    /// Indexes up to `items_max` more items.
    fn copy_items(&mut self, live_items: &BTreeMap<Key, VersionChain>, items_max: usize) {
        let Some(mut backfill) = self.backfill.take() else {
            return;
        };
        let from = backfill.last_copied_key.as_ref();
        let from = from.map_or(Bound::Unbounded, Bound::Excluded);
        let mut rest = live_items.range::<Key, _>((from, Bound::Unbounded));
        let mut last = None;
        for (key, chain) in rest.by_ref().take(items_max) {
            if !backfill.indexed_ahead.remove(key) {
                self.replace(key, None, chain.latest());
            }
            last = Some(key);
        }
        if rest.next().is_some() {
            backfill.last_copied_key = last.cloned();
            self.backfill = Some(backfill);
        }
    }
}

impl Store {
    /// Adds an index and starts its backfill.
    pub fn add_index(&mut self, mut index: IndexStore) {
        index.start_statistics(self.statistics);
        index.backfill = Some(Backfill::default());
        index.copy_items(&self.live_items, self.step_size.items_copied());
        self.indexes.push(index);
    }

    /// Advances each backfill by one step. Returns whether more remains.
    pub(in crate::storage) fn backfill_step(&mut self) -> bool {
        if self.indexes.iter().all(|index| index.backfill.is_none()) {
            return false;
        }
        self.note_change();
        for index in &mut self.indexes {
            index.copy_items(&self.live_items, self.step_size.items_copied());
        }
        self.indexes.iter().any(|index| index.backfill.is_some())
    }

    /// Completes the backfill of an index that is about to be read.
    pub(super) fn finish_backfill(&mut self, name: &str) {
        let mut indexes = self.indexes.iter_mut();
        if let Some(index) = indexes.find(|index| index.name() == name) {
            index.copy_items(&self.live_items, usize::MAX);
        }
    }

    /// Completes the backfill of each index whose statistics are due for a refresh, so that the refresh counts every
    /// item.
    pub(in crate::storage) fn finish_backfills_before_refresh(&mut self, now_us: i64) {
        for index in &mut self.indexes {
            if index.backfill.is_some() && index.is_refresh_due(now_us) {
                index.copy_items(&self.live_items, usize::MAX);
            }
        }
    }
}
