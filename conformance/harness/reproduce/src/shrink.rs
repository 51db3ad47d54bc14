//! Shrinks a failing case to the calls that its failure needs. `check` and `explore` call `reproduce`.
//!
//! | module | job |
//! | --- | --- |
//! | `first` | finds a first literal sequence that shows the failure |
//! | `search` | edits that sequence for as long as it still shows it |
//! | `origin` | starts again at an earlier step, if the failure is only a consequence of that |
//! | `chance` | measures how often a case fails |
//! | `service` | runs one candidate |
//!
//! Nothing here reads a clock, so a busy machine arrives at the same case.
//!
//! - A *literal sequence* is a case as a flat list of steps, with its tables, loops and generated data written out. See `literal`.
//! - The *check* is the step that fails, which is the last step of a shrunk case.
//! - A *candidate* is an edited case that may replace the *best* one, the smallest so far that still fails.
//! - A *try* is one run of an edited case on the service.
//! - The *oracle* computes a sequence's expected results by running it on the reference model.
//! - A *variant* is the reference model with one set of choices for what DynamoDB leaves open.
//! - A *hasty* run has shortened waits and timeouts.

mod chance;
mod first;
mod origin;
mod search;
mod service;

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use lookback_cases::case::Case;
use lookback_cases::program::Program;
use lookback_cases::run::CaseResult;

use crate::oracle::{self, Broken, Completed, Rejections};
use crate::reproduction::{Ending, Reproduction};
use crate::sequence::Sequence;
use crate::symptom::Failure;
use crate::{echo, literal, sequel, timing};
use chance::Rate;
use service::Likeness;
pub use service::Service;

/// On a real clock, shrinking ends once the waits of all tries add up to this many seconds.
const WAITS_S_MAX: u32 = 1500;
/// Shrinking also ends after this many restarts of the service, because each takes seconds.
const RESTARTS_MAX: u32 = 100;
/// How many candidates run at once on a real clock, so that their waits overlap.
const REAL_CLOCK_WIDTH: usize = 6;
/// A program of this size or more runs on only two variants of the model. See `is_worth_asking`.
const SMALL_PROGRAM_BYTES: usize = 8_000;

/// How much work shrinking may take.
#[derive(Clone, Copy)]
pub struct Limits<'a> {
    /// The runs on the service, after those that confirm the failure.
    pub tries_max: u32,
    pub has_movable_clock: bool,
    /// Whether only Lookback can move that clock, so that a test which needs days to pass would always be skipped.
    pub has_forced_clock: bool,
    /// Whether to end early. The smallest case so far then gets no test.
    pub stops: &'a (dyn Fn() -> bool + Sync),
    /// Called with the number of tries so far, and the number of steps in the current candidate.
    pub progress: &'a (dyn Fn(u32, usize) + Sync),
}

/// Why a failure has no test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotReproduced {
    /// The reference model does not pass the literal case.
    ByModel,
    /// The service does not fail it in the same way.
    ByService,
    OutOfTime,
    /// A defect of Lookback, which has to end the run.
    Internal(String),
}

impl std::fmt::Display for NotReproduced {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str(match self {
            Self::ByModel => "the reference model does not confirm what its calls expect",
            Self::Internal(why) => why,
            Self::OutOfTime => "the run was stopped, or its time ran out",
            Self::ByService => {
                "its calls alone did not fail again, so it may be flaky or need other traffic"
            }
        })
    }
}

/// A sequence that passes on the model and fails on the service.
#[derive(Clone)]
struct Failing {
    sequence: Sequence,
    failure: Failure,
    rejections: Rejections,
    /// What the service gets wrong before the check. A test would stop there.
    earlier: Vec<Failure>,
}

/// What the tries have cost so far. Several of them may run at once.
#[derive(Default)]
struct Spent {
    tries: AtomicU32,
    waited_s: AtomicU32,
    restarts: AtomicU32,
}

struct Shrinker<'a, S> {
    service: &'a S,
    limits: Limits<'a>,
    /// The clause of the original case.
    clause: Option<&'a str>,
    spent: Spent,
    /// The hashes of the candidates so far.
    tried: BTreeSet<u64>,
    /// The variants of the model that pass the first candidate, and so have to pass all.
    variants: Vec<u64>,
    /// The most runs of one candidate. It is more than 1 only for a flaky failure.
    repeats: u32,
    /// Whether candidates run with shortened waits.
    is_hasty: bool,
    /// Whether the waits of any candidate have been shortened.
    was_hasty: AtomicBool,
    /// The edits of the best case that show another defect.
    others: Vec<Failing>,
    /// The first failure of the oracle, which ends shrinking.
    broken: OnceLock<Broken>,
}

/// Shrinks a case to the calls that one of its failures needs. `service` runs a program, and returns `None` if it cannot.
///
/// # Errors
/// No literal case fails on the service and passes on the model.
pub async fn reproduce<F: Future<Output = Option<CaseResult>>>(
    case: &Case,
    failure: &Failure,
    limits: Limits<'_>,
    service: impl Fn(Program) -> F,
) -> Result<Reproduction, NotReproduced> {
    let whole = literal::sequence(case, first::last_step(failure)).ok_or(NotReproduced::ByModel)?;
    let clause = case.clauses.first().map(String::as_str);
    let mut hasty = Shrinker::new(&service, limits, clause);
    // Shortened waits can cause a false failure, so a shrunk case is confirmed with full waits at the end. With `tries_max` 0 that step
    // is skipped. Shortening is then safe only with a movable clock, where the same time still passes on the service.
    hasty.is_hasty = limits.tries_max > 0 || limits.has_movable_clock;
    let mut result = hasty.reproduce(&whole, failure).await;
    // Shortened waits can hide a failure or cause a false one, so start again with full waits.
    if matches!(result, Err(NotReproduced::ByService)) && hasty.was_hasty.into_inner() {
        let mut patient = Shrinker::new(&service, limits, clause);
        result = patient.reproduce(&whole, failure).await;
    }
    // The oracle replaces the case's expectations with the model's results. If the model fails the original case too, the service may
    // have passed only because a wrong expectation was corrected.
    if matches!(result, Err(NotReproduced::ByService))
        && let Some(on_model) = oracle::on_model(case).await
        && on_model.failure.is_some()
    {
        return Err(NotReproduced::ByModel);
    }
    result
}

impl<'a, S: Service> Shrinker<'a, S> {
    fn new(service: &'a S, limits: Limits<'a>, clause: Option<&'a str>) -> Self {
        Self {
            service,
            limits,
            clause,
            spent: Spent::default(),
            tried: BTreeSet::new(),
            variants: Vec::new(),
            repeats: 1,
            is_hasty: false,
            was_hasty: AtomicBool::new(false),
            others: Vec::new(),
            broken: OnceLock::new(),
        }
    }

    /// Runs `shrink_and_confirm`. If the oracle has failed meanwhile, returns that error instead of the result.
    async fn reproduce(
        &mut self,
        whole: &Sequence,
        failure: &Failure,
    ) -> Result<Reproduction, NotReproduced> {
        let result = Box::pin(self.shrink_and_confirm(whole, failure)).await;
        match self.broken.take() {
            Some(Broken(why)) => Err(NotReproduced::Internal(why)),
            None => result,
        }
    }

    /// All stages in order: finds a failing sequence, minimises it, confirms it with full waits, and prepares its test.
    async fn shrink_and_confirm(
        &mut self,
        whole: &Sequence,
        failure: &Failure,
    ) -> Result<Reproduction, NotReproduced> {
        let mut best = Box::pin(self.first(whole, failure)).await?;
        if self.limits.tries_max == 0 {
            let test = self.finish(&mut best).await;
            return Ok(Reproduction {
                test,
                ..self.reproduction(best, Ending::AsFound, None)
            });
        }
        // The runs that have confirmed the failure do not count against the limits.
        self.spent = Spent::default();
        let (is_minimal, rate) = self.minimise(&mut best).await?;
        let mut others = Vec::new();
        for other in std::mem::take(&mut self.others) {
            if !rate.is_flaky() && self.is_legal(&other.sequence).await {
                others.push(self.reproduction(other, Ending::Stopped, None));
            }
        }
        self.confirm_without_haste(&best).await?;
        let test = self.finish(&mut best).await;
        let ending = if self.is_stopped() {
            Ending::Stopped
        } else if is_minimal {
            Ending::Minimal
        } else {
            Ending::OutOfTries
        };
        Ok(Reproduction {
            test,
            others,
            ..self.reproduction(best, ending, rate.runs_of_test())
        })
    }

    /// Calls `shrink`, the search for edits that keep the failure. Calls it again if an earlier step turns out to be the real failure,
    /// or if the failure turns out to be flaky. Returns whether the result is minimal, and its failure rate.
    async fn minimise(&mut self, best: &mut Failing) -> Result<(bool, Rate), NotReproduced> {
        self.repeats = self.measure(best, chance::FIRST_RUNS).await?.repeats();
        let mut has_origin = false;
        loop {
            let is_minimal = self.shrink(best).await;
            if !has_origin && let Some(origin) = Box::pin(self.origin(best)).await {
                *best = origin;
                has_origin = true;
                continue;
            }
            let rate = self.measure(best, chance::LAST_RUNS).await?;
            if self.repeats > 1 || !rate.is_flaky() {
                return Ok((is_minimal, rate));
            }
            // The failure is flaky, but each candidate ran only once and may have passed by chance. Try them again with reruns.
            self.repeats = rate.repeats();
            self.tried.clear();
        }
    }

    /// Adds what its test needs to be both fast and strict, and returns the steps of that test.
    async fn finish(&self, best: &mut Failing) -> Sequence {
        let failure = &best.failure;
        let earlier_count = best.earlier.len();
        let fails_as_before = |sequence: Sequence| async move {
            let seen = self.run(&sequence, failure, Likeness::Same).await;
            seen.same.is_some() && seen.earlier.len() <= earlier_count
        };
        // Record how far the test may shorten each wait and still fail.
        let marking = timing::mark(
            &mut best.sequence,
            self.limits,
            self.service,
            fails_as_before,
        );
        Box::pin(marking).await;
        // Assert that the response repeats the options of the request, so that a fix which ignores them does not pass.
        Box::pin(echo::expect(&mut best.sequence)).await;

        let mut test = best.sequence.clone();
        // Where a write accepts any HTTP 400, expect the specific error.
        Box::pin(echo::expect_error(&mut test)).await;
        if !best.rejections.has_failed_job {
            sequel::demand_completion(&mut test);
        }
        // Add reads of what was stored, or an item that exposes a wrong fix, so that merely reporting success does not pass.
        let extended = Box::pin(sequel::extended(&test)).await;
        match self.unless_oracle_failed(extended).flatten() {
            Some(longer) if self.is_legal(&longer).await => longer,
            _ => test,
        }
    }

    /// `runs` is how often the test has to run, if once is not enough.
    fn reproduction(
        &self,
        mut failing: Failing,
        ending: Ending,
        runs: Option<u16>,
    ) -> Reproduction {
        // The run that saw the failure may have had a different number of waits. Correct the step index, which a replay relies on.
        if let Some(index) = &mut failing.failure.0.step.index {
            *index = failing.sequence.check_position();
        }
        // A race that always fails here may sometimes pass on another machine, so its test is repeated too.
        let is_race = failing.sequence.is_race();
        let runs = runs.or(is_race.then_some(chance::TEST_RUNS_MIN));
        Reproduction {
            test: failing.sequence.clone(),
            sequence: failing.sequence,
            failure: failing.failure,
            rejection: failing.rejections.message_of_check,
            tries: self.tries(),
            ending,
            has_forced_clock: self.limits.has_forced_clock,
            has_failed_job: failing.rejections.has_failed_job,
            is_minimal: ending == Ending::Minimal,
            is_flaky: runs.is_some(),
            runs: runs.unwrap_or(1),
            others: Vec::new(),
        }
    }

    fn tries(&self) -> u32 {
        self.spent.tries.load(Ordering::Relaxed)
    }

    /// Whether no more runs may start at all.
    fn is_stopped(&self) -> bool {
        self.broken.get().is_some() || (self.limits.stops)()
    }

    /// Whether no more edits may be tried.
    fn has_ended(&self) -> bool {
        self.tries() >= self.limits.tries_max
            || self.spent.waited_s.load(Ordering::Relaxed) >= WAITS_S_MAX
            || self.spent.restarts.load(Ordering::Relaxed) >= RESTARTS_MAX
            || self.is_stopped()
    }

    /// How many tries run concurrently for a sequence like this one.
    fn width(&self, sequence: &Sequence) -> usize {
        if self.limits.has_movable_clock || sequence.waits_s() == 0.0 {
            1
        } else {
            REAL_CLOCK_WIDTH
        }
    }

    /// Unwraps a result of the oracle. An error is recorded in `broken`, which stops shrinking.
    fn unless_oracle_failed<T>(&self, answer: Result<T, Broken>) -> Option<T> {
        answer.map_err(|why| self.broken.get_or_init(|| why)).ok()
    }

    /// Fills in a candidate's expectations from the model. `None` if the candidate is invalid, or the oracle has failed.
    async fn completed(&self, candidate: Sequence) -> Option<Completed> {
        self.unless_oracle_failed(oracle::completed(candidate).await)?
    }

    /// Whether the sequence expects only what DynamoDB guarantees: it must pass on the model's variants, and whichever write wins a
    /// race.
    async fn is_legal(&self, sequence: &Sequence) -> bool {
        let Some(program) = sequence.program(self.clause) else {
            return false;
        };
        for &variant in &self.variants {
            if is_worth_asking(variant, &program)
                && self.unless_oracle_failed(oracle::allows(variant, &program).await) != Some(true)
            {
                return false;
            }
        }
        self.unless_oracle_failed(oracle::allows_any_winner(sequence).await) == Some(true)
    }
}

/// Whether to run a program on this variant of the model. A large program is slow and will shrink further anyway, so it runs only on the
/// exact variant and the first adversarial one.
fn is_worth_asking(variant: u64, program: &Program) -> bool {
    matches!(variant, oracle::EXACT | oracle::FIRST_ADVERSARIAL)
        || program.file().to_string().len() < SMALL_PROGRAM_BYTES
}
