//! Performs an operation that the state [allows](crate::precondition::allows): adds its steps to the program, and changes the
//! expected state. Nothing here can fail.

mod backups;
mod descriptions;
mod expiry;
mod exports;
mod faults;
mod imports;
mod jobs;
mod queries;
mod reads;
mod reported_time;
mod retries;
mod settings;
mod tables;
mod writes;

use lookback_cases::program::{Action, Call, build};
use lookback_traffic::rng::SeededRng;
use serde_json::json;

pub(super) use reported_time::REPORTED_TIME;

use crate::operation::{Files, Name, Number, Operation, Scope, Source};
use crate::state::{BAND_S, INSTANT_S, Job, LAG_S, NO_LAG_S};
use crate::step::{call, define, status, variable};
use crate::{Machine, Origin, Path};

/// By how much the runner extends a wait of about [`LAG_S`] for a service that lags more.
const LAG_EXTENSION_S: i64 = 1800;
/// The time that a request without a job may take, on average.
const REQUEST_S: i64 = 5;
/// The time allowed for a backup, a restore, an export, an import or a new index.
const WITHIN_S: i64 = 1860;
/// The errors of a table that is too new for backups (PITR-CFG-020, BACKUP-CREATE-011).
const NOT_READY_ERRORS: [&str; 2] = [
    "TableNotFoundException",
    "ContinuousBackupsUnavailableException",
];

impl Machine {
    /// Waits for what stands in the way of an operation, as far as there is time. Waiting is never wrong, whatever follows.
    pub(super) fn prepare(&mut self, operation: &Operation) {
        match *operation {
            Operation::Overlap(ref operation, _) | Operation::Fail(ref operation) => {
                self.prepare(operation)
            }
            Operation::CreateTable(..)
            | Operation::CreateTableWith(..)
            | Operation::Configure(..)
            | Operation::Restart(_) => self.await_jobs(),
            Operation::DeleteBackup(number) => self.await_backup_job(number),
            Operation::CheckReportedTime(name, _) => self.prepare(&Operation::Restore(
                Source::Latest(name),
                None,
                Default::default(),
            )),
            Operation::Restore(source, name, _) => {
                self.reserve_target(name);
                match source {
                    Source::Backup(number) => self.await_backup_job(number),
                    Source::Instant(table, instant) => self.await_instant(table, instant),
                    Source::Latest(table) => {
                        if let Some(since_s) = self.state.recovery(table).map(|it| it.since_s) {
                            self.wait_until_restorable(since_s);
                        }
                    }
                }
            }
            Operation::Export(export) => match export.scope {
                Scope::Instant(last) | Scope::Period { to: last, .. } => {
                    self.await_instant(export.table, last)
                }
                Scope::Present => {
                    let since_s = self.state.recovery(export.table).map(|it| it.since_s);
                    if self.state.can_wait(self.state.left_s(since_s, BAND_S)) {
                        self.wait_after(since_s, BAND_S);
                    }
                }
            },
            Operation::Import(ref files, _, name, _) => {
                self.reserve_target(name);
                self.await_jobs_if(|_| matches!(files, Files::OfExport(_)));
            }
            _ => {}
        }
    }

    pub(super) fn apply(&mut self, operation: &Operation) {
        match *operation {
            Operation::CreateTable(name, ref definition) => {
                self.create_table(name, definition, Default::default(), json!({}))
            }
            Operation::CreateTableWith(name, ref definition, options, ref fields) => {
                self.create_table(name, definition, options, fields.clone())
            }
            Operation::DeleteTable(name) => self.delete_table(name),
            Operation::Configure(name, ref setting) => self.configure(name, setting),
            Operation::Namesake(name, place) => self.visit_namesake(name, place),
            Operation::Write(ref write) => self.write(write, false),
            Operation::InvalidWrite(ref write) => self.invalid_write(write),
            Operation::Race(name, ref item, clients) => self.race(name, item, clients),
            Operation::Overlap(ref operation, ref writers) => {
                // A fault is as much as one request can bear.
                self.beside = Some(writers.clone()).filter(|_| self.disturbance.is_none());
                self.apply(operation);
                self.beside = None;
            }
            Operation::Repeat(number) => self.repeat(number),
            Operation::ReuseToken(number) => self.reuse_token(number),
            Operation::Fail(ref job) => self.fail(job),
            Operation::CheckReportedTime(name, ref key) => self.check_reported_time(name, key),
            Operation::Restart(ref restart) => self.restart(restart),
            Operation::Wait(seconds) => self.wait(seconds),
            Operation::AwaitRestorable => self.await_restorable(),
            Operation::SaveInstant => self.save_instant(),
            Operation::SaveInstantAfter(name, from, seconds) => {
                self.save_instant_after(name, from, seconds)
            }
            Operation::ForgetInstant(name, number) => self
                .state
                .recovery_mut(name)
                .instants
                .retain(|it| *it != number),
            Operation::DefineExpiry(ahead_s, spelling) => self.define_expiry(ahead_s, spelling),
            Operation::SeeExpiry(name, ref key) => self.see_expiry(name, key),
            Operation::CheckTable(name) => self.check_table(name, "live table", "ITEM-024"),
            Operation::ListJobs(name, page_size) => self.list_jobs(name, page_size),
            Operation::CheckExpiry(name) => self.check_expiry(name),
            Operation::CreateBackup(name) => self.create_backup(name),
            Operation::DeleteBackup(number) => self.delete_backup(number),
            Operation::Restore(source, name, ref overrides) => {
                self.restore(source, name, overrides)
            }
            Operation::Export(export) => self.export(export),
            Operation::FailingExport(name) => self.failing_export(name),
            Operation::Upload(ref object) => self.upload(object),
            Operation::Import(ref files, ref definition, name, options) => {
                self.import(files, definition, name, options)
            }
            Operation::CheckPast {
                table,
                seed,
                instant_count,
            } => {
                self.end_period();
                self.check_past(&mut SeededRng::new(seed, 0), table, instant_count);
            }
            Operation::Await => self.await_jobs(),
            Operation::Check {
                seed,
                instant_count,
            } => self.check_invariant(seed, instant_count),
        }
    }

    /// Says what the next steps check, and by which clause.
    pub(super) fn about(&mut self, subject: &str, clause: &'static str) {
        self.origin = Origin {
            operation: self.origin.operation,
            subject: subject.to_owned(),
            clause,
            ..Origin::default()
        };
    }

    /// The same for steps without which no item comes back.
    pub(super) fn about_path(&mut self, path: Path, subject: &str, clause: &'static str) {
        self.about(subject, clause);
        (self.origin.path, self.origin.is_needed_for_recovery) = (Some(path), true);
    }

    pub(super) fn push(&mut self, step: Action) {
        self.program.steps.push(step);
        self.origins.push(self.origin.clone());
        self.state.now.s_max += REQUEST_S;
    }

    pub(super) fn send(&mut self, mut step: Call) {
        step.fault = self.fault_of(&step);
        self.push(Action::Call(step));
    }

    /// Sends the request of an operation, with what other clients write beside it.
    fn request(&mut self, step: Call) {
        self.send(step);
        self.write_beside(None);
    }

    /// Sends a request that has to be rejected. The catalogue checks which error that is.
    fn reject(&mut self, step: Call, subject: &str, clause: &'static str) {
        self.about(subject, clause);
        self.send(call(&step.plain.call, step.plain.input).expect(status(400)));
    }

    pub(super) fn next_number(&mut self) -> usize {
        self.name_count += 1;
        self.name_count
    }

    fn arn(&self, name: Name) -> String {
        variable("arn", self.state.position(name))
    }

    pub(super) fn wait(&mut self, seconds: i64) {
        // A copy that is ACTIVE too early would fill up unseen.
        self.await_jobs();
        self.about("wait", "");
        self.push(build::wait(seconds as f64));
        self.state.spend(seconds);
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
        if let left_s @ 1.. = self.state.left_s(event_s, gap_s) {
            self.wait(left_s);
        }
    }

    fn await_backup_job(&mut self, number: Number) {
        self.await_jobs_if(|it| matches!(it, Job::Backup(own) if *own == number));
    }

    fn await_instant(&mut self, table: Name, instant: Number) {
        if let Some(at) = self.state.recoverable(table, instant) {
            self.wait_until_restorable(at.s_min);
        }
    }

    /// Does nothing if there is no time for that.
    pub(super) fn wait_until_restorable(&mut self, at_s: i64) {
        if !self.state.is_restorable(at_s) {
            self.attempt(&Operation::AwaitRestorable);
        }
    }

    fn await_restorable(&mut self) {
        self.await_jobs();
        self.about("wait", "");
        self.push(build::wait_for_lag());
        self.state.restorable_s = Some(self.state.now.s_min);
        self.state.spend(self.state.lag_s());
        // On a real clock, the runner ends this wait early if the service reports no lag.
        let s_min = self.state.wait_s_left.map_or(LAG_S, |_| NO_LAG_S);
        self.state.pass(s_min, LAG_S - s_min + LAG_EXTENSION_S);
    }

    /// Defines a variable with the whole seconds of a time, as the text of a number, and returns it.
    fn define_seconds(&mut self, kind: &str, number: usize, time: &str, ahead_s: i64) -> String {
        let exact = format!("exact_{kind}");
        self.push(define(&exact, number, json!({ "$add": [time, ahead_s] })));
        self.push(define(
            kind,
            number,
            json!({ "$first": [variable(&exact, number) + ".", "."] }),
        ));
        variable(kind, number)
    }

    pub(super) fn save_instant(&mut self) {
        let (number, now) = (self.state.instants.len(), self.state.now);
        self.push(define("instant", number, json!("${now}")));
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

    fn save_instant_after(&mut self, name: Name, from: Number, seconds: i64) {
        let (number, end) = (
            self.state.instants.len(),
            self.state.instant(from).plus(seconds),
        );
        self.wait_after(Some(end.s_min), BAND_S);
        self.push(define(
            "instant",
            number,
            json!({ "$add": [variable("instant", from), seconds] }),
        ));
        self.state.instants.push(end);
        self.state.recovery_mut(name).instants.push(number);
    }
}
