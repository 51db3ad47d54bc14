//! Injects two planted bugs, in which a write's condition or update is evaluated before the Raft log has ordered the
//! write.

use std::rc::Rc;

use super::Storage;
use crate::bugs::PlantedBug;
use crate::machine::Command;
use crate::message::{Answer, GroupId, Outcome};
use crate::partition::{PartitionCommand, WriteRequest, evaluate_early};

/// The command to propose to a partition's Raft group. It is unchanged unless one of these bugs is enabled.
///
/// # Errors
/// The early evaluation failed; this is the response for the client.
pub(super) fn command_to_propose(
    storage: &Storage,
    group: GroupId,
    command: Rc<Command>,
) -> Result<Rc<Command>, Answer> {
    let plan = &storage.host.world.plan;
    let Command::Partition(PartitionCommand::Write(write)) = &*command else {
        return Ok(command);
    };
    let is_bug_enabled = match **write {
        WriteRequest::Update(_) => plan.plants(PlantedBug::UpdateBeforeTheLog),
        _ => plan.plants(PlantedBug::ConditionBeforeTheLog),
    };
    if !is_bug_enabled || storage.inspect(group, |replica| replica.is_leader()) != Some(true) {
        return Ok(command);
    }
    let evaluated = storage.inspect_partition(group, |partition| evaluate_early(partition, write));
    match evaluated.flatten() {
        Some(Ok(write)) => {
            let command = PartitionCommand::Write(Box::new(write));
            Ok(Rc::new(Command::Partition(command)))
        }
        Some(Err(error)) => {
            let rejection = Outcome::Response(Err(error).into());
            Err(Answer::Applied(rejection))
        }
        None => Ok(command),
    }
}
