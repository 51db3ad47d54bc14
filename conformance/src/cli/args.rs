//! The command-line options.

use clap::{Args, CommandFactory, Parser, Subcommand, ValueEnum};
use lookback_bench::cli::args::{self as bench, BenchArgs};
use lookback_check::cli::args::{CHECK_EXAMPLES, MORE_CHECK_EXAMPLES};
use lookback_check::cli::cases;
use lookback_check::cli::compare::{self, CompareArgs};
use lookback_check::cli::triage::{self, TriageArgs};
use lookback_check::cli::{CasesArgs, CheckArgs, ClausesArgs, TableArgs};
use lookback_command::with_short_help;
use lookback_drill::cli::args::DrillArgs;
use lookback_explore::cli::args::{self as explore, ExploreArgs};
use lookback_history::args::HistoryArgs;
use lookback_runbook_search::cli::{self as rehearse, RehearseArgs};
use lookback_setup::values::url;
use lookback_simulate_options::Simulate;
use lookback_soak::args::{self as soak, SoakArgs};
use lookback_verify_export::cli::{self as verify, VerifyExportArgs};

use super::overview::with_commands_by_job;
use super::sweep::args::SWEEP_EXAMPLES;
use super::sweep::args::SweepArgs;
use lookback_serve::cli as serve;

const EXAMPLES: &str = "\
Examples:
  lookback check --profile promises                the promises, on the model
  lookback check --start-cmd './yours -p {port}'   start and check your service
  lookback check --endpoint http://127.0.0.1:8000  check one that runs already
  lookback serve --port 8000                       the reference server alone

Exit status: 0 nothing unexpected, 1 unexpected verdicts, 2 the run could not be made, 3 an expected verdict \
is missing, or nothing was judged. Other commands: see their help.";

/// Checks DynamoDB's promises: backups and exports are right to a minute, point-in-time restores to a second, backups
/// survive their table, SYSTEM backups last 35 days, and rate limits hold
#[derive(Debug, Parser)]
#[command(name = "lookback", version, after_help = EXAMPLES, arg_required_else_help = true)]
#[command(max_term_width = 110)]
pub struct Cli {
    /// The subcommand.
    #[command(subcommand)]
    pub command: Command,
}

impl Cli {
    /// The argument parser.
    pub fn parser() -> clap::Command {
        with_commands_by_job(with_short_help(Self::command()))
    }
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run the catalogue of cases on a service
    #[command(after_help = CHECK_EXAMPLES, after_long_help = MORE_CHECK_EXAMPLES)]
    Check(Box<CheckArgs>),
    /// Run the reference server until Ctrl-C
    Serve(Box<serve::Args>),
    /// Put a service under load, restore backups, and check them
    #[command(after_help = soak::EXAMPLES)]
    Soak(Box<SoakArgs>),
    /// Check, show or summarise a recorded history
    History(Box<HistoryArgs>),
    /// Verify an export on disk or in S3, or compare it with others
    #[command(after_help = verify::EXAMPLES, after_long_help = verify::MORE_EXAMPLES)]
    VerifyExport(Box<VerifyExportArgs>),
    /// Check the model or a store under virtual time and faults
    Simulate(Box<Simulate>),
    /// Compare a service with the model by random programs
    #[command(after_help = explore::EXAMPLES, after_long_help = explore::MORE_EXAMPLES)]
    Explore(Box<ExploreArgs>),
    /// Compare the speed of services under the same load
    #[command(after_help = bench::EXAMPLES)]
    Bench(Box<BenchArgs>),
    /// Print what changed between two reports
    #[command(after_help = compare::EXAMPLES)]
    Compare(CompareArgs),
    /// Go through unexpected verdicts, and record those you accept
    #[command(after_help = triage::EXAMPLES)]
    Triage(Box<TriageArgs>),
    /// Delete what interrupted runs have left behind
    #[command(after_help = SWEEP_EXAMPLES)]
    Sweep(Box<SweepArgs>),
    /// List the cases, or print what one recovery path has to do
    #[command(after_help = cases::EXAMPLES)]
    Cases(CasesArgs),
    /// Show which documented requirements (clauses) have cases
    #[command(hide = true)]
    Clauses(ClausesArgs),
    /// Compare several services in a Markdown table
    Table(Box<TableArgs>),
    /// Print the JSON Schema of a file format
    Schema(SchemaArgs),
    /// Print completions for a shell
    #[command(after_help = COMPLETIONS_EXAMPLE)]
    Completions(CompletionsArgs),
    /// Print the manual page
    Man,
    /// Check that a reference server responds
    #[command(after_help = HEALTH_HELP)]
    Health(HealthArgs),
    /// Run your recovery script under many seeds of faults
    #[command(after_help = rehearse::EXAMPLES)]
    Rehearse(Box<RehearseArgs>),
    /// Restore your own table into a copy, time it and compare it
    Drill(Box<DrillArgs>),
}

const COMPLETIONS_EXAMPLE: &str = "\
Example:
  lookback completions bash \\
    > ~/.local/share/bash-completion/completions/lookback";

const HEALTH_HELP: &str = "\
For the health check of a container. Exit status: 0 the server answers, 2 it does not.";

/// The options of `lookback schema`.
#[derive(Clone, Debug, Args)]
pub struct SchemaArgs {
    /// The file format
    #[arg(value_enum, default_value = "case")]
    pub of: SchemaOf,
}

/// The file formats that have a JSON Schema.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum SchemaOf {
    /// A case file.
    Case,
    /// What check --json writes.
    Report,
    /// A line of a history.
    History,
    /// A contract.
    Contract,
}

/// The options of `lookback completions`.
#[derive(Clone, Copy, Debug, Args)]
pub struct CompletionsArgs {
    /// The shell
    #[arg(value_enum)]
    pub shell: clap_complete::Shell,
}

/// The options of `lookback health`.
#[derive(Clone, Debug, Args)]
pub struct HealthArgs {
    /// Where the server listens
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:8000", value_parser = url)]
    pub endpoint: String,
}
