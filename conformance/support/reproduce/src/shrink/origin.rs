//! Finds the first wrong step of a shrunk case, if its check has only seen a consequence.

use lookback_cases::case::Case;
use lookback_cases::run::CaseResult;
use serde_json::json;

use super::{Failing, Shrinker, first};
use crate::json::Json;
use crate::sequence::{AT_S, Sequence};
use crate::{literal, oracle, step};

/// For each restored or imported table that is used further, the steps up to a check of its items.
fn checks_of_copies(sequence: &Sequence) -> Vec<Sequence> {
    let setup = sequence.setup();
    let checks = setup.iter().enumerate().filter_map(|(position, step)| {
        let copy = step::created_table(step).filter(|_| step::operation(step) != "CreateTable")?;
        let polls = setup.iter().skip(position + 1);
        let end = position
            + 1
            + polls
                .take_while(|it| step::awaits_work(it) || it.has("wait_s"))
                .count();
        let is_checked = end == setup.len()
            && sequence.check().at("items") == copy
            && !sequence.check().has("index");
        let mut steps = setup.get(..end).filter(|_| !is_checked)?.to_vec();
        steps.push(json!({ "items": copy, "are": [], AT_S: steps.last()?.at(AT_S) }));
        Some(Sequence {
            subject: None,
            ..sequence.with_steps(steps)
        })
    });
    checks.collect()
}

impl<S: Fn(Case) -> F, F: Future<Output = Option<CaseResult>>> Shrinker<'_, S> {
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
            if let Some((sequence, _)) = self.heard(oracle::completed(sequence).await)? {
                let seen = self.run_once(&sequence, &best.failure, true).await?;
                let mut failures = seen.same.into_iter().chain(seen.unlike);
                wrong = failures
                    .find(|it| it.mismatch().is_some())
                    .map(|it| (sequence, it));
            }
        }
        let (sequence, failure) = wrong.filter(|_| !self.has_ended())?;
        let whole = Sequence {
            is_scenario: sequence.is_scenario,
            ..literal::sequence(&sequence.case(self.clause)?, first::last_step(&failure))?
        };
        let before = (self.variants.clone(), self.repeats);
        let origin = Box::pin(self.first(&whole, &failure)).await.ok();
        match origin {
            Some(_) => self.others.clear(),
            None => (self.variants, self.repeats) = before,
        }
        origin
    }
}
