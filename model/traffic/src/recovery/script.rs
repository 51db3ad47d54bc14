//! Turns a program into the steps of a case (docs/cases.md).

mod backups;
mod files;
mod tables;

use serde_json::{Value, json};

use super::state::{Prediction, Reason, State};
use super::timeline::{BAND_S, JOB_S_MAX, LAG_S_MAX, Span, Version};
use super::{Id, Program, Step};

/// The steps of a case, and where each comes from.
#[derive(Clone, Debug, Default)]
pub struct Script {
    steps: Vec<Value>,
    origins: Vec<Origin>,
    has_bucket: bool,
}

/// What a step of a case belongs to.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Origin {
    /// The position of the program's step.
    pub step: usize,
    /// What is checked, such as "SYSTEM backup".
    pub subject: String,
    /// The clause that backs the expectation.
    pub clause: &'static str,
    /// Whether promised items do not come back if the step fails.
    pub returns_items: bool,
    /// Whether the step compares items that came back.
    pub compares_items: bool,
    /// Whether a result without any item may be right.
    pub may_be_empty: bool,
}

impl Script {
    /// For each step of the case, what it belongs to.
    pub fn origins(&self) -> &[Origin] {
        &self.origins
    }

    /// The text of the case file, with one step on each line. A failure is reported under `clause`, unless that is empty.
    pub fn case_file(&self, title: &str, clause: &str, why: &str) -> String {
        let mut clauses = Vec::from_iter((!clause.is_empty()).then_some(clause));
        for origin in self.origins.iter().rev() {
            if !origin.clause.is_empty() && !clauses.contains(&origin.clause) {
                clauses.push(origin.clause);
            }
        }
        let (title, why, clauses) = (json!(title), json!(why), json!(clauses));
        let buckets = json!(Vec::from_iter(self.has_bucket.then_some("files")));
        let steps = Vec::from_iter(self.steps.iter().map(Value::to_string)).join(",\n    ");
        format!(
            "{{\n  \"title\": {title},\n  \"clauses\": {clauses},\n  \"why\": {why},\n  \"buckets\": {buckets},\n  \
             \"steps\": [\n    {steps}\n  ]\n}}\n"
        )
    }
}

impl Program {
    /// The program as a case. Steps whose outcome the contract leaves open are left out.
    pub fn script(&self) -> Script {
        let (mut script, mut state) = (Script::default(), State::default());
        for (position, step) in self.steps.iter().enumerate() {
            let previous = match step {
                Step::Write { table }
                | Step::WriteExpiring { table }
                | Step::Change { table, .. } => state
                    .tables
                    .get(table)
                    .map(|it| it.timeline.current().newest),
                _ => None,
            };
            let rejection = match state.apply(step) {
                Some(Prediction::Succeeds) => None,
                Some(Prediction::Rejected(reason)) => Some(reason),
                Some(Prediction::Open) | None => continue,
            };
            let origin = Origin {
                step: position,
                ..Origin::default()
            };
            let written = Writer {
                script: &mut script,
                state: &state,
                origin,
                rejection,
            }
            .step(step, previous);
            debug_assert!(
                written.is_some() || rejection.is_some(),
                "{step:?} uses something that does not exist"
            );
        }
        script
    }
}

/// Writes the case steps of one program step.
struct Writer<'a> {
    script: &'a mut Script,
    /// The state after the step.
    state: &'a State,
    origin: Origin,
    rejection: Option<Reason>,
}

impl Writer<'_> {
    /// `previous` is the version of the step's table before the step.
    fn step(&mut self, step: &Step, previous: Option<Version>) -> Option<()> {
        match *step {
            Step::Wait { duration_s } => {
                self.push(json!({ "wait_s": duration_s, "why": "Time passes" }))
            }
            Step::Mark { mark } => self.push(json!({ "let": { format!("mark{mark}"): "${now}" } })),
            Step::CreateTable { target, .. } => self.create_table(target.id)?,
            Step::Write { table } => self.write(table, previous?, false)?,
            Step::WriteExpiring { table } => self.write(table, previous?, true)?,
            Step::Read { table } => {
                self.about("table, read again", "SURVIVAL-005");
                self.scan(table)?;
            }
            Step::Change { table, change } => self.change(table, change, previous?)?,
            Step::SetRecovery { table, period_days } => self.set_recovery(table, period_days)?,
            Step::CreateBackup { table, backup } => self.create_backup(table, backup)?,
            Step::DeleteBackup { backup } => self.delete_backup(backup),
            Step::DeleteTable {
                table,
                system_backup,
            } => self.delete_table(table, system_backup)?,
            Step::RestoreBackup {
                backup,
                target,
                overrides,
            } => self.restore_backup(backup, target, overrides)?,
            Step::RestoreToTime {
                table,
                mark,
                target,
                overrides,
            } => self.restore_to_time(table, mark, target, overrides)?,
            Step::ListBackups { table } => self.list_backups(table)?,
            Step::Burst { table, burst } => self.burst(table, burst)?,
            Step::Export {
                table,
                export,
                format,
                scope,
            } => self.export(table, export, format, scope)?,
            Step::ReadExport { export } => {
                self.about("export, read again", "SURVIVAL-011");
                self.read_export(export)?;
            }
            Step::ListExports { table } => self.list_exports(table)?,
            Step::ImportExport { export, target } => self.import_export(export, target.id)?,
            Step::ImportFiles {
                ref data,
                format,
                compression,
                objects,
                target,
            } => self.import_files(data, format, compression, objects, target.id)?,
        }
        Some(())
    }

    fn about(&mut self, subject: &str, clause: &'static str) {
        self.origin = Origin {
            step: self.origin.step,
            subject: subject.to_owned(),
            clause,
            ..Origin::default()
        };
    }

    /// The same for steps on the way by which items come back.
    fn about_path(&mut self, subject: &str, clause: &'static str) {
        self.about(subject, clause);
        self.origin.returns_items = true;
    }

    fn push(&mut self, step: Value) {
        let compares_items =
            self.origin.returns_items && step.get("are").or(step.get("changes")).is_some();
        self.script.origins.push(Origin {
            compares_items,
            ..self.origin.clone()
        });
        self.script.steps.push(step);
    }

    /// Starts a restore or an export. Returns `None` if the service has to reject it.
    ///
    /// A call that names a recent `mark` is repeated while the answer is `time_error`: the time need not be restorable yet.
    fn start(&mut self, call: Value, mark: Option<Id>, time_error: &str) -> Option<()> {
        let Some(reason) = self.rejection else {
            let at = mark.and_then(|mark| self.state.marks.get(&mark));
            let is_recent =
                at.is_some_and(|at| self.state.now.since(*at).s_min < LAG_S_MAX + BAND_S);
            let errors = [time_error, "PointInTimeRecoveryUnavailableException"];
            self.push(if is_recent {
                repeated(call, &errors, LAG_S_MAX + BAND_S)
            } else {
                call
            });
            return Some(());
        };
        let invalid = json!([time_error, "ValidationException"]);
        let (subject, clause, error) = match reason {
            Reason::BackupDeleted => (
                "deleted backup",
                "RESTORE-016",
                json!("BackupNotFoundException"),
            ),
            Reason::BackupExpired => (
                "expired SYSTEM backup",
                "SYSTEM-BACKUP-006",
                json!("BackupNotFoundException"),
            ),
            Reason::RecoveryDisabled => (
                "table without recovery",
                if call
                    .get("call")
                    .is_some_and(|it| it == "ExportTableToPointInTime")
                {
                    "EXPORT-FULL-002"
                } else {
                    "PITR-RESTORE-005"
                },
                json!("PointInTimeRecoveryUnavailableException"),
            ),
            Reason::OutsideWindow => ("time outside the window", "PITR-CFG-015", invalid),
            Reason::PeriodTooShort => ("period under 15 minutes", "EXPORT-INCR-006", invalid),
            Reason::PeriodTooLong => ("period over 24 hours", "EXPORT-INCR-007", invalid),
        };
        self.about(subject, clause);
        self.push(
            json!({ "call": call.get("call"), "in": call.get("in"), "expect": { "error": error } }),
        );
        None
    }

    fn name(&self, table: Id) -> Option<String> {
        Some(table_name(self.state.tables.get(&table)?.name))
    }

    fn await_active(&mut self, table: Id) -> Option<()> {
        self.push(
            json!({ "table": self.name(table)?, "becomes": "ACTIVE", "within_s": JOB_S_MAX }),
        );
        Some(())
    }
}

fn table_name(number: Id) -> String {
    format!("${{case}}-t{number}")
}

/// The use of a bound name.
fn bound(kind: &str, id: Id) -> String {
    format!("${{{kind}{id}}}")
}

fn version_name(version: Version) -> String {
    format!(
        "{}{}",
        if version.is_expired {
            "expired"
        } else {
            "data"
        },
        version.number
    )
}

fn dataset(version: Version) -> String {
    format!("${{{}}}", version_name(version))
}

/// The expected items (docs/generated-data.md).
fn expected(span: Span) -> Value {
    let newest = json!({ "$data": dataset(span.newest) });
    if span.is_exact() {
        newest
    } else {
        merged(newest, json!({ "or_since": dataset(span.oldest) }))
    }
}

/// A call that is repeated while it is rejected with one of the `errors`.
fn repeated(call: Value, errors: &[&str], within_s: u64) -> Value {
    merged(
        call,
        json!({ "until": { "status": 200 }, "always": { "error": errors }, "within_s": within_s }),
    )
}

/// An object with the members of both, except for those that are null.
fn merged(mut object: Value, more: Value) -> Value {
    if let (Value::Object(members), Value::Object(more)) = (&mut object, more) {
        members.extend(more);
        members.retain(|_, value| !value.is_null());
    }
    object
}
