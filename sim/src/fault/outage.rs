//! Correlated failures: a rack loses power, the control plane restarts, a node crashes repeatedly.

use std::rc::Rc;

use futures::future::join_all;

use super::{Draws, FaultKind, Injection, NO_TARGET, Schedule, crash, record_fault};
use crate::message::NodeId;
use crate::runtime;
use crate::world::World;

const RACKS: u32 = 3;
const CRASHES_IN_A_STORM: u32 = 4;

pub(super) static RACK_OUTAGE: FaultKind = FaultKind {
    name: "rack-outage",
    schedule: Some(Schedule {
        mean_interval_us: |profile| profile.rates.outage_us,
        lasts_us_max: 2_000_000,
        draw: draw_outage,
    }),
    describe: |it| format!("all storage nodes of rack {} crash", it.target),
    inject: |world, it, lasts_us| Box::pin(rack(world, it.node(), lasts_us)),
};

pub(super) static CONTROL_OUTAGE: FaultKind = FaultKind {
    name: "control-outage",
    schedule: None,
    describe: |_| "all nodes of the control plane crash".to_owned(),
    inject: |world, _, lasts_us| Box::pin(control_plane(world, lasts_us)),
};

/// The amount is the number of crashes.
pub(super) static STORM: FaultKind = FaultKind {
    name: "storm",
    schedule: None,
    describe: |it| format!("node {} crashes {} times in a row", it.target, it.amount),
    inject: |world, it, lasts_us| Box::pin(crash_loop(world, it.node(), it.count(), lasts_us)),
};

/// The three kinds share one rate. Half of the outages are those of a rack.
fn draw_outage(draws: &Draws<'_>) -> Injection {
    match draws.rng.between(0, 3) {
        0 => CONTROL_OUTAGE.with(NO_TARGET, 0),
        1 => STORM.with(draws.node(), CRASHES_IN_A_STORM),
        _ => RACK_OUTAGE.with(draws.rng.between(0, i64::from(RACKS) - 1).unsigned_abs(), 0),
    }
}

/// All storage nodes of a rack lose their power, and come back one after the other.
async fn rack(world: &Rc<World>, rack: u32, lasts_us: i64) {
    let nodes = world.storage_nodes().into_iter();
    let nodes: Vec<NodeId> = nodes.filter(|node| node % RACKS == rack % RACKS).collect();
    record_fault(world, "rack-outage", &format!("rack {}", rack % RACKS));
    crash_all(world, nodes, lasts_us).await;
}

/// All nodes of the control plane lose their power.
async fn control_plane(world: &Rc<World>, lasts_us: i64) {
    record_fault(world, "control-plane-outage", "");
    crash_all(world, world.control_nodes(), lasts_us).await;
}

async fn crash_all(world: &Rc<World>, nodes: Vec<NodeId>, lasts_us: i64) {
    let crashes = nodes.into_iter().zip(0..).map(|(node, index)| {
        let lasts_us = lasts_us + index * lasts_us / 4;
        crash::crash(world, node, lasts_us)
    });
    join_all(crashes).await;
}

/// Crashes a node repeatedly, each time soon after its restart.
async fn crash_loop(world: &Rc<World>, node: NodeId, times: u32, lasts_us: i64) {
    // Downtime and uptime alternate, and are equally long.
    let phase_us = lasts_us / i64::from(2 * times.max(1));
    for _ in 0..times {
        crash::crash(world, node, phase_us).await;
        runtime::sleep_us(phase_us).await;
    }
}
