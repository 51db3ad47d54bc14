//! Runs a candidate on the service for the `Shrinker`, and classifies the failures of that run.
//!
//! - The *check* is the step that fails, which is the last step of a shrunk case.
//! - A *candidate* is an edited case that may replace the *best* one, the smallest so far that still fails.
//! - A *hasty* run has shortened waits and timeouts.

use std::sync::atomic::Ordering;

use lookback_cases::finding::Got;
use lookback_cases::margins::INDEX_WITHIN_S;
use lookback_cases::program::{Program, build};
use lookback_cases::run::CaseResult;

use super::{Failing, NotReproduced, Shrinker};
use crate::sequence::Sequence;
use crate::step::{self, Access};
use crate::symptom::Failure;

/// The length of a shortened wait on a real clock. It is over a second, so that timestamps before and after it still differ.
const HASTY_WAIT_S: f64 = 1.5;
/// The shortened polling timeout of a check on a movable clock, where a wait has already let the full timeout pass.
const HASTY_VIRTUAL_TIMEOUT_S: f64 = 0.1;
/// The shortened polling timeout of a check on a real clock.
const HASTY_REAL_TIMEOUT_S: f64 = 1.0;

/// The service under test.
pub trait Service {
    /// `None` if the service cannot run the program.
    fn run(&self, program: Program) -> impl Future<Output = Option<CaseResult>>;
}

impl<S: Fn(Program) -> F, F: Future<Output = Option<CaseResult>>> Service for S {
    fn run(&self, program: Program) -> impl Future<Output = Option<CaseResult>> {
        self(program)
    }
}

/// How much a failure has to be like the one that is looked for.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Likeness {
    Same,
    /// Another kind of step has seen the original failure, so it cannot look quite the same.
    Similar,
}

/// What a run has got wrong.
#[derive(Default)]
pub(super) struct Seen {
    /// The failure of the check that matches the wanted failure.
    pub same: Option<Failure>,
    /// The failures of the check, if none matches the wanted failure.
    pub unlike: Vec<Failure>,
    /// The first failure of each step before the check.
    pub earlier: Vec<Failure>,
}

impl Seen {
    fn of(result: &CaseResult, sequence: &Sequence, wanted: &Failure, likeness: Likeness) -> Self {
        if matches!(wanted.finding().got, Got::NoResponse { .. }) && result.lost_its_connection() {
            return Self {
                same: Some(wanted.clone()),
                ..Self::default()
            };
        }
        let failures = result.failure.iter().flat_map(Failure::all_of);
        // Ignore a changed source table: only the case runner detects that, so it would not stop a generated test.
        let (of_check, mut earlier): (Vec<_>, Vec<_>) = failures
            .filter(|failure| !failure.is_changed_source())
            .partition(|failure| failure.position() == Some(sequence.check_position()));
        earlier.retain(|it| it.position().is_some() && it.finding().got != Got::OtherFormat);
        earlier.sort_by_key(Failure::position);
        earlier.dedup_by_key(|failure| failure.position());

        let mut candidates = Vec::from_iter(&of_check);
        if let Some(subject) = &sequence.subject {
            candidates.retain(|failure| subject.is_shown_by(failure));
        }
        let mut same = candidates.iter().find(|it| it.is_like(wanted));
        if same.is_none() && likeness == Likeness::Similar {
            same = candidates.iter().find(|it| it.resembles(wanted));
        }
        let same = same.copied().cloned();
        let unlike = if same.is_some() { Vec::new() } else { of_check };
        Self {
            same,
            unlike,
            earlier,
        }
    }
}

impl<S: Service> Shrinker<'_, S> {
    /// Runs a sequence up to `repeats` times, until its check shows the `wanted` failure. Returns the result of the last run.
    pub(super) async fn run(
        &self,
        sequence: &Sequence,
        wanted: &Failure,
        likeness: Likeness,
    ) -> Seen {
        let mut last = Seen::default();
        for _ in 0..self.repeats {
            let Some(seen) = self.run_once(sequence, wanted, likeness).await else {
                break;
            };
            last = seen;
            if last.same.is_some() || self.is_stopped() {
                break;
            }
        }
        last
    }

    /// Whether a sequence shows this very failure.
    pub(super) async fn fails_with(&self, sequence: &Sequence, wanted: &Failure) -> bool {
        let seen = self.run(sequence, wanted, Likeness::Same).await;
        seen.same.is_some()
    }

    /// `None` if the service cannot run it.
    pub(super) async fn run_once(
        &self,
        sequence: &Sequence,
        wanted: &Failure,
        likeness: Likeness,
    ) -> Option<Seen> {
        let hasty = self.hasty_form(sequence);
        self.was_hasty.fetch_or(hasty.is_some(), Ordering::Relaxed);
        let sequence = hasty.as_ref().unwrap_or(sequence);
        let program = sequence.program(self.clause)?;
        self.count_try(sequence);
        let result = self.service.run(program).await?;
        Some(Seen::of(&result, sequence, wanted, likeness))
    }

    fn count_try(&self, sequence: &Sequence) {
        let spent = &self.spent;
        let tries = spent.tries.fetch_add(1, Ordering::Relaxed);
        (self.limits.progress)(tries, sequence.steps.len());
        spent
            .restarts
            .fetch_add(sequence.restart_count(), Ordering::Relaxed);
        if !self.limits.has_movable_clock {
            spent
                .waited_s
                .fetch_add(sequence.waits_s() as u32, Ordering::Relaxed);
        }
    }

    /// Switches to full waits. If the best case ran with shortened waits, verifies that it still fails.
    pub(super) async fn confirm_without_haste(
        &mut self,
        best: &Failing,
    ) -> Result<(), NotReproduced> {
        let has_run_in_haste = self.hasty_form(&best.sequence).is_some();
        self.is_hasty = false;
        if !has_run_in_haste {
            return Ok(());
        }
        if !self.is_stopped() && self.fails_with(&best.sequence, &best.failure).await {
            return Ok(());
        }
        if self.is_stopped() {
            return Err(NotReproduced::OutOfTime);
        }
        Err(NotReproduced::ByService)
    }

    /// The sequence with shortened waits and timeouts. `None` if shortening is off, or there is nothing to shorten.
    fn hasty_form(&self, sequence: &Sequence) -> Option<Sequence> {
        if !self.is_hasty {
            return None;
        }
        let has_movable_clock = self.limits.has_movable_clock;
        let mut steps = sequence.setup().to_vec();
        let mut check = sequence.check().clone();
        // A failing check would poll until its timeout in every try, so shorten the timeout. With a movable clock, a wait before the
        // check lets the same time pass at once.
        let is_repeated = check.polls() || check.index().is_some();
        if is_repeated && (check.reads_items() || check.access() == Some(Access::Listing)) {
            if has_movable_clock {
                steps.push(step::wait(check.within_s().unwrap_or(INDEX_WITHIN_S)));
            }
            check.set_within_s(if has_movable_clock {
                HASTY_VIRTUAL_TIMEOUT_S
            } else {
                HASTY_REAL_TIMEOUT_S
            });
        }
        // On a real clock, also shorten the waits for DynamoDB's tolerances. Few emulators need them.
        if !has_movable_clock {
            for wait in steps.iter_mut().filter(|it| it.length_s() > HASTY_WAIT_S) {
                wait.action = build::wait(HASTY_WAIT_S);
            }
        }
        steps.push(check);
        (steps != sequence.steps).then(|| sequence.with_steps(steps))
    }
}
