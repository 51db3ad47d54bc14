//! Runs cases on instances of a service that Lookback starts, and replaces an instance that a case has broken.
//!
//! A movable clock belongs to one process, so each case then has an instance to itself. Only as many cases work at once as keep
//! the cores busy. A second instance shows whether there can be several, and a further one is started only when a case finds none
//! idle: because others wait in real time.

mod crash;
mod replacements;
mod rounds;

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeSet;
use std::sync::{Arc, Once};

use futures::future::try_join_all;
use lookback_client::Target;
use lookback_launch::started::{Instance, Launcher};
use replacements::Replacements;
use rounds::{Round, Rounds};
use tokio::sync::{Notify, Semaphore};

use super::health::{Health, may_break_target};
use super::many::run_concurrently;
use super::moved_clock::run_in_slot;
use super::rerun;
use super::slots::{Slot, Slots};
use crate::case::Case;
use crate::run::{CaseResult, Options, TargetLost, Verdict};
use crate::verdict::reason::NOT_RUN;

pub use rounds::PathQuestion;

/// This many cheap cases run first, for early findings. Then come those that may wait for a real timer, so that their waits
/// overlap with the rest.
const FIRST_CASES: usize = 40;

/// Cases, each with the number that makes its resource names unique.
type Numbered<'a> = Vec<(usize, &'a Case)>;

/// Runs the cases, at most `jobs` at a time. On the real clock they share one instance, unless that is restarted. The results are
/// sorted by id.
///
/// A run that only has to answer a `question` leaves out the cases that cannot change the answer.
///
/// # Errors
/// The first instance does not start again after the test of a second one.
pub async fn run_on_instances(
    launcher: &Launcher,
    first: Arc<Instance>,
    cases: &[&Case],
    question: Option<&dyn PathQuestion>,
    jobs: usize,
    options: &Options,
    on_result: impl FnMut(&CaseResult),
) -> Result<Vec<CaseResult>, TargetLost> {
    let pool = Pool {
        launcher,
        options,
        idle: RefCell::new(vec![(first.clone(), Health::of_instance(&first).await)]),
        was_put_back: Notify::new(),
        starts: Semaphore::new((core_count() / 2).max(1)),
        results: RefCell::new((Vec::new(), on_result)),
        has_movable_clock: first.describe().movable_clock,
        broken_operations: RefCell::default(),
        lent_count: Cell::new(0),
        failed_start: OnceCell::new(),
    };
    let runs_apart = pool.has_movable_clock || first.is_persistent();
    let mut jobs = jobs;
    if runs_apart && jobs.min(cases.len()) > 1 {
        match launcher
            .start_second(&first)
            .await
            .map_err(|it| TargetLost(it.0))?
        {
            Some(second) => {
                let health = Health::of_instance(&second).await;
                pool.idle.borrow_mut().insert(0, (second, health));
            }
            None => jobs = 1,
        }
    }
    drop(first);
    let numbered = cases.iter().copied().enumerate();
    let (risky, mut safe): (Numbered<'_>, Numbered<'_>) =
        numbered.partition(|(_, case)| may_break_target(&case.program()));
    if runs_apart {
        // Without a question, the cheap cases give the first findings sooner than the fixed scenarios.
        safe.sort_by_cached_key(|(_, case)| match Round::of(case) {
            Round::Fixed if question.is_none() => Round::GeneratedData,
            round => round,
        });
        if let Some(later) = safe.get_mut(FIRST_CASES..) {
            later.sort_by_cached_key(|(_, case)| !case.program().waits_for_expiry());
        }
        safe.extend(risky);
        pool.run_apart(safe, &Rounds::new(question, cases), jobs)
            .await?;
    } else {
        pool.run_in_two_rounds(safe, question, jobs).await?;
        for case in risky {
            pool.run_together(vec![case], 1).await?;
        }
    }
    let mut runs = std::mem::take(&mut pool.results.borrow_mut().0);
    let crashes = pool.judge_crashes(cases, &mut runs).await?;
    if options.is_interrupted() {
        runs.iter_mut()
            .for_each(|run| options.withdraw_throttled_pass(run));
    } else if runs.iter().any(|run| options.needs_rerun(run))
        && let Some((instance, health)) = pool.take().await
    {
        pool.idle.borrow_mut().clear();
        let target = || -> Arc<dyn Target> { instance.clone() };
        let mut reruns = runs.clone();
        let programs = Vec::from_iter(cases.iter().map(|it| it.program().clone()));
        rerun::rerun_suspects(&target, &programs, &mut reruns, options, &health).await?;
        match instance.prove_clock_again().await {
            Ok(()) => runs = reruns,
            Err(why) => {
                tracing::warn!("{why}. The second runs of cases are discarded");
                runs.iter_mut()
                    .for_each(|run| options.withdraw_throttled_pass(run));
            }
        }
    }
    launcher.look_for_crashes().await;
    runs.extend(crashes);
    runs.sort_by(|a, b| a.id.cmp(&b.id));
    Ok(runs)
}

fn core_count() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

struct Pool<'a, F> {
    launcher: &'a Launcher,
    options: &'a Options,
    idle: RefCell<Vec<(Arc<Instance>, Health)>>,
    was_put_back: Notify,
    /// Limits the starts at one time. A start takes seconds of CPU, in which a busy instance often becomes idle.
    starts: Semaphore,
    /// The results so far, and who is told of each.
    results: RefCell<(Vec<CaseResult>, F)>,
    has_movable_clock: bool,
    /// The operations of which a request got its connection closed.
    broken_operations: RefCell<BTreeSet<String>>,
    /// How many instances cases are using.
    lent_count: Cell<usize>,
    /// Why no further instance is started, after one has failed to.
    failed_start: OnceCell<String>,
}

impl<F: FnMut(&CaseResult)> Pool<'_, F> {
    /// Gives each case an instance to itself, of which there are at most `jobs`.
    async fn run_apart(
        &self,
        cases: Numbered<'_>,
        rounds: &Rounds<'_>,
        jobs: usize,
    ) -> Result<(), TargetLost> {
        // A case leaves its core idle during short pauses, and while another's items are compared.
        let slots = &Slots::new(core_count() + 1);
        let instances = &Semaphore::new(jobs.max(1));
        let all = Vec::from_iter(cases.iter().map(|(_, case)| *case));
        let replacements = &Replacements::new(&self.options.shared.replacements, &all);
        let runs = cases.into_iter().map(|(number, case)| async move {
            if !rounds.is_needed(case).await {
                replacements.finish(case, None);
                return Ok(());
            }
            if !replacements.is_needed(case).await {
                rounds.finish(case, None);
                return Ok(());
            }
            let _instance_permit = instances.acquire().await;
            let slot = slots.acquire_new().await;
            let taken = self.take().await;
            let run = match &taken {
                Some((instance, health)) => {
                    self.run_alone(instance, health, case, number, &slot)
                        .await?
                }
                None => self.not_started(case),
            };
            self.record(&run);
            replacements.finish(case, Some(&run));
            rounds.finish(case, Some(&run).filter(|it| !self.options.needs_rerun(it)));
            if let Some((instance, health)) = taken {
                self.put_back(instance, health).await;
            }
            Ok(())
        });
        try_join_all(runs).await.map(drop)
    }

    /// Runs a case that has the instance to itself. Its result counts only if the service still follows the clock afterwards.
    async fn run_alone(
        &self,
        instance: &Instance,
        health: &Health,
        case: &Case,
        number: usize,
        slot: &Slot,
    ) -> Result<CaseResult, TargetLost> {
        let program = case.program();
        let run = run_in_slot(instance, &program, number, self.options, slot, health).await?;
        if health.is_broken() || self.options.is_interrupted() {
            return Ok(run);
        }
        let Err(why) = instance.prove_clock_again().await else {
            return Ok(run);
        };
        static WARNING: Once = Once::new();
        WARNING.call_once(|| {
            tracing::warn!(
                "{why}. No case is judged by such a clock, and a new instance takes over"
            )
        });
        health.condemn(&why);
        Ok(run.not_judged(why))
    }

    /// Runs the cases together, and the generated data of the paths in `question` afterwards. On a real clock, each further round
    /// would add a wait of a minute.
    async fn run_in_two_rounds(
        &self,
        cases: Numbered<'_>,
        question: Option<&dyn PathQuestion>,
        jobs: usize,
    ) -> Result<(), TargetLost> {
        let (costly, cheap): (Numbered<'_>, Numbered<'_>) =
            cases.into_iter().partition(|(_, case)| {
                question.is_some_and(|it| {
                    it.path_of(case).is_some() && Round::of(case) >= Round::GeneratedData
                })
            });
        let earlier = Vec::from_iter(cheap.iter().map(|(_, case)| *case));
        let rounds = Rounds::new(question, &earlier);
        self.run_together(cheap, jobs).await?;
        for case in earlier {
            let (runs, _) = &*self.results.borrow();
            let run = runs.iter().find(|it| it.id == case.id);
            rounds.finish(case, run.filter(|it| !self.options.needs_rerun(it)));
        }
        let mut needed = Vec::new();
        for (number, case) in costly {
            needed.extend(rounds.is_needed(case).await.then_some((number, case)));
        }
        self.run_together(needed, jobs).await
    }

    /// Runs the cases on one instance. If it breaks, those that have not started run on the next.
    async fn run_together(&self, mut cases: Numbered<'_>, jobs: usize) -> Result<(), TargetLost> {
        while !cases.is_empty() {
            let Some((instance, health)) = self.take().await else {
                cases
                    .iter()
                    .for_each(|it| self.record(&self.not_started(it.1)));
                break;
            };
            let target = || -> Arc<dyn Target> { instance.clone() };
            let record = |run: &CaseResult| {
                if !health.has_skipped(&run.id) {
                    self.record(run);
                }
            };
            let programs = Vec::from_iter(cases.iter().map(|it| (it.0, it.1.program().clone())));
            let numbered = Vec::from_iter(programs.iter().map(|it| (it.0, &it.1)));
            run_concurrently(&target, numbered, jobs, self.options, &health, record).await?;
            cases.retain(|(_, case)| health.has_skipped(&case.id));
            self.put_back(instance, health).await;
        }
        Ok(())
    }

    fn not_started(&self, case: &Case) -> CaseResult {
        CaseResult::new(
            &case.id,
            Verdict::Indeterminate,
            self.failed_start.get().cloned(),
        )
    }

    /// An idle instance, or else a new one. After a start has failed, the cases share the instances that are left. `None` if there
    /// are none.
    async fn take(&self) -> Option<(Arc<Instance>, Health)> {
        loop {
            // The proof of its clock may have ended an instance.
            self.idle
                .borrow_mut()
                .retain(|(instance, _)| !instance.has_ended());
            if let Some(idle) = self.lend() {
                return Some(idle);
            }
            let may_start = self.failed_start.get().is_none();
            if !may_start && self.lent_count.get() == 0 {
                return None;
            }
            tokio::select! {
                biased;
                () = self.was_put_back.notified() => {}
                _permit = self.starts.acquire(), if may_start => {
                    self.start_idle_instance().await;
                    // A new instance is lent even if it has ended by now, or one that always does so would be started for ever.
                    if let Some(new) = self.lend() {
                        return Some(new);
                    }
                }
            }
        }
    }

    fn lend(&self) -> Option<(Arc<Instance>, Health)> {
        let idle = self.idle.borrow_mut().pop()?;
        self.lent_count.update(|count| count + 1);
        Some(idle)
    }

    async fn start_idle_instance(&self) {
        if self.failed_start.get().is_some() {
            return;
        }
        if self.options.is_interrupted() {
            self.failed_start.get_or_init(|| "interrupted".to_owned());
            return;
        }
        match self.launcher.start().await {
            Ok(instance) => {
                let health = Health::of_instance(&instance).await;
                self.idle.borrow_mut().push((instance, health));
            }
            Err(error) => {
                let why =
                    format!("{NOT_RUN}, because no further instance of the service has started");
                if self.failed_start.set(why).is_ok() && !self.options.is_interrupted() {
                    let advice = match self.lent_count.get() {
                        0 => "",
                        _ => {
                            "If instances cannot run side by side, put {port} into the names of their files, or give --jobs 1. "
                        }
                    };
                    tracing::warn!("no further instance is started. {advice}{error}");
                }
            }
        }
    }

    async fn put_back(&self, instance: Arc<Instance>, health: Health) {
        let broken = instance.take_broken_requests().into_iter();
        self.broken_operations
            .borrow_mut()
            .extend(broken.map(|it| it.request.operation));
        match instance.has_ended() || health.is_broken() || instance.is_too_far_ahead() {
            true => instance.stop().await,
            false => self.idle.borrow_mut().push((instance, health)),
        }
        self.lent_count.update(|count| count - 1);
        self.was_put_back.notify_waiters();
    }

    fn record(&self, run: &CaseResult) {
        let (runs, on_result) = &mut *self.results.borrow_mut();
        on_result(run);
        runs.push(run.clone());
    }
}
