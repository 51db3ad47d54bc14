//! Runs cases on one of the two builds of a gate.

use std::cell::{Cell, RefCell};
use std::sync::Arc;

use lookback_cases::case::Case;
use lookback_cases::corpus::Corpus;
use lookback_cases::run::{CaseResult, Options, Policy, Shared};
use lookback_command::{CommandError, listen};
use lookback_launch::started::{Instance, Launcher};
use lookback_reporting::incidents::IncidentLog;
use lookback_service::setup::TargetSetup;
use tokio::sync::Semaphore;

use crate::cli::args::CheckArgs;
use crate::cli::check::execute::Watch;
use crate::cli::check::{Check, execute};
use crate::cli::progress::Progress;

/// The change or the baseline.
pub struct Build<'a> {
    args: CheckArgs,
    corpus: &'a Corpus,
    pub setup: TargetSetup,
    /// What the first run has learnt, such as which responses no wait changes. That spares a suspect's turns those waits.
    learnt: Arc<Shared>,
    /// Processes that have run nothing yet.
    spares: RefCell<Vec<Arc<Instance>>>,
    /// A start takes seconds of CPU, and has a time limit.
    starts: Semaphore,
    /// Whether a process for a repetition has not started.
    pub has_failed_start: Cell<bool>,
    pub is_interrupted: Cell<bool>,
    /// See [`Policy::spares_blame`].
    pub spares_blame: Cell<bool>,
}

impl<'a> Build<'a> {
    pub async fn connect(
        args: CheckArgs,
        check: &Check<'a>,
        incidents: &IncidentLog,
    ) -> Result<Self, CommandError> {
        let setup = args
            .set_up_target(check.declared_unsupported.needs(), incidents)
            .await?;
        setup.check_shared_clock(&args.at).await?;
        let core_count = std::thread::available_parallelism().map_or(1, usize::from);
        Ok(Self {
            learnt: args.options_without_reruns(check.corpus, &setup)?.shared,
            args,
            corpus: check.corpus,
            setup,
            has_failed_start: Cell::new(false),
            spares: RefCell::default(),
            starts: Semaphore::new(core_count.div_ceil(2)),
            is_interrupted: Cell::new(false),
            spares_blame: Cell::new(true),
        })
    }

    fn launcher(&self) -> Option<&Launcher> {
        self.setup.started.as_ref().map(|it| &it.0)
    }

    /// How many turns can run side by side.
    pub async fn turns_max(&self) -> usize {
        let has_clock = self.setup.description.movable_clock;
        let jobs = self.args.job_count(has_clock);
        let Some(launcher) = self.launcher().filter(|_| jobs > 1) else {
            return if has_clock { 1 } else { jobs };
        };
        // A turn reports a build that does not start.
        let Ok(first) = Box::pin(launcher.start()).await else {
            return 1;
        };
        let Ok(second) = Box::pin(launcher.start_second(&first)).await else {
            return 1;
        };
        let count = if second.is_some() { jobs } else { 1 };
        self.spares
            .borrow_mut()
            .extend(second.into_iter().chain([first]));
        count
    }

    pub async fn first_run(
        &self,
        cases: &[&Case],
        shows_progress: bool,
    ) -> Result<Vec<CaseResult>, CommandError> {
        self.run(
            &self.args,
            &self.setup,
            cases,
            Some(&self.learnt),
            shows_progress,
        )
        .await
    }

    /// Runs all cases again, exactly as the first time.
    pub async fn whole_run(
        &self,
        cases: &[&Case],
        shows_progress: bool,
    ) -> Result<Vec<CaseResult>, CommandError> {
        let renewed = self.renewed().await?;
        let setup = renewed.as_ref().unwrap_or(&self.setup);
        self.run(&self.args, setup, cases, None, shows_progress)
            .await
    }

    /// Runs the cases of a turn. `is_short` says that they do not repay the start of a second process.
    pub async fn turn(
        &self,
        cases: &[&Case],
        is_short: bool,
    ) -> Result<Vec<CaseResult>, CommandError> {
        let (renewed, mut args) = (self.renewed().await?, self.args.clone());
        if is_short && self.setup.description.movable_clock {
            args.jobs = Some(1);
        }
        let setup = renewed.as_ref().unwrap_or(&self.setup);
        self.run(&args, setup, cases, Some(&self.learnt), false)
            .await
    }

    /// A new process of a started build, because some defects last as long as one, such as those that depend on a hash's seed.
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

    /// Runs the cases, and cleans up.
    async fn run(
        &self,
        args: &CheckArgs,
        setup: &TargetSetup,
        cases: &[&Case],
        shared: Option<&Arc<Shared>>,
        shows_progress: bool,
    ) -> Result<Vec<CaseResult>, CommandError> {
        let options = args.options_without_reruns(self.corpus, setup)?;
        let options = Options {
            shared: shared.cloned().unwrap_or(options.shared),
            policy: Policy {
                spares_blame: self.spares_blame.get(),
                ..options.policy
            },
            ..options
        };
        let progress = Progress::of(shows_progress.then_some("cases"), cases.len(), &options);
        let (watch, signals) = (Watch::of(progress), (listen()?, listen()?));
        let (results, completion) = Box::pin(execute::run_cases(
            args, setup, cases, &options, watch, signals,
        ))
        .await?;
        self.is_interrupted
            .update(|it| it || completion.interrupted);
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
