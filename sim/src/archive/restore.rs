//! Rebuilds a partition at a point in time: loads the latest earlier snapshot and replays the log from there.
//!
//! A partition's archived objects are named by the id of its Raft group.

mod planted;

use std::collections::BTreeMap;

use lookback_protocol::wire::AnswerItem;

use super::{Snapshot, last_record_number, segment_prefix, snapshot_prefix};
use crate::control::Source;
use crate::object_store::ObjectError;
use crate::partition::{PartitionMeta, Record};
use crate::sometimes::Sometimes;
use crate::world::World;

/// Items by storage key.
type Items = BTreeMap<String, AnswerItem>;

/// The point in time up to which the log is replayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RestorePoint {
    /// Later records are excluded.
    pub at_us: i64,
    /// Planted bug: deletions are ignored.
    pub keeps_deleted: bool,
}

impl From<i64> for RestorePoint {
    fn from(at_us: i64) -> Self {
        Self { at_us, keeps_deleted: false }
    }
}

/// Why the archive cannot be read yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadError {
    /// A call to the object store failed.
    ObjectStore,
    /// Part of the log has not been archived yet.
    IncompleteLog,
}

impl From<ObjectError> for ReadError {
    fn from(_: ObjectError) -> Self {
        Self::ObjectStore
    }
}

/// The items of a partition at a point in time. The archive must hold its log up to `through_record`;
/// `u64::MAX` accepts however much of the log is archived.
///
/// # Errors
/// The object store failed, or the archive is still incomplete.
pub async fn items_at(
    world: &World,
    partition: &Source,
    point: RestorePoint,
    through_record: u64,
) -> Result<Items, ReadError> {
    let (mut items, mut last_record) = (Items::new(), 0);
    // A partition starts with its parent's final items.
    for ancestor in &partition.ancestors {
        let reader = PartitionReader {
            world,
            meta: ancestor,
            point: RestorePoint { at_us: i64::MAX, ..point },
            through_record: u64::MAX,
        };
        (items, last_record) = reader.replay(items, last_record).await?;
    }
    let items = planted::inherited_items(world, items);
    let reader = PartitionReader { world, meta: &partition.meta, point, through_record };
    Ok(reader.replay(items, last_record).await?.0)
}

/// Whether there were records just before and just after the restore point, within the clock skew. For coverage only.
#[derive(Default)]
struct NearbyRecords {
    before: bool,
    after: bool,
}

impl NearbyRecords {
    fn observe(&mut self, point_us: i64, at_us: i64, distance_us_max: i64) {
        if (point_us.saturating_sub(distance_us_max)..=point_us).contains(&at_us) {
            self.before = true;
        } else if (point_us..=point_us.saturating_add(distance_us_max)).contains(&at_us) {
            self.after = true;
        }
    }
}

/// Reads one partition's archive.
struct PartitionReader<'a> {
    world: &'a World,
    meta: &'a PartitionMeta,
    point: RestorePoint,
    through_record: u64,
}

impl PartitionReader<'_> {
    /// Takes the partition's initial items and record number, and returns both as of the restore point.
    async fn replay(&self, mut items: Items, mut last_record: u64) -> Result<(Items, u64), ReadError> {
        let (world, meta) = (self.world, self.meta);
        // Storage keys begin with the hash in hexadecimal, and `g` sorts after every hexadecimal digit.
        let (low, high) = (format!("{:08x}", meta.low), format!("{:08x}g", meta.high));
        items.retain(|storage_key, _| *storage_key >= low && *storage_key < high);
        let (plan, coverage) = (&world.plan, &world.coverage);
        let mut from_snapshot = false;
        if let Some(snapshot) = self.load_snapshot().await? {
            (items, last_record) = (snapshot.items, snapshot.last_record);
            from_snapshot = true;
            if planted::stops_at_snapshot(world) {
                return Ok((items, last_record));
            }
        }
        let start_record = last_record;
        let mut nearby = NearbyRecords::default();
        let names = world.object_store.list(&segment_prefix(meta.group)).await?;
        for name in planted::segments(world, names) {
            // Skip segments that the snapshot covers.
            if from_snapshot && last_record_number(&name).is_some_and(|end| end <= start_record) {
                continue;
            }
            let Some(bytes) = world.object_store.get(&name).await? else {
                continue;
            };
            // A truncated, unacknowledged upload. Its records were uploaded again under another name.
            let Ok(records) = serde_json::from_slice::<Vec<Record>>(&bytes) else {
                continue;
            };
            for record in planted::records(self, from_snapshot, records) {
                if record.number <= last_record {
                    coverage.count_if(record.number > start_record, Sometimes::RecordInTwoSegments);
                    continue;
                }
                if record.number != last_record + 1 {
                    return Err(ReadError::IncompleteLog);
                }
                last_record = record.number;
                nearby.observe(self.point.at_us, record.at_us, plan.skew_us());
                if record.at_us <= self.point.at_us {
                    apply(&mut items, record);
                }
            }
        }
        coverage.count_if(from_snapshot && last_record > start_record, Sometimes::SnapshotThenLog);
        // Of two records close to the restore point, one was restored and the other was not.
        coverage.count_if(nearby.before && nearby.after, Sometimes::OneInOneOut);
        let through_record = planted::required_record(world, self.through_record);
        if last_record < through_record && through_record != u64::MAX {
            return Err(ReadError::IncompleteLog);
        }
        Ok((items, last_record))
    }

    /// The latest snapshot that has no change after the restore point.
    async fn load_snapshot(&self) -> Result<Option<Snapshot>, ReadError> {
        let names = self.world.object_store.list(&snapshot_prefix(self.meta.group)).await?;
        let at_us = planted::snapshot_time_max(self.world, self.point.at_us);
        for name in names.iter().rev() {
            let Some(bytes) = self.world.object_store.get(name).await? else {
                continue;
            };
            let Ok(snapshot) = serde_json::from_slice::<Snapshot>(&bytes) else {
                continue;
            };
            if snapshot.timestamp_us <= at_us {
                return Ok(Some(snapshot));
            }
        }
        Ok(None)
    }
}

fn apply(items: &mut Items, record: Record) {
    for (storage_key, item) in record.changes {
        match item {
            Some(item) => items.insert(storage_key, item),
            None => items.remove(&storage_key),
        };
    }
}
