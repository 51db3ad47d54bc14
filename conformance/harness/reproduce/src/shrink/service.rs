//! Runs an edited case on the service for the [`Shrinker`], and sorts the failures of that run by whether they are the
//! *wanted* one: the failure that shrinking has to preserve. That is always a failure of the last step, the *final
//! check*.
//!
//! To save time, most runs have shortened waits and timeouts. The final result is confirmed with full ones.

use std::sync::atomic::Ordering;

use lookback_case_format::program::{Program, build};
use lookback_findings::finding::Got;
use lookback_findings::margins::INDEX_WITHIN_S;
use lookback_runner::run::CaseResult;
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Access, Step};
use lookback_sequence::symptom::TrackedFailure;

use super::{Failing, NotReproduced, Shrinker};

/// The length of a shortened wait on a real clock. It is over a second, so that timestamps before and after it still
/// differ.
const SHORT_WAIT_S: f64 = 1.5;
/// The shortened polling timeout of a check if the service's clock can be advanced. A wait before the final check then
/// lets the full timeout pass on the service, in no real time.
const SHORT_VIRTUAL_TIMEOUT_S: f64 = 0.1;
/// The shortened polling timeout of a check on a real clock.
const SHORT_REAL_TIMEOUT_S: f64 = 1.0;

/// The service under test.
pub trait ServiceUnderTest {
    /// `None` if the service cannot run the program.
    fn run(&self, program: Program) -> impl Future<Output = Option<CaseResult>>;
}

impl<S: Fn(Program) -> F, F: Future<Output = Option<CaseResult>>> ServiceUnderTest for S {
    fn run(&self, program: Program) -> impl Future<Output = Option<CaseResult>> {
        self(program)
    }
}

/// How much a failure has to be like the one that is looked for.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Likeness {
    /// It must show the same defect in the same kind of step.
    Same,
    /// A rough match is enough. This is for a check that is another step than the one which saw the original failure,
    /// and so cannot fail in quite the same way.
    Similar,
}

impl Likeness {
    /// The first failure that is the same as `wanted`. If there is none and `self` is `Similar`, the first that is
    /// similar to it.
    pub(super) fn best_match<'f>(
        self,
        failures: &[&'f TrackedFailure],
        wanted: &TrackedFailure,
    ) -> Option<&'f TrackedFailure> {
        let same = failures.iter().find(|it| it.is_like(wanted));
        if same.is_some() || self == Self::Same {
            return same.copied();
        }
        failures.iter().find(|it| it.resembles(wanted)).copied()
    }
}

/// What a run has got wrong.
#[derive(Default)]
pub(super) struct RunFailures {
    /// The failure of the final check that matches the wanted failure.
    pub matching: Option<TrackedFailure>,
    /// The failures of the final check, if none matches the wanted failure.
    pub unmatched: Vec<TrackedFailure>,
    /// The first failure of each step before the final check.
    pub earlier: Vec<TrackedFailure>,
}

impl RunFailures {
    fn of(result: &CaseResult, sequence: &Sequence, wanted: &TrackedFailure, likeness: Likeness) -> Self {
        // If the wanted failure is a missing response, any lost connection counts, at whichever step.
        if matches!(wanted.finding().got, Got::NoResponse { .. }) && result.lost_its_connection() {
            return Self { matching: Some(wanted.clone()), ..Self::default() };
        }
        let mut of_check = Vec::new();
        let mut earlier = Vec::new();
        for failure in result.failure.iter().flat_map(TrackedFailure::all_of) {
            // Ignore that a backup, a restore or an export has changed the table which it should only read. Only the
            // case runner detects that, so it would not stop a generated test.
            if failure.is_changed_source() {
                continue;
            }
            if failure.position() == Some(sequence.check_position()) {
                of_check.push(failure);
            } else if failure.position().is_some() && failure.finding().got != Got::OtherFormat {
                // `OtherFormat`, an export that wrote JSON instead of Ion, is left out: a generated test asserts the
                // format only if that is the failure under test.
                earlier.push(failure);
            }
        }
        earlier.sort_by_key(TrackedFailure::position);
        earlier.dedup_by_key(|failure| failure.position());

        // If shrinking tracks one wrong item, only a failure about that item can match.
        let mut eligible = Vec::from_iter(&of_check);
        if let Some(subject) = &sequence.subject {
            eligible.retain(|failure| subject.is_shown_by(failure));
        }
        let matching = likeness.best_match(&eligible, wanted).cloned();
        let unmatched = if matching.is_some() { Vec::new() } else { of_check };
        Self { matching, unmatched, earlier }
    }
}

/// Whether a check reads items or a listing again and again, and so runs until its timeout if it fails. Besides a poll,
/// that is a scan of an index, which is repeated until the index has caught up with its table.
fn rereads_until_timeout(check: &Step) -> bool {
    let is_repeated = check.polls() || check.index().is_some();
    let reads_items_or_listing = check.reads_items() || check.access() == Some(Access::Listing);
    is_repeated && reads_items_or_listing
}

/// The steps of a sequence with the timeout of its final check cut. On a movable clock, waits take no real time, so a
/// new wait before the final check lets the same time pass at once. On a real clock, the waits are cut too. Most of
/// those allow for DynamoDB's tolerances, such as the minute around a backup, which few emulators need.
fn shortened(sequence: &Sequence, has_movable_clock: bool) -> Vec<Step> {
    let mut steps = sequence.setup().to_vec();
    for step in &mut steps {
        if !has_movable_clock && step.wait_length_s() > SHORT_WAIT_S {
            step.action = build::wait(SHORT_WAIT_S);
        }
    }
    let mut check = sequence.check().clone();
    if rereads_until_timeout(&check) {
        if has_movable_clock {
            steps.push(step::wait(check.within_s().unwrap_or(INDEX_WITHIN_S)));
            check.set_within_s(SHORT_VIRTUAL_TIMEOUT_S);
        } else {
            check.set_within_s(SHORT_REAL_TIMEOUT_S);
        }
    }
    steps.push(check);
    steps
}

impl<S: ServiceUnderTest> Shrinker<'_, S> {
    /// Runs a sequence up to `runs_per_candidate` times, until its final check shows the `wanted` failure. Returns the
    /// result of the last run.
    pub(super) async fn run_until_failing(
        &self,
        sequence: &Sequence,
        wanted: &TrackedFailure,
        likeness: Likeness,
    ) -> RunFailures {
        let mut last = RunFailures::default();
        for _ in 0..self.runs_per_candidate {
            let Some(seen) = self.run_once(sequence, wanted, likeness).await else {
                break;
            };
            last = seen;
            if last.matching.is_some() || self.is_stopped() {
                break;
            }
        }
        last
    }

    /// Whether the final check of a sequence shows the same failure as `wanted`, and not only a similar one.
    pub(super) async fn fails_with(&self, sequence: &Sequence, wanted: &TrackedFailure) -> bool {
        let seen = self.run_until_failing(sequence, wanted, Likeness::Same).await;
        seen.matching.is_some()
    }

    /// Runs a sequence once, with shortened waits if `shortens_waits` is set, and counts that as a try. `None` if the
    /// sequence is invalid, or the service cannot run it.
    pub(super) async fn run_once(
        &self,
        sequence: &Sequence,
        wanted: &TrackedFailure,
        likeness: Likeness,
    ) -> Option<RunFailures> {
        let shortened = self.with_short_waits(sequence);
        if shortened.is_some() {
            self.has_shortened_waits.store(true, Ordering::Relaxed);
        }
        let sequence = shortened.as_ref().unwrap_or(sequence);
        let program = sequence.program(self.clause)?;
        self.count_try(sequence);
        let result = self.service.run(program).await?;
        Some(RunFailures::of(&result, sequence, wanted, likeness))
    }

    /// Charges one run of `sequence` to the budget of shrinking, and reports the progress. Waits cost nothing on a
    /// movable clock.
    fn count_try(&self, sequence: &Sequence) {
        let spent = &self.spent;
        let tries = spent.tries.fetch_add(1, Ordering::Relaxed);
        (self.limits.progress)(tries, sequence.steps.len());
        spent.restarts.fetch_add(sequence.restart_count(), Ordering::Relaxed);
        if !self.limits.has_movable_clock {
            spent.waited_s.fetch_add(sequence.waits_s() as u32, Ordering::Relaxed);
        }
    }

    /// Switches to full waits. If the best case ran with shortened waits, verifies that it still fails.
    pub(super) async fn confirm_with_full_waits(&mut self, best: &Failing) -> Result<(), NotReproduced> {
        // Ask before the switch, because `with_short_waits` always returns `None` after it.
        let was_shortened = self.with_short_waits(&best.sequence).is_some();
        self.shortens_waits = false;
        if !was_shortened {
            return Ok(());
        }
        if !self.is_stopped() && self.fails_with(&best.sequence, &best.failure).await {
            return Ok(());
        }
        // Shrinking may have been stopped before those runs, or during them.
        if self.is_stopped() {
            return Err(NotReproduced::OutOfTime);
        }
        Err(NotReproduced::ByService)
    }

    /// The sequence with shortened waits and timeouts. `None` if shortening is off, or there is nothing to shorten.
    fn with_short_waits(&self, sequence: &Sequence) -> Option<Sequence> {
        if !self.shortens_waits {
            return None;
        }
        let steps = shortened(sequence, self.limits.has_movable_clock);
        if steps == sequence.steps {
            return None;
        }
        Some(sequence.with_steps(steps))
    }
}
