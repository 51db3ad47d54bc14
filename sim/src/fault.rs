//! Fault injection. Faults are scheduled from the seed before the run, so that shrinking can remove them one by one.
//!
//! A kind of fault is a [`FaultKind`] in a module here, such as [`full_disk`], a line in [`KINDS`], and a variant of
//! [`Fault`]. Faults overlap, so a kind that undoes its effect registers it in [`ActiveFaults`].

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
mod planned;
mod slow_disk;
#[cfg(test)]
mod tests;
mod torn_uploads;

use std::rc::Rc;

pub use active::ActiveFaults;
pub use during_operation::Moment;
use futures::future::LocalBoxFuture;
pub use planned::Fault;
use serde::{Deserialize, Serialize};

use crate::message::NodeId;
use crate::plan::Profile;
use crate::rng::{SeededRng, Stream};
use crate::world::World;

/// All kinds. They draw from one random stream in this order, so a new one goes to the end, where it moves no other
/// fault.
static KINDS: &[&FaultKind] = &[
    &crash::CRASH,
    &crash::LEADER_LOSS,
    &network_partition::CUT,
    &slow_disk::SLOW_DISK,
    &objects::OBJECTS,
    &clock_jump::CLOCK_JUMP,
    &drift::DRIFT,
    &delay::DELAY,
    &full_disk::FULL_DISK,
    &lying_disk::LYING_DISK,
    &torn_uploads::TORN_UPLOADS,
    &outage::RACK_OUTAGE,
    &outage::CONTROL_OUTAGE,
    &outage::STORM,
    &during_operation::LOSS_AT,
];

/// All that the simulation knows of one kind of fault.
struct FaultKind {
    /// Its name in plans.
    name: &'static str,
    /// `None` if the schedule of another kind draws this one too.
    schedule: Option<Schedule>,
    /// What happens, for a timeline.
    describe: fn(Injection) -> String,
    /// Causes the fault, and ends it after the given number of microseconds.
    inject: fn(&Rc<World>, Injection, i64) -> LocalBoxFuture<'_, ()>,
}

/// How the faults of a kind are drawn.
struct Schedule {
    /// `None` if the profile has no such faults.
    mean_interval_us: fn(&Profile) -> Option<i64>,
    lasts_us_max: i64,
    draw: fn(&Draws<'_>) -> Injection,
}

/// One fault of any kind. Plans hold it as a [`Fault`].
#[derive(Clone, Copy)]
struct Injection {
    kind: &'static FaultKind,
    /// What it hits: a node, a rack or the selector of a group; 0 if the kind has no choice.
    target: u64,
    /// Its strength or variety, in the kind's own unit; 0 if the kind has none.
    amount: i64,
}

impl FaultKind {
    fn with(&'static self, target: impl Into<u64>, amount: impl Into<i64>) -> Injection {
        Injection { kind: self, target: target.into(), amount: amount.into() }
    }
}

impl Injection {
    /// The target as a node or a rack.
    fn node(self) -> NodeId {
        NodeId::try_from(self.target).unwrap_or(NodeId::MAX)
    }

    /// The amount as a count or a rate per mille.
    fn count(self) -> u32 {
        u32::try_from(self.amount).unwrap_or(0)
    }
}

/// The target of a kind that has no choice.
const NO_TARGET: u64 = 0;

/// What a [`Schedule`] draws from.
struct Draws<'a> {
    rng: &'a SeededRng,
    profile: &'a Profile,
    /// The only node whose disk may lose synced data, so that every group keeps two reliable replicas.
    unreliable_node: NodeId,
}

impl Draws<'_> {
    /// A storage node.
    fn node(&self) -> NodeId {
        storage_node(self.rng, self.profile)
    }

    /// A number that picks one of the groups that exist when the fault begins.
    fn group_selector(&self) -> u64 {
        u64::try_from(self.rng.between(0, GROUP_SELECTOR_MAX)).unwrap_or(0)
    }
}

const GROUP_SELECTOR_MAX: i64 = 1_000;

fn storage_node(rng: &SeededRng, profile: &Profile) -> NodeId {
    NodeId::try_from(rng.between(1, i64::from(profile.nodes))).unwrap_or(1)
}

/// A fault with its start time and duration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScheduledFault {
    /// When, in microseconds since the run began.
    #[serde(deserialize_with = "lookback_files::bounded::time_us")]
    pub at_us: i64,
    /// How long it lasts, in microseconds.
    #[serde(deserialize_with = "lookback_files::bounded::time_us")]
    pub lasts_us: i64,
    /// The fault to inject.
    pub fault: Fault,
}

/// The fault-free time at the start, during which the tables are created.
const FAULT_FREE_START_US: i64 = 2_000_000;
const LASTS_US_MIN: i64 = 50_000;

/// Generates the faults of a run from its seed, in the order of time.
pub fn schedule(seed: u64, profile: &Profile) -> Vec<ScheduledFault> {
    let rng = &SeededRng::new(seed, Stream::Faults);
    let draws = Draws { rng, profile, unreliable_node: storage_node(rng, profile) };
    let mut planned = Vec::new();
    for schedule in KINDS.iter().filter_map(|kind| kind.schedule.as_ref()) {
        let Some(mean_interval_us) = (schedule.mean_interval_us)(profile) else {
            continue;
        };
        let mut at_us = FAULT_FREE_START_US + rng.between(0, 2 * mean_interval_us);
        while at_us < profile.load_us {
            planned.push(ScheduledFault {
                at_us,
                lasts_us: rng.between(LASTS_US_MIN, schedule.lasts_us_max),
                fault: Fault::holding((schedule.draw)(&draws)),
            });
            at_us += rng.between(1, 2 * mean_interval_us);
        }
    }
    planned.sort_by_key(|planned| planned.at_us);
    planned
}

/// Injects a fault, and removes its effect after its duration unless another fault still causes it. A clock keeps the
/// offset that a jump or a drift gave it.
pub async fn inject(world: Rc<World>, planned: ScheduledFault) {
    let injection = planned.fault.injection();
    (injection.kind.inject)(&world, injection, planned.lasts_us).await;
}

/// The records that mark the end of a fault.
pub(crate) const RECORDED_ENDS: [&str; 9] = [
    "clock-steady",
    "disk-has-room",
    "fast-disk",
    "fast-links",
    "honest-disk",
    "joined",
    "objects-work",
    "restarted",
    "whole-uploads",
];

/// Records a fault in the event log and the history.
fn record_fault(world: &World, kind: &str, note: &str) {
    world.log.event("fault", kind, format_args!("{note}"));
    world.recorder.fault(kind, note.to_owned());
}

fn percent(per_mille: u32) -> f64 {
    f64::from(per_mille) / 10.0
}

fn ms(us: i64) -> f64 {
    us as f64 / 1e3
}
