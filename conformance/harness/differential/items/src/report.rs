//! The text of the report about item programs.
//!
//! Differences between the two services are grouped into classes, called
//! [causes](crate::difference::ItemCause). A cause is classified if it matches an entry in the target's
//! file of known differences ([`KnownCauses`]). A *gap* is something that the run has left untested or undecided, such
//! as a request parameter that no program has used.

use std::fmt::Write as _;

use lookback_command::counted;

use crate::coverage::CallCounts;
use crate::known::KnownCauses;
use crate::results::ItemReport;

/// The lower bound on the duration when the rate of steps is computed, to avoid dividing by zero.
const DURATION_S_MIN: f64 = 1e-9;

/// The text report truncates each request and response to this many characters.
const SHOWN_CHARS_MAX: usize = 600;

impl ItemReport {
    /// The summary lines about item programs: how much ran, and what was not judged.
    pub fn outline(&self) -> String {
        let mut text = String::new();
        // A cause is without evidence if neither documentation nor a record of DynamoDB says that the model is right.
        let without_evidence_count = self.without_evidence().count();
        let known_count = self.causes.len() - self.new_causes().count() - without_evidence_count;
        self.write_heading(&mut text, known_count);
        text += &self.excused_text();
        if let Some(first) = self.gaps.first() {
            let more = match self.gaps.len() - 1 {
                0 => String::new(),
                count => format!(", and {count} more"),
            };
            let _ = writeln!(text, "  not reached: {first}{more}");
        }
        text
    }

    /// The outline, followed by every cause and the coverage.
    pub fn details(&self, known: &KnownCauses) -> String {
        let mut text = self.outline();
        self.write_new_causes(&mut text);
        self.write_known_causes(&mut text, known);
        let _ = writeln!(text, "\n{}", self.coverage_text());
        // The outline has named the first gap.
        for gap in self.gaps.iter().skip(1) {
            let _ = writeln!(text, "  not reached: {gap}");
        }
        text
    }

    /// Writes each new cause with its severity (its *tier*), and with one request and both responses as an example.
    fn write_new_causes(&self, text: &mut String) {
        for report in self.new_causes() {
            let tier = report.cause.tier().word().to_uppercase();
            let heading = report.cause.heading();
            let _ = writeln!(text, "\n{tier}: {heading} (seen {})", report.count());
            let _ = writeln!(text, "  request   {}", truncate(report.first_request()));
            let _ = writeln!(text, "  expected  {}", truncate(&report.expected));
            let _ = writeln!(text, "  found     {}", truncate(&report.found));
        }
    }

    /// Writes how often each entry of `known` has matched a difference.
    fn write_known_causes(&self, text: &mut String, known: &KnownCauses) {
        let counts = self.seen();
        if !counts.is_empty() {
            let _ = writeln!(text, "\nclassified: how often the causes were seen");
        }
        for (index, count) in counts {
            if let Some(classification) = known.causes.get(index) {
                let class = classification.class.words();
                let _ = writeln!(text, "  {count:6}  {} ({class})", classification.about);
            } else {
                // The index after the last entry stands for the differences that an option excuses.
                let _ = writeln!(text, "  {count:6}  expected, or below --tier");
            }
        }
    }

    /// Writes how much ran, and what was not counted or compared. `known_count` is the number of causes that are known
    /// or excused.
    fn write_heading(&self, text: &mut String, known_count: usize) {
        let rate = self.steps as f64 / self.took_s.max(DURATION_S_MIN);
        let _ = writeln!(
            text,
            "items: {} in {}, {:.1} s, {rate:.0} steps/s",
            counted(self.steps, "step"),
            counted(self.programs, "program"),
            self.took_s
        );
        if known_count > 0 {
            let kinds = counted(known_count, "kind");
            let _ = writeln!(
                text,
                "  not counted: {kinds} of difference, which --target or --expectations lists, or --tier leaves out"
            );
        }
        if self.indeterminate > 0 {
            let _ = writeln!(
                text,
                "  not compared: {} with a throttle or HTTP 502 to 504",
                counted(self.indeterminate, "answer")
            );
        }
        if self.deaths > 0 {
            let _ = writeln!(text, "  the service was gone {} and came back", counted(self.deaths, "time"));
        }
        if !self.missing.is_empty() {
            let missing = self.missing.join(", ");
            let _ = writeln!(text, "  the service does not have: {missing}");
        }
    }

    /// A line for each operation, with its calls, how many of its parameters were used, and the errors that it has
    /// returned.
    fn coverage_text(&self) -> String {
        let mut text = "reached (sent, accepted):\n".to_owned();
        for (operation, counts) in &self.coverage.operations {
            let CallCounts { sent, accepted } = counts;
            let parameter_count = self.coverage.parameter_count(operation.into());
            // A single digit is padded, so that the nouns line up.
            let padding = if parameter_count < 10 { " " } else { "" };
            let parameters = counted(parameter_count, "parameter");
            let _ = write!(text, "  {operation:20} {sent:7} {accepted:7}  {padding}{parameters}");
            let errors = self.coverage.errors_of(operation.into());
            if !errors.is_empty() {
                let _ = write!(text, "; {}", errors.join(", "));
            }
            text.push('\n');
        }
        text.trim_end().to_owned()
    }
}

/// Cuts a request or a response to the length that a report shows.
pub fn truncate(text: &str) -> String {
    match text.char_indices().nth(SHOWN_CHARS_MAX) {
        Some((at, _)) => format!("{}...", text.get(..at).unwrap_or_default()),
        None => text.to_owned(),
    }
}
