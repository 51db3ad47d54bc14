//! A node is partitioned from the network, in one direction or both.

use std::rc::Rc;

use super::active::Effect;
use super::{FaultKind, Schedule, record_fault};
use crate::message::NodeId;
use crate::runtime;
use crate::world::{World, node_name};

/// The node's messages to others are lost.
pub(super) const OUTGOING: i64 = 1;
/// The messages of others to the node are lost.
pub(super) const INCOMING: i64 = 2;
const BOTH: i64 = OUTGOING | INCOMING;

/// The amount is the directions.
pub(super) static CUT: FaultKind = FaultKind {
    name: "cut",
    schedule: Some(Schedule {
        mean_interval_us: |profile| profile.rates.cut_us,
        lasts_us_max: 4_000_000,
        draw: |draws| {
            let directions = draws.rng.pick(&[OUTGOING, INCOMING, BOTH, BOTH]);
            CUT.with(draws.node(), directions.copied().unwrap_or(BOTH))
        },
    }),
    describe: |it| match it.amount {
        OUTGOING => format!("messages from node {} are lost", it.target),
        INCOMING => format!("messages to node {} are lost", it.target),
        _ => format!("node {} is cut off", it.target),
    },
    inject: |world, it, lasts_us| Box::pin(isolate_node(world, it.node(), it.amount, lasts_us)),
};

async fn isolate_node(world: &Rc<World>, node: NodeId, directions: i64, lasts_us: i64) {
    let (outgoing, incoming) = (directions & OUTGOING != 0, directions & INCOMING != 0);
    let description = match (outgoing, incoming) {
        (true, false) => "sends nothing",
        (false, true) => "hears nothing",
        _ => "sends and hears nothing",
    };
    record_fault(world, "cut-off", &format!("{} {description}", node_name(node)));
    let others = world.storage_nodes().into_iter().chain(world.routers());
    let others = others.filter(|other| *other != node);
    let outgoing = others.clone().filter(|_| outgoing).map(|other| (node, other));
    let incoming = others.filter(|_| incoming).map(|other| (other, node));
    let links: Vec<_> = outgoing.chain(incoming).collect();
    world.faults.begin(Effect::CutOff(node));
    for &(from, to) in &links {
        world.faults.begin(Effect::FailedLink(from, to));
    }
    world.network.change(|it| it.failed.extend(links.iter().copied()));
    runtime::sleep_us(lasts_us).await;
    for (from, to) in links {
        if world.faults.end(Effect::FailedLink(from, to)) {
            world.network.change(|it| {
                it.failed.remove(&(from, to));
            });
        }
    }
    if world.faults.end(Effect::CutOff(node)) {
        record_fault(world, "joined", &node_name(node));
    }
}
