//! Performs an operation: checks its precondition, adds its steps to the case, and changes the expected state.
//!
//! `None` says that a precondition does not hold. The operation has then sent no request of its own.

mod backups;
mod exports;
mod imports;
mod jobs;
mod reads;
mod settings;
mod tables;
mod writes;

use serde_json::{Value, json};

use super::Machine;
use super::operation::{Name, Operation};
use super::state::{INSTANT_S, Time};
use crate::recovery::situation::Path;
use crate::recovery::{Origin, merged};
use crate::rng::SeededRng;

/// What `"wait_s": "lag"` lasts, and by how much the runner extends a wait of such a length for a service that lags more.
const LAG_S: i64 = 660;
const LAG_EXTENSION_S: i64 = 1800;
/// The time that a request without a job may take, on average.
const REQUEST_S: i64 = 5;
const WITHIN_S: u64 = crate::recovery::timeline::JOB_S_MAX;

pub(super) fn full_name(name: &str) -> String {
    format!("${{case}}-{name}")
}

pub(super) fn variable(kind: &str, number: usize) -> String {
    format!("${{{kind}{number}}}")
}

fn call(operation: &str, input: Value) -> Value {
    json!({ "call": operation, "in": merged(json!({}), input) })
}

impl Machine {
    pub(super) fn apply(&mut self, operation: &Operation) -> Option<()> {
        self.perform(operation)?;
        self.origin.step += 1;
        Some(())
    }

    pub(super) fn perform(&mut self, operation: &Operation) -> Option<()> {
        match *operation {
            Operation::CreateTable(name, ref definition) => self.create_table(name, definition),
            Operation::DeleteTable(name) => self.delete_table(name)?,
            Operation::Configure(name, ref setting) => self.configure(name, setting)?,
            Operation::Namesake(name, place) => self.visit_namesake(name, place)?,
            Operation::Write(ref write) => self.write(write, None)?,
            Operation::InvalidWrite(ref write) => self.invalid_write(write)?,
            Operation::Race(name, ref item, clients) => self.race(name, item, clients)?,
            Operation::Overlap(ref operation, ref writers) => {
                self.beside = Some(writers.clone());
                let performed = self.perform(operation);
                self.beside = None;
                performed?;
            }
            Operation::RepeatTransaction => self.repeat_transaction()?,
            Operation::RepeatImport(name) => self.repeat_import(name)?,
            Operation::Wait(seconds) => self.wait(seconds),
            Operation::SaveInstant => self.save_instant(),
            Operation::DefineExpiry(ahead_s) => self.define_expiry(ahead_s),
            Operation::CreateBackup(name) => self.create_backup(name)?,
            Operation::DeleteBackup(number) => self.delete_backup(number)?,
            Operation::Restore(source, name, ref overrides) => {
                self.restore(source, name, overrides)?
            }
            Operation::Export(export) => self.export(export)?,
            Operation::ExportExactPeriod(name, from, seconds) => {
                self.export_exact_period(name, from, seconds)?
            }
            Operation::FailingExport(name) => self.failing_export(name)?,
            Operation::Upload(ref object) => self.upload(object)?,
            Operation::Import(ref files, ref definition, name) => {
                self.import(files, definition, name)?
            }
            Operation::CheckPast {
                table,
                seed,
                instant_count,
            } => {
                self.state.table(table)?.recovery.as_ref()?;
                self.end_period();
                self.check_past(&mut SeededRng::new(seed, 0), table, instant_count);
            }
            Operation::Await => self.await_jobs(),
            Operation::Check {
                seed,
                instant_count,
            } => self.check_invariant(seed, instant_count),
        }
        Some(())
    }

    /// Says what the next steps check, and by which clause.
    pub(super) fn about(&mut self, subject: &str, clause: &'static str) {
        self.origin = Origin {
            step: self.origin.step,
            subject: subject.to_owned(),
            clause,
            ..Origin::default()
        };
    }

    /// The same for steps without which no item comes back.
    fn about_path(&mut self, path: Path, subject: &str, clause: &'static str) {
        self.about(subject, clause);
        (self.origin.path, self.origin.is_needed_for_recovery) = (Some(path), true);
    }

    pub(super) fn push(&mut self, step: Value) {
        self.script.push(step, self.origin.clone());
        self.state.now.s_max += REQUEST_S;
    }

    /// Adds the request of an operation, with what other clients write beside it.
    fn request(&mut self, step: Value) {
        self.push(step);
        self.write_beside(None);
    }

    /// Adds a request that has to be rejected. The catalogue checks which error that is.
    fn reject(&mut self, step: &Value, subject: &str, clause: &'static str) {
        self.about(subject, clause);
        self.push(
            json!({ "call": step.get("call"), "in": step.get("in"), "expect": { "status": 400 } }),
        );
    }

    fn next_number(&mut self) -> usize {
        self.name_count += 1;
        self.name_count
    }

    fn arn(&self, name: Name) -> Option<String> {
        Some(variable("arn", *self.state.names.get(name)?))
    }

    pub(super) fn wait(&mut self, seconds: i64) {
        // A copy that is ACTIVE too early would fill up unseen.
        self.await_jobs();
        self.about("wait", "");
        self.push(json!({ "wait_s": seconds }));
        self.state.pass(
            seconds,
            if seconds < LAG_S / 2 {
                0
            } else {
                LAG_EXTENSION_S
            },
        );
    }

    /// Waits until so long after an event.
    fn wait_after(&mut self, event_s: Option<i64>, gap_s: i64) {
        if let Some(left_s @ 1..) = event_s.map(|it| it + gap_s - self.state.now.s_min) {
            self.wait(left_s);
        }
    }

    pub(super) fn wait_until_restorable(&mut self, at_s: i64) {
        if self.state.restorable_s < Some(at_s) {
            self.await_jobs();
            self.about("wait", "");
            self.push(json!({ "wait_s": "lag" }));
            self.state.restorable_s = Some(self.state.now.s_min);
            self.state.pass(LAG_S, LAG_EXTENSION_S);
        }
    }

    pub(super) fn save_instant(&mut self) {
        let (number, now) = (self.state.instants.len(), self.state.now);
        self.push(json!({ "let": { format!("instant{number}"): "${now}" } }));
        self.state.instants.push(now);
        let recoveries = self
            .state
            .tables
            .iter_mut()
            .filter_map(|it| it.recovery.as_mut());
        for recovery in recoveries.filter(|it| it.since_s + INSTANT_S <= now.s_min) {
            recovery.instants.push(number);
        }
    }

    fn define_expiry(&mut self, ahead_s: i64) {
        let (number, Time { s_min, s_max }) = (self.state.expiries.len(), self.state.now);
        let exact = variable("exact_expiry", number);
        self.push(
            json!({ "let": { format!("exact_expiry{number}"): { "$add": ["${now}", ahead_s] } } }),
        );
        self.push(
            json!({ "let": { format!("expiry{number}"): { "$first": [exact + ".", "."] } } }),
        );
        let time = Time {
            s_min: s_min + ahead_s,
            s_max: s_max + ahead_s,
        };
        self.state.expiries.insert(variable("expiry", number), time);
    }
}
