//! Runs the user's command under one generated scenario per seed, then shrinks and confirms the first failure.
//!
//! The first run has no faults and no choices. The lowest failing seed is shrunk and saved, even if the shrinking is
//! interrupted. A failure is reported only if it repeats three times, while the run without faults passes three more
//! times.

use std::cell::Cell;
use std::ops::RangeInclusive;

use futures::{StreamExt, stream};
use lookback_command::CommandError;
use lookback_reference_server::scenario::{Activity, Exclusion, Scenario, Session};
use lookback_reference_server::server::clock::ClockKind;
use tokio::runtime::Handle;

use crate::shrink::shrink;
use crate::{Ending, Run, Runner};

/// How many times the shrunk scenario must fail, and the fault-free one pass, before the failure is
/// attributed to it.
const CONFIRMATIONS: usize = 3;

/// The options of a search.
#[derive(Clone, Debug)]
pub struct Search {
    /// The seeds to try.
    pub seeds: RangeInclusive<u64>,
    /// How many seeds run at once.
    pub jobs: usize,
    /// The maximum number of runs spent on shrinking.
    pub shrink_runs_max: u32,
    /// The operations, faults and choices that generated scenarios exclude.
    pub without: Vec<Exclusion>,
}

impl Default for Search {
    fn default() -> Self {
        Self { seeds: 1..=200, jobs: 1, shrink_runs_max: 100, without: Vec::new() }
    }
}

/// Progress of a search.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Event<'a> {
    /// Another seed has passed.
    Passed(Totals),
    /// This is the smallest failing scenario so far.
    Shrinking(&'a Scenario),
}

/// Sums over the seeds that passed.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Totals {
    /// The number of seeds.
    pub seeds: u64,
    /// The number of calls.
    pub calls: u64,
    /// The number of injected faults.
    pub faults: u64,
    /// Whether the command has waited in real time, after which the seeds had no long waits.
    pub(crate) is_wait_cut_short: bool,
    /// These three are as in [`Activity`], for any seed.
    pub(crate) is_wait_skipped: bool,
    pub(crate) is_timer_outlasted: bool,
    pub(crate) has_unmarked_set_up: bool,
}

/// A failure of the command, with the smallest scenario found that causes it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Finding {
    /// The failing run with the smallest scenario.
    pub run: Run,
    /// The scenario generated from the seed, before shrinking.
    pub original: Scenario,
    /// The number of runs spent on shrinking.
    pub shrink_runs: u32,
    /// False if the limit on runs ended the shrinking.
    pub is_minimal: bool,
}

/// The result of a search or a replay.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Verdict {
    /// Every run called the server and succeeded.
    Passed(Totals),
    /// The command fails repeatably under a scenario, and passes without it.
    Failed(Finding),
    /// The command fails under a replayed scenario.
    ReplayFailed(Run),
    /// The command fails even without faults or adversarial choices.
    FailsWithoutFaults(Run),
    /// The command fails under choices alone, and has sent a time from a clock that does not follow the server's.
    OnAnotherClock(Run),
    /// The same scenario gave different results. This is the first failing run.
    NotRepeatable(Run),
    /// The command succeeded without calling the server.
    NoCalls(Run),
    /// The command succeeded in a replay, but never made the calls into which these faults were to be injected.
    FaultsNotReached(Scenario),
    /// The search was interrupted, possibly after a failing run.
    Interrupted(Totals, Option<Run>),
}

impl Search {
    /// Runs the command without faults, and then under each seed until one fails. Needs a multi-threaded runtime.
    ///
    /// # Errors
    /// The command or a server cannot be started.
    pub async fn run(&self, runner: &Runner, on_progress: impl Fn(Event<'_>)) -> Result<Verdict, CommandError> {
        let baseline = Scenario::empty(*self.seeds.start());
        let first = runner.run(Session::replay(&baseline)).await?;
        let baseline_did_not_pass = !first.passed();
        let (totals, not_passed) = if baseline_did_not_pass {
            (Totals::default(), Some(first))
        } else {
            self.try_seeds(runner, &first.activity, &on_progress).await?
        };
        let run = match not_passed {
            None => return Ok(Verdict::Passed(totals)),
            Some(run) if run.ending == Ending::Cancelled => {
                return Ok(Verdict::Interrupted(totals, None));
            }
            Some(run) if run.succeeded() => return Ok(Verdict::NoCalls(run)),
            Some(run) => run,
        };
        let repeats = fails_again(runner, &run).await?;
        if runner.is_interrupted() {
            return Ok(Verdict::Interrupted(totals, Some(run)));
        } else if !repeats {
            return Ok(Verdict::NotRepeatable(run));
        } else if baseline_did_not_pass {
            return Ok(Verdict::FailsWithoutFaults(run));
        }
        let finding = tokio::task::block_in_place(|| self.shrink(runner, run.clone(), &on_progress))?;
        let is_confirmed = confirm(runner, &finding.run, &baseline).await?;
        Ok(if runner.is_interrupted() {
            Verdict::Interrupted(totals, Some(finding.run))
        } else if !is_confirmed {
            Verdict::NotRepeatable(run)
        } else if finding.run.is_on_machine_clock() && finding.run.activity.scenario.faults.is_empty() {
            Verdict::OnAnotherClock(finding.run)
        } else {
            Verdict::Failed(finding)
        })
    }

    /// Returns the run of the lowest seed that does not pass, whatever the number of jobs.
    async fn try_seeds(
        &self,
        runner: &Runner,
        first: &Activity,
        on_progress: &impl Fn(Event<'_>),
    ) -> Result<(Totals, Option<Run>), CommandError> {
        let should_stop = Cell::new(false);
        let seeds = self.seeds.clone().take_while(|_| !should_stop.get());
        let is_wait_cut_short = Cell::new(false);
        let session = |seed| {
            let mut without = self.without.clone();
            if is_wait_cut_short.get() || runner.clock != ClockKind::Auto {
                without.push(Exclusion::long_waits());
            }
            let session = Session::random(seed, &without);
            session.spare_set_ups(first);
            session
        };
        let try_seed = async |seed| {
            let run = runner.run(session(seed)).await?;
            if run.activity.is_wait_cut_short {
                is_wait_cut_short.set(true);
                // The real wait may have caused the failure, for example by a test runner's time limit.
                if !run.passed() {
                    return runner.run(session(seed)).await;
                }
            }
            Ok(run)
        };
        let runs = seeds.map(&try_seed);
        let mut runs = stream::iter(runs).buffer_unordered(self.jobs.max(1));
        let (mut totals, mut not_passed) = (Totals::default(), Vec::new());
        // Runs in progress are allowed to finish: killing them could leave files behind that disturb the shrinking.
        while let Some(run) = runs.next().await.transpose()? {
            if run.passed() {
                totals.add(&run);
                on_progress(Event::Passed(totals));
            } else {
                should_stop.set(true);
                not_passed.push(run);
            }
        }
        totals.is_wait_cut_short = is_wait_cut_short.get();
        let order = |run: &Run| (run.ending == Ending::Cancelled, run.activity.scenario.seed);
        Ok((totals, not_passed.into_iter().min_by_key(order)))
    }

    fn shrink(&self, runner: &Runner, run: Run, on_progress: &impl Fn(Event<'_>)) -> Result<Finding, CommandError> {
        let original = run.activity.scenario.clone();
        let mut finding = Finding { run, original: original.clone(), shrink_runs: 0, is_minimal: true };
        let mut error = None;
        shrink(original, |candidate| {
            if finding.shrink_runs >= self.shrink_runs_max || runner.is_interrupted() || error.is_some() {
                finding.is_minimal = false;
                return None;
            }
            on_progress(Event::Shrinking(&finding.run.activity.scenario));
            finding.shrink_runs += 1;
            let result = Handle::current().block_on(runner.run(Session::replay(candidate)));
            let run = result.map_err(|cause| error = Some(cause)).ok()?;
            let fails = run.ending == finding.run.ending;
            if fails {
                finding.run = run;
            }
            Some(fails)
        });
        error.map_or(Ok(finding), Err)
    }
}

impl Totals {
    fn add(&mut self, run: &Run) {
        self.seeds += 1;
        self.calls += run.activity.calls;
        self.faults += run.activity.scenario.faults.len() as u64;
        self.is_wait_skipped |= run.activity.is_wait_skipped;
        self.is_timer_outlasted |= run.activity.is_timer_outlasted;
        self.has_unmarked_set_up |= run.activity.has_unmarked_set_up;
    }
}

async fn fails_again(runner: &Runner, run: &Run) -> Result<bool, CommandError> {
    Ok(!runner.is_interrupted() && runner.run(Session::replay(&run.activity.scenario)).await?.ending == run.ending)
}

/// Whether the failure depends on the scenario. Runs of the failing scenario and of the baseline do not alternate,
/// because a stateful command may fail on every second run by itself.
async fn confirm(runner: &Runner, failing: &Run, baseline: &Scenario) -> Result<bool, CommandError> {
    for _ in 0..CONFIRMATIONS {
        if !fails_again(runner, failing).await? {
            return Ok(false);
        }
    }
    for _ in 0..CONFIRMATIONS {
        if !runner.run(Session::replay(baseline)).await?.passed() {
            return Ok(false);
        }
    }
    // A server cannot be the cause of a failure before the first call.
    Ok(failing.activity.calls > 0)
}

/// Runs the command once under a saved scenario, with its output visible.
///
/// # Errors
/// The command or the server cannot be started.
pub async fn replay(runner: &Runner, scenario: &Scenario) -> Result<Verdict, CommandError> {
    let mut runner = runner.clone();
    runner.captures_output = false;
    let run = runner.run(Session::replay(scenario)).await?;
    let mut unreached = Scenario::empty(scenario.seed);
    unreached.faults.clone_from(&scenario.faults);
    unreached.faults.retain(|fault| !run.activity.scenario.faults.contains(fault));
    let mut totals = Totals::default();
    Ok(if run.ending == Ending::Cancelled {
        Verdict::Interrupted(totals, None)
    } else if !run.succeeded() {
        Verdict::ReplayFailed(run)
    } else if !run.passed() {
        Verdict::NoCalls(run)
    } else if unreached.size() > 0 {
        Verdict::FaultsNotReached(unreached)
    } else {
        totals.add(&run);
        totals.is_wait_cut_short = run.activity.is_wait_cut_short;
        Verdict::Passed(totals)
    })
}
