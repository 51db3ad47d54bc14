//! A node is partitioned from the network, in one direction or both.

use std::rc::Rc;

use super::active::Effect;
use super::record_fault;
use crate::message::NodeId;
use crate::runtime;
use crate::world::{World, node_name};

pub(super) async fn isolate_node(
    world: &Rc<World>,
    node: NodeId,
    (outgoing, incoming): (bool, bool),
    lasts_us: i64,
) {
    let description = match (outgoing, incoming) {
        (true, false) => "sends nothing",
        (false, true) => "hears nothing",
        _ => "sends and hears nothing",
    };
    record_fault(
        world,
        "cut-off",
        &format!("{} {description}", node_name(node)),
    );
    let others = world.storage_nodes().into_iter().chain(world.routers());
    let others = others.filter(|other| *other != node);
    let outgoing = others
        .clone()
        .filter(|_| outgoing)
        .map(|other| (node, other));
    let incoming = others.filter(|_| incoming).map(|other| (other, node));
    let links: Vec<_> = outgoing.chain(incoming).collect();
    world.faults.begin(Effect::CutOff(node));
    for &(from, to) in &links {
        world.faults.begin(Effect::FailedLink(from, to));
    }
    world
        .network
        .change(|it| it.failed.extend(links.iter().copied()));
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
