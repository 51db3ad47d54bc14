//! The report of a differential test that sends programs to a target and a reference service.
//!
//! Differences between the two services are grouped into classes, called causes ([`Cause`]). A cause is classified if
//! it matches an entry in the target's file of known differences ([`KnownCauses`]).

use std::collections::BTreeMap;
use std::fmt::Write as _;

use lookback_command::counted;
use serde::{Deserialize, Serialize};

use super::campaign::{CampaignResult, Example, Occurrences};
use super::coverage::Coverage;
use super::difference::Cause;
use super::known::{KnownCauses, Matchers};

// Former names, kept for compatibility.
#[allow(deprecated)]
pub use crate::compat::{About, Line};

/// The version of the JSON report.
pub const VERSION: u32 = 2;
/// The text report truncates each request and response to this many characters.
const SHOWN_CHARS_MAX: usize = 600;
/// The text report shows so many unclassified causes with an example, and names so many more.
const CAUSES_SHOWN_MAX: usize = 5;
const CAUSES_NAMED_MAX: usize = 15;

/// The results of running random item operations on two services.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Report {
    /// The version of this report.
    pub version: u32,
    /// The name of the service under test.
    pub target: String,
    /// The name of the reference service.
    pub against: String,
    /// The seed of the programs.
    pub seed: u64,
    /// Calls that were compared.
    pub steps: u64,
    /// Programs that were run.
    pub programs: u64,
    /// Calls that the reference service accepted.
    pub accepted: u64,
    /// The duration of the run, in seconds.
    pub took_s: f64,
    /// Calls that were throttled or got HTTP 502, 503 or 504. They are not compared.
    pub indeterminate: u64,
    /// How often the target became unreachable and recovered.
    #[serde(default)]
    pub deaths: u64,
    /// Operations that the target does not have.
    pub missing: Vec<String>,
    /// Calls whose responses differed.
    pub differences: u64,
    /// The classes of those differences: the most severe first, then the most frequent.
    pub causes: Vec<CauseReport>,
    /// The operations and parameters that were used.
    pub coverage: Coverage,
    /// The gaps in coverage, such as parameters that were never used. Any gap prevents a pass.
    pub gaps: Vec<String>,
    /// Why the run ended early, usually because the target became unreachable.
    pub lost: Option<String>,
    /// Whether the run was interrupted.
    pub interrupted: bool,
    /// The command that repeats the run.
    pub command: String,
}

/// The occurrences of one cause that share a classification.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CauseReport {
    /// The class of differences.
    pub cause: Cause,
    /// The index of the matching entry in the target's file of known differences; `None` if the difference is new. The index
    /// after the last entry means that none matches, but the difference is in `--expectations` or less severe than `--tier`.
    pub judged: Option<usize>,
    /// The reference service's response to the first request.
    pub expected: String,
    /// The target's response to that request.
    pub found: String,
    /// Every request with this cause, in program order.
    pub examples: Vec<Example>,
}

/// The description of a run.
#[derive(Clone, Copy, Debug)]
pub struct RunInfo<'a> {
    /// The name of the service under test.
    pub target: &'a str,
    /// The name of the reference service.
    pub against: &'a str,
    /// The seed of the programs.
    pub seed: u64,
    /// The duration of the run, in seconds.
    pub took_s: f64,
    /// The command that repeats the run.
    pub command: &'a str,
}

impl Report {
    /// Builds the report from the results of all programs of a run.
    pub fn new(info: RunInfo<'_>, result: CampaignResult) -> Self {
        // After a time-out nearly everything is a gap, and only the reason matters.
        let gaps = match result.timed_out {
            Some(why) => vec![why],
            None => result.coverage.gaps(&result.missing),
        };
        let causes = sort_causes(result.causes.into_iter().map(to_cause_report).collect());
        Self {
            version: VERSION,
            target: info.target.to_owned(),
            against: info.against.to_owned(),
            seed: info.seed,
            steps: result.steps,
            programs: result.programs,
            accepted: result.coverage.total().accepted,
            took_s: info.took_s,
            indeterminate: result.indeterminate,
            deaths: result.deaths,
            missing: result.missing.into_iter().collect(),
            differences: result.different,
            causes,
            coverage: result.coverage,
            gaps,
            lost: result.lost,
            interrupted: result.interrupted,
            command: info.command.to_owned(),
        }
    }

    /// Classifies every example again. A cause is split if its requests get different classifications.
    pub fn judge(&mut self, matchers: &Matchers) {
        let mut by_key: BTreeMap<(Option<usize>, Cause), CauseReport> = BTreeMap::new();
        for cause_report in std::mem::take(&mut self.causes) {
            for (number, example) in cause_report.examples.into_iter().enumerate() {
                let judged = matchers.find(&cause_report.cause, &example.request);
                let key = (judged, cause_report.cause.clone());
                // Full responses are stored only for the first request. The others get the cause's summary of them.
                let answer = |full_answer: &String, summary: &String| {
                    if number == 0 { full_answer } else { summary }.clone()
                };
                let entry = by_key.entry(key).or_insert_with(|| CauseReport {
                    cause: cause_report.cause.clone(),
                    judged,
                    expected: answer(&cause_report.expected, &cause_report.cause.expected),
                    found: answer(&cause_report.found, &cause_report.cause.found),
                    examples: Vec::new(),
                });
                entry.examples.push(example);
            }
        }
        for cause_report in by_key.values_mut() {
            cause_report.examples.sort_by_key(|example| example.program);
        }
        self.causes = sort_causes(by_key.into_values().collect());
    }

    /// The classes of differences that match no known classification, and so are new.
    pub fn unjudged(&self) -> impl Iterator<Item = &CauseReport> {
        self.causes
            .iter()
            .filter(|cause_report| cause_report.judged.is_none())
    }

    /// The number of occurrences for each classification, by its index.
    pub fn seen(&self) -> BTreeMap<usize, u64> {
        let mut counts = BTreeMap::new();
        for cause_report in &self.causes {
            if let Some(index) = cause_report.judged {
                *counts.entry(index).or_default() += cause_report.count();
            }
        }
        counts
    }

    /// The causes and the coverage, for a terminal.
    pub(crate) fn details(&self, known: &KnownCauses) -> String {
        let mut text = String::new();
        let counts = self.seen();
        self.write_heading(&mut text, self.causes.len() - self.unjudged().count());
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
            let _ = writeln!(text, "\nclassified:");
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
                "the target was gone {} and came back",
                counted(self.deaths, "time")
            );
        }
        if !self.missing.is_empty() {
            let missing = self.missing.join(", ");
            let _ = writeln!(text, "the target does not have: {missing}");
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

impl Cause {
    /// What reports call it.
    pub(crate) fn heading(&self) -> String {
        let (kind, at) = (
            serde_json::to_string(&self.kind).unwrap_or_default(),
            if self.at.is_empty() { "" } else { " at " },
        );
        format!(
            "{}, {}{at}{}",
            self.operation,
            kind.trim_matches('"'),
            self.at
        )
    }
}

impl CauseReport {
    /// The number of requests that showed this difference.
    pub fn count(&self) -> u64 {
        self.examples.len() as u64
    }

    /// The number of the first program that showed this difference, and the request that did.
    pub fn first(&self) -> (u64, &str) {
        let first = self.examples.first();
        first.map_or((0, ""), |first| (first.program, first.request.as_str()))
    }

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

fn to_cause_report(
    ((judged, cause), occurrences): ((Option<usize>, Cause), Occurrences),
) -> CauseReport {
    CauseReport {
        cause,
        judged,
        expected: occurrences.first.expected,
        found: occurrences.first.found,
        examples: occurrences.examples,
    }
}

/// Sorts by severity, then by frequency.
fn sort_causes(mut causes: Vec<CauseReport>) -> Vec<CauseReport> {
    causes.sort_by_key(|cause_report| {
        (
            cause_report.cause.tier(),
            std::cmp::Reverse(cause_report.count()),
        )
    });
    causes
}

pub(super) fn truncate(text: &str) -> String {
    match text.char_indices().nth(SHOWN_CHARS_MAX) {
        Some((at, _)) => format!("{}...", text.get(..at).unwrap_or_default()),
        None => text.to_owned(),
    }
}
