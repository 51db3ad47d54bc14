//! A node crashes and starts again.

use std::rc::Rc;

use super::active::Effect;
use super::{Draws, FaultKind, Injection, Schedule, record_fault};
use crate::message::{GroupId, NodeId};
use crate::runtime;
use crate::world::{FIRST_ROUTER, World, node_name};

/// The share of crashes that hit a router and not a storage node.
const ROUTER_PER_MILLE: u32 = 150;

pub(super) static CRASH: FaultKind = FaultKind {
    name: "crash",
    schedule: Some(Schedule {
        mean_interval_us: |profile| profile.rates.crash_us,
        lasts_us_max: 2_500_000,
        draw: draw_crash,
    }),
    describe: |it| format!("node {} crashes", it.target),
    inject: |world, it, lasts_us| Box::pin(crash(world, it.node(), lasts_us)),
};

pub(super) static LEADER_LOSS: FaultKind = FaultKind {
    name: "leader-loss",
    schedule: Some(Schedule {
        mean_interval_us: |profile| profile.rates.leader_loss_us,
        lasts_us_max: 2_000_000,
        draw: |draws| LEADER_LOSS.with(draws.group_selector(), 0),
    }),
    describe: |_| "the leader of a group crashes".to_owned(),
    inject: |world, it, lasts_us| Box::pin(leader_loss(world, it.target, lasts_us)),
};

fn draw_crash(draws: &Draws<'_>) -> Injection {
    if !draws.rng.chance(ROUTER_PER_MILLE) {
        return CRASH.with(draws.node(), 0);
    }
    let router = draws.rng.between(0, i64::from(draws.profile.routers) - 1);
    CRASH.with(FIRST_ROUTER + NodeId::try_from(router).unwrap_or(0), 0)
}

/// Keeps a node down for this long, even if it is down already.
pub(super) async fn crash(world: &Rc<World>, node: NodeId, lasts_us: i64) {
    // An edited or shrunk plan can name a node that does not exist.
    if world.disk(node).is_none() {
        return;
    }
    world.faults.begin(Effect::Down(node));
    if world.is_running(node) {
        power_off(world, node);
    }
    runtime::sleep_us(lasts_us).await;
    if world.faults.end(Effect::Down(node)) {
        world.start(node);
        record_fault(world, "restarted", &node_name(node));
    }
}

fn power_off(world: &World, node: NodeId) {
    record_fault(world, "crashed", &node_name(node));
    let groups = world.groups().into_iter();
    if groups.map(|it| world.leader_of(it)).any(|it| it == Some(node)) {
        world.coverage.leader_lost();
    }
    world.crash(node);
}

/// Crashes the leader of the existing Raft group that `selector` picks.
pub(super) async fn leader_loss(world: &Rc<World>, selector: GroupId, lasts_us: i64) {
    let groups = world.groups();
    let count = u64::try_from(groups.len()).unwrap_or(1).max(1);
    let group = groups.get(usize::try_from(selector % count).unwrap_or(0));
    let leader = group.and_then(|group| world.leader_of(*group));
    if let Some(leader) = leader {
        crash(world, leader, lasts_us).await;
    }
}
