//! The command `lookback explore`, which runs random programs on a service and compares the responses with those of a
//! reference. *Item programs* read and write items; *recovery programs* back up, restore, export and import tables.
//!
//! [`run`] reads the files that the options name into a `Session`. The submodules add the methods that do the work:
//! `search` for one service, `baseline` for two builds of it, `against` for two services, and `aws` for DynamoDB
//! itself.

mod against;
pub mod args;
mod aws;
mod baseline;
mod incidents;
mod monitor;
#[cfg(feature = "test-support")]
pub mod one_by_one;
mod output;
mod page;
mod saved;
mod search;
mod services;
mod setup;

use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use futures::FutureExt as _;
use lookback_account::names::now_ms;
use lookback_case_format::case::Case;
use lookback_case_format::corpus::Source;
use lookback_command::{CommandError, columns, print};
use lookback_differential_items::known::{KnownCauses, Matchers};
use lookback_gate::causes::{self, Gate};
use lookback_reporting::incidents::IncidentLog;

use crate::judge::expectations::ExpectedCauses;
use crate::judge::exploration::Exploration;
use crate::judge::recovery::RecoverySummary;
use crate::report::{corpus, table};
use crate::search::regressions::load_regressions;
use args::ExploreArgs;
use saved::Failures;
use services::OpenedService;

/// A seed that is taken from the time stays below this, so that it is easy to type.
const SEED_LIMIT: u64 = 1_000_000;

const EXIT_SUCCESS: u8 = 0;

/// Renders the table that counts the right and wrong results of each kind of backup, restore and export. The caller
/// supplies it, because the table belongs to the command `check`.
pub type RenderPaths = fn(&RecoverySummary) -> String;

/// Runs the command, and returns its exit status: 0 no new difference, 1 a new difference, 3 not everything was
/// compared, 130 interrupted.
///
/// # Errors
/// An option, a file or a service is unusable.
pub async fn run(args: &ExploreArgs, table_of_paths: RenderPaths) -> Result<u8, CommandError> {
    let corpus_source = Source::find(args.corpus.as_deref())?;
    if args.known {
        print_known(&corpus_source, args.into.as_deref())?;
        return Ok(EXIT_SUCCESS);
    }
    if !args.agree.is_empty() {
        print_agreements(&corpus_source, &args.agree)?;
        return Ok(EXIT_SUCCESS);
    }
    // The known differences of the target, and the compiled patterns that recognise them.
    let (known, matchers) = corpus::load(&corpus_source, args.target.as_deref())?;
    let gate_files = open_gate_files(args)?;
    let expectations = match gate_files.file_to_read()? {
        Some(path) => ExpectedCauses::read(path)?,
        None => ExpectedCauses::default(),
    };
    // Only unexpected differences that are at least as severe as `--tier` fail the run.
    let matchers = matchers.with_gate(args.gate(&expectations));
    let mut session = ExploreCommand {
        args,
        corpus_source,
        known,
        expectations,
        gate_files,
        table_of_paths,
        incidents: IncidentLog::default(),
        baseline_incidents: IncidentLog::default(),
        has_report: AtomicBool::new(false),
        started: tokio::time::Instant::now().into_std(),
    };
    let ended = match &args.report {
        Some(path) => session.classify_again(path, &matchers),
        None => session.explore(matchers).await,
    };
    // Closing the files writes the JUnit report. A comparison with a baseline has already written its own, unless it
    // ended early.
    if args.has_baseline() && ended.is_ok() && !session.gate_files.is_incomplete() {
        return ended;
    }
    session.gate_files.close(ended)
}

/// Checks the files that the run will read and write, so that a wrong path is reported before the work starts.
fn open_gate_files(args: &ExploreArgs) -> Result<Gate<'_>, CommandError> {
    let options = causes::GateOptions {
        command: "explore",
        expectations: args.expectations.as_ref(),
        update_expectations: args.update_expectations,
        junit: args.junit.as_ref(),
    };
    Gate::open(options)
}

/// One invocation of `lookback explore`: its options, and the contents of the files that they name.
struct ExploreCommand<'a> {
    args: &'a ExploreArgs,
    corpus_source: Source,
    /// The differences that the corpus has already classified for `--target`.
    known: KnownCauses,
    /// The differences that the file of `--expectations` lists as expected.
    expectations: ExpectedCauses,
    /// Collects the results for the JUnit report and for `--update-expectations`, and writes those files when it is
    /// closed.
    gate_files: Gate<'a>,
    table_of_paths: RenderPaths,
    /// The crashes of the service, and its work that never ends. If two builds are compared, this is the log of the
    /// changed build.
    incidents: IncidentLog,
    /// The same for the baseline build, or for the service of `--against`. It stays empty if there is none.
    baseline_incidents: IncidentLog,
    /// Set once the results have been reported. After that, an error must not replace them with the report of an early
    /// end.
    has_report: AtomicBool,
    started: Instant,
}

/// The inputs of a search, apart from the options.
struct Inputs {
    seed: u64,
    /// The cases of `--regressions`.
    saved_cases: Vec<Case>,
    /// The patterns that recognise known and expected differences of item programs, which do not fail the run.
    matchers: Matchers,
}

impl ExploreCommand<'_> {
    /// `--report`: reclassifies the report of an earlier run with the current options and known differences.
    fn classify_again(&mut self, path: &Path, matchers: &Matchers) -> Result<u8, CommandError> {
        let mut run = Exploration::read(path)?;
        lookback_command::accept_options();
        if let Some(comparison) = &run.against_service {
            print(&comparison.opening(columns(), self.args.verbose));
            self.conclude_comparison(&run)?;
            return Ok(run.exit_status());
        }
        run.classify(matchers);
        // Nothing runs, so nothing is saved, and no AWS account is in use.
        let saver = None;
        let location = None;
        self.report(&mut run, location)?;
        self.conclude(&run, Failures::of(&run), saver, location)?;
        Ok(run.exit_status())
    }

    /// Chooses the seed, loads the saved cases, and searches.
    async fn explore(&mut self, matchers: Matchers) -> Result<u8, CommandError> {
        let args = self.args;
        // Only the error matters here: contradictory options are rejected before any service starts.
        args.focus()?;
        let has_address = args.at.endpoint.is_some() || args.aws.aws || args.start_cmd.is_some();
        lookback_setup::setup::require_address(args.target.as_deref(), has_address)?;
        let saved_cases = match &args.regressions {
            Some(folder) => load_regressions(folder)?,
            None => Vec::new(),
        };
        let seed = args.seed.or(self.expectations.seed).unwrap_or_else(|| now_ms() % SEED_LIMIT);
        let search = Box::pin(self.search(Inputs { seed, saved_cases, matchers }));
        // A panic is a defect of Lookback, and its report needs the seed.
        let ended = AssertUnwindSafe(search).catch_unwind().await;
        match ended {
            Ok(Err(error)) if !self.has_report.load(Ordering::Relaxed) => Box::pin(self.end_early(error, seed)).await,
            Ok(ended) => ended,
            Err(_panic) => Err(CommandError::internal(Some(seed))),
        }
    }

    /// Runs the kind of search that the options ask for.
    async fn search(&mut self, inputs: Inputs) -> Result<u8, CommandError> {
        let args = self.args;
        if args.aws.aws {
            return self.explore_aws(inputs).await;
        }
        if args.has_baseline() {
            return Box::pin(self.explore_against_baseline(inputs)).await;
        }
        if args.has_other_service() {
            return Box::pin(self.explore_against_service(inputs)).await;
        }
        let target =
            OpenedService::open(args.start_cmd.as_deref(), args.at.clone(), args, inputs.seed, &self.incidents).await?;
        self.explore_and_clean_up(target, inputs).await
    }
}

/// `--known`: prints the known differences of all targets as Markdown, or writes them into the file `into`.
fn print_known(corpus_source: &Source, into: Option<&Path>) -> Result<(), CommandError> {
    let section = table::markdown(&KnownCauses::all(corpus_source)?);
    match into {
        Some(path) => corpus::write_section(path, &section)?,
        None => print(&section),
    }
    Ok(())
}

/// `--agree`: prints the responses on which several targets agree with each other but not with the model.
fn print_agreements(corpus_source: &Source, report_files: &[PathBuf]) -> Result<(), CommandError> {
    let mut reports = Vec::new();
    for path in report_files {
        reports.push(Exploration::read(path)?.items);
    }
    print(&corpus::describe_agreements(corpus_source, reports)?);
    Ok(())
}
