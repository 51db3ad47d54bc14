//! A clock drifts for a while, within the maximum clock skew.

use std::rc::Rc;

use super::record_fault;
use crate::message::NodeId;
use crate::runtime;
use crate::world::{World, node_name};

/// Interval between clock adjustments.
const STEP_US: i64 = 50_000;

/// Makes a node's clock gain `ppm` microseconds per second, in small jumps.
pub(super) async fn drift(world: &Rc<World>, node: NodeId, ppm: i64, lasts_us: i64) {
    let Some(clock) = world.clock(node) else {
        return;
    };
    record_fault(
        world,
        "clock-drifts",
        &format!("{} {ppm} ppm", node_name(node)),
    );
    for _ in 0..lasts_us / STEP_US {
        runtime::sleep_us(STEP_US).await;
        clock.jump(STEP_US * ppm / 1_000_000);
    }
    record_fault(world, "clock-steady", &node_name(node));
}
