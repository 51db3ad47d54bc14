//! Uploads a partition's log to the archive. The leader does this in the background and on request.
//!
//! Each partition is replicated by its own Raft group, whose id (`group`) also identifies the partition.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use lookback_protocol::wire::AnswerItem;

use super::{Snapshot, segment_name, snapshot_name};
use crate::bugs::Bug;
use crate::machine::Command;
use crate::message::{Answer, CONTROL_PLANE_GROUP, GroupId};
use crate::partition::{Partition, PartitionCommand, PartitionStatus, Record};
use crate::runtime;
use crate::storage::{Replica, Storage};

/// How long records are collected before an upload.
const BATCH_DELAY_US: i64 = 300_000;
/// Delay between retries.
const RETRY_US: i64 = 100_000;
/// Planted bug: how many times a leader checks whether it has been replaced before it uploads its snapshot.
const LEADER_CHANGE_POLLS_MAX: u32 = 60;
/// Planted bug: a replaced leader waits until its successor has written more than this many records.
const SUCCESSOR_RECORDS: u64 = 4;

/// The data of one upload.
struct Batch {
    records: Vec<Record>,
    snapshot: Option<Snapshot>,
    /// The id of the partition's table, if the partition is large enough to be split.
    table_to_split: Option<u64>,
}

impl Storage {
    /// Starts an upload task for each of these partitions that this node leads and that has unarchived records.
    pub(crate) fn archive_soon(self: &Rc<Self>, groups: &BTreeSet<GroupId>) {
        for group in self.led_groups_with_records(groups) {
            if !self.begin_archiving(group) {
                continue;
            }
            let storage = Rc::clone(self);
            self.host.spawn(async move {
                runtime::sleep_us(BATCH_DELAY_US).await;
                while storage.archive(group).await.is_some_and(|retry| retry) {
                    runtime::sleep_us(RETRY_US).await;
                }
                storage.end_archiving(group);
            });
        }
    }

    /// Archives the records up to `through_record` (`u64::MAX` for all). Any answer but `Done` says why this node cannot.
    pub(crate) async fn archive_through(&self, group: GroupId, through_record: u64) -> Answer {
        loop {
            // A split partition gets no more records, so any replica that has applied the split has them all.
            let done = self.inspect_partition(group, |it| {
                matches!(it.status, PartitionStatus::Split(..))
                    && it.last_archived_record >= it.last_record
            });
            if done == Some(true) {
                return Answer::Done;
            }
            // Only a leader that has applied all earlier entries knows the whole log.
            let barrier = self.read_barrier(group).await;
            if !matches!(barrier, Answer::Applied(_)) {
                return if matches!(barrier, Answer::Unknown) {
                    Answer::NotLeader(None)
                } else {
                    barrier
                };
            }
            let is_archived = self.inspect_partition(group, |it| {
                it.last_archived_record >= through_record.min(it.last_record)
            });
            match is_archived {
                None => return Answer::NoGroup,
                Some(true) => return Answer::Done,
                Some(false) => {}
            }
            if self.archive(group).await.is_none_or(|retry| retry) {
                runtime::sleep_us(RETRY_US).await;
            }
        }
    }

    /// Uploads the pending records and returns whether to retry. `None` if this node does not lead the partition, or
    /// cannot confirm that the upload was recorded in the partition's Raft log.
    async fn archive(&self, group: GroupId) -> Option<bool> {
        if !self.inspect(group, |replica| replica.is_leader())? {
            return None;
        }
        let world = &self.host.world;
        let (snapshot_every, split_after) = (
            world.plan.profile.snapshot_every,
            world.plan.profile.split_after,
        );
        let only_changes = world.plan.has(Bug::SnapshotOfTheChanges);
        let batch = self.inspect_partition(group, |it| {
            next_batch(it, snapshot_every, split_after, only_changes)
        })?;
        if world.plan.has(Bug::SegmentReplaced) {
            runtime::sleep_us(world.disk_rng.between(0, 3 * BATCH_DELAY_US)).await;
        }
        let Some(through_record) = batch.records.last().map(|record| record.number) else {
            return Some(false);
        };
        let is_after_failover = self.is_first_upload_after_failover(group);
        if is_after_failover && world.plan.has(Bug::SegmentSkippedAfterFailover) {
            let command = PartitionCommand::Archived(through_record, None);
            let answer = self.propose(group, Command::Partition(command)).await;
            return matches!(answer, Answer::Applied(_)).then_some(false);
        }
        let first = batch.records.first().map_or(0, |record| record.number);
        let mut records = batch.records.as_slice();
        if let (true, [shorter @ .., _]) = (world.plan.has(Bug::SegmentCutShort), records) {
            records = shorter;
        }
        let doubled;
        if is_after_failover && world.plan.has(Bug::SegmentArchivedTwice) {
            doubled = duplicated(records);
            records = &doubled;
        }
        // Serializing to memory cannot fail.
        let bytes = serde_json::to_vec(records).unwrap_or_default();
        let last = if world.plan.has(Bug::SegmentReplaced) {
            0
        } else {
            through_record
        };
        let name = segment_name(group, first, last);
        world.log.trace(
            self.node(),
            "archive",
            format_args!("group {group} records {first}..={through_record}"),
        );
        if world.object_store.put(&name, bytes).await.is_err() {
            return Some(true);
        }
        let mut snapshotted = None;
        if let Some(mut snapshot) = batch.snapshot {
            if world.plan.has(Bug::SnapshotOlderThanItsName) {
                runtime::sleep_us(3 * BATCH_DELAY_US).await;
                snapshot.last_record = self.inspect_partition(group, |it| it.last_record)?;
            }
            if world.plan.has(Bug::SnapshotOfAStaleLeader) {
                snapshot.last_record = self
                    .last_record_of_next_leader(group, snapshot.last_record)
                    .await;
            }
            let bytes = serde_json::to_vec(&snapshot).unwrap_or_default();
            let name = snapshot_name(group, snapshot.last_record);
            if world.object_store.put(&name, bytes).await.is_ok() {
                snapshotted = Some(snapshot.last_record);
            }
            if snapshotted.is_some() && world.plan.has(Bug::SegmentsCollectedTooEarly) {
                crate::jobs::delete_segments(world, group, snapshot.last_record).await;
            }
        }
        if let Some(table) = batch.table_to_split {
            let command = crate::control::ControlCommand::SplitWanted(table, group);
            let nodes = world.storage_nodes();
            let group_client = crate::calls::GroupClient::new(&self.host);
            let _outcome = group_client
                .propose(CONTROL_PLANE_GROUP, &nodes, Command::Control(command))
                .await;
        }
        let command = PartitionCommand::Archived(through_record, snapshotted);
        let answer = self.propose(group, Command::Partition(command)).await;
        matches!(answer, Answer::Applied(_)).then_some(false)
    }

    /// Planted bug: waits until a new leader has written some records, and returns the last one's number. Returns
    /// `own_last_record` if no new leader appears.
    async fn last_record_of_next_leader(&self, group: GroupId, own_last_record: u64) -> u64 {
        for _ in 0..LEADER_CHANGE_POLLS_MAX {
            let last = self.inspect_partition(group, |it| it.last_record);
            let is_follower = self.inspect(group, Replica::is_leader) == Some(false);
            if let Some(last) =
                last.filter(|last| is_follower && *last > own_last_record + SUCCESSOR_RECORDS)
            {
                return last;
            }
            runtime::sleep_us(RETRY_US).await;
        }
        own_last_record
    }
}

/// Planted bug: the records, followed by a renumbered copy.
fn duplicated(records: &[Record]) -> Vec<Record> {
    let last = records.last().map_or(0, |record| record.number);
    let copies = records.iter().zip(last + 1..);
    let copies = copies.map(|(record, number)| Record {
        number,
        ..record.clone()
    });
    records.iter().cloned().chain(copies).collect()
}

/// Collects a partition's unarchived records, and a snapshot if one is due. Only a planted bug sets `only_changes`.
fn next_batch(
    partition: &Partition,
    snapshot_every: u64,
    split_after: u64,
    only_changes: bool,
) -> Batch {
    let is_open = matches!(partition.status, PartitionStatus::Open);
    let snapshot_due = partition
        .last_record
        .saturating_sub(partition.last_snapshot_record)
        >= snapshot_every;
    let snapshot = (snapshot_due && is_open).then(|| Snapshot {
        last_record: partition.last_record,
        timestamp_us: partition.timestamp_us,
        items: items_changed_after(
            partition,
            if only_changes {
                partition.last_snapshot_record
            } else {
                0
            },
        ),
    });
    let is_oversized = partition
        .last_record
        .saturating_sub(partition.parent_last_record)
        >= split_after;
    Batch {
        records: partition.records.clone(),
        snapshot,
        table_to_split: (is_oversized && is_open).then_some(partition.meta.table),
    }
}

/// The items that changed after record number `after`; all items if it is 0.
fn items_changed_after(partition: &Partition, after: u64) -> BTreeMap<String, AnswerItem> {
    let slots = partition.items.iter();
    slots
        .filter(|(_, slot)| slot.version > after || after == 0)
        .filter_map(|(storage_key, slot)| Some((storage_key.clone(), slot.item.clone()?)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duplicated_records_continue_the_numbering() {
        let record = |number| Record {
            number,
            at_us: 7,
            changes: Vec::new(),
        };
        let doubled = duplicated(&[record(4), record(5), record(6)]);
        let numbers: Vec<u64> = doubled.iter().map(|it| it.number).collect();
        assert_eq!(numbers, [4, 5, 6, 7, 8, 9]);
    }
}
