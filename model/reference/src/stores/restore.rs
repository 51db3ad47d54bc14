//! A restored table takes in its items little by little, so that nobody waits for all of them.
//!
//! Nobody sees it: the table has them all when it turns ACTIVE, and whoever asks for its figures before finishes it.

use std::sync::Arc;

use lookback_protocol::key::Key;

use super::{StoreId, Stores};
use crate::store::{Cut, Position};

/// How many items a table takes in at once: less than a millisecond. Tests have small tables.
const TAKEN_IN: usize = if cfg!(test) { 1 } else { 1_000 };

/// A new table that gets what another one held at a cut.
#[derive(Debug)]
pub(crate) struct Restore {
    /// The new table, which nobody can read yet.
    pub target: StoreId,
    /// The table that had the items.
    pub source: StoreId,
    /// When it had them.
    pub cut: Cut,
    /// The restore's own place among the commits.
    pub at: Position,
    /// When the new table turns ACTIVE.
    pub active_us: i64,
    /// The last key that was looked at.
    pub up_to: Option<Key>,
}

impl Stores {
    /// Begins a restore. Where its cut takes in later commits, too, it is of what there is now, and done at once.
    pub fn restore(&mut self, mut restore: Restore) {
        if restore.cut.edges().0 > restore.at {
            // A restore to the present instant. Excluding later commits allows it to be copied in batches.
            restore.cut = Cut::Before {
                first_out: restore.at,
            };
        }
        let is_over = restore.cut.edges().1 <= restore.at;
        self.hold(restore.source);
        if let Some(source) = self.get_mut(restore.source) {
            source.retention_mut().pin(&restore.cut);
        }
        self.restoring.push(restore);
        let newest = self.restoring.len() - 1;
        self.go_on(newest, if is_over { TAKEN_IN } else { usize::MAX });
    }

    /// Goes on with a restore; whether there is more to do.
    pub fn restore_some(&mut self) -> bool {
        if !self.restoring.is_empty() {
            self.go_on(0, TAKEN_IN);
        }
        !self.restoring.is_empty()
    }

    /// Finishes the tables that are ACTIVE by now.
    pub fn finish_restores(&mut self, now_us: i64) {
        self.finish(|restore| restore.active_us <= now_us);
    }

    /// Finishes one table.
    pub fn finish_restore(&mut self, target: StoreId) {
        self.finish(|restore| restore.target == target);
    }

    /// Whether a table is ACTIVE at `now_us` but still lacks items.
    pub fn has_due_restores(&self, now_us: i64) -> bool {
        self.restoring
            .iter()
            .any(|restore| restore.active_us <= now_us)
    }

    /// Copies one batch into `target` if it is ACTIVE and incomplete. Returns whether it did.
    pub fn continue_due_restore(&mut self, target: StoreId, now_us: i64) -> bool {
        let is_due = |restore: &Restore| restore.target == target && restore.active_us <= now_us;
        let Some(index) = self.restoring.iter().position(is_due) else {
            return false;
        };
        self.go_on(index, TAKEN_IN);
        true
    }

    fn finish(&mut self, which: impl Fn(&Restore) -> bool) {
        while let Some(place) = self.restoring.iter().position(&which) {
            self.go_on(place, usize::MAX);
        }
    }

    fn go_on(&mut self, place: usize, items_max: usize) {
        let mut restore = self.restoring.swap_remove(place);
        if self.take_in(&mut restore, items_max) {
            self.restoring.push(restore);
            return;
        }
        if let Some(source) = self.get_mut(restore.source) {
            source.unpin(&restore.cut);
        }
        self.release(restore.source);
    }

    /// Takes in the next items; whether there are more.
    fn take_in(&mut self, restore: &mut Restore, items_max: usize) -> bool {
        let Some(source) = self.get(restore.source) else {
            return false;
        };
        let (items, last) = source.at_next(&restore.cut, restore.up_to.as_ref(), items_max);
        // Keys and values are shared.
        let items = items.map(|(key, item)| (key.clone(), Arc::clone(item)));
        let items: Vec<_> = items.collect();
        restore.up_to = last.cloned();
        if let Some(target) = self.get_mut(restore.target) {
            for (key, item) in items {
                target.load(restore.at, key, item);
            }
        }
        restore.up_to.is_some()
    }
}
