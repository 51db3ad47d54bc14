//! The engine's main loop. It runs the programs (test cases) of a [`Source`] concurrently, each on a process from the
//! pool, and then gives a second run to those that need one. Programs that may crash the service come last.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use futures::StreamExt as _;
use futures::future::try_join_all;
use futures::stream::FuturesUnordered;
use lookback_case_format::case::Case;
use lookback_case_format::program::Program;
use lookback_client::Target;
use lookback_findings::verdict::SeenLoss;
use lookback_findings::verdict::reason::ReasonKind;
use lookback_runner::run::{CaseResult, Options, Seat, Slot, TargetLost, Verdict, estimated_idle_s, judge_in};

use crate::health::may_break_target;
use crate::pool::{Lease, Pool};
use crate::second_run::Budget;
use crate::{RerunPolicy, Source, lock};

/// Runs programs on one service.
pub struct Engine {
    pub(crate) pool: Arc<Pool>,
    pub(crate) options: Options,
    pub(crate) policy: RerunPolicy,
    /// Each run has a number of its own, which makes the names of its resources unique.
    next_number: AtomicUsize,
    /// The operations for which the service has closed a connection without responding.
    pub(crate) broken_operations: Mutex<BTreeSet<String>>,
    /// The data losses that any run of a program has seen, by the program's id. They are moved into its final result.
    losses: Mutex<BTreeMap<String, Vec<SeenLoss>>>,
}

/// The result of a program, with the other work that it may depend on.
pub struct FirstRun {
    pub result: CaseResult,
    /// The last programs that began on the same process before this one ended.
    pub other_programs: Vec<Arc<Program>>,
}

/// A program whose first run is over.
pub(crate) struct Ended<'p> {
    pub program: &'p Program,
    pub run: FirstRun,
}

/// A program with its position in its source, and the number of its first run.
#[derive(Clone, Copy)]
struct Queued<'p> {
    program: &'p Program,
    position: usize,
    number: usize,
}

/// Whether a run goes into the recording of `--record`. The last recorded run of a case decides its replay.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Recorded {
    Always,
    Never,
}

/// Runs cases, `jobs` at a time, each on a target that `target` returns. Only a throttled case runs again.
///
/// # Errors
/// The target has become unreachable.
pub async fn judge_many(
    target: impl Fn() -> Arc<dyn Target> + Send + Sync + 'static,
    cases: &[&Case],
    jobs: usize,
    options: &Options,
    on_result: impl FnMut(&CaseResult),
) -> Result<Vec<CaseResult>, TargetLost> {
    let pool = Arc::new(Pool::of_target(Arc::new(target), jobs));
    let engine = Engine::new(pool, options.clone(), RerunPolicy::default());
    engine.results(cases, on_result).await
}

impl Engine {
    pub fn new(pool: Arc<Pool>, options: Options, policy: RerunPolicy) -> Self {
        Self {
            pool,
            options,
            policy,
            next_number: AtomicUsize::new(0),
            broken_operations: Mutex::default(),
            losses: Mutex::default(),
        }
    }

    /// Like [`Self::run`], for the results alone.
    pub async fn results(
        &self,
        source: &(impl Source + ?Sized),
        on_result: impl FnMut(&CaseResult),
    ) -> Result<Vec<CaseResult>, TargetLost> {
        let runs = self.run(source, on_result).await?;
        Ok(runs.into_iter().map(|run| run.result).collect())
    }

    /// Runs the programs of a source, and calls `on_result` with the result of each first run as it comes. Returns the
    /// final results, sorted by id. Each has every data loss that any run of its program has seen. Programs that may
    /// break the service run last.
    ///
    /// # Errors
    /// A service that Lookback has not started has become unreachable. Running programs are abandoned.
    pub async fn run(
        &self,
        source: &(impl Source + ?Sized),
        mut on_result: impl FnMut(&CaseResult),
    ) -> Result<Vec<FirstRun>, TargetLost> {
        let (safe, risky) = self.queue(source.programs());
        let mut budget = Budget::new(&self.options);
        let mut ended = self.run_side_by_side(source, &safe, &mut on_result).await?;
        self.run_again(&mut ended, &mut budget).await?;

        if !risky.is_empty() {
            self.pool.check_health(&self.options).await;
        }
        // On a process that all share, a crash can be blamed only on a program that runs alone.
        let together_max = if self.pool.is_shared() { 1 } else { usize::MAX };
        let safe_count = ended.len();
        for together in risky.chunks(together_max) {
            ended.extend(self.run_side_by_side(source, together, &mut on_result).await?);
        }
        let ended_last = ended.get_mut(safe_count..).unwrap_or_default();
        self.run_again(ended_last, &mut budget).await?;
        self.recount(&mut ended).await?;

        let mut runs = Vec::from_iter(ended.into_iter().map(|it| self.with_all_losses(it.run)));
        runs.sort_by(|one, other| one.result.id.cmp(&other.result.id));
        Ok(runs)
    }

    fn with_all_losses(&self, run: FirstRun) -> FirstRun {
        let seen = lock(&self.losses).remove(&run.result.id);
        FirstRun { result: run.result.with_losses(&seen.unwrap_or_default()), ..run }
    }

    fn note_losses(&self, result: &CaseResult) {
        let mut losses = lock(&self.losses);
        for loss in &result.losses {
            losses.entry(result.id.clone()).or_default().push(loss.clone());
        }
    }

    /// The programs in the order in which they begin: the safe ones, and those that may break the service.
    fn queue<'p>(&self, programs: Vec<&'p Program>) -> (Vec<Queued<'p>>, Vec<Queued<'p>>) {
        let queued = programs.into_iter().enumerate().map(|(position, program)| Queued {
            program,
            position,
            number: self.new_number(),
        });
        let (risky, mut safe): (Vec<_>, Vec<_>) = queued.partition(|it| may_break_target(it.program));
        if self.pool.is_shared() {
            // The programs that wait longest start first, so that their waits overlap with the other programs.
            safe.sort_by_cached_key(|it| {
                let idle_s = estimated_idle_s(it.program) as u64;
                (self.runs_alone(it.program), Reverse(idle_s))
            });
        }
        (safe, risky)
    }

    /// Whether a program needs the shared process to itself, because it tests a rate limit: the calls of other programs
    /// would count towards that rate, and would be throttled in turn. The cases `rate/*` take only seconds.
    fn runs_alone(&self, program: &Program) -> bool {
        program.id.starts_with("rate/") && self.pool.has_one_timeline && self.pool.is_shared()
    }

    pub(crate) fn new_number(&self) -> usize {
        self.next_number.fetch_add(1, Ordering::Relaxed)
    }

    async fn run_side_by_side<'p>(
        &self,
        source: &(impl Source + ?Sized),
        programs: &[Queued<'p>],
        on_result: &mut impl FnMut(&CaseResult),
    ) -> Result<Vec<Ended<'p>>, TargetLost> {
        let mut running = FuturesUnordered::new();
        for queued in programs {
            running.push(self.run_if_needed(source, *queued));
        }
        let mut all = Vec::new();
        while let Some(ended) = running.next().await {
            if let Some(ended) = ended? {
                on_result(&ended.run.result);
                all.push(ended);
            }
        }
        Ok(all)
    }

    async fn run_if_needed<'p>(
        &self,
        source: &(impl Source + ?Sized),
        queued: Queued<'p>,
    ) -> Result<Option<Ended<'p>>, TargetLost> {
        let Queued { program, position, number } = queued;
        if !source.is_needed(position).await {
            source.note_end(position, None);
            return Ok(None);
        }
        let run = match self.pool.lease().await {
            Ok(lease) => Box::pin(self.run_first(&lease, program, number)).await?,
            Err(_) => FirstRun { result: not_run(program), other_programs: Vec::new() },
        };
        source.note_end(position, Some(&run.result));
        Ok(Some(Ended { program, run }))
    }

    async fn run_first(&self, lease: &Lease<'_>, program: &Program, number: usize) -> Result<FirstRun, TargetLost> {
        let time_of_day_s = match program.circumstances.time_of_day_s {
            None if self.policy.expectations.is_some() => lease.time_of_day_s().await,
            stated => stated,
        };
        let logged = self.policy.repeats_often.then(|| lease.log(program, time_of_day_s));
        let mut result = self.run_on(lease, program, number, &self.options, Recorded::Always).await?;
        result.check_log.time_of_day_s = time_of_day_s;
        self.note_broken_requests(lease);
        let other_programs = match logged {
            Some(logged) if result.failure.is_some() => lease.other_programs_of(&logged),
            _ => Vec::new(),
        };
        Ok(FirstRun { result, other_programs })
    }

    /// Runs a program together with the other programs that its circumstances list. They run concurrently on a shared
    /// process, and otherwise before the program.
    pub(crate) async fn run_on(
        &self,
        lease: &Lease<'_>,
        program: &Program,
        number: usize,
        options: &Options,
        recorded: Recorded,
    ) -> Result<CaseResult, TargetLost> {
        let mut other_programs = Vec::new();
        for other in &program.circumstances.other_programs {
            other_programs.push(Box::pin(self.run_as_other_program(lease, other)));
        }
        let own = self.run_doubting_clock(lease, program, number, options, recorded);
        let mut leftovers = Vec::new();
        if !self.pool.is_shared() {
            for other in other_programs.drain(..) {
                leftovers.push(other.await?);
            }
        }
        let (of_concurrent, mut result) = futures::try_join!(try_join_all(other_programs), own)?;
        result.leftovers.extend(leftovers.into_iter().chain(of_concurrent).flatten());
        // A restart may have corrupted the store.
        if result.failure.is_some() && program.has_restarts() {
            lease.spend();
        }
        Ok(result)
    }

    /// Runs a program only for what it does to the service. Returns the resources that it could not delete.
    async fn run_as_other_program(&self, lease: &Lease<'_>, program: &Program) -> Result<Vec<String>, TargetLost> {
        lease.wait_until(program.circumstances.time_of_day_s).await;
        let seat = Seat { slot: &Slot::default(), ..lease.seat() };
        let options = self.options_without_resume();
        let (result, _) = judge_in(seat, program, self.new_number(), &options).await;
        let result = lease.health().survive(program, result)?;
        self.note_losses(&result);
        Ok(result.leftovers)
    }

    /// For a run whose result must not replace the one in the file of `--resume`.
    pub(crate) fn options_without_resume(&self) -> Options {
        Options { keeper: None, ..self.options.clone() }
    }

    /// Runs a program once, checks its process afterwards, and records it.
    pub(crate) async fn run_once(
        &self,
        lease: &Lease<'_>,
        program: &Program,
        number: usize,
        options: &Options,
        recorded: Recorded,
    ) -> Result<CaseResult, TargetLost> {
        let (health, seat) = (lease.health(), lease.seat());
        if self.runs_alone(program) {
            seat.slot.run_alone().await;
        }
        if let Some(skipped) = health.register_start(program) {
            return Ok(skipped);
        }
        let (result, recording) = judge_in(seat, program, number, options).await;
        let result = health.survive(program, result)?;
        self.note_losses(&result);
        let own_verdict = result.verdict;
        let result = self.with_outage(result);
        let mut result = health.check_after_case(seat.target, options, program, result).await;
        if recorded == Recorded::Always {
            recording.append(&result, result.verdict != own_verdict).await;
        }
        health.review_output(&mut result);
        Ok(result)
    }
}

/// The result of a program for which no process could be had.
pub(crate) fn not_run(program: &Program) -> CaseResult {
    let why = ReasonKind::NotRun.because(", because no further instance of the service has started");
    CaseResult::ended(&program.id, Verdict::Indeterminate, why)
}
