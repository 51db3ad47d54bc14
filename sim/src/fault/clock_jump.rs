//! A node's clock jumps forward or back.

use std::rc::Rc;

use super::{FaultKind, LASTS_US_MIN, Schedule, ms, record_fault};
use crate::message::NodeId;
use crate::world::{World, node_name};

/// The amount is the jump in microseconds.
pub(super) static CLOCK_JUMP: FaultKind = FaultKind {
    name: "clock-jump",
    schedule: Some(Schedule {
        mean_interval_us: |profile| profile.rates.clock_jump_us,
        lasts_us_max: LASTS_US_MIN,
        draw: |draws| {
            // From one end of the permitted skew to the other.
            let by_us_max = 2 * draws.profile.skew_us;
            CLOCK_JUMP.with(draws.node(), draws.rng.between(-by_us_max, by_us_max))
        },
    }),
    describe: |it| format!("the clock of node {} jumps by {} ms", it.target, ms(it.amount)),
    inject: |world, it, _| Box::pin(async move { jump(world, it.node(), it.amount) }),
};

fn jump(world: &Rc<World>, node: NodeId, by_us: i64) {
    if let Some(clock) = world.clock(node) {
        record_fault(world, "clock-jump", &format!("{} {by_us} us", node_name(node)));
        clock.jump(by_us);
    }
}
