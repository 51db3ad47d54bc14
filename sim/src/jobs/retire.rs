//! Removes a deleted table's replicas, once its log is archived and no backup of it is being built.

use super::Job;
use crate::control::ControlCommand;
use crate::message::{Answer, Ask};

/// Timeout for removing a replica.
const PATIENCE_US: i64 = 1_000_000;

impl Job {
    pub(super) async fn retire(&self, id: u64) -> Option<()> {
        let table = self.table(id)?;
        for part in &table.partitions {
            self.put_away(&part.meta, u64::MAX).await?;
        }
        // Parents go first: a parent that survived a restart would recreate its children.
        for part in &table.partitions {
            for node in &part.meta.replicas {
                let ask = Ask::DropGroup(part.meta.group);
                let dropped = self.storage.host.ask(*node, ask, PATIENCE_US).await?;
                if !matches!(dropped, Answer::Done) {
                    return None;
                }
            }
            self.storage.host.world.forget_group(part.meta.group);
        }
        self.put_down(ControlCommand::Retired(id)).await
    }
}
