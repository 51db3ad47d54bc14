//! `lookback compare`: the changes between two reports of one target.

use std::path::PathBuf;

use clap::Args;
use lookback_command::{CommandError, print};

use super::load_corpus;
use crate::report::file::ReportFile;
use crate::report::{changes, page};

pub const EXAMPLES: &str = "\
Examples:
  lookback check --endpoint http://127.0.0.1:8000 --json before.json
  lookback check --endpoint http://127.0.0.1:8000 --json now.json
  lookback compare before.json now.json
  lookback compare before.json now.json --html now.html

Exit status: 0 no common case got worse, 1 at least one did, 2 a report cannot be used, 3 nothing was \
compared, or a case that passed is not judged now.";

/// The options of `lookback compare`.
#[derive(Clone, Debug, Args)]
pub struct CompareArgs {
    /// The earlier report, as `lookback check --json` wrote it
    #[arg(value_name = "OLD")]
    pub before: PathBuf,
    /// The later one
    #[arg(value_name = "NEW")]
    pub now: PathBuf,
    /// Write the later report as one page of HTML, which begins with the changes
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// With --html: the folder with the cases that were run [default: as built in, or corpus/ in Lookback's own
    /// checkout]
    #[arg(long, value_name = "DIR", requires = "html")]
    pub corpus: Option<PathBuf>,
}

/// Prints the changes and returns the exit status.
///
/// # Errors
/// A report cannot be read or, with `--html`, the corpus cannot be loaded or the page cannot be written.
pub fn run(args: &CompareArgs) -> Result<u8, CommandError> {
    lookback_command::accept_options();
    let newer = ReportFile::read(&args.now)?.report;
    let older = ReportFile::read_judged_baseline(&args.before, newer.tier())?;
    let outcome = changes::outcome_between(&older, &newer);
    print(&format!("{}result: {}\n", changes::render(&older, &newer), outcome.text));
    if let Some(path) = &args.html {
        let (_, corpus) = load_corpus(args.corpus.as_deref())?;
        let gate = page::PageGate::None;
        let html = page::render(&newer, &corpus, Some(&older), &outcome, gate);
        lookback_gate::files::write_report(path, &html)?;
    }
    Ok(outcome.status)
}
