//! The command `lookback`.
//!
//! Exit statuses: 0 nothing unexpected, 1 unexpected verdicts, 2 usage or setup error, 3 an expected verdict is
//! missing, 130 interrupted. `history`, `soak`, `explore` and `verify-export` document their own; `simulate` returns
//! the exit status of the program `lookback-simulate`.

pub mod args;
mod level_soak;
mod modes;
mod overview;
mod packaged;
mod remedy;
mod sibling;
mod sweep;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;

use clap::FromArgMatches;
use clap::parser::ValueSource;
use lookback_bench::cli as bench;
use lookback_case_format::case;
use lookback_check::cli::{cases, check, clauses, compare, table, triage};
use lookback_check::report;
use lookback_client::environment::Environment;
use lookback_command::{CommandError, INTERRUPTED};
use lookback_command::{log, log_verbosely, print, print_diagnostic, report_error, report_usage_error};
use lookback_drill::cli as drill;
use lookback_explore::cli as explore;
use lookback_history as history;
use lookback_reference_server::storage::Location;
use lookback_runbook_search::cli as rehearse;
use lookback_serve::cli as serve;
use lookback_setup::AwsArgs;
use lookback_setup::connection::{self, At};
use lookback_soak as soak;
use lookback_verify_export::cli as verify_export;
use tracing::Level;

use args::{Cli, Command, SchemaOf};

/// Runs the command.
pub fn main() -> ExitCode {
    lookback_command::on_large_stack(|| {
        let status = parse_and_run().unwrap_or_else(|error| report_usage_error(&error));
        lookback_command::end_run(status)
    })
}

fn parse_and_run() -> Result<ExitCode, clap::Error> {
    let mut parser = Cli::parser();
    let words = Vec::from_iter(std::env::args_os().map(|it| it.to_string_lossy().into_owned()));
    let parsed = parser.try_get_matches_from_mut(std::env::args_os());
    let mut matches = parsed.map_err(|error| remedy::with_remedy(error, &parser, &words))?;
    let begun = lookback_command::begin_run(&parser, &matches);
    if let Err(error) = begun.and_then(|()| lookback_command::modes::check(modes::MODES, &parser, &matches)) {
        return Ok(report_error(&error));
    }
    let options = matches.subcommand().map_or(&matches, |(_, options)| options);
    if let Ok(Some(mut regions)) = options.try_get_raw("region")
        && let Some(warning) = regions.find_map(|it| connection::region_warning("--region", it.to_str()?))
    {
        lookback_command::warn(&warning);
    }
    if let Ok(Some(true)) = options.try_get_one::<bool>("verbose") {
        log_verbosely();
    }
    // The commands have no use for the parser, and `serve` runs for long.
    drop(parser);
    let soak_options = matches.subcommand().filter(|(name, _)| *name == "soak");
    let seconds_source = soak_options.and_then(|(_, options)| options.value_source("seconds"));
    let mut cli = Cli::from_arg_matches_mut(&mut matches)?;
    if let Command::Soak(args) = &mut cli.command {
        args.has_default_seconds = seconds_source == Some(ValueSource::DefaultValue);
    }
    Ok(block_on(run(cli)))
}

fn block_on(command: impl Future<Output = ExitCode>) -> ExitCode {
    match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => catch_unwind(AssertUnwindSafe(|| runtime.block_on(command)))
            .unwrap_or_else(|_| report_error(&CommandError::internal(None))),
        Err(error) => report_error(&CommandError(format!("cannot start: {error}"))),
    }
}

/// Completes the connection options with defaults and with settings from the environment.
async fn resolve_connection(connection: &mut At, aws: &AwsArgs) -> Result<(), CommandError> {
    connection.resolve_defaults(aws.aws, aws.profile_name.as_deref()).await
}

/// Loads the CA bundle that the environment names, if any of `urls` uses TLS.
async fn load_ca_bundle_for(urls: impl IntoIterator<Item = &String>) -> Result<(), CommandError> {
    let uses_tls = urls.into_iter().any(|url| url.starts_with("https:"));
    connection::trust_ca_bundle(None, uses_tls, &Environment::read().await)
}

/// Runs a parsed command line.
pub async fn run(mut cli: Cli) -> ExitCode {
    // Only `serve` logs at INFO, which shows why an import failed. Elsewhere that is noise: test cases send broken
    // imports on purpose.
    log(match cli.command {
        Command::Serve(_) => Level::INFO,
        _ => Level::WARN,
    });
    let resolved = match &mut cli.command {
        Command::Check(args) => resolve_connection(&mut args.at, &args.aws).await,
        Command::Sweep(args) => resolve_connection(&mut args.at, &args.aws).await,
        Command::Soak(args) => resolve_connection(&mut args.at, &args.aws).await,
        Command::Health(args) => load_ca_bundle_for([&args.endpoint]).await,
        Command::Serve(args) => {
            let uses_tls = matches!(&args.s3, Location::Endpoint(url) if url.scheme() == "https");
            connection::trust_ca_bundle(None, uses_tls, &Environment::read().await)
        }
        _ => Ok(()),
    };
    if let Err(error) = resolved {
        return report_error(&error);
    }
    let result = match cli.command {
        Command::Check(args) => check::run(&args, Box::pin(level_soak::run(&args))).await,
        Command::Compare(args) => compare::run(&args),
        Command::Triage(args) => triage::run(&args),
        Command::Cases(args) => cases::run(&args).map(|()| 0),
        Command::Clauses(args) => clauses::run(&args).map(|()| 0),
        Command::Table(args) => table::run(&args).map(|()| 0),
        Command::Schema(args) => {
            print(&match args.of {
                SchemaOf::Case => case::schema::text(),
                SchemaOf::Report => report::json::schema(),
                SchemaOf::History => history::schema::entry_schema(),
                SchemaOf::Contract => history::schema::contract_schema(),
            });
            Ok(0)
        }
        Command::History(args) => history::run(&args),
        Command::Bench(args) => bench::run(&args).await,
        Command::Explore(args) => explore::run(&args, table_of_paths).await,
        Command::Soak(args) => soak::run(&args).await,
        Command::Simulate(_) => sibling::run(),
        Command::Rehearse(args) => rehearse::run(&args).await,
        Command::Drill(args) => drill::run(*args).await,
        Command::Sweep(args) => sweep::run(&args).await,
        Command::VerifyExport(args) => verify_export::run(&args).await,
        Command::Completions(args) => {
            packaged::completions(args.shell);
            Ok(0)
        }
        Command::Man => packaged::man().map(|()| 0),
        Command::Health(args) => packaged::health(&args).await.map(|()| 0),
        Command::Serve(args) => return serve::run(&args).await,
    };
    match result {
        Ok(status) => ExitCode::from(status),
        // The signal has ended the start of a service.
        Err(error) if lookback_command::is_interrupted() => {
            print_diagnostic(&error.0);
            ExitCode::from(INTERRUPTED)
        }
        Err(error) => report_error(&error),
    }
}

/// The table of `check`, for an exploration.
fn table_of_paths(summary: &lookback_explore::judge::recovery::RecoverySummary) -> String {
    let rows = summary.table_of_paths().into_iter();
    let rows = rows.map(|(name, counts)| (name, counts.map(|it| (it.right, it.wrong, it.no_data))));
    report::paths::table_of_counts(rows)
}
