//! The replicated state machines and their commands.

use std::rc::Rc;

use serde::{Deserialize, Serialize};

use crate::bugs::PlantedBug;
use crate::control::{Control, ControlCommand};
use crate::message::Outcome;
use crate::partition::{Partition, PartitionCommand};

/// A command of a group's log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Command {
    /// For a partition.
    Partition(PartitionCommand),
    /// For the control plane.
    Control(ControlCommand),
}

/// An entry of a group's log.
#[derive(Debug, Serialize, Deserialize)]
pub struct Entry {
    /// When the leader proposed it, by the leader's clock.
    pub at_us: i64,
    pub command: Rc<Command>,
}

/// The payload of a Raft entry, shared between replicas. `None` is a no-op, used as a read barrier.
pub type EntryPayload = Option<Rc<Entry>>;

impl Entry {
    /// The entry as bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        // Serializing to memory cannot fail.
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Decodes an entry. `None` if the bytes are invalid.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice(bytes).ok()
    }
}

/// The state of a group.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum StateMachine {
    Partition(Box<Partition>),
    /// The control plane.
    Control(Box<Control>),
}

/// The result of applying a command.
#[derive(Debug)]
pub struct Applied {
    /// The response to the proposer.
    pub outcome: Outcome,
    /// The partitions created by a split.
    pub children: Vec<Partition>,
}

impl From<Outcome> for Applied {
    fn from(outcome: Outcome) -> Self {
        Self { outcome, children: Vec::new() }
    }
}

impl StateMachine {
    /// Applies a command deterministically, so that all replicas reach the same state.
    pub fn apply(&mut self, entry: &Entry, bug: Option<PlantedBug>) -> Applied {
        match (self, &*entry.command) {
            (Self::Partition(partition), Command::Partition(command)) => {
                let applied = partition.apply(entry.at_us, command, bug);
                // A planted bug must be caught by the checker, not by a panic.
                if bug.is_none() {
                    partition.assert_invariants();
                }
                applied
            }
            (Self::Control(control), Command::Control(command)) => control.apply(entry.at_us, command, bug).into(),
            _ => {
                debug_assert!(false, "a command reached the wrong kind of group: {entry:?}");
                Outcome::Moved.into()
            }
        }
    }

    /// The highest timestamp in the state.
    pub fn timestamp_us(&self) -> i64 {
        match self {
            Self::Partition(partition) => partition.timestamp_us,
            Self::Control(control) => control.timestamp_us,
        }
    }

    /// The state as bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        // Serializing to memory cannot fail.
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Decodes a state. `None` if the bytes are invalid.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice(bytes).ok()
    }
}

#[cfg(test)]
mod tests {
    use lookback_protocol::wire::Request;
    use lookback_traffic::{Profile, Step, Traffic};

    use super::*;
    use crate::partition::WriteRequest;

    fn write(step: Step) -> Option<WriteRequest> {
        let Step::Call(call) = step else { return None };
        match call.request {
            Request::PutItem(input) => Some(WriteRequest::Put(*input)),
            Request::UpdateItem(input) => Some(WriteRequest::Update(*input)),
            Request::DeleteItem(input) => Some(WriteRequest::Delete(*input)),
            _ => None,
        }
    }

    #[test]
    fn entries_round_trip_and_truncated_ones_are_rejected() {
        for seed in 1..=8 {
            let traffic = Traffic::new(seed, &Profile::drawn(seed), "sim");
            let writes = traffic.client(0).filter_map(write).take(40);
            let entries = writes.map(|write| Entry {
                at_us: 7,
                command: Rc::new(Command::Partition(PartitionCommand::Write(Box::new(write)))),
            });
            for entry in entries {
                let bytes = entry.to_bytes();
                let read = Entry::from_bytes(&bytes).unwrap();
                assert_eq!(format!("{read:?}"), format!("{entry:?}"));
                let truncated_length = bytes.len() - 1;
                assert!(Entry::from_bytes(&bytes[..truncated_length]).is_none());
            }
        }
    }
}
