//! Which of its goals a run has reached. They say what was tried, and decide no verdict.

use std::collections::{BTreeMap, BTreeSet};

use lookback_machine::Goal;
use serde::{Deserialize, Serialize};

use crate::run::recovery::Execution;

/// The more important ones first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Kind {
    Faults,
    Refusals,
    Reads,
    Fields,
}

/// Each goal by its kind and its name, with whether it was reached.
pub(crate) type Table = BTreeMap<Kind, BTreeMap<String, bool>>;

pub(crate) fn table(all: BTreeSet<Goal>, reached: &BTreeSet<Goal>) -> Table {
    let mut table = Table::new();
    for goal in all {
        let kind = match goal {
            Goal::During(..) | Goal::After(..) => Kind::Faults,
            Goal::Refusal(..) => Kind::Refusals,
            Goal::SecondPage(_) | Goal::Order(_) | Goal::ReportedTime => Kind::Reads,
            Goal::Field(..) => Kind::Fields,
        };
        table
            .entry(kind)
            .or_default()
            .insert(goal.to_string(), reached.contains(&goal));
    }
    table
}

impl Execution {
    /// The goals whose results it has read, or between whose request and result it has failed.
    pub(crate) fn reached_goals(&self) -> BTreeSet<Goal> {
        let findings = self.run.failure.iter().flat_map(|it| &it.0);
        let failed = Vec::from_iter(findings.filter_map(|it| it.step.index));
        let goals = self.program.goals();
        let reached = goals.filter(|(_, steps)| {
            self.has_reached(*steps.end()) || failed.iter().any(|it| steps.contains(it))
        });
        reached.map(|it| it.0).collect()
    }
}
