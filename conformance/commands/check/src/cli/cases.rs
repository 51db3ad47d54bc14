//! `lookback cases`: lists the cases, or prints what one recovery path has to do.

use std::path::PathBuf;

use clap::{Arg, ArgMatches};
use lookback_command::{CommandError, print};

use super::args::CasesArgs;
use super::{find_corpus, load_corpus};
use crate::check::Selection;
use crate::corpus::Corpus;
use crate::finding::RecoveryPath;
use crate::specification;

pub const EXAMPLES: &str = "Examples:
  lookback cases --path point-in-time
  lookback cases --filter 'import/*'";

pub const PATH: &str = "path";

/// The name of a path, and that of its feature in `--lacks`.
fn names(path: RecoveryPath) -> clap::builder::PossibleValue {
    clap::builder::PossibleValue::new(path.name()).alias(match path {
        RecoveryPath::Backup => "backups",
        RecoveryPath::SystemBackup => "system-backups",
        RecoveryPath::PointInTime => "pitr",
        RecoveryPath::Export => "exports",
        RecoveryPath::Incremental => "incremental-exports",
        RecoveryPath::Import => "imports",
    })
}

/// `--path`, for which the released [`CasesArgs`] has no room.
pub fn path_argument() -> Arg {
    Arg::new(PATH)
        .long(PATH)
        .value_name("NAME")
        .value_parser(RecoveryPath::ALL.map(names))
        .conflicts_with("filters")
        .help("Print the clauses of this path in the order of building, with their cases and samples of its files. Its feature in --lacks, such as pitr, does too")
}

pub fn print_path(options: &ArgMatches) -> Result<(), CommandError> {
    let folder = options.get_one::<PathBuf>("corpus");
    let (source, corpus) = load_corpus(folder.map(PathBuf::as_path))?;
    let name = options.get_one::<String>(PATH).map(String::as_str);
    for path in RecoveryPath::ALL {
        if name.is_some_and(|it| names(path).matches(it, false)) {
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
    let mut selection = Selection::default();
    selection.filters.clone_from(&args.filters);
    let source = find_corpus(args.corpus.as_deref())?;
    let corpus = Corpus::load_selected(&source, &|id| selection.passes_filters(id))?;
    let chosen: Vec<_> = corpus
        .cases
        .iter()
        .filter(|case| selection.includes(case))
        .collect();
    for filter in selection.unused_filters(&chosen) {
        lookback_command::print_diagnostic(&format!("warning: {filter} matches no case"));
    }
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
