//! Prints how a changed build of a service compares with its baseline, for the terminal.

use lookback_reporting::lines::Lines;
use lookback_reporting::story::{self, Severity, Story};

use super::{BaselineStanding, Comparison, Entry};

/// How many entries are printed of a standing that passes.
const ENTRIES_MAX: usize = 10;
/// A narrower terminal would leave the answer to a promise only a few words on each line.
const PROMISES_COLUMNS_MIN: usize = 100;

impl Entry {
    /// The title, and where to see it.
    pub(super) fn outline(&self) -> String {
        let title = match self.standing {
            BaselineStanding::Better => format!("this is fixed: {}", self.heading()),
            _ => self.heading().to_owned(),
        };
        match self.cases.as_slice() {
            [] => title,
            [id] => format!("{title} ({id})"),
            [id, others @ ..] => format!("{title} ({id}, and {} more)", others.len()),
        }
    }

    /// A line has room only for how to see it and how to accept it.
    fn story(&self) -> Story {
        let title = format!("{}: {}", self.standing.label(), self.heading());
        let mut story = Story::new(Severity::default(), title);
        story.events.clone_from(&self.events);
        if let Some(it) = &self.sides {
            let builds = [("baseline", &*it.baseline), ("change", &it.change)];
            story.sides(&it.expected, &builds);
        }
        let mut notes = Vec::from_iter(self.cases.first().map(|it| format!("--case {it}")));
        for (label, text) in &self.facts {
            match label.as_str() {
                "step" | "request" if !self.events.is_empty() => {}
                "clause" => story.fact("rule", text),
                "accept" => {
                    story.command(label, text);
                    notes.push(text.clone());
                }
                _ => story.fact(label, text),
            }
        }
        if let Some(command) = &self.repeat {
            story.command("repeat", command);
        }
        story.note = String::from_iter(notes.iter().map(|it| format!(" ({it})")));
        story
    }

    /// Everything but the title, for JUnit and annotations.
    pub(super) fn details(&self) -> String {
        let mut lines = Lines::new(2, 9, None);
        if let Some(sides) = &self.sides {
            lines.line("expected", &sides.expected);
            lines.line("baseline", &sides.baseline);
            lines.line("change", &sides.change);
        }
        for (label, text) in &self.facts {
            match label.as_str() {
                // It is copied, so it must stay on one line.
                "accept" => lines.command(label, text),
                _ => lines.line(label, text),
            }
        }
        if let Some(command) = &self.repeat {
            lines.command("repeat", command);
        }
        lines.text()
    }
}

impl Comparison {
    /// The balance, the rows that have changed, the stories of the failing entries, and a line for each other entry.
    pub fn text(&self, columns: Option<usize>) -> String {
        let mut text = format!("{}\n\n", self.conclusion());
        if let Some(width) = self.promises.iter().map(|it| it.path.len()).max() {
            let mut rows = Lines::new(2, width + 1, columns.map(|it| it.max(PROMISES_COLUMNS_MIN)));
            for row in &self.promises {
                match row.baseline == row.change {
                    true => rows.line(&row.path, &row.change),
                    false => rows.line(
                        &row.path,
                        &format!("was: {}\nnow: {}", row.baseline, row.change),
                    ),
                }
            }
            text += &format!("promises\n{}\n", rows.text());
        }
        if !self.changed_rows.is_empty() {
            let mut rows = Lines::new(2, 19, columns);
            for row in &self.changed_rows {
                let both = format!("was: {}\nnow: {}", row.baseline, row.change);
                rows.line(&row.path, &both);
            }
            text += &format!("what comes back\n{}\n", rows.text());
        }
        let stories = Vec::from_iter(self.in_full().into_iter().map(Entry::story));
        text += &story::listing(&stories, "--html shows all", |it| it.text(columns));
        let mut lines = Lines::new(0, 14, columns);
        let more = |count: usize| format!("and {count} more, which --html shows");
        for (standing, entries) in self.passing() {
            for entry in entries.iter().take(ENTRIES_MAX) {
                lines.line(standing.label(), &entry.outline());
                if let (BaselineStanding::LeftOut, [], Some((count, why))) =
                    (standing, entry.cases.as_slice(), entry.facts.first())
                {
                    lines.line("", &format!("{count}: {why}"));
                }
                // It passes, but this place was right before.
                if let (BaselineStanding::Different, Some(sides)) = (standing, &entry.sides) {
                    lines.line(
                        "",
                        &format!("expected {}, now {}", sides.expected, sides.change),
                    );
                }
            }
            if let Some(count @ 1..) = entries.len().checked_sub(ENTRIES_MAX) {
                lines.line(standing.label(), &more(count));
            }
        }
        lines.line("compared", &self.extent);
        // The end of a log is what a CI system shows.
        if self.exit_status() != 0 {
            lines.line("result", &self.conclusion());
        }
        text + &lines.text() + &self.whole_evidence().exclusions()
    }
}
