//! Which losses of a result the user's expectations list. Nothing else excuses one: not the age of the file, a tier, or weak evidence
//! for the rest of its case.

use lookback_reporting::losses::{Excuse, Loss};

use super::changes::Change;
use super::{Criteria, Expectations};
use crate::finding::{Finding, Findings, Tier};
use crate::knowledge::{Weight, losses_at};
use crate::verdict::{CaseResult, Verdict};

impl Criteria {
    /// The losses of a result, with their excuses. Wrong items are no loss where the sources disagree on which items are right.
    pub fn losses_of(&self, run: &CaseResult) -> Vec<Loss> {
        let evidence = self.case_evidence.get(&run.id);
        let clause = evidence.map(|it| it.clause()).unwrap_or_default();
        // A result from a file has only its findings.
        let stored = run.failure.iter().filter(|_| run.losses.is_empty());
        let stored = stored.flat_map(|it| losses_at(&run.id, clause, it, |_| None));
        let seen = run
            .losses
            .iter()
            .map(|it| (it.entry.to_loss(), &*it.finding));
        let mut losses = Vec::new();
        for (loss, finding) in seen.chain(stored) {
            let alone = Findings(vec![finding.clone()]);
            if self.weight(&run.id, Some(&alone)) == Weight::Firm {
                let file = self.rules.expectations.as_ref();
                let is_listed = file.is_some_and(|it| it.lists_loss(run, &loss, finding));
                losses.push(Loss {
                    excuse: is_listed.then_some(Excuse::Expectations),
                    ..loss
                });
            }
        }
        losses
    }
}

impl Expectations {
    fn lists_loss(&self, run: &CaseResult, loss: &Loss, finding: &Finding) -> bool {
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
            // The result has only the doubt about this loss.
            let mut ends = failure
                .0
                .iter()
                .filter(|it| it.early_end_verdict().is_some());
            return known.has(finding) || ends.any(|it| it.step == finding.step && known.has(it));
        }
        let (_, changes) = known.compare(failure, Tier::Wording);
        let is_new = changes.iter().any(|change| {
            matches!(change, Change::New { position, .. }
                if failure.0.get(*position).is_some_and(|it| it.step == finding.step))
        });
        // Further runs have shown that the listed loss has no fixed size.
        (!is_new || run.trail.loss_varies) && known.has_step_of(finding)
    }
}
