//! Decides which *losses* of a result the user's expectation file lists. A loss is a missing or wrong item, or a table
//! or backup that is gone.
//!
//! Losses are treated more strictly than other failures: an outdated file, `--tier`, or weak evidence for the rest of
//! the case does not excuse them.

use std::cell::LazyCell;

use lookback_case_format::knowledge::{Weight, losses_at};
use lookback_findings::finding::{Finding, Findings, StepId, Tier};
use lookback_findings::verdict::{CaseResult, Verdict};
use lookback_reporting::losses::{Excuse, Loss};

use super::changes::Change;
use super::{Criteria, Expectations};

impl Criteria {
    /// The losses of a result, each marked as excused if the file lists it. Wrong items are no loss if the evidence
    /// about DynamoDB disagrees on which items are right.
    pub fn losses_of(&self, run: &CaseResult) -> Vec<Loss> {
        let evidence = self.case_evidence.get(&run.id);
        let clause = evidence.map(|it| it.clause()).unwrap_or_default();
        // A result that was read from a file has no list of losses, so they are derived from its findings.
        let stored = run.failure.iter().filter(|_| run.losses.is_empty());
        let stored = stored.flat_map(|it| losses_at(&run.id, clause, it, |_| None));
        let seen = run.losses.iter().map(|it| (it.entry.to_loss(), &*it.finding));
        let file = self.rules.expectations.as_ref();
        // A case may have hundreds of losses, and a comparison with the file goes through all of them.
        let changed_steps = LazyCell::new(|| file.map(|it| it.changed_steps(run)).unwrap_or_default());
        let mut losses = Vec::new();
        for (loss, finding) in seen.chain(stored) {
            let alone = Findings(vec![finding.clone()]);
            if self.weight(&run.id, Some(&alone)) == Weight::Firm {
                let is_changed = || changed_steps.contains(&&finding.step);
                let is_listed = file.is_some_and(|it| it.lists_loss(run, &loss, finding, is_changed));
                losses.push(Loss { excuse: is_listed.then_some(Excuse::Expectations), ..loss });
            }
        }
        losses
    }
}

impl Expectations {
    /// The steps at which a known failure has a difference that its entry lacks.
    fn changed_steps<'r>(&self, run: &'r CaseResult) -> Vec<&'r StepId> {
        let Some((known, failure)) = self.differences.get(&run.id).zip(run.failure.as_ref()) else {
            return Vec::new();
        };
        let (_, changes) = known.compare(failure, Tier::Wording);
        let steps = changes.iter().filter_map(|change| match change {
            Change::New { position, .. } => Some(&failure.0.get(*position)?.step),
            Change::Gone { .. } => None,
        });
        steps.collect()
    }

    /// `is_changed` says whether the step of the loss is one of the [changed](Self::changed_steps) ones.
    fn lists_loss(&self, run: &CaseResult, loss: &Loss, finding: &Finding, is_changed: impl Fn() -> bool) -> bool {
        if self.goes_by_causes(&run.id) {
            return self.lists_cause_of(finding);
        }
        let known = match (self.listed_verdict(&run.id), self.differences.get(&run.id)) {
            (Verdict::Fail, Some(known)) => known,
            // An entry without differences lets its case fail in any way.
            (Verdict::Fail, None) => return true,
            (verdict, _) => return verdict == Verdict::Indeterminate && loss.doubt.is_some(),
        };
        let Some(failure) = &run.failure else {
            return known.has(finding);
        };
        if !run.shows(finding) {
            // The result does not report this loss as a failure. It may instead have ended early at the same step.
            let mut ends = failure.0.iter().filter(|it| it.early_end_verdict().is_some());
            return known.has(finding) || ends.any(|it| it.step == finding.step && known.has(it));
        }
        // `loss_varies`: reruns have shown that the size of the listed loss varies by chance.
        (run.check_log.loss_varies || !is_changed()) && known.has_step_of(finding)
    }
}
