//! Finds the first literal sequence that shows a failure, from which the `Shrinker` starts.
//!
//! An *ending* is a choice of check and of its position. A *guess* is a part of the case that may be enough to show the failure. A
//! *detour* is a rerun without the steps that the service gets wrong for unrelated reasons.
//!
//! - A *sequence* is a case as a flat list of literal steps.
//! - The *check* is the step that fails, which is the last step of a shrunk case.
//! - A *variant* is the reference model with one set of choices for what DynamoDB leaves open.

use std::collections::BTreeSet;

use lookback_cases::finding::StepKind;

use super::service::Likeness;
use super::{Failing, NotReproduced, Service, Shrinker, chance, is_worth_asking};
use crate::oracle::{self, Completed, Rejections};
use crate::sequence::Sequence;
use crate::start::{self, Ending};
use crate::step::{self, Step};
use crate::subject::Subject;
use crate::symptom::Failure;
use crate::{edit, field, tidy};

/// The most runs in one series of detours.
const DETOURS_MAX: usize = 12;
/// A longer guess gets only a fraction of the reruns: it is slow, and its many calls already give a race more chances.
const SHORT_STEPS_MAX: usize = 40;
const LONG_GUESS_DIVISOR: u32 = 4;

/// What a search assumes about a failure.
#[derive(Clone, Copy, PartialEq)]
enum Assumed {
    Reliable,
    /// It may be a race, so the search tries few guesses, and runs each many times.
    Flaky,
}

/// The index of the last step of the case that the failure needs. `None` if any later step may be needed.
pub fn last_step(failure: &Failure) -> Option<usize> {
    if failure.is_changed_source() {
        return None;
    }
    failure.position()
}

/// The candidates for a first sequence, the smallest first.
fn guesses(sequence: Sequence, failure: &Failure, assumed: Assumed) -> Vec<Sequence> {
    let mut parts = edit::guesses(&sequence, failure);
    if assumed == Assumed::Flaky {
        parts = Vec::from_iter(parts.first().into_iter().chain(parts.last()).cloned());
    }
    parts.push(sequence);
    let mut bases = Vec::new();
    if assumed == Assumed::Reliable {
        bases.extend(parts.iter().filter_map(serial_form));
    }
    bases.extend(parts);

    let mut guesses = Vec::new();
    for base in bases {
        let mut forms = Vec::new();
        // Try without faults first. The title names any remaining fault as the trigger, even if the case is not shrunk further.
        if assumed == Assumed::Reliable && base.any(|step| step.fault().is_some()) {
            forms.extend(edit::applied(&base, &edit::without_faults(&base)));
        }
        // The reference server has no PartiQL, so a test keeps its statements only if the failure needs them.
        if base.any(Step::is_single_statement) {
            forms.extend(edit::without_statements(&base));
        }
        forms.push(base);
        for form in forms {
            if !guesses.contains(&form) {
                guesses.push(form);
            }
        }
    }
    guesses
}

fn serial_form(sequence: &Sequence) -> Option<Sequence> {
    if sequence.is_concurrent() {
        return edit::without_overlap(sequence);
    }
    Some(sequence.clone())
}

impl<S: Service> Shrinker<'_, S> {
    /// The first literal sequence that shows the failure.
    pub(super) async fn first(
        &mut self,
        whole: &Sequence,
        failure: &Failure,
    ) -> Result<Failing, NotReproduced> {
        (self.limits.progress)(0, whole.steps.len());
        let (positions, failure) = self.suspects(whole, failure).await;
        let finding = failure.finding();
        let of_field = finding
            .assertion
            .as_ref()
            .and_then(|assertion| field::ending(whole, assertion, finding.operation()));
        let (whole, endings) = match of_field {
            Some((with_variables, ending)) => (with_variables, vec![ending]),
            None => (whole.clone(), start::endings(whole, &positions, &failure)),
        };
        let mut why = NotReproduced::ByModel;
        for assumed in [Assumed::Reliable, Assumed::Flaky] {
            for ending in &endings {
                match self.first_with(ending, &whole, &failure, assumed).await {
                    Err(NotReproduced::ByModel) => {}
                    Err(NotReproduced::ByService) => why = NotReproduced::ByService,
                    found_or_stopped => return found_or_stopped,
                }
            }
            // Each run of a flaky failure would take all the waits of its case.
            let is_slow = !self.limits.has_movable_clock && !self.is_hasty && whole.waits_s() > 0.0;
            if why != NotReproduced::ByService || is_slow {
                break;
            }
        }
        Err(why)
    }

    /// The positions of the literal steps that may have failed, and the failure as they show it.
    async fn suspects(&self, whole: &Sequence, failure: &Failure) -> (Vec<usize>, Failure) {
        let positions = start::positions(whole, failure.finding());
        let is_of_preparation = failure.finding().step.kind == StepKind::Preparation;
        if positions.len() > 1
            && (last_step(failure).is_some() || is_of_preparation)
            && let Some((position, found)) = self.locate(whole, &positions, failure).await
        {
            return (vec![position], found);
        }
        (positions, failure.clone())
    }

    /// Runs the case to find out which of the steps of a loop, or of a round of generated writes, has failed, and how.
    async fn locate(
        &self,
        whole: &Sequence,
        positions: &[usize],
        wanted: &Failure,
    ) -> Option<(usize, Failure)> {
        // An empty wait replaces a removed step, so that the other steps keep their positions.
        let placeholder = || step::wait(0.0);
        let mut steps = Vec::new();
        for (position, step) in whole.iter().enumerate().take(positions.last()? + 1) {
            if positions.contains(&position) {
                steps.push(step.clone());
            } else {
                steps.push(start::unchecked(step).unwrap_or_else(placeholder));
            }
        }
        let mut sequence = whole.with_steps(steps);
        for _ in 0..DETOURS_MAX {
            let result = self.service.run(sequence.program(self.clause)?).await?;
            let failures = Failure::all_of(&result.failure?);
            let mut of_suspects = Vec::from_iter(&failures);
            of_suspects.retain(|it| it.position().is_some_and(|at| positions.contains(&at)));
            let same = of_suspects.iter().find(|it| it.is_like(wanted));
            let similar = of_suspects.iter().find(|it| it.resembles(wanted));
            if let Some(&found) = same.or(similar) {
                return Some((found.position()?, found.clone()));
            }
            if self.has_ended() {
                return None;
            }
            // Another failure has ended the run too early.
            let blocking = failures.iter().filter_map(Failure::position).max()?;
            *sequence.steps.get_mut(blocking)? = placeholder();
        }
        None
    }

    /// The first guess that shows the failure with this ending.
    async fn first_with(
        &mut self,
        ending: &Ending,
        whole: &Sequence,
        failure: &Failure,
        assumed: Assumed,
    ) -> Result<Failing, NotReproduced> {
        let mut sequence = ending.of(whole, failure.finding());
        sequence.subject = match assumed {
            Assumed::Reliable => Subject::of(&sequence, failure),
            // A flaky failure may affect a different item in each run, so track none.
            Assumed::Flaky => None,
        };
        let likeness = if ending.is_original {
            Likeness::Same
        } else {
            Likeness::Similar
        };
        let original = self.intended_rejections(&sequence).await;
        let mut why = NotReproduced::ByModel;
        let mut guesses = guesses(sequence, failure, assumed).into_iter().peekable();
        while let Some(guess) = guesses.next() {
            if self.is_stopped() {
                return Err(NotReproduced::OutOfTime);
            }
            self.repeats = self.repeats_of_guess(&guess, assumed);
            let is_whole = guesses.peek().is_none();
            let failing = match self.confirm(guess, failure, likeness).await {
                Ok(failing) => failing,
                Err(NotReproduced::ByService) => {
                    why = NotReproduced::ByService;
                    continue;
                }
                Err(_) => continue,
            };
            let Some(variants) = self.agreeing_variants(&failing.sequence, is_whole).await else {
                continue;
            };
            self.variants = variants;
            if original
                .as_ref()
                .is_none_or(|it| failing.rejections.are_among(it))
            {
                return Ok(failing);
            }
        }
        Err(why)
    }

    /// The errors that the model returns for a sequence that may be testing an error. A guess must not change them. `None` for any other
    /// sequence.
    async fn intended_rejections(&self, sequence: &Sequence) -> Option<Rejections> {
        if !sequence.check().wants_error() && !sequence.is_scenario && !sequence.mentions("FAILED")
        {
            return None;
        }
        Some(self.completed(sequence.clone()).await?.rejections)
    }

    fn repeats_of_guess(&self, guess: &Sequence, assumed: Assumed) -> u32 {
        if assumed == Assumed::Reliable || self.has_ended() {
            1
        } else if guess.steps.len() <= SHORT_STEPS_MAX {
            chance::REPEATS_MAX
        } else {
            chance::REPEATS_MAX / LONG_GUESS_DIVISOR
        }
    }

    /// Runs a guess, and again without the steps before its check that the service gets wrong. Returns the last form that has
    /// shown the failure.
    async fn confirm(
        &self,
        guess: Sequence,
        wanted: &Failure,
        likeness: Likeness,
    ) -> Result<Failing, NotReproduced> {
        let mut confirmed = Err(NotReproduced::ByModel);
        let mut next = guess;
        for _ in 0..DETOURS_MAX {
            let Some(Completed {
                sequence,
                rejections,
            }) = self.completed(next).await
            else {
                break;
            };
            let seen = self.run(&sequence, wanted, likeness).await;
            let wrong_steps =
                BTreeSet::from_iter(seen.earlier.iter().filter_map(Failure::position));
            if let Some(failure) = seen.same {
                confirmed = Ok(Failing {
                    sequence: sequence.clone(),
                    failure,
                    rejections,
                    earlier: seen.earlier,
                });
            } else if confirmed.is_err() {
                confirmed = Err(NotReproduced::ByService);
            }
            match self.detour(sequence, &wrong_steps) {
                Some(detour) => next = detour,
                None => break,
            }
        }
        confirmed
    }

    /// A sequence that avoids the steps at these positions: by a transaction in place of a statement, or else by leaving them out.
    fn detour(&self, sequence: Sequence, wrong_steps: &BTreeSet<usize>) -> Option<Sequence> {
        let mut wrong = wrong_steps.iter().filter_map(|it| sequence.steps.get(*it));
        if wrong.any(Step::is_statement)
            && let Some(plain) = edit::without_statements(&sequence)
            && plain != sequence
        {
            return Some(plain);
        }
        if wrong_steps.is_empty() || self.is_stopped() {
            return None;
        }
        tidy::without(sequence, wrong_steps)
    }

    /// The variants of the model that pass a sequence. `None` if too few do. A partial guess must pass on all of them. The whole case
    /// (`is_whole`) need only pass on the exact variant, because any assumption that it makes was in the original too.
    async fn agreeing_variants(&self, sequence: &Sequence, is_whole: bool) -> Option<Vec<u64>> {
        let program = sequence.program(self.clause)?;
        let mut variants = Vec::new();
        for variant in oracle::VARIANTS {
            let agrees = !is_worth_asking(variant, &program)
                || self.unless_oracle_failed(oracle::allows(variant, &program).await) == Some(true);
            if agrees {
                variants.push(variant);
            } else if variant == oracle::EXACT || !is_whole {
                return None;
            }
        }
        Some(variants)
    }
}
