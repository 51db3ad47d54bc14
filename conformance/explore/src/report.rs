//! The report of a run of random item operations.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde::{Deserialize, Serialize};

use super::campaign::{CampaignResult, Example, Occurrences};
use super::coverage::Coverage;
use super::difference::Cause;
use super::known::{KnownCauses, Matchers};

#[allow(deprecated)]
pub use crate::compat::{About, Line};

/// The version of the JSON report.
pub const VERSION: u32 = 2;
/// The most characters of a request or an answer in the text.
const SHOWN_CHARS: usize = 600;
/// The most causes in the text.
const CAUSES_SHOWN: usize = 40;

/// A run of exploration.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Report {
    /// The version of this report.
    pub version: u32,
    /// The name of the explored service.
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
    /// How long it took, in seconds.
    pub took_s: f64,
    /// Calls that were throttled or timed out.
    pub indeterminate: u64,
    /// How often the target became unreachable and recovered.
    #[serde(default)]
    pub deaths: u64,
    /// Operations that the target does not have.
    pub missing: Vec<String>,
    /// Calls that were answered differently.
    pub differences: u64,
    /// Their causes: by tier, then the most frequent first.
    pub causes: Vec<CauseReport>,
    /// The operations and parameters that were used.
    pub coverage: Coverage,
    /// What the run should have reached and did not. Any gap prevents a pass.
    pub gaps: Vec<String>,
    /// Why it ended early.
    pub lost: Option<String>,
    /// Whether it was interrupted.
    pub interrupted: bool,
    /// The command that repeats the run.
    pub command: String,
}

/// The occurrences of one cause that share a classification.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CauseReport {
    /// What differs.
    pub cause: Cause,
    /// The index of its classification in the target's file; `None` if it is new.
    pub judged: Option<usize>,
    /// The reference service's answer to the first request.
    pub expected: String,
    /// The target's answer to that request.
    pub found: String,
    /// Every request with this cause, in program order.
    pub examples: Vec<Example>,
}

/// The description of a run.
#[derive(Clone, Copy, Debug)]
pub struct RunInfo<'a> {
    /// The name of the explored service.
    pub target: &'a str,
    /// The name of the reference service.
    pub against: &'a str,
    /// The seed of the programs.
    pub seed: u64,
    /// How long it took, in seconds.
    pub took_s: f64,
    /// The command that repeats the run.
    pub command: &'a str,
}

impl Report {
    /// The report of a campaign.
    pub fn new(about: RunInfo<'_>, found: CampaignResult) -> Self {
        let gaps = found.coverage.gaps(&found.missing);
        let causes = sort_causes(found.causes.into_iter().map(line).collect());
        Self {
            version: VERSION,
            target: about.target.to_owned(),
            against: about.against.to_owned(),
            seed: about.seed,
            steps: found.steps,
            programs: found.programs,
            accepted: found.coverage.total().accepted,
            took_s: about.took_s,
            indeterminate: found.indeterminate,
            deaths: found.deaths,
            missing: found.missing.into_iter().collect(),
            differences: found.different,
            causes,
            coverage: found.coverage,
            gaps,
            lost: found.lost,
            interrupted: found.interrupted,
            command: about.command.to_owned(),
        }
    }

    /// Classifies every example again. A cause is split if its requests get different classifications.
    pub fn judge(&mut self, matchers: &Matchers) {
        let mut lines: BTreeMap<(Option<usize>, Cause), CauseReport> = BTreeMap::new();
        for line in std::mem::take(&mut self.causes) {
            for (number, example) in line.examples.into_iter().enumerate() {
                let judged = matchers.find(&line.cause, &example.request);
                let key = (judged, line.cause.clone());
                // Full answers are stored only for the first request.
                let answer = |text: &String, outline: &String| {
                    if number == 0 { text } else { outline }.clone()
                };
                let of_key = lines.entry(key).or_insert_with(|| CauseReport {
                    cause: line.cause.clone(),
                    judged,
                    expected: answer(&line.expected, &line.cause.expected),
                    found: answer(&line.found, &line.cause.found),
                    examples: Vec::new(),
                });
                of_key.examples.push(example);
            }
        }
        for line in lines.values_mut() {
            line.examples.sort_by_key(|example| example.program);
        }
        self.causes = sort_causes(lines.into_values().collect());
    }

    /// The causes that are not classified.
    pub fn unjudged(&self) -> impl Iterator<Item = &CauseReport> {
        self.causes.iter().filter(|line| line.judged.is_none())
    }

    /// The number of occurrences for each classification, by its index.
    pub fn seen(&self) -> BTreeMap<usize, u64> {
        let mut seen = BTreeMap::new();
        for line in &self.causes {
            if let Some(index) = line.judged {
                *seen.entry(index).or_default() += line.count();
            }
        }
        seen
    }

    /// The causes and the coverage, for a terminal.
    pub(crate) fn details(&self, known: &KnownCauses) -> String {
        let mut text = String::new();
        let seen = self.seen();
        self.heading(&mut text, self.causes.len() - self.unjudged().count());
        for one in self.unjudged().take(CAUSES_SHOWN) {
            one.write(&mut text);
        }
        let unjudged = self.unjudged().count();
        if unjudged > CAUSES_SHOWN {
            let more = unjudged - CAUSES_SHOWN;
            let _ = writeln!(text, "\nand {more} more causes (--json has them all)");
        }
        if !seen.is_empty() {
            let _ = writeln!(text, "\nclassified:");
        }
        for (index, count) in seen {
            if let Some(judged) = known.causes.get(index) {
                let class = judged.class.words();
                let _ = writeln!(text, "  {count:6}  {} ({class})", judged.about);
            } else {
                let _ = writeln!(text, "  {count:6}  expected, or below --tier");
            }
        }
        let _ = writeln!(text, "\n{}", self.coverage_text());
        for gap in &self.gaps {
            let _ = writeln!(text, "  not reached: {gap}");
        }
        text
    }

    fn heading(&self, text: &mut String, judged: usize) {
        let rate = self.steps as f64 / self.took_s.max(1e-9);
        let _ = writeln!(
            text,
            "items: {} steps in {} programs, {:.1} s, {rate:.0} steps/s",
            self.steps, self.programs, self.took_s
        );
        let rejected = self.steps.saturating_sub(self.accepted);
        let _ = writeln!(
            text,
            "{} accepted, {rejected} rejected; {} answered differently: {judged} causes classified, {} not",
            self.accepted,
            self.differences,
            self.unjudged().count()
        );
        if self.indeterminate > 0 {
            let _ = writeln!(
                text,
                "{} answers were throttled or late, and not compared",
                self.indeterminate
            );
        }
        if self.deaths > 0 {
            let _ = writeln!(
                text,
                "the target was gone {} times and came back",
                self.deaths
            );
        }
        if !self.missing.is_empty() {
            let missing = self.missing.join(", ");
            let _ = writeln!(text, "the target does not have: {missing}");
        }
    }

    fn coverage_text(&self) -> String {
        let mut text = "reached (sent, accepted):\n".to_owned();
        for (name, counted) in &self.coverage.operations {
            let of = |prefix: &str| {
                let names = self.coverage.parameters.keys();
                names
                    .filter(|known| known.split('.').next() == Some(prefix))
                    .count()
            };
            let errors: Vec<&str> = self
                .coverage
                .errors
                .keys()
                .filter_map(|error| error.strip_prefix(name.as_str())?.strip_prefix(' '))
                .collect();
            let _ = writeln!(
                text,
                "  {name:20} {:7} {:7}  {:2} parameters; {}",
                counted.sent,
                counted.accepted,
                of(name),
                errors.join(", ")
            );
        }
        text.trim_end().to_owned()
    }
}

impl CauseReport {
    /// How often it was seen.
    pub fn count(&self) -> u64 {
        self.examples.len() as u64
    }

    /// The first program that showed it, and the request.
    pub fn first(&self) -> (u64, &str) {
        let first = self.examples.first();
        first.map_or((0, ""), |first| (first.program, first.request.as_str()))
    }

    fn write(&self, text: &mut String) {
        let cause = &self.cause;
        let at = if cause.at.is_empty() {
            String::new()
        } else {
            format!(" at {}", cause.at)
        };
        let (program, request) = self.first();
        let kind = serde_json::to_string(&cause.kind).unwrap_or_default();
        let _ = writeln!(
            text,
            "\n{}: {}, {}{at} (seen {}, first in program {program})",
            cause.tier().word().to_uppercase(),
            cause.operation,
            kind.trim_matches('"'),
            self.count()
        );
        let _ = writeln!(text, "  request   {}", cut(request));
        let _ = writeln!(text, "  expected  {}", cut(&self.expected));
        let _ = writeln!(text, "  found     {}", cut(&self.found));
    }
}

fn line(((judged, cause), seen): ((Option<usize>, Cause), Occurrences)) -> CauseReport {
    CauseReport {
        cause,
        judged,
        expected: seen.first.expected,
        found: seen.first.found,
        examples: seen.examples,
    }
}

/// Sorts by tier, then by frequency.
fn sort_causes(mut causes: Vec<CauseReport>) -> Vec<CauseReport> {
    causes.sort_by_key(|line| (line.cause.tier(), std::cmp::Reverse(line.count())));
    causes
}

/// Truncates a text for the terminal.
pub(super) fn cut(text: &str) -> String {
    match text.char_indices().nth(SHOWN_CHARS) {
        Some((at, _)) => format!("{}...", text.get(..at).unwrap_or_default()),
        None => text.to_owned(),
    }
}
