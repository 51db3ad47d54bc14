//! Fault injection. Faults are scheduled from the seed before the run, so that shrinking can remove them one by one.
//!
//! A new kind needs a module here, a variant of [`Fault`] and a rate in the profile. Faults overlap, so a kind that undoes
//! its effect registers it in [`ActiveFaults`].

mod active;
mod clock_jump;
mod crash;
mod delay;
mod drift;
mod during_operation;
mod full_disk;
mod lying_disk;
mod network_partition;
mod objects;
mod outage;
mod slow_disk;
#[cfg(test)]
mod tests;
mod torn_uploads;

use std::fmt;
use std::rc::Rc;

pub use active::ActiveFaults;
pub use during_operation::Moment;
use serde::{Deserialize, Serialize};

use crate::message::{CONTROL_PLANE_GROUP, GroupId, NodeId};
use crate::plan::Profile;
use crate::rng::{SeededRng, Stream};
use crate::world::World;

/// A fault with its start time and duration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScheduledFault {
    /// When, in microseconds since the run began.
    pub at_us: i64,
    /// How long it lasts, in microseconds.
    pub lasts_us: i64,
    /// The fault to inject.
    pub fault: Fault,
}

/// A fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    /// A node crashes, and starts again.
    Crash(NodeId),
    /// A Raft group's leader crashes and restarts. The number selects among the groups that exist at that time.
    LeaderLoss(GroupId),
    /// A node is partitioned from the network. The flags say whether it loses outgoing and incoming messages.
    Cut(NodeId, bool, bool),
    /// A node's disk syncs are slower by this factor.
    SlowDisk(NodeId, i64),
    /// Object store calls fail at this rate per mille.
    Objects(u32),
    /// A node's clock jumps permanently by this many microseconds, up to the maximum clock skew.
    ClockJump(NodeId, i64),
    /// A node's clock drifts by this many microseconds a second, up to the maximum clock skew.
    Drift(NodeId, i64),
    /// Messages from and to a node are slower by this factor.
    Delay(NodeId, i64),
    /// A node's disk is full.
    FullDisk(NodeId),
    /// A node's disk acknowledges syncs without making the data durable; then the node crashes.
    LyingDisk(NodeId),
    /// Uploads to the object store are truncated at this rate per mille.
    TornUploads(u32),
    /// All storage nodes of a rack crash at once.
    RackOutage(u32),
    /// All nodes of the control plane crash at once.
    ControlOutage,
    /// A node crashes this many times in a row.
    Storm(NodeId, u32),
    /// A group's leader crashes during an operation. 0 is the control plane; any other number selects a group.
    LossAt(Moment, GroupId),
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let percent = |per_mille: &u32| f64::from(*per_mille) / 10.0;
        let ms = |us: &i64| *us as f64 / 1e3;
        match self {
            Self::Crash(node) => write!(f, "node {node} crashes"),
            Self::LeaderLoss(_) => write!(f, "the leader of a group crashes"),
            Self::Cut(node, true, false) => write!(f, "messages from node {node} are lost"),
            Self::Cut(node, false, true) => write!(f, "messages to node {node} are lost"),
            Self::Cut(node, ..) => write!(f, "node {node} is cut off"),
            Self::SlowDisk(node, times) => {
                write!(f, "the disk of node {node} is {times} times as slow")
            }
            Self::Objects(per_mille) => {
                write!(
                    f,
                    "{} % of calls to the object store fail",
                    percent(per_mille)
                )
            }
            Self::ClockJump(node, amount_us) => {
                write!(f, "the clock of node {node} jumps by {} ms", ms(amount_us))
            }
            Self::Drift(node, amount_us) => {
                write!(
                    f,
                    "the clock of node {node} gains {} ms a second",
                    ms(amount_us)
                )
            }
            Self::Delay(node, times) => {
                write!(f, "messages of node {node} take {times} times as long")
            }
            Self::FullDisk(node) => write!(f, "the disk of node {node} is full"),
            Self::LyingDisk(node) => {
                write!(
                    f,
                    "the disk of node {node} acknowledges syncs without writing"
                )
            }
            Self::TornUploads(per_mille) => {
                write!(f, "{} % of uploads arrive in part", percent(per_mille))
            }
            Self::RackOutage(rack) => write!(f, "all storage nodes of rack {rack} crash"),
            Self::ControlOutage => write!(f, "all nodes of the control plane crash"),
            Self::Storm(node, times) => write!(f, "node {node} crashes {times} times in a row"),
            Self::LossAt(moment, group) => {
                let who = if *group == CONTROL_PLANE_GROUP {
                    "the control plane"
                } else {
                    "a group"
                };
                let when = match moment {
                    Moment::Split => "a partition is split",
                    Moment::Build => "a backup or an export is built",
                    Moment::Restore => "a table is restored",
                };
                write!(f, "the leader of {who} crashes while {when}")
            }
        }
    }
}

/// The fault-free time at the start, during which the tables are created.
const FAULT_FREE_START_US: i64 = 2_000_000;

/// Generates the faults of a run from its seed, in the order of time.
pub fn schedule(seed: u64, profile: &Profile) -> Vec<ScheduledFault> {
    let rng = SeededRng::new(seed, Stream::Faults);
    let rates = &profile.rates;
    let nodes = i64::from(profile.nodes);
    let node = || NodeId::try_from(rng.between(1, nodes)).unwrap_or(1);
    // Only one disk loses synced data, so every group keeps two reliable replicas.
    let lying_disk_node = node();
    let mut planned = Vec::new();
    let mut add_faults =
        |mean_interval_us: Option<i64>, duration_us_max: i64, fault: &dyn Fn() -> Fault| {
            let Some(mean_interval_us) = mean_interval_us else {
                return;
            };
            let mut at_us = FAULT_FREE_START_US + rng.between(0, 2 * mean_interval_us);
            while at_us < profile.load_us {
                planned.push(ScheduledFault {
                    at_us,
                    lasts_us: rng.between(50_000, duration_us_max),
                    fault: fault(),
                });
                at_us += rng.between(1, 2 * mean_interval_us);
            }
        };
    add_faults(rates.crash_us, 2_500_000, &|| {
        // 15 % of the crashes hit a router. The node ids of routers start at 100.
        if rng.chance(150) {
            let routers = i64::from(profile.routers);
            let router = NodeId::try_from(rng.between(0, routers - 1)).unwrap_or(0);
            Fault::Crash(100 + router)
        } else {
            Fault::Crash(node())
        }
    });
    add_faults(rates.leader_loss_us, 2_000_000, &|| {
        let selector = u64::try_from(rng.between(0, 1_000)).unwrap_or(0);
        Fault::LeaderLoss(selector)
    });
    add_faults(rates.cut_us, 4_000_000, &|| match rng.between(0, 3) {
        0 => Fault::Cut(node(), true, false),
        1 => Fault::Cut(node(), false, true),
        _ => Fault::Cut(node(), true, true),
    });
    add_faults(rates.slow_disk_us, 4_000_000, &|| {
        Fault::SlowDisk(node(), rng.between(5, 60))
    });
    add_faults(rates.objects_us, 5_000_000, &|| {
        Fault::Objects(u32::try_from(rng.between(50, 700)).unwrap_or(50))
    });
    let skew_us = profile.skew_us;
    add_faults(rates.clock_jump_us, 50_000, &|| {
        Fault::ClockJump(node(), rng.between(-2 * skew_us, 2 * skew_us))
    });
    add_faults(rates.drift_us, 5_000_000, &|| {
        Fault::Drift(node(), rng.between(-300_000, 300_000))
    });
    add_faults(rates.delay_us, 4_000_000, &|| {
        Fault::Delay(node(), rng.between(5, 60))
    });
    add_faults(rates.full_disk_us, 3_000_000, &|| Fault::FullDisk(node()));
    add_faults(rates.lying_disk_us, 3_000_000, &|| {
        Fault::LyingDisk(lying_disk_node)
    });
    add_faults(rates.torn_uploads_us, 5_000_000, &|| {
        Fault::TornUploads(u32::try_from(rng.between(50, 500)).unwrap_or(50))
    });
    add_faults(rates.outage_us, 2_000_000, &|| match rng.between(0, 3) {
        0 => Fault::ControlOutage,
        1 => Fault::Storm(node(), 4),
        _ => Fault::RackOutage(u32::try_from(rng.between(0, 2)).unwrap_or(0)),
    });
    add_faults(rates.moment_us, 1_500_000, &|| {
        let moment = rng.pick(&Moment::ALL).copied().unwrap_or(Moment::Build);
        let selector = u64::try_from(rng.between(0, 1_000)).unwrap_or(0);
        // 40 % of these crashes hit the leader of the control plane, which is group 0.
        Fault::LossAt(moment, if selector < 400 { 0 } else { selector })
    });
    planned.sort_by_key(|planned| planned.at_us);
    planned
}

/// Injects a fault, and removes its effect after its duration unless another fault still causes it. A clock keeps the offset that
/// a jump or a drift gave it.
pub async fn inject(world: Rc<World>, planned: ScheduledFault) {
    let lasts_us = planned.lasts_us;
    match planned.fault {
        Fault::Crash(node) => crash::crash(&world, node, lasts_us).await,
        Fault::LeaderLoss(group) => crash::leader_loss(&world, group, lasts_us).await,
        Fault::Cut(node, outgoing, incoming) => {
            network_partition::isolate_node(&world, node, (outgoing, incoming), lasts_us).await
        }
        Fault::SlowDisk(node, factor) => slow_disk::slow(&world, node, factor, lasts_us).await,
        Fault::ClockJump(node, by_us) => clock_jump::jump(&world, node, by_us),
        Fault::Objects(per_mille) => objects::fail(&world, per_mille, lasts_us).await,
        Fault::Drift(node, ppm) => drift::drift(&world, node, ppm, lasts_us).await,
        Fault::Delay(node, factor) => delay::delay(&world, node, factor, lasts_us).await,
        Fault::FullDisk(node) => full_disk::fill(&world, node, lasts_us).await,
        Fault::LyingDisk(node) => lying_disk::drop_synced_writes(&world, node, lasts_us).await,
        Fault::TornUploads(per_mille) => {
            torn_uploads::truncate_uploads(&world, per_mille, lasts_us).await
        }
        Fault::RackOutage(rack) => outage::rack(&world, rack, lasts_us).await,
        Fault::ControlOutage => outage::control_plane(&world, lasts_us).await,
        Fault::Storm(node, times) => outage::crash_loop(&world, node, times, lasts_us).await,
        Fault::LossAt(moment, selector) => {
            during_operation::crash_leader_during(&world, moment, selector, lasts_us).await
        }
    }
}

/// Records a fault in the event log and the history.
fn record_fault(world: &World, kind: &str, note: &str) {
    world.log.event("fault", kind, format_args!("{note}"));
    world.recorder.fault(kind, note.to_owned());
}
