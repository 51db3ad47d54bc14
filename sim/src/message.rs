//! The messages between nodes.

use std::rc::Rc;

use lookback_protocol::error::{CancellationReason, ServiceError};
use lookback_protocol::wire::{AnswerItem, Request, Response};

use crate::control::{ControlRead, TableMap};
use crate::machine::{Command, EntryPayload, StateMachine};
use crate::partition::PartitionRead;

/// A node: a storage node, a router or a client.
pub type NodeId = u32;

/// The id of a Raft group. The control plane and each partition have their own group, so the id also identifies a
/// partition.
pub type GroupId = u64;

pub const CONTROL_PLANE_GROUP: GroupId = 0;

/// A message in transit.
#[derive(Clone, Debug)]
pub struct Envelope {
    /// The sender.
    pub from: NodeId,
    /// The recipient.
    pub to: NodeId,
    /// The highest hybrid logical timestamp that the sender knew.
    pub hybrid_us: i64,
    /// The content.
    pub body: Body,
}

/// The content of a message.
#[derive(Clone, Debug)]
pub enum Body {
    /// Between the replicas of a group.
    Raft(Rc<RaftMessage>),
    /// An RPC with its id.
    Rpc(u64, Rpc),
    /// The response to the RPC with this id.
    Answer(u64, Answer),
}

impl Body {
    /// The kind of message, for the event log.
    pub fn label(&self) -> &'static str {
        match self {
            Self::Raft(raft) => match &**raft {
                RaftMessage::Protocol { .. } => "raft",
                RaftMessage::Snapshot { .. } => "snapshot",
            },
            Self::Rpc(_, rpc) => rpc.label(),
            Self::Answer(_, answer) => answer.label(),
        }
    }
}

/// A message between the replicas of a group.
#[derive(Clone, Debug)]
pub enum RaftMessage {
    /// A Raft protocol message with the payloads of its entries.
    Protocol {
        /// The Raft group.
        group: GroupId,
        /// The Raft library's message, which holds only log positions.
        message: noraft::Message,
        /// The payloads by log index.
        entries: Vec<(u64, EntryPayload)>,
    },
    /// The state of the group at a position, for a replica that has fallen behind.
    Snapshot {
        /// The Raft group.
        group: GroupId,
        /// The leader's term.
        term: u64,
        /// The last log position that the state includes.
        position: noraft::LogPosition,
        /// The voting members.
        voters: Vec<NodeId>,
        machine: Rc<StateMachine>,
    },
}

impl RaftMessage {
    /// The Raft group.
    pub fn group(&self) -> GroupId {
        match self {
            Self::Protocol { group, .. } | Self::Snapshot { group, .. } => *group,
        }
    }
}

/// A request from one node to another.
#[derive(Clone, Debug)]
pub enum Rpc {
    /// A client's request, to a router.
    Client(Rc<Request>),
    /// To the leader of a group: a command for its log.
    Propose(GroupId, Rc<Command>),
    /// A read of a partition, and whether it is strongly consistent, which requires the leader.
    Read(GroupId, Rc<PartitionRead>, bool),
    /// To the leader of the control plane: a read.
    Control(Rc<ControlRead>),
    /// Create a replica of a group with this state.
    CreateGroup(GroupId, Rc<StateMachine>),
    /// Remove the replica of a group.
    DropGroup(GroupId),
    /// To the leader of a partition: seal the log, so that all future records are later than this time.
    Seal(GroupId, i64),
    /// To the leader of a partition: archive the log up to this record.
    Archive(GroupId, u64),
}

impl Rpc {
    fn label(&self) -> &'static str {
        match self {
            Self::Client(_) => "request",
            Self::Propose(..) => "propose",
            Self::Read(..) => "read",
            Self::Control(_) => "control",
            Self::CreateGroup(..) => "make-group",
            Self::DropGroup(_) => "drop-group",
            Self::Seal(..) => "seal",
            Self::Archive(..) => "archive",
        }
    }
}

/// The response to an RPC.
#[derive(Clone, Debug)]
pub enum Answer {
    /// To a client.
    Client(Rc<Result<Response, ServiceError>>),
    /// The command was applied, with this outcome.
    Applied(Outcome),
    /// This node does not lead the group. Names the probable leader.
    NotLeader(Option<NodeId>),
    /// This node has no replica of the group.
    NoGroup,
    /// It is unknown whether the command will be applied.
    Unknown,
    /// Success without data.
    Done,
}

impl Answer {
    fn label(&self) -> &'static str {
        match self {
            Self::Client(_) => "answer",
            Self::Applied(_) => "applied",
            Self::NotLeader(_) => "not-leader",
            Self::NoGroup => "no-group",
            Self::Unknown => "lost",
            Self::Done => "done",
        }
    }
}

/// The result of a command or a read.
#[derive(Clone, Debug)]
pub enum Outcome {
    /// Success without data.
    Done,
    /// The response to a request.
    Response(Rc<Result<Response, ServiceError>>),
    /// The transaction can commit at this time or later. For a split: the time at which it happened.
    Prepared(i64),
    /// The transaction is cancelled, with a reason for each failed action.
    Cancelled(Rc<Vec<Option<CancellationReason>>>),
    /// The transaction's commit time; `None` if it was aborted.
    Decided(Option<i64>),
    /// An earlier attempt with the same token committed: its id and commit time.
    AlreadyCommitted(String, i64),
    /// An earlier attempt with the same client token is still undecided.
    InProgress,
    /// A transaction has locked one of the items.
    Locked(Lock),
    /// The keys are elsewhere: the partition was split.
    Moved,
    /// The table was deleted or does not exist.
    Gone,
    /// The partition's change log takes no more records up to the requested time (see [`Rpc::Seal`]), or none at all if
    /// the partition is closed. This is the number of its last record.
    Sealed(u64),
    /// Items with their versions: the number of the log record that last changed each.
    Items(Rc<Vec<(Option<AnswerItem>, u64)>>),
    /// Items in the order of their keys, and whether there are more.
    Page(Rc<Vec<(String, AnswerItem)>>, bool),
    /// The partitions of a table; `None` unless it exists and is active.
    Map(Option<Rc<TableMap>>),
}

/// A transaction's lock on an item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lock {
    /// The transaction's id.
    pub transaction: String,
    /// The group that decides whether it commits.
    pub decider: GroupId,
    /// The nodes of that group.
    pub replicas: Vec<NodeId>,
}
