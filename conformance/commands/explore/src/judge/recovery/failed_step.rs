//! Converts one failed step of a recovery program to a finding: its severity (*tier*), what is blamed, and the rule of DynamoDB
//! (*clause*) that it violates.
//!
//! A *path* is a way to recover items, such as a backup. The *live table* is the one that clients write to. The *subject* is the first
//! part of a finding's cause, such as "live table" or the name of a path.

use std::sync::Arc;

use lookback_cases::blame::strength::clause_of_files;
use lookback_cases::finding::{self, Blamed, RecoveryPath};
use lookback_cases::released::outline::StepDifference;
use lookback_cases::tier::Tier;
use lookback_cases::words;
use lookback_machine::Origin;
use lookback_reproduce::Failure;

use super::Finding;
use crate::run::recovery::Execution;

/// The subject of steps that write or read a table directly, and not through a recovery.
pub(super) const LIVE_TABLE: &str = "live table";
/// The clause that a read of a live table returns what was written.
pub(super) const LIVE_TABLE_CLAUSE: &str = "ITEM-024";

pub(super) struct FailedStep<'a> {
    execution: &'a Execution,
    pub difference: StepDifference,
    /// The operation of the program that the step belongs to.
    origin: Origin,
}

/// The subject and the clause under which a finding is reported.
struct Heading<'a> {
    subject: &'a str,
    clause: &'a str,
}

impl<'a> FailedStep<'a> {
    pub fn new(execution: &'a Execution, difference: StepDifference) -> Self {
        let origin = difference.step.and_then(|it| execution.program.origin(it));
        Self {
            execution,
            origin: origin.cloned().unwrap_or_default(),
            difference,
        }
    }

    /// The severity. A failure in a step that is needed to recover items counts as lost data. The exception is a step that compares
    /// items, such as a read after a correct Scan: wrong items there keep the severity that the runner assigned.
    pub fn tier(&self) -> Tier {
        let is_follow_up_read = self.origin.compares_items && self.difference.is_about_items;
        if self.origin.is_needed_for_recovery && !is_follow_up_read {
            Tier::Data
        } else {
            self.difference.tier
        }
    }

    /// Whether a recovery has returned wrong items because the live table already had them.
    pub fn blames_live_table(&self) -> bool {
        self.difference.blamed.is_live_table()
    }

    /// Whether the step has read wrong items from a live table itself.
    pub fn is_live_read(&self) -> bool {
        self.difference.blamed == Blamed::Step
            && self.origin.path.is_none()
            && self.difference.is_about_items
    }

    /// What the step itself is about, whoever is blamed.
    fn own_subject(&self) -> &str {
        let steps = &self.execution.case.steps;
        if self.difference.step.is_some_and(|it| it < steps.len()) {
            return &self.origin.subject;
        }
        // For a finding without a step, frozen programs keep the word "preparation", because existing expectations files contain it.
        match self.execution.program.frozen() {
            Some(_) => "preparation",
            None => "any step",
        }
    }

    /// The recovery path that produced the items which this step compares.
    fn own_path(&self) -> Option<RecoveryPath> {
        let case = &self.execution.case;
        let index = self.difference.step?;
        RecoveryPath::of_compared_items(case, index, case.steps.get(index)?)
    }

    fn heading(&self) -> Heading<'_> {
        let own = Heading {
            subject: self.own_subject(),
            clause: self.origin.clause,
        };
        let live_table = Heading {
            subject: LIVE_TABLE,
            clause: LIVE_TABLE_CLAUSE,
        };
        match self.difference.blamed {
            // Report the blamed path if it is not the step's own, because an earlier recovery lost the items. Do the same if the step's
            // subject is the live table, because a restored copy gets that subject once the program writes to it.
            Blamed::Path(path) if self.own_path() != Some(path) || own.subject == LIVE_TABLE => {
                Heading {
                    subject: path.display_name(),
                    clause: path.guarantee_clause(),
                }
            }
            Blamed::Unjudged => Heading {
                subject: Blamed::Unjudged.culprit(),
                ..own
            },
            // A step about expiry keeps its own clause.
            _ if self.blames_live_table() && own.clause.starts_with("TTL-") => own,
            _ if self.blames_live_table() => live_table,
            _ if self.is_live_read() && own.subject == LIVE_TABLE => live_table,
            _ => own,
        }
    }

    /// A finding of the runner in this step that names the defect behind the wrong items.
    fn explained(&self) -> Option<&finding::Finding> {
        self.execution
            .counted_findings()
            .into_iter()
            .find(|finding| {
                finding.step.index == self.difference.step
                    && finding.insight.is_some()
                    && !words::has_no_known_cause(finding)
            })
    }

    /// Of the `failures` of this step and culprit, the one that the report shows, or else the first.
    fn shown_failure<'f>(&self, failures: &'f [Failure]) -> Option<&'f Failure> {
        let difference = &self.difference;
        failures
            .iter()
            .filter(|it| it.0.step.index == difference.step && it.0.blamed == difference.blamed)
            .min_by_key(|it| words::difference(&it.0) != difference.detail)
    }

    /// Builds the finding for this step. `failures` are those of the whole program.
    pub fn finding(&self, failures: &[Failure]) -> Finding {
        let difference = &self.difference;
        let program = &self.execution.program;
        let tier = self.tier();
        let heading = self.heading();
        let explained = self.explained();
        let failure = self.shown_failure(failures);
        let clause = failure
            .and_then(|it| clause_of_files(&it.0))
            .unwrap_or(heading.clause);
        let cause = format!("{}: {}", heading.subject, difference.cause);
        let former_cause = format!("{}: {}", self.own_subject(), difference.cause);
        let detail = match explained.and_then(words::insight) {
            Some(insight) => format!("{insight}; {}", difference.detail),
            None => difference.detail.clone(),
        };
        let path = match difference.blamed {
            Blamed::Step if tier == Tier::Data => self.origin.path,
            Blamed::Step => None,
            blamed => blamed.path(),
        };
        Finding {
            title: explained.map(words::cause),
            program: program
                .frozen()
                .map(|it| it.program.ending_at(self.origin.operation)),
            whole: Some(program.clone()),
            clause: clause.to_owned(),
            failure: failure.cloned().map(Arc::new),
            step: difference.step,
            is_of_live_table: self.blames_live_table() || self.is_live_read(),
            path,
            has_wrong_items: difference.is_about_items,
            former_cause: (!self.blames_live_table()).then_some(former_cause),
            ..Finding::new(tier, cause, detail)
        }
    }
}
