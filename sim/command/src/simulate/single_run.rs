//! One run, reported in full.

use std::fmt::Write;
use std::time::Instant;

use lookback_checker::format_duration;
use lookback_command::{CommandError, counted, print, write_report};
use lookback_reporting::failure_report::FailureReport;
use lookback_sim::{Finding, Level, Report, RunOptions};
use lookback_simulate_options::SimulateArgs;

use super::failing::FailingPlan;
use super::interrupt::Interrupt;
use super::promises::Table;
use super::systems::AnyPlan;
use super::{EXIT_FINDING, campaign, command, failure_reports, page, saved, trace};

/// Runs the plan and returns the exit status. With `--trace`, standard output has only the trace.
pub fn run(args: &SimulateArgs, plan: AnyPlan) -> Result<u8, CommandError> {
    let options = RunOptions {
        level: match (args.trace, &args.html) {
            (true, _) => Level::Trace,
            (false, Some(_)) => Level::Events,
            (false, None) => Level::Digest,
        },
        ..RunOptions::default()
    };
    let started = Instant::now();
    let result = plan.run(options);
    let real_s = started.elapsed().as_secs_f64();
    let reproduce_command = reproduce_command(args, &plan);
    let failure_reports = failure_reports::of(&plan, &result, &reproduce_command);
    let text = match &result {
        Ok(report) => plan.missed_faults(report) + &render_report(report, &failure_reports, real_s, args),
        Err(_) => failure_reports::text(&failure_reports),
    };
    if args.trace {
        print(&trace_of(&plan, &result));
        eprint!("{text}");
    } else {
        print(&text);
    }
    let mut campaign = lookback_sim::Campaign::new(plan.campaign_config());
    campaign.add(plan.seed(), &result);
    if let (Some(path), Ok(report)) = (&args.html, &result) {
        let page = page::render(report, &Table::of(&campaign), &failure_reports, &reproduce_command);
        if write_report(path, &page)? {
            eprintln!("drawn in {}", path.display());
        }
    }
    if let Some(path) = &args.json {
        write_report(path, &campaign.to_json())?;
    }
    let file_prefix = campaign::file_prefix(&plan.campaign_config(), plan.seed());
    if let Some(folder) = &args.save {
        let listed = match &result {
            Ok(report) => plan.clone().with_listed_faults(report),
            Err(_) => plan.clone(),
        };
        let files = saved::save(folder, &file_prefix, &listed, &result)?;
        for path in [files.plan].iter().chain(&files.others) {
            eprintln!("saved     {}", path.display());
        }
    }
    let Some(finding) = Finding::all(&result).into_iter().next() else {
        return Ok(0);
    };
    if plan.is_generated() && !args.trace && args.shrink_runs > 0 {
        let failing = FailingPlan { file_prefix, plan, finding };
        // Ctrl-C ends a single run at once.
        failing.shrink_and_save(args, &Interrupt::default())?;
    }
    Ok(EXIT_FINDING)
}

/// What `--trace` prints. It names no program and no file, so it is the same wherever the run is made.
pub fn trace_of(plan: &AnyPlan, result: &Result<Report, String>) -> String {
    match result {
        Ok(report) => trace::render(report, &failure_reports::of_report(report, &plan.contract())),
        Err(panic) => format!("{panic}\n"),
    }
}

fn reproduce_command(args: &SimulateArgs, plan: &AnyPlan) -> String {
    match &args.plan {
        Some(path) => command::for_plan(path),
        None => command::for_seed(&plan.campaign_config(), plan.seed()),
    }
}

/// The text report of a run that took `real_s` seconds of wall-clock time.
fn render_report(report: &Report, failure_reports: &[FailureReport], real_s: f64, args: &SimulateArgs) -> String {
    let mut text = String::new();
    let (plan, stats) = (&report.plan, &report.stats);
    let bug = plan.bug.map(|bug| format!(" with {}", bug.name()));
    let _ = writeln!(
        text,
        "seed {} of {}{}: {} of virtual time in {real_s:.2} s, log {:08x}",
        plan.seed,
        plan.profile.name,
        bug.unwrap_or_default(),
        format_duration(stats.virtual_us),
        report.logged.digest,
    );
    let _ = writeln!(
        text,
        "  {}, {}, and the items of {} backups, restores and exports",
        counted(stats.calls, "call"),
        counted(report.fault_count(), "fault"),
        stats.artefacts,
    );
    if args.verbose {
        text += &coverage(report);
    }
    // A trace ends with them.
    if !failure_reports.is_empty() && !args.trace {
        let _ = write!(text, "\n{}", failure_reports::text(failure_reports));
    }
    for unknown in &report.verdict.unknowns {
        let _ = writeln!(text, "not judged: {} of {}: {}", unknown.rule.name(), unknown.subject, unknown.reason);
    }
    let summary = match failure_reports.len() {
        0 => "nothing was found".to_owned(),
        count => counted(count, "finding"),
    };
    let _ = writeln!(text, "verdict   {summary}");
    text
}

/// What a run has done and reached, for those who work on the simulation.
fn coverage(report: &Report) -> String {
    let stats = &report.stats;
    let mut text = format!("  {} of {} finished", stats.deeds.ended, counted(stats.deeds.begun, "admin operation"));
    if stats.groups > 0 {
        let _ = write!(text, ", {}, {}", counted(stats.messages, "message"), counted(stats.groups, "Raft group"));
    }
    text += "\n";
    for (error, times) in &stats.deeds.oddities {
        let _ = writeln!(text, "  {} {error}", counted(times, "time"));
    }
    let reached = report.sometimes.iter().filter(|(_, times)| **times > 0);
    let reached: Vec<&str> = reached.map(|(name, _)| *name).collect();
    if !reached.is_empty() {
        let _ = writeln!(text, "  rare situations: {}", reached.join(", "));
    }
    text
}
