//! Works out which goals a run has reached, for the report. Goals measure coverage and never affect a verdict.
//!
//! A *goal* is something that a run should try at least once, such as a kill during an export. `search` collects the
//! [`Execution::reached_goals`] of each program, and at its end builds the report's [`table`] from them.

use std::collections::{BTreeMap, BTreeSet};

use lookback_machine::Goal;
use serde::{Deserialize, Serialize};

use crate::run::recovery::Execution;

/// The maximum number of *open* goals, those that were not reached, that the text report names.
const NAMED_GOALS_MAX: usize = 3;

/// The kinds of goal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum GoalKind {
    /// An injected failure during or after an operation.
    Faults,
    /// A request that the service must reject.
    Refusals,
    /// A way of reading, such as the second page of a listing.
    Reads,
    /// A field of a request.
    Fields,
}

/// Each goal by its kind and its name, with whether it was reached.
pub(crate) type GoalTable = BTreeMap<GoalKind, BTreeMap<String, bool>>;

/// Sorts `all` goals of a run by their kind, for the report.
pub(crate) fn table(all: BTreeSet<Goal>, reached: &BTreeSet<Goal>) -> GoalTable {
    let mut table = GoalTable::new();
    for goal in all {
        let kind = match goal {
            Goal::During(..) | Goal::After(..) | Goal::Kept(..) => GoalKind::Faults,
            Goal::Refusal(..) => GoalKind::Refusals,
            Goal::SecondPage(_) | Goal::BetweenPages(..) | Goal::Order(_) | Goal::ReportedTime => GoalKind::Reads,
            Goal::Field(..) => GoalKind::Fields,
        };
        let of_kind = table.entry(kind).or_default();
        of_kind.insert(goal.to_string(), reached.contains(&goal));
    }
    table
}

/// The names of the few goals that matter most, among those of `all` that were not `reached`.
pub(crate) fn most_important_open(all: &BTreeSet<Goal>, reached: &BTreeSet<Goal>) -> Vec<String> {
    let open = all.difference(reached).cloned().collect();
    let named = Goal::most_important(open, NAMED_GOALS_MAX);
    named.iter().map(Goal::to_string).collect()
}

impl Execution {
    /// The goals that this program has reached. Each goal spans the steps from a request to the check of its result. It
    /// is reached if the program got past the last of those steps, or failed at any of them.
    pub(crate) fn reached_goals(&self) -> BTreeSet<Goal> {
        let failed_steps = self.failed_steps();
        let mut reached = BTreeSet::new();
        for (goal, steps) in self.program.script.goals() {
            let has_failed_within = failed_steps.iter().any(|step| steps.contains(step));
            if self.has_passed(*steps.end()) || has_failed_within {
                reached.insert(goal);
            }
        }
        reached
    }
}
