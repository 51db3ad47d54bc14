//! The terminal report, which shows what to do next. The page and the JSON hold everything.
//!
//! [`case`]: one case; [`by_cause`]: many cases; [`summary`]: the last lines; [`lines`]: two-column layout.

mod by_cause;
mod case;
mod summary;

use comfy_table::{CellAlignment, Table, presets};
use lookback_command::{counted, sanitised};

use super::paths::Row;
pub use super::released::terminal::{details, one, text, with_layout, with_outcome};
use super::{Figures, Judged, JudgedCase, Outcome, actions, causes};
use crate::corpus::Corpus;
use crate::expectations::Standing;
use crate::run::Verdict;
use crate::tier::Tier;
pub(super) use case::details_of;
pub use case::headline;
use lookback_gate::lines::{self, Lines};
pub(super) use summary::repairs;

// Former names, kept for compatibility.
#[allow(deprecated)]
pub use crate::compat::laid_out;

/// The length limit of requests and responses, in characters. The other formats show more.
const SHOWN_CHARS_MAX: usize = 600;
/// How many ids of unexpected cases, and of inconclusive ones, are listed at the end.
const IDS_MAX: usize = 20;
/// How many root causes of failures are listed. Causes of wrong data are always listed, and a verbose report lists all.
const CAUSES_MAX: usize = 15;
/// How many lines stand below a row of the table of paths.
const REMARKS_MAX: usize = 3;

/// Up to this many cases are shown in full. More are shown by cause.
#[doc(hidden)]
pub const FEW_CASES: usize = 5;
/// What the tables of a smoke run leave of 100 lines for cases in full.
const FULL_LINES_MAX: usize = 35;
/// The length limit of a report by cause. It leaves room, within 100 lines, for what `check` prints around the report.
const LINES_MAX: usize = 88;

/// How much a report says besides the cases that need attention.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    /// All totals and causes: for a run with few failures, and on request.
    Full,
    /// The main totals: for a run with many failures.
    Short,
    /// Only what has changed: for a run against expectations.
    Gate,
}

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

/// Renders the report with the table of paths. `is_gate`: expectations decide the outcome.
#[doc(hidden)]
pub fn of_run(
    report: &Judged,
    layout: Layout,
    outcome: &Outcome,
    is_gate: bool,
    corpus: &Corpus,
) -> String {
    let paths = Row::of_judged(corpus, report);
    render(report, layout, outcome, is_gate, Some(&paths))
}

pub(super) fn render(
    report: &Judged,
    layout: Layout,
    outcome: &Outcome,
    is_gate: bool,
    paths: Option<&Row>,
) -> String {
    let mut cases = causes::cases_in_fix_order(report);
    cases.retain(|case| match (layout.verbose, is_gate) {
        (true, _) => case.standing != Standing::Expected || case.verdict != Verdict::Pass,
        (false, true) => case.needs_attention() && case.standing != Standing::Weak,
        (false, false) => case.needs_attention(),
    });
    if is_gate {
        cases.sort_by_key(|case| !case.needs_attention());
    }
    let line_count = || {
        cases
            .iter()
            .map(|it| in_full(it, layout).lines().count())
            .sum::<usize>()
    };
    let is_first_look = report.profile.starts_with("smoke") && !is_gate;
    let are_few = cases.len() <= FEW_CASES && !(is_first_look && line_count() > FULL_LINES_MAX);
    let shows_each = layout.verbose || are_few;
    let form = match (is_gate && !layout.verbose, shows_each) {
        (true, _) => Form::Gate,
        (false, true) => Form::Full,
        (false, false) => Form::Short,
    };
    let is_selection = report.profile.starts_with("selection");
    let head = match form {
        Form::Gate => what_got_worse(report, &cases, layout),
        Form::Full if is_selection || is_gate => String::new(),
        _ => paths.map_or_else(String::new, |it| table_of_paths(it, report)),
    };
    let mut foot = summary::render(report, outcome, layout, form, paths);
    if form == Form::Full {
        let causes = causes_section(report, layout).map(|it| it + "\n");
        let table = sanitised(&format!("{}\n\n", table(report)));
        foot = table + &causes.unwrap_or_default() + &foot;
        if outcome.status != 0 {
            foot += &sanitised(&list_failing_ids(report));
        }
    }
    let body = match shows_each {
        true => String::from_iter(cases.iter().map(|case| in_full(case, layout) + "\n")),
        false => {
            let lines_max =
                LINES_MAX.saturating_sub(head.lines().count() + foot.lines().count() + 1);
            let blocked_ids = &paths.map(|it| it.blocked_ids(report)).unwrap_or_default();
            let causes = by_cause::render(&cases, blocked_ids, lines_max, layout.columns);
            format!("fix first\n{causes}")
        }
    };
    head + &body + &foot
}

fn in_full(case: &JudgedCase, layout: Layout) -> String {
    let rendered = match case.changes.is_empty() {
        false if !layout.verbose => case::render_changes(case, layout.columns),
        _ => case::render(case, SHOWN_CHARS_MAX, layout.columns),
    };
    match layout.groups {
        true => actions::group(&headline(case), &rendered),
        false => lines::wrapped(&headline(case), 6, layout.columns) + &rendered,
    }
}

/// For the live table and each recovery path, whether the right data comes back.
fn table_of_paths(paths: &Row, report: &Judged) -> String {
    super::paths::table(paths.cells_to_show(report).iter().map(|cell| {
        let remarks = paths.remarks(cell, report).into_iter().take(REMARKS_MAX);
        let remarks = String::from_iter(remarks.map(|it| format!("\n  {it}")));
        (cell.name, cell.in_words() + &remarks)
    }))
}

/// Counts the `cases` that are worse than the expectations say.
fn what_got_worse(report: &Judged, cases: &[&JudgedCase], layout: Layout) -> String {
    let unexpected = cases
        .iter()
        .filter(|it| it.standing == Standing::Unexpected);
    let (listed, unlisted): (Vec<&&JudgedCase>, Vec<_>) =
        unexpected.partition(|it| it.expected.is_some());
    let mut lines = Lines::new(0, 11, layout.columns);
    let mut label = "got worse";
    if !unlisted.is_empty() {
        let passes = report.cases.iter().filter(|it| it.verdict == Verdict::Pass);
        let now = passes.filter(|it| it.expected.is_none()).count();
        let text = format!(
            "{} that had to pass (passing: {} before, {now} now)",
            counted(unlisted.len(), "case"),
            now + unlisted.len()
        );
        lines.line(std::mem::take(&mut label), &text);
    }
    if !listed.is_empty() {
        let text = format!(
            "{} that did not pass before either",
            counted(listed.len(), "case")
        );
        lines.line(label, &text);
    }
    match lines.text() {
        text if text.is_empty() => text,
        text => text + "\n",
    }
}

/// Renders the headline and details of a single case, wrapped at `columns`. Long requests and responses are truncated.
#[doc(hidden)]
pub fn of_case(case: &JudgedCase, columns: Option<usize>) -> String {
    let rendered = case::render(case, SHOWN_CHARS_MAX, columns);
    lines::wrapped(&headline(case), 6, columns) + &rendered
}

/// The table of capabilities by verdict, within 80 columns. Verdicts that do not occur are omitted.
pub fn table(report: &super::Report) -> Table {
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
    table.set_header(row("group", names.into(), "cases".to_owned()));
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
fn causes_section(report: &Judged, layout: Layout) -> Option<String> {
    let causes = causes::of(&report.cases);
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
        let selector = super::judged::selector(&report.cases, cause.cases.first()?);
        lines.command("", &format!("  {selector}"));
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

/// Lists the cases that caused a non-zero exit status, other than repairs.
fn list_failing_ids(report: &Judged) -> String {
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

#[cfg(test)]
mod tests;
