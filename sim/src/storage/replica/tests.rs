use noraft::{LogEntry, Message};

use super::*;
use crate::control::Control;

/// Node 1 after a restart: it led term 4, and its disk lost synced data.
fn replica_after_data_loss() -> Replica {
    let machine = StateMachine::Control(Box::new(Control::new(vec![1, 2, 3], 1)));
    let recovered = Recovered {
        term: 4,
        vote: Some(1),
        log: Log::new(config(&[1, 2, 3]), LogEntries::new(position(4, 9))),
        commands: BTreeMap::new(),
        machine: Rc::new(machine),
        torn: false,
    };
    let mut replica = Replica::recovered(7, 1, recovered);
    replica.may_have_lost_data = true;
    replica
}

fn position(term: u64, index: u64) -> LogPosition {
    LogPosition { term: Term::new(term), index: LogIndex::new(index) }
}

/// The first AppendEntries message of the leader of term 5, whose entry follows `prev_position`.
fn append_entries(prev_position: LogPosition) -> RaftMessage {
    let entries = LogEntries::from_iter(prev_position, [LogEntry::Term(Term::new(5))]);
    RaftMessage::Protocol {
        group: 7,
        message: Message::AppendEntriesCall {
            from: raft_id(2),
            term: Term::new(5),
            commit_index: entries.last_position().index,
            entries,
        },
        entries: Vec::new(),
    }
}

#[test]
fn replica_that_lost_data_is_not_trusted_on_its_recovered_log_alone() {
    assert!(!replica_after_data_loss().has_caught_up_after_data_loss());
}

#[test]
fn replica_behind_its_leader_stays_untrusted() {
    let mut replica = replica_after_data_loss();
    replica.receive(&append_entries(position(4, 12)), 1);
    assert!(!replica.has_caught_up_after_data_loss());
}

#[test]
fn a_leader_that_brings_a_replica_up_to_date_makes_it_trusted() {
    let mut replica = replica_after_data_loss();
    replica.receive(&append_entries(position(4, 9)), 1);
    assert!(replica.has_caught_up_after_data_loss());
}
