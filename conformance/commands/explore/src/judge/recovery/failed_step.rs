//! Converts one failed step of a recovery program to a [`FailureGroup`], for `findings.rs`: its severity, what is
//! blamed, and the *clause* (the rule of DynamoDB) that it violates.
//!
//! The cause of a finding starts with its *subject*, which is what is to blame, and not always what the step tested.
//! Suppose that a step reads a restored backup, and an item is missing. If the *live table*, the one that clients write
//! to, had the item, the cause is "backup: missing items". If the live table had already lost it, the cause is "live
//! table: missing items".
//!
//! The *runner*, which ran the program as a case, has already decided that blame. A *path* is a way to recover items,
//! such as a backup or an export. Three types describe what went wrong: a [`finding::Finding`] is the runner's record
//! of one difference, a [`TrackedFailure`] wraps that for the shrinker, and the [`FailureGroup`] that is built here is
//! what `explore` reports.

use std::sync::Arc;

use lookback_case_format::knowledge::rule_of_files;
use lookback_case_format::recovery_paths;
use lookback_findings::finding::{self, Blamed, RecoveryPath, Tier};
use lookback_findings::words;
use lookback_judge::stored::outline::StepDifference;
use lookback_machine::Origin;
use lookback_reproduce::TrackedFailure;

use super::FailureGroup;
use crate::run::recovery::Execution;

/// The subject of steps that write or read a table directly, and not through a recovery.
pub(super) const LIVE_TABLE: &str = "live table";
/// The clause that a read of a live table returns what was written.
pub(super) const LIVE_TABLE_CLAUSE: &str = "ITEM-024";

pub(super) struct FailedStep<'a> {
    execution: &'a Execution,
    pub difference: StepDifference,
    /// What the generator of the program says about the step: the operation that it belongs to, what it tests, and
    /// under which clause. It is empty if the difference belongs to no step.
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
        Self { execution, origin: origin.cloned().unwrap_or_default(), difference }
    }

    /// The severity. If a step that is needed to recover items fails, as when a restore is rejected, the data counts as
    /// lost. But where the step has found wrong items, the runner's severity stays. The runner knows better there: if
    /// the Scan was right, and only a further read of the same items was wrong, nothing may be lost.
    pub fn tier(&self) -> Tier {
        let has_found_wrong_items = self.origin.compares_items && self.difference.is_about_items;
        if self.origin.is_needed_for_recovery && !has_found_wrong_items { Tier::Data } else { self.difference.tier }
    }

    /// Whether a recovery has returned wrong items because the live table already had them.
    pub fn blames_live_table(&self) -> bool {
        self.difference.blamed.is_live_table()
    }

    /// Whether the step has read a live table directly, with no recovery involved, and has got wrong items.
    pub fn is_live_read(&self) -> bool {
        self.difference.blamed == Blamed::Step && self.origin.path.is_none() && self.difference.is_about_items
    }

    /// What the step itself is about, whoever is blamed.
    fn own_subject(&self) -> &str {
        let steps = &self.execution.case.steps;
        if self.difference.step.is_some_and(|it| it < steps.len()) {
            return &self.origin.subject;
        }
        "any step"
    }

    /// The way to recover items (the *path*) that produced the items which this step compares.
    fn own_path(&self) -> Option<RecoveryPath> {
        let case = &self.execution.case;
        let index = self.difference.step?;
        recovery_paths::of_compared_items(case, index, case.steps.get(index)?)
    }

    /// The step's own subject and clause, unless the runner blames something else.
    fn heading(&self) -> Heading<'_> {
        let own = Heading { subject: self.own_subject(), clause: self.origin.clause };
        let live_table = Heading { subject: LIVE_TABLE, clause: LIVE_TABLE_CLAUSE };
        let is_about_live_table = own.subject == LIVE_TABLE;

        match self.difference.blamed {
            Blamed::Path(path) => {
                // The step's own subject would hide the blamed path in two cases:
                // - An earlier recovery has lost the items. For example, the step reads the import of an export that
                //   already lacked them.
                // - The step reads a restored copy to which the program has written since, and so has "live table" as
                //   its subject.
                let would_hide_path = self.own_path() != Some(path) || is_about_live_table;
                if would_hide_path {
                    Heading { subject: path.display_name(), clause: path.guarantee_clause() }
                } else {
                    own
                }
            }
            // It is unknown whether the path or the live table has lost the items, and the subject says so.
            Blamed::Unjudged => Heading { subject: Blamed::Unjudged.culprit(), ..own },
            Blamed::LiveTable | Blamed::MisansweredWrite => {
                // A step about the expiry of items has a more specific heading of its own. All clauses on time to live
                // have this prefix.
                let is_about_expiry = own.clause.starts_with("TTL-");
                if is_about_expiry { own } else { live_table }
            }
            // The subject is the same either way. Wrong items only replace the step's clause with that about reads of a
            // live table.
            Blamed::Step if is_about_live_table && self.is_live_read() => live_table,
            Blamed::Step => own,
        }
    }

    /// A finding of the runner in this step that says more than that items are wrong. The runner adds an *insight* to a
    /// finding if it sees what the wrong items have in common, and some insights name the defect, such as a data file
    /// that cannot be read.
    fn explained(&self) -> Option<&finding::Finding> {
        let names_defect = |it: &finding::Finding| it.insight.is_some() && !words::has_no_known_cause(it);
        let mut findings = self.execution.counted_findings().into_iter();
        findings.find(|it| it.step.index == self.difference.step && names_defect(it))
    }

    /// The one of the program's `failures` that `self.difference` was made from. The difference has no link to it, so
    /// this looks among those with the same step and blame for one that is described by the same text. If none is, it
    /// takes the first of them.
    fn shown_failure<'f>(&self, failures: &'f [TrackedFailure]) -> Option<&'f TrackedFailure> {
        let difference = &self.difference;
        let mut first = None;
        for failure in failures {
            let observed = &failure.finding;
            if observed.step.index != difference.step || observed.blamed != difference.blamed {
                continue;
            }
            if words::difference(observed) == difference.detail {
                return Some(failure);
            }
            first = first.or(Some(failure));
        }
        first
    }

    /// The way to recover items that the finding counts against, if any.
    fn blamed_path(&self) -> Option<RecoveryPath> {
        match self.difference.blamed {
            // The step's own request has failed. That counts against its path only if it means lost data, and not if a
            // message is wrong.
            Blamed::Step if self.tier() == Tier::Data => self.origin.path,
            blamed => blamed.path(),
        }
    }

    /// Builds the finding for this step. `failures` are those of the whole program.
    pub fn finding(&self, failures: &[TrackedFailure]) -> FailureGroup {
        let difference = &self.difference;
        let program = &self.execution.program;
        let tier = self.tier();
        let heading = self.heading();
        let explained = self.explained();
        let failure = self.shown_failure(failures);
        // Unreadable files of an export violate a more specific clause than that of their step.
        let clause = failure.and_then(|it| rule_of_files(&it.finding)).unwrap_or(heading.clause);
        let cause = format!("{}: {}", heading.subject, difference.cause);
        let detail = match explained.and_then(words::insight) {
            Some(insight) => format!("{insight}; {}", difference.detail),
            None => difference.detail.clone(),
        };
        FailureGroup {
            title: explained.map(words::cause),
            whole: Some(program.clone()),
            clause: clause.to_owned(),
            failure: failure.cloned().map(Arc::new),
            step: difference.step,
            is_of_live_table: self.blames_live_table() || self.is_live_read(),
            path: self.blamed_path(),
            has_wrong_items: difference.is_about_items,
            symptom: Some(difference.cause.clone()),
            ..FailureGroup::new(tier, cause, detail)
        }
    }
}
