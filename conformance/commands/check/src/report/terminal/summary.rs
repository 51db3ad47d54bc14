//! The lines at the end of a report: its totals and its result.

use std::collections::BTreeMap;

use lookback_command::counted;

use super::{Form, IDS_MAX, Layout};
use crate::expectations::Standing;
use crate::pattern::difference::shortened;
use crate::report::paths::Row;
use crate::report::{Judged, JudgedCase, Outcome, causes};
use crate::run::Verdict;
use crate::run::verdict::NOT_SHOWN;
use lookback_gate::lines::Lines;

/// How many cases or resources a line of a short report names.
const NAMED_MAX: usize = 2;
/// The length limit of a reason in such a line.
const REASON_CHARS_MAX: usize = 160;

/// Counts the cases that are better than their expectations, by capability, and says what to do.
pub(in crate::report) fn repairs(cases: &[&JudgedCase]) -> String {
    let mut counts = BTreeMap::<_, usize>::new();
    for case in cases {
        *counts.entry(case.capability()).or_default() += 1;
    }
    let counts = Vec::from_iter(counts.iter().map(|(name, count)| format!("{count} {name}")));
    let passes = cases
        .iter()
        .filter(|it| it.verdict == Verdict::Pass)
        .count();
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

/// Writes each measured level, and in a full report the cases that keep it from being reached.
fn write_levels(lines: &mut Lines, report: &Judged, form: Form, is_verbose: bool) {
    let levels = Vec::from_iter(report.levels.iter().filter(|level| level.is_measured()));
    if form == Form::Gate && !levels.is_empty() {
        let reached = levels.iter().filter(|level| level.is_reached());
        let text = match Vec::from_iter(reached.map(|level| level.name.as_str())) {
            names if names.is_empty() => "none".to_owned(),
            names => names.join(", "),
        };
        return lines.line("levels", &format!("{text} reached"));
    }
    let count_max = match is_verbose {
        true => usize::MAX,
        false => IDS_MAX / levels.len().max(1),
    };
    for (index, level) in levels.into_iter().enumerate() {
        let name = if index == 0 { "levels" } else { "" };
        lines.line(name, &format!("{:<9} {}", level.name, level.distance()));
        if form != Form::Full {
            continue;
        }
        let failed = level.failed_cases.iter().map(|id| ("fail", id));
        let blocking = failed.chain(level.unattempted_cases.iter().map(|id| {
            let run = report.cases.iter().find(|case| case.id == *id);
            let word = run.map_or("not attempted", |case| match case.verdict {
                Verdict::Fail => "not judged",
                verdict => verdict.word(),
            });
            (word, id)
        }));
        for (word, id) in blocking.clone().take(count_max) {
            lines.command("", &format!("  {word:<13} {id}"));
        }
        if let Some(more @ 1..) = blocking.count().checked_sub(count_max) {
            lines.line(
                "",
                &format!("  and {more} more; --json and --verbose list all"),
            );
        }
    }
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
fn why_unsupported(report: &Judged) -> String {
    let mut counts = BTreeMap::<&str, usize>::new();
    for case in report
        .cases
        .iter()
        .filter(|it| it.verdict == Verdict::Unsupported)
    {
        let reason = case.reason.as_deref().unwrap_or_default();
        *counts
            .entry(reason.trim_start_matches(NOT_SHOWN))
            .or_default() += 1;
    }
    let Some((reason, count)) = counts.iter().max_by_key(|(_, count)| **count) else {
        return String::new();
    };
    let reason = shortened(&crate::words::plain_names(reason), REASON_CHARS_MAX);
    match counts.values().sum::<usize>() {
        all if all == *count => format!("{all} unsupported: {reason}"),
        all => format!("{all} unsupported; {count} of them: {reason}"),
    }
}

/// Names every case that has passed only in its second run, since that may hide a race of the service.
fn write_second_runs(lines: &mut Lines, report: &Judged) {
    let passes = report.cases.iter().filter(|it| it.verdict == Verdict::Pass);
    let ids = Vec::from_iter(passes.filter(|it| it.reason.is_some()).map(|it| &*it.id));
    if !ids.is_empty() {
        let advice = "passed only in a second run; --json has the first result as the reason";
        lines.line("unsteady", &format!("{}: {advice}", ids.join(", ")));
    }
}

/// Points to the specification of a path that is wrong.
fn write_specification(lines: &mut Lines, report: &Judged) {
    let cases = causes::cases_in_fix_order(report).into_iter();
    let mut findings = cases.flat_map(JudgedCase::findings);
    if let Some(path) = findings.find_map(|it| it.recovery_path()) {
        let command = format!("lookback cases --path {}", path.name());
        let advice = "prints what that path has to do; --explain takes a clause or a case, and --failed REPORT runs the failures of --json REPORT";
        lines.line("to fix", &format!("{command} {advice}"));
    }
}

/// Writes what a gate lets pass: known wrong data, and the verdicts that do not count.
fn write_tolerated(lines: &mut Lines, report: &Judged, paths: Option<&Row>) {
    let cells = paths.into_iter().flat_map(Row::cells);
    let wrong = cells.filter(|cell| cell.has_wrong_data());
    lines.line(
        "wrong data",
        &Vec::from_iter(wrong.map(|cell| cell.name)).join(", "),
    );
    let weak = report
        .cases
        .iter()
        .filter(|it| it.standing == Standing::Weak);
    let weak = some_of(weak.map(|case| case.id.as_str()));
    if !weak.is_empty() {
        lines.line("weak fail", &format!("{weak}; --strict counts them"));
    }
}

pub(super) fn render(
    report: &Judged,
    outcome: &Outcome,
    layout: Layout,
    form: Form,
    paths: Option<&Row>,
) -> String {
    let figures = &report.figures;
    let target = match &report.target.url {
        Some(url) => format!("{} at {url}", report.target.name),
        None => report.target.name.clone(),
    };
    let mut lines = Lines::new(0, 11, layout.columns);
    let cases = counted(figures.cases, "case");
    lines.line(
        "target",
        &format!(
            "{target}, {cases} in {:.1} s ({})",
            report.took_s, report.profile
        ),
    );
    if form == Form::Gate {
        write_tolerated(&mut lines, report, paths);
    }
    // A few cases say nothing about a conformance level.
    if !["selection", "smoke"]
        .iter()
        .any(|it| report.profile.starts_with(it))
    {
        write_levels(&mut lines, report, form, layout.verbose);
    }
    lines.line(
        "divergence",
        &format!(
            "{:.1} %  {} fail of {} specified",
            figures.divergence * 100.0,
            figures.fail,
            figures.specified
        ),
    );
    if form != Form::Gate {
        lines.line("by tier", &causes::failure_counts_by_tier(report));
    }
    lines.line(
        "coverage",
        &format!(
            "{:.1} %  {} attempted of {} specified",
            figures.coverage * 100.0,
            figures.attempted,
            figures.specified
        ),
    );
    if form == Form::Short {
        lines.line("not tried", &why_unsupported(report));
    }
    if figures.fail_weak > 0 && form != Form::Gate {
        let why = "on inferred, ambiguous or single-source evidence (they count under --strict)";
        let verb = if figures.fail_weak == 1 {
            "fails"
        } else {
            "fail"
        };
        lines.line("weak", &format!("{} more {verb} {why}", figures.fail_weak));
    }
    if figures.pending > 0 {
        let state = match figures.pending {
            1 => "1 is suspended until it is due".to_owned(),
            count => format!("{count} are suspended until they are due"),
        };
        lines.line("pending", &format!("{state}: neither pass nor fail"));
    }
    let leftovers: Vec<&String> = report.cases.iter().flat_map(|it| &it.leftovers).collect();
    if !leftovers.is_empty() {
        let resources = match leftovers.len() {
            1 => "1 table or backup".to_owned(),
            count => format!("{count} tables or backups"),
        };
        lines.line("left over", &format!("{resources} could not be deleted:"));
        match form {
            Form::Full => leftovers.iter().for_each(|it| lines.line("", it)),
            _ => lines.line("", &some_of(leftovers.iter().map(|it| it.as_str()))),
        }
    }
    write_second_runs(&mut lines, report);
    let new = report.cases.iter().filter(|case| case.is_new());
    let new = some_of(new.map(|case| case.id.as_str()));
    if !new.is_empty() {
        let advice = "--verbose shows their verdicts, and --update-expectations records them";
        lines.line("new cases", &format!("{new}; {advice}"));
    }
    let repaired = Vec::from_iter(report.cases.iter().filter(|case| case.is_repair()));
    if !repaired.is_empty() {
        lines.line("repaired", &repairs(&repaired));
    }
    if form == Form::Short && report.figures.fail > 0 {
        write_specification(&mut lines, report);
        let advice = "with --baseline-cmd and the command that starts your main branch, only what a change makes worse fails";
        lines.line("for CI", advice);
    }
    lines.line("result", &outcome.text);
    lines.text()
}
