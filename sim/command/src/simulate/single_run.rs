//! One run, reported in full.

use std::fmt::Write;
use std::time::Instant;

use lookback_checker::format_duration;
use lookback_command::{CommandError, counted, print, write_report};
use lookback_reporting::story::Story;
use lookback_sim::{Finding, Level, Report, RunOptions};
use lookback_simulate_options::SimulateArgs;

use super::failing::FailingPlan;
use super::interrupt::Interrupt;
use super::promises::Table;
use super::systems::AnyPlan;
use super::{EXIT_FINDING, campaign, command, page, stories};

/// Runs the plan and returns the exit status. With `--trace`, standard output has only the event log.
pub fn run(args: &SimulateArgs, plan: AnyPlan) -> Result<u8, CommandError> {
    let options = RunOptions {
        level: if args.trace {
            Level::Trace
        } else {
            Level::Events
        },
        keep_log: args.trace || args.html.is_some(),
        ..RunOptions::default()
    };
    let started = Instant::now();
    let result = plan.run(options);
    let real_s = started.elapsed().as_secs_f64();
    let reproduce_command = reproduce_command(args, &plan);
    let stories = stories::of(&plan, &result, &reproduce_command);
    let text = match &result {
        Ok(report) => render_report(report, &stories, real_s, args.verbose),
        Err(_) => stories::text(&stories),
    };
    match (&result, args.trace) {
        (Ok(report), true) => {
            print(&report.logged.text);
            eprint!("{text}");
        }
        (Err(panic), true) => {
            print(&format!("{panic}\n"));
            eprint!("{text}");
        }
        _ => print(&text),
    }
    let mut campaign = lookback_sim::Campaign::new(plan.campaign_config());
    campaign.add(plan.seed(), &result);
    if let (Some(path), Ok(report)) = (&args.html, &result) {
        let page = page::render(report, &Table::of(&campaign), &stories, &reproduce_command);
        if write_report(path, &page)? {
            eprintln!("drawn in {}", path.display());
        }
    }
    if let Some(path) = &args.json {
        write_report(path, &campaign.to_json())?;
    }
    let Some(finding) = Finding::all(&result).into_iter().next() else {
        return Ok(0);
    };
    if plan.is_generated() && !args.trace && args.shrink_runs > 0 {
        let failing = FailingPlan {
            file_prefix: campaign::file_prefix(&plan.campaign_config(), plan.seed()),
            plan,
            finding,
        };
        // Ctrl-C ends a single run at once.
        failing.shrink_and_save(args, &Interrupt::default())?;
    }
    Ok(EXIT_FINDING)
}

fn reproduce_command(args: &SimulateArgs, plan: &AnyPlan) -> String {
    match &args.plan {
        Some(path) => command::for_plan(path),
        None => command::for_seed(&plan.campaign_config(), plan.seed()),
    }
}

/// The text report of a run that took `real_s` seconds of wall-clock time. `is_verbose` adds what the run has reached.
fn render_report(report: &Report, stories: &[Story], real_s: f64, is_verbose: bool) -> String {
    let mut text = String::new();
    let (plan, stats) = (&report.plan, &report.stats);
    let bug = plan.bug.map(|bug| format!(" with {}", bug.name()));
    let _ = writeln!(
        text,
        "seed {} of {}{}: {} of virtual time in {real_s:.2} s, log {:08x} of {} lines",
        plan.seed,
        plan.profile.name,
        bug.unwrap_or_default(),
        format_duration(stats.virtual_us),
        report.logged.digest,
        report.logged.lines,
    );
    let _ = writeln!(
        text,
        "  {}, {}, and the items of {} backups, restores and exports",
        counted(stats.calls, "call"),
        counted(report.fault_count(), "fault"),
        stats.artefacts,
    );
    if is_verbose {
        text += &coverage(report);
    }
    if !stories.is_empty() {
        let _ = write!(text, "\n{}", stories::text(stories));
    }
    for unknown in &report.verdict.unknowns {
        let _ = writeln!(
            text,
            "not judged: {} of {}: {}",
            unknown.rule.name(),
            unknown.subject,
            unknown.reason
        );
    }
    let summary = match stories.len() {
        0 => "nothing was found".to_owned(),
        count => counted(count, "finding"),
    };
    let _ = writeln!(text, "verdict   {summary}");
    text
}

/// What a run has done and reached, for those who work on the simulation.
fn coverage(report: &Report) -> String {
    let stats = &report.stats;
    let mut text = format!(
        "  {} of {} finished, {}, {}\n",
        stats.deeds.ended,
        counted(stats.deeds.begun, "admin operation"),
        counted(stats.messages, "message"),
        counted(stats.groups, "Raft group"),
    );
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
