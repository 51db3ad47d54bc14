//! Derives the pending background jobs from the catalogue.

use super::{Control, TableState};
use crate::message::GroupId;

/// A background job. A `u64` is a table id, a `String` an ARN. The variants' names appear in the event log.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Work {
    /// Create the Raft groups of a table.
    Make(u64),
    /// Load the items of a restored table.
    Load(u64),
    /// Send a table's TTL setting to its partitions.
    TellTtl(u64),
    /// Close the partitions of a table.
    Close(u64),
    /// Remove the replicas of a deleted table.
    Retire(u64),
    /// Garbage-collect a table's archive.
    Collect(u64),
    /// Delete the archive of a deleted table.
    Forget(u64),
    /// Build a backup.
    Build(String),
    /// Write the files of an export.
    Export(String),
    /// Split a partition of a table.
    Split(u64, GroupId),
}

impl Control {
    /// The pending jobs.
    pub fn work(&self) -> Vec<Work> {
        let mut work = Vec::new();
        for (id, table) in &self.tables {
            match table.state {
                TableState::Creating => work.push(Work::Make(*id)),
                TableState::Loading => work.push(Work::Load(*id)),
                TableState::Deleting => work.push(Work::Close(*id)),
                TableState::Deleted if !table.replicas_removed && !self.is_being_read(*id) => {
                    work.push(Work::Retire(*id));
                }
                TableState::Deleted if table.replicas_removed && !table.archive_deleted && !self.is_being_read(*id) => {
                    work.push(Work::Forget(*id));
                }
                TableState::Active | TableState::Deleted => {}
            }
            let splitting = table.partitions.iter();
            // A split without a completion time is planned but not done.
            let splitting = splitting.filter(|it| matches!(it.split, Some((_, _, None))));
            if table.state == TableState::Active && self.needs_garbage_collection(*id, table) {
                work.push(Work::Collect(*id));
            }
            if table.state == TableState::Active && !table.ttl_propagated {
                work.push(Work::TellTtl(*id));
            }
            if table.state == TableState::Active {
                work.extend(splitting.map(|it| Work::Split(*id, it.meta.group)));
            }
        }
        for (arn, backup) in self.backups.iter().filter(|(_, it)| !it.available) {
            let table = self.tables.get(&backup.table);
            let is_table_deleted = table.is_some_and(|table| table.state == TableState::Deleted);
            // A SYSTEM backup holds the table's final items, so it waits until the deletion is complete.
            if !backup.system || is_table_deleted {
                work.push(Work::Build(arn.clone()));
            }
        }
        let exports = self.exports.iter().filter(|(_, it)| !it.completed);
        work.extend(exports.map(|(arn, _)| Work::Export(arn.clone())));
        work
    }
}
