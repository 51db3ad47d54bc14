//! Schedules the programs of an `explore` run: decides which are ordinary or bursts, and which aim at the [goals](crate::goal) of one
//! group.
//!
//! - A *turn* is the position of a program in its run.
//! - A *burst* is a scheduled program with much data, or with every variant of one thing.
//! - A *goal* is something that a run should try at least once, such as a kill during an export.
//! - A *group* is a set of goals that one program can aim at together.
//!
//! The schedule depends on whether the run injects faults:
//!
//! | the run | its first turns | of each six later turns |
//! | --- | --- | --- |
//! | has no faults | eight programs that aim at nothing | two aim at goals |
//! | has faults | a short program for each group of faults | four aim at goals |

use std::collections::BTreeSet;

use lookback_cases::case::fault::Fault;

use super::Plan;
use super::aim::Aim;
use crate::goal::{Goal, Group};
use crate::{Feature, Known};

/// The number of programs that a run without faults starts with before it aims at goals. They take unusual keys, values and writes through
/// each recovery path, which finds lost data soonest.
const FIRST_PROGRAM_COUNT: u64 = 8;
const TURNS_PER_CYCLE: u64 = 6;
/// Restarts take seconds, and a defect may end a program, so one that aims at goals is short.
const AIMED_LENGTH: usize = 60;
/// The first program of a group of faults is shorter still.
const FIRST_AIMED_LENGTH: usize = 8;

/// The features that are only other ways to ask for the same thing. A [plain](Aim::is_plain) program with faults does without them, so
/// that a defect in one does not end it before its faults.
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

impl Plan {
    /// The plan of the program that a run with these faults draws in this turn.
    pub fn of_turn(seed: u64, turn: u64, has_small_data: bool, faults: &[Fault]) -> Self {
        let plan = |number| Self::new(seed, number, has_small_data);
        let fault_groups = Group::of_faults(faults);
        let first_aimed_count = fault_groups.len() as u64;
        if turn < first_aimed_count {
            return plan(turn).aimed(&fault_groups, turn, 0);
        }
        if faults.is_empty() && turn < FIRST_PROGRAM_COUNT {
            return plan(turn);
        }

        let (later_turn, aimed_per_cycle) = if faults.is_empty() {
            (turn - FIRST_PROGRAM_COUNT, 2)
        } else {
            (turn - first_aimed_count, 4)
        };
        let cycle = later_turn / TURNS_PER_CYCLE;
        let place = later_turn % TURNS_PER_CYCLE;
        // How many of the later turns before this one have aimed at goals.
        let aimed_count = cycle * aimed_per_cycle + place.min(aimed_per_cycle);
        if place < aimed_per_cycle {
            plan(turn).aimed(&rotation(&fault_groups), aimed_count, 1)
        } else {
            // These programs have consecutive numbers, so that no burst is skipped.
            plan(turn - first_aimed_count - aimed_count)
        }
    }

    /// The same plan, aimed at one of these faults. The plan's number selects the fault in rotation. Unchanged if `faults` is empty.
    #[must_use]
    pub fn with_one_of(self, faults: &[Fault]) -> Self {
        if faults.is_empty() {
            return self;
        }
        let turn = self.number;
        self.aimed(&Group::of_faults(faults), turn, 1)
    }

    /// The same plan, aimed at the group whose `turn` it is. Each pass through the groups is a round.
    fn aimed(mut self, groups: &[Group], turn: u64, first_round: u64) -> Self {
        let count = groups.len() as u64;
        let aim = Aim {
            group: *groups.get((turn % count) as usize).known("a group"),
            round: first_round + turn / count,
            taken: BTreeSet::new(),
        };
        self.features = Feature::all().filter(|&it| uses(&aim, it)).collect();
        self.length = if aim.is_first() {
            FIRST_AIMED_LENGTH
        } else {
            AIMED_LENGTH
        };
        self.burst = None;
        self.aim = Some(aim);
        self
    }

    /// The group at whose goals it aims.
    pub fn group(&self) -> Option<Group> {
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

/// The order of the groups in later turns. `Requests` and `Refusals` have the most goals, so both recur after every four fault groups.
fn rotation(fault_groups: &[Group]) -> Vec<Group> {
    let large_groups = [Group::Requests, Group::Refusals];
    if fault_groups.is_empty() {
        return large_groups.to_vec();
    }
    let mut groups = Vec::new();
    for four in fault_groups.chunks(4) {
        groups.extend_from_slice(four);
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
        // Testing whether the service supports time to live may take a minute of real time, so early rounds do not use it.
        return aim.round > 1;
    }
    !(aim.group.has_fault() && aim.is_plain() && VARIANTS.contains(&feature))
}
