//! Creates the Raft groups of a new table.

use std::rc::Rc;

use super::Job;
use crate::control::ControlCommand;
use crate::machine::StateMachine;
use crate::message::Rpc;
use crate::partition::Partition;

impl Job {
    pub(super) async fn create_groups(&self, id: u64) -> Option<()> {
        let table = self.table(id)?;
        for partition in &table.partitions {
            let initial_state = Partition::new(partition.meta.clone(), 0);
            let machine = Rc::new(StateMachine::Partition(Box::new(initial_state)));
            let rpc = Rpc::CreateGroup(partition.meta.group, machine);
            self.call_replicas(&partition.meta, rpc).await?;
        }
        self.record_done(ControlCommand::GroupsCreated(id)).await
    }
}
