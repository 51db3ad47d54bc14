//! Incremental garbage collection of item versions.
//!
//! Each superseded version is examined once, in time order, after it leaves the point-in-time recovery window, even if
//! its key is deleted or never written again. A version that a backup, export or restore has pinned stays, and is
//! examined again when a pin is released. The work is done in small steps, so no request waits for a whole table.

use std::ops::Bound;

use lookback_protocol::key::Key;

use super::Store;
use super::chain::{GcOutcome, Position};
use super::expiry::Expiry;
use super::index::IndexStore;
use super::segments::HashOrder;
use super::snapshot::Snapshot;

/// A dropped index, order or TTL queue that is waiting to be freed, one entry at a time.
#[derive(Debug)]
pub(super) enum Discarded {
    Index(Box<IndexStore>),
    Order(HashOrder<Key>),
    Expiry(Expiry),
}

impl Discarded {
    /// Frees one entry; `true` when nothing is left.
    fn free_one(&mut self) -> bool {
        match self {
            Self::Index(index) => index.free_one(),
            Self::Order(order) => order.free_one(),
            Self::Expiry(expiry) => expiry.free_one(),
        }
    }
}

/// When the table was deleted, and how far its remaining items have been examined.
#[derive(Debug)]
pub(super) struct TableDeletion {
    deleted_at: Position,
    scan_progress: ScanProgress,
}

/// The progress of a scan over all keys.
#[derive(Debug)]
enum ScanProgress {
    /// Resume at the key after `key`, skipping its first `kept_versions` versions, which were examined and kept.
    /// A `key` of `None` resumes at the first key.
    After { key: Option<Key>, kept_versions: usize },
    /// All keys have been examined.
    Done,
}

impl ScanProgress {
    const START: Self = Self::After { key: None, kept_versions: 0 };
}

impl Store {
    /// Advances each index backfill by one step, then does up to `versions_max` steps of garbage collection. A step
    /// frees one entry of a [`Discarded`] structure or, if there is none, examines at most one version of a live key
    /// and one of a deleted item, and frees them unless they are still needed. It also forgets one old entry of the
    /// write log. Stops early when nothing is due.
    pub(in crate::storage) fn sweep(&mut self, now_us: i64, versions_max: usize) {
        self.backfill_step();
        let horizon_us = self.retention.horizon_us(now_us);
        for _ in 0..versions_max {
            if self.free_discarded() {
                continue;
            }
            let examined_live = match self.table_deletion {
                None => self.collect_superseded(horizon_us),
                Some(_) => self.collect_deleted_table(horizon_us),
            };
            let examined_deleted = self.deleted.collect_one(&self.retention, horizon_us);
            let forgot_write = self.write_log.forget_one(horizon_us);
            if !examined_live && !examined_deleted && !forgot_write {
                return;
            }
            self.note_change();
        }
    }

    /// Releases a pinned snapshot.
    ///
    /// Only versions that this snapshot could have kept are examined again. If each release restarted the whole scan,
    /// frequent restores and backups would starve collection.
    pub(in crate::storage) fn unpin(&mut self, snapshot: &Snapshot) {
        if self.retention.unpin(snapshot) {
            self.rescan_from(self.retention.protected_since_us(snapshot));
        }
    }

    /// Releases a pinned period.
    pub(in crate::storage) fn unpin_period(&mut self, from_us: i64, to_us: i64) {
        self.retention.unpin_period(from_us, to_us);
        self.rescan_from(from_us);
    }

    /// Schedules everything superseded at or after this instant to be examined again.
    fn rescan_from(&mut self, since_us: i64) {
        self.gc_queue.rescan_from(since_us);
        self.deleted.rescan_from(since_us);
        if let Some(table_deletion) = &mut self.table_deletion {
            table_deletion.scan_progress = ScanProgress::START;
        }
    }

    /// Marks the table as deleted. Only pinned versions will be kept.
    pub(in crate::storage) fn mark_table_deleted(&mut self, deleted_at: Position) {
        self.discard_derived_data();
        self.retention.set_window(None);
        self.table_deletion = Some(TableDeletion { deleted_at, scan_progress: ScanProgress::START });
    }

    /// Frees up to `versions_max` versions, ignoring pins. Returns `true` when the store is empty.
    pub(in crate::storage) fn free_versions(&mut self, versions_max: usize) -> bool {
        self.discard_derived_data();
        for _ in 0..versions_max {
            let freed = self.free_discarded()
                || self.free_gc_queue_entry()
                || self.write_log.forget_one(i64::MAX)
                || self.deleted.free_one()
                || self.free_live_version();
            if !freed {
                return true;
            }
        }
        false
    }

    /// Discards all that is derived from the live items.
    fn discard_derived_data(&mut self) {
        let indexes = self.indexes.drain(..).map(|it| Discarded::Index(it.into()));
        self.discarded.extend(indexes);
        self.discarded.extend(self.hash_order.take().map(Discarded::Order));
        self.disable_ttl();
    }

    /// Frees one entry of a discarded structure. Returns `false` if there is none.
    fn free_discarded(&mut self) -> bool {
        let Some(discarded) = self.discarded.last_mut() else {
            return false;
        };
        if discarded.free_one() {
            self.discarded.pop();
        }
        true
    }

    /// Frees one entry of the garbage queue. Returns `false` if there is none.
    fn free_gc_queue_entry(&mut self) -> bool {
        self.gc_queue.first().map(|entry| entry.remove()).is_some()
    }

    /// Frees one version of a live key. Returns `false` if there is none.
    fn free_live_version(&mut self) -> bool {
        let Some(mut first) = self.live_items.first_entry() else {
            return false;
        };
        first.get_mut().drop_oldest();
        if first.get().len() == 0 {
            first.remove();
        }
        true
    }

    /// Examines one version of a live key that was superseded at or before `horizon_us`. Returns `false` if none is
    /// due.
    fn collect_superseded(&mut self, horizon_us: i64) -> bool {
        let Some((superseded_at, key)) = self.gc_queue.due(horizon_us) else {
            return false;
        };
        let key = key.clone();
        // If the key has been deleted since, the version is among the deleted items and is collected there.
        let found = self.live_items.get_mut(&key).and_then(|chain| Some((chain.index_before(superseded_at)?, chain)));
        let mut outcome = GcOutcome::Absent;
        if let Some((index, chain)) = found {
            outcome = chain.collect_version(index, None, &self.retention, horizon_us);
            let next = index + usize::from(outcome == GcOutcome::Kept);
            if let Some(superseded_at) = chain.superseded_at(next, None) {
                self.gc_queue.insert(superseded_at, key);
            }
        }
        match outcome {
            GcOutcome::Kept => self.gc_queue.keep(superseded_at),
            GcOutcome::Dropped | GcOutcome::Absent => self.gc_queue.remove(superseded_at),
        }
        true
    }

    /// Examines one version of a deleted table, where even current versions can be garbage. Returns `false` if none is
    /// due.
    fn collect_deleted_table(&mut self, horizon_us: i64) -> bool {
        // A deleted table is scanned key by key, so its queue is no longer needed.
        if self.free_gc_queue_entry() {
            return true;
        }
        let Some(TableDeletion { deleted_at, scan_progress }) = &mut self.table_deletion else {
            return false;
        };
        let ScanProgress::After { key, kept_versions } = scan_progress else {
            return false;
        };
        if deleted_at.instant_us > horizon_us {
            return false;
        }
        let from = key.as_ref().map_or(Bound::Unbounded, Bound::Excluded);
        let next = self.live_items.range_mut::<Key, _>((from, Bound::Unbounded)).next();
        let Some((current_key, chain)) = next else {
            *scan_progress = ScanProgress::Done;
            return false;
        };
        let outcome = chain.collect_version(*kept_versions, Some(*deleted_at), &self.retention, horizon_us);
        *kept_versions += usize::from(outcome == GcOutcome::Kept);
        let remaining = chain.len();
        if *kept_versions >= remaining {
            (*key, *kept_versions) = (Some(current_key.clone()), 0);
        }
        if remaining == 0
            && let Some(current_key) = key
        {
            self.live_items.remove(current_key);
        }
        true
    }
}
