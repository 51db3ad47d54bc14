//! Runs a candidate on the service.

use std::sync::atomic::Ordering;

use lookback_cases::finding::{Got, Insight};
use lookback_cases::program::Program;
use lookback_cases::run::CaseResult;

use super::{Failing, NotReproduced, Shrinker};
use crate::sequence::Sequence;
use crate::step::{self, Access};
use crate::symptom::Failure;

/// A hasty wait on a real clock. The times before and after it are still in different seconds.
const HASTY_WAIT_S: f64 = 1.5;

/// What a run has got wrong.
#[derive(Default)]
pub(super) struct Seen {
    /// The failure of the check that is looked for.
    pub same: Option<Failure>,
    /// The failures of the check, if that is not among them.
    pub unlike: Vec<Failure>,
    /// The first failure of each step before the check.
    pub earlier: Vec<Failure>,
}

impl<S: Fn(Program) -> F, F: Future<Output = Option<CaseResult>>> Shrinker<'_, S> {
    /// Runs a sequence until its check fails `like` another, or as often as chance may need. Unless it `is_strict`, another kind of
    /// step may have seen that failure.
    pub(super) async fn run(&self, sequence: &Sequence, like: &Failure, is_strict: bool) -> Seen {
        let mut seen = Seen::default();
        for _ in 0..self.repeats {
            match self.run_once(sequence, like, is_strict).await {
                Some(it) => seen = it,
                None => break,
            }
            if seen.same.is_some() || self.is_stopped() {
                break;
            }
        }
        seen
    }

    /// `None` if the service cannot run it.
    pub(super) async fn run_once(
        &self,
        sequence: &Sequence,
        like: &Failure,
        is_strict: bool,
    ) -> Option<Seen> {
        let hasty = self
            .is_hasty
            .then(|| hasty(sequence, self.limits.has_movable_clock))
            .flatten();
        self.was_hasty.fetch_or(hasty.is_some(), Ordering::Relaxed);
        let sequence = hasty.as_ref().unwrap_or(sequence);
        let (program, last) = (sequence.program(self.clause)?, sequence.setup().len());
        let tries = self.tries.fetch_add(1, Ordering::Relaxed);
        (self.limits.progress)(tries, sequence.steps.len());
        (self.restarts).fetch_add(sequence.restart_count(), Ordering::Relaxed);
        if !self.limits.has_movable_clock {
            self.waited_s
                .fetch_add(sequence.waits_s() as u32, Ordering::Relaxed);
        }
        let result = (self.service)(program).await?;
        if matches!(like.0.got, Got::NoResponse { .. }) && result.lost_its_connection() {
            let same = Some(like.clone());
            return Some(Seen {
                same,
                ..Seen::default()
            });
        }
        let failures = result.failure.iter().flat_map(Failure::all_of);
        // Only the runner makes these checks, so they would not stop a test.
        let (mut unlike, mut earlier): (Vec<_>, Vec<_>) = failures
            .filter(|it| !matches!(it.0.insight, Some(Insight::ChangedSource(_))))
            .partition(|it| it.0.step.index == Some(last));
        earlier.retain(|it| it.0.step.index.is_some() && it.0.got != Got::OtherFormat);
        earlier.sort_by_key(|it| it.0.step.index);
        earlier.dedup_by_key(|it| it.0.step.index);
        let subject = sequence.subject.as_ref();
        let of_subject = || {
            unlike
                .iter()
                .filter(|it| subject.is_none_or(|subject| subject.is_shown_by(it)))
        };
        let same = of_subject().find(|it| it.is_like(like));
        let same = same
            .or_else(|| of_subject().find(|it| !is_strict && it.resembles(like)))
            .cloned();
        unlike.retain(|_| same.is_none());
        Some(Seen {
            same,
            unlike,
            earlier,
        })
    }

    /// With its full waits, what is saved has to fail again.
    pub(super) async fn confirm_without_haste(
        &mut self,
        best: &Failing,
    ) -> Result<(), NotReproduced> {
        if !std::mem::take(&mut self.is_hasty)
            || hasty(&best.sequence, self.limits.has_movable_clock).is_none()
        {
            return Ok(());
        }
        let has_failed = !self.is_stopped()
            && self
                .run(&best.sequence, &best.failure, true)
                .await
                .same
                .is_some();
        match has_failed {
            true => Ok(()),
            false if self.is_stopped() => Err(NotReproduced::OutOfTime),
            false => Err(NotReproduced::ByService),
        }
    }
}

/// A sequence that takes little real time, if it has not done so before. Its last read is hardly polled, which each failing try
/// would otherwise do in full. On a real clock it keeps no margins, which few emulators need.
fn hasty(sequence: &Sequence, has_movable_clock: bool) -> Option<Sequence> {
    let (mut steps, mut check) = (sequence.setup().to_vec(), sequence.check().clone());
    let is_listing = check.access() == Some(Access::Listing);
    if (check.polls() || check.index().is_some()) && (check.reads_items() || is_listing) {
        let wait = step::wait(check.within_s().unwrap_or(30.0));
        steps.extend(has_movable_clock.then_some(wait));
        check.set_within_s(if has_movable_clock { 0.1 } else { 1.0 });
    }
    for step in &mut steps {
        if !has_movable_clock && step.length_s() > HASTY_WAIT_S {
            step.action = lookback_cases::program::build::wait(HASTY_WAIT_S);
        }
    }
    steps.push(check);
    (steps != sequence.steps).then(|| sequence.with_steps(steps))
}
