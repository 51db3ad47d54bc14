//! Which program of a run is about what. Some follow the deck or a burst, and the others aim at the [goals](crate::goal) of one group.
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

/// So many programs take the hard keys, values and writes through each path, which finds lost data soonest.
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

    /// The same plan with one of these faults, which take turns by its number. Without any, it stays as it is.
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

    /// Makes it prefer the goals that are not `taken`.
    pub fn prefer_others(&mut self, taken: &BTreeSet<Goal>) {
        if let Some(aim) = &mut self.aim {
            aim.taken.clone_from(taken);
        }
    }
}

/// The order in which the groups get the later turns. The two without a fault have the most goals, so they come after every four others.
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
        // Its probe may take a minute of real time, which a short run is spared.
        return aim.round > 1;
    }
    !(aim.group.has_fault() && aim.is_plain() && VARIANTS.contains(&feature))
}
