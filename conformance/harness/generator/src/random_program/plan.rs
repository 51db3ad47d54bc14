//! The plan of a random program, and the order of its parts. `explore` creates a [`ProgramPlan`], removes the features
//! that its service lacks, and calls [`ProgramPlan::script`] to generate the program.
//!
//! Most programs use every feature. The others are *sparse*: they use a random subset (swarm testing), so that a defect
//! in one feature does not end them all.

use std::collections::BTreeSet;

use lookback_machine::feature::FEATURES;
use lookback_machine::goal::{Goal, GoalGroup};
use lookback_machine::operation::Operation;
use lookback_machine::random::Random;
use lookback_machine::{Feature, Script};
use lookback_traffic::rng::SeededRng;

use super::aim::Aim;
use super::bursts::Burst;
use super::deck::CHECK_INTERVAL;
use super::{Generator, OrdinaryPlan};

/// The length of a program with a burst. Most of the burst's own operations do not count.
const BURST_LENGTH: usize = 30;
/// How many invalid requests a program gets, if it [has any](Plan::has_refusals).
const REFUSAL_COUNT: usize = 3;
/// The size of a page in a program that [lists its jobs](Plan::lists_jobs_in_pages).
const JOBS_PER_PAGE: usize = 2;

/// What is known of a random program before it is generated.
#[derive(Clone, Debug)]
pub struct ProgramPlan {
    pub(super) seed: u64,
    /// The program's index among those of its seed. Occasional behaviour, such as a burst, is scheduled by this index.
    pub(super) number: u64,
    /// Set if the program has much data, or every variant of one thing.
    pub(super) burst: Option<Burst>,
    /// Set if the program works through goals, such as a kill during an export.
    pub(super) aim: Option<Aim>,
    /// Whether the program avoids large amounts of data, and so has no burst.
    pub(super) has_small_data: bool,
    /// The features that it uses. A caller removes those that its service lacks.
    pub features: BTreeSet<Feature>,
    /// The target number of operations. The program usually has a few more.
    pub length: usize,
    /// The limit on the total of all waits. `None` if the service's clock can be advanced, so that waits cost nothing.
    pub(super) wait_s_max: Option<i64>,
}

impl ProgramPlan {
    pub fn new(seed: u64, number: u64, has_small_data: bool) -> Self {
        // Invert the seed, because the program itself is generated from `seed` and must not get the same random numbers
        // as its plan.
        let mut rng = SeededRng::new(!seed, number);
        let burst = if has_small_data { None } else { Burst::scheduled(number) };
        let features = features(&mut rng, number, burst);
        let length = match burst {
            Some(_) => BURST_LENGTH,
            None => rng.one_of(&[2, 3]) * CHECK_INTERVAL,
        };
        Self { seed, number, burst, aim: None, has_small_data, features, length, wait_s_max: None }
    }

    pub fn number(&self) -> u64 {
        self.number
    }

    /// Generates the program. It depends on nothing but the plan.
    pub fn script(&self) -> Script {
        let ordinary = self.ordinary_plan().map(|plan| plan.script());
        if let Some(script) = ordinary.filter(|it| !it.program.steps.is_empty()) {
            return script;
        }
        let mut generator = Generator::new(self);
        if let Some(aim) = &self.aim {
            generator.aim_at_goals(aim, self.length);
        } else {
            self.generate_main_part(&mut generator);
            self.generate_early_goals(&mut generator);
            generator.generate_ending(self);
            if self.changes_listings() {
                generator.apply_all([Operation::ChangeBackupsBetweenPages, Operation::ChangeItemsBetweenPages]);
            }
        }
        generator.machine.into_script()
    }

    /// One program in eight is an ordinary one, unless it has another job. Those take each event through each path,
    /// over weeks.
    fn ordinary_plan(&self) -> Option<OrdinaryPlan> {
        let is_usual = self.burst.is_none() && self.aim.is_none() && !self.has_small_data;
        if !is_usual || self.wait_s_max.is_some() || self.number % 8 != 7 {
            return None;
        }
        let mut features = self.features.clone();
        if features.contains(&Feature::DeletionProtection) {
            features.extend(Feature::OF_SETTINGS);
        }
        let turn = self.number / 8;
        Some(OrdinaryPlan {
            seed: self.seed.wrapping_add(turn / OrdinaryPlan::WITH_EVENTS_COUNT),
            number: turn % OrdinaryPlan::WITH_EVENTS_COUNT,
            features,
            wait_s_max: None,
        })
    }

    fn generate_main_part(&self, generator: &mut Generator) {
        if self.burst.is_some() {
            // A provisioned table would throttle a burst.
            let features = &mut generator.machine.state.features;
            features.remove(&Feature::CapacityChanges);
        }
        if self.wait_s_max.is_some() {
            generator.generate_around_one_pause(self);
        } else if let Some(burst) = self.burst {
            generator.generate_burst(burst, self.length);
        } else {
            generator.deal_with_checks(self.length);
        }
        // A burst adds nothing if it needs a feature that the service lacks. Fall back to usual operations then.
        if generator.machine.program.steps.is_empty() {
            generator.deal_until(self.length);
        }
    }

    /// Adds some goals to a few usual programs, because a short run ends before it gets to the programs that aim at
    /// goals.
    fn generate_early_goals(&self, generator: &mut Generator) {
        if self.has_refusals() {
            generator.reach_goals(GoalGroup::Refusals.goals(), REFUSAL_COUNT);
        }
        if self.lists_jobs_in_pages()
            && let Some(table) = generator.focus
        {
            let page_size = Some(JOBS_PER_PAGE);
            generator.apply_all([Operation::Await, Operation::ListJobs { table, page_size }]);
        }
        if self.tests_index_order() {
            let goals = Goal::orders();
            let count = goals.len();
            generator.reach_goals(goals, count);
        }
        if self.tests_mistyped_index_keys() {
            generator.index_mistyped_items();
        }
    }

    /// Only one program in eight gets invalid requests, because a program ends if the service accepts one.
    fn has_refusals(&self) -> bool {
        self.number % 8 == 2
    }

    /// A program without a burst makes enough exports and imports for several pages. One in four of them lists those.
    fn lists_jobs_in_pages(&self) -> bool {
        self.burst.is_none() && self.number.is_multiple_of(4)
    }

    /// One program in 16 ends with changes between two pages. The first is late in a short run, because a run stops at
    /// its first failure, and lost items matter more.
    fn changes_listings(&self) -> bool {
        self.number % 16 == 6
    }

    /// Random writes rarely leave values of two types in an attribute that is indexed later, so one program in 16 does
    /// that on purpose.
    fn tests_mistyped_index_keys(&self) -> bool {
        self.number % 16 == 3
    }

    /// Random writes rarely put enough items into one partition of an index to test its sort order, so one program in
    /// 64 does that on purpose. On a real clock, there is no time for it.
    fn tests_index_order(&self) -> bool {
        self.number.is_multiple_of(64) && self.wait_s_max.is_none()
    }
}

/// The features of the program with this number. Every third program is sparse.
fn features(rng: &mut SeededRng, number: u64, burst: Option<Burst>) -> BTreeSet<Feature> {
    let is_sparse = number % 3 == 2;
    // A service may take a minute of real time to delete expired items, so only every fourth program has a time to
    // live.
    let has_time_to_live = number.is_multiple_of(4);

    let mut features = BTreeSet::new();
    for row in FEATURES {
        let is_in_subset = rng.below(100) < row.sparse_percent;
        let is_used = match burst.and_then(|it| it.uses(row.feature)) {
            Some(is_used_in_burst) => is_used_in_burst,
            None if is_sparse => is_in_subset,
            None if row.feature == Feature::TimeToLive => has_time_to_live,
            None => true,
        };
        if is_used {
            features.insert(row.feature);
        }
    }
    features
}
