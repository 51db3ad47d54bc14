//! TTL expiry within a partition.

use lookback_protocol::value::AttributeValue;

use super::{Partition, PartitionStatus, planted};
use crate::bugs::PlantedBug;
use crate::message::Outcome;

/// Planted bug: items expire this many seconds early.
const PREMATURE_EXPIRY_S: i64 = 5;

impl Partition {
    /// Deletes each of these items if it is still expired at `now_s`: a write may have extended its TTL since the
    /// leader selected it for deletion.
    pub(super) fn expire(
        &mut self,
        at_us: i64,
        now_s: i64,
        storage_keys: &[String],
        bug: Option<PlantedBug>,
    ) -> Outcome {
        let due = self.expired(now_s);
        let mut changes = Vec::new();
        for storage_key in storage_keys {
            let is_due = due.contains(storage_key) || planted::ignores_renewal(bug, self, storage_key);
            if is_due && !planted::deletes_unlogged(bug, self, storage_key) {
                changes.push((storage_key.clone(), None));
            }
        }
        if !changes.is_empty() {
            let timestamp_us = self.next_timestamp(at_us);
            self.record(timestamp_us, changes);
        }
        Outcome::Done
    }

    /// The unlocked items that have expired by `now_s`.
    pub fn expired(&self, now_s: i64) -> Vec<String> {
        let is_locked = |storage_key: &String| self.locks.contains_key(storage_key);
        let due = self.expiries().filter(|(storage_key, at_s)| *at_s < now_s && !is_locked(storage_key));
        due.map(|(storage_key, _)| storage_key.clone()).collect()
    }

    /// The earliest expiry time of an unlocked item.
    pub fn next_expiry_s(&self) -> Option<i64> {
        let unlocked = self.expiries().filter(|(storage_key, _)| !self.locks.contains_key(*storage_key));
        unlocked.map(|(_, at_s)| at_s).min()
    }

    /// How many seconds early items expire; 0 without the planted bug.
    pub fn premature_expiry_s(bug: Option<PlantedBug>) -> i64 {
        match bug {
            Some(PlantedBug::ExpiresTooEarly) => PREMATURE_EXPIRY_S,
            _ => 0,
        }
    }

    /// The storage key and expiry time, in seconds, of each item with a TTL. Empty unless the partition is open.
    fn expiries(&self) -> impl Iterator<Item = (&String, i64)> {
        let attribute = self.meta.ttl_attribute.as_ref();
        let attribute = attribute.filter(|_| matches!(self.status, PartitionStatus::Open));
        attribute.into_iter().flat_map(|attribute| {
            self.items.iter().filter_map(|(storage_key, slot)| match slot.item.as_ref()?.get(attribute)? {
                AttributeValue::N(number) => Some((storage_key, number.to_string().parse().ok()?)),
                _ => None,
            })
        })
    }
}
