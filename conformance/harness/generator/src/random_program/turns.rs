//! Schedules the programs of an `explore` run, which calls [`ProgramPlan::of_turn`] for each *turn*: the position of a
//! program in the run.
//!
//! An *aimed* program works through one [`GoalGroup`] of [goals](Goal), such as those with a lost response. The other
//! programs are random, and their numbers decide which of them are bursts. The schedule depends on whether the run
//! injects faults:
//!
//! | the run | its first turns | of each six later turns |
//! | --- | --- | --- |
//! | has no faults | eight programs that are not aimed | the first two are aimed |
//! | has faults | a short aimed program for each group of faults | the first four are aimed |
//!
//! Without faults, for example, turns 0 to 7 are the programs 0 to 7, turns 8 and 9 are aimed, and turns 10 to 13 are
//! the programs 8 to 11.

use std::collections::BTreeSet;

use lookback_case_format::case::fault::Fault;
use lookback_machine::goal::{Goal, GoalGroup};
use lookback_machine::{Feature, Known};

use super::ProgramPlan;
use super::aim::Aim;

/// The number of programs that a run without faults starts with before it aims at goals. They take unusual keys, values
/// and writes through each recovery path, which finds lost data soonest.
const FIRST_PROGRAM_COUNT: u64 = 8;
const TURNS_PER_CYCLE: u64 = 6;
const AIMED_PER_CYCLE_WITHOUT_FAULTS: u64 = 2;
const AIMED_PER_CYCLE_WITH_FAULTS: u64 = 4;
/// A *round* is one pass through the groups. The short first programs of a run with faults have a round of their own.
const SHORT_ROUND: u64 = 0;
const FIRST_FULL_ROUND: u64 = 1;
/// How many groups of faults come between two turns of the large groups.
const FAULT_GROUPS_IN_A_ROW: usize = 4;
/// Restarts take seconds, and a defect may end a program, so one that aims at goals is short.
const AIMED_LENGTH: usize = 60;
/// The first program of a group of faults is shorter still.
const FIRST_AIMED_LENGTH: usize = 8;

/// The features that are only other ways to ask for the same thing. A program with faults does without them in the
/// rounds that [avoid edge cases](Aim::avoids_edge_cases), so that a defect in one does not end it before its faults.
const VARIANTS: [Feature; 12] = [
    Feature::IonExports,
    Feature::FilteredExports,
    Feature::IonImports,
    Feature::CsvImports,
    Feature::ZstdImports,
    Feature::GzipMembers,
    Feature::Arns,
    Feature::LegacyUpdates,
    Feature::Overrides,
    Feature::RestoreOptions,
    Feature::ExportOptions,
    Feature::ImportOptions,
];

impl ProgramPlan {
    /// The plan of the program that a run with these faults generates in this turn.
    pub fn of_turn(seed: u64, turn: u64, has_small_data: bool, faults: &[Fault]) -> Self {
        let plan_with_number = |number| Self::new(seed, number, has_small_data);
        let fault_groups = GoalGroup::of_faults(faults);
        let short_program_count = fault_groups.len() as u64;
        if turn < short_program_count {
            return plan_with_number(turn).aimed(&fault_groups, turn, SHORT_ROUND);
        }
        if faults.is_empty() && turn < FIRST_PROGRAM_COUNT {
            return plan_with_number(turn);
        }

        // The later turns come in cycles, each of which begins with its aimed programs.
        let (first_turn_count, aimed_per_cycle) = if faults.is_empty() {
            (FIRST_PROGRAM_COUNT, AIMED_PER_CYCLE_WITHOUT_FAULTS)
        } else {
            (short_program_count, AIMED_PER_CYCLE_WITH_FAULTS)
        };
        let later_turn = turn - first_turn_count;
        let cycle = later_turn / TURNS_PER_CYCLE;
        let place_in_cycle = later_turn % TURNS_PER_CYCLE;
        let earlier_aimed_count = cycle * aimed_per_cycle + place_in_cycle.min(aimed_per_cycle);
        if place_in_cycle < aimed_per_cycle {
            let groups = rotation(&fault_groups);
            plan_with_number(turn).aimed(&groups, earlier_aimed_count, FIRST_FULL_ROUND)
        } else {
            // Leave all aimed turns out of the count. These programs then have consecutive numbers, so that no burst is
            // skipped.
            plan_with_number(turn - short_program_count - earlier_aimed_count)
        }
    }

    /// The same plan, aimed at one of these faults. The plan's number selects the fault in rotation. Unchanged if
    /// `faults` is empty.
    #[must_use]
    pub fn with_one_of(self, faults: &[Fault]) -> Self {
        if faults.is_empty() {
            return self;
        }
        let position = self.number;
        self.aimed(&GoalGroup::of_faults(faults), position, FIRST_FULL_ROUND)
    }

    /// The same plan, aimed at the group at `position`. Beyond the end of `groups`, the count wraps around, and the
    /// next round begins.
    fn aimed(mut self, groups: &[GoalGroup], position: u64, first_round: u64) -> Self {
        let count = groups.len() as u64;
        let aim = Aim {
            group: *groups.get((position % count) as usize).known("a group"),
            round: first_round + position / count,
            taken: BTreeSet::new(),
        };
        self.features = Feature::all().filter(|&it| uses(&aim, it)).collect();
        self.length = if aim.is_first() { FIRST_AIMED_LENGTH } else { AIMED_LENGTH };
        self.burst = None;
        self.aim = Some(aim);
        self
    }

    /// The group at whose goals it aims.
    pub fn group(&self) -> Option<GoalGroup> {
        Some(self.aim.as_ref()?.group)
    }

    /// Whether it is the short, first program of a group of faults.
    pub fn is_first(&self) -> bool {
        self.aim.as_ref().is_some_and(Aim::is_first)
    }

    /// Makes the program prefer goals that are not in `taken`, the goals that other programs already cover.
    pub fn prefer_others(&mut self, taken: &BTreeSet<Goal>) {
        if let Some(aim) = &mut self.aim {
            aim.taken.clone_from(taken);
        }
    }
}

/// The order of the groups in later turns. `Requests` and `Refusals` have the most goals, so both recur after every
/// four fault groups.
fn rotation(fault_groups: &[GoalGroup]) -> Vec<GoalGroup> {
    let large_groups = [GoalGroup::Requests, GoalGroup::Refusals];
    if fault_groups.is_empty() {
        return large_groups.to_vec();
    }
    let mut groups = Vec::new();
    for row in fault_groups.chunks(FAULT_GROUPS_IN_A_ROW) {
        groups.extend_from_slice(row);
        groups.extend(large_groups);
    }
    groups
}

/// Whether a program with this aim uses a feature.
fn uses(aim: &Aim, feature: Feature) -> bool {
    if aim.is_first() {
        return false;
    }
    if feature == Feature::TimeToLive {
        // Testing whether the service supports time to live may take a minute of real time, so early rounds do not use
        // it.
        return aim.round > FIRST_FULL_ROUND;
    }
    let avoids_variants = aim.group.has_fault() && aim.avoids_edge_cases();
    !(avoids_variants && VARIANTS.contains(&feature))
}
