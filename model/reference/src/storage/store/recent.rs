//! The last writes of a table, which an eventually consistent read may miss (ITEM-013), and which a new recovery window
//! may precede.

use std::collections::{BTreeMap, VecDeque};
use std::mem::take;
use std::sync::Arc;

use lookback_protocol::key::{Key, KeyRange};
use lookback_protocol::time::SECOND_US;
use lookback_protocol::value::Item;

use super::{Position, Store};

/// A stale read misses the writes of this period, and at most this many.
const STALE_US: i64 = SECOND_US;
const WRITES_MAX: usize = 100;

/// The instant and the key of each write, and the item that it replaced.
#[derive(Debug, Default)]
pub(super) struct RecentWrites(VecDeque<(i64, Key, Option<Arc<Item>>)>);

impl RecentWrites {
    pub fn push(&mut self, instant_us: i64, key: &Key, before: Option<Arc<Item>>) {
        while let Some((oldest_us, ..)) = self.0.front()
            && (self.0.len() >= WRITES_MAX || *oldest_us < instant_us - STALE_US)
        {
            self.0.pop_front();
        }
        self.0.push_back((instant_us, key.clone(), before));
    }
}

impl Store {
    /// Makes the items as they were at `instant_us` readable, although their versions may have been freed: undoes the
    /// recent writes after that instant, and then repeats them. Returns the position in between. The live items stay
    /// the same.
    pub(in crate::storage) fn repeat_writes_after(&mut self, instant_us: i64, next: &mut Position) -> Position {
        // Readers of an index, and stale readers, must not see these commits.
        let (indexes, recent) = (take(&mut self.indexes), take(&mut self.recent));
        let later = recent.0.iter().rev().take_while(|(at_us, ..)| *at_us > instant_us);
        let earlier: BTreeMap<_, _> = later.map(|(_, key, before)| (key, before.clone())).collect();
        let current: BTreeMap<_, _> = earlier.keys().map(|key| (*key, self.get(key).cloned())).collect();
        let [between, _] = [earlier, current].map(|items| {
            for (key, item) in items {
                self.commit(*next, key, item);
                next.sequence += 1;
            }
            *next
        });
        self.indexes = indexes;
        self.recent = recent;
        between
    }

    /// The items in a range of keys as they were before the recent writes, in a store without indexes.
    pub fn stale_copy(&self, range: &KeyRange, now_us: i64) -> Self {
        let current = self.range(range).map(|(key, item)| (key, Some(item)));
        let mut items: BTreeMap<_, _> = current.collect();
        let missed = self.recent.0.iter().rev();
        for (_, key, before) in missed.take_while(|(at_us, ..)| *at_us >= now_us - STALE_US) {
            items.insert(key, before.as_ref());
        }
        let mut copy = Self::default();
        for (key, item) in items {
            if let Some(item) = item {
                copy.load(Position::BEGINNING, key.clone(), Arc::clone(item));
            }
        }
        copy
    }

    /// Like [`Self::get`], before the recent writes.
    pub fn get_stale(&self, key: &Key, now_us: i64) -> Option<&Arc<Item>> {
        let mut missed = self.recent.0.iter();
        match missed.find(|(at_us, written, _)| *at_us >= now_us - STALE_US && written == key) {
            Some((.., before)) => before.as_ref(),
            None => self.get(key),
        }
    }
}
