//! A case continues past a mismatch that later steps do not depend on, so that a small defect does not hide a loss of data.
//!
//! The case ends once the service is no longer in the state that later steps assume: a write had an unexpected outcome, an
//! awaited state was not reached, or a write needs a value that the service did not return.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::continuation::{
    bound_variables, can_continue_after, is_poll, is_read, operation, requested_backups,
};
use super::step::{kind_of, writes};
use crate::case::paths::compares_data;
use crate::case::paths::flattened;
use crate::case::{CallStep, Step};
use crate::finding::{Blamed, Finding, Findings, Kind, RecoveryPath, StepId, Verdict, Wanted};
use crate::pattern::Difference;
use crate::released::{Failure, finding_of};
use crate::run::Answer;
use crate::run::observe::session::{Session, Stop};
use crate::verdict::trail::Ending;
use crate::words;

/// The operations that set up a table, and are no part of any path.
const TABLE_CHANGES: [&str; 3] = ["CreateTable", "UpdateTable", "UpdateTimeToLive"];
/// The name of the case variable that stores the mismatches while the case is suspended. No `${name}` can refer to it.
const SAVED_MISMATCHES: &str = "{mismatches}";

/// The mismatches that a case has accumulated so far.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::run) struct Mismatches<F = Findings, S = Finding> {
    failures: Vec<F>,
    /// The checks that were skipped because of those failures.
    #[serde(rename = "gaps")]
    skipped_checks: Vec<S>,
    /// The variables that have no value because the steps that set them failed.
    unbound: Vec<String>,
    /// The index of the failure that prevented a restore, export or import from returning its items.
    blocking: Option<usize>,
}

impl Mismatches {
    pub fn new() -> Self {
        Self {
            failures: Vec::new(),
            skipped_checks: Vec::new(),
            unbound: Vec::new(),
            blocking: None,
        }
    }

    pub fn has_failed(&self) -> bool {
        !self.failures.is_empty()
    }

    pub fn has_wrong_items(&self) -> bool {
        self.failures.iter().any(Findings::has_wrong_items)
    }

    /// Reads what a suspended case has saved, also under an earlier release.
    fn read(saved: &Value) -> serde_json::Result<Self> {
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
        })
    }
}

impl Session<'_> {
    /// Records the failure of a step. Returns `Ok` if the case can continue.
    pub(in crate::run) fn handle_step_failure(
        &mut self,
        step: &Step,
        mut failure: Findings,
    ) -> Result<(), Stop> {
        // A step that lacks a value from an earlier, failed step is skipped instead of failing too.
        if self
            .missing_variable
            .take()
            .is_some_and(|name| self.mismatches.unbound.contains(&name))
        {
            return self.skip_dependent_step(step);
        }
        let answer = self
            .last_exchange
            .as_ref()
            .and_then(|(_, answer)| answer.clone());
        let findings = failure.counted();
        let continues = can_continue_after(step, &findings, answer.as_ref());
        let blocking_cause = findings
            .iter()
            .find(|it| self.blocks_recovery(step, it))
            .map(|it| words::cause(it));
        let items_not_read =
            compares_data(step) && findings.iter().any(|it| it.is_wrong_status_or_error());
        let is_invalid = |call: &CallStep| {
            call.expect.iter().any(|it| it.wants_error())
                || findings.iter().any(|it| it.is_wrong_acceptance())
        };
        if !continues
            && matches!(step, Step::Call(it) if it.until.is_none() && it.bind.is_empty() && is_invalid(it))
        {
            self.note_checked();
            self.trail.ending = Some(Ending::NotRejected {
                position: self.step_id().position,
                can_be_watched: super::aftermath::can_watch(self.case, step),
            });
        }
        if continues {
            let requested = self.last_exchange.as_ref().and_then(requested_backups);
            self.bind_usable_values(step, requested.or(answer).as_ref(), &mut failure);
        }
        self.record_mismatch(failure);
        if !continues || items_not_read {
            self.record_skipped_comparison(blocking_cause, continues);
        }
        if continues {
            Ok(())
        } else {
            Err(Stop::Blocked)
        }
    }

    /// Records a failure that does not end its step.
    pub(in crate::run) fn record_mismatch(&mut self, mut failure: Findings) {
        self.add_output(&mut failure);
        self.mismatches.failures.push(failure);
    }

    /// Skips a step that needs a value from a failed one. Ends the case unless the step is read-only and is not a polled call.
    fn skip_dependent_step(&mut self, step: &Step) -> Result<(), Stop> {
        let continues = is_read(step) && !is_poll(step);
        if !continues || compares_data(step) {
            let is_restore = operation(step) == Some("RestoreTableFromBackup");
            let starts_recovery = RecoveryPath::started_by(self.case, step).is_some();
            self.record_skipped_comparison(
                (is_restore && starts_recovery).then(|| "there is no backup to restore".to_owned()),
                continues,
            );
        }
        let names: Vec<&String> = match step {
            Step::Let(step) => step.values.keys().collect(),
            step => bound_variables(step)
                .into_iter()
                .flat_map(BTreeMap::keys)
                .collect(),
        };
        names.into_iter().for_each(|name| self.unbind(name));
        if continues {
            Ok(())
        } else {
            Err(Stop::Blocked)
        }
    }

    fn unbind(&mut self, name: &str) {
        self.bindings.take(name);
        self.mismatches.unbound.push(name.to_owned());
    }

    /// Binds the values that are still usable in the response of a failed step.
    fn bind_usable_values(&mut self, step: &Step, answer: Option<&Answer>, failure: &mut Findings) {
        for (name, pointer) in bound_variables(step).into_iter().flatten() {
            let affects_value = |it: &Finding| {
                it.is_wrong_status_or_error()
                    || it.pointer().is_some_and(|it| pointer.starts_with(it))
            };
            let differs = failure.counted().into_iter().any(affects_value);
            match answer.and_then(|answer| answer.at(pointer)) {
                // A mismatching value is kept unless it is a number: an ARN in an unexpected format still works, but a wrong
                // timestamp would make later steps expect the wrong items.
                Some(value) if !differs || !value.is_number() => {
                    self.bindings.set(name, value.clone())
                }
                _ => {
                    self.unbind(name);
                    if !differs && matches!(step, Step::Call(_)) {
                        let missing = super::values::nothing_to_bind(name, pointer);
                        failure.0.push(Finding {
                            step: self.step_id(),
                            ..missing
                        });
                    }
                }
            }
        }
    }

    /// The kind of restore, export or import that the case has most recently started.
    fn recovery_path(&self) -> Option<RecoveryPath> {
        RecoveryPath::last_started(self.case, *self.step_path.first()?)
    }

    /// Whether a finding shows that a valid backup, restore, export or import was rejected or did not complete.
    fn blocks_recovery(&self, step: &Step, finding: &Finding) -> bool {
        let is_unfinished = self.recovery_path().is_some()
            && (finding.is_wrong_rejection()
                || finding.pointer().is_some_and(|it| it.ends_with("Status")));
        match (step, operation(step)) {
            (Step::Table(table), _) => table.becomes == "ACTIVE" && is_unfinished,
            (_, Some("DescribeImport" | "DescribeExport" | "DescribeTable")) => is_unfinished,
            (Step::Export(_), _) => is_unfinished,
            (_, Some("CreateBackup" | "DescribeBackup")) => finding.is_wrong_rejection(),
            _ if compares_data(step) => is_unfinished && !self.is_of_live_table(step, finding),
            _ => {
                finding.is_wrong_rejection() && RecoveryPath::started_by(self.case, step).is_some()
            }
        }
    }

    /// Whether a read may have failed on a live table: the step's own, or its control.
    fn is_of_live_table(&self, step: &Step, finding: &Finding) -> bool {
        let index = self.step_path.first().copied().unwrap_or(0);
        finding.blamed.is_live_table()
            || finding.blamed == Blamed::Unjudged
            || RecoveryPath::of_compared_items(self.case, index, step).is_none()
    }

    /// Records that a comparison of items was skipped. If the case `continues`, only the current step's comparison is
    /// considered; otherwise the first remaining one, preferably of items from a backup, export or import.
    /// `blocking_cause` says why a restore, export or import returned no items, if that was the reason.
    fn record_skipped_comparison(&mut self, blocking_cause: Option<String>, continues: bool) {
        let current_step_index = self.step_path.first().copied().unwrap_or(0);
        let upcoming = self.case.steps.iter().enumerate().skip(current_step_index);
        let upcoming = upcoming
            .take(if continues { 1 } else { usize::MAX })
            .filter_map(|(index, step)| {
                let mut inner = flattened(std::slice::from_ref(step)).into_iter();
                Some((
                    index,
                    inner.find(|it| compares_data(it))?,
                    RecoveryPath::last_started(self.case, index),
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
            kind: kind_of(step),
        };
        let mut skipped_check = match blocking_cause.filter(|_| recovery_path.is_some()) {
            Some(cause) => {
                self.mismatches.blocking = self.mismatches.failures.len().checked_sub(1);
                let blocking = self.mismatches.failures.last().and_then(Findings::first);
                (self.trail.blocking_steps).extend(blocking.map(|it| it.step.position.clone()));
                Finding::unchecked(step, Kind::NotReturned, cause)
            }
            None => Finding::unchecked(step, Kind::NotCompared, "no comparison".to_owned()),
        };
        let changes_live_table = |step: &Step| {
            operation(step).is_some_and(|it| TABLE_CHANGES.contains(&it))
                && RecoveryPath::of_compared_items(self.case, current_step_index, step).is_none()
        };
        let stopping = self
            .case
            .steps
            .get(current_step_index)
            .filter(|_| !continues);
        let is_stopped_by_write = stopping.is_some_and(|it| writes(it) || changes_live_table(it));
        let last = self.mismatches.failures.last().and_then(Findings::first);
        let is_unreadable =
            last.is_some_and(|it| it.blamed.is_live_table() && it.step.index == Some(index));
        skipped_check.blamed = match recovery_path {
            // The path that has failed may be an earlier one than that of the comparison.
            Some(path) if skipped_check.kind == Kind::NotReturned => {
                Blamed::Path(self.recovery_path().unwrap_or(path))
            }
            Some(_) if is_stopped_by_write || is_unreadable || self.step_path.is_empty() => {
                Blamed::LiveTable
            }
            path => path.map_or(Blamed::Step, Blamed::Path),
        };
        if !self.mismatches.skipped_checks.contains(&skipped_check) {
            self.mismatches.skipped_checks.push(skipped_check);
        }
    }

    /// Merges all recorded mismatches into the case's outcome, with the most severe step first.
    pub(in crate::run) fn with_mismatches(
        &mut self,
        outcome: Result<(), Stop>,
    ) -> Result<(), Stop> {
        let has_failed = !self.mismatches.failures.is_empty();
        let early_end = match outcome {
            Err(Stop::Fail(failure)) if self.case.unspecified.is_none() => {
                self.record_mismatch(failure);
                self.record_skipped_comparison(None, false);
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
            let end = Finding::unchecked(self.step_id(), Kind::EarlyEnd(verdict), why);
            self.mismatches.skipped_checks.push(end);
            self.record_skipped_comparison(None, false);
        }
        let Mismatches {
            mut failures,
            skipped_checks,
            blocking,
            ..
        } = std::mem::replace(&mut self.mismatches, Mismatches::new());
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
        failure.0.extend(skipped_checks);
        Err(Stop::Fail(failure))
    }

    /// Builds the result of a case that fails at the step at `path` and whose later steps are disregarded: `failure`, plus the
    /// differences that `full_failure` has for earlier steps.
    pub(in crate::run) fn failure_up_to_step(
        &mut self,
        path: Vec<usize>,
        mut failure: Findings,
        full_failure: Option<&Findings>,
    ) -> Findings {
        let all = full_failure.into_iter().flat_map(Findings::counted);
        let is_earlier = |it: &&Finding| {
            it.step
                .index
                .zip(path.first())
                .is_some_and(|(index, end)| index < *end)
        };
        let steps = self
            .case
            .steps
            .get(path.first().copied().unwrap_or(usize::MAX));
        let earlier = Vec::from_iter(all.filter(is_earlier).cloned());
        self.step_path = path;
        // A server error in every attempt is a rejection like any other.
        let cause = failure
            .0
            .first_mut()
            .filter(|it| it.is_wrong_status_or_error())
            .and_then(|error| {
                let mut steps = flattened(std::slice::from_ref(steps?)).into_iter();
                let step = steps.find(|it| operation(it) == Some(error.operation()))?;
                let rejection = Finding {
                    wanted: Wanted::HttpStatus(200),
                    ..error.clone()
                };
                let is_valid =
                    matches!(step, Step::Call(it) if !it.expect.iter().any(|it| it.wants_error()));
                (is_valid && self.blocks_recovery(step, &rejection)).then(|| {
                    *error = rejection;
                    words::cause(error)
                })
            });
        let blocking = failure.first().filter(|_| cause.is_some());
        (self.trail.blocking_steps).extend(blocking.map(|it| it.step.position.clone()));
        failure.0.extend(earlier);
        self.record_skipped_comparison(cause, false);
        failure.0.append(&mut self.mismatches.skipped_checks);
        failure
    }

    /// Stores the mismatches in the bindings, which are saved when the case is suspended.
    pub(in crate::run) fn store_mismatches(&mut self) {
        if !self.mismatches.failures.is_empty() {
            self.bindings.set(
                SAVED_MISMATCHES,
                serde_json::to_value(&self.mismatches).unwrap_or_default(),
            );
        }
    }

    /// Restores the mismatches of a resumed case.
    pub(in crate::run) fn load_mismatches(&mut self) -> Result<(), Stop> {
        if let Some(saved) = self.bindings.take(SAVED_MISMATCHES) {
            self.mismatches = Mismatches::read(&saved).map_err(|error| {
                Stop::Indeterminate(format!("the saved mismatches cannot be read: {error}"))
            })?;
        }
        Ok(())
    }
}

fn blames_path(findings: &Findings) -> bool {
    findings.0.iter().any(|it| it.recovery_path().is_some())
}
