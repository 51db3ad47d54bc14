//! [`Fault`], the form in which plans hold a fault, and in which a store gets it.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::network_partition::{INCOMING, OUTGOING};
use super::{
    Injection, Moment, NO_TARGET, clock_jump, crash, delay, drift, during_operation, full_disk, lying_disk,
    network_partition, objects, outage, slow_disk, torn_uploads,
};
use crate::message::{GroupId, NodeId};

/// One fault. Later releases may add kinds.
#[non_exhaustive]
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

impl Fault {
    pub(super) fn holding(fault: Injection) -> Self {
        let (name, node, amount) = (fault.kind.name, fault.node(), fault.amount);
        match name {
            "crash" => Self::Crash(node),
            "leader-loss" => Self::LeaderLoss(fault.target),
            "cut" => Self::Cut(node, amount & OUTGOING != 0, amount & INCOMING != 0),
            "objects" => Self::Objects(fault.count()),
            "clock-jump" => Self::ClockJump(node, amount),
            "drift" => Self::Drift(node, amount),
            "delay" => Self::Delay(node, amount),
            "full-disk" => Self::FullDisk(node),
            "lying-disk" => Self::LyingDisk(node),
            "torn-uploads" => Self::TornUploads(fault.count()),
            "rack-outage" => Self::RackOutage(node),
            "control-outage" => Self::ControlOutage,
            "storm" => Self::Storm(node, fault.count()),
            "loss-at" => Self::LossAt(Moment::of(fault), fault.target),
            "slow-disk" => Self::SlowDisk(node, amount),
            _ => unreachable!("the kind {name} has no variant"),
        }
    }

    pub(super) fn injection(&self) -> Injection {
        match *self {
            Self::Crash(node) => crash::CRASH.with(node, 0),
            Self::LeaderLoss(selector) => crash::LEADER_LOSS.with(selector, 0),
            Self::Cut(node, outgoing, incoming) => {
                let directions = i64::from(outgoing) * OUTGOING + i64::from(incoming) * INCOMING;
                network_partition::CUT.with(node, directions)
            }
            Self::SlowDisk(node, factor) => slow_disk::SLOW_DISK.with(node, factor),
            Self::Objects(per_mille) => objects::OBJECTS.with(NO_TARGET, per_mille),
            Self::ClockJump(node, by_us) => clock_jump::CLOCK_JUMP.with(node, by_us),
            Self::Drift(node, ppm) => drift::DRIFT.with(node, ppm),
            Self::Delay(node, factor) => delay::DELAY.with(node, factor),
            Self::FullDisk(node) => full_disk::FULL_DISK.with(node, 0),
            Self::LyingDisk(node) => lying_disk::LYING_DISK.with(node, 0),
            Self::TornUploads(per_mille) => torn_uploads::TORN_UPLOADS.with(NO_TARGET, per_mille),
            Self::RackOutage(rack) => outage::RACK_OUTAGE.with(rack, 0),
            Self::ControlOutage => outage::CONTROL_OUTAGE.with(NO_TARGET, 0),
            Self::Storm(node, times) => outage::STORM.with(node, times),
            Self::LossAt(moment, selector) => during_operation::LOSS_AT.with(selector, moment as u8),
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let injection = self.injection();
        f.write_str(&(injection.kind.describe)(injection))
    }
}
