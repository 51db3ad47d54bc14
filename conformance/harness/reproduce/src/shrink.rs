//! Delta debugging: applies each kind of edit in ever smaller chunks, while the service fails in the same way.
//!
//! Nothing here reads a clock, so a busy machine arrives at the same case.

mod chance;
mod first;
mod origin;
mod service;

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use lookback_cases::case::Case;
use lookback_cases::program::Program;
use lookback_cases::run::CaseResult;

use crate::edit::{self, Edit, Pass};

use crate::oracle::{self, Broken, Rejections};
use crate::reproduction::{Ending, Reproduction};
use crate::sequence::Sequence;
use crate::symptom::Failure;
use crate::{echo, literal, margins, sequel, timing};

/// On a real clock, no try starts once the earlier ones have waited for so long in all.
const WAITS_S_MAX: u32 = 1500;
/// Nor once they have restarted the service so often, which takes seconds each time.
const RESTARTS_MAX: u32 = 100;
/// How many candidates run at once on a real clock, so that their waits overlap.
const REAL_CLOCK_WIDTH: usize = 6;
/// Among more than so many edits, a size of chunks is given up after so many failures in a row: the bug needs the quantity.
const MANY_EDITS: usize = 40;
const MISSES_MAX: usize = 5;
/// How many other defects are kept of one failure.
const OTHERS_MAX: usize = 2;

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
    /// Gets the number of tries, and that of the steps which are left.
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

/// What has become of a candidate.
enum Judged {
    Better(Box<Failing>),
    /// Its check fails for another reason.
    Other(Box<Failing>),
    Rejected,
}

struct Shrinker<'a, S> {
    service: S,
    limits: Limits<'a>,
    clause: Option<&'a str>,
    tries: AtomicU32,
    waited_s: AtomicU32,
    restarts: AtomicU32,
    /// The hashes of the candidates so far.
    tried: BTreeSet<u64>,
    /// The variants of the model that pass the first candidate, and so have to pass all.
    variants: Vec<u64>,
    /// How often a candidate may run until it fails.
    repeats: u32,
    /// Whether candidates run with shortened waits, and whether one has.
    is_hasty: bool,
    was_hasty: AtomicBool,
    /// The edits of the best case that show another defect.
    others: Vec<Failing>,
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
    let shrinker = |is_hasty| Shrinker {
        service: &service,
        limits,
        clause: case.clauses.first().map(String::as_str),
        tries: AtomicU32::new(0),
        waited_s: AtomicU32::new(0),
        restarts: AtomicU32::new(0),
        tried: BTreeSet::new(),
        variants: Vec::new(),
        repeats: 1,
        is_hasty,
        was_hasty: AtomicBool::new(false),
        others: Vec::new(),
        broken: OnceLock::new(),
    };
    let mut hasty = shrinker(limits.tries_max > 0 || limits.has_movable_clock);
    let mut result = hasty.reproduce(&whole, failure).await;
    // Haste can hide a failure, and can make one.
    if matches!(result, Err(NotReproduced::ByService)) && hasty.was_hasty.into_inner() {
        result = shrinker(false).reproduce(&whole, failure).await;
    }
    // The oracle corrects a wrong expectation, which a correct service then meets.
    if matches!(result, Err(NotReproduced::ByService))
        && oracle::on_model(case)
            .await
            .is_some_and(|it| it.failure.is_some())
    {
        return Err(NotReproduced::ByModel);
    }
    result
}

impl<S: Fn(Program) -> F, F: Future<Output = Option<CaseResult>>> Shrinker<'_, S> {
    async fn reproduce(
        &mut self,
        whole: &Sequence,
        failure: &Failure,
    ) -> Result<Reproduction, NotReproduced> {
        let result = Box::pin(self.shrunk(whole, failure)).await;
        match self.broken.take() {
            Some(Broken(why)) => Err(NotReproduced::Internal(why)),
            None => result,
        }
    }

    async fn shrunk(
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
        (self.tries, self.waited_s, self.restarts) = Default::default();
        self.repeats = self.measure(&best, chance::FIRST_RUNS).await?.repeats();
        let mut has_origin = false;
        let (is_minimal, rate) = loop {
            let is_minimal = self.shrink(&mut best).await;
            if !has_origin && let Some(origin) = Box::pin(self.origin(&best)).await {
                (best, has_origin) = (origin, true);
                continue;
            }
            let rate = self.measure(&best, chance::LAST_RUNS).await?;
            if self.repeats > 1 || !rate.is_flaky() {
                break (is_minimal, rate);
            }
            // Candidates have passed by chance.
            (self.repeats, self.tried) = (rate.repeats(), BTreeSet::new());
        };
        let mut others = Vec::new();
        for other in std::mem::take(&mut self.others) {
            if !rate.is_flaky() && self.is_legal(&other.sequence).await {
                others.push(self.reproduction(other, Ending::Stopped, None));
            }
        }
        self.confirm_without_haste(&best).await?;
        let test = self.finish(&mut best).await;
        let ending = match is_minimal {
            _ if self.is_stopped() => Ending::Stopped,
            true => Ending::Minimal,
            false => Ending::OutOfTries,
        };
        Ok(Reproduction {
            test,
            others,
            ..self.reproduction(best, ending, rate.runs_of_test())
        })
    }

    /// Adds what its test needs to be both fast and strict, and returns the steps of that test.
    async fn finish(&self, best: &mut Failing) -> Sequence {
        let (failure, earlier) = (&best.failure, best.earlier.len());
        let fails = |sequence: Sequence| async move {
            let seen = self.run(&sequence, failure, true).await;
            seen.same.is_some() && seen.earlier.len() <= earlier
        };
        Box::pin(timing::mark(
            &mut best.sequence,
            self.limits,
            &self.service,
            fails,
        ))
        .await;
        Box::pin(echo::expect(&mut best.sequence)).await;
        let mut test = best.sequence.clone();
        Box::pin(echo::expect_error(&mut test)).await;
        if !best.rejections.has_failed_job {
            sequel::demand_completion(&mut test);
        }
        match self
            .heard(Box::pin(sequel::extended(&test)).await)
            .flatten()
        {
            Some(longer) if self.is_legal(&longer).await => longer,
            _ => test,
        }
    }

    fn reproduction(
        &self,
        mut failing: Failing,
        ending: Ending,
        runs: Option<u16>,
    ) -> Reproduction {
        // The run that has seen the failure may have had more waits or fewer, and a replay looks for it at its step.
        if let Some(index) = &mut failing.failure.0.step.index {
            *index = failing.sequence.setup().len();
        }
        // A race that is always lost here may be won on another machine.
        let is_race = failing.sequence.is_race();
        let runs = runs.or(is_race.then_some(chance::TEST_RUNS_MIN));
        Reproduction {
            test: failing.sequence.clone(),
            sequence: failing.sequence,
            failure: failing.failure,
            rejection: failing.rejections.message_of_check,
            tries: self.tries.load(Ordering::Relaxed),
            ending,
            has_forced_clock: self.limits.has_forced_clock,
            has_failed_job: failing.rejections.has_failed_job,
            is_minimal: ending == Ending::Minimal,
            is_flaky: runs.is_some(),
            runs: runs.unwrap_or(1),
            others: Vec::new(),
        }
    }

    fn is_stopped(&self) -> bool {
        self.broken.get().is_some() || (self.limits.stops)()
    }

    fn has_ended(&self) -> bool {
        self.tries.load(Ordering::Relaxed) >= self.limits.tries_max
            || self.waited_s.load(Ordering::Relaxed) >= WAITS_S_MAX
            || self.restarts.load(Ordering::Relaxed) >= RESTARTS_MAX
            || self.is_stopped()
    }

    /// The answer of the oracle. If it has none, shrinking stops.
    fn heard<T>(&self, answer: Result<T, Broken>) -> Option<T> {
        answer.map_err(|it| self.broken.get_or_init(|| it)).ok()
    }

    /// Returns whether no edit is left.
    async fn shrink(&mut self, best: &mut Failing) -> bool {
        while !self.has_ended() {
            let before = best.sequence.clone();
            for pass in edit::PASSES {
                self.apply(pass, best).await;
            }
            if best.sequence != before {
                continue;
            }
            // Unless an edit has made another item wrong, there is no defect to slide to, and a test needs no control.
            let has_second_loss = self.others.iter().any(|it| it.failure.key().is_some());
            // But a filter that selects nothing would pass a test without one.
            if has_second_loss
                || best.sequence.has_filter()
                || best.sequence.subject.take().is_none()
            {
                return !self.has_ended();
            }
        }
        false
    }

    /// Whether every legal service passes a sequence that the exact model passes.
    async fn is_legal(&self, sequence: &Sequence) -> bool {
        let allowed = async {
            let Some(program) = sequence.program(self.clause) else {
                return Ok(false);
            };
            for &variant in &self.variants {
                if is_worth_asking(variant, &program) && !oracle::allows(variant, &program).await? {
                    return Ok(false);
                }
            }
            oracle::allows_any_winner(sequence).await
        };
        self.heard(allowed.await) == Some(true)
    }

    async fn judge(&self, candidate: Sequence, best: &Failing) -> Judged {
        let completed = self.heard(oracle::completed(candidate).await).flatten();
        let Some((sequence, rejections)) = completed.filter(|(sequence, rejections)| {
            rejections.are_among(&best.rejections)
                && *sequence != best.sequence
                && margins::are_kept(sequence)
        }) else {
            return Judged::Rejected;
        };
        let seen = self.run(&sequence, &best.failure, true).await;
        let failing = |sequence, failure, earlier| {
            Box::new(Failing {
                sequence,
                failure,
                rejections,
                earlier,
            })
        };
        match seen.same {
            _ if seen.earlier.len() > best.earlier.len() => Judged::Rejected,
            Some(same)
                if self.is_legal(&sequence).await
                    && self.is_as_reliable(&sequence, &same).await =>
            {
                Judged::Better(failing(sequence, same, seen.earlier))
            }
            Some(_) => Judged::Rejected,
            None => match seen
                .unlike
                .into_iter()
                .find(|it| is_other_defect(it, &sequence, best))
            {
                Some(other) => Judged::Other(failing(sequence, other, seen.earlier)),
                None => Judged::Rejected,
            },
        }
    }

    /// The result of some edits with its hash, unless it is unsound or has been tried.
    fn candidate(&mut self, best: &Sequence, edits: &[Edit]) -> Option<(u64, Sequence)> {
        let candidate = edit::applied(best, edits)
            .filter(|it| it.steps != best.steps && margins::are_kept(it))?;
        let mut hasher = DefaultHasher::new();
        let steps = serde_json::to_vec(&candidate.steps).ok()?;
        let groups = Vec::from_iter(candidate.iter().map(|it| it.group()));
        (steps, groups, candidate.subject.is_some()).hash(&mut hasher);
        let hash = hasher.finish();
        self.tried.insert(hash).then_some((hash, candidate))
    }

    /// How many runs of a sequence go on at once.
    fn width(&self, sequence: &Sequence) -> usize {
        match self.limits.has_movable_clock || sequence.waits_s() == 0.0 {
            true => 1,
            false => REAL_CLOCK_WIDTH,
        }
    }

    /// Tries some chunks of edits side by side. Returns whether one of them has given a new best case.
    async fn improve(&mut self, best: &mut Failing, chunks: Vec<&[Edit]>) -> bool {
        let candidates = chunks
            .into_iter()
            .filter_map(|it| self.candidate(&best.sequence, it));
        let (hashes, candidates): (Vec<_>, Vec<_>) = candidates.unzip();
        let judged = Vec::from_iter(candidates.into_iter().map(|it| self.judge(it, best)));
        let judged = futures::future::join_all(judged).await;
        let mut better = None;
        for (hash, judged) in hashes.into_iter().zip(judged) {
            match judged {
                Judged::Better(it) if better.is_none() => better = Some(*it),
                // It may come up again, as an edit of a later best case.
                Judged::Better(_) => drop(self.tried.remove(&hash)),
                Judged::Other(other) => {
                    self.tried.remove(&hash);
                    let is_known = self
                        .others
                        .iter()
                        .any(|it| it.failure.is_like(&other.failure));
                    self.others
                        .extend((!is_known && self.others.len() < OTHERS_MAX).then_some(*other));
                }
                Judged::Rejected => {}
            }
        }
        let Some(better) = better else {
            return false;
        };
        // In a case that is not minimal yet, an edit may expose the same defect in another item.
        self.others.clear();
        *best = better;
        true
    }

    /// Works from the end, so that what remains of a numbered run is its beginning.
    async fn apply(&mut self, pass: Pass, best: &mut Failing) {
        if self.has_ended() {
            return;
        }
        let (width, mut edits) = (self.width(&best.sequence), pass.edits(&best.sequence));
        let [mut size, size_min] = pass.chunk_sizes(edits.len());
        while size >= size_min {
            let (mut kept, mut misses) = (0, 0);
            while kept < edits.len()
                && !self.has_ended()
                && (misses < MISSES_MAX
                    || edits.len() <= MANY_EDITS
                    || matches!(pass, Pass::Each(_)))
            {
                let tries = self.tries.load(Ordering::Relaxed);
                let chunks = edits.split_at(edits.len() - kept).0.rchunks(size);
                if self.improve(best, chunks.take(width).collect()).await {
                    (edits, misses) = (pass.edits(&best.sequence), 0);
                } else {
                    kept += size * width;
                    let has_run = self.tries.load(Ordering::Relaxed) > tries;
                    misses += usize::from(has_run || edits.len() > 10 * MANY_EDITS);
                }
            }
            if size <= 1 || edits.is_empty() {
                return;
            }
            size = size.min(edits.len()).div_ceil(2);
        }
    }
}

/// Whether the failure of an edit of `best` cannot be the same defect in another form.
fn is_other_defect(failure: &Failure, edited: &Sequence, best: &Failing) -> bool {
    match (&edited.subject, &best.sequence.subject) {
        (Some(subject), Some(before)) if let Some(key) = failure.key() => {
            before.is_alone_in(&best.failure) && !subject.has_key(key)
        }
        // An edited scenario tests no clause.
        _ => !edited.is_scenario && failure.0.got.is_error() && !failure.is_like(&best.failure),
    }
}

/// A large case is costly, and is about to shrink anyway, so only the exact variant and one adversarial one run it.
fn is_worth_asking(variant: u64, program: &Program) -> bool {
    const SMALL_BYTES: usize = 8_000;
    matches!(variant, 0 | 2) || program.file().to_string().len() < SMALL_BYTES
}
