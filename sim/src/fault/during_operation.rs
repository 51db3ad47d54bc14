//! A Raft group's leader crashes in the middle of a split, a backup or a restore.

use std::rc::Rc;

use serde::{Deserialize, Serialize};

use super::{Draws, FaultKind, Injection, Schedule, crash};
use crate::message::{CONTROL_PLANE_GROUP, GroupId};
use crate::runtime;
use crate::world::World;

/// Lower selectors stand for the control plane, which thereby gets 40 % of these crashes.
const PARTITION_SELECTOR_MIN: GroupId = 400;

/// The amount is the index of the [`Moment`].
pub(super) static LOSS_AT: FaultKind = FaultKind {
    name: "loss-at",
    schedule: Some(Schedule { mean_interval_us: |profile| profile.rates.moment_us, lasts_us_max: 1_500_000, draw }),
    describe,
    inject: |world, it, lasts_us| Box::pin(crash_leader_during(world, Moment::of(it), it.target, lasts_us)),
};

/// The operation during which a leader crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Moment {
    /// A partition is being split.
    Split,
    /// A backup or an export is being built.
    Build,
    /// A table is being restored.
    Restore,
}

impl Moment {
    /// All variants.
    pub const ALL: [Self; 3] = [Self::Split, Self::Build, Self::Restore];

    pub(super) fn of(fault: Injection) -> Self {
        let moment = Self::ALL.get(fault.count() as usize);
        moment.copied().unwrap_or(Self::Build)
    }
}

fn draw(draws: &Draws<'_>) -> Injection {
    let moment = draws.rng.pick(&Moment::ALL).copied();
    let selector = match draws.group_selector() {
        ..PARTITION_SELECTOR_MIN => CONTROL_PLANE_GROUP,
        selector => selector,
    };
    LOSS_AT.with(selector, moment.unwrap_or(Moment::Build) as u8)
}

fn describe(fault: Injection) -> String {
    let who = match fault.target {
        CONTROL_PLANE_GROUP => "the control plane",
        _ => "a group",
    };
    let when = match Moment::of(fault) {
        Moment::Split => "a partition is split",
        Moment::Build => "a backup or an export is built",
        Moment::Restore => "a table is restored",
    };
    format!("the leader of {who} crashes while {when}")
}

/// Poll interval while waiting for the operation.
const POLL_INTERVAL_US: i64 = 3_000;
/// The fault is skipped after this many polls.
const POLLS_MAX: i64 = 2_000;

/// Waits for the operation, then crashes the leader of the control plane if `selector` is 0, else that of the group it
/// picks.
async fn crash_leader_during(world: &Rc<World>, moment: Moment, selector: GroupId, lasts_us: i64) {
    for _ in 0..POLLS_MAX {
        if world.coverage.is_in_progress(moment) {
            match (selector, world.leader_of(CONTROL_PLANE_GROUP)) {
                (CONTROL_PLANE_GROUP, Some(leader)) => crash::crash(world, leader, lasts_us).await,
                _ => crash::leader_loss(world, selector, lasts_us).await,
            }
            return;
        }
        runtime::sleep_us(POLL_INTERVAL_US).await;
    }
}
