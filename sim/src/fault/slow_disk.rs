//! A disk is slow for a while.

use std::rc::Rc;

use super::active::Effect;
use super::record_fault;
use crate::message::NodeId;
use crate::runtime;
use crate::world::{World, node_name};

pub(super) async fn slow(world: &Rc<World>, node: NodeId, factor: i64, lasts_us: i64) {
    let Some(disk) = world.disk(node) else { return };
    let (min, max) = world.plan.profile.sync_us;
    record_fault(
        world,
        "slow-disk",
        &format!("{} {factor} times", node_name(node)),
    );
    let set_factor = |factor: i64| disk.set_sync_us((min * factor, max * factor));
    set_factor(world.faults.begin_with(Effect::SlowDisk(node), factor));
    runtime::sleep_us(lasts_us).await;
    let remaining = world.faults.end_with(Effect::SlowDisk(node), factor);
    set_factor(remaining.unwrap_or(1));
    if remaining.is_none() {
        record_fault(world, "fast-disk", &node_name(node));
    }
}
