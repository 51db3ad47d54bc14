//! A node's incoming and outgoing messages are slow for a while.

use std::rc::Rc;

use super::active::Effect;
use super::{FaultKind, Schedule, record_fault};
use crate::message::NodeId;
use crate::runtime;
use crate::world::{World, node_name};

const FACTOR_MIN: i64 = 5;
const FACTOR_MAX: i64 = 60;

/// The amount is the factor.
pub(super) static DELAY: FaultKind = FaultKind {
    name: "delay",
    schedule: Some(Schedule {
        mean_interval_us: |profile| profile.rates.delay_us,
        lasts_us_max: 4_000_000,
        draw: |draws| DELAY.with(draws.node(), draws.rng.between(FACTOR_MIN, FACTOR_MAX)),
    }),
    describe: |it| format!("messages of node {} take {} times as long", it.target, it.amount),
    inject: |world, it, lasts_us| Box::pin(delay(world, it.node(), it.amount, lasts_us)),
};

async fn delay(world: &Rc<World>, node: NodeId, factor: i64, lasts_us: i64) {
    record_fault(world, "slow-links", &format!("{} {factor} times", node_name(node)));
    let set_factor = |factor| {
        world.network.change(|it| {
            it.slow.insert(node, factor);
        });
    };
    set_factor(world.faults.begin_with(Effect::SlowLinks(node), factor));
    runtime::sleep_us(lasts_us).await;
    let remaining = world.faults.end_with(Effect::SlowLinks(node), factor);
    set_factor(remaining.unwrap_or(1));
    if remaining.is_none() {
        record_fault(world, "fast-links", &node_name(node));
    }
}
