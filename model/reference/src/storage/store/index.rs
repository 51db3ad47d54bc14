//! A secondary index: the live items that have its key attributes, in index-key order.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use lookback_protocol::key::{IndexKeySchema, Key, KeyRange};
use lookback_protocol::value::Item;

use super::backfill::Backfill;
use super::chain::Position;
use super::lag::Lag;
use super::segments::{HashOrder, Segment};
use super::statistics::{ItemTotals, Statistics};

/// The sort key of an index entry: the index key, then the primary key.
pub(crate) type EntryKey = (Key, Key);

/// An item's index key, and the item.
type Entry<'i> = (Key, &'i Arc<Item>);

/// The entries of one index. Items are shared with the table; projections are applied when read.
#[derive(Debug)]
pub(crate) struct IndexStore {
    name: String,
    schema: IndexKeySchema,
    /// The names of the projected attributes, or `None` for all.
    projected: Option<Vec<String>>,
    entries: BTreeMap<EntryKey, Arc<Item>>,
    hash_order: Option<HashOrder<EntryKey>>,
    /// The propagation delay. It is constant per key, so the changes to one item stay in order.
    lag: Lag,
    /// Changes that are still propagating, by the time at which they become visible and their commit sequence number.
    pending: BTreeMap<(i64, u64), Change>,
    /// The current entry count and size. `statistics` reports them with a delay.
    live_totals: ItemTotals,
    statistics: Statistics,
    /// Set while the backfill is running.
    pub(super) backfill: Option<Backfill>,
}

/// What a write does to an index.
#[derive(Debug)]
struct Change {
    key: Key,
    before: Option<Arc<Item>>,
    after: Option<Arc<Item>>,
}

impl IndexStore {
    /// An empty index that projects these attributes, or all attributes for `None`.
    pub fn new(name: String, schema: IndexKeySchema, projected: Option<Vec<String>>) -> Self {
        Self {
            name,
            schema,
            projected,
            entries: BTreeMap::new(),
            hash_order: None,
            lag: Lag::default(),
            pending: BTreeMap::new(),
            live_totals: ItemTotals::default(),
            statistics: Statistics::default(),
            backfill: None,
        }
    }

    /// Sets the propagation delay.
    #[must_use]
    pub fn with_lag(self, lag: Lag) -> Self {
        Self { lag, ..self }
    }

    /// Resets the index's statistics, and gives them the same refresh schedule as the table's.
    pub(super) fn start_statistics(&mut self, table_statistics: Statistics) {
        self.statistics = table_statistics.reset();
    }

    /// Records a due statistics refresh before the totals change.
    pub(super) fn before_write(&mut self, now_us: i64) {
        self.statistics.before_write(now_us, self.live_totals);
    }

    /// The number of entries and their bytes, as of the last refresh of the statistics (TABLE-019).
    pub fn statistics(&self, now_us: i64) -> ItemTotals {
        self.statistics.read(now_us, self.live_totals)
    }

    /// Whether a statistics refresh is due and has not been recorded yet.
    pub(super) fn is_refresh_due(&self, now_us: i64) -> bool {
        self.statistics.is_due(now_us)
    }

    /// The size of an item's projected attributes.
    fn projected_bytes(&self, item: &Item) -> usize {
        let is_projected = |name: &str| {
            let projected = self.projected.as_ref();
            projected.is_none_or(|projected| projected.iter().any(|projected| projected == name))
        };
        item.iter().filter(|(name, _)| is_projected(name)).map(|(name, value)| name.len() + value.size_bytes()).sum()
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether the index matches the table's items. During a backfill nothing can be compared, and while writes are
    /// propagating only the totals can.
    pub(super) fn is_consistent_with<'a>(&self, items: impl Iterator<Item = (&'a Key, &'a Arc<Item>)>) -> bool {
        if self.backfill.is_some() {
            return true;
        }
        // The simulation asks after each of its steps, so all index keys share one buffer.
        let (mut totals, mut bytes, mut expected) = (ItemTotals::default(), Vec::new(), Vec::new());
        for (key, item) in items {
            let start = bytes.len();
            if self.schema.as_attributes().append_index_key(item, &mut bytes) {
                totals.add(self.projected_bytes(item));
                expected.push((start..bytes.len(), key, item));
            }
        }
        let expected = expected.into_iter();
        let mut expected = Vec::from_iter(expected.map(|(at, key, item)| (bytes.get(at), key, item)));
        // The items came in the order of their keys, which a stable sort keeps.
        expected.sort_by_key(|it| it.0);
        let entries = self.entries.iter();
        let entries = entries.map(|((index_key, key), item)| (Some(index_key.as_bytes()), key, item));
        self.live_totals == totals
            && (self.hash_order.iter()).all(|it| it.is_consistent_with(self.entries.iter()))
            && (!self.pending.is_empty() || entries.eq(expected))
    }

    /// Frees one entry; `true` when nothing is left.
    pub(super) fn free_one(&mut self) -> bool {
        self.pending.pop_first().is_none()
            && self.entries.pop_first().is_none()
            && self.hash_order.as_mut().is_none_or(HashOrder::free_one)
    }

    /// Applies a table write to the index. If the index lags, queues the write and returns when it becomes visible.
    /// `at` is the time and sequence number of the commit.
    pub(super) fn apply_write(
        &mut self,
        at: Position,
        key: &Key,
        before: Option<&Arc<Item>>,
        after: Option<&Arc<Item>>,
    ) -> Option<i64> {
        if let Some(backfill) = &mut self.backfill
            && backfill.mark_indexed(key)
        {
            self.replace(key, None, before);
        }
        if self.lag.max_us == 0 {
            self.replace(key, before, after);
            return None;
        }
        self.update_totals(self.entry(before).as_ref(), self.entry(after).as_ref());
        self.apply_pending(at.instant_us);
        let visible_us = at.instant_us.saturating_add(self.lag.delay_us(key.as_bytes()));
        let change = Change { key: key.clone(), before: before.cloned(), after: after.cloned() };
        self.pending.insert((visible_us, at.sequence), change);
        Some(visible_us)
    }

    /// Applies the queued changes that are due.
    pub(super) fn apply_pending(&mut self, now_us: i64) {
        while let Some(first) = self.pending.first_entry()
            && first.key().0 <= now_us
        {
            let Change { key, before, after } = first.remove();
            let (old, new) = (self.entry(before.as_ref()), self.entry(after.as_ref()));
            self.replace_entry(&key, old, new);
        }
    }

    /// Replaces an item's entry immediately. Items without the index's key attributes have no entry.
    pub(super) fn replace(&mut self, key: &Key, before: Option<&Arc<Item>>, after: Option<&Arc<Item>>) {
        let (old, new) = (self.entry(before), self.entry(after));
        self.update_totals(old.as_ref(), new.as_ref());
        self.replace_entry(key, old, new);
    }

    /// The entry of an item, under its index key.
    fn entry<'i>(&self, item: Option<&'i Arc<Item>>) -> Option<Entry<'i>> {
        let item = item?;
        Some((self.schema.as_attributes().index_key_of_item(item)?, item))
    }

    /// Updates the entry count and size for a write. They include writes that are still propagating.
    fn update_totals(&mut self, old: Option<&Entry<'_>>, new: Option<&Entry<'_>>) {
        if let Some((_, item)) = old {
            self.live_totals.remove(self.projected_bytes(item));
        }
        if let Some((_, item)) = new {
            self.live_totals.add(self.projected_bytes(item));
        }
    }

    fn replace_entry(&mut self, key: &Key, old: Option<Entry<'_>>, new: Option<Entry<'_>>) {
        if let Some((index_key, item)) = old {
            let entry_key = (index_key, key.clone());
            if let Some(order) = &mut self.hash_order {
                order.remove(&entry_key, item);
            }
            self.entries.remove(&entry_key);
        }
        if let Some((index_key, item)) = new {
            let entry_key = (index_key, key.clone());
            if let Some(order) = &mut self.hash_order {
                order.insert(&entry_key, item);
            }
            self.entries.insert(entry_key, Arc::clone(item));
        }
    }

    /// The items of a segment, after the entry with this key and these key attributes.
    pub fn segment<'s>(
        &'s mut self,
        segment: Segment,
        after: Option<(&EntryKey, &Item)>,
    ) -> impl Iterator<Item = &'s Arc<Item>> + use<'s> {
        let order = self
            .hash_order
            .get_or_insert_with(|| HashOrder::new(self.schema.as_attributes().hash, self.entries.iter()));
        order.segment(segment, after)
    }

    /// Iterates over a range of index keys in either direction, resuming beyond `after` if given.
    pub fn range<'a>(
        &'a self,
        range: &KeyRange,
        after: Option<&EntryKey>,
        forward: bool,
    ) -> Box<dyn Iterator<Item = &'a Arc<Item>> + 'a> {
        let lowest_entry_key = |bytes: &[u8]| (Key::from_encoded(bytes), Key::from_encoded([]));
        let mut start = Bound::Included(lowest_entry_key(range.start()));
        let mut end = range.end().map_or(Bound::Unbounded, |end| Bound::Excluded(lowest_entry_key(end)));
        if let Some(after) = after {
            let inside = range.contains(after.0.as_bytes());
            match forward {
                true if inside => start = Bound::Excluded(after.clone()),
                false if inside => end = Bound::Excluded(after.clone()),
                // In the direction of iteration, a cursor before the range has no effect, and one beyond it leaves no
                // entries.
                _ if (after.0.as_bytes() < range.start()) != forward => {
                    return Box::new(std::iter::empty());
                }
                _ => {}
            }
        }
        if let (Bound::Included(first) | Bound::Excluded(first), Bound::Excluded(last)) = (&start, &end)
            && first >= last
        {
            return Box::new(std::iter::empty());
        }
        let items = self.entries.range((start, end)).map(|(_, item)| item);
        if forward { Box::new(items) } else { Box::new(items.rev()) }
    }
}
