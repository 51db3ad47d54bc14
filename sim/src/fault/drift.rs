//! A clock drifts for a while, within its bound.

use std::rc::Rc;

use super::record;
use crate::message::NodeId;
use crate::runtime;
use crate::world::{World, name};

/// Interval between clock adjustments.
const STEP_US: i64 = 50_000;

pub(super) async fn drift(world: &Rc<World>, node: NodeId, ppm: i64, lasts_us: i64) {
    let Some(clock) = world.clock(node) else {
        return;
    };
    record(world, "clock-drifts", &format!("{} {ppm} ppm", name(node)));
    for _ in 0..lasts_us / STEP_US {
        runtime::sleep_us(STEP_US).await;
        clock.jump(STEP_US * ppm / 1_000_000);
    }
    record(world, "clock-steady", &name(node));
}
