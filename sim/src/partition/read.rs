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
    /// Serves a read. A strong read is blocked by a lock, because the item's value is undecided. A closed or split
    /// partition rejects reads unless a planted bug turns `rejects_if_closed_or_split` off.
    pub fn read(&self, read: &PartitionRead, strong: bool, rejects_if_closed_or_split: bool) -> Outcome {
        match self.status {
            _ if !rejects_if_closed_or_split => {}
            PartitionStatus::Open => {}
            PartitionStatus::Closed => return Outcome::Gone,
            PartitionStatus::Split(..) => return Outcome::Moved,
        }
        match read {
            PartitionRead::Items(storage_keys) => self.items_at(storage_keys, strong),
            PartitionRead::Range { prefix, after, limit, forward } => {
                self.range_page(prefix, after.as_ref(), *limit, *forward, strong)
            }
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
            items.push((slot.and_then(|slot| slot.item.clone()), slot.map_or(0, |slot| slot.version)));
        }
        Outcome::Items(Rc::new(items))
    }

    fn range_page(&self, prefix: &str, after: Option<&String>, limit: usize, forward: bool, strong: bool) -> Outcome {
        // `g` sorts after every hexadecimal digit, so this bounds all keys with the prefix.
        let end = format!("{prefix}g");
        let (low, high) = match (after, forward) {
            (Some(after), true) => (Bound::Excluded(after.as_str()), Bound::Excluded(end.as_str())),
            (Some(after), false) => (Bound::Included(prefix), Bound::Excluded(after.as_str())),
            (None, _) => (Bound::Included(prefix), Bound::Excluded(end.as_str())),
        };
        let range = self.items.range::<str, _>((low, high));
        let range: Box<dyn Iterator<Item = (&String, &Slot)>> =
            if forward { Box::new(range) } else { Box::new(range.rev()) };
        let mut page: Vec<(String, _)> = Vec::new();
        for (storage_key, slot) in range {
            if let Some(lock) = self.lock_of(storage_key).filter(|_| strong) {
                return Outcome::Locked(lock);
            }
            let Some(item) = &slot.item else { continue };
            if page.len() == limit {
                // The next page starts after this one, so it would not show an item that is being inserted into it.
                let passed = page.last().and_then(|(last, _)| {
                    let last = Bound::Included(last.as_str());
                    let covered = if forward { (low, last) } else { (last, high) };
                    self.lock_of(self.locks.range::<str, _>(covered).next()?.0)
                });
                return match passed.filter(|_| strong) {
                    Some(lock) => Outcome::Locked(lock),
                    None => Outcome::Page(Rc::new(page), true),
                };
            }
            page.push((storage_key.clone(), item.clone()));
        }
        // A transaction that inserts an item locks a key that has no slot yet.
        let locked_key = self.locks.keys().find(|storage_key| storage_key.starts_with(prefix));
        if let Some(lock) = locked_key.and_then(|storage_key| self.lock_of(storage_key)).filter(|_| strong) {
            return Outcome::Locked(lock);
        }
        Outcome::Page(Rc::new(page), false)
    }
}

#[cfg(test)]
mod tests {
    use super::super::PartitionMeta;
    use super::super::transaction::Prepared;
    use super::*;

    /// A partition with the items 1, 3, 5 and 7, in which a transaction is inserting another one.
    fn inserting(storage_key: &str) -> Partition {
        let meta = PartitionMeta {
            group: 1,
            table: 1,
            low: 0,
            high: u32::MAX,
            replicas: Vec::new(),
            key_schema: [].into(),
            definitions: [].into(),
            ttl_attribute: None,
        };
        let slot = Slot { item: Some(Default::default()), version: 1 };
        let prepared = Prepared {
            decider: 1,
            replicas: Vec::new(),
            storage_keys: vec![storage_key.to_owned()],
            changes: Vec::new(),
        };
        Partition {
            items: ["1", "3", "5", "7"].map(|it| (it.to_owned(), slot.clone())).into(),
            locks: [(storage_key.to_owned(), "t".to_owned())].into(),
            prepared: [("t".to_owned(), prepared)].into(),
            ..Partition::new(meta, 0)
        }
    }

    #[test]
    fn a_full_page_waits_for_an_insertion_into_its_range() {
        for (inserted, forward, strong, waits) in [
            ("0", true, true, true),
            ("2", true, true, true),
            ("6", true, true, false),
            ("6", false, true, true),
            ("2", false, true, false),
            ("2", true, false, false),
        ] {
            let outcome = inserting(inserted).range_page("", None, 2, forward, strong);
            assert_eq!(matches!(outcome, Outcome::Locked(_)), waits, "{inserted}: {outcome:?}");
        }
    }
}
