//! Prints how a changed build of a service compares with its baseline, for the terminal.

use lookback_command::counted;
use lookback_reporting::failure_report::{self, FailureReport, Severity};
use lookback_reporting::lines::{Lines, wrapped};

use super::{BaselineStanding, Comparison, Entry};

/// How many entries are printed for each kind of difference (standing) that passes.
const ENTRIES_MAX: usize = 10;

impl Entry {
    /// The title, and the first case that shows the entry.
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

    /// The entry as a failure report. If only the title is listed, its note names the case and the `--accept` option.
    fn failure_report(&self) -> FailureReport {
        let title = format!("{}: {}", self.standing.label(), self.heading());
        let mut failure_report = FailureReport::new(Severity::default(), title);
        failure_report.events.clone_from(&self.events);
        if let Some(sides) = &self.sides {
            let builds = [("baseline", &*sides.baseline), ("change", &sides.change)];
            failure_report.sides(&sides.expected, &builds);
        }
        let mut notes = Vec::from_iter(self.cases.first().map(|it| format!("--case {it}")));
        for (label, text) in &self.facts {
            match label.as_str() {
                "step" | "request" if !self.events.is_empty() => {}
                "clause" => failure_report.fact("rule", text),
                "accept" => {
                    failure_report.command(label, text);
                    notes.push(text.clone());
                }
                _ => failure_report.fact(label, text),
            }
        }
        if let Some(command) = &self.repeat {
            failure_report.command("repeat", command);
        }
        failure_report.note = String::from_iter(notes.iter().map(|it| format!(" ({it})")));
        failure_report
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
                // Users copy this option, so it must stay on one line.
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
    /// The conclusion, the promises, the failure reports of the failing entries, the recovery paths whose results have
    /// changed, and a line for each other entry.
    pub fn text(&self, columns: Option<usize>) -> String {
        let mut text = format!("{}\n", self.conclusion());
        if let Some(deciders) = &self.decided_by {
            text += &wrapped(&format!("decided by {deciders}"), 2, columns);
        }
        text += &format!("\n{}", self.promises_text(columns));
        let failure_reports = Vec::from_iter(self.in_full().into_iter().map(Entry::failure_report));
        let notes = self.with(BaselineStanding::Note);
        if self.is_verbose {
            let notes = notes.iter().map(|it| it.failure_report());
            let in_full = failure_reports.into_iter().chain(notes);
            text.extend(in_full.map(|it| it.text(columns) + "\n"));
        } else {
            text += &failure_report::listing(&failure_reports, "--html shows all", |it| it.text(columns));
        }
        if !self.changed_rows.is_empty() {
            let mut rows = Lines::new(2, 19, columns);
            for row in &self.changed_rows {
                let both = format!("was: {}\nnow: {}", row.baseline, row.change);
                rows.line(&row.path, &both);
            }
            text += &format!("what comes back\n{}\n", rows.text());
        }
        let mut lines = Lines::new(0, 14, columns);
        let more = |count: usize| format!("and {count} more, which --html shows");
        let entries_max = if self.is_verbose { usize::MAX } else { ENTRIES_MAX };
        let passing = self.passing();
        for (standing, entries) in passing.filter(|(it, _)| *it != BaselineStanding::Note) {
            for entry in entries.iter().take(entries_max) {
                lines.line(standing.label(), &entry.outline());
                if let (BaselineStanding::LeftOut, [], Some((count, why))) =
                    (standing, entry.cases.as_slice(), entry.facts.first())
                {
                    lines.line("", &format!("{count}: {why}"));
                }
                // It passes, but this place was right before.
                if let (BaselineStanding::Different, Some(sides)) = (standing, &entry.sides) {
                    lines.line("", &format!("expected {}, now {}", sides.expected, sides.change));
                }
            }
            if let Some(count @ 1..) = entries.len().checked_sub(entries_max) {
                lines.line(standing.label(), &more(count));
            }
        }
        if !notes.is_empty() {
            let changes = counted(notes.len(), "change");
            let advice = if self.is_verbose { "" } else { ": see --verbose" };
            let line = format!("{changes} without harm, for which only --strict fails{advice}");
            lines.line("notes", &line);
        }
        let [baseline, change] = self.column_headings();
        lines.line("builds", &format!("{change} against {baseline}"));
        lines.line("compared", &self.extent);
        // The end of a log is what a CI system shows.
        if self.exit_status() != 0 {
            lines.line("result", &self.conclusion());
        }
        text + &lines.text() + &self.whole_evidence().exclusions()
    }
}
