//! Reports wrong fields, such as an item count or a size, in the responses and files of a program of backups, restores,
//! exports and imports.
//!
//! A wrong field does not stop a program. The runner lists it among the `further_findings`, with an `assertion` that
//! says which step and which field are wrong. The assertion's *topic* is the same for all responses that show this
//! field wrong. `findings.rs` calls this file to report each topic once.
//!
//! Two types are named `Finding` here. A [`finding::Finding`] is one difference that the runner has observed in one
//! step. A plain [`FailureGroup`] is a class of such differences, as the report of the whole run lists it.

use std::collections::BTreeSet;
use std::sync::Arc;

use lookback_findings::finding::{self, Findings, Tier};
use lookback_findings::words;
use lookback_reproduce::TrackedFailure;

use super::{FailureGroup, RecoverySummary};
use crate::run::recovery::Execution;

/// A program reads the items of a restored copy within this many steps after it describes the job that made the copy.
const STEPS_UNTIL_READ: usize = 3;

impl Execution {
    /// One finding for each wrong field, at the first response that shows it. `others` are the program's other
    /// findings.
    pub(super) fn wrong_fields(&self, others: &[FailureGroup]) -> Vec<FailureGroup> {
        // A *loss* is a finding of missing or wrong items, and `first_loss` is the index of the first step that has
        // one.
        let losses = others.iter().filter(|it| it.tier == Tier::Data);
        let first_loss = losses.filter_map(|it| it.step).min();
        let mut seen_topics = BTreeSet::new();
        let mut findings = Vec::new();
        for wrong in &self.run.check_log.further_findings {
            let Some(assertion) = &wrong.assertion else {
                continue;
            };
            // Skip a wrong count or size if wrong data was found before it or shortly after, because it is then only a
            // consequence.
            let follows_from_loss =
                assertion.may_follow_loss && first_loss.is_some_and(|step| step <= assertion.step + STEPS_UNTIL_READ);
            if follows_from_loss || is_reported_among(others, wrong) {
                continue;
            }
            let is_first_of_topic = seen_topics.insert(&assertion.topic);
            if is_first_of_topic && let Some(finding) = self.finding_of_field(wrong) {
                findings.push(finding);
            }
        }
        findings
    }

    /// Converts the runner's observation of a wrong field to a finding of the run.
    fn finding_of_field(&self, wrong: &finding::Finding) -> Option<FailureGroup> {
        let assertion = wrong.assertion.as_ref()?;
        // `all_of` returns at most one failure for one observation, and none if no test could show it.
        let failure = TrackedFailure::all_of(&Findings(vec![wrong.clone()])).pop()?;
        // The report has the clause in its heading, so the detail leaves it out.
        let mut uncited = wrong.clone();
        let clause = uncited.clause.take().unwrap_or_default();
        let detail = words::difference(&uncited);
        Some(FailureGroup {
            whole: Some(self.program.clone()),
            clause,
            failure: Some(Arc::new(failure)),
            step: Some(assertion.step),
            ..FailureGroup::new(wrong.tier()?, assertion.title.clone(), detail)
        })
    }
}

/// Whether one of `findings` is about the same place in the response to the same operation.
fn is_reported_among(findings: &[FailureGroup], wrong: &finding::Finding) -> bool {
    let mut observations = findings.iter().filter_map(FailureGroup::observed);
    observations.any(|it| it.operation() == wrong.operation() && it.has_place_of(wrong))
}

impl FailureGroup {
    /// What identifies the wrong field, if the finding is about one.
    pub(super) fn topic(&self) -> Option<&str> {
        let assertion = self.observed()?.assertion.as_ref()?;
        Some(&assertion.topic)
    }

    pub(crate) fn is_of_field(&self) -> bool {
        self.topic().is_some()
    }

    /// Whether both findings are about the same wrong field. Two programs may have first seen it in different
    /// responses.
    pub(super) fn has_field_of(&self, other: &Self) -> bool {
        self.is_of_field() && self.topic() == other.topic()
    }
}

impl RecoverySummary {
    /// Whether any new finding ends the search. A wrong field does not, because stopping for it could hide a loss of
    /// data.
    pub(crate) fn ends_search(&self) -> bool {
        self.new_findings().any(|it| !it.is_of_field())
    }
}
