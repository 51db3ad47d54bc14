//! The simulated environment of a run: machines, network, object store and event log.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use crate::bugs::PlantedBug;
use crate::bus::{Bus, Links, SendResult};
use crate::clock::Clock;
use crate::control::Control;
use crate::disk::Disk;
use crate::event_log::EventLog;
use crate::fault::ActiveFaults;
use crate::host::Host;
use crate::machine::StateMachine;
use crate::message::{CONTROL_PLANE_GROUP, Envelope, GroupId, NodeId};
use crate::object_store::ObjectStore;
use crate::plan::Plan;
use crate::recorder::Recorder;
use crate::rng::{SeededRng, Stream};
use crate::router::Router;
use crate::runtime::{self, Task};
use crate::sometimes::{Coverage, Sometimes};
use crate::storage::{Replica, Storage};
use crate::system::RunContext;

/// The first router's number; storage nodes have 1, 2, 3, ...
pub(crate) const FIRST_ROUTER: NodeId = 100;
const FIRST_CLIENT: NodeId = 200;
/// The share of clocks with the maximum skew. It exposes bugs, and a uniform choice would rarely reach it.
const MAXIMUM_SKEW_PER_MILLE: u32 = 300;

/// The simulated environment of a run.
#[derive(Debug)]
pub struct World {
    /// The run's plan.
    pub plan: Rc<Plan>,
    /// The event log.
    pub log: Rc<EventLog>,
    /// Records the history that clients observe.
    pub recorder: Rc<Recorder>,
    /// Coverage counts of rare situations.
    pub coverage: Coverage,
    pub object_store: ObjectStore,
    pub network: Bus,
    /// The faults that are in effect.
    pub faults: ActiveFaults,
    /// Random numbers for the disks.
    pub disk_rng: SeededRng,
    /// Random numbers for election timeouts.
    pub election_rng: SeededRng,
    machines: RefCell<BTreeMap<NodeId, PhysicalMachine>>,
    /// The latest known term and leader of each group.
    leaders: RefCell<BTreeMap<GroupId, (u64, NodeId)>>,
    /// How many groups ever had a leader.
    groups_with_leader_count: Cell<usize>,
}

/// A machine. Its clock and disk survive a crash of its process.
#[derive(Debug)]
struct PhysicalMachine {
    clock: Rc<Clock>,
    disk: Rc<Disk>,
    /// The running process and its main task; `None` while the machine is down. A client has no task here.
    process: Option<(Rc<Host>, Option<Task>)>,
}

impl World {
    /// A world in which nothing has started.
    pub fn new(context: &RunContext) -> Rc<Self> {
        let (seed, profile) = (context.plan.seed, &context.plan.profile);
        let new_rng = |stream| SeededRng::new(seed, stream);
        let links = Links {
            latency_us: profile.latency_us,
            loss_per_mille: profile.loss_per_mille,
            duplicates_per_mille: profile.duplicates_per_mille,
            failed: std::collections::BTreeSet::new(),
            slow: BTreeMap::new(),
        };
        let clock_rng = new_rng(Stream::Clocks);
        let mut machines = BTreeMap::new();
        let storage = 1..=profile.nodes;
        let routers = FIRST_ROUTER..FIRST_ROUTER + profile.routers;
        for id in storage.chain(routers) {
            let skew_us = profile.skew_us;
            let drift_ppm = clock_rng.between(-profile.drift_ppm, profile.drift_ppm);
            let offset_us = clock_rng.between(-skew_us, skew_us);
            let offset_us =
                if clock_rng.chance(MAXIMUM_SKEW_PER_MILLE) { offset_us.signum() * skew_us } else { offset_us };
            let machine = PhysicalMachine {
                clock: Rc::new(Clock::new(offset_us, drift_ppm, skew_us)),
                disk: Rc::new(Disk::new(profile.sync_us)),
                process: None,
            };
            machines.insert(id, machine);
        }
        Rc::new(Self {
            plan: Rc::clone(&context.plan),
            log: Rc::clone(&context.log),
            recorder: Rc::clone(&context.recorder),
            coverage: Coverage::default(),
            object_store: ObjectStore::new(
                new_rng(Stream::Objects),
                profile.object_us,
                !context.plan.plants(PlantedBug::TornUploadAccepted),
            ),
            network: Bus::new(new_rng(Stream::Network), links),
            faults: ActiveFaults::default(),
            disk_rng: new_rng(Stream::Disk),
            election_rng: new_rng(Stream::Elections),
            machines: RefCell::new(machines),
            leaders: RefCell::default(),
            groups_with_leader_count: Cell::new(0),
        })
    }

    /// Whether timestamps come from hybrid logical clocks.
    pub fn uses_hybrid_clocks(&self) -> bool {
        self.plan.profile.hybrid
    }

    pub fn storage_nodes(&self) -> Vec<NodeId> {
        (1..=self.plan.profile.nodes).collect()
    }

    pub fn routers(&self) -> Vec<NodeId> {
        (FIRST_ROUTER..FIRST_ROUTER + self.plan.profile.routers).collect()
    }

    /// The nodes that hold the control plane.
    pub fn control_nodes(&self) -> Vec<NodeId> {
        self.storage_nodes().into_iter().take(3).collect()
    }

    /// Starts every node.
    pub fn start_all(self: &Rc<Self>) {
        let nodes: Vec<NodeId> = self.machines.borrow().keys().copied().collect();
        for node in nodes {
            self.start(node);
        }
    }

    /// Starts a node unless it is running.
    pub fn start(self: &Rc<Self>, id: NodeId) {
        let (clock, disk) = {
            let machines = self.machines.borrow();
            let Some(machine) = machines.get(&id).filter(|it| it.process.is_none()) else {
                return;
            };
            (Rc::clone(&machine.clock), Rc::clone(&machine.disk))
        };
        self.log.event(node_name(id), "start", format_args!(""));
        let host = Host::new(id, self, clock);
        let task = if id >= FIRST_ROUTER {
            Router::start(&host);
            let host = Rc::clone(&host);
            runtime::spawn(async move { host.run_tasks().await })
        } else {
            let storage = Storage::start(&host, &disk);
            if self.control_nodes().contains(&id) {
                storage.bootstrap_control(&self.control_nodes(), self.initial_control_state());
            }
            let host = Rc::clone(&host);
            runtime::spawn(async move {
                futures::future::join(host.run_tasks(), storage.run()).await;
            })
        };
        if let Some(machine) = self.machines.borrow_mut().get_mut(&id) {
            machine.process = Some((host, Some(task)));
        }
    }

    fn initial_control_state(&self) -> StateMachine {
        let partitions = self.plan.profile.partitions;
        let control = Control::new(self.storage_nodes(), partitions);
        StateMachine::Control(Box::new(control))
    }

    /// Simulates a node's power loss.
    pub fn crash(&self, id: NodeId) {
        let process = {
            let mut machines = self.machines.borrow_mut();
            let Some(machine) = machines.get_mut(&id) else {
                return;
            };
            let process = machine.process.take();
            if process.is_some() {
                machine.disk.crash(&self.disk_rng);
            }
            process
        };
        if let Some((host, task)) = process {
            self.log.event(node_name(id), "crash", format_args!(""));
            if let Some(task) = task {
                task.abort();
            }
            host.kill();
        }
    }

    /// Whether a node is running.
    pub fn is_running(&self, id: NodeId) -> bool {
        let machines = self.machines.borrow();
        machines.get(&id).is_some_and(|machine| machine.process.is_some())
    }

    /// Adds a client. Clients never crash.
    pub fn add_client(self: &Rc<Self>, number: u32) -> Rc<Host> {
        let id = FIRST_CLIENT + number;
        // A client's clock is exact: no offset and no drift.
        let clock = Rc::new(Clock::new(0, 0, 0));
        let host = Host::new(id, self, Rc::clone(&clock));
        let machine =
            PhysicalMachine { clock, disk: Rc::new(Disk::new((0, 0))), process: Some((Rc::clone(&host), None)) };
        self.machines.borrow_mut().insert(id, machine);
        host
    }

    /// Removes a client that has finished.
    pub fn remove_client(&self, host: &Host) {
        self.machines.borrow_mut().remove(&host.id);
    }

    /// The clock of a node.
    pub fn clock(&self, id: NodeId) -> Option<Rc<Clock>> {
        let machines = self.machines.borrow();
        machines.get(&id).map(|machine| Rc::clone(&machine.clock))
    }

    /// The disk of a node.
    pub fn disk(&self, id: NodeId) -> Option<Rc<Disk>> {
        let machines = self.machines.borrow();
        machines.get(&id).map(|machine| Rc::clone(&machine.disk))
    }

    /// Sends a message.
    pub fn send(&self, envelope: Envelope) {
        let (from, to, label) = (envelope.from, envelope.to, envelope.body.label());
        let result = self.network.send(envelope);
        if !self.log.is_tracing() {
            return;
        }
        let event_kind = if result == SendResult::Lost { "lose" } else { "send" };
        self.log.trace(node_name(from), event_kind, format_args!("{label} to {}", node_name(to)));
    }

    /// Delivers a message, or drops it if the recipient is down.
    pub fn deliver(&self, envelope: Envelope) {
        let host = {
            let machines = self.machines.borrow();
            let process = machines.get(&envelope.to).and_then(|it| it.process.as_ref());
            process.map(|(host, _)| Rc::clone(host))
        };
        let Some(host) = host else { return };
        if self.log.is_tracing() {
            self.log.trace(
                node_name(envelope.to),
                "receive",
                format_args!("{} from {}", envelope.body.label(), node_name(envelope.from)),
            );
        }
        host.receive(envelope);
    }

    /// Records that a node leads a group.
    pub fn record_leader(&self, node: NodeId, replica: &Replica) {
        let term = replica.raft.current_term().get();
        let mut leaders = self.leaders.borrow_mut();
        let known = leaders.get(&replica.group).copied();
        // Raft elects one leader per term, unless a vote is lost to a planted bug or to a disk that drops synced data.
        debug_assert!(
            self.plan.bug.is_some()
                || known.is_none_or(|(known_term, known_leader)| known_term != term || known_leader == node)
                || self.any_disk_lost_data(),
            "group {} has two leaders in term {term}",
            replica.group
        );
        if known.is_none() {
            self.groups_with_leader_count.set(self.groups_with_leader_count.get() + 1);
        }
        if known.is_none_or(|(known_term, _)| known_term < term) {
            leaders.insert(replica.group, (term, node));
            let group = replica.group;
            self.log.event(node_name(node), "lead", format_args!("group {group} term {term}"));
        }
    }

    fn any_disk_lost_data(&self) -> bool {
        self.machines.borrow().values().any(|machine| machine.disk.has_lost_data())
    }

    /// The most recently elected leader of a group.
    pub fn leader_of(&self, group: GroupId) -> Option<NodeId> {
        self.leaders.borrow().get(&group).map(|(_, node)| *node)
    }

    /// How many groups ever had a leader.
    pub fn groups_with_leader_count(&self) -> usize {
        self.groups_with_leader_count.get()
    }

    /// Removes a deleted group.
    pub fn remove_group(&self, group: GroupId) {
        self.leaders.borrow_mut().remove(&group);
    }

    /// The existing groups that have had a leader.
    pub fn groups(&self) -> Vec<GroupId> {
        self.leaders.borrow().keys().copied().collect()
    }

    /// How often each rare situation happened, by name.
    pub fn coverage_counts(&self) -> BTreeMap<&'static str, u64> {
        let retried_uploads = self.object_store.retried_uploads();
        let mut counts = self.coverage.counts();
        counts.insert(Sometimes::TornUploadSentAgain.name(), retried_uploads);
        counts
    }

    /// Stops all nodes, which breaks their reference cycles.
    pub fn stop_all(&self) {
        let machines = self.machines.take();
        for (_, machine) in machines {
            if let Some((host, task)) = machine.process {
                if let Some(task) = task {
                    task.abort();
                }
                host.kill();
            }
        }
    }
}

/// A node's name in the event log: `c` for a client, `r` for a router or `n` for a storage node, and its number.
/// No node has the id 0; it is shown as `g0`, the control plane's Raft group.
pub fn node_name(id: NodeId) -> String {
    if id >= FIRST_CLIENT {
        format!("c{}", id - FIRST_CLIENT)
    } else if id >= FIRST_ROUTER {
        format!("r{}", id - FIRST_ROUTER)
    } else if id == 0 {
        format!("g{CONTROL_PLANE_GROUP}")
    } else {
        format!("n{id}")
    }
}
