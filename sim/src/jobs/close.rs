//! Closes the partitions of a table that is being deleted: they stop serving requests, and their logs become final.

use super::Job;
use crate::bugs::PlantedBug;
use crate::control::ControlCommand;
use crate::message::Outcome;
use crate::partition::PartitionCommand;

impl Job {
    pub(super) async fn close(&self, id: u64) -> Option<()> {
        let table = self.table(id)?;
        for partition in table.serving_partitions() {
            match self.propose(&partition.meta, PartitionCommand::Close).await? {
                // The partition is closed: its log takes no more records.
                Outcome::Sealed(_) => {}
                // The partition was split before the deletion. Record the split, so that the job's retry closes its
                // children.
                Outcome::Moved => {
                    self.ensure_split(id, partition.meta.group).await?;
                    return None;
                }
                _ => return None,
            }
        }
        let plan = &self.world().plan;
        if plan.plants(PlantedBug::ArchiveForgottenTooEarly) {
            self.delete_archive(&table).await?;
        }
        self.record_done(ControlCommand::Closed(id)).await
    }
}
