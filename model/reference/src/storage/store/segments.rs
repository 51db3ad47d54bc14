//! The segments of a parallel Scan (ITEM-021). As in DynamoDB, each is a range of the hashes of partition keys.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use lookback_protocol::key::KeyAttribute;
use lookback_protocol::value::{AttributeValue, Item};

use crate::seeded_random::seeded_hash;

/// One of `total` segments.
#[derive(Clone, Copy)]
pub(crate) struct Segment {
    pub number: u32,
    pub total: u32,
}

impl Segment {
    /// Whether an item belongs to this segment, which depends only on its partition key.
    pub fn contains(self, item: &Item, hash_attributes: &[KeyAttribute]) -> bool {
        self.has_hash(partition_hash(item, hash_attributes))
    }

    fn has_hash(self, hash: u64) -> bool {
        (u128::from(hash) * u128::from(self.total)) >> u64::BITS == u128::from(self.number)
    }

    fn first_hash(self) -> u64 {
        let first = (u128::from(self.number) << u64::BITS).div_ceil(self.total.into());
        u64::try_from(first).unwrap_or(u64::MAX)
    }
}

fn partition_hash(item: &Item, hash_attributes: &[KeyAttribute]) -> u64 {
    let values = hash_attributes.iter().filter_map(|it| item.get(&it.name));
    values.fold(0, |hash, value| match value {
        AttributeValue::S(text) => seeded_hash(hash, text.as_bytes()),
        AttributeValue::B(bytes) => seeded_hash(hash, bytes),
        AttributeValue::N(number) => seeded_hash(hash, number.to_string().as_bytes()),
        _ => hash,
    })
}

/// The items of a table or an index in the order of a parallel Scan: by the hash of their partition key, and then by their key `K`.
/// Most tables are never read in segments, so it is made by the first Scan that does.
#[derive(Debug, PartialEq)]
pub(super) struct HashOrder<K> {
    hash_attributes: Vec<KeyAttribute>,
    items: BTreeMap<(u64, K), Arc<Item>>,
}

impl<K: Clone + Default + Ord> HashOrder<K> {
    pub fn new<'a>(
        hash_attributes: &[KeyAttribute],
        items: impl Iterator<Item = (&'a K, &'a Arc<Item>)>,
    ) -> Self
    where
        K: 'a,
    {
        let entries = items.map(|(key, item)| {
            let hash = partition_hash(item, hash_attributes);
            ((hash, key.clone()), Arc::clone(item))
        });
        Self {
            hash_attributes: hash_attributes.to_vec(),
            items: entries.collect(),
        }
    }

    /// Whether it has exactly these items.
    pub fn is_consistent_with<'a>(
        &self,
        items: impl Iterator<Item = (&'a K, &'a Arc<Item>)>,
    ) -> bool
    where
        K: 'a,
    {
        *self == Self::new(&self.hash_attributes, items)
    }

    fn position(&self, key: &K, item: &Item) -> (u64, K) {
        (partition_hash(item, &self.hash_attributes), key.clone())
    }

    pub fn insert(&mut self, key: &K, item: &Arc<Item>) {
        self.items
            .insert(self.position(key, item), Arc::clone(item));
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
        rest.take_while(move |((hash, _), _)| segment.has_hash(*hash))
            .map(|(_, item)| item)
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
                let previous = Segment {
                    number: number - 1,
                    total,
                };
                assert!(segment.has_hash(segment.first_hash()));
                assert!(previous.has_hash(segment.first_hash() - 1));
            }
        }
    }
}
