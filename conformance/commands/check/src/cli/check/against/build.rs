//! Runs cases on one of the two builds that `check` compares. A *turn* repeats a few cases in which the builds have
//! differed.

use std::cell::{Cell, RefCell};
use std::sync::Arc;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_command::{CommandError, listen};
use lookback_engine::RerunPolicy;
use lookback_engine::pool::core_count;
use lookback_findings::verdict::Throttles;
use lookback_launch::started::{Instance, Launcher};
use lookback_reporting::incidents::IncidentLog;
use lookback_reporting::losses::LossRecord;
use lookback_runner::run::{CaseResult, Options, Shared};
use lookback_setup::setup::TargetSetup;
use tokio::sync::Semaphore;

use crate::check::Sparing;
use crate::cli::args::CheckArgs;
use crate::cli::check::execute::Steering;
use crate::cli::check::generated::Generation;
use crate::cli::check::{CheckCommand, execute};
use crate::cli::progress::Progress;
use crate::report::promises;

/// The change or the baseline.
pub struct Build<'a> {
    args: CheckArgs,
    corpus: &'a Corpus,
    pub setup: TargetSetup,
    /// What the first run has learnt, such as which responses never change, so that turns do not wait for them.
    learnt: Arc<Shared>,
    /// The data that this build has lost in any run.
    pub losses: LossRecord,
    /// Processes that have run nothing yet.
    spares: RefCell<Vec<Arc<Instance>>>,
    /// Limits concurrent starts, because a start takes seconds of CPU and has a time limit.
    starts: Semaphore,
    /// Whether a process for a repetition has failed to start.
    pub has_failed_start: Cell<bool>,
    pub is_interrupted: Cell<bool>,
    /// Whether cases skip the extra attempts that only decide if the source table or the recovery path is at fault.
    pub spares_blame: Cell<bool>,
}

/// What a build has shown in its first run.
#[derive(Default)]
pub struct FirstRun {
    pub results: Vec<CaseResult>,
    /// The generated programs among them.
    pub generated: Vec<Case>,
    pub throttles: Throttles,
}

impl<'a> Build<'a> {
    pub async fn connect(
        args: CheckArgs,
        check: &CheckCommand<'a>,
        incidents: &IncidentLog,
        losses: LossRecord,
    ) -> Result<Self, CommandError> {
        let setup = args.set_up_target(check.declared_unsupported.needs(), incidents).await?;
        setup.check_shared_clock(&args.at).await?;
        Ok(Self {
            learnt: args.separate_options(check.corpus, &setup, &losses)?.shared,
            losses,
            args,
            corpus: check.corpus,
            setup,
            has_failed_start: Cell::new(false),
            spares: RefCell::default(),
            starts: Semaphore::new(core_count().div_ceil(2)),
            is_interrupted: Cell::new(false),
            spares_blame: Cell::new(true),
        })
    }

    fn launcher(&self) -> Option<&Launcher> {
        self.setup.started.as_ref().map(|(launcher, _)| launcher)
    }

    /// How many turns can run side by side.
    pub async fn turns_max(&self) -> usize {
        let has_clock = self.setup.description.movable_clock;
        let jobs = self.args.job_count(has_clock);
        let Some(launcher) = self.launcher().filter(|_| jobs > 1) else {
            return if has_clock { 1 } else { jobs };
        };
        // A failed start is reported later, by the turn that needs the process.
        let Ok(first) = Box::pin(launcher.start()).await else {
            return 1;
        };
        let Ok(second) = Box::pin(launcher.start_second(&first)).await else {
            return 1;
        };
        let count = if second.is_some() { jobs } else { 1 };
        self.spares.borrow_mut().extend(second.into_iter().chain([first]));
        count
    }

    /// Runs the cases. For the promises, it also generates programs, as a run without a baseline would.
    pub async fn first_run(
        &self,
        check: &CheckCommand<'_>,
        cases: &[&Case],
        shows_progress: bool,
    ) -> Result<FirstRun, CommandError> {
        let (args, setup) = (&self.args, &self.setup);
        if !args.tries_promises(check.selection, setup.description.movable_clock) {
            let results = self.run(args, setup, cases, Some(&self.learnt), shows_progress).await?;
            return Ok(FirstRun { results, ..FirstRun::default() });
        }
        let mut options = args.separate_options(self.corpus, setup, &self.losses)?;
        let shared = Arc::into_inner(options.shared).unwrap_or_default();
        // The programs run in several batches, which must share the counter that numbers their resources.
        options.shared = Arc::new(shared.with_prefix(&options.prefix));
        let search = args.search(setup);
        let open_paths = |runs: &[CaseResult]| {
            let so_far = check.report_in(check.corpus, runs, &self.losses, Some(setup), 0.0);
            promises::open_paths(&so_far.promises, check.selection)
        };
        let generation = Generation { search: &search, open_paths: &open_paths };
        let run = self.run_with(args, setup, cases, options.clone(), Some(generation), shows_progress);
        Ok(FirstRun { results: run.await?, generated: search.into_cases(), throttles: options.throttles() })
    }

    /// Runs all cases again, exactly as the first time.
    pub async fn whole_run(&self, cases: &[&Case], shows_progress: bool) -> Result<Vec<CaseResult>, CommandError> {
        let renewed = self.renewed().await?;
        let setup = renewed.as_ref().unwrap_or(&self.setup);
        self.run(&self.args, setup, cases, None, shows_progress).await
    }

    /// Runs the cases of a turn. `is_short`: the cases are too quick to be worth starting a second process.
    pub async fn turn(&self, cases: &[&Case], is_short: bool) -> Result<Vec<CaseResult>, CommandError> {
        let (renewed, mut args) = (self.renewed().await?, self.args.clone());
        if is_short && self.setup.description.movable_clock {
            args.jobs = Some(1);
        }
        let setup = renewed.as_ref().unwrap_or(&self.setup);
        self.run(&args, setup, cases, Some(&self.learnt), false).await
    }

    /// A fresh process, or `None` if Lookback does not start this build. Some defects last exactly as long as one
    /// process, such as those that depend on a hash seed.
    async fn renewed(&self) -> Result<Option<TargetSetup>, CommandError> {
        let Some(launcher) = self.launcher() else {
            return Ok(None);
        };
        let spare = self.spares.borrow_mut().pop();
        let instance = match spare {
            Some(instance) => instance,
            None => {
                let _permit = self.starts.acquire().await;
                let started = Box::pin(launcher.start()).await;
                started.inspect_err(|_| self.has_failed_start.set(true))?
            }
        };
        Ok(Some(TargetSetup::on_started((launcher.clone(), instance))))
    }

    async fn run(
        &self,
        args: &CheckArgs,
        setup: &TargetSetup,
        cases: &[&Case],
        shared: Option<&Arc<Shared>>,
        shows_progress: bool,
    ) -> Result<Vec<CaseResult>, CommandError> {
        let mut options = args.separate_options(self.corpus, setup, &self.losses)?;
        options.shared = shared.cloned().unwrap_or(options.shared);
        self.run_with(args, setup, cases, options, None, shows_progress).await
    }

    /// Runs the cases, and cleans up.
    async fn run_with(
        &self,
        args: &CheckArgs,
        setup: &TargetSetup,
        cases: &[&Case],
        mut options: Options,
        generation: Option<Generation<'_>>,
        shows_progress: bool,
    ) -> Result<Vec<CaseResult>, CommandError> {
        options.policy.spares_blame = self.spares_blame.get();
        let steering = Steering {
            progress: Progress::of(shows_progress, cases.len(), &options).into(),
            generation,
            // Any other rerun would hide intermittent failures from the comparison.
            reruns: RerunPolicy { doubts_clock: true, isolates_crashes: true, ..RerunPolicy::default() },
            sparing: Sparing::default(),
        };
        let signals = (listen()?, listen()?);
        let run = execute::run_cases(args, setup, cases, &options, steering, signals);
        let (results, completion) = Box::pin(run).await?;
        self.is_interrupted.update(|it| it || completion.interrupted);
        if let Some((_, instance)) = &setup.started {
            instance.stop().await;
        }
        Ok(results)
    }

    /// Stops all its processes. A later turn starts new ones.
    pub async fn stop(&self) {
        self.spares.borrow_mut().clear();
        self.setup.stop().await;
    }
}
