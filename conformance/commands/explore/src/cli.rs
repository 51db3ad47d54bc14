//! `lookback explore`: runs random programs on a service and on a reference, and compares the responses.
//! Item programs read and write items; recovery programs back up, restore, export and import tables.
//!
//! [`run`] is the entry point. A *cause* is a class of differences with the same symptom. The *gate* decides which causes fail the run.

pub mod args;
mod aws;
mod baseline;
mod monitor;
mod output;
mod saved;
mod search;
mod services;
mod setup;

use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::time::Instant;

use futures::FutureExt as _;
use lookback_cases::aws::names::now_ms;
use lookback_cases::case::Case;
use lookback_cases::corpus::Source;
use lookback_command::{CommandError, print};
use lookback_gate::causes;
use lookback_gate::causes::Gate;

use crate::judge::expectations::Expectations;
use crate::judge::exploration::Exploration;
use crate::judge::items::known::{KnownCauses, Matchers};
use crate::judge::recovery::Summary;
use crate::report::{corpus, table};
use crate::search::regressions::load_regressions;
use args::ExploreArgs;
use saved::Failures;
use services::Service;

/// A seed that is taken from the time stays below this, so that it is easy to type.
const SEED_LIMIT: u64 = 1_000_000;

/// Renders the table of paths as `check` does.
pub type TableOfPaths = fn(&Summary) -> String;

/// Runs the command, and returns its exit status: 0 no new difference, 1 a new difference, 3 not everything was compared,
/// 130 interrupted.
///
/// # Errors
/// An option, a file or a service is unusable.
pub async fn run(args: &ExploreArgs, table_of_paths: TableOfPaths) -> Result<u8, CommandError> {
    let corpus_source = Source::find(args.corpus.as_deref())?;
    if args.known {
        return print_known(&corpus_source, args.into.as_deref()).map(|()| 0);
    }
    if !args.agree.is_empty() {
        return print_agreements(&corpus_source, &args.agree).map(|()| 0);
    }
    // The known differences of the target, and the compiled patterns that recognise them.
    let (known, matchers) = corpus::load(&corpus_source, args.target.as_deref())?;
    let options = causes::Options {
        command: "explore",
        expectations: args.expectations.as_ref(),
        update_expectations: args.update_expectations,
        junit: args.junit.as_ref(),
    };
    let gate = Gate::open(options, &[&args.json, &args.html])?;
    let expectations = gate
        .file_to_read()?
        .map(Expectations::read)
        .transpose()?
        .unwrap_or_default();
    // Only unexpected differences that are at least as severe as `--tier` fail the run.
    let matchers = matchers.with_gate(args.gate(&expectations));
    let mut session = Session {
        args,
        corpus_source,
        known,
        expectations,
        gate,
        table_of_paths,
        started: tokio::time::Instant::now().into_std(),
    };
    let ended = match &args.report {
        Some(path) => session.classify_again(path, &matchers),
        None => session.explore(matchers).await,
    };
    match ended {
        // The comparison has written its own reports.
        Ok(status) if args.baseline.name().is_some() => Ok(status),
        ended => session.gate.close(ended),
    }
}

/// One invocation of `lookback explore`: its options, and the contents of the files that they name.
struct Session<'a> {
    args: &'a ExploreArgs,
    corpus_source: Source,
    /// The differences that the corpus has already classified for `--target`.
    known: KnownCauses,
    /// The differences that the file of `--expectations` lists as expected.
    expectations: Expectations,
    gate: Gate<'a>,
    table_of_paths: TableOfPaths,
    started: Instant,
}

/// The inputs of a search, apart from the options.
struct Inputs {
    seed: u64,
    /// The cases of `--regressions`.
    saved_cases: Vec<Case>,
    /// Recognise the differences of item programs that do not fail the run.
    matchers: Matchers,
}

impl Session<'_> {
    /// `--report`: reclassifies the report of an earlier run with the current options and known differences.
    fn classify_again(&mut self, path: &Path, matchers: &Matchers) -> Result<u8, CommandError> {
        let mut run = Exploration::read(path)?;
        run.classify(matchers);
        self.report(&mut run, None)?;
        self.conclude(&run, Failures::of(&run), None, None)?;
        Ok(run.exit_status())
    }

    async fn explore(&mut self, matchers: Matchers) -> Result<u8, CommandError> {
        let args = self.args;
        // Rejects contradictory options early.
        args.focus()?;
        lookback_service::setup::require_address(
            args.target.as_deref(),
            args.at.endpoint.is_some() || args.aws.aws || args.start_cmd.is_some(),
        )?;
        let saved_cases = match &args.regressions {
            Some(folder) => load_regressions(folder)?,
            None => Vec::new(),
        };
        let seed = args
            .seed
            .or(self.expectations.seed)
            .unwrap_or_else(|| now_ms() % SEED_LIMIT);
        let explored = Box::pin(self.search(Inputs {
            seed,
            saved_cases,
            matchers,
        }));
        // A panic is a defect of Lookback, and its report needs the seed.
        let ended = AssertUnwindSafe(explored).catch_unwind().await;
        ended.unwrap_or_else(|_| Err(CommandError::internal(Some(seed))))
    }

    async fn search(&mut self, inputs: Inputs) -> Result<u8, CommandError> {
        let args = self.args;
        if args.aws.aws {
            return self.explore_aws(inputs).await;
        }
        if args.baseline.name().is_some() {
            return Box::pin(self.explore_against_baseline(inputs)).await;
        }
        let target = Service::open(
            args.start_cmd.as_deref(),
            args.at.clone(),
            args,
            inputs.seed,
        )
        .await?;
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
    let reports = report_files
        .iter()
        .map(|path| Exploration::read(path).map(|run| run.items))
        .collect::<Result<_, _>>()?;
    print(&corpus::describe_agreements(corpus_source, reports)?);
    Ok(())
}
