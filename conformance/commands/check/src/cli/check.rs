//! `lookback check`: runs the selected cases, prints the report, and returns its exit status.

mod against;
mod case_files;
mod clock;
mod disagreement;
mod evidence;
mod execute;
mod failed;
mod incidents;
mod options;
pub(super) mod output;
mod own_cases;
mod pytest;
mod replay;
mod rerun;
mod select;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use lookback_cases::case::Case;
use lookback_cases::corpus::{Corpus, Source};
use lookback_cases::expectations::Standing;
use lookback_cases::recording::Recorder;
use lookback_cases::resume::{ResumeStore, invocation};
use lookback_cases::run::{CaseResult, Options, Shared, UnsupportedCapabilities};
use lookback_command::{
    CommandError, EXIT_ERROR, INTERRUPTED, Signals, columns, listen, print, print_diagnostic,
};
use lookback_engine::RerunPolicy;
use lookback_gate::baseline::publish_error;
use lookback_reporting::incidents::IncidentLog;
use lookback_service::aws;
use lookback_service::owned::Completion;
use lookback_service::setup::{self, TargetSetup};

use super::args::CheckArgs;
use super::profile;
use super::profile::Profile;
use crate::check::{ExpectationFile, PathQuestion, Selection, Sparing};
use crate::cli::progress::Progress;
use crate::report::paths::TableOfPaths;
use crate::report::{Judged, TargetReport, promises};
use crate::{explain, specification, traces};
use case_files::OwnCaseFile;
use disagreement::SpareRecording;
use output::Output;

/// Runs the command and returns its exit status. `soak` is awaited if the level of `--level` needs one.
///
/// # Errors
/// An option or a file is invalid, or the target is unreachable.
pub async fn run(
    args: &CheckArgs,
    soak: impl Future<Output = Result<u8, CommandError>>,
) -> Result<u8, CommandError> {
    let case_files = case_files::find(&args.case_files)?;
    let corpus_source = Source::find(args.corpus.as_deref())?;
    let (mut corpus, selection) = args.select(&corpus_source, &case_files)?;
    if let Some(id) = &args.explain {
        let named_alike = case_files.iter().filter(|it| it.root.is_none());
        let files = &Vec::from_iter(named_alike.map(|it| it.path.clone()));
        let endpoint = args.at.endpoint.as_deref();
        print(&match specification::of_clause(&corpus, id) {
            Some(clause) => clause,
            None => explain::script_by_name(&mut corpus, id, files, endpoint, args.verbose)?,
        });
        return Ok(0);
    }
    if let Some(path) = &args.replay {
        return replay::run(args, path, &corpus_source, corpus, &selection, &case_files).await;
    }

    let resume_store = args.resume_store(&mut corpus)?;
    let mut check = Check::prepare(
        args,
        &corpus_source,
        &corpus,
        &selection,
        &case_files,
        resume_store,
    )?;
    if args.against.name().is_some() {
        let ended = Box::pin(check.run_against_baseline()).await;
        return ended.inspect_err(|error| publish_error("check", args.junit.as_ref(), error));
    }
    if let Some(status) = check.report_if_complete()? {
        return Ok(status);
    }
    let cost = args.estimate_cost(&corpus, &check.cases);
    aws::confirm_cost(&args.aws, args.budget, &args.at.region, cost).await?;
    let mut signals = (listen()?, listen()?);
    let setup = match check.connect(&mut signals.0).await {
        Ok(Some(setup)) => setup,
        Ok(None) => return Ok(INTERRUPTED),
        Err(error) => return check.end_early(error, check.incidents.incidents()),
    };
    let results = match check.run_cases(&setup, signals).await {
        Ok(results) => results,
        Err(error) => return check.end_early(error, check.incidents.incidents()),
    };
    let status = check.report(&setup, results, soak).await;
    if let Some(server) = setup.embedded_server {
        server.shutdown().await;
    }
    status
}

/// One run of the command, with its options and files validated.
struct Check<'a> {
    args: &'a CheckArgs,
    corpus_source: &'a Source,
    corpus: &'a Corpus,
    selection: &'a Selection,
    /// The selected cases; with `--resume`, those that have no verdict yet.
    cases: Vec<&'a Case>,
    declared_unsupported: UnsupportedCapabilities,
    expectation_file: ExpectationFile,
    resume_store: Option<Arc<ResumeStore>>,
    output: Output,
    /// What goes wrong with the service; beside a baseline, with the change.
    incidents: IncidentLog,
}

/// What running the cases has yielded.
struct Results {
    runs: Vec<CaseResult>,
    /// The number of cases that this invocation has run.
    case_count: usize,
    completion: Completion,
    options: Options,
    recorder: Option<Arc<Recorder>>,
    took_s: f64,
    /// What to do if DynamoDB has failed a case.
    advice: String,
}

impl<'a> Check<'a> {
    /// Validates options and files before the target is contacted, because a run may take long.
    fn prepare(
        args: &'a CheckArgs,
        corpus_source: &'a Source,
        corpus: &'a Corpus,
        selection: &'a Selection,
        case_files: &[OwnCaseFile],
        resume_store: Option<Arc<ResumeStore>>,
    ) -> Result<Self, CommandError> {
        setup::require_address(
            args.target.as_deref(),
            args.is_external() || args.in_process,
        )?;
        let declared_unsupported =
            UnsupportedCapabilities::declare_among(&args.lacks, &corpus.ids())
                .map_err(|why| CommandError(format!("--lacks: {why}")))?;
        let output = args.output(selection, case_files)?;
        let mut expectation_file = args.expectation_file(corpus_source)?;
        if !selection.is_by_name() && args.is_external() {
            expectation_file.set_measured_with(match args.start_cmd {
                Some(_) => clock::START_CMD,
                None => "endpoint",
            });
        }
        let mut cases = selection.apply(&corpus.cases)?;
        if selection.is_of_promises {
            // A short case tells a failure best.
            cases.sort_by_key(|case| case.steps.len());
        }
        let is_excluded = |id: &&String| cases.iter().all(|case| case.id != **id);
        for id in selection.ids.iter().filter(is_excluded) {
            lookback_command::warn(&format!(
                "{id} is not run, because --filter, --level or --tier excludes it"
            ));
        }
        for filter in selection.unused_filters(&cases) {
            lookback_command::warn(&format!("--filter {filter} selects no case"));
        }
        if args.aws.aws || args.resume.is_some() {
            selection.drop_slow_cases(&mut cases, |case| args.has_time_for(case, false))?;
        }
        if let Some(resume_store) = &resume_store {
            cases = invocation::unjudged(resume_store, corpus, &cases);
        }
        Ok(Self {
            args,
            corpus_source,
            corpus,
            selection,
            cases,
            declared_unsupported,
            expectation_file,
            resume_store,
            output,
            incidents: IncidentLog::default(),
        })
    }

    /// Reports a run of `--resume` whose cases all have their verdicts. The service is not contacted: it may no longer exist.
    fn report_if_complete(&mut self) -> Result<Option<u8>, CommandError> {
        let Some(store) = &self.resume_store.clone() else {
            return Ok(None);
        };
        let Some(notice) = invocation::completion_notice(store, &self.cases) else {
            return Ok(None);
        };
        print(&notice);
        let runs = invocation::with_earlier_results(store, Vec::new());
        let update_message = self.update_expectations(&runs, &Options::new());
        let mut report = self.report_of(&runs, None, 0.0);
        promises::add_throttles(&mut report.promises, &store.state().throttles);
        let mut evidence = self
            .args
            .evidence(self.selection, self.corpus, &report, &runs);
        evidence.add_found(store.state().found);
        let outcome = self.output.outcome(&report, evidence);
        self.output.print(&report, &outcome, self.corpus);
        print(update_message.as_deref().unwrap_or_default());
        self.output.write(&report, &outcome, self.corpus)?;
        update_message?;
        print(&outcome.last_lines(columns()));
        Ok(Some(outcome.status))
    }

    /// Connects to the target, or starts it. Returns `None` if a signal comes first.
    async fn connect(
        &mut self,
        signals: &mut Signals,
    ) -> Result<Option<TargetSetup>, CommandError> {
        let expectations = self.expectation_file.expectations().into_iter();
        let known_to_lack = expectations.flat_map(|file| file.lacks.iter().copied());
        let missing_capabilities: Vec<_> = self
            .declared_unsupported
            .needs()
            .chain(known_to_lack)
            .collect();
        let setup = tokio::select! {
            setup = self.args.set_up_target(missing_capabilities, &self.incidents) => setup?,
            () = signals.next() => {
                print_diagnostic("interrupted: nothing was begun");
                return Ok(None);
            }
        };
        if let Some(location) = &mut self.output.location {
            *location = aws::Location::new(&self.args.at.region, &setup.account_description);
        }
        setup.check_shared_clock(&self.args.at).await?;
        Ok(Some(setup))
    }

    /// The cases that this run may leave out, each with those that replace it. Expectations hold a case to its verdict, and
    /// the quick profile has time for every case with little data.
    fn replacements(&self) -> BTreeMap<String, Vec<String>> {
        let may_leave_out = self.args.profile != Profile::Full
            && self.selection.ids.is_empty()
            && !self.selection.is_of_promises
            && self.args.record.is_none();
        let file = self.expectation_file.expectations();
        let is_costly = |id: &String| {
            let mut cases = self.cases.iter();
            self.args.is_smoke() || cases.any(|it| it.id == *id && it.has_bulk_data())
        };
        let mut replacements = self.corpus.replacements();
        replacements.retain(|id, _| {
            may_leave_out
                && is_costly(id)
                && !file
                    .is_some_and(|it| it.ran.contains_key(id) || it.expectations.contains_key(id))
        });
        replacements
    }

    /// How many cases have not run because their replacements found every item right.
    fn replaced_count(&self, runs: &[CaseResult]) -> usize {
        let run = |id: &String| runs.iter().find(|it| it.id == *id);
        let is_right = |id| run(id).is_some_and(CaseResult::has_only_right_items);
        let replacements = self.replacements();
        let replaced = self.cases.iter().filter(|case| {
            let ids = replacements.get(&case.id);
            run(&case.id).is_none() && ids.is_some_and(|it| it.iter().all(is_right))
        });
        replaced.count()
    }

    /// Runs the cases for which the target's clock leaves time, and cleans up.
    async fn run_cases(
        &mut self,
        setup: &TargetSetup,
        signals: (Signals, Signals),
    ) -> Result<Results, CommandError> {
        let (args, mut cases) = (self.args, self.cases.clone());
        let policy = args.policy(self.corpus, &self.expectation_file, Some(setup));
        let mut options = args.run_options(self.resume_store.clone());
        let (target, movable_clock) = (setup.target(), setup.description.movable_clock);
        match &self.resume_store {
            Some(store) => {
                invocation::prepare(store, target.as_ref(), &options, &cases, print_diagnostic)
                    .await?
            }
            None => self.selection.drop_slow_cases(&mut cases, |case| {
                let expectations = self.expectation_file.expectations();
                args.has_time_for(case, movable_clock)
                    && (movable_clock || clock::is_comparable(args, case, expectations))
            })?,
        }
        let account = &setup.account_description;
        let create = |path| {
            Recorder::create(
                path,
                target.as_ref(),
                &cases,
                &options,
                &args.lacks,
                account,
            )
        };
        let recorder = args.record.as_deref().map(create).transpose()?;
        let spare = (args.aws.aws && recorder.is_none()).then(SpareRecording::new);
        // Nobody has asked for this recording, so a run does without it if it must.
        let spare_recorder = spare.as_ref().and_then(|it| create(&it.0).ok());
        let spare = spare.filter(|_| spare_recorder.is_some());
        let mut shared = Shared::with_unsupported(std::mem::take(&mut self.declared_unsupported));
        shared.service_ends_with_run = setup.started.is_some();
        shared.incidents = self.incidents.clone();
        options.policy.skips_real_timers = self.selection.smoke.is_some();

        // Expectations and recordings are about every case, and not only about the table of paths.
        let is_first_look =
            self.selection.smoke.is_some() && !self.output.has_expectations && recorder.is_none();
        options.policy.repeats_unexplained_loss = is_first_look;
        options.shared = Arc::new(shared.with_recorder(recorder.clone().or(spare_recorder)));
        // In a first look, a case that has had a process to itself needs no explanation.
        let has_run_alone = is_first_look && movable_clock && setup.started.is_some();
        let reruns = RerunPolicy {
            expectations: (!has_run_alone).then(|| Arc::new(policy)),
            doubts_clock: true,
            isolates_crashes: true,
            repeats_lost_connections: true,
            // More runs would cost money or days, or be missing from the recording.
            repeats_often: !args.aws.aws && args.resume.is_none() && args.record.is_none(),
        };
        let table = TableOfPaths(self.corpus);
        let question = is_first_look.then_some(&table as &dyn PathQuestion);

        let started = Instant::now();
        let progress = Progress::of(Some("cases"), cases.len(), &options).hinting(reruns.clone());
        let sparing = Sparing {
            question,
            replacements: self.replacements(),
        };
        let watch = execute::Watch {
            progress,
            reruns,
            sparing,
        };
        let (mut runs, completion) =
            execute::run_cases(args, setup, &cases, &options, watch, signals).await?;
        let took_s = started.elapsed().as_secs_f64();
        let advice = match args.aws.aws {
            true => disagreement::advice(&runs, spare, args.record.as_deref()),
            false => String::new(),
        };
        if let Some(store) = &self.resume_store {
            runs = invocation::with_earlier_results(store, runs);
        }
        Ok(Results {
            runs,
            case_count: cases.len(),
            completion,
            options,
            recorder,
            took_s,
            advice,
        })
    }

    /// Adds the checks that go beyond the cases, prints and writes the report, and returns the exit status.
    async fn report(
        &mut self,
        setup: &TargetSetup,
        mut results: Results,
        soak: impl Future<Output = Result<u8, CommandError>>,
    ) -> Result<u8, CommandError> {
        let update_message = match results.completion.is_complete() {
            true => self.update_expectations(&results.runs, &results.options),
            false => Ok(String::new()),
        };
        let varying = results.runs.iter().filter(|it| it.trail.loss_varies);
        let flaky = Vec::from_iter(varying.map(|it| it.id.clone()));
        setup.stop().await;
        own_cases::note_doubts(self.corpus, &mut results.runs).await;
        let report = self.report_of(&results.runs, Some(setup), results.took_s);
        let mut report = report.edited(|it| {
            let cases = it.cases.iter_mut().filter(|it| flaky.contains(&it.id));
            cases.for_each(|it| it.standing = Standing::Expected);
        });
        let throttles_on_aws = setup.aws.as_ref().map_or(0, |it| it.throttles());
        promises::add_throttles(&mut report.promises, &results.options.throttles());
        // Some conformance levels also require a passing soak.
        let mut soak_status = Ok(0);
        if let Some(level) = self.selection.level.filter(|level| level.soak) {
            soak_status = soak.await;
            if matches!(soak_status, Ok(0)) {
                report = report.edited(|it| it.record_passed_soak(level));
            }
        }
        // A full run also checks that the recorded histories in the corpus still get their known verdicts.
        let is_full_run = !self.selection.is_by_name()
            && self.selection.level.is_none()
            && self.selection.smoke.is_none()
            && !self.selection.is_of_promises;
        let history_verdicts = is_full_run
            .then(|| traces::replay(self.corpus_source))
            .transpose();
        let replay_status = history_verdicts.as_ref().map_or(EXIT_ERROR, |it| {
            u8::from(!traces::all_as_before(it.as_deref().unwrap_or_default()))
        });
        let mut evidence = self
            .args
            .evidence(self.selection, self.corpus, &report, &results.runs);
        let refusals = results.options.shared.lacks().partial_refusals();
        let mut found = evidence::partial_refusals(refusals, &report);
        if let Some(store) = &self.resume_store {
            found = store.with_earlier_found(found);
        }
        evidence.add_found(found);
        evidence.add_incidents(self.incidents_of(&report, &results.runs));
        let outcome = self
            .output
            .outcome(&report, evidence)
            .and_soak_status(*soak_status.as_ref().unwrap_or(&EXIT_ERROR))
            .and(
                replay_status,
                "recorded histories do not have their known verdicts",
            );
        let outcome = match results.completion.problem() {
            Some((status, why)) => outcome.and(status, why),
            None => outcome,
        };
        let outcome = match results.recorder.as_ref().and_then(|it| it.problem()) {
            Some(problem) => outcome.and(EXIT_ERROR, &problem),
            None => outcome,
        };
        // The row of the rate limits says what the throttles mean.
        let outcome = match self.output.answers_promises {
            true => outcome,
            false => output::with_throttles(
                outcome,
                results.options.shared.throttles() + throttles_on_aws,
            ),
        };

        self.output.print(&report, &outcome, self.corpus);
        for id in flaky {
            print(&format!(
                "unsteady    {id}: its known loss varies from run to run\n"
            ));
        }
        if !self.output.answers_promises {
            self.print_hints(&report, &results);
        }
        print(&results.advice);
        print(update_message.as_deref().unwrap_or_default());
        self.output.write(&report, &outcome, self.corpus)?;
        update_message?;
        if let Some(store) = &self.resume_store {
            print(&invocation::finish(store)?);
        }
        // These errors come last, so that the results of the cases are reported in any event.
        soak_status?;
        if let Some(history_verdicts) = history_verdicts? {
            // They say nothing about the service, so they are worth a line only if Lookback has changed its mind.
            if self.args.verbose || history_verdicts.iter().any(|it| it.difference.is_some()) {
                print(&traces::text(&history_verdicts));
            }
        }
        // An interrupted run lacks its results for that reason alone.
        let is_complete = results.completion.is_complete() && outcome.status != INTERRUPTED;
        if is_complete {
            print(&outcome.last_lines(columns()));
        }
        if self.selection.smoke.is_some() && is_complete {
            let spared_count = results.case_count.saturating_sub(results.runs.len());
            print(&profile::left_out_by_smoke(
                self.selection,
                self.corpus,
                spared_count,
                self.replaced_count(&results.runs),
            ));
        }
        match self
            .args
            .pytest
            .as_deref()
            .filter(|_| results.completion.is_complete())
        {
            Some(folder) => {
                let written = self.write_tests(folder, setup, &report, outcome.status);
                let status = Box::pin(written).await?;
                self.add_late_crashes(setup, &report, outcome, status).await
            }
            None => Ok(outcome.status),
        }
    }

    fn print_hints(&self, report: &Judged, results: &Results) {
        if !report.target.movable_clock && self.resume_store.is_none() {
            print(&clock::unseen(self.args, &self.cases, &results.runs));
        }
        if report.exit_status() != 0 {
            print(&pytest::hint(self.args, report).unwrap_or_default());
            // Suggests `--lacks` for capabilities that the target rejected in two cases or more, or in the only case.
            let lacks = results.options.shared.lacks();
            for suggestion in lacks.suggestions(results.case_count.min(2)).values() {
                print(&format!("hint: {suggestion}\n"));
            }
        }
        self.expectation_file
            .warn_of_gaps(&self.corpus.ids(), &results.runs);
    }

    fn update_expectations(
        &mut self,
        runs: &[CaseResult],
        options: &Options,
    ) -> Result<String, CommandError> {
        let (versions, cases) = (&self.args.target_version, &self.corpus.cases);
        self.expectation_file
            .record(versions, runs, cases, &self.corpus.ids(), &options.prefix)
    }

    /// `setup` is absent if the target was not contacted.
    fn report_of(&self, runs: &[CaseResult], setup: Option<&TargetSetup>, took_s: f64) -> Judged {
        let (args, description) = (self.args, setup.map(|it| &it.description));
        let target = TargetReport {
            name: description.map_or_else(|| args.resumed_target_name(), |it| it.name.clone()),
            url: description.map_or(&args.at.endpoint, |it| &it.url).clone(),
            versions: Vec::new(),
            movable_clock: description.is_some_and(|it| it.movable_clock),
        };
        let info = args.run_info(self.selection, &self.expectation_file, target, took_s);
        let policy = args.policy(self.corpus, &self.expectation_file, setup);
        self.output.report(self.corpus, runs, &policy, info)
    }
}
