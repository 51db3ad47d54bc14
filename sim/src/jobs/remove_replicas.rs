//! Removes a deleted table's replicas, once its partitions' change logs are archived and no backup, export or
//! point-in-time restore of it is in progress.

use super::Job;
use crate::control::ControlCommand;
use crate::message::Rpc;

impl Job {
    pub(super) async fn remove_replicas(&self, id: u64) -> Option<()> {
        let table = self.table(id)?;
        for partition in &table.partitions {
            self.archive_log(&partition.meta, u64::MAX).await?;
        }
        // A split partition is removed before its children: if its node restarted, it would recreate them.
        for partition in &table.partitions {
            let rpc = Rpc::DropGroup(partition.meta.group);
            self.call_replicas(&partition.meta, rpc).await?;
            self.world().remove_group(partition.meta.group);
        }
        self.record_done(ControlCommand::ReplicasRemoved(id)).await
    }
}
