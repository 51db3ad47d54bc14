//! Sends a table's TTL setting to its partitions.

use super::Job;
use crate::control::ControlCommand;
use crate::message::Outcome;
use crate::partition::PartitionCommand;

impl Job {
    pub(super) async fn propagate_ttl(&self, id: u64) -> Option<()> {
        let table = self.table(id)?;
        let attribute = table.ttl_attribute.clone();
        for partition in table.serving_partitions() {
            let command = PartitionCommand::SetTtl(attribute.clone());
            // If the partition was split in the meantime, the retry reaches its children.
            if !matches!(self.propose(&partition.meta, command).await?, Outcome::Done) {
                return None;
            }
        }
        self.record_done(ControlCommand::TtlPropagated(id, attribute)).await
    }
}
