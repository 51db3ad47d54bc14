//! A disk is slow for a while.

use std::rc::Rc;

use super::active::Effect;
use super::{FaultKind, Schedule, record_fault};
use crate::message::NodeId;
use crate::runtime;
use crate::world::{World, node_name};

const FACTOR_MIN: i64 = 5;
const FACTOR_MAX: i64 = 60;

/// The amount is the factor.
pub(super) static SLOW_DISK: FaultKind = FaultKind {
    name: "slow-disk",
    schedule: Some(Schedule {
        mean_interval_us: |profile| profile.rates.slow_disk_us,
        lasts_us_max: 4_000_000,
        draw: |draws| SLOW_DISK.with(draws.node(), draws.rng.between(FACTOR_MIN, FACTOR_MAX)),
    }),
    describe: |it| format!("the disk of node {} is {} times as slow", it.target, it.amount),
    inject: |world, it, lasts_us| Box::pin(slow(world, it.node(), it.amount, lasts_us)),
};

async fn slow(world: &Rc<World>, node: NodeId, factor: i64, lasts_us: i64) {
    let Some(disk) = world.disk(node) else { return };
    let (min, max) = world.plan.profile.sync_us;
    record_fault(world, "slow-disk", &format!("{} {factor} times", node_name(node)));
    let set_factor = |factor: i64| disk.set_sync_us((min * factor, max * factor));
    set_factor(world.faults.begin_with(Effect::SlowDisk(node), factor));
    runtime::sleep_us(lasts_us).await;
    let remaining = world.faults.end_with(Effect::SlowDisk(node), factor);
    set_factor(remaining.unwrap_or(1));
    if remaining.is_none() {
        record_fault(world, "fast-disk", &node_name(node));
    }
}
