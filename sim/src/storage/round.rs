//! A storage node's main loop. Each round feeds input to Raft, syncs the disk, sends messages and applies commands.

use std::future::poll_fn;
use std::rc::Rc;
use std::task::Poll;

use futures::channel::oneshot;

use super::{AWAKE_US, ELECTION_TIMEOUT_RANGE_US, HEARTBEAT_US, Replica, Storage};
use crate::bugs::PlantedBug;
use crate::message::{Answer, Body, CONTROL_PLANE_GROUP, GroupId, RaftMessage};
use crate::runtime::{self, Alarm};
use crate::sometimes::Sometimes;

impl Storage {
    /// Runs the loop. Never returns.
    pub async fn run(self: Rc<Self>) {
        let mut groups = Vec::new();
        loop {
            self.wait_for_work().await;
            let mut replies = self.process_input(&mut groups);
            if self.write_to_disk(&groups) && !self.host.world.plan.plants(PlantedBug::NoSync) {
                self.disk.sync(&self.host.world.disk_rng).await;
            }
            self.send_messages(&groups);
            self.apply(&groups);
            self.finish_round(&groups);
            for reply in replies.drain(..) {
                let _receiver_gone = reply.send(Answer::Done);
            }
        }
    }

    /// Waits for a message, a proposal, a timer, or work left over from the last round.
    async fn wait_for_work(&self) {
        let mut alarm = Alarm::default();
        poll_fn(|context| {
            *self.waker.borrow_mut() = Some(context.waker().clone());
            let has_input = !self.inbox.borrow().is_empty()
                || !self.proposals.borrow().is_empty()
                || !self.new_groups.borrow().is_empty()
                || !self.dirty_groups.borrow().is_empty();
            if has_input {
                return Poll::Ready(());
            }
            alarm.poll_until(self.alarms.borrow().earliest_us(), context)
        })
        .await;
    }

    /// Feeds the pending input to Raft. Sets `groups` to the affected groups, in order. Returns the response channels
    /// of the requests to create a group, which are used at the end of the round.
    fn process_input(&self, groups: &mut Vec<GroupId>) -> Vec<oneshot::Sender<Answer>> {
        let now_us = runtime::now_us();
        let mut replies = Vec::new();
        for (group, machine, reply) in self.new_groups.take() {
            self.add_group(group, machine);
            replies.push(reply);
        }
        groups.clear();
        groups.append(&mut self.dirty_groups.borrow_mut());
        let due_groups = self.alarms.borrow_mut().take_due(now_us);
        groups.extend(due_groups.iter().copied());
        let mut replicas = self.replicas.borrow_mut();
        for message in self.inbox.borrow_mut().drain(..) {
            if let Some(replica) = replicas.get_mut(&message.group()) {
                groups.push(replica.group);
                let abstains = replica.may_have_lost_data && is_vote_request(&message);
                if !abstains && !is_disruptive_vote_request(replica, &message, now_us) {
                    replica.receive(&message, now_us);
                }
                if keeps_group_awake(&message) {
                    replica.awake_until_us = now_us + AWAKE_US;
                }
            }
        }
        for (group, command, reply) in self.proposals.borrow_mut().drain(..) {
            if let Some(replica) = replicas.get_mut(&group) {
                groups.push(group);
                replica.awake_until_us = now_us + AWAKE_US;
                replica.propose(command, reply);
            }
        }
        groups.sort_unstable();
        groups.dedup();
        for group in &*groups {
            let Some(replica) = replicas.get_mut(group) else {
                continue;
            };
            // `i64::MAX` marks a timer that has fired and is not set again yet.
            if due_groups.contains(group) && replica.alarm_us <= now_us {
                replica.alarm_us = i64::MAX;
            }
            if due_groups.contains(group) && replica.alarm_us == i64::MAX && !replica.may_have_lost_data {
                replica.raft.handle_election_timeout();
            }
            if std::mem::take(&mut replica.raft.actions_mut().set_election_timeout) {
                replica.alarm_us =
                    now_us + if replica.is_leader() { HEARTBEAT_US } else { self.random_election_timeout_us() };
            }
        }
        replies
    }

    /// Writes the state that must be durable before messages are sent. Returns whether anything was written.
    fn write_to_disk(&self, groups: &[GroupId]) -> bool {
        let mut wrote = false;
        let mut replicas = self.replicas.borrow_mut();
        for group in groups {
            let Some(replica) = replicas.get_mut(group) else {
                continue;
            };
            if replica.needs_rewrite || replica.needs_compaction() {
                let records = replica.checkpoint();
                self.disk.replace(&replica.file, records);
                wrote = true;
            } else if let Some(records) = replica.take_unsaved_records() {
                self.disk.append(&replica.file, records);
                wrote = true;
            }
        }
        wrote
    }

    /// Sends the groups' pending Raft messages.
    fn send_messages(&self, groups: &[GroupId]) {
        let mut replicas = self.replicas.borrow_mut();
        for group in groups {
            let Some(replica) = replicas.get_mut(group) else {
                continue;
            };
            let is_leader = replica.is_leader();
            replica.send_outbound(|to, message| self.host.send(to, Body::Raft(message)));
            if is_leader {
                self.host.world.record_leader(self.host.id, replica);
            }
        }
    }

    /// Applies the committed entries, and starts the work that follows from them: splits, jobs, archiving and TTL
    /// expiry.
    fn apply(self: &Rc<Self>, groups: &[GroupId]) {
        let world = &self.host.world;
        let mut children = Vec::new();
        let mut may_have_jobs = false;
        {
            let mut replicas = self.replicas.borrow_mut();
            for group in groups {
                let Some(replica) = replicas.get_mut(group) else {
                    continue;
                };
                for point in replica.coverage_points.drain(..) {
                    world.coverage.count(point);
                }
                let applied_before = replica.applied;
                for applied in replica.apply(world.plan.bug) {
                    children.extend(applied.children);
                }
                may_have_jobs |=
                    replica.group == CONTROL_PLANE_GROUP && replica.applied > applied_before && replica.is_leader();
            }
        }
        for child in children {
            self.add_child(child);
        }
        if may_have_jobs {
            crate::jobs::start_pending(self);
        }
        self.archive_soon(groups);
        self.spawn_expiry_tasks(groups);
    }

    /// Lets replicas that have recovered from data loss vote again, updates the timers, and puts idle groups to sleep.
    fn finish_round(&self, groups: &[GroupId]) {
        let now_us = runtime::now_us();
        let mut replicas = self.replicas.borrow_mut();
        for group in groups {
            let Some(replica) = replicas.get_mut(group) else {
                continue;
            };
            if replica.has_caught_up_after_data_loss() {
                replica.may_have_lost_data = false;
                self.disk.mark_repaired(&replica.file);
                self.host.world.coverage.count(Sometimes::TrustedAgain);
            }
            if replica.is_busy() {
                self.dirty_groups.borrow_mut().push(*group);
            }
            if replica.is_idle() {
                // A leader sends one more heartbeat, from which its followers learn the commit index.
                let linger_us = if replica.is_leader() { HEARTBEAT_US } else { 0 };
                replica.awake_until_us = replica.awake_until_us.min(now_us + linger_us);
            }
            self.update_timer(replica);
        }
    }
}

/// Whether to ignore a vote request because a message from the current leader arrived recently.
fn is_disruptive_vote_request(replica: &Replica, message: &RaftMessage, now_us: i64) -> bool {
    is_vote_request(message)
        && !replica.is_leader()
        && now_us < replica.leader_contact_us.saturating_add(ELECTION_TIMEOUT_RANGE_US.0 / 2)
}

fn is_vote_request(message: &RaftMessage) -> bool {
    matches!(message, RaftMessage::Protocol { message: noraft::Message::RequestVoteCall { .. }, .. })
}

/// Whether a message keeps a group awake. Heartbeats and responses do not.
fn keeps_group_awake(message: &RaftMessage) -> bool {
    match message {
        RaftMessage::Snapshot { .. } => true,
        RaftMessage::Protocol { message, .. } => match message {
            noraft::Message::AppendEntriesCall { entries, .. } => !entries.is_empty(),
            noraft::Message::RequestVoteCall { .. } => true,
            _ => false,
        },
    }
}
