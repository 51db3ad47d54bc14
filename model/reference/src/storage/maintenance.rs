//! Schedules the incremental work of all stores (one for each table's item versions): garbage collection, restores and
//! index backfills.

use std::ops::Bound;

use super::{StepSize, Storage, StoreId};
use crate::service::Service;

/// Versions of unreferenced stores that one step frees.
const VERSIONS_FREED_PER_STEP: usize = 64;
/// Stores that each request sweeps for garbage, in round-robin order so that idle tables shrink too.
const SWEPT_STORES_PER_CALL: usize = 2;
/// Versions that such a sweep examines in each store.
const SWEPT_VERSIONS_PER_STORE: usize = 4;

impl Service {
    /// Sets how many items each step of a restore, a backfill or a search handles, which changes no response. With a
    /// small number, small tables need several steps. Call this before the first request.
    #[must_use]
    pub fn with_items_per_step(mut self, items: std::num::NonZeroUsize) -> Self {
        self.storage.step_size = StepSize(items.get());
        self
    }
}

impl Storage {
    /// Completes the restores that are due, unless the embedding program does that itself (`defers_restores`), and
    /// collects a bounded amount of garbage.
    pub fn before_request(&mut self, now_us: i64, defers_restores: bool) {
        if !defers_restores {
            self.finish_due_restores(now_us);
        }
        for _ in 0..SWEPT_STORES_PER_CALL {
            let from = self.last_swept.map_or(Bound::Unbounded, Bound::Excluded);
            let next = self.stores.range_mut((from, Bound::Unbounded)).next();
            self.last_swept = next.map(|(id, store)| {
                store.sweep(now_us, SWEPT_VERSIONS_PER_STORE);
                *id
            });
        }
        self.free_garbage();
    }

    /// Does one short step of pending work. Returns whether more remains.
    pub fn background_step(&mut self) -> bool {
        self.restore_step() || self.stores.values_mut().any(|store| store.backfill_step()) || self.free_garbage()
    }

    /// Does one step towards making a store readable: copies a batch of its restore, if the table is already ACTIVE,
    /// or else of its index backfills. Returns `false` once they are complete.
    pub fn restore_or_backfill_step(&mut self, id: StoreId, now_us: i64) -> bool {
        self.continue_due_restore(id, now_us) || self.store_mut(id).backfill_step()
    }

    /// Completes any pending work that the store's statistics would otherwise miss.
    pub fn prepare_statistics(&mut self, id: StoreId, now_us: i64) {
        if self.store(id).is_refresh_due(now_us) {
            self.finish_restore(id);
        }
        self.store_mut(id).finish_backfills_before_refresh(now_us);
    }

    /// Frees a part of the unreferenced stores. Returns whether more remains.
    fn free_garbage(&mut self) -> bool {
        if let Some(store) = self.garbage.last_mut()
            && store.free_versions(VERSIONS_FREED_PER_STEP.min(self.step_size.0))
        {
            self.garbage.pop();
        }
        !self.garbage.is_empty()
    }
}
