//! The one form in which `check`, `explore`, their gates and `soak` tell a failure: a title, the calls that matter, what was
//! expected and what came, the promise, and the command that repeats it.

pub mod plain;

use maud::{Markup, html};

use crate::lines::{Lines, wrapped};

/// The most lines of a story, before they are wrapped.
const LINES_MAX: usize = 15;
/// How many failures of a report get a story, and how many more a line.
pub const STORIES_MAX: usize = 3;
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

impl Severity {
    /// What a count of failures must not hide.
    fn words(self) -> Option<&'static str> {
        match self {
            Self::WrongItems => Some("lost or wrong items"),
            Self::Crash => Some("crashes"),
            Self::Rejection => Some("rejected valid requests"),
            Self::Acceptance | Self::Field => None,
        }
    }
}

/// A call, a restart, or whatever else has happened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Event {
    /// The seconds since the start.
    pub at_s: u64,
    pub operation: String,
    pub details: String,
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
        self.facts
            .extend((!text.is_empty()).then(|| (label.to_owned(), text)));
    }

    /// Adds what was expected and what came, as they are if only their [plain] forms would be equal.
    pub fn sides<const N: usize>(&mut self, sides: [(&str, &str); N]) {
        let plain = sides.map(|it| plain::text(it.1));
        let is_blurred = plain
            .first()
            .zip(plain.last())
            .is_some_and(|(expected, got)| expected.ends_with(got));
        for ((label, raw), plain) in sides.iter().zip(&plain) {
            self.fact(label, if is_blurred { raw } else { plain });
        }
    }

    pub fn command(&mut self, label: &str, command: &str) {
        self.commands.push((label.to_owned(), command.to_owned()));
    }

    /// The latest events that fit, each as a line. Times are left out if none has passed.
    fn event_lines(&self) -> Vec<String> {
        let room = LINES_MAX
            .saturating_sub(1 + self.facts.len() + self.commands.len())
            .max(2);
        let omitted = if self.events.len() > room {
            self.events.len() + 1 - room
        } else {
            0
        };
        let shown = self.events.get(omitted..).unwrap_or_default();
        let times = Vec::from_iter(shown.iter().map(|it| plain::time(it.at_s) + "  "));
        let time_width = times
            .last()
            .filter(|_| shown.iter().any(|it| it.at_s > 0))
            .map_or(0, String::len);
        let width = shown
            .iter()
            .filter(|it| !it.details.is_empty())
            .map(|it| it.operation.len())
            .max()
            .unwrap_or(0);
        let lines = shown
            .iter()
            .zip(&times)
            .enumerate()
            .map(|(index, (it, time))| {
                let chars_max = if index + 1 == shown.len() {
                    TEXT_CHARS_MAX
                } else {
                    EARLIER_CHARS_MAX
                };
                let line = format!(
                    "{time:>time_width$.time_width$}{:width$}  {}",
                    it.operation,
                    plain::cut(&it.details, chars_max)
                );
                line.trim_end().replace('\n', " ")
            });
        (omitted > 0)
            .then(|| format!("({omitted} earlier calls)"))
            .into_iter()
            .chain(lines)
            .collect()
    }

    /// Everything below the title.
    pub fn body(&self, columns: Option<usize>) -> String {
        let events = self.event_lines().into_iter();
        let mut lines = Lines::new(2, 9, columns);
        self.facts
            .iter()
            .for_each(|(label, it)| lines.line(label, it));
        self.commands
            .iter()
            .for_each(|(label, it)| lines.command(label, it));
        String::from_iter(events.map(|it| wrapped(&format!("  {it}"), 6, columns))) + &lines.text()
    }

    pub fn text(&self, columns: Option<usize>) -> String {
        wrapped(&self.title, 6, columns) + &self.body(columns)
    }
}

/// The first stories, a line for each of the next, and a count of the rest with the `advice` on seeing it. `tell` renders one.
pub fn listing(
    stories: &[Story],
    advice: &str,
    columns: Option<usize>,
    tell: impl Fn(&Story) -> String,
) -> String {
    let count = stories
        .iter()
        .take(STORIES_MAX)
        .take_while(|it| !it.is_repetition)
        .count();
    let (told, others) = stories.split_at(count);
    let (named, rest) = others.split_at(others.len().min(NAMED_MAX));
    let mut kinds = Vec::from_iter(
        rest.iter()
            .filter(|it| !it.is_repetition)
            .filter_map(|it| it.severity.words()),
    );
    kinds.dedup();
    let kinds = if kinds.is_empty() {
        String::new()
    } else {
        format!(", among them {}", kinds.join(", "))
    };
    let rest = (!rest.is_empty()).then(|| format!("and {} more{kinds}; {advice}", rest.len()));
    let lines = named
        .iter()
        .map(|it| it.title.clone() + &it.note)
        .chain(rest);
    let lines = String::from_iter(lines.map(|it| wrapped(&it, 6, columns)));
    let blocks = told
        .iter()
        .map(tell)
        .chain((!lines.is_empty()).then_some(lines));
    blocks.map(|it| it + "\n").collect()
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
