//! A node crashes and starts again.

use std::rc::Rc;

use super::active::Effect;
use super::record_fault;
use crate::message::{GroupId, NodeId};
use crate::runtime;
use crate::world::{World, node_name};

/// Keeps a node down for this long, even if it is down already.
pub(super) async fn crash(world: &Rc<World>, node: NodeId, lasts_us: i64) {
    // An edited or shrunk plan can name a node that does not exist.
    if world.disk(node).is_none() {
        return;
    }
    world.faults.begin(Effect::Down(node));
    if world.is_running(node) {
        power_off(world, node);
    }
    runtime::sleep_us(lasts_us).await;
    if world.faults.end(Effect::Down(node)) {
        world.start(node);
        record_fault(world, "restarted", &node_name(node));
    }
}

fn power_off(world: &World, node: NodeId) {
    record_fault(world, "crashed", &node_name(node));
    let groups = world.groups().into_iter();
    if groups
        .map(|it| world.leader_of(it))
        .any(|it| it == Some(node))
    {
        world.coverage.leader_lost();
    }
    world.crash(node);
}

/// Crashes the leader of the existing Raft group that `selector` picks.
pub(super) async fn leader_loss(world: &Rc<World>, selector: GroupId, lasts_us: i64) {
    let groups = world.groups();
    let count = u64::try_from(groups.len()).unwrap_or(1).max(1);
    let group = groups.get(usize::try_from(selector % count).unwrap_or(0));
    let leader = group.and_then(|group| world.leader_of(*group));
    if let Some(leader) = leader {
        crash(world, leader, lasts_us).await;
    }
}
