//! A comparison for the terminal.

use super::{Comparison, Entry};
use crate::lines::{Lines, wrapped};

/// How many entries of one kind are printed.
const ENTRIES_MAX: usize = 10;

impl Entry {
    /// Everything but the title.
    pub(super) fn details(&self, columns: Option<usize>) -> String {
        let mut lines = Lines::new(2, 9, columns);
        if let Some(sides) = &self.sides {
            lines.line("expected", &sides.expected);
            lines.line("baseline", &sides.baseline);
            lines.line("change", &sides.change);
        }
        for (label, text) in &self.facts {
            lines.line(label, text);
        }
        if let Some(command) = &self.repeat {
            lines.command("repeat", command);
        }
        lines.text()
    }
}

impl Comparison {
    /// The verdict, what keeps the gate from passing in full, and a line for each other entry.
    pub fn text(&self, columns: Option<usize>) -> String {
        let (mut text, failing) = (format!("{}\n\n", self.conclusion()), self.failing());
        for entry in failing.iter().take(ENTRIES_MAX) {
            let title = format!("{}: {}", entry.standing.label(), entry.title);
            text += &(wrapped(&title, 2, columns) + &entry.details(columns) + "\n");
        }
        let mut lines = Lines::new(0, 14, columns);
        let more = |count: usize| format!("and {count} more, which --html shows");
        if let Some(count @ 1..) = failing.len().checked_sub(ENTRIES_MAX) {
            lines.line("", &more(count));
        }
        for (standing, entries) in self.passing() {
            for entry in entries.iter().take(ENTRIES_MAX) {
                lines.line(standing.label(), &entry.title);
            }
            if let Some(count @ 1..) = entries.len().checked_sub(ENTRIES_MAX) {
                lines.line(standing.label(), &more(count));
            }
        }
        lines.line("compared", &self.extent);
        // The end of a log is what a CI system shows.
        if !failing.is_empty() {
            lines.line("result", &self.conclusion());
        }
        text + &lines.text()
    }
}
