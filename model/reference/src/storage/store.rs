//! The version history of one table's items.
//!
//! A write appends a version. A deletion moves the key's versions to the deleted items. A backup is a [`Snapshot`] of
//! this history, so later writes cannot change it. Versions that neither a pin (a hold by a backup, export or restore)
//! nor the point-in-time recovery window needs are freed incrementally (`gc`).

mod backfill;
mod chain;
mod changes;
mod deleted;
mod expiry;
mod gc;
mod gc_queue;
mod index;
mod invariants;
mod lag;
mod recent;
mod retention;
mod search;
mod segments;
mod snapshot;
mod statistics;
mod write_log;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::{Bound, RangeBounds as _};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use lookback_protocol::key::{Key, KeyAttribute, KeyRange};
use lookback_protocol::value::{Item, item_size_bytes};

pub(crate) use chain::Position;
pub(crate) use index::{EntryKey, IndexStore};
pub(crate) use lag::Lag;
use retention::Retention;
pub(crate) use segments::Segment;
pub(crate) use snapshot::Snapshot;
pub(crate) use statistics::{ItemTotals, RefreshSchedule};

use chain::{Version, VersionChain};
use deleted::DeletedItems;
use expiry::Expiry;
use gc::{Discarded, TableDeletion};
use gc_queue::GcQueue;
use recent::RecentWrites;
use search::search_all;
use segments::HashOrder;
use statistics::Statistics;
use write_log::WriteLog;

use crate::merge::merge_by;
use crate::table::Window;

/// How many versions each write examines for garbage collection. A write adds only one, so collection keeps up.
const VERSIONS_SWEPT_PER_WRITE: usize = 2;

/// The most items that the first Scan of a table sorts by their hashes.
const HASH_ORDER_ITEMS_MAX: u64 = 1000;

/// The versions of all items of one table.
#[derive(Debug, Default)]
pub(crate) struct Store {
    /// The live items with their older versions.
    live_items: BTreeMap<Key, VersionChain>,
    /// The versions of deleted items.
    deleted: DeletedItems,
    /// The superseded versions of live items that garbage collection has to examine: each key's oldest unexamined
    /// version, and every version that is kept only because it is pinned.
    gc_queue: GcQueue<Key>,
    recent: RecentWrites,
    write_log: WriteLog,
    indexes: Vec<IndexStore>,
    hash_order: Option<HashOrder<Key>>,
    /// See [`Self::is_scanned_in_hash_order`]. `None` until the first Scan.
    is_scanned_in_hash_order: Option<bool>,
    /// Dropped indexes, orders and TTL queues that are being freed.
    discarded: Vec<Discarded>,
    created_us: i64,
    /// The current item count and size. `statistics` reports them with a delay.
    live_totals: ItemTotals,
    statistics: Statistics,
    retention: Retention,
    /// The TTL queue, if TTL is enabled.
    expiry: Option<Expiry>,
    /// Set once the table is deleted. Only pinned data is readable afterwards.
    table_deletion: Option<TableDeletion>,
    pub(super) step_size: super::StepSize,
    /// Whether the items have passed the check of invariants, and nothing can have changed them since. The simulation
    /// checks after each step, of which most leave most stores alone. It is atomic only to keep the service `Sync`.
    are_items_checked: AtomicBool,
}

impl Store {
    /// Creates an empty store. Future backups may read up to `backup_lookback_us` into the past.
    pub fn new(created_us: i64, backup_lookback_us: i64) -> Self {
        Self {
            created_us,
            statistics: Statistics::new(created_us, RefreshSchedule::default()),
            retention: Retention::new(backup_lookback_us),
            ..Self::default()
        }
    }

    /// Sets when statistics are refreshed. Call this before the first write.
    pub fn set_refresh_schedule(&mut self, refresh: RefreshSchedule) {
        self.statistics = Statistics::new(self.created_us, refresh);
        for index in &mut self.indexes {
            index.start_statistics(self.statistics);
        }
    }

    /// The current version of the item.
    pub fn get(&self, key: &Key) -> Option<&Arc<Item>> {
        self.live_items.get(key).and_then(VersionChain::latest)
    }

    /// The live items whose keys lie in a range, in key order from either end.
    pub fn range<'s>(
        &'s self,
        range: &KeyRange,
    ) -> impl DoubleEndedIterator<Item = (&'s Key, &'s Arc<Item>)> + use<'s> {
        let items = self.live_items.range::<[u8], _>(range.bounds());
        items.filter_map(|(key, chain)| Some((key, chain.latest()?)))
    }

    /// Whether a Scan without segments has DynamoDB's order, which is not promised. Sorting a large table would stall
    /// the server, so one that is large at its first Scan keeps the order of its keys, for all later pages too.
    pub fn is_scanned_in_hash_order(&mut self) -> bool {
        let is_small = self.live_totals.items <= HASH_ORDER_ITEMS_MAX;
        *self.is_scanned_in_hash_order.get_or_insert(is_small)
    }

    /// The live items of a segment, after the one with this key and these key attributes.
    pub fn segment<'s>(
        &'s mut self,
        segment: Segment,
        hash_attributes: &[KeyAttribute],
        after: Option<(&Key, &Item)>,
    ) -> impl Iterator<Item = &'s Arc<Item>> + use<'s> {
        let order = self.hash_order.get_or_insert_with(|| HashOrder::new(hash_attributes, latest(&self.live_items)));
        order.segment(segment, after)
    }

    /// Reads one page of the items at a snapshot, in key order, covering about `keys_max` live keys after `after`. Also
    /// returns the key to continue from, or `None` at the end.
    pub fn page_at<'a>(
        &'a self,
        snapshot: &'a Snapshot,
        after: Option<&'a Key>,
        keys_max: usize,
    ) -> (impl Iterator<Item = (&'a Key, &'a Arc<Item>)>, Option<&'a Key>) {
        let deleted = self.deleted.at(snapshot);
        let (keys, last) = self.next_page_key_range(after, keys_max, deleted.len());
        (self.items_in_range(snapshot, deleted, keys), last)
    }

    /// The key range of the next page and its continuation key. Each page scans all `deleted_count` deleted keys. To
    /// keep the total work linear, a page therefore covers at least that many live keys.
    fn next_page_key_range<'a>(
        &'a self,
        after: Option<&'a Key>,
        keys_max: usize,
        deleted_count: usize,
    ) -> ((Bound<&'a Key>, Bound<&'a Key>), Option<&'a Key>) {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        let rest = self.live_items.range::<Key, _>((from, Bound::Unbounded));
        let last = rest.map(|(key, _)| key).nth(keys_max.max(deleted_count).saturating_sub(1));
        let to = last.map_or(Bound::Unbounded, Bound::Included);
        ((from, to), last)
    }

    /// The items at a snapshot within `keys`, in key order: merges the live items with `deleted`, the items that
    /// existed at the snapshot and were deleted later.
    fn items_in_range<'a>(
        &'a self,
        snapshot: &'a Snapshot,
        deleted: Vec<(&'a Key, &'a Arc<Item>)>,
        keys: (Bound<&'a Key>, Bound<&'a Key>),
    ) -> impl Iterator<Item = (&'a Key, &'a Arc<Item>)> {
        let live = self.live_items.range::<Key, _>(keys);
        let live = search_all(live, snapshot, self.step_size.0);
        let deleted = deleted.into_iter();
        let deleted = deleted.filter(move |(key, _)| keys.contains(*key));
        merge_by(deleted, live, |deleted, live| deleted.0 < live.0)
    }

    /// Writes an item, or deletes it if `item` is `None`. `at` is the position of this commit. If an index is updated
    /// with a delay, returns the time at which all indexes will show the write.
    pub(super) fn commit(&mut self, at: Position, key: &Key, item: Option<Arc<Item>>) -> Option<i64> {
        assert!(self.table_deletion.is_none(), "write to a deleted table");
        self.finish_backfills_before_refresh(at.instant_us);
        self.statistics.before_write(at.instant_us, self.live_totals);
        let chain = self.live_items.get_mut(key);
        let before = chain.as_deref().and_then(VersionChain::latest).cloned();
        if let Some(expiry) = &mut self.expiry {
            if let (Some(chain), Some(old)) = (&chain, &before) {
                expiry.dequeue(key, chain.latest_at(), old);
            }
            if let Some(new) = &item {
                expiry.enqueue(key, at, new);
            }
        }
        if let Some(order) = &mut self.hash_order {
            match (&before, &item) {
                (_, Some(new)) => order.insert(key, new),
                (Some(old), None) => order.remove(key, old),
                (None, None) => {}
            }
        }
        let mut visible_us = None;
        for index in &mut self.indexes {
            index.before_write(at.instant_us);
            visible_us = visible_us.max(index.apply_write(at, key, before.as_ref(), item.as_ref()));
        }
        if let Some(old) = &before {
            self.live_totals.remove(item_size_bytes(old));
        }
        if let Some(new) = &item {
            self.live_totals.add(item_size_bytes(new));
        }
        match (chain, item) {
            (Some(chain), Some(item)) => {
                let kept_previous = chain.push(Version { at, item }, &self.retention);
                // Queue the version just superseded only if no older version of this key still awaits examination.
                let has_older_version_queued = chain
                    .third_newest_superseded_at()
                    .is_some_and(|superseded_at| !self.gc_queue.was_scanned(superseded_at));
                if kept_previous && !has_older_version_queued {
                    self.gc_queue.insert(at, key.clone());
                }
            }
            (None, Some(item)) => {
                self.live_items.insert(key.clone(), VersionChain::new(at, item));
            }
            (Some(_), None) => {
                let horizon_us = self.retention.horizon_us(at.instant_us);
                if let Some((key, chain)) = self.live_items.remove_entry(key)
                    && (chain.len() > 1 || self.retention.needs(horizon_us, chain.first_at(), at))
                {
                    self.deleted.insert(key, chain, at);
                }
            }
            (None, None) => {}
        }
        self.write_log.push(at, key);
        self.recent.push(at.instant_us, key, before);
        self.sweep(at.instant_us, VERSIONS_SWEPT_PER_WRITE);
        visible_us
    }

    /// How many items are live.
    pub fn item_count(&self) -> u64 {
        self.live_totals.items
    }

    /// Whether the table currently has no items.
    pub fn is_empty(&self) -> bool {
        self.live_totals == ItemTotals::default()
    }

    /// Loads an item during a restore or import, replacing any item with that key.
    ///
    /// The item counts as having always existed. Otherwise a backup taken just afterwards could read from before the
    /// load and miss it (CONSISTENCY-001).
    pub fn load(&mut self, at: Position, key: Key, item: Arc<Item>) {
        let before_all_commits = Position { instant_us: i64::MIN, ..at };
        let entry = self.live_items.entry(key);
        let before = match &entry {
            Entry::Occupied(chain) => chain.get().latest().cloned(),
            Entry::Vacant(_) => None,
        };
        for index in &mut self.indexes {
            index.replace(entry.key(), before.as_ref(), Some(&item));
        }
        if let Some(order) = &mut self.hash_order {
            order.insert(entry.key(), &item);
        }
        if let Some(old) = &before {
            self.live_totals.remove(item_size_bytes(old));
        }
        self.live_totals.add(item_size_bytes(&item));
        entry.insert_entry(VersionChain::new(before_all_commits, item));
    }

    /// The pins and the recovery window.
    pub(super) fn retention_mut(&mut self) -> &mut Retention {
        &mut self.retention
    }

    /// Keeps every version inside the recovery window readable. `None` disables this.
    pub fn set_recovery_window(&mut self, window: Option<Window>) {
        self.retention.set_window(window);
    }

    /// Whether the table is deleted and nothing is pinned.
    pub(super) fn is_unreferenced(&self) -> bool {
        self.table_deletion.is_some() && self.retention.has_exactly_these_pins(&[])
    }

    /// Enables TTL. An item is deleted `lag` after the time in its `attribute`.
    pub(super) fn enable_ttl(&mut self, attribute: String, since_us: i64, lag: Lag) {
        let mut expiry = Expiry::new(attribute, since_us, lag);
        for (key, chain) in &self.live_items {
            if let Some(item) = chain.latest() {
                expiry.enqueue(key, chain.latest_at(), item);
            }
        }
        self.disable_ttl();
        self.expiry = Some(expiry);
    }

    /// Disables TTL.
    pub(super) fn disable_ttl(&mut self) {
        self.discarded.extend(self.expiry.take().map(Discarded::Expiry));
    }

    /// Whether TTL is enabled.
    pub fn has_ttl(&self) -> bool {
        self.expiry.is_some()
    }

    /// The next key that TTL will delete, with the time of that.
    pub(super) fn next_expiry(&self) -> Option<&(i64, Key)> {
        self.expiry.as_ref()?.first()
    }

    /// The number of items and their bytes, as of the last refresh of the statistics (TABLE-019).
    pub fn statistics(&self, now_us: i64) -> ItemTotals {
        self.statistics.read(now_us, self.live_totals)
    }

    /// Whether a statistics refresh is due and has not been recorded yet.
    pub(super) fn is_refresh_due(&self, now_us: i64) -> bool {
        self.statistics.is_due(now_us)
    }

    /// Prepares an index for reading: completes its backfill and applies the writes that are due.
    pub fn catch_up_index(&mut self, name: &str, now_us: i64) {
        self.finish_backfill(name);
        if let Some(index) = self.index_mut(name) {
            index.apply_pending(now_us);
        }
    }

    /// A secondary index.
    pub fn index(&self, name: &str) -> Option<&IndexStore> {
        self.indexes.iter().find(|index| index.name() == name)
    }

    /// The mutable form of [`Self::index`].
    pub fn index_mut(&mut self, name: &str) -> Option<&mut IndexStore> {
        self.indexes.iter_mut().find(|index| index.name() == name)
    }

    /// Drops an index.
    pub fn remove_index(&mut self, name: &str) {
        if let Some(position) = self.indexes.iter().position(|index| index.name() == name) {
            let index = self.indexes.swap_remove(position);
            self.discarded.push(Discarded::Index(index.into()));
        }
    }

    /// The number of stored versions, for garbage collection tests.
    #[cfg(test)]
    pub fn version_count(&self) -> usize {
        self.live_items.values().map(VersionChain::len).sum::<usize>() + self.deleted.version_count()
    }
}

/// The current version of each item.
fn latest(items: &BTreeMap<Key, VersionChain>) -> impl Iterator<Item = (&Key, &Arc<Item>)> {
    items.iter().filter_map(|(key, chain)| Some((key, chain.latest()?)))
}

#[cfg(test)]
mod tests;
