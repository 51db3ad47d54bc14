//! Compares two builds of a service: the *change*, which is under test, and the *baseline*, which it must not be worse
//! than. Each [`Sample`], a program or a saved case, runs first on the change and then on the baseline. The search
//! calls this as its programs end.
//!
//! A result that is worse on the change may be chance, so the driver keeps its sample for [reruns](super::repeat). The
//! differences of any other sample go into the report at once.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::{StreamExt as _, TryStreamExt as _};
use lookback_case_format::case::Case;
use lookback_command::{CommandError, Shard};
use lookback_differential_items::execute::ProgramResult;
use lookback_differential_items::results::CampaignResult;
use lookback_engine::baseline::{RunPair, SampleRun as _};
use lookback_findings::verdict::reason::Prerequisite;

use super::Builds;
use super::build::{Sample, SampleResult};
use super::findings::count_of_common_checks;
use super::repeat::{Generate, Recipe};
use crate::judge::recovery::RecoverySummary;
use crate::run::recovery::{Execution, model_failure};

/// A sample that has run on the change, and not yet on the baseline.
struct HalfRun {
    sample: Sample,
    on_change: SampleResult,
    generate: Generate,
    /// See [`Recipe::wait_s_max`].
    wait_s_max: Option<u64>,
}

impl HalfRun {
    /// The half run of a recovery program, a random program of backups, restores, exports and imports.
    fn of_execution(execution: &Execution, wait_s_max: u64) -> Self {
        // If the time limit has cut off the run on the change, run the baseline only up to the last step that failed on
        // the change.
        let last_step = if execution.is_cut_off { last_failed_step(execution) } else { None };
        let cut = move |sample: Sample| {
            if last_step.is_some() { sample.up_to(last_step) } else { sample }
        };
        let regenerate = execution.regenerate.clone();
        Self {
            sample: cut(Sample::of_execution(execution)),
            on_change: SampleResult::of_case(execution.run.clone()),
            generate: Arc::new(move || cut(Sample::of_generated(regenerate()))),
            wait_s_max: Some(wait_s_max),
        }
    }
}

/// The index of the last step at which the program has found a defect of the service.
fn last_failed_step(execution: &Execution) -> Option<usize> {
    execution
        .counted_findings()
        .into_iter()
        // A finding without a tier is no defect. It only says that something was not checked.
        .filter(|finding| finding.tier().is_some())
        .filter_map(|finding| finding.step.index)
        .max()
}

impl Builds<'_> {
    /// Runs saved cases on both builds and compares them. Counts them in `summary`.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn replay(&self, cases: &[Case], summary: &mut RecoverySummary) -> Result<(), CommandError> {
        let samples: Vec<Sample> = cases.iter().map(|case| Sample::saved(case.program().clone())).collect();
        let runs = self.change.run_each(&samples).await?;
        // A case that restarts the service cannot run unless Lookback has started that itself. It does not count as
        // replayed.
        let needs_restarts = Some(Prerequisite::Restarts.reason());
        for result in runs.iter().filter_map(SampleResult::case_result) {
            if result.reason == needs_restarts {
                summary.lacked_restarts.push(result.id.clone());
            }
        }
        summary.replayed += (runs.len() - summary.lacked_restarts.len()) as u64;
        let mut half_runs = Vec::new();
        for (sample, on_change) in samples.into_iter().zip(runs) {
            half_runs.push(HalfRun {
                sample: sample.clone(),
                on_change,
                generate: Arc::new(move || sample.clone()),
                wait_s_max: None,
            });
        }
        self.compare(half_runs).await
    }

    /// Runs on the baseline the recovery programs that have run on the change, with the same wait timeout, and compares
    /// the results.
    pub(crate) async fn compare_executions(
        &self,
        executions: &[&Execution],
        wait_s_max: u64,
    ) -> Result<(), CommandError> {
        let half_runs = executions.iter().map(|it| HalfRun::of_execution(it, wait_s_max));
        self.compare(half_runs.collect()).await
    }

    /// Runs item programs on both builds and compares them. Returns the results of the change against the reference
    /// service.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn explore_items(&self, shard: Shard) -> Result<CampaignResult, CommandError> {
        let mut result = CampaignResult::default();
        let is_done = AtomicBool::new(false);
        let goes_on = || !is_done.load(Ordering::Relaxed) && !self.must_stop_search() && !self.control.is_late();
        let mut programs = futures::stream::iter(shard.numbers())
            .take_while(|_| std::future::ready(goes_on()))
            .map(|number| async move { (number, self.compare_item_program(number).await) })
            .buffered(self.change.item_jobs(self.plan));
        while let Some((number, outcome)) = programs.next().await {
            // Setting `is_done` only keeps further programs from starting. The loop goes on until those that have
            // started have ended.
            let on_change = match outcome {
                // A build has no running process left. Report that as not judged, and keep the results so far.
                Err(CommandError(why)) if self.has_failed_start() => {
                    let title = "a build has not started again, so the item programs ended early";
                    self.state().add_undecided(title, why);
                    is_done.store(true, Ordering::Relaxed);
                    continue;
                }
                other => other?,
            };
            // Stop after a timeout, because every further program would probably time out too.
            let has_timed_out = on_change.timed_out.is_some();
            result.add(&self.change.pair, number, on_change);
            self.control.steps.store(result.steps, Ordering::Relaxed);
            if has_timed_out || result.steps >= shard.share(self.plan.steps) {
                is_done.store(true, Ordering::Relaxed);
            }
            // An in-process service never yields, so yield here to let the task that reruns suspects run.
            tokio::task::yield_now().await;
        }
        Ok(result)
    }

    /// Runs the item program with this number on both builds, and returns its result on the change.
    async fn compare_item_program(&self, number: u64) -> Result<ProgramResult, CommandError> {
        let plan = self.plan.clone();
        let program = plan.program(number);
        let result = self.change.run_items(&program).await?;
        let half_run = HalfRun {
            sample: Sample::Items(program),
            on_change: SampleResult::of_items(&result),
            generate: Arc::new(move || Sample::Items(plan.program(number))),
            wait_s_max: None,
        };
        self.compare(vec![half_run]).await?;
        Ok(result)
    }

    /// Runs the samples on the baseline, and records how the builds differ.
    async fn compare(&self, mut half_runs: Vec<HalfRun>) -> Result<(), CommandError> {
        // Of two services, the second may have a clock that moves although the first has none. That is no difference
        // between them.
        if self.service.is_some() {
            let needs_clock = Some(Prerequisite::MovableClock.reason());
            half_runs.retain(|it| it.on_change.case_result().is_none_or(|it| it.reason != needs_clock));
        }
        let mut running = Vec::new();
        for half_run in &half_runs {
            running.push(self.baseline.run_waiting(&half_run.sample, half_run.wait_s_max));
        }
        let running = futures::stream::iter(running).buffered(self.baseline.jobs());
        let baseline_runs: Vec<SampleResult> = running.try_collect().await?;
        for (half_run, on_baseline) in half_runs.into_iter().zip(baseline_runs) {
            let pair = RunPair {
                sample: self.keep_recipe(&half_run),
                baseline: self.comparable(on_baseline),
                change: self.comparable(half_run.on_change),
            };
            let reversed = self.reverse.as_deref().map(|reverse| {
                let pair = RunPair {
                    sample: pair.sample.clone(),
                    baseline: pair.change.clone(),
                    change: pair.baseline.clone(),
                };
                (reverse, pair)
            });
            self.count_compared(&pair, &half_run.sample);
            // Before blaming the change, check that the reference model passes the generated program.
            if let Sample::Recovery { program, .. } = &half_run.sample
                && (self.may_be_worse(&pair) || reversed.iter().any(|(reverse, it)| reverse.may_be_worse(it)))
                && let Some(why) = model_failure(program, Default::default()).await
            {
                let title = "a program that the reference model fails too, which is a defect of Lookback";
                self.state().add_undecided(title, why);
                continue;
            }
            self.add(pair);
            if let Some((reverse, pair)) = reversed {
                reverse.add(pair);
            }
        }
        Ok(())
    }

    /// Returns the id of the sample. Every recipe is kept, because a later suspect may need a rerun of the whole
    /// search.
    fn keep_recipe(&self, half_run: &HalfRun) -> String {
        let id = match &half_run.sample {
            Sample::Saved(case) => case.id.clone(),
            _ => format!("program {:09}", self.state().recipes.len()),
        };
        for direction in self.directions() {
            direction.state().recipes.push(Recipe {
                id: id.clone(),
                generate: Arc::clone(&half_run.generate),
                wait_s_max: half_run.wait_s_max,
            });
        }
        id
    }

    fn count_compared(&self, pair: &RunPair<SampleResult>, sample: &Sample) {
        let count = count_of_common_checks(pair, sample);
        let mut state = self.state();
        match sample {
            Sample::Saved(_) | Sample::Recovery { .. } => state.compared_recoveries += count,
            Sample::Items(_) => state.compared_calls += count,
        }
    }

    fn may_be_worse(&self, pair: &RunPair<SampleResult>) -> bool {
        let suspects = self.driver.suspects();
        let worse = suspects.regressions(pair);
        pair.change.is_behind(&pair.baseline) || worse.iter().any(|it| !suspects.accepts(it))
    }

    /// Gives a pair to the driver. Unless that needs it for reruns, reports it at once, so that a long search does not
    /// fill the memory.
    fn add(&self, pair: RunPair<SampleResult>) {
        let id = pair.sample.clone();
        self.driver.add(pair);
        let mut suspects = self.driver.suspects();
        if suspects.needs(&id) {
            return;
        }
        if let Some(first) = suspects.pairs_of(&id).first() {
            self.report_sample(&suspects, first);
        }
        suspects.forget(&id);
    }
}
