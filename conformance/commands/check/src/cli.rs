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
use lookback_cases::corpus::{Corpus, Source};
use lookback_command::CommandError;
pub use profile::Profile;

/// Finds and loads the corpus.
fn load_corpus(folder: Option<&std::path::Path>) -> Result<(Source, Corpus), CommandError> {
    let source = find_corpus(folder)?;
    let corpus = Corpus::load(&source)?;
    Ok((source, corpus))
}

fn find_corpus(folder: Option<&std::path::Path>) -> Result<Source, CommandError> {
    let corpus_source = Source::find(folder)?;
    // In Lookback's own checkout, that goes without saying.
    if let (None, Source::Folder(found)) = (folder, &corpus_source)
        && !found.with_file_name("conformance").is_dir()
    {
        lookback_command::print_diagnostic(&format!(
            "note: the cases are those in {}, not the built-in ones",
            found.display()
        ));
    }
    Ok(corpus_source)
}
