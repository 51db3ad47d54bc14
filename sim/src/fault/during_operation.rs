//! A Raft group's leader crashes in the middle of a split, a backup or a restore.

use std::rc::Rc;

use serde::{Deserialize, Serialize};

use super::crash;
use crate::message::{CONTROL_PLANE_GROUP, GroupId};
use crate::runtime;
use crate::world::World;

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
}

/// Poll interval while waiting for the operation.
const POLL_INTERVAL_US: i64 = 3_000;
/// The fault is skipped after this many polls.
const POLLS_MAX: i64 = 2_000;

/// Waits for the operation, then crashes the leader of the control plane if `selector` is 0, else that of the group it picks.
pub(super) async fn crash_leader_during(
    world: &Rc<World>,
    moment: Moment,
    selector: GroupId,
    lasts_us: i64,
) {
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
