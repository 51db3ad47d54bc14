//! Finds the first wrong step of a shrunk case, if its check has only seen a consequence.

use lookback_cases::program::Program;
use lookback_cases::run::CaseResult;

use super::{Failing, Shrinker, first};
use crate::sequence::Sequence;
use crate::step;
use crate::{literal, oracle};

/// For each restored or imported table that is used further, the steps up to a check of its items.
fn checks_of_copies(sequence: &Sequence) -> Vec<Sequence> {
    let (setup, check) = (sequence.setup(), sequence.check());
    let checks = setup.iter().enumerate().filter_map(|(position, step)| {
        let copy = step.created_copy()?;
        let end = sequence.after_polls(position).min(setup.len());
        let is_checked = end == setup.len() && check.scanned() == Some((copy, None));
        let mut steps = setup.get(..end).filter(|_| !is_checked)?.to_vec();
        let at_s = steps.last()?.marks.at_s;
        steps.push(step::items(copy, None, Vec::new()).with(|it| it.marks.at_s = at_s));
        Some(Sequence {
            subject: None,
            ..sequence.with_steps(steps)
        })
    });
    checks.collect()
}

impl<S: Fn(Program) -> F, F: Future<Output = Option<CaseResult>>> Shrinker<'_, S> {
    /// A case that ends at an earlier step which `best` needs, and which the service gets wrong.
    pub(super) async fn origin(&mut self, best: &Failing) -> Option<Failing> {
        let mut wrong = best
            .earlier
            .first()
            .map(|it| (best.sequence.clone(), it.clone()));
        for sequence in checks_of_copies(&best.sequence) {
            if wrong.is_some() || self.has_ended() {
                break;
            }
            // Which items a restore of the latest time has depends on the service's lag, so the model's are no measure.
            if let Some((sequence, _)) = self.heard(oracle::completed(sequence).await)?
                && oracle::passes_without_lag(&sequence).await
            {
                let seen = self.run_once(&sequence, &best.failure, true).await?;
                let mut failures = seen.same.into_iter().chain(seen.unlike);
                wrong = failures
                    .find(|it| it.mismatch().is_some())
                    .map(|it| (sequence, it));
            }
        }
        let (sequence, failure) = wrong.filter(|_| !self.has_ended())?;
        let (program, last) = (sequence.program(self.clause)?, first::last_step(&failure));
        let whole = literal::of_program(&program, last, sequence.is_scenario)?;
        let before = (self.variants.clone(), self.repeats);
        let origin = Box::pin(self.first(&whole, &failure)).await.ok();
        match origin {
            Some(_) => self.others.clear(),
            None => (self.variants, self.repeats) = before,
        }
        origin
    }
}
