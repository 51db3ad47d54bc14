//! A disk acknowledges syncs without making the data durable; then its node loses power.
//!
//! The node detects the loss when it restarts, as it would a dirty write cache. Its earlier votes and acknowledgements
//! may be lost, so it does not vote in a group until a leader has brought it up to date.

use std::rc::Rc;

use super::active::Effect;
use super::{FaultKind, Schedule, crash, record_fault};
use crate::message::NodeId;
use crate::runtime;
use crate::world::{World, node_name};

pub(super) static LYING_DISK: FaultKind = FaultKind {
    name: "lying-disk",
    schedule: Some(Schedule {
        mean_interval_us: |profile| profile.rates.lying_disk_us,
        lasts_us_max: 3_000_000,
        draw: |draws| LYING_DISK.with(draws.unreliable_node, 0),
    }),
    describe: |it| format!("the disk of node {} acknowledges syncs without writing", it.target),
    inject: |world, it, lasts_us| Box::pin(drop_synced_writes(world, it.node(), lasts_us)),
};

/// How long a node is down, in microseconds.
const DOWN_US: i64 = 400_000;

async fn drop_synced_writes(world: &Rc<World>, node: NodeId, lasts_us: i64) {
    let Some(disk) = world.disk(node) else { return };
    record_fault(world, "lying-disk", &node_name(node));
    world.faults.begin(Effect::LyingDisk(node));
    disk.set_lying(true);
    runtime::sleep_us(lasts_us).await;
    crash::crash(world, node, DOWN_US).await;
    if world.faults.end(Effect::LyingDisk(node)) {
        disk.set_lying(false);
        record_fault(world, "honest-disk", &node_name(node));
    }
}
