//! Delta debugging: applies each kind of edit in ever smaller chunks, while the service fails in the same way.

mod first;

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use lookback_cases::case::Case;
use lookback_cases::finding::{Got, Insight};
use lookback_cases::run::CaseResult;
use serde_json::{Value, json};

use crate::edit::{self, Edit, Pass};
use crate::json::Json;
use crate::oracle::{self, Rejections};
use crate::reproduction::Reproduction;
use crate::sequence::Sequence;
use crate::symptom::Failure;
use crate::{margins, step};

/// No try starts after this time. On a real clock, one try takes all the waits of its case.
const DURATION_MAX: Duration = Duration::from_secs(120);
/// How many candidates run at once on a real clock, so that their waits overlap.
const REAL_CLOCK_WIDTH: usize = 6;
/// How often a candidate runs if its failure depends on chance.
const FLAKY_RUNS: usize = 8;
/// Among more than so many edits, a size of chunks is given up after so many failures in a row: the bug needs the quantity.
const MANY_EDITS: usize = 40;
const MISSES_MAX: usize = 5;

/// How much work shrinking may take.
#[derive(Clone, Copy)]
pub struct Limits<'a> {
    /// The runs on the service, after those that confirm the failure.
    pub tries_max: u32,
    pub has_movable_clock: bool,
    /// Whether to make do with the smallest case so far.
    pub stops: &'a (dyn Fn() -> bool + Sync),
    /// Gets the number of tries, and that of the steps which are left.
    pub progress: &'a (dyn Fn(u32, usize) + Sync),
}

/// Why a failure has no test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotReproduced {
    /// The reference model does not pass the literal case.
    ByModel,
    /// The service does not fail it in the same way.
    ByService,
    OutOfTime,
}

impl std::fmt::Display for NotReproduced {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str(match self {
            Self::ByModel => "the reference model does not confirm what its calls expect",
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
    /// The steps before the check that the service gets wrong too. A test would stop there.
    other_failures: BTreeSet<usize>,
}

struct Shrinker<'a, S> {
    service: S,
    limits: Limits<'a>,
    clause: &'a str,
    started: Instant,
    tries: AtomicU32,
    /// The hashes of the candidates so far.
    tried: BTreeSet<u64>,
    /// The variants of the model that pass the first candidate, and so have to pass all.
    variants: Vec<u64>,
    is_flaky: bool,
    /// Whether candidates run in their [`hasty`] form.
    is_hasty: bool,
}

/// Shrinks a case to the calls that one of its failures needs. `service` runs a case, and returns `None` if it cannot.
///
/// # Errors
/// No literal case fails on the service and passes on the model.
pub async fn reproduce<F: Future<Output = Option<CaseResult>>>(
    case: &Case,
    failure: &Failure,
    limits: Limits<'_>,
    service: impl Fn(Case) -> F,
) -> Result<Reproduction, NotReproduced> {
    let mut shrinker = Shrinker {
        service,
        limits,
        clause: case.clause(),
        started: Instant::now(),
        tries: AtomicU32::new(0),
        tried: BTreeSet::new(),
        variants: Vec::new(),
        is_flaky: false,
        is_hasty: true,
    };
    let mut best = shrinker.first(case, failure).await?;
    (shrinker.tries, shrinker.started) = (AtomicU32::new(0), Instant::now());
    let first = best.clone();
    let mut is_minimal = shrinker.shrink(&mut best).await;
    shrinker.is_hasty = false;
    // With its full time limits, what is saved has to fail again.
    if limits.tries_max > 0
        && !(limits.stops)()
        && shrinker
            .run(&best.sequence, &best.failure, true)
            .await
            .0
            .is_none()
    {
        shrinker.is_flaky = true;
        if hasty(&best.sequence, false).is_some()
            && shrinker
                .run(&best.sequence, &best.failure, true)
                .await
                .0
                .is_none()
        {
            (best, shrinker.is_flaky, shrinker.tried) = (first, false, BTreeSet::new());
            is_minimal = shrinker.shrink(&mut best).await;
        }
    }
    let is_flaky = shrinker.is_flaky || best.sequence.is_concurrent();
    Ok(Reproduction {
        sequence: best.sequence,
        failure: best.failure,
        tries: shrinker.tries.into_inner(),
        is_minimal,
        is_flaky,
    })
}

impl<S: Fn(Case) -> F, F: Future<Output = Option<CaseResult>>> Shrinker<'_, S> {
    fn has_ended(&self) -> bool {
        self.tries.load(Ordering::Relaxed) >= self.limits.tries_max
            || self.started.elapsed() > DURATION_MAX
            || (self.limits.stops)()
    }

    /// Returns whether no edit is left.
    async fn shrink(&mut self, best: &mut Failing) -> bool {
        while !self.has_ended() {
            let before = best.sequence.clone();
            for pass in edit::PASSES {
                self.apply(pass, best).await;
            }
            if best.sequence == before {
                return !self.has_ended();
            }
        }
        false
    }

    /// Runs a sequence on the service. Returns a failure of its check that is `like` the given one, and the other steps that fail.
    async fn run(
        &self,
        sequence: &Sequence,
        like: &Failure,
        is_strict: bool,
    ) -> (Option<Failure>, BTreeSet<usize>) {
        let hasty = hasty(sequence, self.limits.has_movable_clock).filter(|_| self.is_hasty);
        let sequence = hasty.as_ref().unwrap_or(sequence);
        let (last, mut others) = (sequence.setup().len(), BTreeSet::new());
        let may_repeat = self.limits.tries_max > 0 && (self.is_flaky || sequence.is_concurrent());
        for _ in 0..if may_repeat { FLAKY_RUNS } else { 1 } {
            let Some(case) = sequence.case(self.clause) else {
                break;
            };
            self.tries.fetch_add(1, Ordering::Relaxed);
            let Some(result) = (self.service)(case).await else {
                break;
            };
            if matches!(like.0.got, Got::NoResponse { .. }) && result.lost_its_connection() {
                return (Some(like.clone()), others);
            }
            let mut failures = result
                .failure
                .as_ref()
                .map(Failure::all_of)
                .unwrap_or_default();
            // Only the runner makes these checks, so they would not stop a test.
            failures.retain(|it| {
                !matches!(it.0.insight, Some(Insight::ChangedSource(_)))
                    && (it.0.step.index == Some(last) || it.0.got != Got::OtherFormat)
            });
            others = failures
                .iter()
                .filter_map(|it| it.0.step.index)
                .filter(|it| *it < last)
                .collect();
            failures.retain(|it| it.0.step.index == Some(last));
            let same = failures.iter().find(|it| it.is_like(like));
            let same = same.or_else(|| failures.iter().find(|it| !is_strict && it.resembles(like)));
            if same.is_some() || (self.limits.stops)() {
                return (same.cloned(), others);
            }
        }
        (None, others)
    }

    /// The candidate as the new best, if it is one.
    async fn judge(&self, candidate: Sequence, best: &Failing) -> Option<Failing> {
        let (sequence, rejections) = oracle::completed(candidate).await?;
        (rejections.are_among(&best.rejections)
            && sequence != best.sequence
            && margins::are_kept(&sequence))
        .then_some(())?;
        let (failure, other_failures) = self.run(&sequence, &best.failure, true).await;
        let failure = failure.filter(|_| other_failures.len() <= best.other_failures.len())?;
        oracle::allows_any_winner(&sequence).await.then_some(())?;
        let case = sequence.case(self.clause)?;
        for &variant in &self.variants {
            (!is_worth_asking(variant, &case) || oracle::allows(variant, &case).await)
                .then_some(())?;
        }
        Some(Failing {
            sequence,
            failure,
            rejections,
            other_failures,
        })
    }

    /// The result of some edits, unless it is unsound or has been tried.
    fn candidate(&mut self, best: &Sequence, edits: &[Edit]) -> Option<Sequence> {
        let candidate =
            edit::applied(best, edits).filter(|it| it != best && margins::are_kept(it))?;
        let mut hasher = DefaultHasher::new();
        candidate.steps.hash(&mut hasher);
        self.tried.insert(hasher.finish()).then_some(candidate)
    }

    /// Works from the end, so that what remains of a numbered run is its beginning.
    async fn apply(&mut self, pass: Pass, best: &mut Failing) {
        let width = if self.limits.has_movable_clock || best.sequence.waits_s() == 0.0 {
            1
        } else {
            REAL_CLOCK_WIDTH
        };
        let mut edits = if self.has_ended() {
            Vec::new()
        } else {
            pass.edits(&best.sequence)
        };
        let mut size = if matches!(pass, Pass::Chunks(_)) {
            edits.len()
        } else {
            1
        };
        loop {
            let (mut kept, mut misses) = (0, 0);
            while kept < edits.len()
                && !self.has_ended()
                && (misses < MISSES_MAX
                    || edits.len() <= MANY_EDITS
                    || matches!(pass, Pass::Each(_)))
            {
                (self.limits.progress)(
                    self.tries.load(Ordering::Relaxed),
                    best.sequence.steps.len(),
                );
                let open = edits.get(..edits.len() - kept).unwrap_or_default();
                let candidates = Vec::from_iter(
                    open.rchunks(size)
                        .take(width)
                        .filter_map(|it| self.candidate(&best.sequence, it)),
                );
                let tries = self.tries.load(Ordering::Relaxed);
                let judged = Vec::from_iter(candidates.into_iter().map(|it| self.judge(it, best)));
                match futures::future::join_all(judged)
                    .await
                    .into_iter()
                    .flatten()
                    .next()
                {
                    Some(better) => {
                        (*best, misses) = (better, 0);
                        edits = pass.edits(&best.sequence);
                    }
                    None => {
                        kept += size * width;
                        misses += usize::from(
                            self.tries.load(Ordering::Relaxed) > tries
                                || edits.len() > 10 * MANY_EDITS,
                        );
                    }
                }
            }
            if size <= 1 || edits.is_empty() {
                return;
            }
            size = size.min(edits.len()).div_ceil(2);
        }
    }
}

/// A sequence whose last read is hardly polled in real time, which each failing try would otherwise spend in full.
fn hasty(sequence: &Sequence, has_movable_clock: bool) -> Option<Sequence> {
    let mut check = sequence.check().clone();
    let is_listing = step::access(&check) == step::Access::Listing;
    ((check.has("until") || check.has("index")) && (step::reads_items(&check) || is_listing))
        .then_some(())?;
    let wait = json!({ "wait_s": check.at("within_s").as_f64().unwrap_or(30.0) });
    check.set("within_s", if has_movable_clock { 0.1 } else { 1.0 });
    Some(
        sequence.with_steps(
            sequence
                .setup()
                .iter()
                .cloned()
                .chain(has_movable_clock.then_some(wait))
                .chain([check])
                .collect(),
        ),
    )
}

/// A large case is costly, and is about to shrink anyway, so only the exact variant and one adversarial one run it.
fn is_worth_asking(variant: u64, case: &Case) -> bool {
    const SMALL_BYTES: usize = 8_000;
    matches!(variant, 0 | 2) || Value::to_string(&case.source).len() < SMALL_BYTES
}
