//! The report of a differential test that sends programs to a target and a reference service.
//!
//! Differences between the two services are grouped into classes, called causes ([`Cause`](crate::judge::items::difference::Cause)). A cause is classified if
//! it matches an entry in the target's file of known differences ([`KnownCauses`]).

pub mod agreement;
pub mod corpus;
mod exploration;
mod recovery;
pub mod table;

use std::fmt::Write as _;

use lookback_command::counted;

use crate::judge::items::known::KnownCauses;
pub use crate::judge::items::results::{CauseReport, Report, RunInfo, VERSION};

// Former names, kept for compatibility.
#[allow(deprecated)]
pub use crate::compat::{About, Line};

/// The text report truncates each request and response to this many characters.
const SHOWN_CHARS_MAX: usize = 600;
/// The text report shows so many unclassified causes with an example, and names so many more.
const CAUSES_SHOWN_MAX: usize = 5;
const CAUSES_NAMED_MAX: usize = 15;

impl Report {
    /// The causes and the coverage, for a terminal.
    pub(crate) fn details(&self, known: &KnownCauses) -> String {
        let mut text = String::new();
        let counts = self.seen();
        let open_count = self.without_evidence().count();
        let classified_count = self.causes.len() - self.unjudged().count() - open_count;
        self.write_heading(&mut text, classified_count);
        if open_count > 0 {
            let _ = writeln!(
                text,
                "differences from the model: {} without a clause or a record; only --strict counts them",
                counted(open_count, "further cause")
            );
        }
        for cause_report in self.unjudged().take(CAUSES_SHOWN_MAX) {
            cause_report.write(&mut text);
        }
        let others = Vec::from_iter(self.unjudged().skip(CAUSES_SHOWN_MAX));
        if !others.is_empty() {
            let more = counted(others.len(), "more cause");
            let _ = writeln!(
                text,
                "\nand {more} (--json has them all), the most severe first:"
            );
        }
        for it in others.iter().take(CAUSES_NAMED_MAX) {
            let (tier, heading) = (it.cause.tier().word(), it.cause.heading());
            let _ = writeln!(text, "  {:6}  {tier}: {heading}", it.count());
        }
        if !counts.is_empty() {
            let _ = writeln!(text, "\nclassified: how often the causes were seen");
        }
        for (index, count) in counts {
            if let Some(classification) = known.causes.get(index) {
                let class = classification.class.words();
                let _ = writeln!(text, "  {count:6}  {} ({class})", classification.about);
            } else {
                let _ = writeln!(text, "  {count:6}  expected, or below --tier");
            }
        }
        // It says what a pass is worth. Beside many causes, it would push those off the screen.
        if others.is_empty() {
            let _ = writeln!(text, "\n{}", self.coverage_text());
        }
        for gap in &self.gaps {
            let _ = writeln!(text, "  not reached: {gap}");
        }
        text
    }

    fn write_heading(&self, text: &mut String, classified_count: usize) {
        let rate = self.steps as f64 / self.took_s.max(1e-9);
        let _ = writeln!(
            text,
            "items: {} in {}, {:.1} s, {rate:.0} steps/s",
            counted(self.steps, "step"),
            counted(self.programs, "program"),
            self.took_s
        );
        let rejected = self.steps.saturating_sub(self.accepted);
        let _ = writeln!(
            text,
            "{} accepted, {rejected} rejected; {} answered differently: {} classified, {} not",
            self.accepted,
            self.differences,
            counted(classified_count, "cause"),
            self.unjudged().count()
        );
        if self.indeterminate > 0 {
            let _ = writeln!(
                text,
                "not compared: {} with a throttle or HTTP 502 to 504",
                counted(self.indeterminate, "answer")
            );
        }
        if self.deaths > 0 {
            let _ = writeln!(
                text,
                "the service was gone {} and came back",
                counted(self.deaths, "time")
            );
        }
        if !self.missing.is_empty() {
            let missing = self.missing.join(", ");
            let _ = writeln!(text, "the service does not have: {missing}");
        }
    }

    fn coverage_text(&self) -> String {
        let mut text = "reached (sent, accepted):\n".to_owned();
        for (name, counts) in &self.coverage.operations {
            let parameter_count = |prefix: &str| {
                let names = self.coverage.parameters.keys();
                names
                    .filter(|parameter| parameter.split('.').next() == Some(prefix))
                    .count()
            };
            let errors: Vec<&str> = self
                .coverage
                .errors
                .keys()
                .filter_map(|error| error.strip_prefix(name.as_str())?.strip_prefix(' '))
                .collect();
            let count = parameter_count(name);
            // A single digit is padded, so that the nouns line up.
            let padding = if count < 10 { " " } else { "" };
            let _ = writeln!(
                text,
                "  {name:20} {:7} {:7}  {padding}{}{}{}",
                counts.sent,
                counts.accepted,
                counted(count, "parameter"),
                if errors.is_empty() { "" } else { "; " },
                errors.join(", ")
            );
        }
        text.trim_end().to_owned()
    }
}

impl CauseReport {
    pub(crate) fn write(&self, text: &mut String) {
        let cause = &self.cause;
        let (program, request) = self.first();

        let _ = writeln!(
            text,
            "\n{}: {} (seen {}, first in program {program})",
            cause.tier().word().to_uppercase(),
            cause.heading(),
            self.count()
        );
        let _ = writeln!(text, "  request   {}", truncate(request));
        let _ = writeln!(text, "  expected  {}", truncate(&self.expected));
        let _ = writeln!(text, "  found     {}", truncate(&self.found));
    }
}

pub(crate) fn truncate(text: &str) -> String {
    match text.char_indices().nth(SHOWN_CHARS_MAX) {
        Some((at, _)) => format!("{}...", text.get(..at).unwrap_or_default()),
        None => text.to_owned(),
    }
}
