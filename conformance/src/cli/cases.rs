//! `lookback cases`: lists the cases.

use lookback_runner::check::Selection;

use super::args::CasesArgs;

use super::{CommandError, load_corpus, print};

/// Prints each test case's id, the id of the clause that it checks, and its title.
///
/// # Errors
/// The corpus cannot be read.
pub fn run(args: &CasesArgs) -> Result<(), CommandError> {
    let (_, corpus) = load_corpus(args.corpus.as_deref())?;
    let mut selection = Selection::default();
    selection.filters.clone_from(&args.filters);
    let chosen: Vec<_> = corpus
        .cases
        .iter()
        .filter(|case| selection.includes(case))
        .collect();
    let width = chosen
        .iter()
        .map(|case| case.id.len())
        .max()
        .unwrap_or_default();
    let lines: String = chosen
        .iter()
        .map(|case| format!("{:width$}  {:18}  {}\n", case.id, case.clause(), case.title))
        .collect();
    print(&lines);
    Ok(())
}
