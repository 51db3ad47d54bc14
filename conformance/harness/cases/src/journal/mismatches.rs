//! Collects the failures in a journal, and the comparisons of items that were skipped because of them.
//!
//! A case can continue past a failed step, so it may have several failures. `Journal::result` merges them into one outcome, and a
//! suspended case saves them. A *path* is a way to recover items, such as a backup or an export. A *tier* is the severity of a failure. A
//! failure is *blocking* if it kept a restore, export or import from returning any items.

use std::collections::BTreeSet;

use lookback_protocol::wire::Operation::{
    self, CreateBackup, CreateTable, DescribeBackup, DescribeExport, DescribeImport, DescribeTable,
    UpdateTable, UpdateTimeToLive,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Fact, Gap, Journal, Stop, Weight};
use crate::case::paths::compares_data;
use crate::finding::{Blamed, Finding, Findings, Kind, RecoveryPath, StepId, Wanted};
use crate::pattern::Difference;
use crate::program::{Action, Program, flattened};
use crate::released::{Failure, finding_of};
use crate::verdict::{CaseResult, Verdict};
use crate::words;

/// The operations that set up a table, and are no part of any path.
const TABLE_CHANGES: [Operation; 3] = [CreateTable, UpdateTable, UpdateTimeToLive];

/// The mismatches that a case has accumulated so far. The type parameters exist to deserialise the format of earlier releases.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Mismatches<F = Findings, S = Finding> {
    pub failures: Vec<F>,
    /// The checks that were skipped because of those failures.
    #[serde(rename = "gaps")]
    skipped_checks: Vec<S>,
    /// The variables that have no value because the steps that set them failed.
    pub unbound: Vec<String>,
    /// The index of the failure that prevented a restore, export or import from returning its items.
    blocking: Option<usize>,
    /// The step positions of all blocking failures.
    #[serde(skip)]
    pub blocking_steps: BTreeSet<String>,
}

impl Default for Mismatches {
    fn default() -> Self {
        Self {
            failures: Vec::new(),
            skipped_checks: Vec::new(),
            unbound: Vec::new(),
            blocking: None,
            blocking_steps: BTreeSet::new(),
        }
    }
}

impl Mismatches {
    pub fn of(journal: &Journal, program: &Program) -> Self {
        let mut all = Self::default();
        for (step, fact) in &journal.0 {
            match fact {
                Fact::Resumed { mismatches, .. } => all = mismatches.clone(),
                Fact::Wrong(Weight::Fails, findings) => all.failures.push(findings.clone()),
                Fact::NotCompared(gap) => all.skip_comparison(program, step.index, gap.clone()),
                Fact::Unbound(name) => all.unbound.push(name.clone()),
                _ => {}
            }
        }
        all
    }

    /// Reads the mismatches that a suspended case saved, in the current format or that of earlier releases.
    pub fn read(saved: &Value) -> serde_json::Result<Self> {
        let Ok(released) = Mismatches::<Failure, Difference>::deserialize(saved) else {
            return Self::deserialize(saved);
        };
        Ok(Self {
            failures: crate::released::converted(&released.failures),
            skipped_checks: released
                .skipped_checks
                .iter()
                .map(|it| finding_of("", it))
                .collect(),
            unbound: released.unbound,
            blocking: released.blocking,
            ..Self::default()
        })
    }

    /// The first finding of the latest failure.
    fn last_finding(&self) -> Option<&Finding> {
        self.failures.last()?.first()
    }

    /// Records that the latest failure prevented a comparison of items. `at` is the index of the failed top-level step, or `None` if the
    /// failure occurred while the case was being prepared.
    fn skip_comparison(&mut self, program: &Program, at: Option<usize>, gap: Gap) {
        let Some(lost) = LostComparison::of(program, at.unwrap_or(0), &gap) else {
            return;
        };
        let step = StepId {
            position: format!("steps/{}", lost.index),
            index: Some(lost.index),
            label: lost.step.label(),
            kind: lost.step.kind(),
        };
        let skipped_check = if let Some(path) = lost.path
            && let Some(cause) = gap.blocking_cause
        {
            self.blocking = self.failures.len().checked_sub(1);
            if let Some(finding) = self.last_finding() {
                self.blocking_steps.insert(finding.step.position.clone());
            }
            let mut check = Finding::unchecked(step, Kind::NotReturned, cause);
            // The path that has failed may be an earlier one than that of the comparison.
            check.blamed = Blamed::Path(last_started(program, at).unwrap_or(path));
            check
        } else {
            let is_stopped_by_live_table = match at {
                Some(index) => !gap.continues && changes_live_table(program, index),
                None => true,
            };
            let is_unreadable = self.last_finding().is_some_and(|finding| {
                finding.blamed.is_live_table() && finding.step.index == Some(lost.index)
            });
            let mut check = Finding::unchecked(step, Kind::NotCompared, "no comparison".to_owned());
            check.blamed = match lost.path {
                None => Blamed::Step,
                Some(_) if is_stopped_by_live_table || is_unreadable => Blamed::LiveTable,
                Some(path) => Blamed::Path(path),
            };
            check
        };
        if !self.skipped_checks.contains(&skipped_check) {
            self.skipped_checks.push(skipped_check);
        }
    }

    /// Merges all recorded mismatches into the case's outcome, with the most severe step first.
    pub(super) fn merged(
        mut self,
        program: &Program,
        step: &StepId,
        outcome: Result<(), Stop>,
    ) -> Result<(), Stop> {
        let has_failed = !self.failures.is_empty();
        let early_end = match outcome {
            Err(Stop::Fail(failure)) if program.unspecified.is_none() => {
                self.failures.push(failure);
                self.skip_comparison(program, step.index, Gap::default());
                None
            }
            outcome if !has_failed => return outcome,
            Err(Stop::Unsupported(why)) => Some((Verdict::Unsupported, why)),
            Err(Stop::StateNotReached(why) | Stop::StatusMissed(why) | Stop::NotPromised(why)) => {
                Some((Verdict::Unspecified, why))
            }
            Err(Stop::Indeterminate(why)) => Some((Verdict::Indeterminate, why)),
            Ok(()) | Err(Stop::Blocked) => None,
            outcome => return outcome,
        };
        if let Some((verdict, why)) = early_end {
            let end = Finding::unchecked(step.clone(), Kind::EarlyEnd(verdict), why);
            self.skipped_checks.push(end);
            self.skip_comparison(program, step.index, Gap::default());
        }
        let Some(worst) = self.index_of_worst_failure() else {
            return Ok(());
        };
        let mut merged = self.failures.remove(worst);
        for failure in self.failures {
            merged.0.extend(failure.0);
        }
        merged.0.extend(self.skipped_checks);
        Err(Stop::Fail(merged))
    }

    /// The first failure of the worst tier. Within a tier, the one that has blocked a recovery comes first, and then those that
    /// blame a path.
    fn index_of_worst_failure(&self) -> Option<usize> {
        let failures = self.failures.iter().enumerate();
        let (worst, _) = failures.min_by_key(|(index, failure)| {
            let is_blocking = Some(*index) == self.blocking;
            (failure.tier(), !is_blocking, !blames_path(failure))
        })?;
        Some(worst)
    }
}

/// A comparison of items that a failure has prevented.
struct LostComparison<'p> {
    /// The index of the top-level step, which may be a loop around `step`.
    index: usize,
    step: &'p Action,
    /// The restore, export or import whose items it would have compared.
    path: Option<RecoveryPath>,
}

impl<'p> LostComparison<'p> {
    /// Finds the comparison that a failure prevented. If the case continues, that can only be the failed step's own. Otherwise it is the
    /// first remaining comparison of recovered items or, if there is none, the first of any items.
    fn of(program: &'p Program, failed_index: usize, gap: &Gap) -> Option<Self> {
        let step_count = if gap.continues { 1 } else { usize::MAX };
        let steps = program.steps.iter().enumerate().skip(failed_index);
        let comparisons = steps.take(step_count).filter_map(|(index, step)| {
            let mut inner_steps = flattened(std::slice::from_ref(step)).into_iter();
            Some(Self {
                index,
                step: inner_steps.find(|inner| compares_data(inner))?,
                path: RecoveryPath::last_started(program, index),
            })
        });
        comparisons.min_by_key(|comparison| comparison.path.is_none())
    }
}

fn operation_of(step: &Action) -> Option<Operation> {
    Operation::from_name(step.operation()?)
}

/// Whether the step with this index writes items, or sets up a table that no recovery has made.
fn changes_live_table(program: &Program, index: usize) -> bool {
    let Some(step) = program.steps.get(index) else {
        return false;
    };
    let changes_table = operation_of(step).is_some_and(|it| TABLE_CHANGES.contains(&it));
    step.writes_items()
        || (changes_table && RecoveryPath::of_compared_items(program, index, step).is_none())
}

/// The kind of restore, export or import that the case has most recently started.
fn last_started(program: &Program, at: Option<usize>) -> Option<RecoveryPath> {
    RecoveryPath::last_started(program, at?)
}

/// Whether a finding shows that a valid backup, restore, export or import was rejected or did not complete.
pub fn blocks_recovery(
    program: &Program,
    at: Option<usize>,
    step: &Action,
    finding: &Finding,
) -> bool {
    let is_unfinished = last_started(program, at).is_some()
        && (finding.is_wrong_rejection()
            || finding.pointer().is_some_and(|it| it.ends_with("Status")));
    // A failed read does not block a recovery if the fault may lie with a live table: either the step reads one, or the runner's control
    // request did.
    let is_of_live_table = || {
        finding.blamed.is_live_table()
            || finding.blamed == Blamed::Unjudged
            || RecoveryPath::of_compared_items(program, at.unwrap_or(0), step).is_none()
    };
    match (step, operation_of(step)) {
        (Action::Table(table), _) => table.becomes == "ACTIVE" && is_unfinished,
        (_, Some(DescribeImport | DescribeExport | DescribeTable)) => is_unfinished,
        (Action::Export(_), _) => is_unfinished,
        (_, Some(CreateBackup | DescribeBackup)) => finding.is_wrong_rejection(),
        _ if compares_data(step) => is_unfinished && !is_of_live_table(),
        _ => finding.is_wrong_rejection() && RecoveryPath::started_by(program, step).is_some(),
    }
}

/// Builds the result of a case that fails at the top-level step `at` and whose later steps are disregarded: `failure`, plus the
/// differences that `run` has for earlier steps.
pub fn failure_up_to_step(
    program: &Program,
    at: Option<usize>,
    mut failure: Findings,
    run: &mut CaseResult,
) -> Findings {
    let blocking_cause = match failure.0.first_mut() {
        Some(finding) => turn_into_blocking_rejection(program, at, finding),
        None => None,
    };
    if blocking_cause.is_some()
        && let Some(finding) = failure.first()
    {
        let position = finding.step.position.clone();
        run.trail.blocking_steps.insert(position);
    }

    let findings_of_run = run.failure.iter().flat_map(Findings::counted);
    let is_earlier = |it: &&Finding| it.step.index.is_some() && it.step.index < at;
    failure
        .0
        .extend(findings_of_run.filter(is_earlier).cloned());

    let gap = Gap {
        blocking_cause,
        continues: false,
    };
    let mut rest = Mismatches::default();
    rest.skip_comparison(program, at, gap);
    failure.0.append(&mut rest.skipped_checks);
    failure
}

/// Treats a server error that occurred in every attempt as a rejection. If it blocked a recovery at step `at`, rewrites the finding as
/// the rejection of a valid request, and returns the description of its cause.
fn turn_into_blocking_rejection(
    program: &Program,
    at: Option<usize>,
    finding: &mut Finding,
) -> Option<String> {
    if !finding.is_wrong_status_or_error() {
        return None;
    }
    let mut inner_steps = flattened(std::slice::from_ref(program.steps.get(at?)?)).into_iter();
    let step = inner_steps.find(|it| it.operation() == Some(finding.operation()))?;
    let is_valid_request = matches!(step, Action::Call(call) if !call.expects_error());
    let rejection = Finding {
        wanted: Wanted::HttpStatus(200),
        ..finding.clone()
    };
    if !is_valid_request || !blocks_recovery(program, at, step, &rejection) {
        return None;
    }
    *finding = rejection;
    Some(words::cause(finding))
}

fn blames_path(findings: &Findings) -> bool {
    findings.0.iter().any(|it| it.recovery_path().is_some())
}
