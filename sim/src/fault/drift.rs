//! A clock drifts for a while, within the maximum clock skew.

use std::rc::Rc;

use super::{FaultKind, Schedule, ms, record_fault};
use crate::message::NodeId;
use crate::runtime;
use crate::world::{World, node_name};

const PPM_MAX: i64 = 300_000;

/// The amount is the microseconds that the clock gains in a second.
pub(super) static DRIFT: FaultKind = FaultKind {
    name: "drift",
    schedule: Some(Schedule {
        mean_interval_us: |profile| profile.rates.drift_us,
        lasts_us_max: 5_000_000,
        draw: |draws| DRIFT.with(draws.node(), draws.rng.between(-PPM_MAX, PPM_MAX)),
    }),
    describe: |it| format!("the clock of node {} gains {} ms a second", it.target, ms(it.amount)),
    inject: |world, it, lasts_us| Box::pin(drift(world, it.node(), it.amount, lasts_us)),
};

/// Interval between clock adjustments.
const STEP_US: i64 = 50_000;

/// Makes a node's clock gain `ppm` microseconds per second, in small jumps.
async fn drift(world: &Rc<World>, node: NodeId, ppm: i64, lasts_us: i64) {
    let Some(clock) = world.clock(node) else {
        return;
    };
    record_fault(world, "clock-drifts", &format!("{} {ppm} ppm", node_name(node)));
    for _ in 0..lasts_us / STEP_US {
        runtime::sleep_us(STEP_US).await;
        clock.jump(STEP_US * ppm / 1_000_000);
    }
    record_fault(world, "clock-steady", &node_name(node));
}
