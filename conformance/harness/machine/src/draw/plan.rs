//! The plan of a random program, and how its parts follow each other.
//!
//! Most programs use every feature. The others are *sparse*, and use a random subset (swarm testing), so that a defect which ends a
//! program does not end them all.
//!
//! `explore` creates a [`Plan`] and calls [`Plan::script`] to generate the program.
//!
//! - A *burst* is a scheduled program with much data, or with every variant of one thing.
//! - A *goal* is something that a run should try at least once, such as a kill during an export.
//! - A *refusal* is a request that is made invalid on purpose, and must be rejected. Its *obstacle* is the reason.

use std::collections::BTreeSet;

use lookback_traffic::rng::SeededRng;

use super::Draw;
use super::aim::Aim;
use super::bursts::Burst;
use super::deck::CHECK_INTERVAL;
use crate::feature::FEATURES;
use crate::goal::{Goal, Group};
use crate::random::Random;
use crate::{Feature, Script};

/// The length of a program with a burst. Most of the burst's own operations do not count.
const BURST_LENGTH: usize = 30;
/// How many refusals a usual program has, if it has any.
const REFUSAL_COUNT: usize = 3;

/// What is known of a random program before it is drawn.
#[derive(Clone, Debug)]
pub struct Plan {
    pub(super) seed: u64,
    /// The program's index among those of its seed. Occasional behaviour, such as a burst, is scheduled by this index.
    pub(super) number: u64,
    pub(super) burst: Option<Burst>,
    pub(super) aim: Option<Aim>,
    pub(super) has_small_data: bool,
    /// The features that it uses. A caller removes those that its service lacks.
    pub features: BTreeSet<Feature>,
    /// The target number of operations. The program usually has a few more.
    pub length: usize,
    /// The limit on the total of all waits. `None` on a movable clock.
    pub(super) wait_s_max: Option<i64>,
}

impl Plan {
    pub fn new(seed: u64, number: u64, has_small_data: bool) -> Self {
        // The program itself is drawn from `seed`, and must not get the same random numbers.
        let mut rng = SeededRng::new(!seed, number);
        let burst = if has_small_data {
            None
        } else {
            Burst::scheduled(number)
        };
        let features = features(&mut rng, number, burst);
        let length = match burst {
            Some(_) => BURST_LENGTH,
            None => rng.one_of(&[2, 3]) * CHECK_INTERVAL,
        };
        Self {
            seed,
            number,
            burst,
            aim: None,
            has_small_data,
            features,
            length,
            wait_s_max: None,
        }
    }

    pub fn number(&self) -> u64 {
        self.number
    }

    /// Draws the program. It depends on nothing but the plan.
    pub fn script(&self) -> Script {
        let mut draw = Draw::new(self);
        if let Some(aim) = &self.aim {
            draw.aim(aim, self.length);
        } else {
            self.draw_main_part(&mut draw);
            self.draw_early_goals(&mut draw);
            draw.end(self);
        }
        draw.machine.into_script()
    }

    fn draw_main_part(&self, draw: &mut Draw) {
        if self.burst.is_some() {
            // A provisioned table would throttle a burst.
            let features = &mut draw.machine.state.features;
            features.remove(&Feature::CapacityChanges);
        }
        if self.wait_s_max.is_some() {
            draw.around_one_pause(self);
        } else if let Some(burst) = self.burst {
            draw.burst(burst, self.length);
        } else {
            draw.deal_with_checks(self.length);
        }
        // A burst may have needed a feature that the service lacks.
        if draw.machine.program.steps.is_empty() {
            draw.deal_until(self.length);
        }
    }

    /// Adds some goals to a few ordinary programs, because a short run ends before it gets to the programs that aim at goals.
    fn draw_early_goals(&self, draw: &mut Draw) {
        // Only one program in eight gets refusals, because the program ends if the service accepts an invalid request.
        if self.number % 8 == 2 {
            draw.reach(Group::Refusals.goals(), REFUSAL_COUNT);
        }
        // Random writes rarely put enough items into one partition of an index to test its sort order.
        if self.number.is_multiple_of(64) && self.wait_s_max.is_none() {
            draw.reach(Goal::orders(), usize::MAX);
        }
    }
}

/// The features of the program with this number.
fn features(rng: &mut SeededRng, number: u64, burst: Option<Burst>) -> BTreeSet<Feature> {
    let is_sparse = number % 3 == 2;
    let mut features = BTreeSet::new();
    for row in FEATURES {
        let is_in_subset = rng.below(100) < row.sparse_percent;
        let is_used = match burst.and_then(|burst| burst.uses(row.feature)) {
            Some(is_used) => is_used,
            None if is_sparse => is_in_subset,
            // A service may take a minute of real time to delete expired items.
            None if row.feature == Feature::TimeToLive => number.is_multiple_of(4),
            None => true,
        };
        if is_used {
            features.insert(row.feature);
        }
    }
    features
}
