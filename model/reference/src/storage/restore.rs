//! Copies the items of a restore in small steps.
//!
//! This is not observable: the copy is completed before any request sees the table as ACTIVE, and before its statistics
//! are refreshed.
//!
//! The source's snapshot is pinned against garbage collection until the copy is complete.

use std::sync::Arc;

use lookback_protocol::key::Key;

use super::{Pin, Position, Snapshot, Storage, StoreId};

/// Copies a [`Snapshot`] of a source store into a new store.
#[derive(Debug)]
pub(crate) struct Restore {
    /// The new table, which is not readable yet.
    pub target: StoreId,
    /// The table to copy from.
    pub source: StoreId,
    /// The versions to copy.
    pub snapshot: Snapshot,
    /// The position of the restore request in the service-wide order of commits.
    pub request_position: Position,
    /// When the new table turns ACTIVE.
    pub active_us: i64,
    /// The last key processed.
    pub last_copied_key: Option<Key>,
}

impl Storage {
    /// Starts a restore. Later commits must not leak into the copy. A snapshot that lies wholly after the request is
    /// therefore moved back to the request. If it may read some keys before the request and others after it, all items
    /// are copied immediately.
    pub fn restore(&mut self, mut restore: Restore) {
        if restore.snapshot.cutoff_range().0 > restore.request_position {
            // Even the earliest cutoff follows the request, so this is a restore to the present instant. Excluding
            // later commits allows it to be copied in batches.
            restore.snapshot = Snapshot::Before { first_excluded: restore.request_position };
        }
        let is_in_past = restore.snapshot.cutoff_range().1 <= restore.request_position;
        self.pin(restore.source, Pin::Snapshot(restore.snapshot));
        self.restoring.push(restore);
        let newest = self.restoring.len() - 1;
        self.advance_restore(newest, if is_in_past { self.step_size.items_copied() } else { usize::MAX });
    }

    /// Advances one restore by a step. Returns whether more remains.
    pub(super) fn restore_step(&mut self) -> bool {
        if !self.restoring.is_empty() {
            self.advance_restore(0, self.step_size.items_copied());
        }
        !self.restoring.is_empty()
    }

    /// Completes the restores whose tables are ACTIVE by now.
    pub(super) fn finish_due_restores(&mut self, now_us: i64) {
        self.finish_restores_where(|restore| restore.active_us <= now_us);
    }

    /// Completes the restore into `target`, if there is one.
    pub(super) fn finish_restore(&mut self, target: StoreId) {
        self.finish_restores_where(|restore| restore.target == target);
    }

    /// Whether a table is ACTIVE at `now_us` but still lacks items.
    pub fn has_due_restores(&self, now_us: i64) -> bool {
        self.restoring.iter().any(|restore| restore.active_us <= now_us)
    }

    /// Copies one batch into `target` if it is ACTIVE and incomplete. Returns whether it did.
    pub(super) fn continue_due_restore(&mut self, target: StoreId, now_us: i64) -> bool {
        let is_due = |restore: &Restore| restore.target == target && restore.active_us <= now_us;
        let Some(index) = self.restoring.iter().position(is_due) else {
            return false;
        };
        self.advance_restore(index, self.step_size.items_copied());
        true
    }

    fn finish_restores_where(&mut self, predicate: impl Fn(&Restore) -> bool) {
        while let Some(index) = self.restoring.iter().position(&predicate) {
            self.advance_restore(index, usize::MAX);
        }
    }

    /// Copies about `items_max` items for `restoring[index]`, and removes that restore if it is then complete.
    fn advance_restore(&mut self, index: usize, items_max: usize) {
        let mut restore = self.restoring.swap_remove(index);
        if self.copy_items(&mut restore, items_max) {
            self.restoring.push(restore);
            return;
        }
        self.unpin(restore.source, Pin::Snapshot(restore.snapshot));
    }

    /// Copies the next page of items. Returns whether more remain.
    fn copy_items(&mut self, restore: &mut Restore, items_max: usize) -> bool {
        let source = self.store(restore.source);
        let (items, last) = source.page_at(&restore.snapshot, restore.last_copied_key.as_ref(), items_max);
        // The copies share their keys and items with the source store.
        let items = items.map(|(key, item)| (key.clone(), Arc::clone(item)));
        let items: Vec<_> = items.collect();
        restore.last_copied_key = last.cloned();
        let target = self.store_mut(restore.target);
        for (key, item) in items {
            target.load(restore.request_position, key, item);
        }
        restore.last_copied_key.is_some()
    }
}
