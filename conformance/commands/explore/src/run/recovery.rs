//! Runs recovery programs as test cases, on the service or on the reference model. The search, the shrinker and the replay of saved cases
//! all run their programs through this file.
//!
//! [`Explorer::execute`] takes generated programs, and returns an [`Execution`] for each. [`Explorer::run_cases`] takes finished cases.
//! Both end in [`Explorer::run_cases_with`], which leases a process of the service and calls the case runner.
//!
//! A generated program has two forms: [`Drawn`] is what the generator returns, and the *case*, a [`Program`], is the same converted for the
//! runner. A *fault* is a failure that a program injects on purpose, such as a restart of the service.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use lookback_cases::finding::{Finding, Findings};
use lookback_cases::program::Program;
use lookback_cases::run::{
    CaseResult, Options, RerunPolicy, TargetLost, Verdict, judge_program, judge_programs_on,
};
use lookback_cases::verdict::trail::Ending;
use lookback_cases::words;
use lookback_client::Identities;
use lookback_command::CommandError;
use lookback_gate::confirmation::Ruling;
use lookback_in_process::model::Model;
use lookback_machine::Feature;
use lookback_reference::{Choices, Settings};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::{Explorer, joined};
use crate::draw::{Drawn, ONLY_POSITION, Planned, Redraw};

/// Stands for the last step of any program. It is one less than the maximum because `Script::ending_at` adds 1 to it.
const LAST_POSSIBLE_STEP: usize = usize::MAX - 1;
/// The seed of the adversarial model on which cases are checked. It is fixed, so that the check is repeatable.
const ADVERSARIAL_SEED: u64 = 1;

/// Why a run ends early.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Abort {
    #[error(transparent)]
    TargetUnreachable(#[from] TargetLost),
    /// The build that the service is compared with has failed.
    #[error("{0}")]
    Baseline(CommandError),
}

/// A generated program with the result of running it.
pub(crate) struct Execution {
    pub program: Drawn,
    /// Set if the program is a *probe*: a short program that tests whether the service offers this feature.
    pub probed: Option<Feature>,
    /// The program in the form that the case runner executed.
    pub case: Program,
    pub run: CaseResult,
    /// If the program has faults and has failed: the result of the same program without them.
    pub without_faults: Option<CaseResult>,
    /// Generates the program again, which takes less memory than keeping it.
    pub redraw: Redraw,
    /// Whether the search ran out of time before the program finished.
    pub is_cut_off: bool,
    /// If set, its findings and recoveries are reported, but it is left out of the counts of programs and steps, and an inconclusive
    /// ending is not reported.
    pub is_uncounted: bool,
    /// For each cause (class of failures) whose case was rerun and checked on the model, whether it counts as a failure.
    pub rulings: BTreeMap<String, Ruling>,
    /// Set if the confirmation of one of those causes was inconclusive: the reason.
    pub not_judged: Option<String>,
}

/// How a batch of cases runs.
#[derive(Clone)]
pub(crate) struct RunOptions {
    /// The limit on each wait in real time, in seconds.
    pub wait_s_max: u64,
    /// Cases stop at this time with what they have found.
    pub until: Option<Instant>,
    /// If set, a failure is not rerun to rule out that a jump of the clock caused it.
    pub trusts_clock: bool,
    /// The positions in the case, such as `steps/3`, of the steps that the runner has to skip.
    pub omitted: Vec<String>,
}

impl RunOptions {
    /// The options that `lookback check` uses.
    pub fn as_in_check(wait_s_max: u64) -> Self {
        Self {
            wait_s_max,
            until: None,
            trusts_clock: false,
            omitted: Vec::new(),
        }
    }

    /// The options for the search and the shrinker. They set `trusts_clock`, because their failures are confirmed later anyway.
    pub fn unconfirmed(wait_s_max: u64) -> Self {
        Self {
            trusts_clock: true,
            ..Self::as_in_check(wait_s_max)
        }
    }
}

/// A program of a batch, with the case that the runner takes.
struct Prepared {
    planned: Planned,
    case: Program,
}

/// The result of a prepared program.
struct Finished {
    run: CaseResult,
    /// Whether the deadline stopped the program before it had a verdict.
    is_cut_off: bool,
}

/// Whether a case restarts the service.
pub(crate) fn restarts(case: &Program) -> bool {
    case.faults().any(|it| it.shutdown().is_some())
}

impl Explorer {
    /// Runs cases concurrently. The results are sorted by id.
    pub(crate) async fn run_cases(
        &self,
        cases: &[Program],
        wait_s_max: u64,
    ) -> Result<Vec<CaseResult>, TargetLost> {
        // A run that confirms no findings, such as one with a baseline, also skips the rerun that rules out a clock jump.
        let options = if self.settings.confirms {
            RunOptions::as_in_check(wait_s_max)
        } else {
            RunOptions::unconfirmed(wait_s_max)
        };
        // A restart would disturb other cases on the same process, so run one case at a time. Otherwise all make one batch.
        let batch_size = if cases.iter().any(restarts) {
            1
        } else {
            cases.len().max(1)
        };
        let mut runs = Vec::new();
        for batch in cases.chunks(batch_size) {
            runs.extend(self.run_cases_with(batch, options.clone(), |_| {}).await?);
        }
        runs.sort_by(|one, other| one.id.cmp(&other.id));
        Ok(runs)
    }

    /// If a program with injected faults has failed, reruns it without them, up to its last failing step. The result shows which
    /// findings depend on a fault.
    pub(crate) async fn run_without_faults(
        &self,
        execution: &mut Execution,
    ) -> Result<(), TargetLost> {
        let script = &execution.program.script;
        // A finding without a step needs the whole program.
        let failed_steps = execution
            .counted_findings()
            .into_iter()
            .map(|it| it.step.index.unwrap_or(LAST_POSSIBLE_STEP));
        let Some(last_step) = failed_steps.max() else {
            return Ok(());
        };
        if script.program.faults().next().is_none() {
            return Ok(());
        }
        let faultless = Drawn::from(script.without_faults().ending_at(last_step));
        let options = RunOptions::unconfirmed(self.settings.wait_s_max);
        let mut runs = self
            .run_cases_with(&[faultless.runnable(ONLY_POSITION)], options, |_| {})
            .await?;
        execution.without_faults = runs.pop();
        Ok(())
    }

    /// The options of the runner for the next batch.
    fn runner_options(&self, options: RunOptions) -> Options {
        let defaults = Options::new();
        let batch_number = self.batch_count.fetch_add(1, Ordering::Relaxed);
        Options {
            prefix: format!("{}-{batch_number}", defaults.prefix),
            wait_s_max: options.wait_s_max as f64,
            stops_at: options.until,
            trusts_clock: options.trusts_clock,
            omitted: options.omitted,
            // A crash of the service fails the cases that it ends, without a second run.
            blames_crash: true,
            policy: self.settings.policy,
            shared: Arc::clone(&self.settings.shared),
            // Shrinking repeats a failed case anyway.
            expecting: Some(never_rerun()),
            ..defaults
        }
    }

    /// Runs cases concurrently on one process of the service, and calls `on_finished` as each ends.
    pub(crate) async fn run_cases_with(
        &self,
        cases: &[Program],
        options: RunOptions,
        mut on_finished: impl FnMut(&CaseResult),
    ) -> Result<Vec<CaseResult>, TargetLost> {
        let options = self.runner_options(options);
        if cases.is_empty() {
            return Ok(Vec::new());
        }
        let lease = match self.instances.lease().await {
            Ok(lease) => lease,
            Err(CommandError(why)) => {
                return Ok(cases.iter().map(|it| not_run(it, &why)).collect());
            }
        };
        let has_restart = cases.iter().any(restarts);
        let instance = lease.instance();
        let factory = lease.factory();
        let cases = cases.to_vec();
        let jobs = self.settings.jobs;
        let (sender, mut finished) = tokio::sync::mpsc::unbounded_channel();
        // Spawn a task, because comparing one program's items in the caller's task would block all other programs. A `JoinSet` aborts
        // the task if this future is dropped.
        let mut task = JoinSet::new();
        task.spawn(async move {
            let report = |run: &CaseResult| drop(sender.send(run.clone()));
            let runs =
                judge_programs_on(instance.as_ref(), &*factory, &cases, jobs, &options, report);
            Box::pin(runs).await
        });
        while let Some(run) = finished.recv().await {
            if has_restart && run.failure.is_some() {
                // The restart may have corrupted the service's store, so have the process replaced before other cases use it.
                lease.note_damage();
            }
            on_finished(&run);
        }
        // The set has only this one task.
        task.join_all().await.pop().unwrap_or(Ok(Vec::new()))
    }

    /// Runs programs concurrently. They stop at `until` with what they have found, unless they ignore the time limit.
    pub(crate) async fn execute(
        &self,
        programs: Vec<Planned>,
        wait_s_max: u64,
        until: Option<Instant>,
        on_finished: impl Fn(&Planned),
    ) -> Result<Vec<Execution>, Abort> {
        if let Some(Ok(mut started)) = self.started_programs.as_ref().map(Mutex::lock) {
            started.extend_from_slice(&programs);
        }
        let mut batch = Vec::new();
        for (position, planned) in programs.into_iter().enumerate() {
            let case = planned.program.runnable(position);
            batch.push(Prepared { planned, case });
        }
        // The runner takes one deadline for all its cases, so the programs that ignore it need a call of their own.
        let (unlimited, limited): (Vec<_>, Vec<_>) =
            batch.iter().partition(|it| it.planned.ignores_time_limit);
        let no_deadline = None;
        let (mut results, of_limited) = futures::try_join!(
            self.run_prepared(&unlimited, wait_s_max, no_deadline, &on_finished),
            self.run_prepared(&limited, wait_s_max, until, &on_finished)
        )?;
        results.extend(of_limited);
        // In the dry run that estimates the cost on AWS, the estimate has to know which programs run at the same time.
        if let Some(estimate) = &self.settings.estimate {
            estimate.end_batch(self.settings.jobs);
        }
        let mut executions = Vec::new();
        for prepared in batch {
            // An interrupted run may have no result for a program.
            if let Some(finished) = results.remove(&prepared.case.id) {
                executions.push(Execution::new(prepared, finished));
            }
        }
        Ok(executions)
    }

    /// Runs the programs, and returns their results by case id.
    async fn run_prepared(
        &self,
        programs: &[&Prepared],
        wait_s_max: u64,
        until: Option<Instant>,
        on_finished: &impl Fn(&Planned),
    ) -> Result<BTreeMap<String, Finished>, TargetLost> {
        let cases: Vec<Program> = programs.iter().map(|it| it.case.clone()).collect();
        let report = |run: &CaseResult| {
            if let Some(program) = programs.iter().find(|program| program.case.id == run.id) {
                on_finished(&program.planned);
            }
        };
        let options = RunOptions {
            until,
            ..RunOptions::unconfirmed(wait_s_max)
        };
        let runs = self.run_cases_with(&cases, options, report).await?;
        let is_late = until.is_some_and(|deadline| Instant::now() >= deadline);
        let mut results = BTreeMap::new();
        for run in runs {
            let is_cut_off = is_late && run.trail.ending == Some(Ending::Indeterminate);
            results.insert(run.id.clone(), Finished { run, is_cut_off });
        }
        Ok(results)
    }
}

impl Execution {
    fn new(prepared: Prepared, finished: Finished) -> Self {
        let Prepared { planned, case } = prepared;
        Self {
            program: planned.program,
            probed: planned.probed,
            redraw: planned.redraw,
            case,
            run: finished.run,
            without_faults: None,
            is_cut_off: finished.is_cut_off,
            is_uncounted: finished.is_cut_off,
            rulings: BTreeMap::new(),
            not_judged: None,
        }
    }

    /// Everything that the runner has found wrong.
    pub fn all_findings(&self) -> &[Finding] {
        match &self.run.failure {
            Some(Findings(all)) => all,
            None => &[],
        }
    }

    /// The runner's findings that count against the service.
    pub fn counted_findings(&self) -> Vec<&Finding> {
        self.run
            .failure
            .iter()
            .flat_map(Findings::counted)
            .collect()
    }

    /// Whether the program has got past this step of its case.
    pub fn has_passed(&self, step: usize) -> bool {
        self.run.trail.has_passed(&format!("steps/{step}"))
    }
}

/// The policy under which the runner accepts every result, and reruns no case to confirm its failure.
fn never_rerun() -> RerunPolicy {
    RerunPolicy {
        expects: Arc::new(|_| true),
        proofs: 0,
    }
}

/// The result of a case that did not run, because no process of the service was available.
fn not_run(case: &Program, why: &str) -> CaseResult {
    let reason = format!("it was not run: {why}");
    CaseResult::new(&case.id, Verdict::Indeterminate, Some(reason))
}

/// Why a case does not pass on the reference model; `None` if it does.
///
/// The model runs twice. With its `exact` choices the case must pass. With its `adversarial` choices, the worst behaviour that the
/// documentation permits, the case must not fail but may be inconclusive.
pub(crate) async fn model_failure(case: &Program, identities: Identities) -> Option<String> {
    let case = case.clone();
    // The in-process model never yields, so spawn a task. In the caller's task it would block the programs that run on the service.
    let task = tokio::spawn(async move {
        let exact = run_on_model(&case, Choices::exact(), &identities).await?;
        if exact.verdict != Verdict::Pass {
            return Err(explanation(&exact));
        }
        let adversarial =
            run_on_model(&case, Choices::adversarial(ADVERSARIAL_SEED), &identities).await?;
        if adversarial.verdict == Verdict::Fail {
            return Err(explanation(&adversarial));
        }
        Ok(())
    });
    joined(task.await).err()
}

async fn run_on_model(
    case: &Program,
    choices: Choices,
    identities: &Identities,
) -> Result<CaseResult, String> {
    let settings = Settings {
        choices,
        ..Settings::default()
    };
    let model = Model::new(settings).with_identities(identities.clone());
    // The number keeps the tables of concurrent cases apart, and this model runs only one.
    let case_number = 0;
    let run = Box::pin(judge_program(&model, case, case_number, &Options::new())).await;
    run.map_err(|error| error.to_string())
}

/// Why a case did not pass.
pub(crate) fn explanation(run: &CaseResult) -> String {
    match &run.failure {
        Some(failure) => words::summary(failure),
        None => run.reason.clone().unwrap_or_default(),
    }
}
