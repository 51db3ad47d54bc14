//! A *failure report* is the one form in which `check`, `explore` and `soak` describe a failure. The commands fill in a
//! [`FailureReport`], and this module lays it out for a terminal or a page:
//!
//! ```text
//! point in time: missing items                        the title
//!   00:00:00  PutItem  music {pk: "a"}                the events: the calls that matter
//!   00:11:00  Scan     copy
//!   expected  the item {pk: "a"}                      the facts
//!   got       nothing
//!   repeat    lookback check ...                      the commands
//! ```
//!
//! Whoever builds a failure report chooses its events, and every one of them is shown. A long line is
//! [summarised](summary).

pub mod plain;
mod summary;
mod truncated;

use maud::{Html, html};

use crate::lines::{Lines, wrapped};
use summary::{Keywords, summarised};

/// How many failures of a report are shown in full.
const FULL_REPORTS_MAX: usize = 3;
/// How many further failures are listed by their titles.
const TITLES_MAX: usize = 10;
/// A longer fact is summarised.
const FACT_CHARS_MAX: usize = 320;
/// The details of a longer call are summarised. The failing call gets more room, because any part of it may be the
/// culprit.
const FAILING_CALL_CHARS_MAX: usize = 1500;
const EARLIER_CALL_CHARS_MAX: usize = 200;
/// A text that cannot be summarised, such as a line of a service's log, ends here.
const FOREIGN_CHARS_MAX: usize = 2000;

const INDENT: usize = 2;
const LABEL_WIDTH: usize = 9;
/// The indentation of the continuation of a wrapped title or event.
const HANGING_INDENT: usize = 6;

/// What a failure does to a user, the worst first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// Items are lost or wrong.
    WrongItems,
    Crash,
    /// A valid request is rejected.
    Rejection,
    /// An invalid request is accepted.
    Acceptance,
    /// A field of a response is wrong.
    #[default]
    Field,
}

/// A call, a restart, or whatever else has happened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Event {
    /// The seconds since the start.
    pub at_s: u64,
    /// The name of the operation, or a remark in parentheses if the event is no call.
    pub operation: String,
    /// The request. Empty if the event is no call.
    pub details: String,
}

impl Event {
    pub fn new(at_s: f64, operation: &str, details: &str) -> Self {
        Self { at_s: at_s as u64, operation: operation.to_owned(), details: details.replace('\n', " ") }
    }
}

#[derive(Clone, Debug)]
struct LabelledText {
    label: String,
    text: String,
}

/// The description of one failure.
#[derive(Clone, Debug, Default)]
pub struct FailureReport {
    pub severity: Severity,
    pub title: String,
    /// Appended to the title when a report lists only the title.
    pub note: String,
    /// Whether an earlier failure report has the same cause. A report then lists only the title.
    pub is_repetition: bool,
    /// The last event is the one that has shown the failure.
    pub events: Vec<Event>,
    facts: Vec<LabelledText>,
    /// The expected and the wrong value. When a long call is summarised, the entries that mention their words are kept.
    sides: Vec<String>,
    /// Users copy these, so they are never shortened or wrapped.
    commands: Vec<LabelledText>,
}

impl FailureReport {
    pub fn new(severity: Severity, title: impl Into<String>) -> Self {
        Self { severity, title: title.into(), ..Self::default() }
    }

    /// Adds a labelled line, unless its text is empty.
    pub fn fact(&mut self, label: &str, text: &str) {
        self.summarised_fact(label, text, &Keywords::default());
    }

    fn summarised_fact(&mut self, label: &str, text: &str, keywords: &Keywords<'_>) {
        if text.is_empty() {
            return;
        }
        let summary = summarised(&text.replace('\n', " "), FACT_CHARS_MAX, keywords);
        self.facts.push(LabelledText { label: label.to_owned(), text: plain::cut(&summary, FOREIGN_CHARS_MAX) });
    }

    /// Adds a fact for what was `expected`, and one for each of the `results`, which are pairs of a label and a text.
    /// The last result is the wrong one.
    ///
    /// The texts are shown in their short, [plain] forms, unless that would hide how the wrong result differs from the
    /// expected one.
    pub fn sides(&mut self, expected: &str, results: &[(&str, &str)]) {
        let wrong = results.last().map_or("", |(_label, wrong)| wrong);
        let needs_raw_texts = !results.is_empty() && look_alike_when_plain(expected, wrong);
        let is_listing_of_namesakes = wrong.starts_with('[') && plain::confuses_arns(expected, wrong);
        let shown = |raw_text: &str| {
            if is_listing_of_namesakes {
                plain::text_with_ids(raw_text)
            } else if needs_raw_texts {
                plain::with_moments(raw_text)
            } else {
                plain::text(raw_text)
            }
        };
        let compared = [shown(expected), shown(wrong)];
        let [shown_expected, shown_wrong] = &compared;
        let differences = Keywords::telling_apart(shown_expected, shown_wrong);
        self.summarised_fact("expected", shown_expected, &differences);
        for (label, raw_text) in results {
            self.summarised_fact(label, &shown(raw_text), &differences);
        }
        self.sides.extend(compared);
    }

    /// The text of the first fact with this label.
    pub fn fact_of(&self, label: &str) -> Option<&str> {
        let fact = self.facts.iter().find(|fact| fact.label == label)?;
        Some(&fact.text)
    }

    pub fn command(&mut self, label: &str, command: &str) {
        self.commands.push(LabelledText { label: label.to_owned(), text: command.to_owned() });
    }

    /// A line for each event, in three columns: time, operation and details.
    fn event_lines(&self) -> Vec<String> {
        let has_time_passed = self.events.iter().any(|event| event.at_s > 0);
        let mut time_width = 0;
        let mut operation_width = 0;
        for event in &self.events {
            time_width = time_width.max(plain::time(event.at_s).len());
            // A remark has nothing to its right, so it need not widen the column.
            if !event.details.is_empty() {
                operation_width = operation_width.max(event.operation.len());
            }
        }

        let keywords = Keywords::of(self.sides.iter().map(String::as_str));
        let mut lines = Vec::new();
        for (index, event) in self.events.iter().enumerate() {
            let mut line = String::new();
            if has_time_passed {
                line += &format!("{:>time_width$}  ", plain::time(event.at_s));
            }
            let is_failing_call = index + 1 == self.events.len();
            let chars_max = if is_failing_call { FAILING_CALL_CHARS_MAX } else { EARLIER_CALL_CHARS_MAX };
            let summary = summarised(&event.details, chars_max, &keywords);
            let details = plain::cut(&summary, FOREIGN_CHARS_MAX);
            line += &format!("{:operation_width$}  {details}", event.operation);
            lines.push(line.trim_end().to_owned());
        }
        lines
    }

    /// Everything below the title, wrapped at `columns` if that is given.
    pub fn body(&self, columns: Option<usize>) -> String {
        let mut body = String::new();
        for line in self.event_lines() {
            body += &wrapped(&(" ".repeat(INDENT) + &line), HANGING_INDENT, columns);
        }
        let mut lines = Lines::new(INDENT, LABEL_WIDTH, columns);
        for fact in &self.facts {
            lines.line(&fact.label, &fact.text);
        }
        for command in &self.commands {
            lines.command(&command.label, &command.text);
        }
        body + &lines.text()
    }

    /// The title and the body.
    pub fn text(&self, columns: Option<usize>) -> String {
        wrapped(&self.title, HANGING_INDENT, columns) + &self.body(columns)
    }
}

/// A text of about `chars_max` characters at most, for a line outside a failure report. Its lists and items lose whole
/// entries.
pub fn brief(text: &str, chars_max: usize) -> String {
    let summary = summarised(text, chars_max, &Keywords::default());
    plain::cut(&summary, FOREIGN_CHARS_MAX)
}

/// Whether a reader could not tell the two texts apart in their plain forms.
fn look_alike_when_plain(expected: &str, wrong: &str) -> bool {
    // An expectation may put words before its value, as in `an element {…}`, so only its end is compared.
    plain::text(expected).ends_with(&plain::text(wrong)) || plain::confuses_arns(expected, wrong)
}

/// Renders all failures of a run, which the caller has sorted by importance. The first few are rendered by
/// `render_in_full`, the next are listed by their titles, and the rest are only counted. `advice` says how to see
/// those.
pub fn listing(
    failure_reports: &[FailureReport],
    advice: &str,
    render_in_full: impl Fn(&FailureReport) -> String,
) -> String {
    let full_count = failure_reports
        .iter()
        .take(FULL_REPORTS_MAX)
        .take_while(|failure_report| !failure_report.is_repetition)
        .count();
    let (in_full, others) = failure_reports.split_at(full_count);
    let (by_title, only_counted) = others.split_at(others.len().min(TITLES_MAX));

    let mut titles = String::new();
    for failure_report in by_title {
        titles += &wrapped(&format!("{}{}", failure_report.title, failure_report.note), HANGING_INDENT, None);
    }
    if !only_counted.is_empty() {
        titles += &wrapped(&count_line(only_counted, advice), HANGING_INDENT, None);
    }

    let mut blocks: Vec<String> = in_full.iter().map(render_in_full).collect();
    blocks.push(titles);
    blocks.retain(|block| !block.is_empty());
    blocks.into_iter().map(|block| block + "\n").collect()
}

/// The line that counts the failures which are not listed. It warns if one of them is severe, and not a repetition.
fn count_line(failure_reports: &[FailureReport], advice: &str) -> String {
    let worst = failure_reports
        .iter()
        .filter(|failure_report| !failure_report.is_repetition)
        .map(|failure_report| failure_report.severity)
        .min();
    let warning = match worst {
        Some(Severity::WrongItems) => ", some with lost or wrong items",
        Some(Severity::Crash) => ", some with a crash",
        Some(Severity::Rejection) => ", some with a rejected valid request",
        Some(Severity::Acceptance | Severity::Field) | None => "",
    };
    format!("and {} more{warning}; {advice}", failure_reports.len())
}

/// The first failure reports, for the top of a page.
pub fn section(failure_reports: &[FailureReport]) -> Html {
    html! {
        @for failure_report in failure_reports.iter().take(FULL_REPORTS_MAX).filter(|it| !it.is_repetition) {
            h2 { (failure_report.title) }
            pre tabindex="0" { code { (failure_report.body(None)) } }
        }
    }
}

#[cfg(test)]
mod tests;
