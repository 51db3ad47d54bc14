//! Converts the options of `lookback check` into the runner's types.

use std::sync::Arc;

use lookback_account::cost::Estimate;
use lookback_case_format::case::Case;
use lookback_case_format::case::rates::sends_load;
use lookback_case_format::corpus::{Corpus, Source};
use lookback_client::Need;
use lookback_command::{CommandError, counted};
use lookback_findings::finding::RecoveryPath;
use lookback_reference::{Settings, Throttling};
use lookback_reference_server::ChoiceMode;
use lookback_reporting::incidents::IncidentLog;
use lookback_reporting::losses::LossRecord;
use lookback_runner::aws::plan::estimate_batches;
use lookback_runner::run::{Options, Shared, UnsupportedCapabilities};
use lookback_setup::setup::{Named, TargetSetup, model_settings};
use lookback_stored_files::expectations::Criteria;
use lookback_stored_files::expectations::standing::Rules;
use lookback_stored_files::resume::{ResumeStore, TargetIdentity};

use crate::check::{ExpectationFile, Selection};
use crate::cli::args::CheckArgs;
use crate::cli::profile::Profile;
use crate::report::{RunInfo, TargetReport};

/// The default number of concurrent cases on a real clock.
const JOBS: usize = 8;
/// The default limit on the instances of a started service with a movable clock.
const INSTANCES: usize = 16;

impl CheckArgs {
    /// Whether the target is a service outside this process.
    pub(super) fn is_external(&self) -> bool {
        self.at.endpoint.is_some() || self.aws.aws || self.start_cmd.is_some()
    }

    pub(super) fn has_expectations(&self) -> bool {
        self.expectations.is_some() || self.target.is_some()
    }

    /// Whether the promises decide the exit status. With a baseline every check counts instead, and with `--level` the
    /// level's cases do.
    pub(super) fn answers_promises(&self, selection: &Selection) -> bool {
        selection.is_of_promises && self.against.name().is_none() && self.level.is_none()
    }

    /// Whether the run tests every promise, with cases and generated programs. A comparison with a baseline does too,
    /// unless cases are left out or the clock is real, where each program would take minutes.
    pub(super) fn tries_promises(&self, selection: &Selection, has_movable_clock: bool) -> bool {
        let is_whole_gate = self.against.name().is_some()
            && self.selecting_option().is_none()
            && self.corpus.is_none()
            && !self.is_smoke();
        selection.is_of_promises || (is_whole_gate && has_movable_clock)
    }

    /// The path whose rules the report lists in place of cases.
    pub(super) fn path_of_rules(&self, selection: &Selection) -> Option<RecoveryPath> {
        let is_gate = self.has_expectations() || self.against.name().is_some();
        let is_about_cases = is_gate || self.level.is_some() || selection.is_by_name();
        self.path.filter(|_| !is_about_cases && self.profile == Profile::Gate)
    }

    pub(super) fn job_count(&self, has_movable_clock: bool) -> usize {
        let default = if has_movable_clock { INSTANCES } else { JOBS };
        self.jobs.map_or(default, usize::from)
    }

    pub(super) fn expectation_file(&self, corpus_source: &Source) -> Result<ExpectationFile, CommandError> {
        ExpectationFile::open(
            corpus_source,
            self.expectations.as_deref(),
            self.target.as_deref(),
            self.update_expectations,
        )
    }

    /// Locks and reads the state file that `--resume` names, and takes its cases into the corpus.
    pub(super) fn resume_store(&self, corpus: &mut Corpus) -> Result<Option<Arc<ResumeStore>>, CommandError> {
        let Some(path) = &self.resume else {
            return Ok(None);
        };
        if !self.is_external() {
            return Err(CommandError(
                "--resume needs --endpoint or --aws: the run's own reference server ends with it".to_owned(),
            ));
        }
        let url = self.at.endpoint.as_deref().unwrap_or_default();
        let identity = TargetIdentity {
            target: self.resumed_target_name(),
            endpoint: TargetIdentity::endpoint_of(url),
            region: self.at.region.clone(),
            access_key: if self.aws.aws { String::new() } else { self.at.access_key.clone() },
        };
        let store = ResumeStore::open(path, &identity)?;
        for note in store.restore_cases(corpus)? {
            lookback_command::print_diagnostic(&note);
        }
        Ok(Some(Arc::new(store)))
    }

    /// The name that identifies the target in the state file of `--resume`.
    pub(super) fn resumed_target_name(&self) -> String {
        let default = if self.aws.aws { "aws" } else { "endpoint" };
        self.target.as_deref().unwrap_or(default).to_owned()
    }

    /// Describes the run and estimates its cost on AWS.
    pub(super) async fn estimate_cost(
        &self,
        corpus: &Corpus,
        selection: &Selection,
        selected: &[&Case],
    ) -> Result<(String, Estimate), CommandError> {
        let unsupported = UnsupportedCapabilities::declare_among(&self.lacks, &corpus.ids()).map_err(CommandError)?;
        let can_run = |case: &&Case| {
            !case.needs.contains(&Need::MovableClock) && (self.resume.is_some() || case.waits_s() <= self.wait_s_max())
        };
        let cases = Vec::from_iter(selected.iter().copied().filter(can_run));
        let mut name = counted(cases.len(), "case");
        let mut generated = <[Vec<Case>; 2]>::default();
        if super::generated::are_generated(selection, corpus) {
            generated = self.search_on_clock(true).batches_on_aws();
            let count: usize = generated.iter().map(Vec::len).sum();
            name += &format!(" and {}", counted(count, "generated program"));
        }
        let [patterns, histories] = &generated;
        let (loads, mut others): (Vec<&Case>, Vec<_>) = cases.iter().partition(|it| sends_load(it));
        others.extend(histories);
        let alone = loads.into_iter().chain(patterns).map(|it| vec![it]);
        let batches = Vec::from_iter(alone.chain([others]));
        let estimate = estimate_batches(&batches, self.job_count(false), unsupported).await;
        Ok((name, estimate.map_err(|error| CommandError(error.to_string()))?))
    }

    /// Connects to the service that the options name, or starts the reference model if they name none.
    pub(super) async fn set_up_target(
        &self,
        missing_capabilities: impl IntoIterator<Item = Need>,
        incidents: &IncidentLog,
    ) -> Result<TargetSetup, CommandError> {
        lookback_command::accept_options();
        let mut setup = TargetSetup::open(Named {
            aws: &self.aws,
            start_cmd: self.start_cmd.as_deref(),
            at: &self.at,
            name: self.target.as_deref().unwrap_or("endpoint"),
            lacks: missing_capabilities.into_iter().collect(),
            model: self.model_settings(),
            in_process: self.in_process,
            incidents,
        })
        .await?;
        if let Some((launcher, first)) = setup.started.as_mut().filter(|_| self.persistent) {
            launcher.allow_restarts(first, self.clean_stops);
            first.crash_and_restart().await?;
            launcher.expect_persistence(first);
        }
        Ok(setup)
    }

    pub(super) fn model_settings(&self) -> Settings {
        let mut settings = model_settings(self.choices.unwrap_or(ChoiceMode::Exact), self.seed.unwrap_or(0));
        // Without rate limits, the model would keep the promise about them trivially.
        if self.profile == Profile::Promises {
            settings.throttling = Throttling::Documented;
        }
        settings
    }

    /// How verdicts are compared with the expected ones. `setup` is absent if the target was not contacted.
    pub(super) fn criteria(&self, corpus: &Corpus, file: &ExpectationFile, setup: Option<&TargetSetup>) -> Criteria {
        let has_expected_verdicts = file.expectations().is_some() || setup.is_some_and(|it| it.is_reference);
        let rules = Rules {
            // Whether an unexpectedly unsupported case fails the run. The in-process model is exempt: it has no HTTP,
            // so some cases are always unsupported there.
            wants_everything: has_expected_verdicts && setup.is_none_or(|it| it.description.http),
            expectations: file.expectations().cloned(),
            strict: self.strict,
        };
        Criteria::new(corpus, &rules, self.tier())
    }

    pub(super) fn run_options(&self, store: Option<Arc<ResumeStore>>) -> Options {
        let wait_s_max = self.wait_s_max();
        Options {
            wait_s_max,
            poll_s_max: self.poll_s_max(),
            ..store.map_or_else(Options::new, |store| Options::resumable(store, wait_s_max))
        }
    }

    /// The options of a run that is neither resumed nor recorded, and shares no state with another: that of one of two
    /// builds, or that of the shrinker.
    pub(super) fn separate_options(
        &self,
        corpus: &Corpus,
        setup: &TargetSetup,
        losses: &LossRecord,
    ) -> Result<Options, CommandError> {
        let lacks = UnsupportedCapabilities::declare_among(&self.lacks, &corpus.ids());
        let mut shared = Shared::with_unsupported(lacks.map_err(CommandError)?);
        shared.service_ends_with_run = setup.started.is_some();
        shared.incidents = setup.incidents.clone();
        shared.losses = losses.clone();
        Ok(Options {
            shared: Arc::new(shared),
            policy: lookback_runner::run::Policy {
                makes_every_check: self.against.name().is_some(),
                skips_real_timers: self.is_smoke() || self.profile == Profile::Promises,
                ..Default::default()
            },
            ..self.run_options(None)
        })
    }

    /// The header of the report.
    pub(super) fn run_info(
        &self,
        selection: &Selection,
        file: &ExpectationFile,
        mut target: TargetReport,
        took_s: f64,
    ) -> RunInfo {
        // The results of the embedded model are never reported under the name or the version of another service.
        if self.is_external() {
            let expectations = file.expectations();
            let recorded_name = expectations
                .map(|it| it.target.clone())
                // The name in the file defaults to that of the file, which is usually `lookback.json`.
                .filter(|it| !it.is_empty() && it != "lookback");
            target.name = self.target.clone().or(recorded_name).unwrap_or(target.name);
            let given = self.target_version.iter().chain(&self.names.change_name);
            target.versions = given.cloned().collect();
            if let Some(file) = expectations.filter(|_| target.versions.is_empty()) {
                target.versions.clone_from(&file.versions);
            }
        }
        let profile = match selection.is_by_name() || self.path.is_some() {
            true => "selection",
            false => self.profile_name(),
        };
        RunInfo { target, profile: profile.to_owned(), took_s, repeat: super::rerun::command(self) }
    }
}
