//! The one form in which `check`, `explore`, their gates and `soak` tell a failure: a title, the calls that matter, what was
//! expected and what came, the promise, and the command that repeats it.

pub mod plain;

use maud::{Markup, html};

use crate::lines::{Lines, wrapped};

/// The most lines of a story, before they are wrapped.
const LINES_MAX: usize = 15;
/// How many failures of a report get a story, and how many more a line.
const STORIES_MAX: usize = 3;
const NAMED_MAX: usize = 10;
/// The most characters of the failing call or of a fact, and of an earlier call.
const TEXT_CHARS_MAX: usize = 320;
const EARLIER_CHARS_MAX: usize = 140;

/// What a failure does to a user, the worst first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    WrongItems,
    Crash,
    Rejection,
    Acceptance,
    #[default]
    Field,
}

/// A call, a restart, or whatever else has happened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Event {
    /// The seconds since the start.
    pub at_s: u64,
    pub operation: String,
    pub details: String,
}

impl Event {
    pub fn new(at_s: f64, operation: &str, details: &str) -> Self {
        Self {
            at_s: at_s as u64,
            operation: operation.to_owned(),
            details: details.replace('\n', " "),
        }
    }
}

#[derive(Clone, Debug, Default)]
pub struct Story {
    pub severity: Severity,
    pub title: String,
    /// What follows the title where the failure gets only a line.
    pub note: String,
    /// Whether it never gets more, because another story tells the same.
    pub is_repetition: bool,
    /// The last one has shown the failure.
    pub events: Vec<Event>,
    facts: Vec<(String, String)>,
    /// They are copied, so they are never shortened or wrapped.
    commands: Vec<(String, String)>,
}

impl Story {
    pub fn new(severity: Severity, title: impl Into<String>) -> Self {
        let title = title.into();
        Self {
            severity,
            title,
            ..Self::default()
        }
    }

    /// Adds a line, unless its text is empty.
    pub fn fact(&mut self, label: &str, text: &str) {
        let text = plain::cut(&text.replace('\n', " "), TEXT_CHARS_MAX);
        (self.facts).extend((!text.is_empty()).then(|| (label.to_owned(), text)));
    }

    /// Adds what was `expected` and what came. If their [plain] forms would hide the difference, they stay as they are.
    pub fn sides(&mut self, expected: &str, others: &[(&str, &str)]) {
        let is_like = |it: &(&str, &str)| {
            plain::text(expected).ends_with(&plain::text(it.1))
                || plain::has_namesakes([expected, it.1])
        };
        let is_raw = others.last().is_some_and(is_like);
        for (label, raw) in [("expected", expected)].iter().chain(others) {
            let plain = plain::text(raw);
            self.fact(label, if is_raw { raw } else { &plain });
        }
    }

    pub fn command(&mut self, label: &str, command: &str) {
        self.commands.push((label.to_owned(), command.to_owned()));
    }

    /// The latest events that fit, each as a line. Times are left out if none has passed.
    fn event_lines(&self) -> Vec<String> {
        let room = LINES_MAX.saturating_sub(1 + self.facts.len() + self.commands.len());
        let omitted = match self.events.len().saturating_sub(room.max(2)) {
            0 => 0,
            count => count + 1,
        };
        let shown = || self.events.iter().skip(omitted);
        let times = shown().filter(|it| it.at_s > 0);
        let time_width = times
            .map(|it| plain::time(it.at_s).len() + 2)
            .max()
            .unwrap_or(0);
        let calls = shown().filter(|it| !it.details.is_empty());
        let width = calls.map(|it| it.operation.len()).max().unwrap_or(0);
        let mut lines = Vec::from_iter((omitted > 0).then(|| format!("({omitted} earlier calls)")));
        for (event, later) in shown().zip((0..shown().len()).rev()) {
            let (time, operation) = (plain::time(event.at_s) + "  ", &event.operation);
            let chars_max = match later {
                0 => TEXT_CHARS_MAX,
                _ => EARLIER_CHARS_MAX,
            };
            let details = plain::cut(&event.details, chars_max);
            let line = format!("{time:>time_width$.time_width$}{operation:width$}  {details}");
            lines.push(line.trim_end().to_owned());
        }
        lines
    }

    /// Everything below the title.
    pub fn body(&self, columns: Option<usize>) -> String {
        let events = self.event_lines().into_iter();
        let mut lines = Lines::new(2, 9, columns);
        (self.facts.iter()).for_each(|it| lines.line(&it.0, &it.1));
        (self.commands.iter()).for_each(|it| lines.command(&it.0, &it.1));
        String::from_iter(events.map(|it| wrapped(&format!("  {it}"), 6, columns))) + &lines.text()
    }

    pub fn text(&self, columns: Option<usize>) -> String {
        wrapped(&self.title, 6, columns) + &self.body(columns)
    }
}

/// The first stories, a line for each of the next, and a count of the rest with the `advice` on seeing it. `tell` renders one.
pub fn listing(stories: &[Story], advice: &str, tell: impl Fn(&Story) -> String) -> String {
    let first = stories.iter().take(STORIES_MAX);
    let (told, others) = stories.split_at(first.take_while(|it| !it.is_repetition).count());
    let (named, rest) = others.split_at(others.len().min(NAMED_MAX));
    let worst = rest
        .iter()
        .filter(|it| !it.is_repetition)
        .map(|it| it.severity)
        .min();
    let kind = match worst {
        Some(Severity::WrongItems) => ", some with lost or wrong items",
        Some(Severity::Crash) => ", some with a crash",
        Some(Severity::Rejection) => ", some with a rejected valid request",
        _ => "",
    };
    let rest = (!rest.is_empty()).then(|| format!("and {} more{kind}; {advice}", rest.len()));
    let lines = named.iter().map(|it| it.title.clone() + &it.note);
    let lines = String::from_iter(lines.chain(rest).map(|it| wrapped(&it, 6, None)));
    let blocks = told.iter().map(tell).chain([lines]);
    (blocks.filter(|it| !it.is_empty()).map(|it| it + "\n")).collect()
}

/// The first stories, for the top of a page.
pub fn section(stories: &[Story]) -> Markup {
    html! {
        @for story in stories.iter().take(STORIES_MAX).filter(|it| !it.is_repetition) {
            h2 { (story.title) }
            pre tabindex="0" { code { (story.body(None)) } }
        }
    }
}

#[cfg(test)]
mod tests;
