//! The options and drivers of `check`, and of the commands that read its cases and reports.

pub mod args;
pub mod cases;
pub mod check;
pub mod clauses;
pub mod compare;
pub mod profile;
mod progress;
pub mod table;
pub mod triage;

pub use args::{CasesArgs, CheckArgs, ClausesArgs, TableArgs};
use lookback_case_format::corpus::{Corpus, Source};
use lookback_command::CommandError;
pub use profile::Profile;

fn load_corpus(folder: Option<&std::path::Path>) -> Result<(Source, Corpus), CommandError> {
    let source = Source::find(folder)?;
    let corpus = Corpus::load(&source)?;
    Ok((source, corpus))
}
