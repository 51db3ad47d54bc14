//! The failures of a journal, and the comparisons of items that they have cost.

use std::collections::BTreeSet;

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
const TABLE_CHANGES: [&str; 3] = ["CreateTable", "UpdateTable", "UpdateTimeToLive"];

/// The mismatches that a case has accumulated so far.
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
    /// The positions of all such failures.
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
                Fact::Resumed(earlier, ..) => all = earlier.clone(),
                Fact::Wrong(Weight::Fails, findings) => all.failures.push(findings.clone()),
                Fact::NotCompared(gap) => all.skip_comparison(program, step.index, gap.clone()),
                Fact::Unbound(name) => all.unbound.push(name.clone()),
                _ => {}
            }
        }
        all
    }

    /// Reads what a suspended case has saved, also under an earlier release.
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

    /// Records that a comparison of items was skipped. If the case `continues`, only the current step's comparison is
    /// considered; otherwise the first remaining one, preferably of items from a backup, export or import.
    /// `at` is the top-level step, unless the case was being prepared.
    fn skip_comparison(&mut self, program: &Program, at: Option<usize>, gap: Gap) {
        let (current_step_index, continues) = (at.unwrap_or(0), gap.continues);
        let upcoming = program.steps.iter().enumerate().skip(current_step_index);
        let upcoming = upcoming
            .take(if continues { 1 } else { usize::MAX })
            .filter_map(|(index, step)| {
                let mut inner = flattened(std::slice::from_ref(step)).into_iter();
                Some((
                    index,
                    inner.find(|it| compares_data(it))?,
                    RecoveryPath::last_started(program, index),
                ))
            });
        let Some((index, step, recovery_path)) =
            upcoming.min_by_key(|(.., recovery_path)| recovery_path.is_none())
        else {
            return;
        };
        let step = StepId {
            position: format!("steps/{index}"),
            index: Some(index),
            label: step.label(),
            kind: step.kind(),
        };
        let mut skipped_check = match gap.blocking_cause.filter(|_| recovery_path.is_some()) {
            Some(cause) => {
                self.blocking = self.failures.len().checked_sub(1);
                let blocking = self.failures.last().and_then(Findings::first);
                self.blocking_steps
                    .extend(blocking.map(|it| it.step.position.clone()));
                Finding::unchecked(step, Kind::NotReturned, cause)
            }
            None => Finding::unchecked(step, Kind::NotCompared, "no comparison".to_owned()),
        };
        let changes_live_table = |step: &Action| {
            step.operation()
                .is_some_and(|it| TABLE_CHANGES.contains(&it))
                && RecoveryPath::of_compared_items(program, current_step_index, step).is_none()
        };
        let stopping = program.steps.get(current_step_index).filter(|_| !continues);
        let is_stopped_by_write =
            stopping.is_some_and(|it| it.writes_items() || changes_live_table(it));
        let last = self.failures.last().and_then(Findings::first);
        let is_unreadable =
            last.is_some_and(|it| it.blamed.is_live_table() && it.step.index == Some(index));
        skipped_check.blamed = match recovery_path {
            // The path that has failed may be an earlier one than that of the comparison.
            Some(path) if skipped_check.kind == Kind::NotReturned => {
                Blamed::Path(last_started(program, at).unwrap_or(path))
            }
            Some(_) if is_stopped_by_write || is_unreadable || at.is_none() => Blamed::LiveTable,
            path => path.map_or(Blamed::Step, Blamed::Path),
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
        let (mut failures, blocking) = (self.failures, self.blocking);
        let indexed_failures = failures.iter().enumerate();
        let worst = indexed_failures.min_by_key(|(index, it)| {
            (
                it.tier(),
                !blames_path(it) && Some(*index) != blocking,
                Some(*index) != blocking,
            )
        });
        let Some((worst, _)) = worst else {
            return Ok(());
        };
        let mut failure = failures.remove(worst);
        failure.0.extend(failures.into_iter().flat_map(|it| it.0));
        failure.0.extend(self.skipped_checks);
        Err(Stop::Fail(failure))
    }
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
    // A read may have failed on a live table: the step's own, or its control.
    let is_of_live_table = || {
        finding.blamed.is_live_table()
            || finding.blamed == Blamed::Unjudged
            || RecoveryPath::of_compared_items(program, at.unwrap_or(0), step).is_none()
    };
    match (step, step.operation()) {
        (Action::Table(table), _) => table.becomes == "ACTIVE" && is_unfinished,
        (_, Some("DescribeImport" | "DescribeExport" | "DescribeTable")) => is_unfinished,
        (Action::Export(_), _) => is_unfinished,
        (_, Some("CreateBackup" | "DescribeBackup")) => finding.is_wrong_rejection(),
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
    let all = run.failure.iter().flat_map(Findings::counted);
    let is_earlier = |it: &&Finding| it.step.index.is_some() && it.step.index < at;
    let steps = program.steps.get(at.unwrap_or(usize::MAX));
    let earlier = Vec::from_iter(all.filter(is_earlier).cloned());

    // A server error in every attempt is a rejection like any other.
    let cause = failure
        .0
        .first_mut()
        .filter(|it| it.is_wrong_status_or_error())
        .and_then(|error| {
            let mut steps = flattened(std::slice::from_ref(steps?)).into_iter();
            let step = steps.find(|it| it.operation() == Some(error.operation()))?;
            let rejection = Finding {
                wanted: Wanted::HttpStatus(200),
                ..error.clone()
            };
            let is_valid = matches!(step, Action::Call(it) if !it.expects_error());
            (is_valid && blocks_recovery(program, at, step, &rejection)).then(|| {
                *error = rejection;
                words::cause(error)
            })
        });
    let blocking = failure.first().filter(|_| cause.is_some());
    (run.trail.blocking_steps).extend(blocking.map(|it| it.step.position.clone()));
    failure.0.extend(earlier);
    let mut rest = Mismatches::default();
    rest.skip_comparison(
        program,
        at,
        Gap {
            blocking_cause: cause,
            continues: false,
        },
    );
    failure.0.append(&mut rest.skipped_checks);
    failure
}

fn blames_path(findings: &Findings) -> bool {
    findings.0.iter().any(|it| it.recovery_path().is_some())
}
