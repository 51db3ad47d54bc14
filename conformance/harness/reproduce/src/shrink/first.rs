//! Finds the first [`Sequence`] that shows a failure, from which the [`Shrinker`] starts. It has to fail on the
//! *service* under test, and to pass on the reference *model*. Throughout, `whole` is the original case, spelled out as
//! a flat list of steps.
//!
//! The search has three nested loops, and ends at the first success:
//!
//! 1. It assumes that the failure is reliable, and then that it is flaky.
//! 2. It tries each [`FinalCheck`]: a step that may show the failure (the *final check*), and its position.
//! 3. It tries each *guess*: a part of the steps before that check which may be enough, the smallest first.
//!
//! For example, a restored table lacks one of 200 items. The ending is the Scan of that table. The first guess writes
//! only the missing item and one other, and the last guess is the whole case.
//!
//! If nothing is found, each level reports how far its attempts got: [`NotReproduced::ByService`] if any of them passed
//! on the model but did not show the failure on the service, and otherwise [`NotReproduced::ByModel`].

use std::collections::BTreeSet;

use lookback_findings::finding::StepKind;
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Step};
use lookback_sequence::subject::TrackedItem;
use lookback_sequence::symptom::TrackedFailure;

use super::service::Likeness;
use super::{Failing, NotReproduced, ServiceUnderTest, Shrinker, chance};
use crate::oracle::{self, Completed, Rejections};
use crate::start::{self, FinalCheck};
use crate::{edit, field, tidy};

/// How often a sequence runs at most, each time without the steps that the service got wrong for unrelated reasons.
const RERUNS_MAX: usize = 12;
/// A guess with more steps than this is long.
const SHORT_STEPS_MAX: usize = 40;
/// How often a long guess runs at most for a flaky failure. That is less often than a short guess, because a long one
/// is slow, and its many calls already give a race more chances.
const LONG_GUESS_RUNS: u32 = chance::REPEATS_MAX / 4;

/// What a search assumes about a failure.
#[derive(Clone, Copy, PartialEq)]
enum Assumed {
    Reliable,
    /// It may be a race, so the search tries few guesses, and runs each many times.
    Flaky,
}

/// The index of the last step of the case that the failure needs. `None` if any later step may be needed.
pub fn last_needed_step(failure: &TrackedFailure) -> Option<usize> {
    // A backup, a restore or an export has changed the table that it should only read. The failure names the step that
    // has started that job, but only a later step can notice the change.
    if failure.is_changed_source() {
        return None;
    }
    failure.position()
}

/// The endings to try, and the sequence to which they apply. `suspects` are the positions of the steps that may have
/// failed.
fn with_endings(whole: &Sequence, suspects: &[usize], failure: &TrackedFailure) -> (Sequence, Vec<FinalCheck>) {
    let finding = failure.finding();
    // If a field of a response is wrong, `assertion` says what a step has to check to show that. Such a failure has
    // exactly one ending. Its check may need variables that earlier steps store, so `field::ending` also returns
    // `whole` with those added.
    if let Some(assertion) = &finding.assertion
        && let Some((with_variables, ending)) = field::ending(whole, assertion, finding.operation())
    {
        return (with_variables, vec![ending]);
    }
    (whole.clone(), start::endings(whole, suspects, failure))
}

/// The guesses in the order in which they are tried, without duplicates. `sequence` itself comes last.
fn guesses(sequence: Sequence, failure: &TrackedFailure, assumed: Assumed) -> Vec<Sequence> {
    let mut parts = edit::guesses(&sequence, failure);
    let mut bases = Vec::new();
    if assumed == Assumed::Reliable {
        // Such a failure seldom needs concurrency, so all guesses first have their concurrent steps sent one after the
        // other.
        parts.push(sequence);
        bases.extend(parts.iter().filter_map(without_concurrency));
        bases.extend(parts);
    } else {
        // A guess for a flaky failure runs many times, so only three are tried.
        bases.extend(parts.first().cloned());
        bases.extend(parts.pop());
        bases.push(sequence);
    }
    let mut guesses = Vec::new();
    for base in bases {
        for form in simpler_forms_first(base, assumed) {
            if !guesses.contains(&form) {
                guesses.push(form);
            }
        }
    }
    guesses
}

/// Up to three forms of `base`, in the order in which they are tried: without injected faults, without PartiQL, and as
/// it is.
fn simpler_forms_first(base: Sequence, assumed: Assumed) -> Vec<Sequence> {
    let mut forms = Vec::new();
    // Try to drop the faults right away. The title of a test names any remaining fault as the trigger of the failure,
    // which would mislead if shrinking ended before it had removed a needless one.
    if assumed == Assumed::Reliable && base.any(|step| step.fault().is_some()) {
        forms.extend(edit::applied(&base, &edit::without_faults(&base)));
    }
    // The reference server has no PartiQL, so a test should keep its statements only if the failure needs them.
    if base.any(Step::is_single_statement) {
        forms.extend(edit::without_statements(&base));
    }
    forms.push(base);
    forms
}

/// The steps of `whole` up to the last suspect. Only the suspects keep their assertions, and every step keeps its
/// position.
fn with_only_suspects_asserting(whole: &Sequence, suspects: &[usize]) -> Option<Sequence> {
    let last_suspect = *suspects.last()?;
    let mut steps = Vec::new();
    for (position, step) in whole.iter().enumerate().take(last_suspect + 1) {
        if suspects.contains(&position) {
            steps.push(step.clone());
        } else {
            steps.push(start::without_assertions(step).unwrap_or_else(placeholder));
        }
    }
    Some(whole.with_steps(steps))
}

/// A step that does nothing. It replaces a removed step, so that the other steps keep their positions.
fn placeholder() -> Step {
    step::wait(0.0)
}

fn without_concurrency(sequence: &Sequence) -> Option<Sequence> {
    if sequence.is_concurrent() {
        return edit::without_overlap(sequence);
    }
    Some(sequence.clone())
}

impl<S: ServiceUnderTest> Shrinker<'_, S> {
    /// The first sequence that passes on the model and shows the failure on the service.
    pub(super) async fn first_failing(
        &mut self,
        whole: &Sequence,
        failure: &TrackedFailure,
    ) -> Result<Failing, NotReproduced> {
        (self.limits.progress)(0, whole.steps.len());
        let (positions, failure) = self.suspects(whole, failure).await;
        let (whole, endings) = with_endings(whole, &positions, &failure);
        let mut why = NotReproduced::ByModel;
        for assumed in [Assumed::Reliable, Assumed::Flaky] {
            for ending in &endings {
                match self.first_failing_guess(ending, &whole, &failure, assumed).await {
                    Err(NotReproduced::ByModel) => {}
                    Err(NotReproduced::ByService) => why = NotReproduced::ByService,
                    found_or_stopped => return found_or_stopped,
                }
            }
            // Assuming flakiness means many runs of each guess. They can help only if the service is what has failed to
            // show the failure, and they take too long if each has to sleep through the case's waits in real time.
            let sleeps_in_full = !self.limits.has_movable_clock && !self.shortens_waits;
            let is_slow = sleeps_in_full && whole.waits_s() > 0.0;
            if why == NotReproduced::ByModel || is_slow {
                break;
            }
        }
        Err(why)
    }

    /// The positions of the steps of `whole` from which the failure may come, and the failure as they show it. One step
    /// of a case, such as a loop, may have become many steps of `whole`. If so, this runs them on the service to find
    /// the one that fails. If that does not succeed, all of them remain suspects.
    async fn suspects(&self, whole: &Sequence, failure: &TrackedFailure) -> (Vec<usize>, TrackedFailure) {
        let positions = start::suspect_positions(whole, failure.finding());
        let is_of_preparation = failure.finding().step.kind == StepKind::Preparation;
        let can_be_located = last_needed_step(failure).is_some() || is_of_preparation;
        if positions.len() > 1
            && can_be_located
            && let Some(located) = self.locate_failing_step(whole, &positions, failure).await
        {
            return (Vec::from_iter(located.position()), located);
        }
        (positions, failure.clone())
    }

    /// Runs the case, and returns the failure of the one of the steps at `positions` that fails.
    async fn locate_failing_step(
        &self,
        whole: &Sequence,
        positions: &[usize],
        wanted: &TrackedFailure,
    ) -> Option<TrackedFailure> {
        let mut sequence = with_only_suspects_asserting(whole, positions)?;
        let is_of_suspect = |failure: &&TrackedFailure| failure.position().is_some_and(|at| positions.contains(&at));
        for _ in 0..RERUNS_MAX {
            let program = sequence.program(self.clause)?;
            let result = self.service.run(program).await?;
            let failures = TrackedFailure::all_of(&result.failure?);
            let of_suspects = Vec::from_iter(failures.iter().filter(is_of_suspect));
            if let Some(found) = Likeness::Similar.best_match(&of_suspects, wanted) {
                return Some(found.clone());
            }
            if self.is_out_of_budget() {
                return None;
            }
            // Another failure has ended the run too early, so run again without its step.
            let blocking = failures.iter().filter_map(TrackedFailure::position).max()?;
            *sequence.steps.get_mut(blocking)? = placeholder();
        }
        None
    }

    /// The first guess that shows the failure with this ending. Sets `runs_per_candidate` and `variants` to the values
    /// with which that guess was confirmed, so that shrinking goes on with them. After an error, they may hold the
    /// values of a discarded guess.
    async fn first_failing_guess(
        &mut self,
        ending: &FinalCheck,
        whole: &Sequence,
        failure: &TrackedFailure,
        assumed: Assumed,
    ) -> Result<Failing, NotReproduced> {
        let mut sequence = ending.applied_to(whole, failure.finding());
        // The subject is the wrong item. A shorter sequence counts as failing only if that same item is still wrong.
        sequence.subject = match assumed {
            Assumed::Reliable => TrackedItem::of(&sequence, failure),
            // A flaky failure may affect a different item in each run, so track none.
            Assumed::Flaky => None,
        };
        // A check other than the step that has originally failed cannot fail in quite the same way, so a rough match is
        // enough for it.
        let likeness = if ending.is_original { Likeness::Same } else { Likeness::Similar };
        let intended = self.intended_rejections(&sequence).await;
        let mut why = NotReproduced::ByModel;
        let mut guesses = guesses(sequence, failure, assumed).into_iter().peekable();
        while let Some(guess) = guesses.next() {
            if self.is_stopped() {
                return Err(NotReproduced::OutOfTime);
            }
            self.runs_per_candidate = self.runs_of_guess(&guess, assumed);
            // `guesses` puts the whole case last.
            let is_whole = guesses.peek().is_none();
            let failing = match self.run_guess(guess, failure, likeness).await {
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
            let keeps_intended_errors = match &intended {
                Some(intended) => failing.rejections.are_no_worse_than(intended),
                None => true,
            };
            if keeps_intended_errors {
                return Ok(failing);
            }
        }
        Err(why)
    }

    /// If the sequence may be about an error, what the model rejects in it: the message with which its final check
    /// fails, and whether an import fails. A guess must get the same message and no newly failed import, or it would
    /// test another error than the case did. `None` for any other sequence, or if the model cannot run it.
    async fn intended_rejections(&self, sequence: &Sequence) -> Option<Rejections> {
        // A case that expects an import or an export to fail has the status `FAILED` somewhere in its steps.
        let expects_failed_job = sequence.mentions("FAILED");
        // A handwritten case tests one rule of DynamoDB, and that rule may be about an error.
        let may_test_error = sequence.check().wants_error() || sequence.is_handwritten || expects_failed_job;
        if !may_test_error {
            return None;
        }
        Some(self.with_expectations(sequence.clone()).await?.rejections)
    }

    /// How often a guess runs on the service without showing the failure before it is discarded.
    fn runs_of_guess(&self, guess: &Sequence, assumed: Assumed) -> u32 {
        if assumed == Assumed::Reliable || self.is_out_of_budget() {
            1
        } else if guess.steps.len() <= SHORT_STEPS_MAX {
            chance::REPEATS_MAX
        } else {
            LONG_GUESS_RUNS
        }
    }

    /// Lets the model fill in what a guess expects, and runs it on the service. If the service also gets steps before
    /// the final check wrong, the guess runs again without them, so that the test shows only one defect. Returns the
    /// last form that has shown the `wanted` failure.
    async fn run_guess(
        &self,
        guess: Sequence,
        wanted: &TrackedFailure,
        likeness: Likeness,
    ) -> Result<Failing, NotReproduced> {
        let mut last_failing = None;
        let mut why = NotReproduced::ByModel;
        let mut next = guess;
        for _ in 0..RERUNS_MAX {
            let Some(completed) = self.with_expectations(next).await else {
                break;
            };
            let Completed { sequence, rejections } = completed;
            let seen = self.run_until_failing(&sequence, wanted, likeness).await;
            let wrong_steps = BTreeSet::from_iter(seen.earlier.iter().filter_map(TrackedFailure::position));
            if let Some(failure) = seen.matching {
                last_failing = Some(Failing { sequence: sequence.clone(), failure, rejections, earlier: seen.earlier });
            } else {
                why = NotReproduced::ByService;
            }
            match self.without_wrong_steps(sequence, &wrong_steps) {
                Some(shorter) => next = shorter,
                None => break,
            }
        }
        last_failing.ok_or(why)
    }

    /// A sequence that avoids the steps at these positions: by transactions in place of PartiQL, or else by leaving the
    /// steps out. `None` if there is nothing to avoid, or shrinking was stopped.
    fn without_wrong_steps(&self, sequence: Sequence, wrong_steps: &BTreeSet<usize>) -> Option<Sequence> {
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

    /// The [variants](oracle::VARIANTS) of the model that pass a sequence. Each variant is another legal way to decide
    /// what DynamoDB leaves open. Returns `None` if too few pass.
    ///
    /// A partial guess must pass on all of them, so that removing steps cannot add an assumption that a correct service
    /// may break. The whole case (`is_whole`) need only pass on the exact variant, because any assumption that it makes
    /// was in the original too.
    async fn agreeing_variants(&self, sequence: &Sequence, is_whole: bool) -> Option<Vec<u64>> {
        let program = sequence.program(self.clause)?;
        let mut variants = Vec::new();
        for variant in oracle::VARIANTS {
            if self.passes_on_variant(variant, &program).await {
                variants.push(variant);
            } else if variant == oracle::EXACT || !is_whole {
                return None;
            }
        }
        Some(variants)
    }
}
