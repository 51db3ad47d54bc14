//! Which program of a run is about what. Most follow the deck, and the others aim at the [goals](crate::goal) of one group.

use std::collections::BTreeSet;

use lookback_cases::case::fault::Fault;

use super::Plan;
use crate::goal::{Goal, Group};
use crate::{Feature, Known};

/// Restarts take seconds, and a defect may end a program, so it is short.
const LENGTH: usize = 60;
const FIRST_LENGTH: usize = 8;
/// So many programs take the hard keys, values and writes through each path, which finds lost data soonest.
const FIRST_PROGRAMS: u64 = 8;

/// The other ways to ask for the same thing. Every other program with faults does without them, and without hard values, so that
/// a defect in those does not end it before its faults.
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

#[derive(Clone, Debug)]
pub(super) struct Aim {
    pub group: Group,
    /// In round 0, a program needs no feature.
    pub round: u64,
    /// The goals that it takes only when no other is left.
    pub taken: BTreeSet<Goal>,
}

impl Aim {
    pub fn is_plain(&self) -> bool {
        matches!(self.group, Group::Refusals | Group::Requests)
            || self.round == 0
            || self.round % 2 == 1
    }
}

impl Plan {
    /// The plan of a run's program. It begins with a short one for each group of faults, or else with [`FIRST_PROGRAMS`]. Then four of
    /// six aim at goals, or without faults two of six.
    #[doc(hidden)]
    pub fn of_turn(seed: u64, turn: u64, has_small_data: bool, faults: &[Fault]) -> Self {
        let (plan, of_faults) = (
            |number| Self::new(seed, number, has_small_data),
            Group::of_faults(faults),
        );
        let (first_count, share) = match of_faults.len() as u64 {
            0 => (FIRST_PROGRAMS, 2),
            count => (count, 4),
        };
        let Some(later) = turn.checked_sub(first_count) else {
            return if faults.is_empty() {
                plan(turn)
            } else {
                plan(turn).aimed(&of_faults, turn, 0)
            };
        };
        let number = later / 6 * share + (later % 6).min(share);
        if later % 6 >= share {
            return plan(turn - number - of_faults.len() as u64);
        }
        // These two have more goals than the others.
        let large = [Group::Requests, Group::Refusals];
        let mut groups = Vec::from_iter(of_faults.chunks(4).flat_map(|it| [it, &large].concat()));
        groups.extend(large.into_iter().filter(|_| faults.is_empty()));
        plan(turn).aimed(&groups, number, 1)
    }

    /// The same plan with one of these faults, which take turns. Without any, it stays as it is.
    #[must_use]
    pub fn with_one_of(self, faults: &[Fault]) -> Self {
        match (Group::of_faults(faults), self.number) {
            (groups, _) if groups.is_empty() => self,
            (groups, turn) => self.aimed(&groups, turn, 1),
        }
    }

    fn aimed(mut self, groups: &[Group], turn: u64, first_round: u64) -> Self {
        let count = groups.len() as u64;
        let group = *groups.get((turn % count) as usize).known("a group");
        let aim = Aim {
            group,
            round: first_round + turn / count,
            taken: BTreeSet::new(),
        };
        let has_faults = matches!(group, Group::During(_) | Group::After(_));
        let is_used = |feature: &Feature| match feature {
            _ if aim.round == 0 => false,
            // Its probe may take a minute of real time.
            Feature::TimeToLive => aim.round > 1,
            _ => !(has_faults && aim.is_plain() && VARIANTS.contains(feature)),
        };
        self.features = Feature::all().filter(is_used).collect();
        self.length = if aim.round == 0 { FIRST_LENGTH } else { LENGTH };
        Self {
            aim: Some(aim),
            burst: None,
            ..self
        }
    }

    #[doc(hidden)]
    pub fn number(&self) -> u64 {
        self.number
    }

    /// The group at whose goals it aims.
    #[doc(hidden)]
    pub fn group(&self) -> Option<Group> {
        Some(self.aim.as_ref()?.group)
    }

    /// Whether it is the short, first program of a group of faults.
    #[doc(hidden)]
    pub fn is_first(&self) -> bool {
        self.aim.as_ref().is_some_and(|it| it.round == 0)
    }

    /// Makes it prefer the goals that are not `taken`.
    #[doc(hidden)]
    pub fn prefer_others(&mut self, taken: &BTreeSet<Goal>) {
        if let Some(aim) = &mut self.aim {
            aim.taken.clone_from(taken);
        }
    }
}
