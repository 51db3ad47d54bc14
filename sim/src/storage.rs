//! A storage node: replicas of many Raft groups over one disk.
//!
//! ```text
//! messages, proposals, timers ─> Raft ─> disk ─ sync ─> messages out ─> commands applied ─> proposers answered
//! ```
//!
//! The node works in rounds. Input that arrives during a sync waits for the next round, so one sync serves many groups.
//! An idle group sleeps, without timers or heartbeats, so simulating idle weeks costs nothing.

mod alarms;
mod early_evaluation_bugs;
mod expiry;
mod replica;
mod round;
mod rpc;
mod wal;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::task::Waker;

use futures::channel::oneshot;
use futures::future::LocalBoxFuture;

use alarms::Alarms;
pub use replica::Replica;
pub use wal::Records;

use crate::bugs::PlantedBug;
use crate::control::Work;
use crate::disk::{Disk, Piece};
use crate::host::{Host, Role};
use crate::machine::{Command, Entry, EntryPayload, StateMachine};
use crate::message::{Answer, CONTROL_PLANE_GROUP, GroupId, NodeId, RaftMessage, Rpc};
use crate::partition::{Partition, PartitionStatus};
use crate::runtime;
use crate::sometimes::Sometimes;

const HEARTBEAT_US: i64 = 150_000;
/// Minimum and maximum election timeout.
const ELECTION_TIMEOUT_RANGE_US: (i64, i64) = (500_000, 1_000_000);
/// The longest time that a group stays awake after its last work, in microseconds. An idle group sleeps sooner.
const AWAKE_US: i64 = 3_000_000;
/// How many zero bytes a crash leaves at the end of a file under [`PlantedBug::TornRecordAccepted`].
const ZEROED_TAIL_BYTES: usize = 4_096;

/// A payload for a group's log, and the channel for the response.
type Proposal = (GroupId, EntryPayload, oneshot::Sender<Answer>);

/// A storage node.
pub struct Storage {
    /// The node's process.
    pub host: Rc<Host>,
    disk: Rc<Disk>,
    replicas: RefCell<BTreeMap<GroupId, Replica>>,
    inbox: RefCell<Vec<Rc<RaftMessage>>>,
    proposals: RefCell<Vec<Proposal>>,
    /// The replicas to create in the next round, each with its initial state and the channel for the response.
    new_groups: RefCell<Vec<(GroupId, StateMachine, oneshot::Sender<Answer>)>>,
    waker: RefCell<Option<Waker>>,
    /// The groups that have work for the next round. A group may be listed twice.
    dirty_groups: RefCell<Vec<GroupId>>,
    /// The election and heartbeat timers.
    alarms: RefCell<Alarms>,
    /// The groups whose log this node is archiving.
    archiving: RefCell<BTreeSet<GroupId>>,
    /// The term in which this node last archived each group's log.
    archiving_terms: RefCell<BTreeMap<GroupId, u64>>,
    /// The partitions for which this node runs a task that deletes expired items.
    expiring: RefCell<BTreeSet<GroupId>>,
    /// The control plane's jobs that are running on this node.
    pub(crate) jobs: RefCell<BTreeSet<Work>>,
}

impl Storage {
    /// Starts a node and recovers its replicas from disk.
    pub fn start(host: &Rc<Host>, disk: &Rc<Disk>) -> Rc<Self> {
        let storage = Rc::new(Self {
            host: Rc::clone(host),
            disk: Rc::clone(disk),
            replicas: RefCell::default(),
            inbox: RefCell::default(),
            proposals: RefCell::default(),
            new_groups: RefCell::default(),
            waker: RefCell::default(),
            dirty_groups: RefCell::default(),
            alarms: RefCell::default(),
            archiving: RefCell::default(),
            archiving_terms: RefCell::default(),
            expiring: RefCell::default(),
            jobs: RefCell::default(),
        });
        host.world.coverage.count_if(disk.has_lost_data(), Sometimes::DiskHadLied);
        let ignores_checksums = host.world.plan.plants(PlantedBug::TornRecordAccepted);
        for name in disk.names() {
            let group = name.strip_prefix("group-").and_then(|it| it.parse().ok());
            let mut file = disk.read(&name);
            if ignores_checksums {
                // Models a file system that preserves a file's length in a crash, but not its content.
                match file.last_mut() {
                    Some(Piece::Bytes(bytes)) => bytes.resize(bytes.len() + ZEROED_TAIL_BYTES, 0),
                    _ => file.push(Piece::Bytes(vec![0; ZEROED_TAIL_BYTES])),
                }
            }
            if let Some(group) = group
                && let Some(recovered) = wal::recover(&file, ignores_checksums)
            {
                host.world.coverage.count_if(recovered.torn, Sometimes::TornLog);
                let torn = recovered.torn;
                let mut replica = Replica::recovered(group, host.id, recovered);
                // Rewrite the file, so that new records do not follow a torn one.
                replica.needs_rewrite = torn || ignores_checksums;
                // The replica sleeps until it gets a request.
                storage.add_replica(replica, None);
            }
        }
        storage.create_missing_children();
        host.serve(storage.clone());
        storage
    }

    /// Creates the control plane's replica unless it was recovered from disk.
    pub fn bootstrap_control(&self, voters: &[NodeId], machine: StateMachine) {
        if !self.replicas.borrow().contains_key(&CONTROL_PLANE_GROUP) {
            self.add_replica(Replica::new(CONTROL_PLANE_GROUP, self.host.id, voters, machine), Some(true));
        }
    }

    /// Adds a replica: asleep (`None`), awake (`Some(false)`), or starting an election at once (`Some(true)`).
    fn add_replica(&self, mut replica: Replica, starts_election: Option<bool>) {
        let now_us = runtime::now_us();
        replica.awake_until_us = match starts_election {
            Some(_) => now_us + AWAKE_US,
            None => 0,
        };
        replica.alarm_us = match starts_election {
            Some(true) => now_us,
            _ => now_us + self.random_election_timeout_us(),
        };
        let ignores_data_loss = self.host.world.plan.plants(PlantedBug::LossForgiven);
        let may_have_lost_data = self.disk.may_be_incomplete(&replica.file);
        replica.may_have_lost_data = may_have_lost_data && !ignores_data_loss;
        self.update_timer(&replica);
        self.mark_dirty(replica.group);
        self.replicas.borrow_mut().insert(replica.group, replica);
    }

    /// Schedules a group for the next round.
    fn mark_dirty(&self, group: GroupId) {
        self.dirty_groups.borrow_mut().push(group);
        self.wake();
    }

    /// Updates a replica's timer. A sleeping replica has none.
    fn update_timer(&self, replica: &Replica) {
        let awake = replica.alarm_us <= replica.awake_until_us;
        let at_us = awake.then_some(replica.alarm_us);
        self.alarms.borrow_mut().set(replica.group, at_us);
    }

    /// Calls `inspect` on a group's replica, if this node has one.
    pub fn inspect<T>(&self, group: GroupId, inspect: impl FnOnce(&Replica) -> T) -> Option<T> {
        self.replicas.borrow().get(&group).map(inspect)
    }

    /// Calls `inspect` on a partition's state, if this node has a replica.
    pub fn inspect_partition<T>(&self, group: GroupId, inspect: impl FnOnce(&Partition) -> T) -> Option<T> {
        let replicas = self.replicas.borrow();
        match &replicas.get(&group)?.machine {
            StateMachine::Partition(partition) => Some(inspect(partition)),
            StateMachine::Control(_) => None,
        }
    }

    /// The name of the node in the event log.
    pub(crate) fn node(&self) -> String {
        format!("n{}", self.host.id)
    }

    /// The partitions among `groups` that this node leads and that have unarchived records.
    pub(crate) fn led_groups_with_records(&self, groups: &[GroupId]) -> Vec<GroupId> {
        let replicas = self.replicas.borrow();
        let led = groups.iter().filter_map(|group| replicas.get(group));
        let led = led.filter(|replica| match &replica.machine {
            StateMachine::Partition(partition) => replica.is_leader() && !partition.records.is_empty(),
            StateMachine::Control(_) => false,
        });
        led.map(|replica| replica.group).collect()
    }

    /// Marks a log as being archived. Returns false if it already was.
    pub(crate) fn begin_archiving(&self, group: GroupId) -> bool {
        self.archiving.borrow_mut().insert(group)
    }

    /// Whether this is the node's first upload of a log since it took over from an earlier leader.
    pub(crate) fn is_first_upload_after_failover(&self, group: GroupId) -> bool {
        let term = self.inspect(group, |replica| replica.raft.current_term().get());
        let term = term.unwrap_or(0);
        let previous_term = self.archiving_terms.borrow_mut().insert(group, term);
        previous_term != Some(term) && term > 1
    }

    /// Marks a log as no longer being archived.
    pub(crate) fn end_archiving(&self, group: GroupId) {
        self.archiving.borrow_mut().remove(&group);
        // More records may have arrived in the meantime.
        self.mark_dirty(group);
    }

    /// Wakes the node's main loop.
    fn wake(&self) {
        if let Some(waker) = self.waker.borrow_mut().take() {
            waker.wake();
        }
    }

    fn random_election_timeout_us(&self) -> i64 {
        let (min, max) = ELECTION_TIMEOUT_RANGE_US;
        self.host.world.election_rng.between(min, max)
    }

    /// The timestamp for a new proposal.
    pub fn timestamp_us(&self) -> i64 {
        if self.host.world.uses_hybrid_clocks() { self.host.clock.hybrid_us() } else { self.host.clock.now_us() }
    }

    /// Puts a command into the log of a group that this node leads, and waits until it is applied.
    pub async fn propose(&self, group: GroupId, command: impl Into<Rc<Command>>) -> Answer {
        let entry = Entry { at_us: self.timestamp_us(), command: command.into() };
        self.submit(group, Some(Rc::new(entry))).await
    }

    /// A read barrier: waits until an entry sent after this call is applied. That proves that this node was still the
    /// leader, and that all earlier entries are applied.
    pub async fn read_barrier(&self, group: GroupId) -> Result<(), Answer> {
        match self.submit(group, None).await {
            Answer::Applied(_) => Ok(()),
            // A failed read can safely be retried on another node.
            Answer::Unknown => Err(Answer::NotLeader(None)),
            refusal => Err(refusal),
        }
    }

    /// Queues a payload for a group's log and waits until it is applied. Only the leader accepts it.
    async fn submit(&self, group: GroupId, payload: EntryPayload) -> Answer {
        match self.inspect(group, |replica| (replica.is_leader(), replica.leader())) {
            None => return Answer::NoGroup,
            Some((false, leader)) => {
                self.keep_awake(group);
                if self.inspect(group, |it| it.raft.role().is_candidate()) == Some(true) {
                    self.wake_ancestors(group);
                }
                return Answer::NotLeader(leader.filter(|leader| *leader != self.host.id));
            }
            Some((true, _)) => {}
        }
        let (sender, receiver) = oneshot::channel();
        self.proposals.borrow_mut().push((group, payload, sender));
        self.wake();
        receiver.await.unwrap_or(Answer::Unknown)
    }

    /// Keeps a group awake for a while, because it got a request.
    fn keep_awake(&self, group: GroupId) {
        let now_us = runtime::now_us();
        let election_timeout_us = self.random_election_timeout_us();
        if let Some(replica) = self.replicas.borrow_mut().get_mut(&group) {
            if replica.awake_until_us < now_us {
                replica.alarm_us = now_us + election_timeout_us;
            }
            replica.awake_until_us = now_us + AWAKE_US;
            self.update_timer(replica);
        }
        self.wake();
    }

    /// An election may need a node that has missed the split which created the group. Only the parent's log can tell
    /// it.
    fn wake_ancestors(&self, group: GroupId) {
        let groups: Vec<GroupId> = self.replicas.borrow().keys().copied().collect();
        let is_parent = |it: &Partition| match it.status {
            PartitionStatus::Split(left, right, _) => left == group || right == group,
            _ => false,
        };
        for parent in groups {
            if self.inspect_partition(parent, is_parent) == Some(true) {
                self.keep_awake(parent);
                self.wake_ancestors(parent);
            }
        }
    }

    /// Creates a replica of a new group, and waits until it is on disk.
    pub async fn create_group(&self, group: GroupId, machine: StateMachine) -> Answer {
        let (sender, receiver) = oneshot::channel();
        self.new_groups.borrow_mut().push((group, machine, sender));
        self.wake();
        receiver.await.unwrap_or(Answer::Unknown)
    }

    /// Removes a replica and its file.
    fn drop_group(&self, group: GroupId) {
        self.replicas.borrow_mut().remove(&group);
        self.alarms.borrow_mut().set(group, None);
        self.disk.remove(&Replica::file_name(group));
    }

    /// Adds a replica of a partition that a split created, unless this node has one.
    fn add_child(&self, child: Partition) {
        self.add_group(child.meta.group, StateMachine::Partition(Box::new(child)));
    }

    /// Adds a replica of a new group, unless this node has one. The group's first voter starts the election.
    fn add_group(&self, group: GroupId, machine: StateMachine) {
        if self.inspect(group, |_| ()).is_none() {
            let voters = match &machine {
                StateMachine::Partition(partition) => partition.meta.replicas.clone(),
                StateMachine::Control(_) => Vec::new(),
            };
            let starts_election = voters.first() == Some(&self.host.id);
            let replica = Replica::new(group, self.host.id, &voters, machine);
            self.add_replica(replica, Some(starts_election));
        }
    }

    /// Creates the replicas of the partitions that splits produced, in case the node crashed before it wrote them to
    /// disk.
    fn create_missing_children(&self) {
        let groups: Vec<GroupId> = self.replicas.borrow().keys().copied().collect();
        for group in groups {
            let children = self.inspect_partition(group, |it| it.children(self.host.world.plan.bug));
            for child in children.unwrap_or_default() {
                self.add_child(child);
            }
        }
    }
}

impl Role for Storage {
    fn call(self: Rc<Self>, _from: NodeId, rpc: Rpc) -> LocalBoxFuture<'static, Answer> {
        Box::pin(rpc::handle(self, rpc))
    }

    fn raft(&self, message: Rc<RaftMessage>) {
        self.inbox.borrow_mut().push(message);
        self.wake();
    }
}
