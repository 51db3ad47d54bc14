//! Further subcommands. [`super::args::Command`] is released as an exhaustive enum, so it cannot get new variants.

use std::process::ExitCode;

use clap::Subcommand;
use lookback_command::{log, report_error};
use lookback_drill::cli as drill;
use lookback_fault_search::cli as rehearse;
use tracing::Level;

#[derive(Debug, Subcommand)]
pub(super) enum MoreCommands {
    /// Run your recovery script under many seeds of faults
    #[command(after_help = rehearse::EXAMPLES)]
    Rehearse(Box<rehearse::RehearseArgs>),
    /// Restore your own table into a copy, time it and compare it
    Drill(Box<drill::args::DrillArgs>),
}

impl MoreCommands {
    pub(super) async fn run(self) -> ExitCode {
        log(Level::WARN);
        let result = match self {
            Self::Rehearse(args) => rehearse::run(&args).await,
            Self::Drill(args) => drill::run(*args).await,
        };
        result.map_or_else(|error| report_error(&error), ExitCode::from)
    }
}
