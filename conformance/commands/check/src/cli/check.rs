//! `lookback check`: runs the selected cases, prints the report, and returns its exit status.

mod against;
mod candidates;
mod case_files;
mod clock;
mod conclusion;
mod disagreement;
mod evidence;
mod execute;
mod failed;
mod generated;
mod incidents;
mod options;
mod output;
mod own_cases;
mod pytest;
mod reasons;
mod replay;
mod rerun;
mod results;
mod schedule;
mod select;

use std::sync::Arc;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::{Corpus, Source};
use lookback_case_format::program::GENERATED;
use lookback_command::{CommandError, INTERRUPTED, Signals, columns, listen, print, print_diagnostic};
use lookback_gate::baseline::publish_error;
use lookback_reporting::incidents::IncidentLog;
use lookback_reporting::losses::LossRecord;
use lookback_runner::invocation;
use lookback_runner::run::{CaseResult, Options, UnsupportedCapabilities};
use lookback_setup::aws;
use lookback_setup::setup::{self, TargetSetup};
use lookback_stored_files::resume::ResumeStore;

use super::args::CheckArgs;
use crate::check::{ExpectationFile, Selection};
use crate::report::{Report, TargetReport, promises};
use crate::{explain, specification};
use case_files::OwnCaseFile;
use output::RequestedReports;

/// Runs the command and returns its exit status. `soak` is awaited if the level of `--level` needs one.
///
/// # Errors
/// An option or a file is invalid, or the target is unreachable.
pub async fn run(args: &CheckArgs, soak: impl Future<Output = Result<u8, CommandError>>) -> Result<u8, CommandError> {
    args.check_seed()?;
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
    let mut check = CheckCommand::prepare(args, &corpus_source, &corpus, &selection, &case_files, resume_store)?;
    if args.against.name().is_some() {
        let ended = Box::pin(check.run_against_baseline()).await;
        return ended.inspect_err(|error| publish_error("check", args.junit.as_ref(), error));
    }
    if let Some(status) = check.report_if_complete()? {
        return Ok(status);
    }
    let cost = args.estimate_cost(&corpus, &selection, &check.cases);
    let is_resumable = args.resume.is_some();
    aws::confirm_cost(&args.aws, args.budget, &args.at.region, is_resumable, cost).await?;
    let mut signals = (listen()?, listen()?);
    let setup = match check.connect(&mut signals.0).await {
        Ok(Some(setup)) => setup,
        Ok(None) => return Ok(INTERRUPTED),
        Err(error) => return check.end_early(error, check.incidents.incidents()),
    };
    let mut results = match check.run_cases(&setup, signals).await {
        Ok(results) => results,
        Err(error) => return check.end_early(error, check.incidents.incidents()),
    };
    let corpus = generated::added_to(&corpus, std::mem::take(&mut results.generated));
    let mut check = CheckCommand { corpus: &corpus, ..check };
    let status = check.report(&setup, results, soak).await;
    if let Some(server) = setup.embedded_server {
        server.shutdown().await;
    }
    status
}

/// One run of the command, with its options and files validated.
struct CheckCommand<'a> {
    args: &'a CheckArgs,
    corpus_source: &'a Source,
    corpus: &'a Corpus,
    selection: &'a Selection,
    /// The selected cases; with `--resume`, those that have no verdict yet.
    cases: Vec<&'a Case>,
    declared_unsupported: UnsupportedCapabilities,
    expectation_file: ExpectationFile,
    resume_store: Option<Arc<ResumeStore>>,
    output: RequestedReports<'a>,
    /// The crashes and other incidents of the service. In a comparison with a baseline: those of the changed build.
    incidents: IncidentLog,
    /// The items, backups and tables that the same service has lost.
    losses: LossRecord,
}

impl<'a> CheckCommand<'a> {
    /// Validates options and files before the target is contacted, because a run may take long.
    fn prepare(
        args: &'a CheckArgs,
        corpus_source: &'a Source,
        corpus: &'a Corpus,
        selection: &'a Selection,
        case_files: &'a [OwnCaseFile],
        resume_store: Option<Arc<ResumeStore>>,
    ) -> Result<Self, CommandError> {
        setup::require_address(args.target.as_deref(), args.is_external() || args.in_process)?;
        let declared_unsupported = UnsupportedCapabilities::declare_among(&args.lacks, &corpus.ids())
            .map_err(|why| CommandError(format!("--lacks: {why}")))?;
        let output = RequestedReports::new(args, selection, case_files)?;
        let mut expectation_file = args.expectation_file(corpus_source)?;
        if !selection.is_by_name() && selection.path.is_none() && args.is_external() {
            expectation_file.set_measured_with(match args.start_cmd {
                Some(_) => clock::START_CMD,
                None => "endpoint",
            });
        }
        if selection.is_of_promises && selection.filters.is_empty() {
            expectation_file.replace_generated();
        }
        let mut cases = selection.apply(&corpus.cases)?;
        if selection.is_of_promises {
            // Short cases first, because their failures are the easiest to read.
            cases.sort_by_key(|case| case.steps.len());
        }
        let is_excluded = |id: &&String| cases.iter().all(|case| case.id != **id);
        for id in selection.ids.iter().filter(is_excluded) {
            lookback_command::warn(&format!("{id} is not run, because --filter, --level or --tier excludes it"));
        }
        for filter in selection.unused_filters(&Vec::from_iter(cases.iter().map(|it| it.id.as_str()))) {
            lookback_command::warn(&format!("--filter {filter} selects no case"));
        }
        if args.aws.aws || args.resume.is_some() {
            selection.drop_slow_cases(&mut cases, |case| args.has_time_for(case, false))?;
        }
        if let Some(resume_store) = &resume_store {
            cases = invocation::unjudged(resume_store, corpus, &cases);
        }
        if generated::are_generated(selection, corpus) {
            // The probes that an earlier invocation has not finished are generated again.
            cases.retain(|case| !case.id.starts_with(GENERATED));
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
            losses: LossRecord::default(),
        })
    }

    /// Reports a run of `--resume` whose cases all have their verdicts. The service is not contacted: it may no longer
    /// exist.
    fn report_if_complete(&mut self) -> Result<Option<u8>, CommandError> {
        let Some(store) = &self.resume_store.clone() else {
            return Ok(None);
        };
        let Some(notice) = invocation::completion_notice(store, &self.cases) else {
            return Ok(None);
        };
        lookback_command::accept_options();
        print(&notice);
        let runs = invocation::with_earlier_results(store, Vec::new());
        let mut update_message = self.update_expectations(&runs, &Options::new());
        let mut report = self.report_of(&runs, None, 0.0);
        promises::add_throttles(&mut report.promises, &store.state().throttles);
        update_message = self.expectation_file.record_rows(&report).and(update_message);
        self.expectation_file.compare_rows(&mut report, self.corpus);
        let mut evidence = self.args.evidence(self.selection, self.corpus, &report, &runs);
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
    async fn connect(&mut self, signals: &mut Signals) -> Result<Option<TargetSetup>, CommandError> {
        let expectations = self.expectation_file.expectations().into_iter();
        let known_to_lack = expectations.flat_map(|file| file.lacks.iter().copied());
        let missing_capabilities: Vec<_> = self.declared_unsupported.needs().chain(known_to_lack).collect();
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

    fn update_expectations(&mut self, runs: &[CaseResult], options: &Options) -> Result<String, CommandError> {
        let (versions, cases) = (&self.args.target_version, &self.corpus.cases);
        self.expectation_file.record(versions, runs, cases, &self.corpus.ids(), &options.prefix)
    }

    /// `setup` is absent if the target was not contacted.
    fn report_of(&self, runs: &[CaseResult], setup: Option<&TargetSetup>, took_s: f64) -> Report {
        self.report_in(self.corpus, runs, &self.losses, setup, took_s)
    }

    /// Like [`Self::report_of`], for one of two builds, or for a `corpus` that includes generated programs.
    fn report_in(
        &self,
        corpus: &Corpus,
        runs: &[CaseResult],
        losses: &LossRecord,
        setup: Option<&TargetSetup>,
        took_s: f64,
    ) -> Report {
        let (args, description) = (self.args, setup.map(|it| &it.description));
        let target = TargetReport {
            name: description.map_or_else(|| args.resumed_target_name(), |it| it.name.clone()),
            url: description.map_or(&args.at.endpoint, |it| &it.url).clone(),
            versions: Vec::new(),
            movable_clock: description.is_some_and(|it| it.movable_clock),
        };
        let info = args.run_info(self.selection, &self.expectation_file, target, took_s);
        let criteria = args.criteria(corpus, &self.expectation_file, setup);
        self.output.report(corpus, runs, losses, &criteria, info)
    }
}
