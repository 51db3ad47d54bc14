//! Finds the first literal sequence that shows a failure, from which shrinking starts.

use std::time::Duration;

use lookback_cases::case::Case;
use lookback_cases::finding::{Insight, StepKind};
use lookback_cases::run::CaseResult;
use serde_json::json;

use super::{Failing, NotReproduced, Shrinker, is_worth_asking};
use crate::sequence::Sequence;
use crate::symptom::Failure;
use crate::tidy::tidied;
use crate::{edit, literal, oracle, start, step};

/// How long the search for a first candidate may take once the run has been asked to stop.
const GRACE: Duration = Duration::from_secs(20);
/// How often the first candidate is freed from steps that the service gets wrong for other reasons.
const DETOURS_MAX: usize = 12;

impl<S: Fn(Case) -> F, F: Future<Output = Option<CaseResult>>> Shrinker<'_, S> {
    /// Which of the steps of a loop or of a round of generated writes has failed, and how.
    async fn locate(
        &self,
        whole: &Sequence,
        positions: &[usize],
        failure: &Failure,
    ) -> Option<(usize, Failure)> {
        let steps = whole.steps.iter().enumerate().take(positions.last()? + 1);
        let steps = steps.map(|(position, it)| {
            if positions.contains(&position) {
                it.clone()
            } else {
                start::unchecked(it)
            }
        });
        let idle = || json!({ "wait_s": 0 });
        let mut sequence = whole.with_steps(
            steps
                .map(|it| if it.is_null() { idle() } else { it })
                .collect(),
        );
        for _ in 0..DETOURS_MAX {
            let case = sequence.case(self.clause)?;
            let failures = Failure::all_of(&(self.service)(case).await?.failure?);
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
        case: &Case,
        failure: &Failure,
    ) -> Result<Failing, NotReproduced> {
        let last = failure
            .0
            .step
            .index
            .filter(|_| !matches!(failure.0.insight, Some(Insight::ChangedSource(_))));
        let whole = literal::sequence(case, last).ok_or(NotReproduced::ByModel)?;
        (self.limits.progress)(0, whole.steps.len());
        let (mut positions, mut failure) = (start::positions(&whole, &failure.0), failure.clone());
        if positions.len() > 1
            && (last.is_some() || failure.0.step.kind == StepKind::Preparation)
            && let Some((position, found)) = self.locate(&whole, &positions, &failure).await
        {
            (positions, failure) = (vec![position], found);
        }
        let (endings, mut why) = (
            start::endings(&whole, &positions, &failure),
            NotReproduced::ByModel,
        );
        for is_flaky in [false, true] {
            self.is_flaky = is_flaky;
            for ending in &endings {
                let Some(sequence) = ending.of(&whole, &failure.0) else {
                    continue;
                };
                let mut guesses = if is_flaky {
                    Vec::new()
                } else {
                    edit::guesses(&sequence, &failure)
                };
                // A guess must not turn the error that the check expects into another one.
                let original = match step::wants_error(sequence.check())
                    || sequence.is_scenario
                    || sequence.mentions("FAILED")
                {
                    true => oracle::completed(sequence.clone()).await.map(|it| it.1),
                    false => None,
                };
                guesses.push(sequence);
                // The reference server has no PartiQL, so a test keeps its statements only if the failure needs them.
                let plain = guesses.iter().map(|it| match it.calls("ExecuteStatement") {
                    true => edit::without_statements(it),
                    false => None,
                });
                let pairs = plain
                    .zip(guesses.clone())
                    .flat_map(|(plain, it)| plain.into_iter().chain([it]));
                let mut guesses = Vec::from_iter(pairs);
                guesses.dedup();
                while !guesses.is_empty() {
                    if (self.limits.stops)() && self.started.elapsed() > GRACE {
                        return Err(NotReproduced::OutOfTime);
                    }
                    let guess = guesses.remove(0);
                    match self
                        .confirm(guess, &failure, ending.is_original, guesses.is_empty())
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
                if is_flaky && self.has_ended() {
                    break;
                }
            }
            if self.has_ended() || !self.limits.has_movable_clock {
                break;
            }
        }
        // The oracle corrects a wrong expectation, which a correct service then meets.
        let is_wrong = oracle::on_model(case)
            .await
            .is_some_and(|it| it.failure.is_some());
        Err(if is_wrong {
            NotReproduced::ByModel
        } else {
            why
        })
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
            let Some((mut completed, rejections)) = oracle::completed(sequence).await else {
                break;
            };
            let (failure, other_failures) = self.run(&completed, like, is_strict).await;
            confirmed = match failure {
                Some(failure) => Ok(Failing {
                    sequence: completed.clone(),
                    failure,
                    rejections,
                    other_failures: other_failures.clone(),
                }),
                None => confirmed.or(Err(NotReproduced::ByService)),
            };
            let fails_statement = other_failures
                .iter()
                .filter_map(|it| completed.steps.get(*it))
                .any(|it| step::access(it) == step::Access::Statement);
            if fails_statement
                && let Some(plain) =
                    edit::without_statements(&completed).filter(|it| *it != completed)
            {
                sequence = plain;
                continue;
            }
            let tables = completed.tables();
            for position in &other_failures {
                edit::remove(*position, "")(&mut completed);
            }
            match tidied(completed, &tables)
                .filter(|_| !other_failures.is_empty() && !(self.limits.stops)())
            {
                Some(rest) => sequence = rest,
                None => break,
            }
        }
        let failing = confirmed?;
        let case = failing
            .sequence
            .case(self.clause)
            .ok_or(NotReproduced::ByModel)?;
        self.variants.clear();
        for variant in oracle::VARIANTS {
            if !is_worth_asking(variant, &case) || oracle::allows(variant, &case).await {
                self.variants.push(variant);
            } else if variant == 0 || !is_whole {
                return Err(NotReproduced::ByModel);
            }
        }
        Ok(failing)
    }
}
