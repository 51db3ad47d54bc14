//! Time to live across all stores (TTL-005). One queue has the next deletion of each, so a request visits only those
//! that are due.

use std::collections::BTreeSet;
use std::sync::Arc;

use lookback_protocol::key::Key;
use lookback_protocol::value::Item;

use super::{Lag, Position, Storage, Store, StoreId};
use crate::invariants::{InvariantViolation, ensure};

fn next_expiry_us(store: &Store) -> Option<i64> {
    store.next_expiry().map(|(due_us, _)| *due_us)
}

impl Storage {
    /// Writes an item, or deletes it if `item` is `None`. `at` is the position of this commit. If an index is updated
    /// with a delay, returns the time at which all indexes will show the write.
    pub fn commit(&mut self, id: StoreId, at: Position, key: &Key, item: Option<Arc<Item>>) -> Option<i64> {
        self.change(id, |store| store.commit(at, key, item))
    }

    /// See [`Store::repeat_writes_after`].
    pub fn repeat_writes_after(&mut self, id: StoreId, instant_us: i64, next: &mut Position) -> Position {
        self.change(id, |store| store.repeat_writes_after(instant_us, next))
    }

    /// Enables TTL. An item is deleted `lag` after the time in its `attribute`.
    pub fn enable_ttl(&mut self, id: StoreId, attribute: String, since_us: i64, lag: Lag) {
        self.change(id, |store| store.enable_ttl(attribute, since_us, lag));
    }

    /// Disables TTL.
    pub fn disable_ttl(&mut self, id: StoreId) {
        self.change(id, Store::disable_ttl);
    }

    /// Commits each deletion at the instant at which it was due. `sequence` is the number of the next commit.
    pub fn delete_expired_items(&mut self, sequence: &mut u64, now_us: i64) {
        while let Some(&(instant_us, id)) = self.expiries.first()
            && instant_us <= now_us
            && let Some((_, key)) = self.store(id).next_expiry().cloned()
        {
            let at = Position { instant_us, sequence: *sequence };
            *sequence += 1;
            self.commit(id, at, &key, None);
        }
    }

    /// Makes a change that may move a store's next deletion.
    pub(super) fn change<T>(&mut self, id: StoreId, change: impl FnOnce(&mut Store) -> T) -> T {
        let store = self.store_mut(id);
        let before_us = next_expiry_us(store);
        let result = change(store);
        let after_us = next_expiry_us(store);
        if before_us != after_us {
            if let Some(due_us) = before_us {
                self.expiries.remove(&(due_us, id));
            }
            self.expiries.extend(after_us.map(|due_us| (due_us, id)));
        }
        result
    }

    pub(super) fn check_expiries(&self) -> Result<(), InvariantViolation> {
        let stores = self.stores.iter();
        let next = stores.filter_map(|(id, store)| Some((next_expiry_us(store)?, *id)));
        ensure!(
            self.expiries == BTreeSet::from_iter(next),
            "the TTL queue {:?} differs from those of the stores",
            self.expiries
        );
        Ok(())
    }
}
