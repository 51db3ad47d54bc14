//! The terminal report, which shows what to do next. The page and the JSON hold everything.
//!
//! [`failure_reports`]: the failures in short; [`case`]: one case in full; [`summary`]: the last lines; [`lines`]:
//! two-column layout.

mod case;
pub(super) mod failure_reports;
mod summary;

use comfy_table::{CellAlignment, Table, presets};
use lookback_case_format::corpus::Corpus;
use lookback_command::{counted, sanitised};
use lookback_findings::verdict::NOT_JUDGED;
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::Standing;

use super::paths::PathsRow;
use super::{CaseReport, Figures, Outcome, Report, actions, causes};
pub use case::{details_of, headline};
use lookback_reporting::failure_report;
use lookback_reporting::lines::{self, Lines};
pub(super) use summary::repairs;

/// The length limit of requests and responses, in characters. The other formats show more.
const SHOWN_CHARS_MAX: usize = 600;
/// The most remarks below a row of the table of recovery paths.
const REMARKS_MAX: usize = 3;

/// Up to this many failures are all named, even if they have one cause.
pub(crate) const FEW_CASES: usize = 5;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Layout {
    /// Whether every failure is shown in full, expected ones too, and all totals.
    pub verbose: bool,
    /// The width at which lines wrap, if any. Commands never wrap, so that they can be copied.
    pub columns: Option<usize>,
    /// Whether each case is printed as a collapsible group of the GitHub Actions log.
    pub groups: bool,
}

/// Renders the report with the table of recovery paths. `is_gate`: expectations decide the outcome. `names_cases`: the
/// user has named the cases, so known failures are printed too.
pub fn of_run(
    report: &Report,
    layout: Layout,
    outcome: &Outcome,
    is_gate: bool,
    names_cases: bool,
    corpus: &Corpus,
) -> String {
    let paths = PathsRow::of_judged(corpus, report);
    render(report, layout, outcome, is_gate, names_cases, Some(&paths))
}

pub(super) fn render(
    report: &Report,
    layout: Layout,
    outcome: &Outcome,
    is_gate: bool,
    names_cases: bool,
    paths: Option<&PathsRow>,
) -> String {
    let mut cases = causes::cases_in_fix_order(report);
    cases.retain(|case| match (layout.verbose || names_cases, is_gate) {
        (true, _) => case.standing != Standing::Expected || case.verdict != Verdict::Pass,
        (false, true) => case.needs_attention() && case.standing != Standing::Weak,
        (false, false) => case.needs_attention(),
    });
    if is_gate {
        cases.sort_by_key(|case| !case.needs_attention());
    }
    let is_selection = report.profile.starts_with("selection");
    let head = match paths {
        _ if is_gate && !layout.verbose => what_got_worse(report, &cases, layout),
        // A table says no more than the failure report of a single case.
        Some(paths) if !(is_gate || is_selection && report.cases.len() == 1) => {
            table_of_paths(paths, report, if layout.verbose { REMARKS_MAX } else { 1 })
        }
        _ => String::new(),
    };
    let foot = summary::render(report, outcome, layout, is_gate, paths);
    let entry = |title: &str, body: &str| match layout.groups {
        true => actions::group(title, body),
        false => lines::wrapped(title, 6, layout.columns) + body,
    };
    if layout.verbose {
        let mut body = String::new();
        for case in cases {
            let details = failure_reports::as_preface(case, layout.columns)
                + &case::render(case, SHOWN_CHARS_MAX, layout.columns);
            body += &(entry(&headline(case), &details) + "\n");
        }
        let table = sanitised(&format!("{}\n\n", table(report)));
        return head + &body + &table + &foot;
    }
    let blocked_ids = paths.map(|it| it.blocked_ids(report)).unwrap_or_default();
    // No fix of a failure explains the cases without a finding, so they are never left out.
    let failure_reports = failure_reports::of(&cases, &blocked_ids);
    let lists = [failure_reports.failures, failure_reports.without_finding].map(|failure_reports| {
        failure_report::listing(&failure_reports, "--verbose and --html FILE show all", |it| {
            entry(&it.title, &it.body(layout.columns))
        })
    });
    head + &lists.concat() + &foot
}

/// For the live table and each recovery path, whether the right data comes back.
fn table_of_paths(paths: &PathsRow, report: &Report, remarks_max: usize) -> String {
    super::paths::table(paths.cells_to_show(report).iter().map(|cell| {
        let remarks = paths.remarks(cell, report).into_iter().take(remarks_max);
        let remarks = String::from_iter(remarks.map(|it| format!("\n  {it}")));
        (cell.name, cell.in_words() + &remarks)
    }))
}

/// Counts the `cases` that are worse than the expectations say.
fn what_got_worse(report: &Report, cases: &[&CaseReport], layout: Layout) -> String {
    let unexpected = cases.iter().filter(|it| it.standing == Standing::Unexpected && !it.is_repair());
    let (listed, unlisted): (Vec<&&CaseReport>, Vec<_>) = unexpected.partition(|it| it.expected.is_some());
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
        let text = format!("{} that did not pass before either", counted(listed.len(), "case"));
        lines.line(label, &text);
    }
    match lines.text() {
        text if text.is_empty() => text,
        text => text + "\n",
    }
}

/// Renders the headline and details of a single case, wrapped at `columns`. Long requests and responses are truncated.
pub fn of_case(case: &CaseReport, columns: Option<usize>) -> String {
    let rendered = case::render(case, SHOWN_CHARS_MAX, columns);
    lines::wrapped(&headline(case), 6, columns) + &rendered
}

/// The table of capabilities by verdict, within 80 columns. Verdicts that do not occur are omitted.
pub fn table(report: &Report) -> Table {
    let totals = &report.figures;
    let row = |name: &str, figures: &Figures| {
        let mut row = vec![name.to_owned()];
        for (_, count) in figures.cells(totals) {
            // Zeros are blank, so that the other numbers stand out.
            row.push(match count {
                0 => String::new(),
                _ => count.to_string(),
            });
        }
        row.push(figures.cases.to_string());
        row
    };
    let headings = totals.cells(totals).into_iter().map(|(verdict, _)| match verdict {
        "weak fail" => "weak\nfail",
        NOT_JUDGED => "not\njudged",
        _ => verdict,
    });
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header([vec!["group"], headings.collect(), vec!["cases"]].concat());
    for capability in &report.capabilities {
        table.add_row(row(&capability.name, &capability.figures));
    }
    table.add_row(row("all", totals));
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table
}

#[cfg(test)]
mod tests;
