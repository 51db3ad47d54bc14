//! The results of the recovery programs and of the saved regression cases. `search` fills in the [`RecoverySummary`],
//! and `report` and `save` read it. It is also the member `recovery` of the JSON report.
//!
//! Failures with the same *cause*, such as "backup: missing items", are merged into one [`FailureGroup`], which keeps
//! the simplest example. Many counts are by *path*: a way to recover items, such as a backup, a point-in-time restore
//! or an export.
//!
//! The case runner has a type of the same name, [`finding::Finding`], which describes one difference in one run. A
//! finding here holds one of those as its example.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lookback_case_format::case::fault::Fault;
use lookback_case_format::corpus::Strength;
use lookback_case_format::knowledge::{self, Weight};
use lookback_case_format::program::Program;
use lookback_differential_items::results::ItemReport;
use lookback_findings::failure_report;
use lookback_findings::finding::{self, RecoveryPath, Tier};
use lookback_findings::verdict::check_log::NotCompared;
use lookback_gate::evidence::Coverage;
use lookback_reporting::failure_report::Severity;
use lookback_reproduce::TrackedFailure;
use lookback_reproduce::replay::{ReplayOutcome, Replayed};
use lookback_stored_files::expectations::FailingCauses;
use serde::{Deserialize, Serialize};

use super::PathCounts;
use crate::generate::GeneratedProgram;
use crate::settings::Support;

/// The maximum number of words of a cause that go into its file name.
const FILE_NAME_WORDS_MAX: usize = 10;
/// The maximum length of a word in a file name. Longer words of the cause are left out.
const WORD_BYTES_MAX: usize = 19;
/// Replaces `WORD_BYTES_MAX` if the finding is a wrong response field.
const FIELD_WORD_BYTES_MAX: usize = 40;

/// A class of failures that differ from the expected behaviour in the same way.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FailureGroup {
    /// Its severity: wrong data, other behaviour, or only wording.
    pub tier: Tier,
    /// What differs, without names, times or values.
    pub cause: String,
    /// The causes of the findings that were merged into this one. Expectations list them too, because another run may
    /// not merge them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) other_causes: BTreeSet<String>,
    /// The id of the rule of DynamoDB behind the expectation, such as RESTORE-012; empty if there is none.
    pub clause: String,
    /// The full description of one occurrence.
    pub detail: String,
    /// How often it occurred.
    pub count: u64,
    /// Whether it fails the run: it is at least as severe as `--tier`, is not expected, and has the evidence.
    pub is_new: bool,
    /// How much it counts against the service.
    #[serde(default, skip_serializing_if = "Weight::is_firm")]
    pub(crate) weight: Weight,
    /// Whether it passes only for want of evidence.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_excused: bool,
    /// The whole program that showed it.
    #[serde(skip)]
    pub(crate) whole: Option<GeneratedProgram>,
    /// The index of the failing step in the case of the whole program, before that was truncated.
    #[serde(skip)]
    pub(crate) step: Option<usize>,
    /// Whether the table that clients write to is to blame, rather than a way of recovering it.
    #[serde(skip)]
    pub(crate) is_of_live_table: bool,
    /// The failure that a case made from the program must reproduce.
    #[serde(skip)]
    pub(crate) failure: Option<Arc<TrackedFailure>>,
    /// A description of the defect behind the wrong items, if known. It is separate from `cause`, because it depends on
    /// the data.
    #[serde(skip)]
    pub(crate) title: Option<String>,
    /// Whether the failure did not recur when its case was rerun alone.
    #[serde(skip)]
    pub(crate) is_flaky: bool,
    /// The other programs without which it does not happen.
    #[serde(skip)]
    pub(crate) other_programs: Vec<Arc<Program>>,
    /// Set if the finding comes from replaying a saved case.
    #[serde(skip)]
    pub(crate) replayed: Option<SavedFailure>,
    /// What the report shows in place of `cause`, for a saved case.
    #[serde(skip)]
    pub(crate) heading: Option<String>,
    /// The recovery path that returned wrong items or no items.
    #[serde(skip)]
    pub(crate) path: Option<RecoveryPath>,
    /// Whether the service returned wrong items rather than an error.
    #[serde(skip)]
    pub(crate) has_wrong_items: bool,
    /// The injected fault that the failure depends on. Set if the program passes without that fault.
    #[serde(skip)]
    pub(crate) fault: Option<NeededFault>,
    /// The part of `cause` that says how a step has failed, without what is blamed.
    #[serde(skip)]
    pub(crate) symptom: Option<String>,
    /// Whether it has a listed cause, but at a step that passed when the expectations were written.
    #[serde(skip)]
    pub(crate) has_spread: bool,
}

/// How a saved case has failed in this run.
#[derive(Clone, Debug)]
pub(crate) struct SavedFailure {
    /// The path of the case.
    pub file: String,
    pub finding: Arc<finding::Finding>,
}

/// The injected fault without which a finding does not occur. Milder faults sort first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct NeededFault {
    pub fault: Fault,
    /// The cause of the finding, without the name of the fault.
    pub cause_without_fault: String,
}

/// The position of a finding in the report. The fields are compared from the top, and `false` comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct GroupRank {
    /// A user who has asked for faults looks for the findings that need one.
    occurs_without_fault: bool,
    tier: Tier,
    /// Wrong items precede errors, because they can go unnoticed in a user's tests.
    is_only_an_error: bool,
    most_frequent_first: Reverse<u64>,
}

impl FailureGroup {
    /// A file name, without its extension, that is made of the first words of the cause.
    pub fn file_name(&self) -> String {
        // Long words are left out of the name, but the cause of a wrong field consists of little more than the long
        // names of an operation and a field. So it has a higher limit.
        let word_bytes_max = if self.is_of_field() { FIELD_WORD_BYTES_MAX } else { WORD_BYTES_MAX };
        let words = self
            .cause
            .split(|it: char| !it.is_ascii_alphanumeric())
            .filter(|word| (1..=word_bytes_max).contains(&word.len()));
        words.take(FILE_NAME_WORDS_MAX).collect::<Vec<_>>().join("-").to_lowercase()
    }

    /// One occurrence, as the case runner reported it.
    pub(crate) fn example(&self) -> Option<&finding::Finding> {
        if let Some(observed) = self.observed() {
            return Some(observed);
        }
        let saved = self.replayed.as_ref()?;
        Some(&saved.finding)
    }

    /// What the case runner has observed in a generated program. `None` for the finding of a saved case.
    pub(super) fn observed(&self) -> Option<&finding::Finding> {
        Some(&self.failure.as_deref()?.finding)
    }

    /// Where the finding ranks among the failures that a report tells. A crash stays a crash even if it has also lost
    /// data.
    pub(crate) fn severity(&self) -> Severity {
        match self.example().map(failure_report::severity) {
            Some(Severity::Crash) => Severity::Crash,
            _ if self.tier == Tier::Data => Severity::WrongItems,
            severity => severity.unwrap_or_default(),
        }
    }

    /// The shortest program that showed it, up to the failing step. `None` for the finding of a saved case.
    pub(crate) fn shortest(&self) -> Option<GeneratedProgram> {
        Some(self.whole.as_ref()?.ending_at(self.step))
    }

    /// Its own cause, and those that were merged into it.
    pub(crate) fn causes(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.cause).chain(&self.other_causes)
    }

    /// Sets its weight, by its clause and by what the runner has observed. Wrong or unrecoverable data stays firm.
    pub(super) fn weigh(&mut self) {
        let Some(observed) = self.observed().filter(|_| self.tier != Tier::Data) else {
            return;
        };
        let clause = knowledge::clause(&self.clause);
        let strength = clause.map_or(Strength::Documented, |it| it.strength);
        self.weight = Weight::of(&[observed], &self.clause, strength);
    }

    /// Whether it has a cause that is severe enough and not expected.
    fn is_unexpected(&self, gate: &FailingCauses) -> bool {
        self.causes().any(|it| gate.fails(self.tier, it))
    }

    pub(crate) fn fails(&self, gate: &FailingCauses) -> bool {
        self.is_unexpected(gate) && gate.counts(self.weight)
    }

    /// Notes whether it fails the run, or is excused.
    pub(crate) fn classify(&mut self, gate: &FailingCauses) {
        self.is_new = self.fails(gate);
        self.is_excused = self.is_unexpected(gate) && !self.is_new;
    }

    /// Whether both are reported as one finding: they have the same cause, apart from a related fault, or concern the
    /// same wrong field.
    fn is_same_as(&self, other: &Self) -> bool {
        // A new finding must not be reported under an expected cause.
        let may_merge_causes = self.is_new == other.is_new;
        self.cause == other.cause
            || (may_merge_causes && (self.differs_only_in_fault(other) || self.has_field_of(other)))
    }

    /// Whether both have the same cause under related faults: either both faults are restarts, or neither is. A kill
    /// breaks whatever a clean stop breaks, so reporting both would repeat one defect. The same holds among network
    /// faults.
    fn differs_only_in_fault(&self, other: &Self) -> bool {
        let (Some(own), Some(other)) = (&self.fault, &other.fault) else {
            return false;
        };
        let is_restart = |needed: &NeededFault| needed.fault.shutdown().is_some();
        own.cause_without_fault == other.cause_without_fault && is_restart(own) == is_restart(other)
    }

    /// Whether it is the better example of the same finding: it needs a milder fault, or else a shorter program.
    fn is_simpler_than(&self, other: &Self) -> bool {
        // Only one example of a cause is examined, and the others would pass without the company that they need too.
        if self.other_programs.is_empty() != other.other_programs.is_empty() {
            return other.other_programs.is_empty();
        }
        // One wrong field can show in the responses of several operations, under different causes. Keep the first
        // cause, unless that needed a fault and this one does not.
        if other.is_of_field() && other.cause != self.cause {
            return self.fault.is_none() && other.fault.is_some();
        }
        if self.fault != other.fault {
            // `None`, no fault at all, is the mildest.
            return self.fault < other.fault;
        }
        self.step < other.step
    }

    /// Counts another occurrence of the same finding, and keeps the simpler of the two as the example.
    fn merge(&mut self, other: Self) {
        let count = self.count + 1;
        let is_new = self.is_new || other.is_new;
        let mut causes: BTreeSet<String> = self.causes().chain(other.causes()).cloned().collect();
        // The example has to be one with the evidence that fails the run.
        let is_better = if self.weight.is_firm() == other.weight.is_firm() {
            other.is_simpler_than(self)
        } else {
            other.weight.is_firm()
        };
        if is_better {
            *self = other;
        }
        causes.remove(&self.cause);
        self.other_causes = causes;
        self.count = count;
        self.is_new = is_new;
        self.is_excused &= !is_new;
    }

    fn rank(&self) -> GroupRank {
        GroupRank {
            occurs_without_fault: self.fault.is_none(),
            tier: self.tier,
            is_only_an_error: !self.has_wrong_items,
            most_frequent_first: Reverse(self.count),
        }
    }

    /// A finding that has occurred once, and has no example yet.
    pub(crate) fn new(tier: Tier, cause: String, detail: String) -> Self {
        Self { tier, cause, detail, count: 1, is_new: true, weight: Weight::Firm, ..Self::default() }
    }
}

/// The results of the random backup and restore programs and of the saved regression cases: the field `recovery` of the
/// report.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RecoverySummary {
    /// The saved cases that were run.
    pub replayed: u64,
    /// The outcome of each saved case, followed by the new causes that no saved case covers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) saved_cases: Vec<Replayed>,
    /// The causes of the saved cases that fail.
    #[serde(skip)]
    pub(crate) saved_causes: BTreeSet<String>,
    /// In a comparison with a baseline: the saved cases that were skipped because Lookback cannot restart the service.
    #[serde(skip)]
    pub(crate) lacked_restarts: Vec<String>,
    /// The saved cases that only record responses, and so cannot fail.
    #[serde(default)]
    pub only_observed: u64,
    /// The programs that were run.
    pub programs: u64,
    /// The total number of steps in those programs.
    pub steps: u64,
    /// How long the programs took, in seconds.
    pub took_s: f64,
    /// For each kind of restore, export or import, how many returned the right items.
    pub verified: BTreeMap<String, u64>,
    /// The counts of right and wrong results for each path, and for live tables.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) paths: BTreeMap<String, PathCounts>,
    /// The same for the saved cases that fail. They are kept apart because they do not make a path count as judged. The
    /// table of paths adds them, so that it does not call a path right on which a saved case has lost items.
    #[serde(skip)]
    pub(crate) saved_losses: BTreeMap<&'static str, PathCounts>,
    /// For each path, whether it was judged, or else why not.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) coverage: BTreeMap<RecoveryPath, Coverage>,
    /// Set if only probes ran, the short programs that test whether a feature is offered: the option (`--minutes` or
    /// `--steps`) that left no room for random programs.
    #[serde(rename = "only_probes_by")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) option_that_left_only_probes: Option<String>,
    /// Whether item programs were asked for, but `--minutes` ended before their turn.
    #[serde(skip)]
    pub(crate) has_left_no_time_for_items: bool,
    /// How many faults were injected, of each kind that was asked for.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) faults: BTreeMap<Fault, u64>,
    /// What the run should have tried at least once, and whether it has.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) goals: super::goals::GoalTable,
    /// The few goals that matter most among those that were not reached.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) most_important_open_goals: Vec<String>,
    /// The goals that programs have reached so far.
    #[serde(skip)]
    pub(crate) reached: BTreeSet<lookback_machine::Goal>,
    /// The features that were not tested because the service does not offer them, each with the reason.
    pub left_out: BTreeMap<String, String>,
    /// The features whose probes fail, by their names in `--lacks`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) broken_features: BTreeSet<String>,
    /// The features that random programs have avoided, all of them or most, because they are missing or broken.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) avoided: BTreeMap<String, Support>,
    /// Those of them that work by now, and were avoided only to generate the programs of the expectations.
    #[serde(skip)]
    pub(crate) needlessly_avoided: Vec<&'static str>,
    /// For each program, by its checksum, the steps that have passed.
    #[serde(skip)]
    pub(crate) passed_steps: BTreeMap<String, String>,
    /// The findings: those that need an injected fault first, and then by severity.
    pub findings: Vec<FailureGroup>,
    /// The causes in the record of losses for which findings stand.
    #[serde(skip)]
    pub(crate) told_losses: BTreeSet<String>,
    /// The reason for each program or saved case that ended inconclusively, and for each program that also fails on the
    /// reference model.
    pub not_compared: Vec<String>,
    /// For those reasons that only say that the clock may have had a part in a cause, that cause.
    #[serde(skip)]
    pub(crate) unconfirmed: BTreeMap<String, String>,
    /// For each reason, how often the fields of a response could not be compared with the reference model's.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) fields_not_compared: BTreeMap<NotCompared, u64>,
    /// What clean-up could not delete.
    pub leftovers: Vec<String>,
    /// Why the run ended early.
    pub lost: Option<String>,
    /// Whether the run was interrupted.
    pub interrupted: bool,
}

impl RecoverySummary {
    /// If saved cases were replayed, appends to their list each new cause that no saved case covers. `items` has the
    /// results of the item programs, whose causes are listed too.
    pub(crate) fn note_new_causes(&mut self, items: &ItemReport) {
        // A report that `--report` has read from a file already has such entries, so remove them first.
        self.saved_cases.retain(|it| it.outcome != ReplayOutcome::New);
        if self.saved_cases.is_empty() {
            return;
        }
        let mut names = Vec::new();
        for finding in self.new_findings() {
            if !self.saved_causes.contains(&finding.cause) {
                names.push(finding.cause.clone());
            }
        }
        for report in items.new_causes() {
            if !self.saved_causes.contains(&report.cause.to_string()) {
                names.push(report.cause.heading());
            }
        }
        for name in names {
            self.saved_cases.push(Replayed { name, outcome: ReplayOutcome::New, cause: None });
        }
    }

    /// Adds a finding, or merges it into the one with the same cause, keeping the simpler example.
    pub(crate) fn add(&mut self, mut finding: FailureGroup, gate: &FailingCauses) {
        finding.classify(gate);
        match self.findings.iter_mut().find(|it| it.is_same_as(&finding)) {
            Some(existing) => existing.merge(finding),
            None => self.findings.push(finding),
        }
        self.findings.sort_by_key(FailureGroup::rank);
    }

    /// Withdraws the doubt about each cause that is not judged in one program, but that another has confirmed.
    pub(crate) fn settle_confirmed_causes(&mut self) {
        let confirmed: BTreeSet<&String> = self.findings.iter().flat_map(FailureGroup::causes).collect();
        self.not_compared.retain(|reason| {
            let cause = self.unconfirmed.get(reason);
            cause.is_none_or(|it| !confirmed.contains(it))
        });
    }

    /// The findings that fail the run.
    pub(crate) fn new_findings(&self) -> impl Iterator<Item = &FailureGroup> {
        self.findings.iter().filter(|finding| finding.is_new)
    }

    /// Whether any finding fails the run.
    pub fn has_new_findings(&self) -> bool {
        self.new_findings().next().is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_that_another_program_has_confirmed_is_no_longer_in_doubt() {
        let mut summary = RecoverySummary::default();
        for cause in ["confirmed", "seen once"] {
            let reason = format!("{cause}: it did not happen again");
            summary.not_compared.push(reason.clone());
            summary.unconfirmed.insert(reason, cause.to_owned());
        }
        let finding = FailureGroup::new(Tier::Behaviour, "confirmed".to_owned(), String::new());
        summary.add(finding, &FailingCauses::default());
        summary.settle_confirmed_causes();
        assert_eq!(summary.not_compared, ["seen once: it did not happen again"]);
    }
}
