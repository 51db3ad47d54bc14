//! `lookback bench`: compares the speed of services.

pub mod args;
mod crashes;
mod services;

use std::io::IsTerminal as _;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use comfy_table::{CellAlignment, Table, presets};
use indicatif::{ProgressBar, ProgressStyle};
use jiff::Timestamp;
use lookback_client::clock::shared::ClockUse;
use lookback_client::ledger::Resource;
use lookback_command::{
    CommandError, INTERRUPTED, Signals, columns, listen, print, read, replace_section, write_report,
};
use lookback_gate::baseline::{Comparison, Files};
use lookback_gate::causes;
use lookback_gate::evidence::Evidence;
use lookback_reporting::incidents::Incidents;
use lookback_runner::run::Options;
use lookback_setup::connection::{At, REGION};
use lookback_setup::owned::{OwnedRun, supervise};

use crate::field::ACCESS_KEY;
use crate::gate::{Gate, GateReport};
use crate::report::{Report, VERSION};
use crate::run::{Measurements, Plan, measure};
use crate::service::Service;
use crate::table::Section;
use crate::{conclusion, gate, table, usage};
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
    let options = causes::GateOptions {
        command: "bench",
        expectations: None,
        update_expectations: false,
        junit: args.junit.as_ref(),
    };
    let files = causes::Gate::open(options)?;
    match measure_and_report(args).await {
        // No comparison has written the JUnit report, and that of an earlier run must not stand for this one.
        ended @ (Err(_) | Ok(INTERRUPTED)) => files.close(ended),
        ended => ended,
    }
}

async fn measure_and_report(args: &BenchArgs) -> Result<u8, CommandError> {
    for path in &args.into {
        with_tables(path, "", "")?;
        lookback_command::ensure_updatable(path)?;
    }
    let saved = args.report.as_deref().map(read_report).transpose()?;
    let is_gate = args.max_slowdown.is_some() || matches!(saved, Some((Outcome::Gate(_), _)));
    if args.junit.is_some() && !is_gate {
        return Err(CommandError("--junit needs a gate; give --baseline-cmd or --baseline-endpoint".to_owned()));
    }
    let (outcome, crashes) = match saved {
        Some(outcome) => {
            lookback_command::accept_options();
            outcome
        }
        None => match run_benchmark(args).await? {
            Some(outcome) => outcome,
            None => return Ok(INTERRUPTED),
        },
    };
    // Minutes of measuring are not lost if a file cannot be written after all.
    let (json, html, status) = match &outcome {
        Outcome::Figures(report) => {
            print(&text(report));
            let evidence = evidence_of_figures(crashes.clone());
            print(&evidence.last_lines(columns()));
            (report.json(), report.html(), evidence.decide().status())
        }
        Outcome::Gate(report) => {
            let comparison = report.comparison(crashes.clone());
            let status = publish_gate(report, &comparison, args)?;
            let html = report.html(&comparison);
            (report.json(comparison), html, status)
        }
    };
    let json = crashes.add_to_json(json);
    for (path, content) in [(&args.json, json), (&args.html, html)] {
        if let Some(path) = path {
            write_report(path, &content)?;
        }
    }
    for path in &args.into {
        let Outcome::Figures(report) = &outcome else {
            return Err(CommandError("the report of a gate has no tables for --into".to_owned()));
        };
        let (full, headline) = (table::markdown(report), table::headline(report));
        lookback_command::update(path, || with_tables(path, &full, &headline))?;
    }
    Ok(status)
}

/// What a run has found, without or with `--max-slowdown`.
enum Outcome {
    Figures(Report),
    Gate(GateReport),
}

/// Without `--max-slowdown`, no measurement can fail the run, so it passes unless a service has crashed.
fn evidence_of_figures(crashes: Incidents) -> Evidence {
    let mut evidence = Evidence::default();
    evidence.add_judged("the figures", true);
    evidence.add_incidents(crashes);
    evidence
}

fn read_report(path: &Path) -> Result<(Outcome, Incidents), CommandError> {
    let to_error = |reason: String| CommandError(format!("{}: {reason}; give what --json wrote", path.display()));
    let text = read(path).map_err(|error| to_error(error.to_string()))?;
    let outcome = GateReport::read(&text).and_then(|gate| match gate {
        Some(gate) => Ok(Outcome::Gate(gate)),
        None => Report::read(&text).map(Outcome::Figures),
    });
    let saved = outcome.and_then(|outcome| Ok((outcome, crashes::read(&text)?)));
    saved.map_err(|error| to_error(error.to_string()))
}

/// Runs the comparison. `None` if it is interrupted.
async fn run_benchmark(args: &BenchArgs) -> Result<Option<(Outcome, Incidents)>, CommandError> {
    lookback_command::note_if_unoptimised(
        "the load generator and the reference server are slow, and the figures mislead",
    );
    let (mut signals, supervisor_signals) = (listen()?, listen()?);
    let plan = Plan {
        limit: Duration::from_secs_f64(args.minutes * 60.0),
        connections: args.connections.iter().copied().map(usize::from).collect(),
        only: args.only.clone(),
    };
    check_selection(&plan)?;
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
        let endpoint =
            connection.connect(&format!("http://{}", service.host()), &service.name, ClockUse::Measure).await?;
        // The load has a client of its own, so only the listings show what an interrupted comparison has created.
        owned.push(OwnedRun::on_endpoint(Arc::new(endpoint), &prefix, &connection).searching());
    }
    let work = async {
        let (measurements, remaining) =
            measure_until_signal(services, prefix, (plan, args.max_slowdown), &bar, &mut signals).await?.unzip();
        for (run, remaining) in owned.iter().zip(remaining.into_iter().flatten()) {
            remaining.into_iter().for_each(|resource| run.target.ledger().adopt(resource));
        }
        bar.finish_and_clear();
        Ok::<_, CommandError>(measurements)
    };
    let (measurements, _) = supervise(&Vec::from_iter(&owned), supervisor_signals, work).await?;
    let Some(Measured { measurements, gate, crashes }) = measurements.transpose()?.flatten() else {
        return Ok(None);
    };
    let report = Report {
        version: VERSION,
        tool: tool(),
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
    };
    let outcome = match gate {
        Some(gate) => Outcome::Gate(GateReport { conditions: report, gate }),
        None => Outcome::Figures(report),
    };
    Ok(Some((outcome, crashes)))
}

/// Rejects an `--only` that leaves nothing to measure, and warns of each of its words that selects nothing.
fn check_selection(plan: &Plan) -> Result<(), CommandError> {
    let advice = "give a part of a name, such as PutItem or Restore";
    if !plan.selects_any() {
        return Err(CommandError(format!("--only selects no operation; {advice}")));
    }
    for word in &plan.only {
        let plan_for_word = Plan { only: vec![word.clone()], ..plan.clone() };
        if !plan_for_word.selects_any() {
            lookback_command::warn(&format!("--only {word} selects no operation; {advice}"));
        }
    }
    Ok(())
}

/// What a comparison has yielded.
struct Measured {
    measurements: Measurements,
    /// Set with `--max-slowdown`.
    gate: Option<Gate>,
    crashes: Incidents,
}

/// Names this build of Lookback for the report. Another build may render the saved report later.
fn tool() -> String {
    let tool = format!("lookback {}", env!("CARGO_PKG_VERSION"));
    if lookback_command::IS_OPTIMISED {
        tool
    } else {
        tool + ", a build that is not optimised, so these figures mislead"
    }
}

/// The measurements, and what remains in each service that the run has not started. `None` after a signal.
async fn measure_until_signal(
    services: Vec<Service>,
    prefix: String,
    (plan, slowdown_pct_max): (Plan, Option<f64>),
    bar: &ProgressBar,
    signals: &mut Signals,
) -> Result<Option<(Measured, Vec<Vec<Resource>>)>, CommandError> {
    let (bar, (stop, stopped)) = (bar.clone(), tokio::sync::oneshot::channel::<()>());
    let mut work = tokio::task::spawn_blocking(move || {
        // A single-threaded runtime: waking worker threads would take CPU time from the services.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| CommandError(format!("cannot start: {error}")))?;
        let mut progress = |line: &str| show_progress(&bar, line);
        let measuring = async {
            let (measurements, mut participants) = match (slowdown_pct_max, services.try_into()) {
                (Some(pct), Ok(pair)) => {
                    let (gate, measurements, mut participants) =
                        gate::measure(pair, &prefix, &plan, pct, &mut progress).await;
                    let measured =
                        Measured { measurements, gate: Some(gate), crashes: crashes::of_candidate(&mut participants) };
                    return (measured, participants);
                }
                (_, pair) => {
                    let services = pair.map_or_else(|all| all, Vec::from);
                    measure(services, &prefix, &plan, &mut progress).await
                }
            };
            let measured = Measured { measurements, gate: None, crashes: crashes::of_all(&mut participants) };
            (measured, participants)
        };
        Ok(runtime.block_on(async {
            tokio::select! {
                (measurements, participants) = measuring => {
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
            "--json" | "--html" | "--junit" | "--into" => drop(arguments.next()),
            _ => kept_arguments.push(lookback_command::quote(&argument).to_string()),
        }
    }
    kept_arguments.join(" ")
}

/// The text of a file, with these tables between its markers.
fn with_tables(path: &Path, full: &str, headline: &str) -> Result<String, CommandError> {
    let to_error = |reason: String| CommandError(format!("{}: {reason}", path.display()));
    let text = read(path).map_err(|error| to_error(error.to_string()))?;
    let with_full_tables = replace_section(&text, FULL_MARKERS, full);
    let with_headline = replace_section(with_full_tables.as_deref().unwrap_or(&text), HEADLINE_MARKERS, headline);
    with_headline.or(with_full_tables).ok_or_else(|| {
        to_error(
            "has no place for a table; put <!-- bench:begin --> and <!-- bench:end --> on lines of their own"
                .to_owned(),
        )
    })
}

/// The report for the terminal: its tables, and last which service is faster.
fn text(report: &Report) -> String {
    let sections = table::sections(report).into_iter().map(section_text);
    let mut text = String::from_iter(sections) + &table::measured(report) + "\n";
    for line in conclusion::lines(report) {
        text += &format!("\n{line}\n");
    }
    text
}

/// Prints the verdict of a gate and then its table, and returns the exit status.
fn publish_gate(report: &GateReport, comparison: &Comparison, args: &BenchArgs) -> Result<u8, CommandError> {
    let files = Files { junit: args.junit.as_ref(), html: None };
    let conditions = &report.conditions;
    let status = comparison.publish("bench", files, columns(), conditions.took_s);
    let table = section_text(report.section());
    print(&format!("\n{table}{}\n", table::measured(conditions)));
    status
}

fn section_text(section: Section) -> String {
    let mut table = Table::new();
    table.load_style(presets::UTF8_HORIZONTAL_ONLY);
    table.set_header(section.head);
    for row in section.rows {
        table.add_row(row);
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    format!("{}\n{}\n{table}\n\n", section.title, section.about)
}
