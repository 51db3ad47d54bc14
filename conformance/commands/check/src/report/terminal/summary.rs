//! The lines at the end of a report: its totals and its result.

use std::collections::BTreeMap;

use lookback_case_format::pattern::difference::shortened;
use lookback_command::counted;
use lookback_findings::verdict::NOT_JUDGED;
use lookback_findings::verdict::reason::ReasonKind;
use lookback_reporting::lines::Lines;
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::Standing;

use super::Layout;
use crate::report::paths::PathsRow;
use crate::report::{CaseReport, Outcome, Report, causes};

/// How many cases or resources a line of a short report names.
const NAMED_MAX: usize = 2;
/// The length limit of a reason in such a line.
const REASON_CHARS_MAX: usize = 160;

/// Counts the cases that are better than their expectations, by capability, and says what to do.
pub(in crate::report) fn repairs(cases: &[&CaseReport]) -> String {
    let mut counts = BTreeMap::<_, usize>::new();
    for case in cases {
        *counts.entry(case.capability()).or_default() += 1;
    }
    let counts = Vec::from_iter(counts.iter().map(|(name, count)| format!("{count} {name}")));
    let passes = cases.iter().filter(|it| it.verdict == Verdict::Pass).count();
    let partial = match cases.len() - passes {
        0 => String::new(),
        count => format!(", and {} with fewer differences", counted(count, "failure")),
    };
    format!(
        "{} now{partial} ({}); add --update-expectations to record that, or --verbose to see each",
        counted(passes, "passing case"),
        counts.join(", ")
    )
}

/// Writes each measured level, and the cases that keep it from being reached.
fn write_levels(lines: &mut Lines, report: &Report) {
    let levels = report.levels.iter().filter(|level| level.is_measured());
    for (index, level) in levels.enumerate() {
        let name = if index == 0 { "levels" } else { "" };
        lines.line(name, &format!("{:<9} {}", level.name, level.distance()));
        let failed = level.failed_cases.iter().map(|id| ("fail", id));
        let blocking = failed.chain(level.unattempted_cases.iter().map(|id| (NOT_JUDGED, id)));
        for (word, id) in blocking {
            lines.command("", &format!("  {word:<13} {id}"));
        }
    }
}

/// Writes the shares of the cases that fail and that were judged.
fn write_figures(lines: &mut Lines, report: &Report) {
    // A few cases say nothing about a conformance level.
    let is_sample = |it: &&str| report.profile.starts_with(it);
    if !["selection", "smoke"].iter().any(is_sample) {
        write_levels(lines, report);
    }
    let (it, all) = (&report.figures, report.figures.specified);
    let share = |share: f64, count, verb| format!("{:.1} %  {count} {verb} of {all} specified", share * 100.0);
    lines.line("divergence", &share(it.divergence, it.fail, "fail"));
    lines.line("by tier", &causes::failure_counts_by_tier(report));
    lines.line("coverage", &share(it.coverage, it.attempted, "judged"));
}

/// The result of the run. Without expectations, whatever is unexpected is simply a failure.
fn result(report: &Report, outcome: &Outcome, is_gate: bool) -> String {
    let mut unexpected = Vec::from_iter(&report.cases);
    unexpected.retain(|it| it.standing == Standing::Unexpected);
    if is_gate || unexpected.iter().any(|it| it.verdict != Verdict::Fail) {
        return outcome.text.clone();
    }
    let (count, all) = (unexpected.len(), counted(report.cases.len(), "case"));
    let verdicts = counted(count, "unexpected verdict");
    (outcome.text).replacen(&verdicts, &format!("{count} of {all} failed"), 1)
}

/// The first few of a list, and the number of the others.
fn some_of<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let names = Vec::from_iter(names);
    let (named, others) = names.split_at(names.len().min(NAMED_MAX));
    match others.len() {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}

/// Counts the unsupported cases, and gives their most frequent reason. Empty if there are none.
fn why_unsupported(report: &Report) -> String {
    let mut counts = BTreeMap::<&str, usize>::new();
    for case in report.cases.iter().filter(|it| it.verdict == Verdict::Unsupported) {
        let reason = case.reason.as_deref().unwrap_or_default();
        *counts.entry(reason.trim_start_matches(ReasonKind::StateNotReached.prefix())).or_default() += 1;
    }
    let Some((reason, count)) = counts.iter().max_by_key(|(_, count)| **count) else {
        return String::new();
    };
    let reason = shortened(&lookback_findings::words::plain_names(reason), REASON_CHARS_MAX);
    match counts.values().sum::<usize>() {
        all if all == *count => format!("{}: {reason}", counted(all, "case")),
        all => format!("{all} cases; {count} of them: {reason}"),
    }
}

/// Names every case that has passed only in its second run, since that may hide a race of the service.
fn write_second_runs(lines: &mut Lines, report: &Report) {
    let passes = report.cases.iter().filter(|it| it.verdict == Verdict::Pass);
    let ids = Vec::from_iter(passes.filter(|it| it.reason.is_some()).map(|it| &*it.id));
    if !ids.is_empty() {
        let advice = "passed only in a second run; --json has the first result as the reason";
        lines.line("unsteady", &format!("{}: {advice}", ids.join(", ")));
    }
}

/// Writes what a run with expectations lets pass: known wrong data, and failures on weak evidence.
fn write_tolerated(lines: &mut Lines, report: &Report, paths: Option<&PathsRow>) {
    let cells = paths.into_iter().flat_map(|it| &it.cells);
    let wrong = cells.filter(|cell| cell.has_wrong_data());
    lines.line("wrong data", &Vec::from_iter(wrong.map(|cell| cell.name)).join(", "));
    let weak = report.cases.iter().filter(|it| it.standing == Standing::Weak);
    let weak = some_of(weak.map(|case| case.id.as_str()));
    if !weak.is_empty() {
        lines.line("weak fail", &format!("{weak}; --strict counts them"));
    }
}

fn write_leftovers(lines: &mut Lines, report: &Report, verbose: bool) {
    let leftovers = Vec::from_iter(report.cases.iter().flat_map(|it| &it.leftovers));
    let resources = match leftovers.len() {
        0 => return,
        1 => "1 table or backup".to_owned(),
        count => format!("{count} tables or backups"),
    };
    lines.line("left over", &format!("{resources} could not be deleted:"));
    match verbose {
        true => leftovers.iter().for_each(|it| lines.line("", it)),
        false => lines.line("", &some_of(leftovers.iter().map(|it| it.as_str()))),
    }
}

pub(super) fn render(
    report: &Report,
    outcome: &Outcome,
    layout: Layout,
    is_gate: bool,
    paths: Option<&PathsRow>,
) -> String {
    let figures = &report.figures;
    let target = match &report.target.url {
        Some(url) => format!("{} at {url}", report.target.name),
        None => report.target.name.clone(),
    };
    let mut lines = Lines::new(0, 11, layout.columns);
    if layout.verbose {
        write_figures(&mut lines, report);
    }
    if is_gate {
        write_tolerated(&mut lines, report, paths);
    } else {
        lines.line("not judged", &why_unsupported(report));
        if let count @ 1.. = figures.fail_weak {
            let why = "on inferred, ambiguous or single-source evidence, which only --strict counts";
            lines.line("weak", &format!("{} {why}", counted(count, "failure")));
        }
    }
    if figures.pending > 0 {
        let state = match figures.pending {
            1 => "1 is suspended until it is due".to_owned(),
            count => format!("{count} are suspended until they are due"),
        };
        lines.line("pending", &format!("{state}: neither pass nor fail"));
    }
    write_leftovers(&mut lines, report, layout.verbose);
    write_second_runs(&mut lines, report);
    let new = report.cases.iter().filter(|case| case.is_new());
    let new = some_of(new.map(|case| case.id.as_str()));
    if !new.is_empty() {
        let advice = "--verbose shows their verdicts, and --update-expectations records them";
        lines.line("new cases", &format!("{new}; {advice}"));
    }
    let outdated = report.cases.iter().filter(|case| case.needs_update);
    let outdated = some_of(outdated.map(|case| case.id.as_str()));
    if !outdated.is_empty() {
        let advice =
            "the expectations are older than these cases: read what they have found, then add --update-expectations";
        lines.line("outdated", &format!("{outdated}; {advice}"));
    }
    let repaired = Vec::from_iter(report.cases.iter().filter(|case| case.is_repair()));
    if !repaired.is_empty() {
        lines.line("got better", &repairs(&repaired));
    }
    // The `repeat` line of a single case names its service.
    if report.cases.len() > 1 || figures.fail == 0 || layout.verbose || is_gate {
        let (cases, took_s) = (counted(figures.cases, "case"), report.took_s);
        let text = format!("{target}, {cases} in {took_s:.1} s ({})", report.profile);
        lines.line("target", &text);
    }
    lines.line("result", &result(report, outcome, is_gate));
    lines.text()
}
