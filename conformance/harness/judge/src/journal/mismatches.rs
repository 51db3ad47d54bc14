//! Collects the failures in a journal, and the comparisons of items that were skipped because of them. A case can
//! continue past a failed step, so it may have several failures. `Journal::result` merges them into one outcome. A case
//! that is *suspended* at a long wait saves them for the invocation that resumes it.
//!
//! A skipped comparison becomes a finding too, so that a report can say what became of each *recovery path*: a way to
//! recover items, such as a backup ([`RecoveryPath`]). In a case that puts items, backs them up, restores them and
//! scans the copy, the Scan is skipped in either of two ways:
//!
//! | what fails | the finding for the Scan | what is blamed |
//! | --- | --- | --- |
//! | the restore is rejected | `NotReturned`: the failure is *blocking*, because the items cannot be had | the path |
//! | a PutItem is rejected | `NotCompared`: nothing is known about the backup | the live table, which clients write to |

use std::collections::BTreeSet;

use lookback_case_format::pattern::Difference;
use lookback_case_format::program::{Action, Program, flattened};
use lookback_case_format::recovery_paths;
use lookback_case_format::recovery_paths::compares_data;
use lookback_client::Operation::{
    self, CreateBackup, CreateTable, DescribeBackup, DescribeExport, DescribeImport, DescribeTable, UpdateTable,
    UpdateTimeToLive,
};
use lookback_findings::finding::{Blamed, Finding, Findings, Kind, RecoveryPath, StepId, Wanted};
use lookback_findings::verdict::reason::Reason;
use lookback_findings::verdict::{CaseResult, Verdict};
use lookback_findings::words;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Fact, FindingRole, Gap, Journal, Stop};
use crate::stored::{Failure, finding_of};

/// The operations that set up a table, and are no part of any recovery path.
const TABLE_CHANGES: [Operation; 3] = [CreateTable, UpdateTable, UpdateTimeToLive];

/// What has gone wrong in a case so far.
///
/// `F` is the type of a failure, and `S` that of a skipped check. Only [`Mismatches::read`] uses other types than the
/// defaults, for the format of earlier releases.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Mismatches<F = Findings, S = Finding> {
    pub failures: Vec<F>,
    /// A finding for each comparison of items that those failures have prevented, and for an early end of the case
    /// after them.
    #[serde(rename = "gaps")]
    skipped_checks: Vec<S>,
    /// The variables that have no value because the steps that set them failed.
    pub unbound: Vec<String>,
    /// The index in `failures` of the latest one that prevented a restore, export or import from returning its items.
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
        for (step, fact) in &journal.entries {
            match fact {
                Fact::Resumed { mismatches, .. } => all = mismatches.clone(),
                Fact::Wrong(FindingRole::Fails, findings) => all.failures.push(findings.clone()),
                Fact::NotCompared(gap) => all.skip_comparison(program, step.index, gap.clone()),
                Fact::Unbound(name) => all.unbound.push(name.clone()),
                _ => {}
            }
        }
        all
    }

    /// Reads the mismatches that a suspended case saved, in the current format or that of earlier releases.
    pub fn read(saved: &Value) -> serde_json::Result<Self> {
        match Mismatches::<Failure, Difference>::deserialize(saved) {
            Ok(old) => Ok(Self::of_earlier_release(old)),
            Err(_) => Self::deserialize(saved),
        }
    }

    fn of_earlier_release(old: Mismatches<Failure, Difference>) -> Self {
        let unknown_step = "";
        Self {
            failures: crate::stored::converted(&old.failures),
            skipped_checks: old.skipped_checks.iter().map(|it| finding_of(unknown_step, it)).collect(),
            unbound: old.unbound,
            blocking: old.blocking,
            blocking_steps: BTreeSet::new(),
        }
    }

    /// The first finding of the latest failure.
    fn last_finding(&self) -> Option<&Finding> {
        self.failures.last()?.first()
    }

    /// Records that the latest failure prevented a comparison of items. `failed_index` is the index of the failed
    /// top-level step, or `None` if the failure occurred while the case's tables were being prepared.
    fn skip_comparison(&mut self, program: &Program, failed_index: Option<usize>, gap: Gap) {
        let Some(skipped) = SkippedComparison::of(program, failed_index.unwrap_or(0), &gap) else {
            return;
        };
        let step = skipped.step_id();
        let finding = match (skipped.path, gap.blocking_cause) {
            (Some(compared_path), Some(cause)) => {
                self.mark_last_failure_as_blocking();
                // The skipped comparison may belong to another job than the one that has failed.
                let failed_path = failed_index.and_then(|it| recovery_paths::of_job_at(program, it));
                let failed_path = failed_path.unwrap_or(compared_path);
                Finding { blamed: Blamed::Path(failed_path), ..Finding::unchecked(step, Kind::NotReturned, cause) }
            }
            (Some(compared_path), None) => {
                let is_fault_of_live_table = has_ended_at_live_table(program, failed_index, gap.continues)
                    || self.has_blamed_live_table_at(skipped.index);
                if is_fault_of_live_table {
                    not_compared(step, Blamed::LiveTable)
                } else {
                    not_compared(step, Blamed::Path(compared_path))
                }
            }
            // No recovery has started by then, so none is blocked or to blame.
            (None, _) => not_compared(step, Blamed::Step),
        };
        if !self.skipped_checks.contains(&finding) {
            self.skipped_checks.push(finding);
        }
    }

    fn mark_last_failure_as_blocking(&mut self) {
        self.blocking = self.failures.len().checked_sub(1);
        if let Some(finding) = self.last_finding() {
            self.blocking_steps.insert(finding.step.position.clone());
        }
    }

    /// Whether the latest failure is in the step with this index, and was traced to the live table.
    fn has_blamed_live_table_at(&self, index: usize) -> bool {
        self.last_finding().is_some_and(|finding| finding.blamed.is_live_table() && finding.step.index == Some(index))
    }

    /// Merges the recorded failures into the `outcome` with which the case has ended at `last_step`. A failure
    /// outweighs a later stop without a verdict, which then becomes a further finding.
    pub(super) fn merged(
        mut self,
        program: &Program,
        last_step: &StepId,
        outcome: Result<(), Stop>,
    ) -> Result<(), Stop> {
        let ends_with_failure = matches!(outcome, Err(Stop::Fail(_)));
        if self.failures.is_empty() && !ends_with_failure {
            return outcome;
        }
        match outcome {
            Err(Stop::Fail(failure)) if program.unspecified.is_none() => {
                self.failures.push(failure);
                self.skip_comparison(program, last_step.index, Gap::default());
            }
            // These outcomes are returned as they are. A `Fail` gets here only if `program.unspecified` is set: the
            // right responses of such a case are unknown, so its result is only recorded.
            Err(Stop::Fail(_) | Stop::Suspend(_) | Stop::TargetLost(_)) => return outcome,
            // `Blocked` adds nothing: the later steps depend on a failure that is already recorded.
            Ok(()) | Err(Stop::Blocked) => {}
            Err(Stop::Unsupported(why)) => {
                self.note_early_end(program, last_step, Verdict::Unsupported, why);
            }
            Err(Stop::StateNotReached(why) | Stop::StatusMissed(why) | Stop::NotPromised(why)) => {
                self.note_early_end(program, last_step, Verdict::Unspecified, why);
            }
            Err(Stop::Indeterminate(why)) => {
                self.note_early_end(program, last_step, Verdict::Indeterminate, why);
            }
        }
        match self.into_findings() {
            Some(findings) => Err(Stop::Fail(findings)),
            None => Ok(()),
        }
    }

    /// Records that a case which had already failed ended at `step`, for a reason that would otherwise have given it
    /// this `verdict`.
    fn note_early_end(&mut self, program: &Program, step: &StepId, verdict: Verdict, why: Reason) {
        let end = Finding::unchecked(step.clone(), Kind::EarlyEnd(verdict), why);
        self.skipped_checks.push(end);
        self.skip_comparison(program, step.index, Gap::default());
    }

    /// The findings of the worst failure, then those of the others, and then the skipped checks. `None` if nothing has
    /// failed.
    fn into_findings(mut self) -> Option<Findings> {
        let worst = self.index_of_worst_failure()?;
        let Findings(mut all) = self.failures.remove(worst);
        for Findings(findings) in self.failures {
            all.extend(findings);
        }
        all.extend(self.skipped_checks);
        Some(Findings(all))
    }

    /// The first failure of the worst *tier* (severity). Within a tier, the one that has blocked a recovery comes
    /// first, and then those that blame a path.
    fn index_of_worst_failure(&self) -> Option<usize> {
        let failures = self.failures.iter().enumerate();
        let (worst, _) = failures.min_by_key(|(index, failure)| {
            let is_blocking = Some(*index) == self.blocking;
            // The worst tier is the smallest, and `false` sorts before `true`.
            (failure.tier(), !is_blocking, !blames_path(failure))
        })?;
        Some(worst)
    }
}

/// A comparison of items that a failure has prevented.
struct SkippedComparison<'p> {
    /// The index of the top-level step, which may be a loop around `step`.
    index: usize,
    step: &'p Action,
    /// The restore, export or import whose items it would have compared.
    path: Option<RecoveryPath>,
}

impl<'p> SkippedComparison<'p> {
    /// Finds the comparison that a failure prevented. If the case continues, that can only be the failed step's own.
    /// Otherwise it is the first remaining comparison of recovered items or, if there is none, the first of any items.
    fn of(program: &'p Program, failed_index: usize, gap: &Gap) -> Option<Self> {
        let mut first_of_any_items = None;
        for (index, top_level_step) in program.steps.iter().enumerate().skip(failed_index) {
            if gap.continues && index > failed_index {
                break;
            }
            let Some(step) = inner_steps(top_level_step).find(|it| compares_data(it)) else {
                continue;
            };
            let path = recovery_paths::last_started(program, index);
            let comparison = Self { index, step, path };
            if path.is_some() {
                return Some(comparison);
            }
            first_of_any_items.get_or_insert(comparison);
        }
        first_of_any_items
    }

    fn step_id(&self) -> StepId {
        StepId {
            position: format!("steps/{}", self.index),
            index: Some(self.index),
            label: self.step.label(),
            kind: self.step.kind(),
        }
    }
}

/// The steps in the body of a loop, or any other step itself.
fn inner_steps(step: &Action) -> impl Iterator<Item = &Action> {
    flattened(std::slice::from_ref(step)).into_iter()
}

/// The finding of a comparison that was skipped, although no recovery is known to be blocked.
fn not_compared(step: StepId, blamed: Blamed) -> Finding {
    Finding { blamed, ..Finding::unchecked(step, Kind::NotCompared, "no comparison".to_owned()) }
}

/// Whether the case has failed while preparing its tables (there is no `failed_index`), or has ended at a step that
/// changes a live table.
fn has_ended_at_live_table(program: &Program, failed_index: Option<usize>, continues: bool) -> bool {
    match failed_index {
        Some(index) => !continues && changes_live_table(program, index),
        None => true,
    }
}

/// Whether the step with this index writes items, or sets up a table that no recovery has made.
fn changes_live_table(program: &Program, index: usize) -> bool {
    let Some(step) = program.steps.get(index) else {
        return false;
    };
    let changes_table = step.operation().is_some_and(|it| TABLE_CHANGES.contains(&it));
    step.writes_items() || (changes_table && recovery_paths::of_compared_items(program, index, step).is_none())
}

/// The kind of restore, export or import that the case has most recently started, as of the step with this index.
fn last_started(program: &Program, index: Option<usize>) -> Option<RecoveryPath> {
    recovery_paths::last_started(program, index?)
}

/// Whether a finding shows that a valid backup, restore, export or import was rejected or did not complete. The finding
/// is in `step`, which is the top-level step at `index` or a part of it.
pub fn blocks_recovery(program: &Program, index: Option<usize>, step: &Action, finding: &Finding) -> bool {
    let is_rejected = finding.is_wrong_rejection();
    let has_wrong_status = finding.pointer().is_some_and(|it| it.ends_with("Status"));
    let has_started_job = last_started(program, index).is_some();
    let is_job_unfinished = has_started_job && (is_rejected || has_wrong_status);
    match (step, step.operation()) {
        // A step that waits for a job, or describes it. An `export` step belongs here even if it also compares items.
        (Action::Table(wait), _) => wait.becomes == "ACTIVE" && is_job_unfinished,
        (Action::Export(_), _) | (_, Some(DescribeImport | DescribeExport | DescribeTable)) => is_job_unfinished,
        // A backup precedes the restore that starts its path, so `has_started_job` says nothing about it.
        (_, Some(CreateBackup | DescribeBackup)) => is_rejected,
        // A read of a table's items.
        _ if compares_data(step) => is_job_unfinished && !may_be_fault_of_live_table(program, index, step, finding),
        // Any other step blocks a recovery only if it is the request that starts one.
        _ => is_rejected && recovery_paths::started_by(program, step).is_some(),
    }
}

/// Whether a failed read may have nothing to do with a recovery. That is so if it reads a live table. If it reads a
/// copy, the runner repeats the read on a live table. The recovery is then not blamed if that read has failed too, or
/// has decided nothing (`Unjudged`).
fn may_be_fault_of_live_table(program: &Program, index: Option<usize>, read: &Action, finding: &Finding) -> bool {
    finding.blamed.is_live_table()
        || finding.blamed == Blamed::Unjudged
        || recovery_paths::of_compared_items(program, index.unwrap_or(0), read).is_none()
}

/// The findings of a case that fails at the top-level step `failed_index`, and whose later steps are disregarded. They
/// are those of `failure`, then those that `run` has for earlier steps, and then the comparison of items that the
/// failure has prevented.
///
/// If the failure has blocked a recovery, this also adds its step to `run.check_log.blocking_steps`.
pub fn failure_up_to_step(
    program: &Program,
    failed_index: Option<usize>,
    failure: Findings,
    run: &mut CaseResult,
) -> Findings {
    let Findings(mut findings) = failure;
    let mut blocking_cause = None;
    if let Some(first) = findings.first_mut()
        && let Some(rejection) = as_blocking_rejection(program, failed_index, first)
    {
        blocking_cause = Some(words::cause(&rejection));
        run.check_log.blocking_steps.insert(rejection.step.position.clone());
        *first = rejection;
    }

    for finding in run.failure.iter().flat_map(Findings::counted) {
        if finding.step.index.is_some() && finding.step.index < failed_index {
            findings.push(finding.clone());
        }
    }

    let gap = Gap { blocking_cause, continues: false };
    // An empty `Mismatches` serves only to make the finding for the skipped comparison.
    let mut skipped = Mismatches::default();
    skipped.skip_comparison(program, failed_index, gap);
    findings.extend(skipped.skipped_checks);
    Findings(findings)
}

/// A server error that occurs in every attempt is as bad as a rejection. If the finding is about such an error, and
/// that has blocked a recovery at the step `index`, this returns the finding reworded as the rejection of a valid
/// request.
fn as_blocking_rejection(program: &Program, index: Option<usize>, finding: &Finding) -> Option<Finding> {
    if !finding.is_wrong_status_or_error() {
        return None;
    }
    let top_level_step = program.steps.get(index?)?;
    let step = inner_steps(top_level_step).find(|it| it.operation() == Some(finding.operation()))?;
    let is_valid_request = matches!(step, Action::Call(call) if !call.expects_error());
    let rejection = Finding { wanted: Wanted::HttpStatus(200), ..finding.clone() };
    if !is_valid_request || !blocks_recovery(program, index, step, &rejection) {
        return None;
    }
    Some(rejection)
}

fn blames_path(Findings(findings): &Findings) -> bool {
    findings.iter().any(|it| it.recovery_path().is_some())
}
