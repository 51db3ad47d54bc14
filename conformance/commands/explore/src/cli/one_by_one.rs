//! Takes a run of `lookback explore` apart, so that a test can run one of its programs alone on a service of its own.
//!
//! The caller is `conformance/tests/defects`, which has thousands of services with one generated defect each. It gets
//! the programs of a [`PlannedRun`] once, from the reference model, and then runs on each service only the few that can
//! show its defect. Programs are generated, judged and reported as in the command, but nothing is shrunk or saved.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};

use lookback_case_format::corpus::{Corpus, Source};
use lookback_command::CommandError;
use lookback_differential_items::ServicePair;
use lookback_differential_items::results::CampaignResult;
use lookback_gate::outcome::FAILED;
use lookback_reporting::incidents::IncidentLog;
use lookback_runner::run::Shared;
use lookback_traffic::program::Program;

use super::args::ExploreArgs;
use super::saved::Failures;
use super::services::OpenedService;
use super::{ExploreCommand, open_gate_files};
use crate::generate::Planned;
use crate::judge::expectations::ExpectedCauses;
use crate::judge::exploration::Exploration;
use crate::judge::recovery::RecoverySummary;
use crate::report::{ItemReport, ItemRunInfo, corpus};
use crate::run::{Explorer, TargetFactory};
use crate::search::items::explore;
use crate::settings::{CampaignControl, ItemSettings, Settings};

/// A recovery program that a run has generated.
pub struct RecoveryProgram(Planned);

/// A run of the command that has not started.
pub struct PlannedRun {
    args: ExploreArgs,
    /// The settings of the recovery programs.
    settings: Settings,
    /// The two services whose responses to an item program are compared. Each call of `run_items` replaces the target.
    pair: ServicePair,
    /// Generates the item programs.
    plan: ItemSettings,
    control: Arc<CampaignControl>,
}

impl PlannedRun {
    /// The run that these options ask for. They have to name the endpoint `model`, for which other services will stand
    /// in. `is_persistent` sets `--persistent`. It is a separate parameter because the command line allows that option
    /// only for a service that Lookback starts.
    ///
    /// # Errors
    /// An option or the corpus is unusable.
    pub async fn new(mut args: ExploreArgs, seed: u64, is_persistent: bool) -> Result<Self, CommandError> {
        args.persistent = is_persistent;
        let corpus_source = Source::find(args.corpus.as_deref())?;
        // Without the name of a target, no difference counts as known.
        let target_name = None;
        let (known, matchers) = corpus::load(&corpus_source, target_name)?;
        let expectations = ExpectedCauses::default();
        let matchers = matchers.with_gate(args.gate(&expectations));
        let session = ExploreCommand {
            args: &args,
            corpus_source,
            known,
            expectations,
            gate_files: open_gate_files(&args)?,
            table_of_paths: |_| String::new(),
            incidents: IncidentLog::default(),
            baseline_incidents: IncidentLog::default(),
            has_report: AtomicBool::new(false),
            started: tokio::time::Instant::now().into_std(),
        };
        let target = OpenedService::open(None, args.at.clone(), &args, seed, &session.incidents).await?;
        let reference = OpenedService::model(&session.args.at, &target.prefix).await?;
        let (pair, plan) = session.plan_item_programs(&target, &reference, matchers, seed)?;
        let settings = session.recovery_settings(seed, &target)?;
        let control = session.item_control(&settings, &target);
        // The session borrows `args`, which moves into the result.
        drop(session);
        Ok(Self { args, settings, pair, plan, control })
    }

    /// Runs the recovery programs on the model, and returns them. They have to run, because they depend on the probes.
    pub async fn recovery_programs(&self) -> Vec<RecoveryProgram> {
        let mut explorer = Explorer::new(self.pair.reference.clone(), self.settings.clone());
        // With this list present, the explorer records each program that it starts.
        explorer.started_programs = Some(Mutex::default());
        explorer.explore(&mut RecoverySummary::default()).await;
        let started = explorer.started_programs.unwrap_or_default().into_inner();
        let started = started.unwrap_or_else(PoisonError::into_inner);
        started.into_iter().map(RecoveryProgram).collect()
    }

    /// Runs the item programs on the model, and returns them. They have to run, because their number depends on which
    /// request parameters the earlier ones have covered.
    pub async fn item_programs(&self) -> Vec<Program> {
        let result = explore(&self.pair, &self.plan, &self.control).await;
        (0..result.programs).map(|number| self.plan.program(number)).collect()
    }

    /// Runs one recovery program. An interruption of `shared` ends it with what it has found. Its findings are not
    /// confirmed by a second run, so the service has to be deterministic.
    ///
    /// # Errors
    /// The service cannot be reached.
    pub async fn run_recovery(
        &self,
        program: &RecoveryProgram,
        target: TargetFactory,
        shared: Arc<Shared>,
    ) -> Result<Exploration, CommandError> {
        let settings = Settings { shared, ..self.settings.clone() };
        let explorer = Explorer::new(target, settings);
        let summary = explorer.run_unconfirmed(program.0.clone()).await?;
        Ok(self.exploration(CampaignResult::default(), summary))
    }

    /// Runs one recovery program, and examines its findings by second runs, as the command does.
    ///
    /// # Errors
    /// The service cannot be reached.
    pub async fn confirm_recovery(
        &self,
        program: &RecoveryProgram,
        target: TargetFactory,
    ) -> Result<Exploration, CommandError> {
        let settings = Settings { shared: Arc::default(), ..self.settings.clone() };
        let explorer = Explorer::new(target, settings);
        let summary = explorer.run_confirmed(program.0.clone()).await?;
        Ok(self.exploration(CampaignResult::default(), summary))
    }

    /// Runs one item program on `target` and on the reference, and returns the differences as the result of a whole
    /// run.
    pub async fn run_items(&self, program: &Program, target: TargetFactory) -> Exploration {
        let pair = ServicePair { target, ..self.pair.clone() };
        // The program is the first and only one of its run. Its number also goes into the names of its tables.
        let number = 0;
        let mut result = CampaignResult::default();
        result.add(&pair, number, pair.run(program, &number.to_string()).await);
        self.exploration(result, RecoverySummary::default())
    }

    /// The failure reports that the command prints about the failures of a run; `None` unless the run fails.
    pub fn failure_reports(&self, run: &Exploration, corpus: &Corpus) -> Option<String> {
        if run.exit_status() != FAILED {
            return None;
        }
        let saver = None;
        let told = Failures::of(run).tell(&self.args, corpus, saver, &run.items.command);
        Some(told.text(self.args.verbose))
    }

    /// Combines the results of item programs and of recovery programs into that of a whole run. The caller leaves one
    /// of them empty.
    fn exploration(&self, items: CampaignResult, recovery: RecoverySummary) -> Exploration {
        let seed = self.plan.seed;
        let info = ItemRunInfo {
            target: "service",
            against: &self.args.against,
            seed,
            took_s: 0.0,
            command: &self.args.repeat_command(seed),
        };
        Exploration::new(ItemReport::new(info, items), recovery)
    }
}
