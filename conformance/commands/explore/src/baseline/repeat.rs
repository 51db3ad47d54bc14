//! Runs the turns that the engine's driver asks for, to tell regressions from chance. In each, both builds start in new
//! processes and run the same samples. Suppose that a restore of program 7 lacked an item:
//!
//! - A turn first runs only program 7, up to that restore.
//! - If the loss does not recur alone, it may depend on what ran before. A turn then runs programs 0 to 7.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures::StreamExt as _;
use lookback_command::{CommandError, print_diagnostic};
use lookback_engine::baseline::{Job, Repeater, RunPair};
use lookback_gate::baseline::Scope;

use super::build::{Sample, SampleResult};
use super::{Build, Builds};

/// Returns the same sample at each call.
pub(super) type Generate = Arc<dyn Fn() -> Sample + Send + Sync>;

/// Generates a sample again, which takes less memory than keeping it.
#[derive(Clone)]
pub(super) struct Recipe {
    pub id: String,
    pub generate: Generate,
    /// The longest that the sample may wait for the service, in seconds, if that is not `--max-wait`.
    pub wait_s_max: Option<u64>,
}

/// Both builds in new processes.
struct Renewed {
    baseline: Build,
    change: Build,
}

impl Renewed {
    async fn run(&self, recipe: &Recipe) -> Result<RunPair<SampleResult>, CommandError> {
        let sample = (recipe.generate)();
        let (baseline, change) = futures::try_join!(
            self.baseline.run_waiting(&sample, recipe.wait_s_max),
            self.change.run_waiting(&sample, recipe.wait_s_max)
        )?;
        Ok(RunPair { sample: recipe.id.clone(), baseline, change })
    }

    /// Whether the clock of either build no longer advances as told, which makes correct results look wrong.
    async fn has_clock_error(&self) -> bool {
        self.baseline.explorer.clock_error().await.is_some() || self.change.explorer.clock_error().await.is_some()
    }
}

impl Builds<'_> {
    /// The sample with this id, truncated after `last_step` if that is given.
    pub(super) fn sample(&self, id: &str, last_step: Option<usize>) -> Option<Sample> {
        let recipe = self.state().recipes.iter().find(|it| it.id == id)?.clone();
        Some((recipe.generate)().up_to(last_step))
    }

    /// Runs the samples on both builds in new processes. Returns whether the pairs can be judged.
    async fn run_turn(
        &self,
        scope: Scope,
        recipes: &[Recipe],
        mut on_pair: impl FnMut(RunPair<SampleResult>),
    ) -> Result<bool, CommandError> {
        if self.has_given_up() {
            return Ok(false);
        }
        let renewed = futures::try_join!(self.baseline.renewed(scope), self.change.renewed(scope));
        let builds = match renewed {
            Ok((baseline, change)) => Renewed { baseline, change },
            Err(error) => {
                lookback_command::warn(&format!("a repetition is not judged: {error}"));
                return Ok(false);
            }
        };
        let runs = recipes.iter().map(|it| builds.run(it));
        let mut pairs = futures::stream::iter(runs).buffered(builds.change.jobs());
        while let Some(pair) = pairs.next().await {
            let pair = pair?;
            on_pair(RunPair {
                sample: pair.sample,
                baseline: self.comparable(pair.baseline),
                change: self.comparable(pair.change),
            });
        }
        // A turn that the time limit has cut short would wrongly count as evidence that the suspects are chance.
        Ok(!self.has_given_up() && !builds.has_clock_error().await)
    }
}

impl Repeater<SampleResult> for Builds<'_> {
    /// The search needs the other cores.
    async fn turns_max(&self) -> usize {
        1
    }

    async fn repeat(&self, turns: &[Vec<Job>]) -> Result<Vec<Vec<RunPair<SampleResult>>>, CommandError> {
        let mut results = Vec::new();
        for jobs in turns {
            let recipes = Vec::from_iter(jobs.iter().filter_map(|job| {
                let sample = self.sample(&job.sample, job.last_step)?;
                Some(Recipe { id: job.sample.clone(), generate: Arc::new(move || sample.clone()), wait_s_max: None })
            }));
            let mut pairs = Vec::new();
            let turn = self.run_turn(Scope::Alone, &recipes, |it| pairs.push(it));
            let can_be_judged = turn.await?;
            if !can_be_judged {
                pairs.clear();
            }
            results.push(pairs);
        }
        Ok(results)
    }

    /// Repeats the present search up to the last suspected sample, or else both searches.
    async fn repeat_whole_run(
        &self,
        suspected: &[&str],
        on_pair: impl FnMut(RunPair<SampleResult>),
    ) -> Result<bool, CommandError> {
        print_diagnostic("progress: the whole search again, for what did not recur alone");
        let mut recipes = self.state().recipes.clone();
        let is_suspected = |recipe: &Recipe| suspected.contains(&recipe.id.as_str());
        if let Some(last) = recipes.iter().rposition(is_suspected) {
            recipes.truncate(last + 1);
            recipes.drain(..self.state().search_start.min(last));
        }
        self.run_turn(Scope::WholeRun, &recipes, on_pair).await
    }

    async fn stop(&self) {
        for build in [self.change, self.baseline] {
            let pool = &build.explorer.pool;
            // A regression fails the run anyway, and shrinking it needs both builds. The reverse direction leaves that
            // decision to the other.
            if self.has_regression() || self.is_reverse {
                pool.look_for_crashes().await;
            } else {
                pool.stop_all().await;
            }
        }
    }

    fn is_interrupted(&self) -> bool {
        self.control.ended.load(Ordering::Relaxed)
    }
}
