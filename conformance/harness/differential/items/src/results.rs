//! The results of many item programs: [`CampaignResult`] collects them during the search, and [`ItemReport`] is their
//! form in JSON.
//!
//! An *item program* is a random series of item operations. It runs on the service under test (the *target*) and on a
//! reference service, and each pair of responses is compared. Differences of one operation that look alike are grouped
//! into one [cause](Cause).
//!
//! Each difference is then looked up in the target's file of known differences, whose entries are called
//! *classifications*. A difference is *new*, and fails the run, if it has no classification and none of the other
//! reasons to pass that [`CauseReport::judged`] lists.
//!
//! Some public names are older than these terms: `judged` means "classified", and `unjudged` means "new".

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::ServicePair;
use super::coverage::CallCoverage;
use super::difference::ItemCause;
use super::execute::{DifferingStep, ProgramResult};
use super::known::{Matchers, WITHOUT_EVIDENCE};

/// The version of the JSON report.
pub const VERSION: u32 = 2;

/// The occurrences of one cause, that is, of one class of differences.
#[derive(Clone, Debug)]
pub struct Occurrences {
    /// The first difference.
    pub first: DifferingStep,
    /// Every request with such a difference, with the number of its program, in order.
    pub examples: Vec<DifferingExample>,
}

/// A request to which the two services responded differently.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct DifferingExample {
    /// The number of the program.
    pub program: u64,
    /// The request, with placeholders for table names.
    pub request: String,
}

/// What a run of many random programs found.
#[derive(Debug, Default)]
pub struct CampaignResult {
    /// Calls that were compared.
    pub steps: u64,
    /// Programs that were run.
    pub programs: u64,
    /// Calls whose responses differed.
    pub different: u64,
    /// The operations and parameters that were used.
    pub coverage: CallCoverage,
    /// The differences, grouped by their classification and their cause. The classification is an index as in
    /// [`CauseReport::judged`], and `None` for new differences.
    pub causes: BTreeMap<(Option<usize>, ItemCause), Occurrences>,
    /// Operations that the target does not have.
    pub missing: BTreeSet<String>,
    /// Calls that were throttled or got HTTP 502, 503 or 504. They are not compared.
    pub indeterminate: u64,
    /// How often the target became unreachable and recovered.
    pub deaths: u64,
    /// Why the run ended early, usually because the target became unreachable.
    pub lost: Option<String>,
    /// Whether the run was interrupted.
    pub interrupted: bool,
    /// Set if the run ended early, and without a verdict, because a wait timed out. It says what the run was waiting
    /// for.
    pub timed_out: Option<String>,
    /// The causes whose first difference did not come again in a second run.
    pub flaky: BTreeSet<ItemCause>,
}

impl CampaignResult {
    /// Adds the result of the program with this number.
    pub fn add(&mut self, pair: &ServicePair, number: u64, program_result: ProgramResult) {
        self.programs += 1;
        self.steps += program_result.steps;
        self.coverage.merge(program_result.coverage);
        self.missing.extend(program_result.missing);
        self.indeterminate += program_result.indeterminate;
        self.different += program_result.different;
        // Programs that had already started are still added after one has lost the service or timed out, and must not
        // erase that.
        if program_result.lost.is_some() {
            self.lost = program_result.lost;
        }
        if let Some(why) = program_result.timed_out {
            self.timed_out = Some(format!("the end of program {number}: {why}"));
        }
        for difference in program_result.differences {
            let key = (pair.known(&difference), difference.cause.clone());
            let example = DifferingExample { program: number, request: difference.request.clone() };
            let occurrences =
                self.causes.entry(key).or_insert_with(|| Occurrences { first: difference, examples: Vec::new() });
            occurrences.examples.push(example);
        }
    }

    /// The classes of differences that match no known classification, and so are new.
    pub fn unjudged(&self) -> impl Iterator<Item = (&ItemCause, &Occurrences)> {
        self.causes.iter().filter_map(|(key, occurrences)| match key {
            (None, cause) => Some((cause, occurrences)),
            (Some(_classification), _) => None,
        })
    }
}

/// The results of running random item operations on two services.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ItemReport {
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
    pub coverage: CallCoverage,
    /// What the run has left untested or undecided: parameters that were never used, or a wait that timed out.
    /// Any such gap prevents a pass.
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
    pub cause: ItemCause,
    /// Why the difference does not fail the run; `None` if it is new, and so does. The number is one of these:
    ///
    /// - the index of the matching entry in the target's file of known differences;
    /// - the number of entries in that file, if none matches, but the difference is in `--expectations` or less severe
    ///   than `--tier`;
    /// - 1,000,000, if neither DynamoDB's documentation nor a recorded response of it shows which service is right.
    pub judged: Option<usize>,
    /// The reference service's response to the first request.
    pub expected: String,
    /// The target's response to that request.
    pub found: String,
    /// Every request with this cause, in program order.
    pub examples: Vec<DifferingExample>,
    /// Whether the first request got the right response in a second run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_flaky: bool,
    /// The index of that request in its program. No file keeps it.
    #[serde(skip)]
    pub first_step: Option<usize>,
    /// See [`DifferingStep::clause`].
    #[serde(skip)]
    pub clause: Option<&'static str>,
}

/// The description of a run.
#[derive(Clone, Copy, Debug)]
pub struct ItemRunInfo<'a> {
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

impl ItemReport {
    /// Builds the report from the results of all programs of a run.
    pub fn new(info: ItemRunInfo<'_>, result: CampaignResult) -> Self {
        // A run that timed out has covered little, so report the timeout instead of every gap in coverage.
        let gaps = match result.timed_out {
            Some(why) => vec![why],
            None => result.coverage.gaps(&result.missing),
        };
        let mut causes = Vec::new();
        for ((classification, cause), occurrences) in result.causes {
            causes.push(CauseReport {
                is_flaky: result.flaky.contains(&cause),
                cause,
                first_step: Some(occurrences.first.step),
                clause: occurrences.first.clause,
                judged: classification,
                expected: occurrences.first.expected,
                found: occurrences.first.found,
                examples: occurrences.examples,
            });
        }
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
            causes: sort_causes(causes),
            coverage: result.coverage,
            gaps,
            lost: result.lost,
            interrupted: result.interrupted,
            command: info.command.to_owned(),
        }
    }

    /// Classifies every example again, by the known differences in `matchers`. A classification may depend on the
    /// request, so the examples of one cause may end up in several [`CauseReport`]s.
    pub fn judge(&mut self, matchers: &Matchers) {
        let mut by_key: BTreeMap<(Option<usize>, ItemCause), CauseReport> = BTreeMap::new();
        for old in &self.causes {
            for (position, example) in old.examples.iter().enumerate() {
                let classification = matchers.find(&old.cause, &example.request);
                let key = (classification, old.cause.clone());
                let new = by_key.entry(key).or_insert_with(|| old.split_off_at(position, classification));
                new.examples.push(example.clone());
            }
        }
        for cause_report in by_key.values_mut() {
            cause_report.examples.sort_by_key(|example| example.program);
        }
        self.causes = sort_causes(by_key.into_values().collect());
    }

    /// The classes of differences that match no known classification, and so are new.
    pub fn unjudged(&self) -> impl Iterator<Item = &CauseReport> {
        self.new_causes()
    }

    /// The causes that fail the run.
    pub fn new_causes(&self) -> impl Iterator<Item = &CauseReport> {
        self.causes.iter().filter(|it| it.is_new())
    }

    /// The classes of differences that pass only because nothing shows which of the two services behaves like DynamoDB.
    pub fn without_evidence(&self) -> impl Iterator<Item = &CauseReport> {
        self.causes.iter().filter(|it| it.judged == Some(WITHOUT_EVIDENCE))
    }

    /// The number of occurrences for each classification, by its index.
    pub fn seen(&self) -> BTreeMap<usize, u64> {
        let mut counts = BTreeMap::new();
        for cause_report in &self.causes {
            if let Some(index) = cause_report.judged
                && index != WITHOUT_EVIDENCE
            {
                *counts.entry(index).or_default() += cause_report.count();
            }
        }
        counts
    }
}

impl CauseReport {
    /// The number of requests that showed this difference.
    pub fn count(&self) -> u64 {
        self.examples.len() as u64
    }

    /// Whether firm evidence says that the target is wrong in the first example.
    pub fn has_evidence(&self) -> bool {
        self.cause.weight(self.first_request()).is_firm()
    }

    /// Whether this difference fails the run.
    pub fn is_new(&self) -> bool {
        self.judged.is_none()
    }

    /// The first request that showed this difference.
    pub fn first_request(&self) -> &str {
        let (_program, request) = self.first();
        request
    }

    /// The first difference, as the search has seen it.
    pub fn first_difference(&self) -> Option<DifferingStep> {
        Some(DifferingStep {
            step: self.first_step?,
            request: self.first_request().to_owned(),
            cause: self.cause.clone(),
            expected: self.expected.clone(),
            found: self.found.clone(),
            clause: self.clause,
        })
    }

    /// A report of the same cause under `classification`, still without examples. `position` is the index in
    /// `self.examples` of the one that will be its first.
    fn split_off_at(&self, position: usize, classification: Option<usize>) -> Self {
        // The full responses are stored only for the first example. A later one has only the cause's summary of them.
        let (expected, found) =
            if position == 0 { (&self.expected, &self.found) } else { (&self.cause.expected, &self.cause.found) };
        Self {
            is_flaky: self.is_flaky,
            first_step: self.first_step.filter(|_| position == 0),
            clause: self.clause,
            cause: self.cause.clone(),
            judged: classification,
            expected: expected.clone(),
            found: found.clone(),
            examples: Vec::new(),
        }
    }

    /// The number of the first program that showed this difference, and the request that did. `(0, "")` if there is no
    /// example.
    pub fn first(&self) -> (u64, &str) {
        let first = self.examples.first();
        first.map_or((0, ""), |first| (first.program, first.request.as_str()))
    }
}

/// Sorts by severity, then by frequency.
fn sort_causes(mut causes: Vec<CauseReport>) -> Vec<CauseReport> {
    causes.sort_by_key(|it| (it.cause.tier(), std::cmp::Reverse(it.count())));
    causes
}
