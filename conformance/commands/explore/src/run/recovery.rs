//! Runs recovery programs as test cases, on the service or on the reference model. The search, the shrinker and the
//! replay of saved cases all run their programs through this file.
//!
//! [`Explorer::execute`] takes generated programs, and returns an [`Execution`] for each. [`Explorer::run_cases`] takes
//! finished cases. Both hand them to the [`Engine`].
//!
//! A generated program has two forms: [`GeneratedProgram`] is what the generator returns, and the *case*, a
//! [`Program`], is the same converted for the runner. A *fault* is a failure that a program injects on purpose, such as
//! a restart of the service.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use lookback_case_format::program::Program;
use lookback_client::Identities;
use lookback_command::CommandError;
use lookback_engine::{Engine, Explanation, FirstRun, RerunPolicy};
use lookback_findings::finding::{Finding, Findings};
use lookback_findings::verdict::check_log::RunEnding;
use lookback_findings::words;
use lookback_in_process::model::Model;
use lookback_machine::Feature;
use lookback_reference::{Choices, Settings};
use lookback_runner::run::{CaseResult, Options, TargetLost, Verdict, judge_program};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::{Explorer, joined};
use crate::generate::{GeneratedProgram, ONLY_POSITION, Planned, Regenerate};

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
    pub program: GeneratedProgram,
    /// Set if the program is a *probe*: a short program that tests whether the service offers this feature.
    pub probed: Option<Feature>,
    /// The program in the form that the case runner executed.
    pub case: Program,
    pub run: CaseResult,
    /// If it has failed: the programs that have run on its process before it, or at the same time.
    pub other_programs: Vec<Arc<Program>>,
    /// If the program has faults and has failed: the result of the same program without them.
    pub without_faults: Option<CaseResult>,
    /// Generates the program again, which takes less memory than keeping it.
    pub regenerate: Regenerate,
    /// Whether the search ran out of time before the program finished.
    pub is_cut_off: bool,
    /// If set, its findings and recoveries are reported, but it is left out of the counts of programs and steps, and an
    /// inconclusive ending is not reported.
    pub is_uncounted: bool,
    /// For each cause (class of failures) whose case was rerun and checked on the model, what that has shown.
    pub explanations: BTreeMap<String, Explanation>,
    /// Set if the confirmation of one of those causes was inconclusive: the reason.
    pub not_judged: Option<String>,
}

/// A program of a batch, with the case that the runner takes.
struct Prepared {
    planned: Planned,
    case: Program,
}

/// The result of a prepared program.
struct Finished {
    run: FirstRun,
    /// Whether the deadline stopped the program before it had a verdict.
    is_cut_off: bool,
}

impl Explorer {
    /// The options of the runner for the next batch, in which no wait takes more than `wait_s_max` seconds of real
    /// time.
    pub(crate) fn options(&self, wait_s_max: u64) -> Options {
        let defaults = Options::new();
        let batch_number = self.batch_count.fetch_add(1, Ordering::Relaxed);
        Options {
            prefix: format!("{}-{batch_number}", defaults.prefix),
            wait_s_max: wait_s_max as f64,
            policy: self.settings.policy,
            shared: Arc::clone(&self.settings.shared),
            ..defaults
        }
    }

    /// Which programs run again if their results are final. The search examines its failures later, and only one for
    /// each cause.
    pub(crate) fn reruns(&self) -> RerunPolicy {
        RerunPolicy {
            doubts_clock: self.settings.confirms,
            repeats_lost_connections: self.settings.confirms,
            repeats_often: self.settings.confirms,
            ..RerunPolicy::default()
        }
    }

    pub(crate) fn engine(&self, options: Options, reruns: RerunPolicy) -> Engine {
        Engine::new(self.pool.clone(), options, reruns)
    }

    /// Runs cases concurrently. The results are sorted by id.
    pub(crate) async fn run_cases(&self, cases: &[Program], wait_s_max: u64) -> Result<Vec<CaseResult>, TargetLost> {
        let engine = self.engine(self.options(wait_s_max), self.reruns());
        let runs = in_own_task(engine, cases.to_vec(), |_| {}).await?;
        Ok(runs.into_iter().map(|run| run.result).collect())
    }

    /// Runs a program once, whatever its result is.
    pub(crate) async fn run_once(&self, program: Program) -> Result<Option<CaseResult>, TargetLost> {
        let engine = self.engine(self.options(self.settings.wait_s_max), RerunPolicy::default());
        let mut runs = in_own_task(engine, vec![program], |_| {}).await?;
        Ok(runs.pop().map(|run| run.result))
    }

    /// If a program with injected faults has failed, reruns it without them, up to its last failing step. The result
    /// shows which findings depend on a fault.
    pub(crate) async fn run_without_faults(&self, execution: &mut Execution) -> Result<(), TargetLost> {
        let script = &execution.program.script;
        // A finding without a step needs the whole program.
        let failed_steps =
            execution.counted_findings().into_iter().map(|it| it.step.index.unwrap_or(LAST_POSSIBLE_STEP));
        let Some(last_step) = failed_steps.max() else {
            return Ok(());
        };
        if script.program.faults().next().is_none() {
            return Ok(());
        }
        let faultless = GeneratedProgram::from(script.without_faults().ending_at(last_step));
        execution.without_faults = self.run_once(faultless.runnable(ONLY_POSITION)).await?;
        Ok(())
    }

    /// Runs programs concurrently. They stop at `until` with what they have found, unless they ignore the time limit.
    pub(crate) async fn execute(
        &self,
        programs: Vec<Planned>,
        wait_s_max: u64,
        until: Option<Instant>,
        on_finished: impl Fn(&Planned),
    ) -> Result<Vec<Execution>, Abort> {
        #[cfg(feature = "test-support")]
        if let Some(Ok(mut started)) = self.started_programs.as_ref().map(std::sync::Mutex::lock) {
            started.extend_from_slice(&programs);
        }
        let mut batch = Vec::new();
        for (position, planned) in programs.into_iter().enumerate() {
            let case = planned.program.runnable(position);
            batch.push(Prepared { planned, case });
        }
        // The runner takes one deadline for all its cases, so the programs that ignore it need a call of their own.
        let (unlimited, limited): (Vec<_>, Vec<_>) = batch.iter().partition(|it| it.planned.ignores_time_limit);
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
        let options = Options { stops_at: until, ..self.options(wait_s_max) };
        let reruns = RerunPolicy { doubts_clock: false, ..self.reruns() };
        let runs = in_own_task(self.engine(options, reruns), cases, report).await?;
        let is_late = until.is_some_and(|deadline| Instant::now() >= deadline);
        let mut results = BTreeMap::new();
        for run in runs {
            let is_cut_off = is_late && run.result.check_log.ending == Some(RunEnding::Indeterminate);
            results.insert(run.result.id.clone(), Finished { run, is_cut_off });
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
            regenerate: planned.regenerate,
            case,
            run: finished.run.result,
            other_programs: finished.run.other_programs,
            without_faults: None,
            is_cut_off: finished.is_cut_off,
            is_uncounted: finished.is_cut_off,
            explanations: BTreeMap::new(),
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
        self.run.failure.iter().flat_map(Findings::counted).collect()
    }

    /// The steps at which the runner has found something wrong.
    pub fn failed_steps(&self) -> BTreeSet<usize> {
        let findings = self.all_findings().iter();
        findings.filter_map(|it| it.step.index).collect()
    }

    /// Whether the program has got past this step of its case.
    pub fn has_passed(&self, step: usize) -> bool {
        self.run.check_log.has_passed(&format!("steps/{step}"))
    }
}

/// Runs programs in a task of their own, because comparing their items in the caller's task would block all others.
/// Calls `on_finished` as each ends.
async fn in_own_task(
    engine: Engine,
    programs: Vec<Program>,
    mut on_finished: impl FnMut(&CaseResult),
) -> Result<Vec<FirstRun>, TargetLost> {
    let (sender, mut finished) = tokio::sync::mpsc::unbounded_channel();
    // A `JoinSet` aborts the task if this future is dropped.
    let mut task = JoinSet::new();
    task.spawn(async move {
        let report = |run: &CaseResult| drop(sender.send(run.clone()));
        Box::pin(engine.run(programs.as_slice(), report)).await
    });
    while let Some(run) = finished.recv().await {
        on_finished(&run);
    }
    task.join_all().await.pop().unwrap_or(Ok(Vec::new()))
}

/// Why a case does not pass on the reference model; `None` if it does.
///
/// The model runs twice. With its `exact` choices the case must pass. With its `adversarial` choices, the worst
/// behaviour that the documentation permits, the case must not fail but may be inconclusive.
pub(crate) async fn model_failure(case: &Program, identities: Identities) -> Option<String> {
    let case = case.clone();
    // The in-process model never yields, so spawn a task. In the caller's task it would block the programs that run on
    // the service.
    let task = tokio::spawn(async move {
        let exact = run_on_model(&case, Choices::exact(), &identities).await?;
        if exact.verdict != Verdict::Pass {
            return Err(explanation(&exact));
        }
        let adversarial = run_on_model(&case, Choices::adversarial(ADVERSARIAL_SEED), &identities).await?;
        if adversarial.verdict == Verdict::Fail {
            return Err(explanation(&adversarial));
        }
        Ok(())
    });
    joined(task.await).err()
}

async fn run_on_model(case: &Program, choices: Choices, identities: &Identities) -> Result<CaseResult, String> {
    let settings = Settings { choices, ..Settings::default() };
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
        None => run.reason.clone().unwrap_or_default().text,
    }
}
