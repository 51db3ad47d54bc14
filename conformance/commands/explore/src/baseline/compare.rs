//! Runs on the baseline each sample that has run on the change, and records a suspect for each result that is worse on the change. The
//! search calls this after its programs end.
//!
//! A *sample* is a program or saved case. A *loss* is a check that one build gets wrong and the other does not. A *suspect* is a loss
//! of the change that [reruns](super::repeat) have yet to confirm.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::StreamExt as _;
use lookback_cases::case::Case;
use lookback_cases::tier::Tier;
use lookback_cases::verdict::reason::Prerequisite;
use lookback_command::{CommandError, Shard};
use lookback_gate::baseline::Standing;

use super::Builds;
use super::build::{Job, Run, Sample};
use super::suspect::{Recipe, Sent, Suspect};
use crate::judge::items::execute::ProgramResult;
use crate::judge::items::results::CampaignResult;
use crate::judge::recovery::Summary;
use crate::run::recovery::{Execution, model_failure};

/// The maximum number of retries on the baseline, if a timeout or throttling left it without a verdict where the change has wrong data.
const RETRIES: usize = 2;

/// A sample that has run on the change, and not yet on the baseline.
struct HalfRun {
    sample: Sample,
    on_change: Run,
    recipe: Recipe,
}

impl HalfRun {
    fn job(&self) -> Job<'_> {
        Job {
            sample: &self.sample,
            wait_s_max: self.recipe.wait_s_max,
        }
    }

    fn of_execution(execution: &Execution, wait_s_max: u64) -> Self {
        // If the run on the change was cut off, run the baseline only up to the last step that failed on the change.
        let last_step = if execution.is_cut_off {
            last_failed_step(execution)
        } else {
            None
        };
        let cut = move |sample: Sample| match last_step {
            Some(_) => sample.up_to(last_step),
            None => sample,
        };
        let redraw = execution.redraw.clone();
        Self {
            sample: cut(Sample::of(execution)),
            on_change: Run::of_case(execution.run.clone()),
            recipe: Recipe::new(Some(wait_s_max), move || cut(Sample::drawn(redraw()))),
        }
    }
}

fn last_failed_step(execution: &Execution) -> Option<usize> {
    let defects = execution
        .counted_findings()
        .into_iter()
        .filter(|it| it.tier().is_some());
    defects.filter_map(|it| it.step.index).max()
}

/// Whether the change has wrong data where a time-out or a throttle has kept the baseline from a result.
fn lacks_needed_verdict(baseline: &Run, change: &Run) -> bool {
    baseline.is_indeterminate()
        && change
            .losses(baseline, Tier::Data)
            .iter()
            .any(|it| !it.is_compared)
}

impl Builds<'_> {
    /// Compares the builds in saved cases.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn replay(&self, cases: &[Case], summary: &mut Summary) -> Result<(), CommandError> {
        let samples: Vec<Sample> = cases
            .iter()
            .map(|case| Sample::saved(case.program()))
            .collect();
        let runs = self.change.run_each(&samples).await?;
        let needs_restarts = Some(Prerequisite::Restarts.reason());
        for run in &runs {
            if let Run::Case(examined) = run
                && examined.run.reason == needs_restarts
            {
                summary.lacked_restarts.push(examined.run.id.clone());
            }
        }
        summary.replayed += (runs.len() - summary.lacked_restarts.len()) as u64;
        let half_runs = samples
            .into_iter()
            .zip(runs)
            .map(|(sample, on_change)| HalfRun {
                sample: sample.clone(),
                on_change,
                recipe: Recipe::new(None, move || sample.clone()),
            });
        self.compare(half_runs.collect()).await
    }

    /// Runs on the baseline the recovery programs that have run on the change, with the same wait timeout, and compares the results.
    pub(crate) async fn follow(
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
        let goes_on =
            || !is_done.load(Ordering::Relaxed) && !self.has_enough() && !self.control.is_late();
        let mut programs = futures::stream::iter(shard.numbers())
            .take_while(|_| std::future::ready(goes_on()))
            .map(|number| async move { (number, self.compare_item_program(number).await) })
            .buffered(self.change.item_jobs(self.plan));
        while let Some((number, ended)) = programs.next().await {
            let on_change = match ended {
                Err(CommandError(why)) if self.has_failed_start() => {
                    let title = "a build has not started again, so the item programs ended early";
                    self.state().add_undecided(title, why);
                    is_done.store(true, Ordering::Relaxed);
                    continue;
                }
                ended => ended?,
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
            sample: Sample::Items { program },
            on_change: Run::Items(Box::new(result.clone())),
            recipe: Recipe::new(None, move || Sample::Items {
                program: plan.program(number),
            }),
        };
        self.compare(vec![half_run]).await?;
        Ok(result)
    }

    async fn compare(&self, half_runs: Vec<HalfRun>) -> Result<(), CommandError> {
        let jobs: Vec<Job<'_>> = half_runs.iter().map(HalfRun::job).collect();
        let runs = self.baseline.run_jobs(&jobs).await?;
        for (half_run, mut on_baseline) in half_runs.into_iter().zip(runs) {
            for _ in 0..RETRIES {
                if lacks_needed_verdict(&on_baseline, &half_run.on_change) {
                    on_baseline = self.baseline.run_job(half_run.job()).await?;
                }
            }
            let HalfRun {
                sample,
                on_change,
                recipe,
            } = half_run;
            let sent = Sent {
                sample,
                on_baseline,
                on_change,
            };
            self.state().count_compared(&sent);
            self.note_differences(Arc::new(sent), recipe).await;
        }
        Ok(())
    }

    /// Raises a suspect for each result that is worse on the change. Any other difference becomes an entry at once.
    async fn note_differences(&self, sent: Arc<Sent>, recipe: Recipe) {
        let Sent {
            sample,
            on_baseline,
            on_change,
        } = &*sent;
        let losses = self.state().losses(on_change, on_baseline, self.tier);
        let (worse, others): (Vec<_>, Vec<_>) = losses
            .into_iter()
            .partition(|it| it.standing == Standing::Worse);
        // Before blaming the change, check that the reference model passes the generated program.
        let why_invalid = match sample {
            Sample::Case {
                case,
                program: Some(_),
            } if !worse.is_empty() => model_failure(case, Default::default()).await,
            _ => None,
        };

        let mut state = self.state();
        for loss in others {
            state.add(loss.tier, loss.entry(loss.standing, sample));
        }
        // What is worse on the baseline is better on the change.
        for loss in on_baseline.losses(on_change, self.tier) {
            if loss.standing == Standing::Worse && loss.check.is_some() {
                state.add(loss.tier, loss.entry(Standing::Better, sample));
            }
        }
        if lacks_needed_verdict(on_baseline, on_change) {
            let title = "the baseline has no verdict where the change has wrong data";
            state.add_undecided(title, on_baseline.why_behind(on_change).unwrap_or_default());
        }
        if let Some(why) = why_invalid {
            let title =
                "a program that the reference model fails too, which is a defect of Lookback";
            state.add_undecided(title, why);
            return;
        }
        let sample_number = state.sent.len();
        state.sent.push(recipe);
        if !worse.is_empty() {
            for loss in worse {
                state
                    .waiting
                    .push(Suspect::new(loss, sample_number, sent.clone()));
            }
            self.news.notify_one();
        }
    }
}
