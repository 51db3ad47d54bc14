//! `lookback cases`: lists the cases, or prints what one recovery path has to do.

use std::path::Path;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use lookback_case_format::corpus::{Corpus, Source};
use lookback_command::{CommandError, print};
use lookback_findings::finding::RecoveryPath;

use super::args::CasesArgs;
use crate::check::{PathCases, Selection};
use crate::specification;

pub const EXAMPLES: &str = "Examples:
  lookback cases --path point-in-time
  lookback cases --filter 'import/*'";

/// The name of a path, and that of its feature in `--lacks`.
fn names(path: RecoveryPath) -> PossibleValue {
    PossibleValue::new(path.name()).alias(path.subject().feature)
}

/// Parses the value of `--path`.
pub(super) fn path_parser() -> impl TypedValueParser<Value = RecoveryPath> {
    PossibleValuesParser::new(RecoveryPath::ALL.map(names)).try_map(|name| {
        let mut all = RecoveryPath::ALL.into_iter();
        all.find(|it| names(*it).matches(&name, false)).ok_or("no such path")
    })
}

fn print_path(path: RecoveryPath, corpus_folder: Option<&Path>) -> Result<(), CommandError> {
    let source = Source::find(corpus_folder)?;
    let cases = PathCases { path, has_generated_data: false };
    let corpus = Corpus::load_selected(&source, &|id| cases.may_include(id))?;
    print(&specification::of_path(&source, &corpus, path)?);
    Ok(())
}

/// Prints each test case's id, the id of the clause that it checks, and its title.
///
/// # Errors
/// The corpus cannot be read.
pub fn run(args: &CasesArgs) -> Result<(), CommandError> {
    if let Some(path) = args.path {
        return print_path(path, args.corpus.as_deref());
    }
    let selection = Selection { filters: args.filters.clone(), ..Selection::default() };
    let source = Source::find(args.corpus.as_deref())?;
    let corpus = Corpus::load_selected(&source, &|_| false)?;
    let loaded = (corpus.cases.iter()).map(|it| (it.id.as_str(), it.clause(), &it.title));
    let indexed = (corpus.unloaded.iter()).map(|it| (it.id.as_str(), it.clause.as_str(), &it.title));
    let mut chosen = Vec::from_iter(loaded.chain(indexed));
    chosen.retain(|(id, ..)| selection.passes_filters(id));
    chosen.sort_unstable();
    let ids = Vec::from_iter(chosen.iter().map(|(id, ..)| *id));
    for filter in selection.unused_filters(&ids) {
        lookback_command::warn(&format!("{filter} matches no case"));
    }
    let width = ids.iter().map(|id| id.len()).max().unwrap_or(0);
    let lines: String =
        chosen.iter().map(|(id, clause, title)| format!("{id:width$}  {clause:18}  {title}\n")).collect();
    print(&lines);
    Ok(())
}
