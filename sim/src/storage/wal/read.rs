//! Recovers a replica from its write-ahead log.

use std::collections::BTreeMap;
use std::rc::Rc;

use noraft::{ClusterConfig, Log, LogEntries, LogEntry, LogIndex, LogPosition, Term};

use super::{Record, Records, drop_commands_after};
use crate::disk::Piece;
use crate::machine::{Entry, EntryPayload, StateMachine};
use crate::message::NodeId;

/// A replica's recovered state.
#[derive(Debug)]
pub struct Recovered {
    pub term: u64,
    /// The vote in that term.
    pub vote: Option<NodeId>,
    /// The log after the snapshot.
    pub log: Log,
    /// The payloads of the log's entries, by index.
    pub commands: BTreeMap<u64, EntryPayload>,
    /// The state at the snapshot.
    pub machine: Rc<StateMachine>,
    /// Whether the file ended in an incomplete record.
    pub torn: bool,
}

/// Replays a file. `None` if it has no snapshot or is inconsistent. Only a planted bug sets `ignores_checksums`.
pub fn recover(file: &[Piece<Records>], ignores_checksums: bool) -> Option<Recovered> {
    let mut recovery = Recovery::default();
    for piece in file {
        match piece {
            Piece::Intact(records) => {
                for record in &records.0 {
                    recovery.replay(record)?;
                }
            }
            Piece::Bytes(bytes) => {
                let mut bytes = bytes.as_slice();
                while let Some(payload) = next_record(&mut bytes, ignores_checksums) {
                    recovery.replay(&Record::read(payload)?)?;
                }
                if !bytes.is_empty() {
                    recovery.torn = true;
                    break;
                }
            }
        }
    }
    recovery.finish()
}

/// The state recovered so far.
#[derive(Debug, Default)]
struct Recovery {
    term: u64,
    vote: Option<NodeId>,
    torn: bool,
    recovered: Option<Recovered>,
}

impl Recovery {
    fn replay(&mut self, record: &Record) -> Option<()> {
        match record {
            Record::Term(term) => {
                self.term = term.get();
                self.vote = None;
            }
            Record::Vote(vote) => {
                self.vote = vote.and_then(|node| NodeId::try_from(node.get()).ok());
            }
            Record::Append(entries, commands) => {
                let recovered = self.recovered.as_mut()?;
                drop_commands_after(&mut recovered.commands, entries.prev_position().index.get());
                recovered.commands.extend(commands.iter().cloned());
                return recovered.log.append_suffix(entries).then_some(());
            }
            Record::Snapshot(at, config, machine) => {
                self.recovered = Some(Recovered {
                    term: 0,
                    vote: None,
                    log: Log::new(config.clone(), LogEntries::new(*at)),
                    commands: BTreeMap::new(),
                    machine: Rc::clone(machine),
                    torn: false,
                });
            }
        }
        Some(())
    }

    fn finish(self) -> Option<Recovered> {
        Some(Recovered { term: self.term, vote: self.vote, torn: self.torn, ..self.recovered? })
    }
}

impl Record {
    /// Decodes a record. `None` if the bytes are invalid.
    fn read(mut payload: &[u8]) -> Option<Self> {
        let payload = &mut payload;
        Some(match payload.split_off_first()? {
            b'T' => Self::Term(Term::new(take_number(payload)?)),
            b'V' => {
                let node = take_number(payload)?;
                Self::Vote((node > 0).then(|| noraft::NodeId::new(node)))
            }
            b'A' => {
                let prev_position = take_position(payload)?;
                let mut index = prev_position.index.get();
                let (mut entries, mut commands) = (LogEntries::new(prev_position), Vec::new());
                while let Some(kind) = payload.split_off_first() {
                    index += 1;
                    entries.push(match kind {
                        b't' => LogEntry::Term(Term::new(take_number(payload)?)),
                        b'c' => LogEntry::ClusterConfig(take_voters(payload)?),
                        _ => {
                            // An empty or undecodable payload is a no-op.
                            let entry = Entry::from_bytes(take_bytes(payload)?);
                            commands.push((index, entry.map(Rc::new)));
                            LogEntry::Command
                        }
                    });
                }
                Self::Append(entries, commands)
            }
            b'S' => {
                let at = take_position(payload)?;
                let config = take_voters(payload)?;
                let machine = StateMachine::from_bytes(take_bytes(payload)?)?;
                Self::Snapshot(at, config, Rc::new(machine))
            }
            _ => return None,
        })
    }
}

/// Takes the next record's payload off the front of `file`. `None` if it is incomplete or its checksum is wrong.
fn next_record<'f>(file: &mut &'f [u8], ignores_checksums: bool) -> Option<&'f [u8]> {
    let (length, rest) = file.split_first_chunk::<4>()?;
    let (checksum, rest) = rest.split_first_chunk::<4>()?;
    let length = usize::try_from(u32::from_le_bytes(*length)).ok()?;
    let (payload, rest) = rest.split_at_checked(length)?;
    // Even with the planted bug, a zeroed payload (kind 0) is checked.
    let skips_checksum = ignores_checksums && payload.first().is_some_and(|kind| *kind != 0);
    if !skips_checksum && crc32fast::hash(payload) != u32::from_le_bytes(*checksum) {
        return None;
    }
    *file = rest;
    Some(payload)
}

fn take_number(payload: &mut &[u8]) -> Option<u64> {
    let (number, rest) = payload.split_first_chunk::<8>()?;
    *payload = rest;
    Some(u64::from_le_bytes(*number))
}

fn take_bytes<'p>(payload: &mut &'p [u8]) -> Option<&'p [u8]> {
    let length = usize::try_from(take_number(payload)?).ok()?;
    let (bytes, rest) = payload.split_at_checked(length)?;
    *payload = rest;
    Some(bytes)
}

fn take_position(payload: &mut &[u8]) -> Option<LogPosition> {
    let term = Term::new(take_number(payload)?);
    let index = LogIndex::new(take_number(payload)?);
    Some(LogPosition { term, index })
}

fn take_voters(payload: &mut &[u8]) -> Option<ClusterConfig> {
    let mut config = ClusterConfig::new();
    for _ in 0..take_number(payload)? {
        let voter = noraft::NodeId::new(take_number(payload)?);
        config.voters.insert(voter);
    }
    Some(config)
}
