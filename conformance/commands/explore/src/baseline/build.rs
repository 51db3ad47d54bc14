//! One [`Build`] of the service, and how a [`Sample`] runs on it. `explore` can compare two builds: the *change*, which
//! is under test, and the *baseline*, which it must not be worse than. That comparison sends each sample to both builds
//! through this module.

use std::sync::atomic::{AtomicU64, Ordering};

use futures::{StreamExt as _, TryStreamExt as _};
use lookback_case_format::program::Program;
use lookback_command::CommandError;
use lookback_differential_items::ServicePair;
use lookback_differential_items::difference::DifferenceKind;
use lookback_differential_items::execute::{DifferingPart, ProgramResult};
use lookback_engine::baseline::SampleRun;
use lookback_findings::finding::checksum;
use lookback_gate::baseline::Scope;
use lookback_judge::baseline::{self, CheckResults, CheckedRun};
use lookback_runner::run::CaseResult;
use lookback_traffic::program::Program as ItemProgram;

use crate::generate::{GeneratedProgram, ONLY_POSITION};
use crate::run::Explorer;
use crate::run::recovery::Execution;
use crate::settings::ItemSettings;
use crate::shrink::truncate_after;

/// One build of a service.
pub struct Build {
    /// The name of the build in error messages.
    pub name: &'static str,
    /// Runs saved cases and recovery programs, and owns the processes of the build.
    pub explorer: Explorer,
    /// This build, paired with the reference service that gives the expected responses to item programs.
    pub pair: ServicePair,
}

/// A program or saved case that runs on both builds.
#[derive(Clone)]
pub(super) enum Sample {
    /// A case that was loaded from a file, or that the shrinker has made.
    Saved(Box<Program>),
    /// A random program of backups, restores, exports and imports.
    Recovery {
        /// The program as the generator has generated it.
        generated: GeneratedProgram,
        /// `generated` in the form that the runner takes.
        program: Box<Program>,
    },
    /// A random program of item operations.
    Items(ItemProgram),
}

impl Sample {
    pub fn saved(program: Program) -> Self {
        Self::Saved(Box::new(program))
    }

    /// The sample of a recovery program that has already run.
    pub fn of_execution(execution: &Execution) -> Self {
        Self::Recovery { generated: execution.program.clone(), program: Box::new(execution.case.clone()) }
    }

    pub fn of_generated(generated: GeneratedProgram) -> Self {
        let program = Box::new(generated.runnable(ONLY_POSITION));
        Self::Recovery { generated, program }
    }

    /// `None` unless it is a random recovery program.
    pub fn generated(&self) -> Option<&GeneratedProgram> {
        match self {
            Self::Recovery { generated, .. } => Some(generated),
            Self::Saved(_) | Self::Items(_) => None,
        }
    }

    /// The sample, truncated after `last_step` if that is given. A saved case stays whole, and so does a program that
    /// would become invalid.
    pub fn up_to(&self, last_step: Option<usize>) -> Self {
        match self {
            Self::Saved(_) => self.clone(),
            Self::Recovery { generated, .. } => {
                let generated = generated.ending_at(last_step);
                match generated.runnable_if_valid() {
                    Some(program) => Self::Recovery { generated, program: Box::new(program) },
                    None => self.clone(),
                }
            }
            Self::Items(program) => {
                let mut program = program.clone();
                if let Some(last_step) = last_step {
                    truncate_after(&mut program, last_step);
                }
                Self::Items(program)
            }
        }
    }
}

/// One thing that a run gets wrong.
#[derive(Clone)]
pub(super) enum Defect {
    OfCase(baseline::RunDefect),
    OfItems(Box<DifferingPart>),
}

impl Defect {
    /// What came in place of the right result. Services that behave alike have the same symptom.
    fn symptom(&self) -> String {
        let part = match self {
            Self::OfCase(defect) => return defect.symptom(),
            Self::OfItems(part) => part,
        };
        let (kind, found) = (part.difference.cause.kind, &part.difference.found);
        match (kind, &part.rejection) {
            (DifferenceKind::Body | DifferenceKind::Message, _) => checksum("", "", found),
            (_, Some(rejection)) => rejection.error.clone(),
            (_, None) => format!("{kind:?}"),
        }
    }
}

/// The result of a sample on one build.
#[derive(Clone)]
pub(super) struct SampleResult {
    pub results: CheckResults<Defect>,
    /// Set for a saved case or a recovery program.
    case: Option<Box<CheckedRun>>,
    /// Why some calls of an item program have no verdict, if that is so.
    why_unjudged: Option<String>,
}

impl SampleResult {
    pub fn of_case(result: CaseResult) -> Self {
        let examined = CheckedRun::new(result);
        Self {
            results: examined.results.map(|it| Defect::OfCase(it.clone())),
            case: Some(Box::new(examined)),
            why_unjudged: None,
        }
    }

    pub fn of_items(result: &ProgramResult) -> Self {
        let was_throttled = result.indeterminate > 0;
        let of_call = was_throttled.then(|| "a call was throttled, or the service was gone".to_owned());
        Self {
            results: result.results.map(|it| Defect::OfItems(Box::new(it.clone()))),
            case: None,
            why_unjudged: result.timed_out.clone().or(of_call),
        }
    }

    /// The same result, in which one wrong value in a place is another defect than a different one.
    pub fn by_symptoms(self) -> Self {
        Self { results: self.results.by_symptoms(Defect::symptom), ..self }
    }

    /// `None` for an item program.
    pub fn case_result(&self) -> Option<&CaseResult> {
        Some(&self.case.as_ref()?.run)
    }

    pub fn into_case_result(self) -> Option<CaseResult> {
        Some(self.case?.run)
    }

    /// Why it has ended early, for people.
    pub fn why_ended(&self) -> String {
        match &self.case {
            Some(examined) => examined.why_ended(),
            None => self.why_unjudged.clone().unwrap_or_default(),
        }
    }
}

impl SampleRun for SampleResult {
    type Defect = Defect;

    fn results(&self) -> &CheckResults<Defect> {
        &self.results
    }

    fn of_case(&self) -> Option<&CheckedRun> {
        self.case.as_deref()
    }

    fn is_behind(&self, other: &Self) -> bool {
        match (&self.case, &other.case) {
            (Some(own), Some(other)) => own.is_behind(other),
            _ => self.was_unavailable() && !self.results.has_come_as_far_as(&other.results),
        }
    }

    fn was_unavailable(&self) -> bool {
        self.why_unjudged.is_some() || self.case.as_ref().is_some_and(|it| it.was_unavailable())
    }

    /// An item program is so fast that it counts as 0.
    fn took_s(&self) -> f64 {
        self.case_result().map_or(0.0, |it| it.took_s)
    }

    fn step_of(defect: &Defect) -> Option<usize> {
        match defect {
            Defect::OfCase(defect) => CheckedRun::step_of(defect),
            Defect::OfItems(part) => Some(part.difference.step),
        }
    }

    fn is_crash(defect: &Defect) -> bool {
        match defect {
            Defect::OfCase(defect) => CheckedRun::is_crash(defect),
            Defect::OfItems(part) => part.difference.cause.kind == DifferenceKind::Unanswered,
        }
    }

    fn has_same_value_as(&self, wrong: &Self, defect: &Defect) -> bool {
        match (&self.case, &wrong.case, defect) {
            (Some(run), Some(wrong), Defect::OfCase(defect)) => run.has_same_value_as(wrong, defect),
            _ => false,
        }
    }
}

impl Build {
    fn error(&self, why: impl std::fmt::Display) -> CommandError {
        CommandError(format!("{}: {why}", self.name))
    }

    /// The same build in a new process, or in its present one if Lookback cannot start another. Reruns use this so that
    /// behaviour which varies between processes is not mistaken for a difference between the builds. `scope` says
    /// whether the process will rerun one sample or the whole search.
    pub(super) async fn renewed(&self, scope: Scope) -> Result<Self, CommandError> {
        let explorer = self.explorer.renewed(scope).await;
        Ok(Self { name: self.name, explorer: explorer.map_err(|why| self.error(why))?, pair: self.pair.clone() })
    }

    /// How many samples run at once. If Lookback starts a process of the service for each running program, `count_max`
    /// is the limit on those processes. Otherwise all programs share one process, and the configured number of jobs
    /// applies.
    pub(super) fn jobs(&self) -> usize {
        let processes = self.explorer.pool.count_max;
        processes.unwrap_or(self.explorer.settings().jobs).max(1)
    }

    /// Like [`Self::jobs`], for item programs, whose number of jobs is in `plan`.
    pub(super) fn item_jobs(&self, plan: &ItemSettings) -> usize {
        self.explorer.pool.count_max.unwrap_or(plan.jobs).max(1)
    }

    pub(super) async fn run(&self, sample: &Sample) -> Result<SampleResult, CommandError> {
        self.run_waiting(sample, None).await
    }

    /// The results, in the order of the samples.
    pub(super) async fn run_each(&self, samples: &[Sample]) -> Result<Vec<SampleResult>, CommandError> {
        let runs = Vec::from_iter(samples.iter().map(|it| self.run(it)));
        futures::stream::iter(runs).buffered(self.jobs()).try_collect().await
    }

    /// `wait_s_max` is how many seconds of real time a single wait may take. `None` means the value of `--max-wait`,
    /// which item programs always use.
    pub(super) async fn run_waiting(
        &self,
        sample: &Sample,
        wait_s_max: Option<u64>,
    ) -> Result<SampleResult, CommandError> {
        match sample {
            Sample::Saved(program) | Sample::Recovery { program, .. } => {
                let wait_s_max = wait_s_max.unwrap_or(self.explorer.settings().wait_s_max);
                Ok(SampleResult::of_case(self.run_case(program, wait_s_max).await?))
            }
            Sample::Items(program) => Ok(SampleResult::of_items(&self.run_items(program).await?)),
        }
    }

    async fn run_case(&self, program: &Program, wait_s_max: u64) -> Result<CaseResult, CommandError> {
        let running = self.explorer.run_cases(std::slice::from_ref(program), wait_s_max);
        let mut results = Box::pin(running).await.map_err(|why| self.error(why))?;
        results.pop().ok_or_else(|| self.error("a case has no result"))
    }

    /// Runs an item program. If the build becomes unreachable and then responds again, the result is marked as
    /// indeterminate. If it stays unreachable, that is an error.
    pub(super) async fn run_items(&self, program: &ItemProgram) -> Result<ProgramResult, CommandError> {
        // Table names have a fixed length, so that sizes which include the name are equal on both builds.
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);
        let name = format!("b{:07}", NEXT_ID.fetch_add(1, Ordering::Relaxed));
        // The lease gives this program a process of the build, its own or the shared one, until this function returns.
        let lease = self.explorer.pool.lease().await;
        let lease = lease.map_err(|it| self.error(it))?;
        let pair = ServicePair { target: lease.factory(), ..self.pair.clone() };
        let wait_max = std::time::Duration::from_secs(self.explorer.settings().wait_s_max);
        let mut result = Box::pin(pair.run_within(program, &name, wait_max)).await;
        result.log_incidents(&self.explorer.settings.shared.incidents);
        // `lost` has the reason if the build has become unreachable.
        if let Some(why) = result.lost.take() {
            if !pair.reconnects().await {
                return Err(self.error(why));
            }
            result.indeterminate += 1;
        }
        Ok(result)
    }
}
