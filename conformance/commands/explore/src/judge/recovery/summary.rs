//! The results of the recovery programs and of the saved regression cases.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lookback_cases::case::fault::Fault;
use lookback_cases::finding::{self, RecoveryPath};
use lookback_cases::story;
use lookback_cases::tier::Tier;
use lookback_cases::verdict::trail::NotCompared;
use lookback_gate::evidence::Coverage;
use lookback_gate::story::Severity;
use lookback_reproduce::Failure;
use lookback_reproduce::replay::{Outcome, Replayed};
use lookback_traffic::recovery::Program;
use serde::{Deserialize, Serialize};

use super::PathCounts;
use crate::draw::Drawn;
use crate::judge::items::results::Report;
use crate::settings::Gate;

/// A class of failures that differ from the expected behaviour in the same way.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Finding {
    /// Its severity: wrong data, other behaviour, or only wording.
    pub tier: Tier,
    /// What differs, without names, times or values.
    pub cause: String,
    /// The id of the clause behind the expectation; empty if there is none.
    pub clause: String,
    /// The full description of one occurrence.
    pub detail: String,
    /// How often it occurred.
    pub count: u64,
    /// Whether it fails the run: it is at least as severe as `--tier`, and is not expected.
    pub is_new: bool,
    /// The shortest program that showed it, up to the failing step.
    #[serde(skip)]
    pub program: Option<Program>,
    /// The whole program that showed it. Those of the state machine have only this.
    #[serde(skip)]
    pub(crate) whole: Option<Drawn>,
    /// The index of the failing step in the case of `program`, as it was before it was cut there.
    #[serde(skip)]
    pub(crate) step: Option<usize>,
    /// Whether a live table is wrong, and no path.
    #[serde(skip)]
    pub(crate) is_of_live_table: bool,
    /// What a case that is made from its program must still show.
    #[serde(skip)]
    pub(crate) failure: Option<Arc<Failure>>,
    /// The defect behind the wrong items, if it is known. `cause` keeps the words that expectations have recorded.
    #[serde(skip)]
    pub(crate) title: Option<String>,
    /// Whether it has not come again when its case ran alone.
    #[serde(skip)]
    pub(crate) is_flaky: bool,
    /// Set if a saved case has shown it.
    #[serde(skip)]
    pub(crate) replayed: Option<SavedFailure>,
    /// What the report shows in place of `cause`, for a saved case.
    #[serde(skip)]
    pub(crate) heading: Option<String>,
    /// The path that has returned wrong items, or none.
    #[serde(skip)]
    pub(crate) path: Option<RecoveryPath>,
    /// Whether the service returned wrong items rather than an error.
    #[serde(skip)]
    pub(crate) has_wrong_items: bool,
    /// Set if its program passes without its fault.
    #[serde(skip)]
    pub(crate) fault: Option<NeededFault>,
    /// The cause as expectations up to release 0.3.0 list it: under the subject of its step, whoever is blamed.
    #[serde(skip)]
    pub(crate) former_cause: Option<String>,
}

/// How a saved case has failed in this run.
#[derive(Clone, Debug)]
pub(crate) struct SavedFailure {
    /// The path of the case.
    pub file: String,
    pub finding: Arc<finding::Finding>,
}

/// The fault that a finding needs. A milder fault is smaller.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct NeededFault {
    pub fault: Fault,
    /// The cause of the finding, without the name of the fault.
    pub plain_cause: String,
}

impl Finding {
    /// A file name, without its extension, that is made of the first words of the cause.
    pub fn file_name(&self) -> String {
        // The cause of a wrong field is little more than an operation and a field, however long they are.
        let word_bytes_max = if self.is_of_field() { 40 } else { 19 };
        let words = self
            .cause
            .split(|it: char| !it.is_ascii_alphanumeric())
            .filter(|word| (1..=word_bytes_max).contains(&word.len()));
        words.take(10).collect::<Vec<_>>().join("-").to_lowercase()
    }

    /// One occurrence, as the runner has seen it.
    pub(crate) fn example(&self) -> Option<&finding::Finding> {
        match &self.failure {
            Some(failure) => Some(&failure.0),
            None => Some(&self.replayed.as_ref()?.finding),
        }
    }

    pub(crate) fn severity(&self) -> Severity {
        match self.example().map(story::severity) {
            Some(Severity::Crash) => Severity::Crash,
            _ if self.tier == Tier::Data => Severity::WrongItems,
            severity => severity.unwrap_or_default(),
        }
    }

    /// The shortest program that showed it, up to the failing step. `None` for the finding of a saved case.
    pub(crate) fn shortest(&self) -> Option<Drawn> {
        match &self.program {
            Some(program) => Some(program.clone().into()),
            None => Some(self.whole.as_ref()?.ending_at(self.step)),
        }
    }

    /// Whether both are reported as one finding.
    fn is_same_as(&self, other: &Self) -> bool {
        self.cause == other.cause || self.differs_only_in_fault(other) || self.has_field_of(other)
    }

    /// What a clean stop breaks, a kill breaks too, and likewise for the faults of the network.
    fn differs_only_in_fault(&self, other: &Self) -> bool {
        let (Some(own), Some(other)) = (&self.fault, &other.fault) else {
            return false;
        };
        let is_restart = |needed: &NeededFault| needed.fault.shutdown().is_some();
        own.plain_cause == other.plain_cause && is_restart(own) == is_restart(other)
    }

    /// Whether it is the better example of the same finding: it needs a milder fault, or else a shorter program.
    fn is_simpler_than(&self, other: &Self) -> bool {
        // A wrong field keeps the name of the first response that has shown it, unless that needed a fault.
        if other.is_of_field() && other.cause != self.cause {
            return self.fault.is_none() && other.fault.is_some();
        }
        (&self.fault, self.length()) < (&other.fault, other.length())
    }

    /// How far its program runs before it fails.
    fn length(&self) -> Option<usize> {
        self.program
            .as_ref()
            .map(|it| it.steps().len())
            .or(self.step)
    }

    pub(crate) fn new(tier: Tier, cause: String, detail: String) -> Self {
        Self {
            tier,
            cause,
            clause: String::new(),
            detail,
            count: 1,
            is_new: true,
            program: None,
            whole: None,
            step: None,
            is_of_live_table: false,
            failure: None,
            title: None,
            heading: None,
            replayed: None,
            is_flaky: false,
            path: None,
            has_wrong_items: false,
            former_cause: None,
            fault: None,
        }
    }
}

/// The results of the random backup and restore programs and of the saved regression cases: the field `recovery` of the
/// report.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Summary {
    /// The saved cases that were run.
    pub replayed: u64,
    /// The outcome of each saved case, and then the causes that none of them stands for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) saved_cases: Vec<Replayed>,
    /// The causes of the saved cases that fail.
    #[serde(skip)]
    pub(crate) saved_causes: BTreeSet<String>,
    /// Beside a baseline, the saved cases that have not run because nothing restarts the service.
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
    /// For each pair of situation and path, how often it returned the right items. A pair that was not reached has 0.
    #[serde(default)]
    pub situations: BTreeMap<String, u64>,
    /// The pairs that a program has begun.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) tried: BTreeSet<String>,
    /// What was judged on each path, and of live tables.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) paths: BTreeMap<String, PathCounts>,
    /// What the run has made of each path.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) coverage: BTreeMap<RecoveryPath, Coverage>,
    /// The option that has kept the run to its probes, whose items are plain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) only_probes_by: Option<String>,
    /// Whether the findings include those of the probes, in a run with expectations.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_probes: bool,
    /// How many faults were injected, of each kind that was asked for.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) faults: BTreeMap<Fault, u64>,
    /// What the run should have tried at least once, and whether it has.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) goals: super::goals::Table,
    /// The goals that programs have reached so far.
    #[serde(skip)]
    pub(crate) reached: BTreeSet<lookback_machine::Goal>,
    /// The features that were not tested because the service does not offer them, each with the reason.
    pub left_out: BTreeMap<String, String>,
    /// The features that fail even with plain items, by their names in `--lacks`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) broken_features: BTreeSet<String>,
    /// The findings, with those about wrong data first.
    pub findings: Vec<Finding>,
    /// The reason for each program or saved case that ended inconclusively, and for each program that also fails on the
    /// reference model.
    pub not_compared: Vec<String>,
    /// For each reason, how often the fields of a response could not be compared with the reference model's.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) fields_not_compared: BTreeMap<NotCompared, u64>,
    /// What clean-up could not delete.
    pub leftovers: Vec<String>,
    /// Why the run ended early.
    pub lost: Option<String>,
    /// Whether the run was interrupted.
    pub interrupted: bool,
    /// Whether the programs were also judged after their first wrong data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) whole_programs: bool,
}

impl Summary {
    /// If saved cases were replayed, lists after them the new causes that none of them stands for.
    pub(crate) fn note_new_causes(&mut self, items: &Report) {
        self.saved_cases.retain(|it| it.outcome != Outcome::New);
        if self.saved_cases.is_empty() {
            return;
        }
        let mut names = Vec::new();
        for finding in self.new_findings() {
            if !self.saved_causes.contains(&finding.cause) {
                names.push(finding.cause.clone());
            }
        }
        for report in items.unjudged() {
            if !self.saved_causes.contains(&report.cause.to_string()) {
                names.push(report.cause.heading());
            }
        }
        for name in names {
            self.saved_cases.push(Replayed {
                name,
                outcome: Outcome::New,
                cause: None,
            });
        }
    }

    /// Adds a finding, or merges it into the one with the same cause, keeping the simpler example.
    pub(crate) fn add(&mut self, mut finding: Finding, gate: &Gate) {
        let fails = |cause: &String| gate.fails(finding.tier, cause);
        finding.is_new = fails(&finding.cause) && finding.former_cause.iter().all(fails);
        match self.findings.iter_mut().find(|it| it.is_same_as(&finding)) {
            Some(existing) => {
                let count = existing.count + 1;
                let is_new = existing.is_new || finding.is_new;
                if finding.is_simpler_than(existing) {
                    *existing = finding;
                }
                existing.count = count;
                existing.is_new = is_new;
            }
            None => self.findings.push(finding),
        }
        // A user who asks for faults looks for their findings first. Within a severity, wrong items come before errors, because
        // they can go unnoticed in a user's tests.
        self.findings.sort_by_key(|it| {
            (
                it.fault.is_none(),
                it.tier,
                !it.has_wrong_items,
                Reverse(it.count),
            )
        });
    }

    /// The findings that fail the run.
    pub(crate) fn new_findings(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| finding.is_new)
    }

    /// Whether any finding fails the run.
    pub fn has_new_findings(&self) -> bool {
        self.new_findings().next().is_some()
    }
}
