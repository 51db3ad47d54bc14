//! `lookback history`: checks, prints and summarises recorded histories.

mod answer;
pub mod args;
mod check;
pub mod schema;
mod show;
mod stats;

use lookback_command::CommandError;

use args::{HistoryArgs, HistoryCommand};

/// Runs the subcommand and returns the exit status. For `check`, 1 is a violation and 3 is an unknown verdict.
///
/// # Errors
/// The history or the contract cannot be read.
pub fn run(args: &HistoryArgs) -> Result<u8, CommandError> {
    match &args.command {
        HistoryCommand::Check(args) => check::run(args),
        HistoryCommand::Show(args) => show::run(args).map(|()| 0),
        HistoryCommand::Stats(args) => stats::run(args).map(|()| 0),
    }
}
