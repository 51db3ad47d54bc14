//! Turns a program into the steps of a conformance test case (docs/cases.md).
//!
//! A *version* is a table's items after one round of writes.

mod backups;
mod case_file;
mod files;
mod overlap;
mod tables;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::situation::{Pair, Situation};
use super::state::{Prediction, Reason, State};
use super::timeline::{BACKUP_TOLERANCE_S, JOB_S_MAX, RESTORABLE_LAG_S_MAX, Version, VersionRange};
use super::{Id, Program, Step};
use crate::dataset::Activity;

/// The steps of a case, and where each comes from.
#[derive(Clone, Debug, Default)]
pub struct Script {
    steps: Vec<Value>,
    origins: Vec<Origin>,
    /// Whether the case needs an S3 bucket, for exports or imports.
    has_bucket: bool,
    /// The other regions and accounts that the case needs.
    needs: BTreeSet<&'static str>,
    /// For each kind of overlap and the position of a call, how many of the next steps overlap with it.
    overlaps: BTreeMap<&'static str, BTreeMap<usize, usize>>,
    /// Only these recovered tables are read in every way. The others get one Scan, which costs a service far less.
    thoroughly_read: BTreeSet<Id>,
}

/// The clauses that programs cite for the steps that are needed to recover items.
pub const RECOVERY_CLAUSES: [&str; 12] = [
    "BACKUP-CREATE-008",
    "CONSISTENCY-001",
    "SYSTEM-BACKUP-001",
    "SYSTEM-BACKUP-007",
    "PITR-RESTORE-011",
    "EXPORT-FULL-010",
    "EXPORT-FULL-023",
    "EXPORT-INCR-011",
    "IMPORT-028",
    "IMPORT-030",
    "IMPORT-031",
    "IMPORT-033",
];

/// The program step that a case step was generated from, and what it checks.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Origin {
    /// The position of the program's step.
    pub step: usize,
    /// What is checked, such as "SYSTEM backup".
    pub subject: String,
    /// The id of the contract clause that justifies the expectation.
    pub clause: &'static str,
    /// Whether the step is needed to recover items, so that its failure means that the data cannot be recovered.
    pub is_needed_for_recovery: bool,
    /// Whether the step compares recovered items with the expected ones.
    pub compares_items: bool,
    /// Whether an empty result may be correct.
    pub may_be_empty: bool,
    /// The pair of situation and path whose comparison is complete with this step.
    pub pair: Option<Pair>,
}

impl Program {
    /// The program as a case. Steps whose outcome the contract does not determine are omitted, and crossings share
    /// their waits. A service that cannot bring a situation about ends the case as unsupported, because other cases
    /// judge the features that it needs.
    pub fn catalogue_script(&self) -> Script {
        // A token has no bearing on how a copy can be read.
        let results = self.steps.iter().filter_map(|step| match step {
            Step::Crossed { pair, result, .. } if pair.situation != Situation::TokenReplayed => Some(*result),
            _ => None,
        });
        self.with_shared_waits().append_to(Script { thoroughly_read: results.collect(), ..Script::default() })
    }

    /// The case of any program, with all its waits.
    #[cfg(test)]
    pub(super) fn script(&self) -> Script {
        self.append_to(Script::default())
    }

    fn append_to(&self, mut script: Script) -> Script {
        let mut state = State::default();
        for (position, step) in self.steps.iter().enumerate() {
            let (first, mut last) = (script.steps.len(), 0);
            for part in step.parts() {
                last = script.steps.len();
                script.append(&mut state, position, part);
            }
            match step {
                Step::Together(_) => script.overlap(first, last),
                Step::Repeated(_) => script.repeat(first),
                _ => None,
            };
        }
        script
    }
}

impl Script {
    /// Applies the program's step at `position`, or a part of it, and appends its case steps.
    fn append(&mut self, state: &mut State, position: usize, step: &Step) {
        let previous = match step {
            Step::Write { table }
            | Step::WriteExpiring { table }
            | Step::WriteAs { table, .. }
            | Step::Change { table, .. } => state.tables.get(table).map(|it| it.timeline.current().newest),
            _ => None,
        };
        let rejection = match state.apply(step) {
            Some(Prediction::Succeeds) => None,
            Some(Prediction::Rejected(reason)) => Some(reason),
            Some(Prediction::Indeterminate) | None => return,
        };
        let origin = Origin { step: position, ..Origin::default() };
        let written = Writer { script: self, state, origin, rejection }.step(step, previous);
        debug_assert!(written.is_some() || rejection.is_some(), "{step:?} uses something that does not exist");
    }
}

/// Writes the case steps of one program step.
struct Writer<'a> {
    script: &'a mut Script,
    /// The state after the step.
    state: &'a State,
    origin: Origin,
    /// Why the service must reject the step, if it must.
    rejection: Option<Reason>,
}

impl Writer<'_> {
    /// `previous` is the version of the step's table before the step.
    fn step(&mut self, step: &Step, previous: Option<Version>) -> Option<()> {
        match *step {
            Step::Wait { duration_s } => self.push(json!({ "wait_s": duration_s, "why": "Time passes" })),
            Step::Mark { mark: saved_time_id } => {
                self.push(json!({ "let": { format!("mark{saved_time_id}"): "${now}" } }))
            }
            Step::CreateTable { target, .. } => self.create_table(target.id)?,
            Step::Write { table } => self.write(table, previous?, json!({}))?,
            Step::WriteExpiring { table } => self.write(table, previous?, json!({ "expiring_at": "${now}" }))?,
            Step::WriteAs { table, activity } => {
                if let Activity::Replay(number) = activity {
                    self.require_tokens(table, number)?;
                }
                self.write(table, previous?, json!({ "activity": activity }))?
            }
            Step::MarkAfter { mark, since, duration_s } => {
                let sum = json!({ "$add": [variable("mark", since), duration_s] });
                self.push(json!({ "let": { format!("mark{mark}"): sum } }));
                self.push(json!({ "wait_s": duration_s, "why": "Time passes" }));
            }
            Step::WaitForLag => self.push(json!({ "wait_s": "lag" })),
            Step::Twin { table, place } => self.twin(table, place)?,
            Step::Crossed { pair, .. } => self.script.origins.last_mut()?.pair = Some(pair),
            Step::Together(_) | Step::Repeated(_) => return None,
            Step::Read { table } => {
                self.set_origin("table, read again", "SURVIVAL-005");
                self.scan(table)?;
            }
            Step::Change { table, change } => self.change(table, change, previous?)?,
            Step::SetRecovery { table, period_days } => self.set_recovery(table, period_days)?,
            Step::CreateBackup { table, backup } => self.create_backup(table, backup)?,
            Step::DeleteBackup { backup } => self.delete_backup(backup),
            Step::DeleteTable { table, system_backup } => self.delete_table(table, system_backup)?,
            Step::RestoreBackup { backup, target, overrides } => self.restore_backup(backup, target, overrides)?,
            Step::RestoreToTime { table, mark: saved_time_id, target, overrides } => {
                self.restore_to_time(table, saved_time_id, target, overrides)?
            }
            Step::ListBackups { table } => self.list_backups(table)?,
            Step::Burst { table, burst } => self.burst(table, burst)?,
            Step::Export { table, export, format, scope } => self.export(table, export, format, scope)?,
            Step::ReadExport { export } => {
                self.set_origin("export, read again", "SURVIVAL-011");
                self.read_export(export)?;
            }
            Step::ListExports { table } => self.list_exports(table)?,
            Step::ImportExport { export, target } => self.import_export(export, target.id)?,
            Step::ImportFiles { ref data, format, compression, objects, target } => {
                self.import_files(data, format, compression, objects, target.id)?
            }
        }
        Some(())
    }

    /// Sets what the following case steps check (`subject`), and the id of the contract clause that justifies them.
    fn set_origin(&mut self, subject: &str, clause: &'static str) {
        self.origin = Origin { step: self.origin.step, subject: subject.to_owned(), clause, ..Origin::default() };
    }

    /// Like [`Self::set_origin`], for steps that are needed to recover items.
    fn set_recovery_origin(&mut self, subject: &str, clause: &'static str) {
        self.set_origin(subject, clause);
        self.origin.is_needed_for_recovery = true;
    }

    /// Appends a case step with the current origin.
    fn push(&mut self, step: Value) {
        // A case step lists its expected items under `are`, or those of an incremental export under `changes`.
        let compares_items = self.origin.is_needed_for_recovery && step.get("are").or(step.get("changes")).is_some();
        self.script.origins.push(Origin { compares_items, ..self.origin.clone() });
        self.script.steps.push(step);
    }

    /// Appends the `call` that starts a restore or an export. If the service has to reject it, the appended step
    /// expects the error, and the result is `None`.
    ///
    /// A call for a recently saved time is repeated while it fails with `time_error`: that time need not be restorable
    /// yet.
    fn start_restore_or_export(&mut self, call: Value, saved_time_id: Option<Id>, time_error: &str) -> Option<()> {
        let Some(reason) = self.rejection else {
            let at = saved_time_id.and_then(|saved_time_id| self.state.saved_times.get(&saved_time_id));
            let is_recent = at.is_some_and(|at| {
                // `s_min` is the lower bound on the elapsed seconds.
                self.state.now.since(*at).s_min < RESTORABLE_LAG_S_MAX + BACKUP_TOLERANCE_S
            });
            let errors = [time_error, "PointInTimeRecoveryUnavailableException"];
            self.push(if is_recent {
                with_retries(call, &errors, RESTORABLE_LAG_S_MAX + BACKUP_TOLERANCE_S)
            } else {
                call
            });
            return Some(());
        };
        let invalid_time_errors = json!([time_error, "ValidationException"]);
        let (subject, clause, error) = match reason {
            Reason::BackupDeleted => ("deleted backup", "RESTORE-016", json!("BackupNotFoundException")),
            Reason::BackupExpired => ("expired SYSTEM backup", "SYSTEM-BACKUP-006", json!("BackupNotFoundException")),
            Reason::RecoveryDisabled => {
                let disabled = "PointInTimeRecoveryUnavailableException";
                let is_export = call.get("call").is_some_and(|it| it == "ExportTableToPointInTime");
                let (clause, error) = match (is_export, saved_time_id) {
                    // An export reports a time from before its table first.
                    (true, Some(_)) => ("EXPORT-FULL-002", json!([disabled, time_error])),
                    (true, None) => ("EXPORT-FULL-002", json!(disabled)),
                    (false, _) => ("PITR-RESTORE-005", json!(disabled)),
                };
                ("table without recovery", clause, error)
            }
            Reason::OutsideWindow => ("time outside the window", "PITR-CFG-015", invalid_time_errors),
            Reason::PeriodTooShort => ("period under 15 minutes", "EXPORT-INCR-006", invalid_time_errors),
            Reason::PeriodTooLong => ("period over 24 hours", "EXPORT-INCR-007", invalid_time_errors),
        };
        self.set_origin(subject, clause);
        self.push(json!({ "call": call.get("call"), "in": call.get("in"), "expect": { "error": error } }));
        None
    }

    fn name_of_table(&self, table: Id) -> Option<String> {
        Some(table_name(self.state.tables.get(&table)?.name))
    }

    fn await_active(&mut self, table: Id) -> Option<()> {
        self.push(json!({ "table": self.name_of_table(table)?, "becomes": "ACTIVE", "within_s": JOB_S_MAX }));
        Some(())
    }
}

fn table_name(number: Id) -> String {
    format!("${{case}}-t{number}")
}

/// A reference to a variable that an earlier case step bound, such as `${backup3}`. The kind `mark` is a saved time.
fn variable(kind: &str, id: Id) -> String {
    format!("${{{kind}{id}}}")
}

/// The name of the case variable that holds this version of a table's items.
fn version_name(version: Version) -> String {
    format!("{}{}", if version.is_expired { "expired" } else { "data" }, version.number)
}

/// A reference to the case variable that holds this version of a table's items.
fn dataset_variable(version: Version) -> String {
    format!("${{{}}}", version_name(version))
}

/// The expected items (docs/cases.md): those of the newest version. For a range of several versions, the
/// member `or_since` also allows each item to be as it was at any time since the oldest one.
fn expected_items(versions: VersionRange) -> Value {
    let newest = json!({ "$data": dataset_variable(versions.newest) });
    if versions.is_single_version() {
        newest
    } else {
        merged(newest, json!({ "or_since": dataset_variable(versions.oldest) }))
    }
}

/// A call that is repeated while it is rejected with one of the `errors`.
fn with_retries(call: Value, errors: &[&str], within_s: u64) -> Value {
    merged(call, json!({ "until": { "status": 200 }, "always": { "error": errors }, "within_s": within_s }))
}

/// Merges two JSON objects and drops the null members.
fn merged(mut object: Value, more: Value) -> Value {
    if let (Value::Object(members), Value::Object(more)) = (&mut object, more) {
        members.extend(more);
        members.retain(|_, value| !value.is_null());
    }
    object
}
