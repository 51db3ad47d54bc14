//! `--bugs`: runs every planted bug until it is caught, which tests the checker.

use std::time::{Duration, Instant};

use comfy_table::{CellAlignment, presets};
use indicatif::ProgressBar;
use lookback_checker::format_duration;
use lookback_command::{CommandError, INTERRUPTED, columns, print, write_report};
use lookback_reporting::failure_report::FailureReport;
use lookback_sim::campaign::Interrupted;
use lookback_sim::shrink::Size;
use lookback_sim::{Finding, RunOptions};
use lookback_simulate_options::SimulateArgs;
use serde::Serialize;

use super::failing::FailingPlan;
use super::interrupt::Interrupt;
use super::systems::AnyBug;
use super::{EXIT_FINDING, PLANTED_BUG_SEED_COUNT, campaign, command, failure_reports, jobs, pool, saved};

#[derive(Serialize)]
struct BugResult {
    mutant: AnyBug,
    /// The number of seeds that it took to catch the bug; `None` if no seed caught it.
    seeds: Option<u64>,
    /// The finding that caught the bug.
    found: Option<Finding>,
    /// A one-sentence description of the failing run's worst finding.
    #[serde(rename = "told")]
    description: Option<String>,
    /// The failure report of the failing run.
    #[serde(skip)]
    failure_report: Option<FailureReport>,
    /// The simulated time of all seeds that were tried.
    virtual_s: f64,
    /// The wall-clock time of all seeds that were tried.
    real_s: f64,
    /// The size of the failing plan before and after shrinking.
    before: Option<Size>,
    after: Option<Size>,
    /// The real time spent on shrinking.
    shrink_s: f64,
    /// A false alarm: the description of the finding, if the same seed also fails without the bug.
    clean_flagged: Option<String>,
}

/// The contents of the `--json` file.
#[derive(Serialize)]
struct JsonReport<'a> {
    /// Set if the user interrupted the command.
    #[serde(skip_serializing_if = "Option::is_none")]
    interrupted: Option<Interrupted>,
    mutants: &'a [BugResult],
}

/// Runs all planted bugs and returns the exit status.
pub fn run(args: &SimulateArgs) -> Result<u8, CommandError> {
    lookback_command::accept_options();
    let interrupt = Interrupt::listen()?;
    let started = Instant::now();
    let system = super::system(args);
    let bugs: Vec<AnyBug> = AnyBug::all().filter(|bug| bug.system() == system).collect();
    let mut results = Vec::new();
    let work = |bug: &AnyBug| run_until_caught(args, *bug, &interrupt);
    pool::run_in_order(jobs(args), &bugs, "bugs", &interrupt, work, |bar, bug, bug_result| {
        bar.set_message(bug.name());
        results.extend(bug_result?);
        Ok(true)
    })?;
    let (after, of) = (results.len() as u64, bugs.len() as u64);
    let interrupted = (after < of).then_some(Interrupted { after, of });
    print(&render_results(args, &results, interrupted, started.elapsed()));
    if let Some(path) = &args.json {
        let report = JsonReport { interrupted, mutants: &results };
        let json = serde_json::to_string_pretty(&report).unwrap_or_default();
        write_report(path, &format!("{json}\n"))?;
    }
    let all_caught_without_false_alarms = results.iter().all(|it| it.seeds.is_some() && it.clean_flagged.is_none());
    Ok(if interrupt.is_requested() {
        INTERRUPTED
    } else if all_caught_without_false_alarms {
        0
    } else {
        EXIT_FINDING
    })
}

/// Runs seeds until one catches the bug; `None` if interrupted first.
fn run_until_caught(
    args: &SimulateArgs,
    bug: AnyBug,
    interrupt: &Interrupt,
) -> Result<Option<BugResult>, CommandError> {
    let started = Instant::now();
    let mut bug_result = BugResult {
        mutant: bug,
        seeds: None,
        found: None,
        description: None,
        failure_report: None,
        virtual_s: 0.0,
        real_s: 0.0,
        before: None,
        after: None,
        shrink_s: 0.0,
        clean_flagged: None,
    };
    for index in 0..args.seeds.unwrap_or(PLANTED_BUG_SEED_COUNT) {
        if interrupt.is_requested() {
            return Ok(None);
        }
        let seed = args.from.saturating_add(index);
        let plan = super::plan(&bug.campaign_config(), seed)?;
        let result = plan.run(RunOptions::default());
        if let Ok(report) = &result {
            bug_result.virtual_s += report.stats.virtual_us as f64 / 1e6;
        }
        let Some(finding) = Finding::all(&result).into_iter().find(|it| bug.is_caught_by(it)) else {
            continue;
        };
        bug_result.real_s = started.elapsed().as_secs_f64();
        bug_result.seeds = Some(index + 1);
        bug_result.description = Finding::describe(&result);
        let command = command::for_seed(&bug.campaign_config(), seed);
        bug_result.failure_report = failure_reports::of(&plan, &result, &command).into_iter().next();
        bug_result.found = Some(finding.clone());
        let plan_without_bug = super::plan(&bug.campaign_config_without_bug(), seed)?;
        bug_result.clean_flagged = Finding::describe(&plan_without_bug.run(RunOptions::default()));
        let failing = FailingPlan { file_prefix: campaign::file_prefix(&bug.campaign_config(), seed), plan, finding };
        shrink_and_save(args, &failing, &mut bug_result, interrupt)?;
        return Ok(Some(bug_result));
    }
    bug_result.real_s = started.elapsed().as_secs_f64();
    Ok(Some(bug_result))
}

/// Shrinks the failing plan and saves it.
fn shrink_and_save(
    args: &SimulateArgs,
    failing: &FailingPlan,
    bug_result: &mut BugResult,
    interrupt: &Interrupt,
) -> Result<(), CommandError> {
    let started = Instant::now();
    if args.shrink_runs == 0 {
        return Ok(());
    }
    if let Ok(shrunk) = failing.shrink_plan(args.shrink_runs, &ProgressBar::hidden(), interrupt) {
        bug_result.before = Some(shrunk.before);
        bug_result.after = Some(shrunk.after);
        let result = shrunk.plan.run(RunOptions::default());
        let name = format!("{}-{}", failing.file_prefix, failing.finding.slug());
        saved::save(args.save_folder(), &name, &shrunk.plan, &result)?;
    }
    bug_result.shrink_s = started.elapsed().as_secs_f64();
    Ok(())
}

/// Renders the table, and a command that reproduces each false alarm.
fn render_results(
    args: &SimulateArgs,
    results: &[BugResult],
    interrupted: Option<Interrupted>,
    elapsed: Duration,
) -> String {
    let mut table = comfy_table::Table::new();
    table.load_style(presets::NOTHING);
    table.set_header(["planted bug", "seeds", "virtual", "real", "found", "steps", "faults", "load", "shrinking"]);
    // The numeric columns.
    for column in [1, 2, 3, 5, 6, 7, 8] {
        if let Some(column) = table.column_mut(column) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    let shrink_cell = |it: &BugResult, format_size: fn(Size) -> String| match (it.before, it.after) {
        (Some(before), Some(after)) => format!("{} of {}", format_size(after), format_size(before)),
        _ => "-".to_owned(),
    };
    for it in results {
        table.add_row([
            it.mutant.name().to_owned(),
            it.seeds.map_or_else(|| "ESCAPED".to_owned(), |seeds| seeds.to_string()),
            format_duration((it.virtual_s * 1e6) as i64),
            format!("{:.1} s", it.real_s),
            it.found.as_ref().map_or_else(|| "-".to_owned(), ToString::to_string),
            shrink_cell(it, |size| size.steps.to_string()),
            shrink_cell(it, |size| size.faults.to_string()),
            shrink_cell(it, |size| format_duration(size.load_us)),
            format!("{:.1} s", it.shrink_s),
        ]);
    }
    let caught = results.iter().filter(|it| it.seeds.is_some()).count();
    // As a column, the descriptions would make the table wider than a terminal.
    let mut descriptions = String::new();
    for result in results {
        descriptions += &format!("{}: {}\n", result.mutant.name(), result.mutant.about());
        descriptions.extend(result.failure_report.iter().map(|it| it.text(columns()) + "\n"));
    }
    let mut text = format!(
        "{descriptions}\n{table}\n{caught} of {} planted bugs were caught, in {:.0} s{}\n",
        results.len(),
        elapsed.as_secs_f64(),
        match results.iter().any(|it| it.after.is_some()) {
            true => format!("; the small plans are in {}", args.save_folder().display()),
            false => String::new(),
        }
    );
    if let Some(interrupted) = interrupted {
        text.push_str(&format!("{interrupted} planted bugs\n"));
    }
    for it in results {
        if let (Some(description), Some(seeds)) = (&it.clean_flagged, it.seeds) {
            let config = it.mutant.campaign_config_without_bug();
            let seed = args.from.saturating_add(seeds - 1);
            text.push_str(&format!("{}   # flagged without a bug: {description}\n", command::for_seed(&config, seed)));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Options {
        #[command(flatten)]
        args: SimulateArgs,
    }

    fn false_alarm_result(mutant: AnyBug) -> BugResult {
        BugResult {
            mutant,
            seeds: Some(4),
            found: Some(Finding::Panic),
            description: None,
            failure_report: None,
            virtual_s: 1.0,
            real_s: 1.0,
            before: None,
            after: None,
            shrink_s: 0.0,
            clean_flagged: Some("some violation".to_owned()),
        }
    }

    #[test]
    fn false_alarm_prints_a_command_that_reproduces_it() {
        let args = Options::parse_from(["simulate", "--bugs", "--system", "specimen", "--from", "7"]).args;
        for bug in AnyBug::all() {
            let text = render_results(&args, &[false_alarm_result(bug)], None, Duration::ZERO);
            let line = text.lines().last().unwrap();
            let (command, description) = line.split_once("   # ").unwrap();
            assert_eq!(description, "flagged without a bug: some violation");
            let (_, arguments) = command.split_once("simulate ").unwrap();
            let arguments = std::iter::once("simulate").chain(arguments.split(' '));
            let reparsed = Options::parse_from(arguments).args;
            let config = super::super::campaign_config(&reparsed).unwrap();
            // The bug was caught by the fourth seed counting from 7, which is 10.
            assert_eq!((config, reparsed.seed), (bug.campaign_config_without_bug(), Some(10)), "{line}");
        }
    }

    #[test]
    fn results_say_what_is_wrong() {
        let args = Options::parse_from(["simulate", "--bugs", "--system", "specimen"]).args;
        for bug in AnyBug::all() {
            let text = render_results(&args, &[false_alarm_result(bug)], None, Duration::ZERO);
            assert!(text.contains(bug.about()), "{text}");
        }
    }

    #[test]
    fn table_reports_an_interruption() {
        let args = Options::parse_from(["simulate", "--bugs", "--system", "specimen"]).args;
        let interrupted = Interrupted { after: 1, of: 9 };
        let results = [false_alarm_result(AnyBug::all().next().unwrap())];
        let text = render_results(&args, &results, Some(interrupted), Duration::ZERO);
        assert!(text.contains("interrupted after 1 of 9 planted bugs"), "{text}");
    }
}
