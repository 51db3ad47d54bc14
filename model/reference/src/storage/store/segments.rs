//! The order of a Scan, and its segments (ITEM-021). As in DynamoDB, items follow the hashes of their partition keys,
//! and a segment is a range of these.

use std::collections::BTreeMap;
use std::ops::{Bound, RangeInclusive};
use std::sync::Arc;

use lookback_protocol::key::KeyAttribute;
use lookback_protocol::value::{AttributeValue, Item};
use md5::{Digest as _, Md5};

/// What DynamoDB puts before a partition key to hash it (AWS record 23.7 in `corpus/records`).
const HASH_PREFIX: &str = "Outliers";

/// One of `total` segments.
#[derive(Clone, Copy)]
pub(crate) struct Segment {
    pub number: u32,
    pub total: u32,
}

impl Segment {
    /// The only segment of a Scan that is not parallel.
    pub const WHOLE: Self = Self { number: 0, total: 1 };

    /// Which of `total` segments an item belongs to, which depends only on its partition key.
    pub fn of_item(item: &Item, hash_attributes: &[KeyAttribute], total: u32) -> Self {
        let number = segment_number(partition_hash(item, hash_attributes), total);
        Self { number, total }
    }

    pub fn contains(self, item: &Item, hash_attributes: &[KeyAttribute]) -> bool {
        self.has_hash(partition_hash(item, hash_attributes))
    }

    /// Which of `count` equal partitions it overlaps, from the item `start` on.
    pub fn partitions(self, count: u32, start: Option<&Item>, hash_attributes: &[KeyAttribute]) -> RangeInclusive<u32> {
        let first_hash = start.map_or(self.first_hash(), |it| partition_hash(it, hash_attributes));
        let last = ((self.number + 1) * count).div_ceil(self.total) - 1;
        segment_number(first_hash, count)..=last
    }

    fn has_hash(self, hash: u64) -> bool {
        segment_number(hash, self.total) == self.number
    }

    fn first_hash(self) -> u64 {
        let first = (u128::from(self.number) << u64::BITS).div_ceil(self.total.into());
        u64::try_from(first).unwrap_or(u64::MAX)
    }
}

fn segment_number(hash: u64, total: u32) -> u32 {
    // The product has 96 bits, so its upper part fits.
    ((u128::from(hash) * u128::from(total)) >> u64::BITS) as u32
}

fn partition_hash(item: &Item, hash_attributes: &[KeyAttribute]) -> u64 {
    let mut hash = Md5::new_with_prefix(HASH_PREFIX);
    for value in hash_attributes.iter().filter_map(|it| item.get(&it.name)) {
        match value {
            AttributeValue::S(text) => hash.update(text.as_bytes()),
            AttributeValue::B(bytes) => hash.update(bytes),
            AttributeValue::N(number) => hash.update(number.hashed_bytes()),
            _ => {}
        }
    }
    (u128::from_be_bytes(hash.finalize().into()) >> u64::BITS) as u64
}

/// The items of a table or an index in the order of a Scan: by the hash of their partition key, and then by their key
/// `K`. The first Scan that needs it makes it.
#[derive(Debug, PartialEq)]
pub(super) struct HashOrder<K> {
    hash_attributes: Vec<KeyAttribute>,
    items: BTreeMap<(u64, K), Arc<Item>>,
}

impl<K: Clone + Default + Ord> HashOrder<K> {
    pub fn new<'a>(hash_attributes: &[KeyAttribute], items: impl Iterator<Item = (&'a K, &'a Arc<Item>)>) -> Self
    where
        K: 'a,
    {
        let entries = items.map(|(key, item)| {
            let hash = partition_hash(item, hash_attributes);
            ((hash, key.clone()), Arc::clone(item))
        });
        Self { hash_attributes: hash_attributes.to_vec(), items: entries.collect() }
    }

    /// Whether it has exactly these items.
    pub fn is_consistent_with<'a>(&self, items: impl Iterator<Item = (&'a K, &'a Arc<Item>)>) -> bool
    where
        K: 'a,
    {
        *self == Self::new(&self.hash_attributes, items)
    }

    fn position(&self, key: &K, item: &Item) -> (u64, K) {
        (partition_hash(item, &self.hash_attributes), key.clone())
    }

    pub fn insert(&mut self, key: &K, item: &Arc<Item>) {
        self.items.insert(self.position(key, item), Arc::clone(item));
    }

    pub fn remove(&mut self, key: &K, item: &Item) {
        self.items.remove(&self.position(key, item));
    }

    /// Frees one entry; `true` when nothing is left.
    pub fn free_one(&mut self) -> bool {
        self.items.pop_first().is_none()
    }

    /// The items of a segment, after the one with this key and these key attributes.
    pub fn segment<'s>(
        &'s self,
        segment: Segment,
        after: Option<(&K, &Item)>,
    ) -> impl Iterator<Item = &'s Arc<Item>> + use<'s, K> {
        let start = match after {
            Some((key, item)) => Bound::Excluded(self.position(key, item)),
            None => Bound::Included((segment.first_hash(), K::default())),
        };
        let rest = self.items.range((start, Bound::Unbounded));
        rest.take_while(move |((hash, _), _)| segment.has_hash(*hash)).map(|(_, item)| item)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_segment_begins_where_the_one_before_it_ends() {
        for total in [2, 3, 7, 1_000_000] {
            for number in [1, total / 2, total - 1] {
                let segment = Segment { number, total };
                let previous = Segment { number: number - 1, total };
                assert!(segment.has_hash(segment.first_hash()));
                assert!(previous.has_hash(segment.first_hash() - 1));
            }
        }
    }
}
