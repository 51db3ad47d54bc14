//! Shrinks a failing case to the calls that its failure needs. `check` and `explore` call [`reproduce`].
//!
//! The case becomes a [`Sequence`], a flat list of *literal* steps: its loops and generated data are expanded. The
//! sequence ends with the failing step, the *final check*. Each edit of it gives a *candidate*. The reference model
//! (the [`oracle`]) computes what the candidate must return, and the service then runs it, which counts as a *try*. A
//! candidate that still fails in the same way becomes the new *best* case.
//!
//! For example, 200 writes, a backup, a restore and a Scan that misses one item shrink to the write of that item, the
//! backup, the restore and the Scan.
//!
//! | module | job |
//! | --- | --- |
//! | `first` | finds a first sequence that shows the failure |
//! | `search` | edits that sequence for as long as it still shows the failure |
//! | `root_cause` | starts again at an earlier step, if the failure is only a consequence of that step |
//! | `chance` | measures how often a case fails |
//! | `service` | runs one candidate |
//!
//! DynamoDB leaves some things open, such as the duration of a restore, and each *variant* of the model decides them
//! differently. A candidate must pass on several variants, so that it demands only what DynamoDB guarantees.
//!
//! The budget counts tries, restarts and the nominal lengths of waits, not elapsed time, so a busy machine arrives at
//! the same case.

mod chance;
mod first;
mod root_cause;
mod search;
mod service;

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use lookback_case_format::case::Case;
use lookback_case_format::program::Program;
use lookback_runner::run::CaseResult;

use crate::oracle::{self, Completed, OracleError, Rejections};
use crate::reproduction::{Reproduction, ShrinkEnding};
use crate::{echo, sequel, timing};
use chance::Rate;
pub use chance::TEST_RUNS_MIN;
use lookback_sequence::literal;
use lookback_sequence::sequence::Sequence;
use lookback_sequence::symptom::TrackedFailure;
use service::Likeness;
pub use service::ServiceUnderTest;

/// On a real clock, shrinking ends once the waits of all tries add up to this many seconds.
const WAITS_S_MAX: u32 = 1500;
/// Shrinking also ends after this many restarts of the service, because each takes seconds.
const RESTARTS_MAX: u32 = 100;
/// How many candidates run at once on a real clock, so that their waits overlap.
const REAL_CLOCK_CONCURRENCY: usize = 6;
/// A program whose JSON has this size or more runs on only two variants of the model. See [`is_worth_checking`].
const SMALL_PROGRAM_BYTES: usize = 8_000;

/// How much work shrinking may take.
#[derive(Clone, Copy)]
pub struct Limits<'a> {
    /// The most runs on the service, not counting those that first confirm the failure. With 0, the case is not shrunk.
    pub tries_max: u32,
    /// Whether the service's clock can be advanced, so that waits take no real time.
    pub has_movable_clock: bool,
    /// Whether only Lookback can move that clock, so that a test which needs days to pass would always be skipped.
    pub has_forced_clock: bool,
    /// Returns true when shrinking must end early, as after a signal. The smallest case so far then gets no pytest
    /// file.
    pub stops: &'a (dyn Fn() -> bool + Sync),
    /// Called with the number of tries so far, and the number of steps in the current candidate.
    pub progress: &'a (dyn Fn(u32, usize) + Sync),
}

/// Why a failure has no test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotReproduced {
    /// The reference model does not pass the literal case.
    ByModel,
    /// The literal case does not fail on the service in the same way as the original.
    ByService,
    /// It fails only beside other programs, which a test does not have.
    NeedsOtherPrograms,
    /// The run was stopped, or its time ran out, before the failure was confirmed.
    OutOfTime,
    /// A defect of Lookback, which has to end the run.
    Internal(String),
}

impl std::fmt::Display for NotReproduced {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str(match self {
            Self::ByModel => {
                "the reference model does not serve its calls, such as PartiQL, or does not confirm what they expect"
            }
            Self::Internal(why) => why,
            Self::NeedsOtherPrograms => "it fails only beside the other programs that its case keeps",
            Self::OutOfTime => "the run was stopped, or its time ran out",
            Self::ByService => "its calls alone did not fail again, so it may be flaky or need other traffic",
        })
    }
}

/// A sequence that passes on the model and fails on the service.
#[derive(Clone)]
struct Failing {
    sequence: Sequence,
    failure: TrackedFailure,
    /// The message with which the model rejects the final check, and whether an import fails on the model. An edit must
    /// neither change that rejection nor make an import fail, or the case would test something else.
    rejections: Rejections,
    /// What the service gets wrong before the final check. A generated test would stop at the first of these, so fewer
    /// are better.
    earlier: Vec<TrackedFailure>,
}

/// What the tries have cost so far. Several of them may run at once.
#[derive(Default)]
struct Spent {
    tries: AtomicU32,
    waited_s: AtomicU32,
    restarts: AtomicU32,
}

/// The state of one attempt to shrink a failure. Its methods are spread over the submodules, one stage in each.
struct Shrinker<'a, S> {
    service: &'a S,
    limits: Limits<'a>,
    /// The id of the rule of DynamoDB that the original case tests. Every candidate cites it too.
    clause: Option<&'a str>,
    spent: Spent,
    /// The hashes of the candidates that need not be tried again.
    tried: BTreeSet<u64>,
    /// The [variants](oracle::VARIANTS) of the model that every candidate has to pass: those that the first failing
    /// sequence passed.
    variants: Vec<u64>,
    /// How many runs on the service a candidate gets to show the failure before it is discarded. This is more than 1
    /// only for a flaky failure.
    runs_per_candidate: u32,
    /// Whether candidates run with shortened waits and timeouts.
    shortens_waits: bool,
    /// Whether any candidate so far had a wait or a timeout to shorten.
    has_shortened_waits: AtomicBool,
    /// The edits of the best case that show another defect.
    other_defects: Vec<Failing>,
    /// The first internal error of the oracle, which ends shrinking.
    oracle_error: OnceLock<OracleError>,
}

/// Shrinks a case to the calls that one of its failures needs. `service` runs a program, and returns `None` if it
/// cannot.
///
/// # Errors
/// No literal case fails on the service and passes on the model.
pub async fn reproduce<F: Future<Output = Option<CaseResult>>>(
    case: &Case,
    failure: &TrackedFailure,
    limits: Limits<'_>,
    service: impl Fn(Program) -> F,
) -> Result<Reproduction, NotReproduced> {
    let unshrunk = literal::sequence(case, first::last_needed_step(failure)).ok_or(NotReproduced::ByModel)?;
    let clause = case.clauses.first().map(String::as_str);
    let mut with_short_waits = Shrinker::new(&service, limits, clause);
    // Shortened waits can cause a false failure, so a shrunk case is confirmed with full waits at the end. With
    // `tries_max` 0 there is no such confirmation. Shortening is then safe only with a movable clock, where the same
    // time still passes on the service.
    with_short_waits.shortens_waits = limits.tries_max > 0 || limits.has_movable_clock;
    let mut result = with_short_waits.attempt(&unshrunk, failure).await;
    // Shortened waits can hide a failure or cause a false one, so start again with full waits.
    if matches!(result, Err(NotReproduced::ByService)) && with_short_waits.has_shortened_waits.into_inner() {
        let mut with_full_waits = Shrinker::new(&service, limits, clause);
        result = with_full_waits.attempt(&unshrunk, failure).await;
    }
    // Find out which side to blame. The candidates expect the model's results, not those written in the case. If the
    // model fails the original case too, the service may have passed the candidates only because a wrong expectation
    // was corrected.
    if matches!(result, Err(NotReproduced::ByService))
        && let Some(on_model) = oracle::on_model(case).await
        && on_model.failure.is_some()
    {
        return Err(NotReproduced::ByModel);
    }
    result
}

impl<'a, S: ServiceUnderTest> Shrinker<'a, S> {
    fn new(service: &'a S, limits: Limits<'a>, clause: Option<&'a str>) -> Self {
        Self {
            service,
            limits,
            clause,
            spent: Spent::default(),
            tried: BTreeSet::new(),
            variants: Vec::new(),
            runs_per_candidate: 1,
            shortens_waits: false,
            has_shortened_waits: AtomicBool::new(false),
            other_defects: Vec::new(),
            oracle_error: OnceLock::new(),
        }
    }

    /// Runs `shrink_and_confirm`. If the oracle has failed meanwhile, returns that error instead of the result.
    async fn attempt(&mut self, unshrunk: &Sequence, failure: &TrackedFailure) -> Result<Reproduction, NotReproduced> {
        let result = Box::pin(self.shrink_and_confirm(unshrunk, failure)).await;
        match self.oracle_error.take() {
            Some(OracleError(why)) => Err(NotReproduced::Internal(why)),
            None => result,
        }
    }

    /// All stages in order: finds a failing sequence, shrinks it, confirms it with full waits, and prepares its test.
    async fn shrink_and_confirm(
        &mut self,
        unshrunk: &Sequence,
        failure: &TrackedFailure,
    ) -> Result<Reproduction, NotReproduced> {
        // `Box::pin`, here and below, keeps the large futures of the stages off the stack.
        let mut best = Box::pin(self.first_failing(unshrunk, failure)).await?;
        if self.limits.tries_max == 0 {
            let test = self.prepare_test(&mut best).await;
            return Ok(Reproduction { test, ..self.report(best, ShrinkEnding::AsFound, Rate::UNMEASURED) });
        }
        // The runs that have confirmed the failure do not count against the limits.
        self.spent = Spent::default();
        let (ending, rate) = self.shrink(&mut best).await?;
        let others = self.report_other_defects(rate).await;
        self.confirm_with_full_waits(&best).await?;
        let test = self.prepare_test(&mut best).await;
        let ending = if self.is_stopped() { ShrinkEnding::Stopped } else { ending };
        Ok(Reproduction { test, others, ..self.report(best, ending, rate) })
    }

    /// Reports the other defects that edits have shown, without shrinking them further. `rate` is that of the main
    /// failure. If that is flaky, none is reported, because each was seen only once.
    async fn report_other_defects(&mut self, rate: Rate) -> Vec<Reproduction> {
        let mut reports = Vec::new();
        for other in std::mem::take(&mut self.other_defects) {
            if !rate.is_flaky() && self.expects_only_guarantees(&other.sequence).await {
                // `ShrinkEnding::Stopped` marks a case whose shrinking is unfinished, so that it gets no pytest file.
                reports.push(self.report(other, ShrinkEnding::Stopped, Rate::UNMEASURED));
            }
        }
        reports
    }

    /// Makes `best` as small as the limits allow. Returns why that has ended, and how often `best` fails. The search
    /// starts again, at most once for each reason, if an earlier step turns out to be the real failure, or if the
    /// failure turns out to be flaky.
    async fn shrink(&mut self, best: &mut Failing) -> Result<(ShrinkEnding, Rate), NotReproduced> {
        let first_rate = self.measure(best, chance::FAILURES_BEFORE_SHRINKING).await?;
        self.runs_per_candidate = first_rate.runs_per_candidate();
        let mut has_root_cause = false;
        loop {
            let ending = self.apply_all_passes(best).await;
            if !has_root_cause && let Some(cause) = Box::pin(self.root_cause(best)).await {
                *best = cause;
                has_root_cause = true;
                continue;
            }
            let rate = self.measure(best, chance::FAILURES_AFTER_SHRINKING).await?;
            let is_newly_flaky = rate.is_flaky() && self.runs_per_candidate <= 1;
            if !is_newly_flaky {
                return Ok((ending, rate));
            }
            // Each candidate ran only once, and may have passed by chance. Try them all again, with reruns.
            self.runs_per_candidate = rate.runs_per_candidate();
            self.tried.clear();
        }
    }

    /// Returns the steps of the pytest file for `best`, which may check more than its case file. Also changes
    /// `best.sequence`: it records how far each wait may be shortened, and may make the final check stricter.
    async fn prepare_test(&self, best: &mut Failing) -> Sequence {
        let failure = &best.failure;
        let earlier_count = best.earlier.len();
        let fails_as_before = |sequence: Sequence| async move {
            let seen = self.run_until_failing(&sequence, failure, Likeness::Same).await;
            seen.matching.is_some() && seen.earlier.len() <= earlier_count
        };
        // Record how far the test may shorten each wait and still fail.
        let marking = timing::mark(&mut best.sequence, self.limits, self.service, fails_as_before);
        Box::pin(marking).await;
        // Assert that the response repeats the options of the request, so that a fix which ignores them does not pass.
        Box::pin(echo::expect_echo(&mut best.sequence)).await;

        let mut test = best.sequence.clone();
        // Where a write accepts any HTTP 400, expect the specific error.
        Box::pin(echo::expect_error(&mut test)).await;
        // Unless an import is meant to fail, require each to complete, so that the test reports a failed import and not
        // its lost items.
        if !best.rejections.has_failed_job {
            sequel::demand_completion(&mut test);
        }
        // Add reads of what was stored, or an item that exposes a wrong fix, so that merely reporting success does not
        // pass.
        let extended = Box::pin(sequel::with_companion_or_sequel(&test)).await;
        match self.unless_oracle_failed(extended).flatten() {
            Some(longer) if self.expects_only_guarantees(&longer).await => longer,
            _ => test,
        }
    }

    /// Describes a failing sequence for the caller of [`reproduce`]. `rate` decides how often its test runs.
    fn report(&self, mut failing: Failing, ending: ShrinkEnding, rate: Rate) -> Reproduction {
        // The run that saw the failure may have had a different number of wait steps, and so the final check at another
        // position. Set the failure's step index to the position in this sequence, because a replay of the case relies
        // on it.
        let finding = &mut failing.failure.finding;
        if finding.step.index.is_some() {
            finding.step.index = Some(failing.sequence.check_position());
        }
        let mut runs = rate.runs_of_test();
        // A race that always fails here may sometimes pass on another machine, so its test is repeated too.
        if runs.is_none() && failing.sequence.is_race() {
            runs = Some(chance::TEST_RUNS_MIN);
        }
        Reproduction {
            test: failing.sequence.clone(),
            sequence: failing.sequence,
            failure: failing.failure,
            rejection: failing.rejections.message_of_check,
            tries: self.tries(),
            ending,
            has_forced_clock: self.limits.has_forced_clock,
            name_of_case: None,
            has_failed_job: failing.rejections.has_failed_job,
            is_minimal: ending == ShrinkEnding::Minimal,
            is_flaky: runs.is_some(),
            times_of_day: None,
            runs: runs.unwrap_or(1),
            others: Vec::new(),
        }
    }

    fn tries(&self) -> u32 {
        self.spent.tries.load(Ordering::Relaxed)
    }

    /// Whether no more runs may start at all.
    fn is_stopped(&self) -> bool {
        self.oracle_error.get().is_some() || (self.limits.stops)()
    }

    /// Whether no more edits may be tried. The runs that confirm the result may still start, unless
    /// [`Self::is_stopped`].
    fn is_out_of_budget(&self) -> bool {
        self.tries() >= self.limits.tries_max
            || self.spent.waited_s.load(Ordering::Relaxed) >= WAITS_S_MAX
            || self.spent.restarts.load(Ordering::Relaxed) >= RESTARTS_MAX
            || self.is_stopped()
    }

    /// How many tries run concurrently for a sequence like this one.
    fn concurrency(&self, sequence: &Sequence) -> usize {
        if self.limits.has_movable_clock || sequence.waits_s() == 0.0 { 1 } else { REAL_CLOCK_CONCURRENCY }
    }

    /// Unwraps a result of the oracle. The first error is recorded in `oracle_error`, which stops shrinking.
    fn unless_oracle_failed<T>(&self, answer: Result<T, OracleError>) -> Option<T> {
        match answer {
            Ok(value) => Some(value),
            Err(error) => {
                self.oracle_error.get_or_init(|| error);
                None
            }
        }
    }

    /// Whether a program passes on one variant of the model. If it is not [worth checking](is_worth_checking) there, it
    /// counts as passing.
    async fn passes_on_variant(&self, variant: u64, program: &Program) -> bool {
        if !is_worth_checking(variant, program) {
            return true;
        }
        let answer = oracle::allows(variant, program).await;
        self.unless_oracle_failed(answer) == Some(true)
    }

    /// Fills in a candidate's expectations from the model. `None` if the candidate is invalid, or the oracle has
    /// failed.
    async fn with_expectations(&self, candidate: Sequence) -> Option<Completed> {
        self.unless_oracle_failed(oracle::completed(candidate).await)?
    }

    /// Whether the sequence expects only what DynamoDB guarantees. It must pass on the model's variants, and no matter
    /// which of its concurrent writes takes effect first or last.
    async fn expects_only_guarantees(&self, sequence: &Sequence) -> bool {
        let Some(program) = sequence.program(self.clause) else {
            return false;
        };
        for &variant in &self.variants {
            if !self.passes_on_variant(variant, &program).await {
                return false;
            }
        }
        self.unless_oracle_failed(oracle::allows_any_winner(sequence).await) == Some(true)
    }
}

/// Whether to run a program on this variant of the model. A large program is slow and will shrink further anyway, so it
/// runs only on the exact variant and on the first of the adversarial ones, which make their choices from a seed.
fn is_worth_checking(variant: u64, program: &Program) -> bool {
    matches!(variant, oracle::EXACT | oracle::FIRST_ADVERSARIAL)
        || program.file().to_string().len() < SMALL_PROGRAM_BYTES
}
