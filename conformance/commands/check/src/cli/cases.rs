//! `lookback cases`: lists the cases, or prints what one recovery path has to do.

use std::path::Path;

use clap::builder::PossibleValue;
use lookback_cases::corpus::Corpus;
use lookback_cases::finding::RecoveryPath;
use lookback_command::{CommandError, print};

use super::args::CasesArgs;
use super::load_corpus;
use crate::check::Selection;
use crate::specification;

pub const EXAMPLES: &str = "Examples:
  lookback cases --path point-in-time
  lookback cases --filter 'import/*'";

/// The name of a path, and that of its feature in `--lacks`.
fn names(path: RecoveryPath) -> PossibleValue {
    PossibleValue::new(path.name()).alias(path.subject().feature)
}

pub(super) fn path_names() -> [PossibleValue; RecoveryPath::ALL.len()] {
    RecoveryPath::ALL.map(names)
}

fn print_path(name: &str, corpus_folder: Option<&Path>) -> Result<(), CommandError> {
    let (source, corpus) = load_corpus(corpus_folder)?;
    for path in RecoveryPath::ALL {
        if names(path).matches(name, false) {
            print(&specification::of_path(&source, &corpus, path)?);
        }
    }
    Ok(())
}

/// Prints each test case's id, the id of the clause that it checks, and its title.
///
/// # Errors
/// The corpus cannot be read.
pub fn run(args: &CasesArgs) -> Result<(), CommandError> {
    if let Some(name) = &args.path {
        return print_path(name, args.corpus.as_deref());
    }
    let selection = Selection {
        filters: args.filters.clone(),
        ..Selection::default()
    };
    let source = lookback_cases::corpus::Source::find(args.corpus.as_deref())?;
    let corpus = Corpus::load_selected(&source, &|id| selection.passes_filters(id))?;
    let chosen = Vec::from_iter(corpus.cases.iter().filter(|it| selection.includes(it)));
    for filter in selection.unused_filters(&chosen) {
        lookback_command::warn(&format!("{filter} matches no case"));
    }
    let width = chosen.iter().map(|it| it.id.len()).max().unwrap_or(0);
    let lines: String = chosen
        .iter()
        .map(|case| format!("{:width$}  {:18}  {}\n", case.id, case.clause(), case.title))
        .collect();
    print(&lines);
    Ok(())
}
