//! Uploads a partition's log to the archive. The leader does this in the background and on request.
//!
//! Each partition is replicated by its own Raft group, whose id (`group`) also identifies the partition.

mod planted;

use std::rc::Rc;

use super::{Snapshot, segment_name, snapshot_name};
use crate::machine::Command;
use crate::message::{Answer, GroupId};
use crate::partition::{Partition, PartitionCommand, PartitionStatus, Record};
use crate::plan::Profile;
use crate::runtime;
use crate::storage::Storage;

/// How long records are collected before an upload.
const BATCH_DELAY_US: i64 = 300_000;
const RETRY_US: i64 = 100_000;

/// The data of one upload.
struct Batch {
    records: Vec<Record>,
    snapshot: Option<Snapshot>,
    /// The id of the partition's table, if the partition is large enough to be split.
    table_to_split: Option<u64>,
}

impl Storage {
    /// Starts an upload task for each of these partitions that this node leads and that has unarchived records.
    pub(crate) fn archive_soon(self: &Rc<Self>, groups: &[GroupId]) {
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

    /// Archives the records up to `through_record` (`u64::MAX` for all). Any response but `Done` says why this node
    /// cannot.
    pub(crate) async fn archive_through(&self, group: GroupId, through_record: u64) -> Answer {
        loop {
            // A split partition gets no more records, so any replica that has applied the split has them all.
            let done = self.inspect_partition(group, |it| {
                matches!(it.status, PartitionStatus::Split(..)) && it.last_archived_record >= it.last_record
            });
            if done == Some(true) {
                return Answer::Done;
            }
            // Only a leader that has applied all earlier entries knows the whole log.
            if let Err(refusal) = self.read_barrier(group).await {
                return refusal;
            }
            let is_archived =
                self.inspect_partition(group, |it| it.last_archived_record >= through_record.min(it.last_record));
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
        let batch =
            self.inspect_partition(group, |it| planted::batch(world, it, next_batch(it, &world.plan.profile)))?;
        planted::before_upload(world).await;
        let Some(through_record) = batch.records.last().map(|record| record.number) else {
            return Some(false);
        };
        let first = batch.records.first().map_or(0, |record| record.number);
        let Some(records) = planted::segment(self, group, batch.records) else {
            return self.record_archived(group, through_record, None).await;
        };
        // Serializing to memory cannot fail.
        let bytes = serde_json::to_vec(&records).unwrap_or_default();
        let last = planted::end_of_segment_name(world, through_record);
        let name = segment_name(group, first, last);
        world.log.trace(self.node(), "archive", format_args!("group {group} records {first}..={through_record}"));
        if world.object_store.put(&name, bytes).await.is_err() {
            return Some(true);
        }
        let mut snapshotted = None;
        if let Some(snapshot) = batch.snapshot {
            let snapshot = planted::snapshot(self, group, snapshot).await?;
            let bytes = serde_json::to_vec(&snapshot).unwrap_or_default();
            let name = snapshot_name(group, snapshot.last_record);
            if world.object_store.put(&name, bytes).await.is_ok() {
                snapshotted = Some(snapshot.last_record);
                planted::after_snapshot(world, group, snapshot.last_record).await;
            }
        }
        if let Some(table) = batch.table_to_split {
            let command = crate::control::ControlCommand::SplitWanted(table, group);
            let nodes = world.storage_nodes();
            let group_client = crate::calls::GroupClient::new(&self.host);
            let _outcome = group_client.propose_control(&nodes, command).await;
        }
        self.record_archived(group, through_record, snapshotted).await
    }

    /// Records an upload in the partition's Raft log. Returns what [`Self::archive`] does.
    async fn record_archived(&self, group: GroupId, through_record: u64, snapshotted: Option<u64>) -> Option<bool> {
        let command = PartitionCommand::Archived(through_record, snapshotted);
        let answer = self.propose(group, Command::Partition(command)).await;
        matches!(answer, Answer::Applied(_)).then_some(false)
    }
}

/// Collects a partition's unarchived records, and a snapshot if one is due.
fn next_batch(partition: &Partition, profile: &Profile) -> Batch {
    let is_open = matches!(partition.status, PartitionStatus::Open);
    let snapshot_due = partition.last_record.saturating_sub(partition.last_snapshot_record) >= profile.snapshot_every;
    let snapshot = (snapshot_due && is_open).then(|| Snapshot {
        last_record: partition.last_record,
        timestamp_us: partition.timestamp_us,
        items: partition
            .items
            .iter()
            .filter_map(|(storage_key, slot)| Some((storage_key.clone(), slot.item.clone()?)))
            .collect(),
    });
    let is_oversized = partition.last_record.saturating_sub(partition.parent_last_record) >= profile.split_after;
    Batch {
        records: partition.records.clone(),
        snapshot,
        table_to_split: (is_oversized && is_open).then_some(partition.meta.table),
    }
}
