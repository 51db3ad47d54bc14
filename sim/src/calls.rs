//! RPCs to Raft groups: finds the leader, and retries where that is safe.

use std::rc::Rc;

use crate::bugs::PlantedBug;
use crate::control::{ControlCommand, ControlRead, TableMap};
use crate::host::Host;
use crate::machine::Command;
use crate::message::{Answer, CONTROL_PLANE_GROUP, GroupId, NodeId, Outcome, Rpc};
use crate::partition::{PartitionCommand, PartitionMeta};
use crate::runtime;
use crate::world::World;

const RPC_TIMEOUT_US: i64 = 1_500_000;
const RETRY_US: i64 = 30_000;
/// Maximum number of attempts.
const ATTEMPTS_MAX: usize = 40;

/// Sends RPCs to group leaders, using the node's leader cache.
#[derive(Clone, Debug)]
pub struct GroupClient {
    host: Rc<Host>,
}

impl GroupClient {
    /// A client that sends from `host`.
    pub fn new(host: &Rc<Host>) -> Self {
        Self { host: Rc::clone(host) }
    }

    /// The simulated environment.
    pub fn world(&self) -> &World {
        &self.host.world
    }

    /// Proposes a command to a partition. `None` if the outcome is unknown.
    pub async fn propose(&self, to: &PartitionMeta, command: PartitionCommand) -> Option<Outcome> {
        let rpc = Rpc::Propose(to.group, Rc::new(Command::Partition(command)));
        self.call_partition(to, rpc).await
    }

    /// Like [`Self::propose`], to the control plane, whose leader is looked for among `nodes`.
    pub async fn propose_control(&self, nodes: &[NodeId], command: ControlCommand) -> Option<Outcome> {
        let rpc = Rpc::Propose(CONTROL_PLANE_GROUP, Rc::new(Command::Control(command)));
        self.call(CONTROL_PLANE_GROUP, nodes, rpc).await
    }

    pub async fn call_partition(&self, partition: &PartitionMeta, rpc: Rpc) -> Option<Outcome> {
        self.call(partition.group, &partition.replicas, rpc).await
    }

    /// Sends an RPC to a group's leader. `None` if no leader responds. A proposal is not retried after a timeout,
    /// because it is not idempotent.
    pub async fn call(&self, group: GroupId, nodes: &[NodeId], rpc: Rpc) -> Option<Outcome> {
        let idempotent = !matches!(rpc, Rpc::Propose(..));
        let retries_writes = self.host.world.plan.plants(PlantedBug::WriteSentTwice);
        let mut leader_hint = self.host.leaders.borrow().get(&group).copied();
        for attempt in 0..ATTEMPTS_MAX {
            let node = leader_hint.or_else(|| nodes.get(attempt % nodes.len().max(1)).copied())?;
            match self.host.call(node, rpc.clone(), RPC_TIMEOUT_US).await {
                Some(Answer::Applied(outcome)) => {
                    self.host.leaders.borrow_mut().insert(group, node);
                    return Some(outcome);
                }
                Some(Answer::Done) => return Some(Outcome::Done),
                Some(Answer::NotLeader(leader)) => {
                    leader_hint = leader.filter(|leader| *leader != node);
                    if leader_hint.is_none() {
                        runtime::sleep_us(RETRY_US).await;
                    }
                }
                Some(Answer::NoGroup) => {
                    leader_hint = None;
                    runtime::sleep_us(RETRY_US).await;
                }
                None | Some(Answer::Unknown) if idempotent || retries_writes => leader_hint = None,
                None | Some(Answer::Unknown | Answer::Client(_)) => {
                    self.host.leaders.borrow_mut().remove(&group);
                    return None;
                }
            }
        }
        self.host.leaders.borrow_mut().remove(&group);
        None
    }

    /// Fetches a table's partition map. `Some(None)` if the table does not exist or is not active; `None` if the
    /// control plane does not respond.
    pub async fn table_map(&self, name: &str) -> Option<Option<Rc<TableMap>>> {
        let read = ControlRead::Map(name.to_owned());
        match self.read_control(read).await? {
            Outcome::Map(map) => Some(map),
            _ => None,
        }
    }

    /// Sends a read to the leader of the control plane, which holds the catalogue of tables, backups and exports.
    pub async fn read_control(&self, read: ControlRead) -> Option<Outcome> {
        let nodes = self.host.world.control_nodes();
        let rpc = Rpc::Control(Rc::new(read));
        self.call(CONTROL_PLANE_GROUP, &nodes, rpc).await
    }
}
