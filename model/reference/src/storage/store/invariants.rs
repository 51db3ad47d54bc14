//! The consistency check of one store.

use std::sync::atomic::Ordering::Relaxed;

use lookback_protocol::value::item_size_bytes;

use super::{ItemTotals, Store, latest};
use crate::invariants::{InvariantViolation, ensure};
use crate::storage::{StoreId, StoreReferences};

impl Store {
    /// Recomputes the incrementally maintained state and compares it with the stored state.
    pub(in crate::storage) fn check_invariants(
        &self,
        id: StoreId,
        references: &StoreReferences,
    ) -> Result<(), InvariantViolation> {
        let StoreReferences { tables, pins } = references;
        let is_live = self.table_deletion.is_none();
        ensure!(*tables == usize::from(is_live), "{id:?} belongs to {tables} tables (live: {is_live})");
        ensure!(self.retention.has_exactly_these_pins(pins), "the pins of {id:?} should be {pins:?}");
        if !self.are_items_checked.load(Relaxed) {
            self.check_items(id, is_live)?;
            self.are_items_checked.store(true, Relaxed);
        }
        Ok(())
    }

    /// Has the next check of invariants read the items again.
    pub(in crate::storage) fn note_change(&mut self) {
        *self.are_items_checked.get_mut() = false;
    }

    fn check_items(&self, id: StoreId, is_live: bool) -> Result<(), InvariantViolation> {
        let mut totals = ItemTotals::default();
        for (key, chain) in &self.live_items {
            let positions = (0..chain.len()).filter_map(|index| Some(chain.get(index)?.at));
            ensure!(
                chain.len() > 0 && positions.is_sorted_by(|earlier, later| earlier < later),
                "the versions of {key:?} in {id:?} are missing or out of order"
            );
            totals.add(chain.latest().map_or(0, |item| item_size_bytes(item)));
        }
        // The totals of a deleted table are not updated as its items are collected.
        ensure!(!is_live || totals == self.live_totals, "{id:?} contains {totals:?} but counts {:?}", self.live_totals);
        let writes = self
            .live_items
            .iter()
            .flat_map(|(key, chain)| (0..chain.len()).filter_map(move |index| Some((chain.get(index)?.at, key))));
        ensure!(self.write_log.contains_all(writes), "the write log of {id:?} lacks a version");
        ensure!(
            (self.hash_order.iter()).all(|it| it.is_consistent_with(latest(&self.live_items))),
            "the segments of {id:?} differ from its items"
        );
        for index in &self.indexes {
            ensure!(
                index.is_consistent_with(latest(&self.live_items)),
                "index {} of {id:?} differs from its table",
                index.name()
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::storage::Storage;

    #[test]
    fn a_store_that_has_passed_is_checked_again_after_a_change() {
        let mut storage = Storage::default();
        let id = storage.add(Store::new(0, 0));
        let references = || BTreeMap::from([(id, StoreReferences { tables: 1, pins: Vec::new() })]);
        assert_eq!(storage.check_invariants(references()), Ok(()));
        storage.store_mut(id).live_totals.add(1);
        for _ in 0..2 {
            assert!(storage.check_invariants(references()).is_err());
        }
    }
}
