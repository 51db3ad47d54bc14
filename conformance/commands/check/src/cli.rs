//! The options and drivers of `check`, and of the commands that read its cases and reports.

#[doc(hidden)]
pub mod args;
#[doc(hidden)]
pub mod cases;
#[doc(hidden)]
pub mod check;
#[doc(hidden)]
pub mod clauses;
#[doc(hidden)]
pub mod compare;
#[doc(hidden)]
pub mod profile;
mod progress;
#[doc(hidden)]
pub mod table;
#[doc(hidden)]
pub mod triage;

use lookback_command::CommandError;

use crate::corpus::{Corpus, Source};
pub use args::{CasesArgs, CheckArgs, ClausesArgs, TableArgs};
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
