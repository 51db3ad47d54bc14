//! Multi-version item storage. The rest of the model uses it only through the types exported here.
//!
//! The contract:
//!
//! - Each table has a [`Store`], a log of item versions. A [`Snapshot`] selects one version of each key.
//! - A snapshot can be read while it is pinned, that is, protected from garbage collection ([`Storage::pin`]), or while
//!   it is inside the table's point-in-time recovery window.
//! - A store outlives its table ([`Storage::drop_table`]) until its last pin is released.
//!
//! Garbage collection, restores and index backfills run in small steps so that no request waits for a whole table.
//! Those steps are private to this module and never change a response.

mod expiries;
mod maintenance;
mod restore;
mod store;

use std::collections::{BTreeMap, BTreeSet};

use crate::invariants::{InvariantViolation, ensure};

pub(crate) use restore::Restore;
pub(crate) use store::{EntryKey, IndexStore, ItemTotals, Lag, Position, RefreshSchedule, Segment, Snapshot, Store};

/// Identifies a store. Ids are never reused, even when a table name is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct StoreId(u64);

/// A part of a store's history that is protected from garbage collection.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Pin {
    /// The items at one snapshot.
    Snapshot(Snapshot),
    /// Every version that was current during a period, both ends included.
    Period { from_us: i64, to_us: i64 },
}

/// The references that the rest of the model has to one store.
#[derive(Default)]
pub(crate) struct StoreReferences {
    /// How many tables use the store: one, or zero once its table is deleted.
    pub tables: usize,
    pub pins: Vec<Pin>,
}

/// The stores of all tables, including deleted tables whose data is still pinned.
#[derive(Debug, Default)]
pub(crate) struct Storage {
    stores: BTreeMap<StoreId, Store>,
    /// When TTL next deletes an item of each store.
    expiries: BTreeSet<(i64, StoreId)>,
    /// Unreferenced stores that are being freed.
    garbage: Vec<Store>,
    /// Restores that are still copying items.
    restoring: Vec<Restore>,
    /// The store that the round-robin garbage collection visited last.
    last_swept: Option<StoreId>,
    next_id: u64,
    step_size: StepSize,
}

/// How many items one step of incremental work handles.
#[derive(Clone, Copy, Debug)]
struct StepSize(usize);

impl Default for StepSize {
    /// A step takes under a millisecond.
    fn default() -> Self {
        Self(1_000)
    }
}

impl StepSize {
    /// For a restore or a backfill. Unit tests use 1, so that small tables need several steps.
    fn items_copied(self) -> usize {
        if cfg!(test) { 1 } else { self.0 }
    }
}

impl Storage {
    /// Adds the store of a new table.
    pub fn add(&mut self, mut store: Store) -> StoreId {
        store.step_size = self.step_size;
        let id = StoreId(self.next_id);
        self.next_id += 1;
        self.stores.insert(id, store);
        id
    }

    /// Panics if the store was freed: continuing would serve lost data as an empty table.
    #[expect(clippy::expect_used, reason = "asserts an invariant")]
    #[track_caller]
    pub fn store(&self, id: StoreId) -> &Store {
        self.stores.get(&id).expect("store was freed while in use")
    }

    /// The mutable form of [`Self::store`].
    #[expect(clippy::expect_used, reason = "asserts an invariant")]
    #[track_caller]
    pub fn store_mut(&mut self, id: StoreId) -> &mut Store {
        let store = self.stores.get_mut(&id).expect("store was freed while in use");
        store.note_change();
        store
    }

    /// Keeps a part of the history readable until the matching [`Self::unpin`].
    pub fn pin(&mut self, id: StoreId, pin: Pin) {
        self.store_mut(id).retention_mut().add(pin);
    }

    /// Releases a pin. Panics if there is no such pin.
    pub fn unpin(&mut self, id: StoreId, pin: Pin) {
        let store = self.store_mut(id);
        match pin {
            Pin::Snapshot(snapshot) => store.unpin(&snapshot),
            Pin::Period { from_us, to_us } => store.unpin_period(from_us, to_us),
        }
        self.free_if_unreferenced(id);
    }

    /// Records that the store's table ceased to exist at `end`, a position in the order of commits. Pinned data stays
    /// readable.
    pub fn drop_table(&mut self, id: StoreId, end: Position) {
        self.change(id, |store| store.mark_table_deleted(end));
        self.free_if_unreferenced(id);
    }

    fn free_if_unreferenced(&mut self, id: StoreId) {
        if self.store(id).is_unreferenced() {
            self.garbage.extend(self.stores.remove(&id));
        }
    }

    /// Checks that exactly the referenced stores exist, and that each one is consistent.
    pub fn check_invariants(
        &self,
        mut references: BTreeMap<StoreId, StoreReferences>,
    ) -> Result<(), InvariantViolation> {
        for restore in &self.restoring {
            let target = restore.target;
            ensure!(self.stores.contains_key(&target), "restore target {target:?} was freed");
            references.entry(restore.source).or_default().pins.push(Pin::Snapshot(restore.snapshot));
        }
        for id in self.stores.keys() {
            ensure!(references.contains_key(id), "{id:?} has leaked");
        }
        for (id, references) in &references {
            ensure!(self.stores.contains_key(id), "{id:?} was freed while in use");
            self.store(*id).check_invariants(*id, references)?;
        }
        self.check_expiries()
    }
}

#[cfg(test)]
mod tests;
