//! Compares two builds of a service: the *change*, which is under test, and the *baseline*, which it must not be worse than. Each
//! [`Sample`], a program or a saved case, runs first on the change and then on the baseline. The search calls this as its programs end.
//!
//! A result that is worse on the change may be chance, so it only becomes a [`Suspect`], which [reruns](super::repeat) have to
//! confirm. Any other difference goes into the report at once.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::StreamExt as _;
use lookback_cases::case::Case;
use lookback_cases::finding::Tier;
use lookback_cases::verdict::reason::Prerequisite;
use lookback_command::{CommandError, Shard};
use lookback_gate::baseline::Standing;

use super::Builds;
use super::build::{Job, Run, Sample};
use super::findings::Discrepancy;
use super::suspect::{FirstRuns, Recipe, Suspect};
use crate::judge::items::execute::ProgramResult;
use crate::judge::items::results::CampaignResult;
use crate::judge::recovery::Summary;
use crate::run::recovery::{Execution, model_failure};

/// How often a sample is retried on the baseline at most, while [`lacks_needed_verdict`] holds.
const RETRIES: usize = 2;

/// A sample that has run on the change, and not yet on the baseline.
struct HalfRun {
    sample: Sample,
    on_change: Run,
    /// Generates the sample again, in case the whole search has to be rerun.
    recipe: Recipe,
}

impl HalfRun {
    fn job(&self) -> Job<'_> {
        Job {
            sample: &self.sample,
            wait_s_max: self.recipe.wait_s_max,
        }
    }

    /// The half run of a recovery program, a random program of backups, restores, exports and imports.
    fn of_execution(execution: &Execution, wait_s_max: u64) -> Self {
        // If the time limit has cut off the run on the change, run the baseline only up to the last step that failed on the change.
        let last_step = if execution.is_cut_off {
            last_failed_step(execution)
        } else {
            None
        };
        let cut = move |sample: Sample| {
            if last_step.is_some() {
                sample.up_to(last_step)
            } else {
                sample
            }
        };
        let redraw = execution.redraw.clone();
        Self {
            sample: cut(Sample::of_execution(execution)),
            on_change: Run::of_case(execution.run.clone()),
            recipe: Recipe::new(move || cut(Sample::of_drawn(redraw())))
                .with_wait_s_max(wait_s_max),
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

/// Whether the change has wrong data in a place for which the baseline has no result, because a time-out, a throttle or a broken connection
/// has ended its run. It is then unknown whether the wrong data is a regression.
fn lacks_needed_verdict(baseline: &Run, change: &Run) -> bool {
    baseline.is_indeterminate()
        && change
            .discrepancies(baseline, Tier::Data)
            .iter()
            .any(|it| !it.is_compared)
}

impl Builds<'_> {
    /// Runs saved cases on both builds and compares them. Counts them in `summary`.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn replay(&self, cases: &[Case], summary: &mut Summary) -> Result<(), CommandError> {
        let samples: Vec<Sample> = cases
            .iter()
            .map(|case| Sample::saved(case.program().clone()))
            .collect();
        let runs = self.change.run_each(&samples).await?;
        // A case that restarts the service cannot run unless Lookback has started that itself. It does not count as replayed.
        let needs_restarts = Some(Prerequisite::Restarts.reason());
        for run in &runs {
            if let Run::Case(examined) = run
                && examined.run.reason == needs_restarts
            {
                summary.lacked_restarts.push(examined.run.id.clone());
            }
        }
        summary.replayed += (runs.len() - summary.lacked_restarts.len()) as u64;
        let mut half_runs = Vec::new();
        for (sample, on_change) in samples.into_iter().zip(runs) {
            half_runs.push(HalfRun {
                sample: sample.clone(),
                on_change,
                recipe: Recipe::new(move || sample.clone()),
            });
        }
        self.compare(half_runs).await
    }

    /// Runs on the baseline the recovery programs that have run on the change, with the same wait timeout, and compares the results.
    pub(crate) async fn compare_executions(
        &self,
        executions: &[&Execution],
        wait_s_max: u64,
    ) -> Result<(), CommandError> {
        let half_runs = executions
            .iter()
            .map(|it| HalfRun::of_execution(it, wait_s_max));
        self.compare(half_runs.collect()).await
    }

    /// Runs item programs on both builds and compares them. Returns the results of the change against the reference service.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn explore_items(&self, shard: Shard) -> Result<CampaignResult, CommandError> {
        let mut result = CampaignResult::default();
        let is_done = AtomicBool::new(false);
        let goes_on = || {
            !is_done.load(Ordering::Relaxed) && !self.must_stop_search() && !self.control.is_late()
        };
        let mut programs = futures::stream::iter(shard.numbers())
            .take_while(|_| std::future::ready(goes_on()))
            .map(|number| async move { (number, self.compare_item_program(number).await) })
            .buffered(self.change.item_jobs(self.plan));
        while let Some((number, outcome)) = programs.next().await {
            // Setting `is_done` only keeps further programs from starting. The loop goes on until those that have started have ended.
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
            on_change: Run::Items(Box::new(result.clone())),
            recipe: Recipe::new(move || Sample::Items(plan.program(number))),
        };
        self.compare(vec![half_run]).await?;
        Ok(result)
    }

    /// Runs the samples on the baseline, and records how the builds differ.
    async fn compare(&self, half_runs: Vec<HalfRun>) -> Result<(), CommandError> {
        let jobs: Vec<Job<'_>> = half_runs.iter().map(HalfRun::job).collect();
        let baseline_runs = self.baseline.run_jobs(&jobs).await?;
        for (half_run, mut on_baseline) in half_runs.into_iter().zip(baseline_runs) {
            let mut retries = 0;
            while retries < RETRIES && lacks_needed_verdict(&on_baseline, &half_run.on_change) {
                on_baseline = self.baseline.run_job(half_run.job()).await?;
                retries += 1;
            }
            let runs = FirstRuns {
                sample: half_run.sample,
                on_baseline,
                on_change: half_run.on_change,
            };
            self.state().count_compared(&runs);
            self.note_differences(Arc::new(runs), half_run.recipe).await;
        }
        Ok(())
    }

    /// Queues a suspect for each result that is worse on the change, and wakes the task that reruns suspects. Any other difference becomes
    /// an entry of the report at once.
    async fn note_differences(&self, runs: Arc<FirstRuns>, recipe: Recipe) {
        let of_change = self
            .state()
            .discrepancies(&runs.on_change, &runs.on_baseline, self.tier);
        let (worse, tolerated): (Vec<_>, Vec<_>) = of_change
            .into_iter()
            .partition(|it| it.standing == Standing::Worse);
        // Before blaming the change, check that the reference model passes the generated program.
        let why_model_fails = match &runs.sample {
            Sample::Recovery { program, .. } if !worse.is_empty() => {
                model_failure(program, Default::default()).await
            }
            _ => None,
        };
        self.report_tolerated(&runs.sample, &tolerated);
        self.report_improvements(&runs);
        self.report_missing_verdict(&runs);
        match why_model_fails {
            Some(why) => {
                let title =
                    "a program that the reference model fails too, which is a defect of Lookback";
                self.state().add_undecided(title, why);
            }
            None => self.keep_for_reruns(&runs, recipe, worse),
        }
    }

    /// Keeps the recipe of a sample, and queues a suspect for each of its results that is `worse` on the change.
    fn keep_for_reruns(&self, runs: &Arc<FirstRuns>, recipe: Recipe, worse: Vec<Discrepancy>) {
        let mut state = self.state();
        // Keep the recipe even if nothing is worse. A later suspect may need a rerun of the whole search, which includes this sample.
        let sample_number = state.recipes.len();
        state.recipes.push(recipe);
        if worse.is_empty() {
            return;
        }
        for discrepancy in worse {
            state
                .waiting
                .push(Suspect::new(discrepancy, sample_number, Arc::clone(runs)));
        }
        self.wake_repeater.notify_one();
    }

    /// Reports what only the change gets wrong but is no regression, for example because `--accept` names it.
    fn report_tolerated(&self, sample: &Sample, tolerated: &[Discrepancy]) {
        let mut state = self.state();
        for discrepancy in tolerated {
            state.add(
                discrepancy.tier,
                discrepancy.entry(discrepancy.standing, sample),
            );
        }
    }

    /// Reports the results that are better on the change. A baseline that has merely ended early is no improvement.
    fn report_improvements(&self, runs: &FirstRuns) {
        let mut state = self.state();
        // The builds are compared in reverse, so `Worse` here means worse on the baseline.
        for discrepancy in runs.on_baseline.discrepancies(&runs.on_change, self.tier) {
            if discrepancy.standing == Standing::Worse && discrepancy.is_of_check() {
                state.add(
                    discrepancy.tier,
                    discrepancy.entry(Standing::Better, &runs.sample),
                );
            }
        }
    }

    /// Reports the sample as undecided if the baseline still [lacks a needed verdict](lacks_needed_verdict) after its retries.
    fn report_missing_verdict(&self, runs: &FirstRuns) {
        if lacks_needed_verdict(&runs.on_baseline, &runs.on_change) {
            let title = "the baseline has no verdict where the change has wrong data";
            let why = runs.on_baseline.why_ended_before(&runs.on_change);
            self.state().add_undecided(title, why.unwrap_or_default());
        }
    }
}
