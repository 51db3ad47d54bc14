//! Reads of a partition.

use std::ops::Bound;
use std::rc::Rc;

use super::{Partition, PartitionStatus, Slot};
use crate::message::Outcome;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PartitionRead {
    /// The items with these storage keys.
    Items(Vec<String>),
    /// A page of a range of storage keys.
    Range {
        /// The prefix of the keys; empty for all.
        prefix: String,
        /// The exclusive start key.
        after: Option<String>,
        /// The maximum number of items.
        limit: usize,
        /// Whether the order is ascending.
        forward: bool,
    },
}

impl Partition {
    /// Serves a read. A strong read is blocked by a lock, because the item's value is undecided. A closed or split partition
    /// rejects reads unless a planted bug turns `rejects_if_closed_or_split` off.
    pub fn read(
        &self,
        read: &PartitionRead,
        strong: bool,
        rejects_if_closed_or_split: bool,
    ) -> Outcome {
        match self.status {
            _ if !rejects_if_closed_or_split => {}
            PartitionStatus::Open => {}
            PartitionStatus::Closed => return Outcome::Gone,
            PartitionStatus::Split(..) => return Outcome::Moved,
        }
        match read {
            PartitionRead::Items(storage_keys) => self.items_at(storage_keys, strong),
            PartitionRead::Range {
                prefix,
                after,
                limit,
                forward,
            } => self.range_page(prefix, after.as_ref(), *limit, *forward, strong),
        }
    }

    fn items_at(&self, storage_keys: &[String], strong: bool) -> Outcome {
        let mut items = Vec::with_capacity(storage_keys.len());
        for storage_key in storage_keys {
            if !self.holds(storage_key) {
                return Outcome::Moved;
            }
            if let Some(lock) = self.lock_of(storage_key).filter(|_| strong) {
                return Outcome::Locked(lock);
            }
            let slot = self.items.get(storage_key);
            items.push((
                slot.and_then(|slot| slot.item.clone()),
                slot.map_or(0, |slot| slot.version),
            ));
        }
        Outcome::Items(Rc::new(items))
    }

    fn range_page(
        &self,
        prefix: &str,
        after: Option<&String>,
        limit: usize,
        forward: bool,
        strong: bool,
    ) -> Outcome {
        // `g` sorts after every hexadecimal digit, so this bounds all keys with the prefix.
        let end = format!("{prefix}g");
        let (low, high) = match (after, forward) {
            (Some(after), true) => (
                Bound::Excluded(after.as_str()),
                Bound::Excluded(end.as_str()),
            ),
            (Some(after), false) => (Bound::Included(prefix), Bound::Excluded(after.as_str())),
            (None, _) => (Bound::Included(prefix), Bound::Excluded(end.as_str())),
        };
        let range = self.items.range::<str, _>((low, high));
        let range: Box<dyn Iterator<Item = (&String, &Slot)>> = if forward {
            Box::new(range)
        } else {
            Box::new(range.rev())
        };
        let mut page = Vec::new();
        for (storage_key, slot) in range {
            if let Some(lock) = self.lock_of(storage_key).filter(|_| strong) {
                return Outcome::Locked(lock);
            }
            let Some(item) = &slot.item else { continue };
            if page.len() == limit {
                return Outcome::Page(Rc::new(page), true);
            }
            page.push((storage_key.clone(), item.clone()));
        }
        // A transaction that inserts an item locks a key that has no slot yet.
        let locked_key = self
            .locks
            .keys()
            .find(|storage_key| storage_key.starts_with(prefix));
        if let Some(lock) = locked_key
            .and_then(|storage_key| self.lock_of(storage_key))
            .filter(|_| strong)
        {
            return Outcome::Locked(lock);
        }
        Outcome::Page(Rc::new(page), false)
    }
}
