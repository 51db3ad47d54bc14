//! Plans partition splits and records their completion.

use super::{Control, PartitionInfo, TableState};
use crate::message::GroupId;
use crate::partition::PartitionMeta;

impl Control {
    /// Reserves the Raft group ids of two children, unless the partition cannot be split or a split is already planned.
    pub(super) fn plan_split(&mut self, table: u64, group: GroupId) {
        let first_child_group = self.next_group;
        let Some(table) = self.tables.get_mut(&table) else {
            return;
        };
        if table.state != TableState::Active {
            return;
        }
        if let Some(partition) = table.partition_mut(group)
            && partition.split.is_none()
            && partition.meta.high > partition.meta.low
        {
            partition.split = Some((first_child_group, first_child_group + 1, None));
            self.next_group += 2;
        }
    }

    /// Records the time of a planned split, and adds the two children, each with half of the parent's hash range.
    pub(super) fn complete_split(&mut self, table: u64, group: GroupId, at_us: i64) {
        let Some(table) = self.tables.get_mut(&table) else {
            return;
        };
        let partition = table.partition_mut(group);
        let Some(partition) = partition else { return };
        let Some((left, right, None)) = partition.split else {
            return;
        };
        partition.split = Some((left, right, Some(at_us)));
        let meta = partition.meta.clone();
        let middle = meta.low + (meta.high - meta.low) / 2 + 1;
        let child = |group, low, high| PartitionInfo {
            meta: PartitionMeta { group, low, high, ..meta.clone() },
            parent: Some(meta.group),
            split: None,
        };
        let children = [child(left, meta.low, middle - 1), child(right, middle, meta.high)];
        table.partitions.extend(children);
    }
}
