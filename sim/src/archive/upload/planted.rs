//! The hooks of the planted bugs in uploads: see [`crate::bugs`].

use super::{BATCH_DELAY_US, Batch, RETRY_US};
use crate::archive::Snapshot;
use crate::bugs::PlantedBug;
use crate::message::GroupId;
use crate::partition::{Partition, Record};
use crate::runtime;
use crate::storage::{Replica, Storage};
use crate::world::World;

/// How many times a leader checks whether it has been replaced before it uploads its snapshot.
const LEADER_CHANGE_POLLS_MAX: u32 = 60;
/// A replaced leader waits until its successor has written more than this many records.
const SUCCESSOR_RECORDS: u64 = 4;

pub(super) fn batch(world: &World, partition: &Partition, mut batch: Batch) -> Batch {
    if world.plan.plants(PlantedBug::SnapshotOfTheChanges)
        && partition.last_snapshot_record > 0
        && let Some(snapshot) = &mut batch.snapshot
    {
        snapshot.items.retain(|storage_key, _| {
            let slot = partition.items.get(storage_key);
            slot.is_some_and(|slot| slot.version > partition.last_snapshot_record)
        });
    }
    batch
}

pub(super) async fn before_upload(world: &World) {
    // The delay lets an older upload arrive after a newer one.
    if world.plan.plants(PlantedBug::SegmentReplaced) {
        runtime::sleep_us(world.disk_rng.between(0, 3 * BATCH_DELAY_US)).await;
    }
}

/// `None` leaves the segment out of the archive.
pub(super) fn segment(storage: &Storage, group: GroupId, mut records: Vec<Record>) -> Option<Vec<Record>> {
    let is_after_failover = storage.is_first_upload_after_failover(group);
    match storage.host.world.plan.bug {
        Some(PlantedBug::SegmentSkippedAfterFailover) if is_after_failover => return None,
        Some(PlantedBug::SegmentArchivedTwice) if is_after_failover => records = duplicated(&records),
        Some(PlantedBug::SegmentCutShort) => drop(records.pop()),
        _ => {}
    }
    Some(records)
}

pub(super) fn end_of_segment_name(world: &World, last_record: u64) -> u64 {
    match world.plan.bug {
        Some(PlantedBug::SegmentReplaced) => 0,
        _ => last_record,
    }
}

/// `None` if the partition has left this node in the meantime.
pub(super) async fn snapshot(storage: &Storage, group: GroupId, mut snapshot: Snapshot) -> Option<Snapshot> {
    snapshot.last_record = match storage.host.world.plan.bug {
        Some(PlantedBug::SnapshotOlderThanItsName) => {
            runtime::sleep_us(3 * BATCH_DELAY_US).await;
            storage.inspect_partition(group, |it| it.last_record)?
        }
        Some(PlantedBug::SnapshotOfAStaleLeader) => {
            last_record_of_next_leader(storage, group, snapshot.last_record).await
        }
        _ => snapshot.last_record,
    };
    Some(snapshot)
}

pub(super) async fn after_snapshot(world: &World, group: GroupId, last_record: u64) {
    if world.plan.plants(PlantedBug::SegmentsCollectedTooEarly) {
        crate::jobs::delete_segments(world, group, last_record).await;
    }
}

/// Waits until a new leader has written some records, and returns the last one's number. Returns
/// `own_last_record` if no new leader appears.
async fn last_record_of_next_leader(storage: &Storage, group: GroupId, own_last_record: u64) -> u64 {
    for _ in 0..LEADER_CHANGE_POLLS_MAX {
        let last = storage.inspect_partition(group, |it| it.last_record);
        let is_follower = storage.inspect(group, Replica::is_leader) == Some(false);
        if let Some(last) = last.filter(|last| is_follower && *last > own_last_record + SUCCESSOR_RECORDS) {
            return last;
        }
        runtime::sleep_us(RETRY_US).await;
    }
    own_last_record
}

/// The records, followed by a renumbered copy.
fn duplicated(records: &[Record]) -> Vec<Record> {
    let last = records.last().map_or(0, |record| record.number);
    let copies = records.iter().zip(last + 1..);
    let copies = copies.map(|(record, number)| Record { number, ..record.clone() });
    records.iter().cloned().chain(copies).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duplicated_records_continue_the_numbering() {
        let record = |number| Record { number, at_us: 7, changes: Vec::new() };
        let doubled = duplicated(&[record(4), record(5), record(6)]);
        let numbers: Vec<u64> = doubled.iter().map(|it| it.number).collect();
        assert_eq!(numbers, [4, 5, 6, 7, 8, 9]);
    }
}
