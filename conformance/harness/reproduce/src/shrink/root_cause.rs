//! Finds the root cause of a failure: an earlier wrong step, of which the failing last step (the *final check*) saw
//! only a consequence. `Shrinker::shrink` then shrinks that earlier failure instead.
//!
//! For example, a table is restored, the restored table is exported, and the export lacks an item. If a Scan shows that
//! the restored table already lacks it, the defect is in the restore, and the test needs no export.

use lookback_sequence::sequence::Sequence;
use lookback_sequence::symptom::TrackedFailure;
use lookback_sequence::{literal, step};

use super::service::Likeness;
use super::{Failing, ServiceUnderTest, Shrinker, first};
use crate::oracle;

/// For each restored or imported table (a *copy*), a sequence of the steps up to its creation, followed by a Scan of
/// its items. The expected items are still empty, for the model to fill in. A copy is left out if `sequence` already
/// ends with just that Scan.
fn checks_of_copies(sequence: &Sequence) -> Vec<Sequence> {
    let check = sequence.check();
    let mut sequences = Vec::new();
    for (position, step) in sequence.setup().iter().enumerate() {
        let Some(copy) = step.created_copy() else {
            continue;
        };
        // The copy can be scanned once the polls for its completion are over.
        let end = sequence.after_polls(position).min(sequence.check_position());
        let is_checked = check.scanned_table() == Some(copy) && check.index().is_none();
        if is_checked && end == sequence.check_position() {
            continue;
        }
        let mut steps = Vec::from_iter(sequence.iter().take(end).cloned());
        let previous = steps.last().unwrap_or(step);
        let scan = step::items_from_oracle(copy).at_time_of(previous);
        steps.push(scan);
        sequences.push(Sequence {
            // The subject is the wrong item of the original failure. The new Scan may find any item wrong.
            subject: None,
            ..sequence.with_steps(steps)
        });
    }
    sequences
}

impl<S: ServiceUnderTest> Shrinker<'_, S> {
    /// Looks for an earlier failure within `best`, the smallest failing case so far, and returns a case that ends with
    /// it. That is the first step before the final check which the service already gets wrong, or else a new Scan of
    /// the first wrong copy.
    ///
    /// If there is such a case, the shrinker is set up for it: `variants` and `runs_per_candidate` are now those of the
    /// new case, and `other_defects` is empty.
    pub(super) async fn root_cause(&mut self, best: &Failing) -> Option<Failing> {
        let (sequence, failure) = match best.earlier.first() {
            Some(failure) => (best.sequence.clone(), failure.clone()),
            None => self.first_wrong_copy(best).await?,
        };
        if self.is_out_of_budget() {
            return None;
        }
        let program = sequence.program(self.clause)?;
        let unshrunk = literal::of_program(&program, first::last_needed_step(&failure), sequence.is_handwritten)?;

        // `first_failing` looks for a sequence that passes on the model and shows `failure` on the service. It
        // overwrites these two fields, so restore them if it finds none, because shrinking then goes on with `best`.
        let variants = self.variants.clone();
        let runs_per_candidate = self.runs_per_candidate;
        let Ok(cause) = Box::pin(self.first_failing(&unshrunk, &failure)).await else {
            self.variants = variants;
            self.runs_per_candidate = runs_per_candidate;
            return None;
        };
        // These are edited forms of `best` that failed in other ways. They are abandoned together with `best`.
        self.other_defects.clear();
        Some(cause)
    }

    /// The first restored or imported table that has wrong items: the sequence that shows it, and the failure.
    async fn first_wrong_copy(&self, best: &Failing) -> Option<(Sequence, TrackedFailure)> {
        for sequence in checks_of_copies(&best.sequence) {
            if self.is_out_of_budget() {
                break;
            }
            let Some(oracle::Completed { sequence, .. }) = self.with_expectations(sequence).await else {
                continue;
            };
            // Skip a sequence whose expected items hold only if the latest restorable time lags behind the clock as it
            // does in the model, as after a restore to that time. The service's lag is unknown, so other items could be
            // correct too.
            if !oracle::passes_without_lag(&sequence).await {
                continue;
            }
            let seen = self.run_once(&sequence, &best.failure, Likeness::Same).await?;
            // Any wrong item counts, whether or not it looks like the failure of `best`.
            let mut failures = seen.matching.into_iter().chain(seen.unmatched);
            if let Some(failure) = failures.find(|it| it.mismatch().is_some()) {
                return Some((sequence, failure));
            }
        }
        None
    }
}
