//! The rows of the promises for a terminal, a page, JUnit and Markdown.

use std::collections::BTreeSet;

use lookback_case_format::program::GENERATED;
use lookback_command::{counted, sanitised};
use lookback_reporting::junit::{Status, Test};
use lookback_reporting::lines::Lines;
use maud::{Html, html};

use super::{Answer, PROFILE, PromiseRow};
use crate::report::table::title;
use crate::report::{CaseReport, Outcome, Report};

/// The opening and closing markers around the generated table in a Markdown file.
pub const MARKS: (&str, &str) = ("<!-- promises:begin -->\n", "<!-- promises:end -->");

/// A narrower terminal would leave an answer only a few words on each line.
const COLUMNS_MIN: usize = 100;

impl PromiseRow {
    /// The answer with its reason.
    pub fn in_words(&self) -> String {
        match (&self.shown, &self.reason) {
            (Some(shown), Some(reason)) => format!("{shown}; {reason}"),
            (None, Some(reason)) => format!("{}: {reason}", self.answer.word()),
            (_, None) => self.answer.word().to_owned(),
        }
    }

    /// The row's CSS class.
    pub fn style(&self) -> &'static str {
        match self.answer {
            Answer::Kept => "good",
            Answer::Broken => "bad",
            Answer::NotOffered | Answer::NotJudged => "quiet",
        }
    }

    /// The answer, with what the expectations say of it.
    fn beside_expectations(&self) -> String {
        let cell = self.in_words();
        match self.expected_answer {
            _ if self.is_expected => format!("{cell} (expected)"),
            Some(before) if before != self.answer => {
                format!("{cell} (the expectations say: {})", before.word())
            }
            _ => cell,
        }
    }

    /// The answer as a Markdown cell. It is escaped, because a reason may quote an error name from the service.
    fn in_markdown(&self) -> String {
        let mut cell = String::new();
        for character in sanitised(&self.in_words()).replace('\n', " ").chars() {
            if "\\|`*_[]<>&".contains(character) {
                cell.push('\\');
            }
            cell.push(character);
        }
        match self.answer {
            Answer::Broken => cell.replacen("broken", "**broken**", 1),
            _ => cell,
        }
    }

    /// The command that shows its failure.
    fn repeat<'a>(&self, report: &'a Report) -> Option<&'a str> {
        let case = report.cases.iter().find(|it| Some(&it.id) == self.case.as_ref())?;
        Some(&case.repeat)
    }
}

fn name(report: &Report) -> String {
    title(&report.target.name, &report.target.versions)
}

/// The report for a terminal. Unless a report of the cases follows, it ends with the `outcome`, and after a pass with
/// the command `next`, which is stricter.
pub fn text(report: &Report, outcome: Option<&Outcome>, next: &str, columns: Option<usize>) -> String {
    let rows = &report.promises;
    let width = rows.iter().map(|it| it.text.len()).max().unwrap_or(0);
    let mut table = Lines::new(2, width + 1, columns.map(|it| it.max(COLUMNS_MIN)));
    for row in rows {
        table.line(row.text, &row.beside_expectations());
    }
    let mut foot = Lines::new(0, 9, columns);
    let left_out = distinct(rows.iter().flat_map(|it| &it.left_out));
    foot.line("left out", &left_out.join("; "));
    for seen in distinct(rows.iter().flat_map(|it| &it.seen)) {
        foot.line("seen", seen);
    }
    if let Some(outcome) = outcome {
        let mut label = "details";
        let mut commands = Vec::from_iter(rows.iter().filter_map(|it| it.repeat(report)));
        commands.dedup();
        for command in commands {
            foot.command(std::mem::take(&mut label), command);
        }
        let sample = format!("{}, {:.1} s", extent(report), report.took_s);
        foot.line("result", &format!("{} ({sample})", outcome.text));
        if outcome.status == 0 {
            foot.command("next", next);
        }
    }
    let clock = match report.target.movable_clock {
        true => "with a clock that Lookback moves",
        false => "in real time",
    };
    let head = sanitised(&format!("{}, {clock}", name(report)));
    let unexpected = rows.iter().filter(|it| !it.is_expected);
    let failure_reports = unexpected.filter_map(|it| it.failure_report.as_ref());
    let failure_reports = String::from_iter(failure_reports.map(|it| it.text(columns) + "\n"));
    format!("{head}\n\n{}\n{failure_reports}{}", table.text(), foot.text())
}

/// The texts without repetitions, because several rows may rest on the same programs.
fn distinct<'t>(texts: impl Iterator<Item = &'t String>) -> Vec<&'t str> {
    let mut known = BTreeSet::new();
    let new = texts.filter(|it| known.insert(*it));
    new.map(String::as_str).collect()
}

/// How many cases and generated programs have run.
pub fn extent(report: &Report) -> String {
    let is_generated = |it: &&CaseReport| it.id.starts_with(GENERATED);
    let generated_count = report.cases.iter().filter(is_generated).count();
    let cases = counted(report.cases.len() - generated_count, "case");
    match generated_count {
        0 => cases,
        count => format!("{cases} and {}", counted(count, "generated program")),
    }
}

/// The table of a page.
pub fn section(report: &Report) -> Html {
    html! {
        h2 { "Promises" }
        table.paths {
            @for row in &report.promises {
                tr {
                    th scope="row" { (row.text) }
                    td class=(row.style()) {
                        @match &row.case {
                            Some(id) => a href={ "#" (id) } { (row.beside_expectations()) },
                            None => (row.beside_expectations()),
                        }
                        @if !row.left_out.is_empty() { "; left out: " (row.left_out.join("; ")) }
                        @for seen in &row.seen { "; " (seen) }
                    }
                }
            }
        }
    }
}

/// A JUnit test for each promise. None fails unless the promises `decide` the outcome.
pub fn junit_tests(report: &Report, decide: bool) -> impl Iterator<Item = Test> {
    report.promises.iter().map(move |row| Test {
        suite: PROFILE.to_owned(),
        class: row.id.to_owned(),
        name: row.text.to_owned(),
        status: match row.answer {
            Answer::Kept => Status::Passed,
            _ if decide && row.fails() => Status::Unexpected,
            _ if decide && row.is_inconclusive() => Status::NotJudged,
            _ => Status::Expected,
        },
        kind: row.answer.word().to_owned(),
        message: row.in_words(),
        details: row.repeat(report).unwrap_or_default().to_owned(),
        took_s: 0.0,
    })
}

/// A table with a row for each promise and a column for each report.
pub fn markdown(reports: &[Report]) -> String {
    let line = |first: &str, cell: &dyn Fn(&Report) -> String| {
        let cells = Vec::from_iter(reports.iter().map(cell));
        format!("| {first} | {} |\n", cells.join(" | "))
    };
    let mut table = line("promise", &name) + &line("---", &|_| "---".to_owned());
    for (index, promise) in crate::check::Promise::all().iter().enumerate() {
        table += &line(&promise.text, &|report| {
            let cell = report.promises.get(index).map(PromiseRow::in_markdown);
            cell.unwrap_or_default()
        });
    }
    table
}
