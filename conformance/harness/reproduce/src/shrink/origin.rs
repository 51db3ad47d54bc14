//! Finds the *origin* of a failure: an earlier wrong step, of which the check saw only a consequence. `Shrinker::minimise` then shrinks
//! that failure instead. A *copy* is a restored or imported table.
//!
//! The *check* is the step that fails, which is the last step of a shrunk case.

use super::service::Likeness;
use super::{Failing, Service, Shrinker, first};
use crate::sequence::Sequence;
use crate::symptom::Failure;
use crate::{literal, oracle, step};

/// For each restored or imported table, the steps up to its creation, and then a check of its items. The check that the sequence
/// already has is left out.
fn checks_of_copies(sequence: &Sequence) -> Vec<Sequence> {
    let check = sequence.check();
    let mut sequences = Vec::new();
    for (position, step) in sequence.setup().iter().enumerate() {
        let Some(copy) = step.created_copy() else {
            continue;
        };
        let end = sequence
            .after_polls(position)
            .min(sequence.check_position());
        let is_checked = check.scanned_table() == Some(copy) && check.index().is_none();
        if is_checked && end == sequence.check_position() {
            continue;
        }
        let mut steps = Vec::from_iter(sequence.iter().take(end).cloned());
        let scan = step::items(copy, None, Vec::new()).at_time_of(steps.last().unwrap_or(step));
        steps.push(scan);
        sequences.push(Sequence {
            subject: None,
            ..sequence.with_steps(steps)
        });
    }
    sequences
}

impl<S: Service> Shrinker<'_, S> {
    /// A case that ends at an earlier step which `best` needs, and which the service gets wrong.
    pub(super) async fn origin(&mut self, best: &Failing) -> Option<Failing> {
        let (sequence, failure) = match best.earlier.first() {
            Some(failure) => (best.sequence.clone(), failure.clone()),
            None => self.first_wrong_copy(best).await?,
        };
        if self.has_ended() {
            return None;
        }
        let program = sequence.program(self.clause)?;
        let whole =
            literal::of_program(&program, first::last_step(&failure), sequence.is_scenario)?;

        // The search for a first sequence overwrites these, and `best` needs them back if it finds none.
        let variants = self.variants.clone();
        let repeats = self.repeats;
        let Ok(origin) = Box::pin(self.first(&whole, &failure)).await else {
            self.variants = variants;
            self.repeats = repeats;
            return None;
        };
        self.others.clear();
        Some(origin)
    }

    /// The first restored or imported table that has wrong items: the sequence that shows it, and the failure.
    async fn first_wrong_copy(&self, best: &Failing) -> Option<(Sequence, Failure)> {
        for sequence in checks_of_copies(&best.sequence) {
            if self.has_ended() {
                break;
            }
            let Some(oracle::Completed { sequence, .. }) = self.completed(sequence).await else {
                continue;
            };
            // Skip restores to the latest time: their items depend on the service's lag, which the model does not know.
            if !oracle::passes_without_lag(&sequence).await {
                continue;
            }
            let seen = self
                .run_once(&sequence, &best.failure, Likeness::Same)
                .await?;
            let mut failures = seen.same.into_iter().chain(seen.unlike);
            if let Some(failure) = failures.find(|it| it.mismatch().is_some()) {
                return Some((sequence, failure));
            }
        }
        None
    }
}
