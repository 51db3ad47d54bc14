//! `lookback bench`: compares the speed of services.

pub mod args;
mod services;

use std::io::IsTerminal as _;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use comfy_table::{CellAlignment, Table, presets};
use indicatif::{ProgressBar, ProgressStyle};
use jiff::Timestamp;
use lookback_bench::field::ACCESS_KEY;
use lookback_bench::report::{Report, VERSION};
use lookback_bench::run::{Measurements, Plan, measure};
use lookback_bench::service::Service;
use lookback_bench::{table, usage};
use lookback_client::ledger::Resource;
use lookback_command::replace_section;
use lookback_command::{INTERRUPTED, Signals, read, write};

use super::connection::{At, REGION};
use super::owned::{OwnedRun, supervise};
use super::{CommandError, listen, print};
use crate::run::Options;
use args::BenchArgs;

/// The markers between which `--into` writes all tables.
const FULL_MARKERS: (&str, &str) = ("<!-- bench:begin -->\n", "<!-- bench:end -->");
/// The markers between which `--into` writes the short summary table.
const HEADLINE_MARKERS: (&str, &str) = ("<!-- speed:begin -->\n", "<!-- speed:end -->");

/// Runs the command and returns the exit status.
///
/// # Errors
/// There is nothing to compare, a service does not respond, or a file cannot be read or written.
pub async fn run(args: &BenchArgs) -> Result<u8, CommandError> {
    let report = match &args.report {
        Some(path) => read_report(path)?,
        None => match run_benchmark(args).await? {
            Some(report) => report,
            None => return Ok(INTERRUPTED),
        },
    };
    if let Some(path) = &args.json {
        write(path, &report.json())?;
    }
    if let Some(path) = &args.html {
        write(path, &report.html())?;
    }
    for path in &args.into {
        update_tables(path, &report)?;
    }
    print(&text(&report));
    Ok(0)
}

fn read_report(path: &Path) -> Result<Report, CommandError> {
    let to_error = |reason: String| {
        CommandError(format!(
            "{}: {reason}; give what --json wrote",
            path.display()
        ))
    };
    let text = read(path).map_err(|error| to_error(error.to_string()))?;
    Report::read(&text).map_err(|error| to_error(error.to_string()))
}

/// Runs the comparison. `None` if it is interrupted.
async fn run_benchmark(args: &BenchArgs) -> Result<Option<Report>, CommandError> {
    let (mut signals, supervisor_signals) = (listen()?, listen()?);
    let plan = Plan {
        limit: Duration::from_secs_f64(args.minutes * 60.0),
        connections: args.connections.iter().copied().map(usize::from).collect(),
        only: args.only.clone(),
    };
    let started = Instant::now();
    let (bar, prefix) = (progress_bar(), Options::new().prefix);
    let mut progress = |line: &str| show_progress(&bar, line);
    let services = tokio::select! {
        services = services::services(args, &mut progress) => services?,
        () = signals.next() => return Ok(None),
    };
    let mut owned = Vec::new();
    for service in services.iter().filter(|service| service.process.is_none()) {
        let connection = At {
            endpoint: Some(format!("http://{}", service.host())),
            access_key: ACCESS_KEY.to_owned(),
            secret_key: ACCESS_KEY.to_owned(),
            region: REGION.to_owned(),
            ..At::default()
        };
        let endpoint = connection
            .connect(&format!("http://{}", service.host()), &service.name)
            .await?;
        // The load has a client of its own, so only the listings show what an interrupted comparison has created.
        owned.push(OwnedRun::on_endpoint(Arc::new(endpoint), &prefix, &connection).searching());
    }
    let work = async {
        let (measurements, remaining) =
            measure_until_signal(services, prefix, plan, &bar, &mut signals)
                .await?
                .unzip();
        for (run, remaining) in owned.iter().zip(remaining.into_iter().flatten()) {
            remaining
                .into_iter()
                .for_each(|resource| run.target.ledger().adopt(resource));
        }
        bar.finish_and_clear();
        Ok::<_, CommandError>(measurements)
    };
    let (measurements, _) = supervise(&Vec::from_iter(&owned), supervisor_signals, work).await;
    let measurements = measurements.transpose()?.flatten();
    Ok(measurements.map(|measurements| Report {
        version: VERSION,
        tool: format!("lookback {}", env!("CARGO_PKG_VERSION")),
        day: Timestamp::now().strftime("%Y-%m-%d").to_string(),
        command: command_line(),
        hardware: usage::hardware(),
        took_s: started.elapsed().as_secs_f64(),
        load_cpu_pct: measurements.load_cpu_pct,
        others_cpu_pct: measurements.others_cpu_pct,
        // Startup time and memory by service; throughput and latency by operation; recovery times by table size.
        services: measurements.subjects,
        rows: measurements.rows,
        curves: measurements.curves,
    }))
}

/// The measurements, and what remains in each service that the run has not started. `None` after a signal.
async fn measure_until_signal(
    services: Vec<Service>,
    prefix: String,
    plan: Plan,
    bar: &ProgressBar,
    signals: &mut Signals,
) -> Result<Option<(Measurements, Vec<Vec<Resource>>)>, CommandError> {
    let (bar, (stop, stopped)) = (bar.clone(), tokio::sync::oneshot::channel::<()>());
    let mut work = tokio::task::spawn_blocking(move || {
        // A single-threaded runtime: waking worker threads would take CPU time from the services.
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build();
        let runtime = runtime.map_err(|error| CommandError(format!("cannot start: {error}")))?;
        let mut progress = |line: &str| show_progress(&bar, line);
        Ok(runtime.block_on(async {
            tokio::select! {
                (measurements, participants) = measure(services, &prefix, &plan, &mut progress) => {
                    let outliving = participants.iter().filter(|it| it.service.process.is_none());
                    Some((measurements, outliving.map(|it| it.ledger.remaining().cloned().collect()).collect()))
                }
                _ = stopped => None,
            }
        }))
    });
    let result = tokio::select! {
        result = &mut work => result,
        () = signals.next() => {
            // Cancelling the comparison stops the services that it started.
            let _ = stop.send(());
            work.await
        }
    };
    result.map_err(|error| CommandError(format!("the measurement broke off: {error}")))?
}

fn progress_bar() -> ProgressBar {
    let bar = ProgressBar::new_spinner();
    if let Ok(style) = ProgressStyle::with_template("{spinner} {elapsed} {msg}") {
        bar.set_style(style);
    }
    bar
}

fn show_progress(bar: &ProgressBar, line: &str) {
    if std::io::stderr().is_terminal() {
        bar.set_message(line.to_owned());
        bar.tick();
    } else {
        lookback_command::print_diagnostic(line);
    }
}

/// The command line without its output options.
fn command_line() -> String {
    let mut arguments = std::env::args().skip(1).peekable();
    let mut kept_arguments = vec!["lookback".to_owned()];
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--json" | "--html" | "--into" => drop(arguments.next()),
            _ => kept_arguments.push(lookback_command::quote(&argument).to_string()),
        }
    }
    kept_arguments.join(" ")
}

/// Replaces the tables between a file's markers.
fn update_tables(path: &Path, report: &Report) -> Result<(), CommandError> {
    let to_error = |reason: String| CommandError(format!("{}: {reason}", path.display()));
    let text = read(path).map_err(|error| to_error(error.to_string()))?;
    let with_full_tables = replace_section(&text, FULL_MARKERS, &table::markdown(report));
    let with_headline = replace_section(
        with_full_tables.as_deref().unwrap_or(&text),
        HEADLINE_MARKERS,
        &table::headline(report),
    );
    let text = with_headline.or(with_full_tables).ok_or_else(|| {
        to_error("has no place for a table; put <!-- bench:begin --> and <!-- bench:end --> on lines of their own".to_owned())
    })?;
    write(path, &text)
}

/// The report as tables for the terminal.
fn text(report: &Report) -> String {
    let mut text = String::new();
    for section in table::sections(report) {
        let mut table = Table::new();
        table.load_style(presets::UTF8_HORIZONTAL_ONLY);
        table.set_header(section.head);
        for row in section.rows {
            table.add_row(row);
        }
        for column in table.column_iter_mut().skip(1) {
            column.set_cell_alignment(CellAlignment::Right);
        }
        text.push_str(&format!(
            "{}\n{}\n{table}\n\n",
            section.title, section.about
        ));
    }
    text.push_str(&table::measured(report));
    text.push('\n');
    text
}
