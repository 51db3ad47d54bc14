//! The terminal report. [`case`]: the details of one case; [`lines`]: two-column layout.

mod case;
mod lines;

use std::collections::BTreeMap;

use comfy_table::{CellAlignment, Table, presets};
use lookback_command::{counted, sanitised};

use super::{CaseReport, Figures, Outcome, Report, actions, causes};
use crate::expectations::Standing;
use crate::run::Verdict;
use crate::tier::Tier;
pub(super) use case::got_in_words;
pub use case::{details, headline};
use lines::Lines;

// Former names, kept for compatibility.
#[allow(deprecated)]
pub use crate::compat::laid_out;

/// The length limit of requests and responses, in characters. The other formats show more.
const SHOWN_CHARS_MAX: usize = 240;
/// How many ids of unexpected cases, and of inconclusive ones, are listed at the end.
const IDS_MAX: usize = 20;
/// How many root causes of failures are listed. Causes of wrong data are always listed, and a verbose report lists all.
const CAUSES_MAX: usize = 15;

/// How a report is laid out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Layout {
    /// Whether expected failures are also shown in full.
    pub verbose: bool,
    /// The width at which lines wrap, if any. Commands never wrap, so that they can be copied.
    pub columns: Option<usize>,
    /// Whether each case is printed as a collapsible group of the GitHub Actions log.
    pub groups: bool,
}

/// Renders the report without wrapping. `verbose` also shows expected failures in full.
pub fn text(report: &Report, verbose: bool) -> String {
    let layout = Layout {
        verbose,
        ..Layout::default()
    };
    with_layout(report, layout)
}

/// Renders the report with a layout.
pub fn with_layout(report: &Report, layout: Layout) -> String {
    with_outcome(report, layout, &Outcome::of(report))
}

/// Renders the report with a given outcome, which may cover more than the cases, such as a soak test.
pub fn with_outcome(report: &Report, layout: Layout, outcome: &Outcome) -> String {
    let mut parts = Vec::new();
    let detailed = causes::cases_in_fix_order(report)
        .into_iter()
        .filter(|case| {
            let is_notable = matches!(
                case.standing,
                Standing::Unexpected | Standing::Unsettled | Standing::Weak
            );
            match layout.verbose {
                true => is_notable || case.verdict != Verdict::Pass,
                false => is_notable && !case.is_repair(),
            }
        });
    parts.extend(detailed.map(|case| match layout.groups {
        true => {
            let rendered = case::render(case, SHOWN_CHARS_MAX, layout.columns);
            actions::group(&headline(case), &rendered)
        }
        false => one(case, layout.columns),
    }));
    parts.push(sanitised(&format!("{}\n", table(report))));
    parts.extend(causes_section(report, layout));
    parts.push(summary(report, outcome, layout));
    match outcome.status {
        0 => parts.join("\n"),
        _ => parts.join("\n") + &sanitised(&list_failing_ids(report)),
    }
}

/// Renders the headline and details of a single case, wrapped at `columns`. Long requests and responses are truncated.
pub fn one(case: &CaseReport, columns: Option<usize>) -> String {
    let rendered = case::render(case, SHOWN_CHARS_MAX, columns);
    lines::wrapped(&headline(case), 6, columns) + &rendered
}

/// The table of capabilities by verdict, within 80 columns. Verdicts that do not occur are omitted.
pub fn table(report: &Report) -> Table {
    let counts = |figures: &Figures| {
        [
            ("pass", figures.pass),
            ("fail", figures.fail),
            ("weak\nfail", figures.fail_weak),
            ("unsup-\nported", figures.unsupported),
            ("indeter-\nminate", figures.indeterminate),
            ("unspec-\nified", figures.unspecified),
            ("pending", figures.pending),
        ]
    };
    let is_shown = counts(&report.figures).map(|(_, count)| count > 0);
    let row = |name: &str, cells: Vec<String>, last: String| {
        let cells = cells.into_iter().zip(is_shown);
        let cells = cells.filter_map(|(cell, is_shown)| is_shown.then_some(cell));
        let name = std::iter::once(name.to_owned());
        name.chain(cells).chain([last]).collect::<Vec<_>>()
    };
    // Zeros are blank, so that the other numbers stand out.
    let format_count = |count: usize| match count {
        0 => String::new(),
        _ => count.to_string(),
    };
    let numbers = |name: &str, figures: &Figures| {
        let cells = counts(figures).map(|(_, count)| format_count(count));
        row(name, cells.into(), figures.cases.to_string())
    };
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    let names = counts(&report.figures).map(|(name, _)| name.to_owned());
    table.set_header(row("capability", names.into(), "cases".to_owned()));
    for capability in &report.capabilities {
        table.add_row(numbers(&capability.name, &capability.figures));
    }
    table.add_row(numbers("all", &report.figures));
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table
}

/// The causes of the failures, known ones included, each with one of its cases; `None` if fewer than two cases fail.
fn causes_section(report: &Report, layout: Layout) -> Option<String> {
    let causes = causes::group_failures(&report.cases);
    let data_causes = causes
        .iter()
        .filter(|cause| cause.tier == Tier::Data)
        .count();
    let count_max = if layout.verbose {
        causes.len()
    } else {
        data_causes.max(CAUSES_MAX)
    };
    let mut lines = Lines::new(2, 9, layout.columns);
    for cause in causes.iter().take(count_max) {
        lines.line(
            cause.tier.word(),
            &format!("{} ({})", cause.title, cause.count_summary()),
        );
        lines.command("", &format!("  --case {}", cause.cases.first()?));
    }
    if let Some(more @ 1..) = causes.len().checked_sub(count_max) {
        lines.line(
            "",
            &format!(
                "and {}; --html and --verbose list all",
                counted(more, "more cause")
            ),
        );
    }
    (report.figures.fail + report.figures.fail_weak > 1)
        .then(|| format!("fix first\n{}", lines.text()))
}

/// Counts the cases that are better than their expectations, by capability, and says what to do.
pub(super) fn repairs(cases: &[&CaseReport]) -> String {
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

/// Writes each measured level, with the cases that keep it from being reached.
fn write_levels(lines: &mut Lines, report: &Report, is_verbose: bool) {
    let levels = Vec::from_iter(report.levels.iter().filter(|level| level.is_measured()));
    let count_max = match is_verbose {
        true => usize::MAX,
        false => IDS_MAX / levels.len().max(1),
    };
    for (index, level) in levels.into_iter().enumerate() {
        let name = if index == 0 { "levels" } else { "" };
        lines.line(name, &format!("{:<9} {}", level.name, level.distance()));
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

fn summary(report: &Report, outcome: &Outcome, layout: Layout) -> String {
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
    // A hand-picked selection says nothing about a conformance level.
    if !report.profile.starts_with("selection") {
        write_levels(&mut lines, report, layout.verbose);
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
    lines.line("by tier", &causes::failure_counts_by_tier(report));
    lines.line(
        "coverage",
        &format!(
            "{:.1} %  {} attempted of {} specified",
            figures.coverage * 100.0,
            figures.attempted,
            figures.specified
        ),
    );
    if figures.fail_weak > 0 {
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
        leftovers
            .iter()
            .for_each(|resource| lines.line("", resource));
    }
    let repaired = Vec::from_iter(report.cases.iter().filter(|case| case.is_repair()));
    if !repaired.is_empty() {
        lines.line("repaired", &repairs(&repaired));
    }
    lines.line("result", &outcome.text);
    lines.text()
}

/// Lists the cases that caused a non-zero exit status, other than repairs.
fn list_failing_ids(report: &Report) -> String {
    let mut lines = Vec::new();
    for standing in [Standing::Unexpected, Standing::Unsettled] {
        let cases = causes::cases_in_fix_order(report).into_iter();
        let cases: Vec<_> = cases
            .filter(|case| case.standing == standing && !case.is_repair())
            .collect();
        let listed = cases.iter().take(IDS_MAX);
        lines.extend(listed.map(|case| format!("  {:<13} {}\n", case.verdict.word(), case.id)));
        if let Some(more) = cases.len().checked_sub(IDS_MAX).filter(|more| *more > 0) {
            lines.push(format!("  and {more} more, above\n"));
        }
    }
    lines.concat()
}
