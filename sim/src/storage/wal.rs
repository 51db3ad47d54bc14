//! A replica's write-ahead log: Raft's durable state as checksummed records.
//!
//! ```text
//! record  = length (4 bytes) checksum (4 bytes) payload
//! payload = 'T' term | 'V' vote | 'A' previous position, entries | 'S' position, voters, state
//! ```
//!
//! Recovery stops at the first incomplete record, because a crash only damages the end. The simulated disk keeps
//! records as values, and encodes them to bytes only when a crash cuts a write short: see [`crate::disk`].

mod read;

use std::collections::BTreeMap;
use std::rc::Rc;

use noraft::{ClusterConfig, LogEntries, LogEntry, LogPosition, Term};

pub use read::{Recovered, recover};

use crate::disk::Encode;
use crate::machine::{EntryPayload, StateMachine};

/// The records of one disk write.
#[derive(Debug, Default)]
pub struct Records(Vec<Record>);

/// One change of Raft's durable state.
#[derive(Debug)]
enum Record {
    /// The current term.
    Term(Term),
    /// The vote in the current term.
    Vote(Option<noraft::NodeId>),
    /// Log entries, and their payloads in the order of their indexes.
    Append(LogEntries, Vec<(u64, EntryPayload)>),
    /// The state and the voters at a position.
    Snapshot(LogPosition, ClusterConfig, Rc<StateMachine>),
}

/// Removes the payloads whose index is above `last`. Usually there are none.
pub fn drop_commands_after(commands: &mut BTreeMap<u64, EntryPayload>, last: u64) {
    while let Some(entry) = commands.last_entry().filter(|it| *it.key() > last) {
        entry.remove();
    }
}

impl Records {
    /// Most writes have one record, and the disk keeps each for long.
    fn push(&mut self, record: Record) {
        self.0.reserve_exact(1);
        self.0.push(record);
    }

    /// Adds a record of the current term.
    pub fn term(&mut self, term: Term) {
        self.push(Record::Term(term));
    }

    /// Adds a record of the vote in the current term.
    pub fn vote(&mut self, vote: Option<noraft::NodeId>) {
        self.push(Record::Vote(vote));
    }

    /// Adds a record of log entries. On replay, they replace everything after `entries.prev_position()`.
    pub fn append(&mut self, entries: LogEntries, commands: &BTreeMap<u64, EntryPayload>) {
        let first = entries.prev_position().index.get() + 1;
        let commands = commands.range(first..);
        let commands = commands.map(|(index, command)| (*index, command.clone()));
        let commands = commands.collect();
        self.push(Record::Append(entries, commands));
    }

    /// Adds a snapshot of the state at a log position, which supersedes all earlier entries.
    pub fn snapshot(&mut self, at: LogPosition, config: ClusterConfig, machine: StateMachine) {
        self.push(Record::Snapshot(at, config, Rc::new(machine)));
    }
}

impl Encode for Records {
    fn write_to(&self, out: &mut Vec<u8>) {
        for record in &self.0 {
            let payload = record.payload();
            let length = u32::try_from(payload.len()).unwrap_or(u32::MAX);
            out.extend_from_slice(&length.to_le_bytes());
            out.extend_from_slice(&crc32fast::hash(&payload).to_le_bytes());
            out.extend_from_slice(&payload);
        }
    }
}

impl Record {
    fn payload(&self) -> Vec<u8> {
        let mut payload = Vec::new();
        let out = &mut payload;
        match self {
            Self::Term(term) => {
                out.push(b'T');
                write_number(out, term.get());
            }
            Self::Vote(vote) => {
                out.push(b'V');
                write_number(out, vote.map_or(0, noraft::NodeId::get));
            }
            Self::Append(entries, commands) => {
                out.push(b'A');
                write_position(out, entries.prev_position());
                for (position, entry) in entries.iter_with_positions() {
                    let found = commands.binary_search_by_key(&position.index.get(), |it| it.0);
                    let command = found.ok().and_then(|it| commands.get(it)).map(|it| &it.1);
                    write_entry(out, &entry, command);
                }
            }
            Self::Snapshot(at, config, machine) => {
                out.push(b'S');
                write_position(out, *at);
                write_voters(out, config);
                write_bytes(out, &machine.to_bytes());
            }
        }
        payload
    }
}

fn write_entry(out: &mut Vec<u8>, entry: &LogEntry, command: Option<&EntryPayload>) {
    match entry {
        LogEntry::Term(term) => {
            out.push(b't');
            write_number(out, term.get());
        }
        LogEntry::ClusterConfig(config) => {
            out.push(b'c');
            write_voters(out, config);
        }
        LogEntry::Command => {
            out.push(b'x');
            let command = command.and_then(Option::as_ref);
            write_bytes(out, &command.map_or_else(Vec::new, |entry| entry.to_bytes()));
        }
    }
}

fn write_number(out: &mut Vec<u8>, number: u64) {
    out.extend_from_slice(&number.to_le_bytes());
}

fn write_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    write_number(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

fn write_position(out: &mut Vec<u8>, position: LogPosition) {
    write_number(out, position.term.get());
    write_number(out, position.index.get());
}

fn write_voters(out: &mut Vec<u8>, config: &ClusterConfig) {
    write_number(out, config.voters.len() as u64);
    for voter in &config.voters {
        write_number(out, voter.get());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::Control;
    use crate::disk::Piece;
    use crate::machine::{Command, Entry};
    use crate::partition::PartitionCommand;

    /// A file of two writes: a snapshot, a term and a vote; then two log entries.
    fn file() -> [Records; 2] {
        let mut config = ClusterConfig::new();
        config.voters.insert(noraft::NodeId::new(1));
        let state = StateMachine::Control(Box::new(Control::new(vec![1, 2, 3], 2)));
        let mut first_write = Records::default();
        first_write.snapshot(LogPosition::ZERO, config, state);
        first_write.term(Term::new(3));
        first_write.vote(Some(noraft::NodeId::new(1)));
        let entries = [LogEntry::Term(Term::new(3)), LogEntry::Command];
        let entries = LogEntries::from_iter(LogPosition::ZERO, entries);
        let mut second_write = Records::default();
        second_write.append(entries, &BTreeMap::from([(2, sample_payload())]));
        [first_write, second_write]
    }

    fn sample_payload() -> EntryPayload {
        let command = Command::Partition(PartitionCommand::Seal(17));
        Some(Rc::new(Entry { at_us: 5, command: Rc::new(command) }))
    }

    fn bytes_of(records: &[Records]) -> Vec<u8> {
        let mut bytes = Vec::new();
        for records in records {
            records.write_to(&mut bytes);
        }
        bytes
    }

    fn intact_pieces(records: [Records; 2]) -> Vec<Piece<Records>> {
        let records = records.into_iter().map(Rc::new);
        records.map(Piece::Intact).collect()
    }

    fn read(bytes: &[u8]) -> Option<Recovered> {
        recover(&[Piece::Bytes(bytes.to_vec())], false)
    }

    #[test]
    fn what_was_written_is_read_back() {
        let recovered = read(&bytes_of(&file())).unwrap();
        assert_eq!((recovered.term, recovered.vote), (3, Some(1)));
        assert!(matches!(*recovered.machine, StateMachine::Control(_)));
        assert_eq!(recovered.log.last_position().index.get(), 2);
        let text = |command: &EntryPayload| format!("{command:?}");
        assert_eq!(recovered.commands.get(&2).map(text), Some(text(&sample_payload())));
    }

    #[test]
    fn encoded_and_unencoded_records_recover_the_same_state() {
        let expected = format!("{:?}", recover(&intact_pieces(file()), false).unwrap());
        let bytes = bytes_of(&file());
        assert_eq!(format!("{:?}", read(&bytes).unwrap()), expected);
        let [first_write, second_write] = file();
        let second_write = Piece::Bytes(bytes_of(&[second_write]));
        let mixed = [Piece::Intact(Rc::new(first_write)), second_write];
        assert_eq!(format!("{:?}", recover(&mixed, false).unwrap()), expected);
    }

    #[test]
    fn a_torn_tail_is_discarded() {
        let whole = bytes_of(&file());
        for length in 0..whole.len() {
            let recovered = read(&whole[..length]);
            // The entries are all in the last record, so any truncation loses them.
            let last = recovered.map_or(0, |it| it.log.last_position().index.get());
            assert_eq!(last, 0, "cut after {length} bytes");
        }
    }

    #[test]
    fn without_checksums_a_zeroed_command_becomes_a_no_op() {
        let mut bytes = bytes_of(&file());
        let length = bytes.len();
        bytes[length - 20..].fill(0);
        let file = [Piece::Bytes(bytes)];
        assert!(recover(&file, false).unwrap().torn);
        let recovered = recover(&file, true).unwrap();
        assert_eq!(recovered.log.last_position().index.get(), 2);
        assert!(matches!(recovered.commands.get(&2), Some(None)));
    }

    #[test]
    fn later_entries_replace_those_with_the_same_index() {
        let mut pieces = intact_pieces(file());
        let mut records = Records::default();
        let entries = [LogEntry::Term(Term::new(4))];
        let entries = LogEntries::from_iter(LogPosition::ZERO, entries);
        records.append(entries, &BTreeMap::new());
        pieces.push(Piece::Intact(Rc::new(records)));
        let recovered = recover(&pieces, false).unwrap();
        assert_eq!(recovered.log.last_position().index.get(), 1);
        assert!(recovered.commands.is_empty());
    }
}
