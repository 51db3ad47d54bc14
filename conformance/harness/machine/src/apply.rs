//! Performs an operation that the state [allows](crate::precondition::allows): appends its steps to the program, and
//! updates the expected state. Nothing is sent to a service, and nothing can fail. `Machine::attempt` calls this file,
//! which dispatches to one submodule for each kind of operation.
//!
//! In these modules, to "send", "wait" or "compare" means to append a step that does so when the program runs.
//! [`Machine::label_next_steps`] labels the next steps with their subject, and with the id of the rule of DynamoDB that
//! they check, such as `TABLE-001`.

mod after_restart;
mod backup_lookups;
mod backups;
mod descriptions;
mod expiry;
mod exports;
mod failures;
mod faults;
mod imports;
mod jobs;
mod listings;
mod paging;
mod queries;
mod reads;
mod reported_time;
mod restores;
mod retries;
mod settings;
mod tables;
mod waits;
mod window_ends;
mod writes;

pub use descriptions::SETTINGS_SUBJECT;
pub use faults::PlannedFault;
pub use reads::ItemsCheck;
pub use reported_time::REPORTED_TIME_CLAUSE;
pub use retries::REPEATED_SUBJECT;

use crate::Machine;
use crate::operation::{Export, Import, ImportFiles, Name, Operation, RestoreSource, Writers};
use crate::time::BAND_S;

/// The clause of steps that check no rule of DynamoDB.
pub const NO_CLAUSE: &str = "";

/// The errors of a table that is too new for backups (PITR-CFG-020, BACKUP-CREATE-011).
const NOT_READY_ERRORS: [&str; 2] = ["TableNotFoundException", "ContinuousBackupsUnavailableException"];

impl Machine {
    /// Waits for what an operation depends on: running jobs (backups, restores, exports and imports), or a time that is
    /// not restorable yet. On a real clock, it skips a wait for which no time is left.
    ///
    /// This runs before the precondition is checked. If the operation is then not allowed, the extra wait does no harm.
    pub fn clear_way_for(&mut self, operation: &Operation) {
        match operation {
            Operation::Overlap { operation, .. } => self.clear_way_for(operation),
            Operation::CreateTable { .. }
            | Operation::Configure(..)
            | Operation::BackUpDuring(..)
            | Operation::Restart(_)
            | Operation::ChangeBackupsBetweenPages
            | Operation::ChangeItemsBetweenPages => self.await_jobs(),
            Operation::DeleteBackup(number) => self.await_jobs_if_taking(*number),
            Operation::Restore { source, name, .. } => self.clear_way_for_restore(*source, *name),
            Operation::CheckReportedTime { table, .. } => {
                self.clear_way_for_restore(RestoreSource::Latest(table), None);
            }
            Operation::RecoverWindowEnd { table, .. } => self.clear_way_for_window_end(table),
            Operation::LookForBackup(..) => {
                self.await_jobs();
                self.choose_target_name(None);
            }
            Operation::Export(export) | Operation::FailExport(export) => {
                self.clear_way_for_export(*export);
            }
            Operation::Import(import) | Operation::FailImport(import) => {
                self.clear_way_for_import(import);
            }
            _ => {}
        }
    }

    fn clear_way_for_restore(&mut self, source: RestoreSource, name: Option<Name>) {
        self.choose_target_name(name);
        match source {
            RestoreSource::Backup(number) => self.await_jobs_if_taking(number),
            RestoreSource::Instant { table, instant } => self.await_instant(table, instant),
            RestoreSource::Latest(table) => {
                if let Some(window) = self.state.window(table) {
                    self.wait_until_restorable(window.since_s);
                }
            }
        }
    }

    fn clear_way_for_export(&mut self, export: Export) {
        if let Some(instant) = export.scope.last_instant() {
            self.await_instant(export.table, instant);
            return;
        }
        // An export of the present may hold the items of a minute ago, and point-in-time recovery must have been on by
        // then.
        let since_s = self.state.window(export.table).map(|window| window.since_s);
        if self.state.can_wait_after(since_s, BAND_S) {
            self.wait_after(since_s, BAND_S);
        }
    }

    fn clear_way_for_import(&mut self, import: &Import) {
        self.choose_target_name(import.name);
        if let ImportFiles::OfExport(_) = import.files {
            self.await_jobs();
        }
    }

    /// Appends the steps of an allowed operation. `writers` send writes concurrently with its request.
    pub fn apply(&mut self, operation: &Operation, writers: Option<&Writers>) {
        match operation {
            Operation::CreateTable { name, definition, options, fields } => {
                self.create_table(name, definition, *options, fields)
            }
            Operation::DeleteTable(name) => self.delete_table(name, writers),
            Operation::Configure(name, setting) => self.configure(name, setting, writers),
            Operation::Namesake(name, place) => self.visit_namesake(name, *place),

            Operation::Write(write) => self.write(write),
            Operation::InvalidWrite(write) => self.invalid_write(write),
            Operation::Race { table, item, client_count } => self.race(table, item, *client_count),
            // A request cannot have both an injected fault and concurrent writers. The fault takes priority.
            Operation::Overlap { operation, .. } if self.planned_fault.is_some() => {
                self.apply(operation, None);
            }
            Operation::Overlap { operation, writers } => self.apply(operation, Some(writers)),

            Operation::CreateBackup(name) => self.create_backup(name, writers),
            Operation::BackUpDuring(name, setting) => self.back_up_during(name, setting),
            Operation::DeleteBackup(number) => self.delete_backup(*number),
            Operation::Restore { source, name, overrides } => self.restore(*source, *name, overrides, writers),
            Operation::Export(export) => {
                let token = self.new_token();
                self.export(*export, token, writers);
            }
            Operation::Upload(object) => self.upload(object),
            Operation::Import(import) => self.import(import),
            Operation::Await => self.await_jobs(),

            Operation::Repeat(token) => self.repeat(*token),
            Operation::ReuseToken(token) => self.reuse_token(*token),
            Operation::FailExport(export) => self.fail_export(*export),
            Operation::FailImport(import) => self.fail_import(import),
            Operation::StrayExport(name) => self.stray_export(name),
            Operation::Restart(restart) => self.restart(restart),

            Operation::Wait(seconds) => self.wait(*seconds),
            Operation::AwaitRestorable => self.await_restorable(),
            Operation::SaveInstant => self.save_instant(),
            Operation::SaveInstantAfter { table, from, seconds } => self.save_instant_after(table, *from, *seconds),
            Operation::ForgetInstant { table, instant } => self.forget_instant(table, *instant),
            Operation::DefineExpiry { ahead_s, spelling } => {
                self.define_expiry(*ahead_s, *spelling);
            }

            Operation::SeeExpiry { table, key } => self.see_expiry(table, key),
            Operation::CheckTable(name) => self.check_live_table(name),
            Operation::CheckExpiry(name) => self.check_expiry(name),
            Operation::CheckReportedTime { table, key } => self.check_reported_time(table, key),
            Operation::Stamp { table, key } => {
                let number = self.next_number();
                self.stamp(table, key, number);
            }
            Operation::RecoverWindowEnd { table, end, format } => {
                self.recover_window_end(table, *end, *format);
            }
            Operation::LookForBackup(number, lookup) => self.look_for_backup(*number, *lookup),
            Operation::ListBackups { seed } => self.list_any_backups(*seed),
            Operation::ChangeBackupsBetweenPages => self.change_backups_between_pages(),
            Operation::ChangeItemsBetweenPages => self.change_items_between_pages(),
            Operation::ListJobs { table, page_size } => self.list_jobs(table, *page_size),
            Operation::CheckPast { table, seed, instant_count } => self.check_past_alone(table, *seed, *instant_count),
            Operation::Check { seed, instant_count } => self.check_invariant(*seed, *instant_count),
        }
    }
}
