//! `lookback clauses`: shows which clauses are covered by test cases.

use lookback_case_format::corpus::coverage;
use lookback_command::{CommandError, print};

use super::args::ClausesArgs;
use super::load_corpus;

/// Prints the coverage of each group of clauses. With `--open`, prints instead the observable clauses that have
/// neither a test case nor a stated exemption, in the groups marked as fully covered.
///
/// # Errors
/// The corpus cannot be read.
pub fn run(args: &ClausesArgs) -> Result<(), CommandError> {
    let (_, corpus) = load_corpus(args.corpus.as_deref())?;
    print(&if args.open { coverage::open_clauses(&corpus) } else { coverage::table(&corpus) });
    Ok(())
}
