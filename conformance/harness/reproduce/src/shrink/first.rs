//! Finds the first literal sequence that shows a failure, from which shrinking starts.

use std::collections::BTreeSet;

use lookback_cases::finding::{Insight, StepKind};
use lookback_cases::program::Program;
use lookback_cases::run::CaseResult;

use super::{Failing, NotReproduced, Shrinker, chance, is_worth_asking};
use crate::sequence::Sequence;
use crate::step::{self, Access};
use crate::subject::Subject;
use crate::symptom::Failure;

use crate::{edit, field, oracle, start, tidy};

/// How often the first candidate is freed from steps that the service gets wrong for other reasons.
const DETOURS_MAX: usize = 12;
/// A longer candidate is costly, and repeats more calls by itself, so it gets a quarter of the runs.
const SHORT_STEPS_MAX: usize = 40;

/// The step of its case at which a failure can be checked.
pub fn last_step(failure: &Failure) -> Option<usize> {
    let is_bystander = matches!(failure.0.insight, Some(Insight::ChangedSource(_)));
    failure.0.step.index.filter(|_| !is_bystander)
}

/// The candidates for a first sequence, the smallest first. A failure that `is_flaky` may be a race, and gets few.
fn guesses(sequence: Sequence, failure: &Failure, is_flaky: bool) -> Vec<Sequence> {
    let mut guesses = edit::guesses(&sequence, failure);
    if is_flaky {
        guesses = Vec::from_iter(guesses.first().into_iter().chain(guesses.last()).cloned());
    }
    guesses.push(sequence);
    let serial = guesses
        .iter()
        .filter(|_| !is_flaky)
        .filter_map(|it| match it.is_concurrent() {
            true => edit::without_overlap(it),
            false => Some(it.clone()),
        });
    let serial = Vec::from_iter(serial);
    // The reference server has no PartiQL, so a test keeps its statements only if the failure needs them.
    let pairs = serial.into_iter().chain(guesses).flat_map(|it| {
        let plain = it
            .calls("ExecuteStatement")
            .then(|| edit::without_statements(&it));
        // A title names the fault of its case, even if that is never shrunk.
        let calm = (!is_flaky).then(|| edit::applied(&it, &edit::without_faults(&it)));
        let calm = calm.flatten().filter(|_| it.any(|it| it.fault().is_some()));
        calm.into_iter().chain(plain.flatten()).chain([it])
    });
    let mut guesses = Vec::new();
    for guess in pairs {
        if !guesses.contains(&guess) {
            guesses.push(guess);
        }
    }
    guesses
}

impl<S: Fn(Program) -> F, F: Future<Output = Option<CaseResult>>> Shrinker<'_, S> {
    /// Which of the steps of a loop or of a round of generated writes has failed, and how.
    async fn locate(
        &self,
        whole: &Sequence,
        positions: &[usize],
        failure: &Failure,
    ) -> Option<(usize, Failure)> {
        let idle = || step::wait(0.0);
        let steps = whole.iter().enumerate().take(positions.last()? + 1);
        let steps = steps.map(|(position, it)| match positions.contains(&position) {
            true => it.clone(),
            false => start::unchecked(it).unwrap_or_else(idle),
        });
        let mut sequence = whole.with_steps(steps.collect());
        for _ in 0..DETOURS_MAX {
            let program = sequence.program(self.clause)?;
            let failures = Failure::all_of(&(self.service)(program).await?.failure?);
            let own = || {
                failures.iter().filter_map(|it| {
                    Some((it.0.step.index.filter(|it| positions.contains(it))?, it))
                })
            };
            if let Some((position, found)) = own()
                .find(|it| it.1.is_like(failure))
                .or_else(|| own().find(|it| it.1.resembles(failure)))
            {
                return Some((position, found.clone()));
            }
            let blocking = failures
                .iter()
                .filter_map(|it| it.0.step.index)
                .max()
                .filter(|_| !self.has_ended())?;
            *sequence.steps.get_mut(blocking)? = idle();
        }
        None
    }

    /// The first literal sequence that shows the failure. The smallest guesses come first.
    pub(super) async fn first(
        &mut self,
        whole: &Sequence,
        failure: &Failure,
    ) -> Result<Failing, NotReproduced> {
        (self.limits.progress)(0, whole.steps.len());
        let (mut positions, mut failure) = (start::positions(whole, &failure.0), failure.clone());
        if positions.len() > 1
            && (last_step(&failure).is_some() || failure.0.step.kind == StepKind::Preparation)
            && let Some((position, found)) = self.locate(whole, &positions, &failure).await
        {
            (positions, failure) = (vec![position], found);
        }
        let of_field = (failure.0.assertion.as_ref())
            .and_then(|it| field::ending(whole, it, failure.0.operation()));
        let (whole, endings) = &match of_field {
            Some((whole, ending)) => (whole, vec![ending]),
            None => (whole.clone(), start::endings(whole, &positions, &failure)),
        };
        let mut why = NotReproduced::ByModel;
        for is_flaky in [false, true] {
            for ending in endings {
                let mut sequence = ending.of(whole, &failure.0);
                // Chance may pick another item in each run.
                sequence.subject = Subject::of(&sequence, &failure).filter(|_| !is_flaky);
                // A guess must not turn the error that the check expects into another one.
                let original = match sequence.check().wants_error()
                    || sequence.is_scenario
                    || sequence.mentions("FAILED")
                {
                    true => self
                        .heard(oracle::completed(sequence.clone()).await)
                        .flatten()
                        .map(|it| it.1),
                    false => None,
                };
                let guesses = guesses(sequence, &failure, is_flaky);
                let count = guesses.len();
                for (number, guess) in (1..).zip(guesses) {
                    if self.is_stopped() {
                        return Err(NotReproduced::OutOfTime);
                    }
                    self.repeats = match guess.steps.len() {
                        _ if !is_flaky || self.has_ended() => 1,
                        ..=SHORT_STEPS_MAX => chance::REPEATS_MAX,
                        _ => chance::REPEATS_MAX / 4,
                    };
                    let is_whole = number == count;
                    match self
                        .confirm(guess, &failure, ending.is_original, is_whole)
                        .await
                    {
                        Ok(failing)
                            if original
                                .as_ref()
                                .is_none_or(|it| failing.rejections.are_among(it)) =>
                        {
                            return Ok(failing);
                        }
                        Err(NotReproduced::ByService) => why = NotReproduced::ByService,
                        _ => {}
                    }
                }
            }
            // Each further run would take all the waits of its case.
            let is_slow = !self.limits.has_movable_clock && !self.is_hasty && whole.waits_s() > 0.0;
            if why != NotReproduced::ByService || is_slow {
                break;
            }
        }
        Err(why)
    }

    /// Only a sequence that `is_whole` may fail on some variants of the model: its case has then made that assumption.
    async fn confirm(
        &mut self,
        mut sequence: Sequence,
        like: &Failure,
        is_strict: bool,
        is_whole: bool,
    ) -> Result<Failing, NotReproduced> {
        let mut confirmed = Err(NotReproduced::ByModel);
        for _ in 0..DETOURS_MAX {
            let Some((completed, rejections)) =
                self.heard(oracle::completed(sequence).await).flatten()
            else {
                break;
            };
            let seen = self.run(&completed, like, is_strict).await;
            let positions =
                BTreeSet::from_iter(seen.earlier.iter().filter_map(|it| it.0.step.index));
            confirmed = match seen.same {
                Some(failure) => Ok(Failing {
                    sequence: completed.clone(),
                    failure,
                    rejections,
                    earlier: seen.earlier,
                }),
                None => confirmed.or(Err(NotReproduced::ByService)),
            };
            let mut failed = positions.iter().filter_map(|it| completed.steps.get(*it));
            if failed.any(|it| it.access() == Some(Access::Statement))
                && let Some(plain) =
                    edit::without_statements(&completed).filter(|it| *it != completed)
            {
                sequence = plain;
                continue;
            }
            let goes_on = !positions.is_empty() && !self.is_stopped();
            match tidy::without(completed, &positions).filter(|_| goes_on) {
                Some(rest) => sequence = rest,
                None => break,
            }
        }
        let failing = confirmed?;
        let program = failing.sequence.program(self.clause);
        let program = program.ok_or(NotReproduced::ByModel)?;
        self.variants.clear();
        for variant in oracle::VARIANTS {
            if !is_worth_asking(variant, &program)
                || self.heard(oracle::allows(variant, &program).await) == Some(true)
            {
                self.variants.push(variant);
            } else if variant == 0 || !is_whole {
                return Err(NotReproduced::ByModel);
            }
        }
        Ok(failing)
    }
}
