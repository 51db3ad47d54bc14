//! Correlated failures: a rack loses power, the control plane restarts, a node crashes repeatedly.

use std::rc::Rc;

use futures::future::join_all;

use super::{crash, record_fault};
use crate::message::NodeId;
use crate::runtime;
use crate::world::World;

const RACKS: u32 = 3;

/// All storage nodes of a rack lose their power, and come back one after the other.
pub(super) async fn rack(world: &Rc<World>, rack: u32, lasts_us: i64) {
    let nodes = world.storage_nodes().into_iter();
    let nodes: Vec<NodeId> = nodes.filter(|node| node % RACKS == rack % RACKS).collect();
    record_fault(world, "rack-outage", &format!("rack {}", rack % RACKS));
    crash_all(world, nodes, lasts_us).await;
}

/// All nodes of the control plane lose their power.
pub(super) async fn control_plane(world: &Rc<World>, lasts_us: i64) {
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
pub(super) async fn crash_loop(world: &Rc<World>, node: NodeId, times: u32, lasts_us: i64) {
    // Downtime and uptime alternate, and are equally long.
    let phase_us = lasts_us / i64::from(2 * times.max(1));
    for _ in 0..times {
        crash::crash(world, node, phase_us).await;
        runtime::sleep_us(phase_us).await;
    }
}
