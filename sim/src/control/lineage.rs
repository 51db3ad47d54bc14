//! Finds the partitions that held a table's items at a given time, across splits.

use super::{PartitionInfo, Table};
use crate::message::GroupId;
use crate::partition::PartitionMeta;

/// A partition that held the table's items at a given time.
#[derive(Clone, Debug)]
pub struct Source {
    pub meta: PartitionMeta,
    /// The partitions that it was split from, oldest first.
    pub ancestors: Vec<PartitionMeta>,
    /// Whether it has been split since, which makes its log final.
    pub split: bool,
    /// Whether its replicas have been removed, in which case its whole log is archived.
    pub replicas_removed: bool,
}

impl Table {
    /// The partitions that held the items at this time.
    pub fn partitions_at(&self, at_us: i64) -> Vec<Source> {
        let holders = self.partitions.iter().filter(|partition| {
            let created_us = partition.parent.and_then(|parent| self.split_us(parent));
            let split_us = self.split_us(partition.meta.group);
            created_us.is_none_or(|created_us| created_us <= at_us) && split_us.is_none_or(|split| at_us < split)
        });
        holders
            .map(|partition| Source {
                meta: partition.meta.clone(),
                ancestors: self.ancestors(partition),
                split: self.split_us(partition.meta.group).is_some(),
                replicas_removed: self.replicas_removed,
            })
            .collect()
    }

    /// When a partition was split; `None` if it has not been.
    fn split_us(&self, group: GroupId) -> Option<i64> {
        self.partition(group)?.split?.2
    }

    fn ancestors(&self, partition: &PartitionInfo) -> Vec<PartitionMeta> {
        let mut ancestors = Vec::new();
        let mut parent = partition.parent.and_then(|group| self.partition(group));
        while let Some(partition) = parent {
            ancestors.push(partition.meta.clone());
            parent = partition.parent.and_then(|group| self.partition(group));
        }
        ancestors.reverse();
        ancestors
    }
}
