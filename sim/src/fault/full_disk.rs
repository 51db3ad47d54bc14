//! A disk is full for a while: syncs block, so its node acknowledges no writes.

use std::rc::Rc;

use super::active::Effect;
use super::{FaultKind, Schedule, record_fault};
use crate::message::NodeId;
use crate::runtime;
use crate::world::{World, node_name};

pub(super) static FULL_DISK: FaultKind = FaultKind {
    name: "full-disk",
    schedule: Some(Schedule {
        mean_interval_us: |profile| profile.rates.full_disk_us,
        lasts_us_max: 3_000_000,
        draw: |draws| FULL_DISK.with(draws.node(), 0),
    }),
    describe: |it| format!("the disk of node {} is full", it.target),
    inject: |world, it, lasts_us| Box::pin(fill(world, it.node(), lasts_us)),
};

async fn fill(world: &Rc<World>, node: NodeId, lasts_us: i64) {
    let Some(disk) = world.disk(node) else { return };
    record_fault(world, "full-disk", &node_name(node));
    world.faults.begin(Effect::FullDisk(node));
    disk.set_full(true);
    runtime::sleep_us(lasts_us).await;
    if world.faults.end(Effect::FullDisk(node)) {
        disk.set_full(false);
        record_fault(world, "disk-has-room", &node_name(node));
    }
}
