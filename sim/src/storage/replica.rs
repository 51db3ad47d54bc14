//! One replica of a Raft group: the Raft library's state, the commands of its log, and the state that they were applied
//! to.

use std::collections::BTreeMap;
use std::rc::Rc;

use futures::channel::oneshot;
use noraft::{ClusterConfig, Log, LogEntries, LogIndex, LogPosition, Node, Term};

use super::wal::{Records, Recovered, drop_commands_after};
use crate::bugs::PlantedBug;
use crate::machine::{Applied, EntryPayload, StateMachine};
use crate::message::{Answer, GroupId, NodeId, Outcome, RaftMessage};
use crate::sometimes::Sometimes;

/// The log is compacted into a snapshot after this many applied entries.
const ENTRIES_KEPT_MAX: u64 = 400;

/// One replica of a group.
#[derive(Debug)]
pub struct Replica {
    pub group: GroupId,
    /// The name of its write-ahead log.
    pub file: String,
    /// The Raft library's state.
    pub raft: Node,
    /// The payloads of the log's entries, by index.
    pub commands: BTreeMap<u64, EntryPayload>,
    /// The replicated state machine.
    pub machine: StateMachine,
    /// The index of the last entry that was applied.
    pub applied: u64,
    /// The proposers that wait for an entry, by index: the entry's term and their response channels.
    waiting_proposers: BTreeMap<u64, (u64, Vec<oneshot::Sender<Answer>>)>,
    /// The last entry that was proposed but not sent yet.
    unsent: Option<LogPosition>,
    /// The time of the next election timeout or heartbeat, on the simulation's unskewed clock.
    pub alarm_us: i64,
    /// The time of the last message from a leader, on the simulation's unskewed clock.
    pub leader_contact_us: i64,
    /// The time at which the replica goes to sleep unless it gets more work.
    pub awake_until_us: i64,
    /// Whether the replica's whole write-ahead log file must be rewritten.
    pub needs_rewrite: bool,
    /// Whether the disk may have lost synced data. If so, the replica does not vote until
    /// a leader has brought it up to date.
    pub may_have_lost_data: bool,
    /// The last log position that a leader has sent since the node started.
    leader_last_position: Option<LogPosition>,
    /// The rare situations reached since the last round of the node's main loop, for coverage counts.
    pub coverage_points: Vec<Sometimes>,
}

impl Replica {
    /// A replica of a group that begins with this state.
    pub fn new(group: GroupId, node: NodeId, voters: &[NodeId], machine: StateMachine) -> Self {
        let recovered = Recovered {
            term: 0,
            vote: None,
            log: Log::new(config(voters), LogEntries::new(LogPosition::ZERO)),
            commands: BTreeMap::new(),
            machine: Rc::new(machine),
            torn: false,
        };
        let mut replica = Self::recovered(group, node, recovered);
        replica.needs_rewrite = true;
        replica
    }

    /// A replica recovered from disk.
    pub fn recovered(group: GroupId, node: NodeId, recovered: Recovered) -> Self {
        let raft = Node::restart(raft_id(node), Term::new(recovered.term), recovered.vote.map(raft_id), recovered.log);
        Self {
            group,
            file: Self::file_name(group),
            applied: raft.log().snapshot_position().index.get(),
            raft,
            commands: recovered.commands,
            machine: Rc::unwrap_or_clone(recovered.machine),
            waiting_proposers: BTreeMap::new(),
            unsent: None,
            alarm_us: i64::MAX,
            leader_contact_us: i64::MIN,
            awake_until_us: 0,
            needs_rewrite: false,
            may_have_lost_data: false,
            leader_last_position: None,
            coverage_points: Vec::new(),
        }
    }

    /// Whether this replica leads its group.
    pub fn is_leader(&self) -> bool {
        self.raft.role().is_leader()
    }

    /// The probable leader: the node that this replica voted for.
    pub fn leader(&self) -> Option<NodeId> {
        let voted = self.raft.voted_for()?;
        NodeId::try_from(voted.get()).ok()
    }

    /// The name of the write-ahead log file of a group's replica.
    pub fn file_name(group: GroupId) -> String {
        format!("group-{group}")
    }

    /// Appends a payload to the leader's log, and responds when it is applied. A no-op reuses an unsent entry if there
    /// is one, because that entry too is replicated after this call.
    pub fn propose(&mut self, payload: EntryPayload, reply: oneshot::Sender<Answer>) {
        let reused_position = self.unsent.filter(|_| payload.is_none());
        let position = reused_position.unwrap_or_else(|| self.raft.propose_command());
        if position == LogPosition::INVALID {
            let _receiver_gone = reply.send(Answer::NotLeader(self.leader()));
            return;
        }
        let index = position.index.get();
        if reused_position.is_none() {
            self.commands.insert(index, payload);
            self.unsent = Some(position);
        }
        let proposers = self.waiting_proposers.entry(index);
        let (_, replies) = proposers.or_insert_with(|| (position.term.get(), Vec::new()));
        replies.push(reply);
    }

    /// Handles a message from another replica.
    pub fn receive(&mut self, message: &RaftMessage, now_us: i64) {
        match message {
            RaftMessage::Protocol { message, entries, .. } => {
                if let noraft::Message::AppendEntriesCall { entries: sent, .. } = message {
                    self.store_payloads(message.term(), sent, entries);
                    self.leader_contact_us = now_us;
                    if message.term() >= self.raft.current_term() {
                        self.leader_last_position = Some(sent.last_position());
                    }
                }
                // The Raft library's only error is an invalid state that an operator would have to repair. It is
                // ignored: this replica stays unchanged and the others continue.
                let _conflict = self.raft.handle_message(message);
                self.drop_truncated_commands();
            }
            RaftMessage::Snapshot { term, position, voters, machine, .. } => {
                if Term::new(*term) == self.raft.current_term() && position.index.get() > self.applied {
                    self.install_snapshot(*position, voters, machine);
                    self.leader_contact_us = now_us;
                }
            }
        }
    }

    /// Stores the payloads of entries that the library may accept. If the log has a conflicting entry, the library
    /// either replaces the log from there or rejects the whole message.
    fn store_payloads(&mut self, term: Term, sent: &LogEntries, commands: &[(u64, EntryPayload)]) {
        if term < self.raft.current_term() {
            return;
        }
        let log = self.raft.log().entries();
        if !log.contains(sent.prev_position()) {
            return;
        }
        let first = sent.prev_position().index.get() + 1;
        let replaces_entries = (first..=sent.last_position().index.get()).any(|index| {
            let (index, local_term) = (LogIndex::new(index), log.get_term(LogIndex::new(index)));
            local_term.is_some() && local_term != sent.get_term(index)
        });
        if replaces_entries {
            self.coverage_points.push(Sometimes::EntriesReplaced);
        }
        for (index, command) in commands {
            let sent_term = sent.get_term(LogIndex::new(*index));
            let local_term = log.get_term(LogIndex::new(*index));
            if sent_term.is_some() && local_term != sent_term {
                self.commands.insert(*index, command.clone());
            }
        }
    }

    /// Drops the payloads of truncated entries. After a loss of leadership, waiting proposers get an unknown outcome.
    fn drop_truncated_commands(&mut self) {
        let last = self.raft.log().last_position().index.get();
        drop_commands_after(&mut self.commands, last);
        if !self.is_leader() && !self.waiting_proposers.is_empty() {
            let abandoned_proposals = std::mem::take(&mut self.waiting_proposers).into_values();
            for reply in abandoned_proposals.flat_map(|(_, replies)| replies) {
                let _receiver_gone = reply.send(Answer::Unknown);
            }
        }
    }

    /// Replaces the state with a snapshot from the leader.
    fn install_snapshot(&mut self, position: LogPosition, voters: &[NodeId], machine: &StateMachine) {
        if !self.raft.handle_snapshot_installed(position, config(voters)) {
            return;
        }
        self.coverage_points.push(Sometimes::SnapshotInstalled);
        self.machine = machine.clone();
        self.applied = position.index.get();
        self.commands = self.commands.split_off(&(self.applied + 1));
        self.needs_rewrite = true;
    }

    /// Whether there is anything to write, send or apply.
    pub fn is_busy(&self) -> bool {
        self.needs_rewrite || !self.raft.actions().is_empty() || self.applied < self.raft.commit_index().get()
    }

    /// Whether this replica may have lost data and a leader has brought it up to date: it has the last entry that a
    /// leader has sent since the node started, and an entry of the current term is committed. Its own recovered log is
    /// no proof, because it may have led that term itself.
    pub fn has_caught_up_after_data_loss(&self) -> bool {
        let log = self.raft.log().entries();
        let has_leaders_entries =
            self.leader_last_position.is_some_and(|leader_last_position| log.contains(leader_last_position));
        let term = log.get_term(self.raft.commit_index());
        self.may_have_lost_data && has_leaders_entries && term == Some(self.raft.current_term())
    }

    /// Whether the replica is idle: the whole log is committed and, for a leader, replicated to all followers.
    pub fn is_idle(&self) -> bool {
        let last = self.raft.log().last_position().index;
        let is_caught_up = |peer| self.raft.follower_match_index(peer) == Some(last);
        let role = self.raft.role();
        self.raft.commit_index() == last
            && self.waiting_proposers.is_empty()
            && (role.is_follower() || role.is_leader() && self.raft.peers().all(is_caught_up))
    }

    /// The records that must be durable before any message is sent; `None` if there are none.
    pub fn take_unsaved_records(&mut self) -> Option<Records> {
        let mut records = Records::default();
        let actions = self.raft.actions_mut();
        let saves_term = std::mem::take(&mut actions.save_current_term);
        let saves_vote = std::mem::take(&mut actions.save_voted_for);
        let append = actions.append_log_entries.take();
        if !saves_term && !saves_vote && append.is_none() {
            return None;
        }
        if saves_term {
            records.term(self.raft.current_term());
        }
        if saves_term || saves_vote {
            records.vote(self.raft.voted_for());
        }
        if let Some(entries) = append {
            records.append(entries, &self.commands);
        }
        Some(records)
    }

    /// Compacts the log and returns the new content of the whole file: a snapshot at the last applied entry, and the
    /// log after it.
    pub fn checkpoint(&mut self) -> Records {
        self.needs_rewrite = false;
        let mut records = Records::default();
        let applied_index = LogIndex::new(self.applied);
        let applied_position = self.raft.log().get_position_and_config(applied_index);
        if let Some((position, config)) = applied_position.map(|(position, config)| (position, config.clone())) {
            records.snapshot(position, config.clone(), self.machine.clone());
            let _compacted = self.raft.handle_snapshot_installed(position, config);
            self.commands = self.commands.split_off(&(self.applied + 1));
        }
        let actions = self.raft.actions_mut();
        actions.save_current_term = false;
        actions.save_voted_for = false;
        actions.append_log_entries = None;
        records.term(self.raft.current_term());
        records.vote(self.raft.voted_for());
        let log = self.raft.log().entries();
        if !log.is_empty() {
            records.append(log.clone(), &self.commands);
        }
        records
    }

    /// Whether the log is long enough to be compacted.
    pub fn needs_compaction(&self) -> bool {
        let snapshot = self.raft.log().snapshot_position().index.get();
        self.applied.saturating_sub(snapshot) >= ENTRIES_KEPT_MAX
    }

    /// Passes the messages that are ready to `send`, each with its recipient.
    pub fn send_outbound(&mut self, mut send: impl FnMut(NodeId, Rc<RaftMessage>)) {
        self.unsent = None;
        let mut send = |peer: noraft::NodeId, message| {
            if let Ok(to) = NodeId::try_from(peer.get()) {
                send(to, message);
            }
        };
        if let Some(message) = self.raft.actions_mut().broadcast_message.take() {
            let message = self.with_payloads(message);
            for peer in self.raft.peers() {
                send(peer, Rc::clone(&message));
            }
        }
        while let Some((peer, message)) = self.raft.actions_mut().send_messages.pop_first() {
            send(peer, self.with_payloads(message));
        }
        let lagging_peers = std::mem::take(&mut self.raft.actions_mut().install_snapshots);
        for peer in lagging_peers {
            let applied_index = LogIndex::new(self.applied);
            let applied_position = self.raft.log().get_position_and_config(applied_index);
            if let Some((position, config)) = applied_position {
                let message = RaftMessage::Snapshot {
                    group: self.group,
                    term: self.raft.current_term().get(),
                    position,
                    voters: voters(config),
                    machine: Rc::new(self.machine.clone()),
                };
                send(peer, Rc::new(message));
            }
        }
    }

    /// Wraps a Raft message, and attaches the payloads of its entries.
    fn with_payloads(&self, message: noraft::Message) -> Rc<RaftMessage> {
        let mut commands = Vec::new();
        if let noraft::Message::AppendEntriesCall { entries, .. } = &message {
            let first = entries.prev_position().index.get() + 1;
            let last = entries.last_position().index.get();
            let range = self.commands.range(first..=last.max(first));
            commands.extend(range.map(|(index, command)| (*index, command.clone())));
        }
        Rc::new(RaftMessage::Protocol { group: self.group, message, entries: commands })
    }

    /// Applies the committed entries, and returns the results of the splits among them.
    pub fn apply(&mut self, bug: Option<PlantedBug>) -> Vec<Applied> {
        let mut splits = Vec::new();
        while self.applied < self.raft.commit_index().get() {
            let index = self.applied + 1;
            let entry_kind = self.raft.log().entries().get_entry(LogIndex::new(index));
            // After a log was replaced, a stale payload may remain at the index of an entry that is not a command.
            let is_command = entry_kind == Some(noraft::LogEntry::Command);
            debug_assert!(
                bug.is_some() || !is_command || self.commands.contains_key(&index),
                "committed entry {index} has no payload"
            );
            let payload = self.commands.get(&index).filter(|_| is_command);
            self.applied = index;
            let applied = match payload {
                Some(Some(entry)) => self.machine.apply(entry, bug),
                _ => Outcome::Done.into(),
            };
            if let Some((term, replies)) = self.waiting_proposers.remove(&index) {
                let applied_term = self.raft.log().entries().get_term(LogIndex::new(index));
                for reply in replies {
                    let answer = if applied_term == Some(Term::new(term)) {
                        Answer::Applied(applied.outcome.clone())
                    } else {
                        Answer::Unknown
                    };
                    let _receiver_gone = reply.send(answer);
                }
            }
            if !applied.children.is_empty() {
                splits.push(applied);
            }
        }
        splits
    }
}

/// Converts a node id for the Raft library.
pub fn raft_id(node: NodeId) -> noraft::NodeId {
    noraft::NodeId::new(u64::from(node))
}

fn config(voters: &[NodeId]) -> ClusterConfig {
    let mut config = ClusterConfig::new();
    config.voters.extend(voters.iter().map(|node| raft_id(*node)));
    config
}

fn voters(config: &ClusterConfig) -> Vec<NodeId> {
    let voters = config.voters.iter();
    voters.filter_map(|node| NodeId::try_from(node.get()).ok()).collect()
}

#[cfg(test)]
mod tests;
