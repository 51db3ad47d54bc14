//! A storage node's handlers for RPCs from routers and the control plane.

use std::rc::Rc;

use super::{Storage, early_evaluation_bugs};
use crate::bugs::PlantedBug;
use crate::machine::{Command, StateMachine};
use crate::message::{Answer, CONTROL_PLANE_GROUP, GroupId, Rpc};
use crate::partition::PartitionCommand;
use crate::runtime;

/// Handles an RPC. The `plan.plants(PlantedBug::..)` checks switch on planted bugs, which test the checker.
pub(super) async fn handle(storage: Rc<Storage>, rpc: Rpc) -> Answer {
    match rpc {
        Rpc::Client(_) => Answer::NoGroup,
        Rpc::Propose(group, command) => {
            let command = early_evaluation_bugs::command_to_propose(&storage, group, command);
            let command = match command {
                Ok(command) => command,
                Err(answer) => return answer,
            };
            let answer = storage.propose(group, command).await;
            storage.commit_wait(group, answer).await
        }
        Rpc::Read(group, read, is_consistent_read) => {
            let plan = &storage.host.world.plan;
            if is_consistent_read
                && !plan.plants(PlantedBug::StaleStrongRead)
                && let Err(refusal) = storage.read_barrier(group).await
            {
                return refusal;
            }
            let respects_locks = is_consistent_read && !plan.plants(PlantedBug::ReadThroughALock);
            let rejects_if_closed_or_split = !plan.plants(PlantedBug::OldMapServes);
            let outcome =
                storage.inspect_partition(group, |it| it.read(&read, respects_locks, rejects_if_closed_or_split));
            match outcome {
                Some(outcome) => storage.commit_wait(group, Answer::Applied(outcome)).await,
                None => Answer::NoGroup,
            }
        }
        Rpc::Control(read) => {
            if let Err(refusal) = storage.read_barrier(CONTROL_PLANE_GROUP).await {
                return refusal;
            }
            let outcome = storage.inspect(CONTROL_PLANE_GROUP, |replica| match &replica.machine {
                StateMachine::Control(control) => Some(control.read(&read)),
                StateMachine::Partition(_) => None,
            });
            match outcome.flatten() {
                Some(outcome) => Answer::Applied(outcome),
                None => Answer::NoGroup,
            }
        }
        Rpc::CreateGroup(group, machine) => {
            let machine = Rc::unwrap_or_clone(machine);
            storage.create_group(group, machine).await
        }
        Rpc::DropGroup(group) => {
            storage.drop_group(group);
            Answer::Done
        }
        Rpc::Seal(group, until_us) => seal(&storage, group, until_us).await,
        Rpc::Archive(group, through_record) => storage.archive_through(group, through_record).await,
    }
}

/// Guarantees that all future records of a partition's log are later than `until_us`. First waits until the leader's
/// own clock has passed that time.
async fn seal(storage: &Rc<Storage>, group: GroupId, until_us: i64) -> Answer {
    let clock = &storage.host.clock;
    let latest_hybrid_us = if storage.host.world.uses_hybrid_clocks() { clock.latest_hybrid_us() } else { i64::MIN };
    if latest_hybrid_us < until_us {
        runtime::Sleep::until(clock.true_us_of(until_us)).await;
    }
    let command = PartitionCommand::Seal(until_us);
    storage.propose(group, Command::Partition(command)).await
}

impl Storage {
    /// With hybrid logical clocks, delays a response until every clock has passed the group's latest timestamp.
    /// Anything caused by the response then gets a later timestamp on every node.
    async fn commit_wait(&self, group: GroupId, answer: Answer) -> Answer {
        let world = &self.host.world;
        if world.uses_hybrid_clocks() && matches!(answer, Answer::Applied(_)) {
            let timestamp_us = self.inspect(group, |replica| replica.machine.timestamp_us());
            let passed_on_all_clocks_us = timestamp_us.unwrap_or(0) + 2 * world.plan.skew_us();
            let at_us = self.host.clock.true_us_of(passed_on_all_clocks_us);
            if at_us > runtime::now_us() {
                runtime::Sleep::until(at_us).await;
            }
        }
        answer
    }
}
