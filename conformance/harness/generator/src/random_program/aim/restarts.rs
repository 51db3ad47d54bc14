//! Generates one try for a goal with a restart between two operations: a
//! [`Goal::After`](lookback_machine::Goal::After), or a [`Goal::Kept`](lookback_machine::Goal::Kept).
//! `Generator::generate_goal` calls it, and `Generator::read_results` then looks at what the service has kept.
//!
//! A restart takes seconds, so a try for a setting makes many settings before its one restart.

use lookback_case_format::case::fault::Fault;
use lookback_machine::Api;
use lookback_machine::definition::Definition;
use lookback_machine::operation::Operation::{self, Await, Repeat};
use lookback_machine::operation::{Export, ExportScope, Name, RestartOperation, RestoreSource};
use lookback_machine::random::Random;
use lookback_machine::sample::KEYS;
use lookback_machine::time::BAND_S;

use crate::random_program::Generator;

/// How many settings of a table are changed before a restart.
const CHANGE_COUNT: usize = 6;
/// Such a restart comes without a wait.
const COMPARES_NO_DESCRIPTIONS: bool = false;

impl Generator {
    pub(super) fn restart_after(&mut self, fault: Fault, operation: Api, table: Name) {
        self.prepare_for(operation, table);
        self.perform(operation, table);
        self.restart_soon(fault);
    }

    /// Lets `operation` leave a setting or a token behind, and restarts the service.
    pub(super) fn restart_with_effect_of(&mut self, fault: Fault, operation: Api, table: Name) {
        match operation {
            Api::TransactWriteItems | Api::ExportTableToPointInTime | Api::ImportTable => {
                self.send_token(operation, table);
                // The token of a transaction lasts only ten minutes, so nothing comes between these steps.
                self.restart_at_rest(fault, COMPARES_NO_DESCRIPTIONS);
                self.apply(Repeat(self.latest_token()));
            }
            Api::CreateTable => {
                self.create_table_with_every_setting();
                self.restart_soon(fault);
            }
            _ => {
                for _ in 0..CHANGE_COUNT {
                    self.change_setting(table);
                }
                self.change_index(table);
                self.change_recovery_period(table);
                self.restart_soon(fault);
            }
        }
    }

    /// Makes one more of each thing that the service had before a restart, and restores its oldest backup. A service
    /// that counts its things anew gives a new one the id, or the file, of an old one.
    pub(super) fn make_one_more_of_each(&mut self) {
        let Some(&table) = self.state().table_names().first() else {
            return;
        };
        let counted = self.machine.origin.operation;
        let oldest_backup = self.state().existing_backups().first().copied();
        let has_exports = !self.state().exports.is_empty();
        if oldest_backup.is_some() || has_exports {
            // The new thing has to differ from the old one.
            self.send_batch(table);
            self.apply_uncounted(&Operation::Wait(BAND_S));
        }
        let export = Operation::Export(Export::plain(table, ExportScope::Present));
        let backup = oldest_backup.map(|_| Operation::CreateBackup(table));
        for operation in backup.into_iter().chain(has_exports.then_some(export)) {
            self.apply_uncounted(&operation);
        }
        if !self.state().described_imports().is_empty() {
            self.start_import(None);
        }
        if let Some(name) = self.free_name(None) {
            self.apply_uncounted(&Operation::create_table(name, Definition::of(&KEYS)));
            self.apply_uncounted(&Operation::CheckTable(name));
            self.apply_uncounted(&Operation::DeleteTable(name));
        }
        let restore = oldest_backup.map(|it| Operation::restore(RestoreSource::Backup(it)));
        for operation in restore.into_iter().chain([Await]) {
            self.apply_uncounted(&operation);
        }
        // These checks must not take the place of further goals.
        self.machine.origin.operation = counted;
    }

    fn send_token(&mut self, operation: Api, table: Name) {
        self.prepare_for(operation, table);
        match operation {
            Api::ExportTableToPointInTime => {
                if let Some(export) = self.export_with_token(table) {
                    self.start_export(export);
                }
            }
            Api::ImportTable => self.import_and_delete_table(),
            _ => self.transaction_with_token(table),
        }
    }

    /// While the imported table exists, a service may reject the repeated import whether or not it knows the token.
    fn import_and_delete_table(&mut self) {
        let Some(name) = self.free_name(None) else {
            return;
        };
        if self.start_import(Some(name)).is_some() {
            self.apply(Await);
            self.remove_table(name);
        }
    }

    /// A store that persists lazily loses most right after a write. Comparing descriptions needs a wait before the
    /// restart, so only half of the restarts do it.
    fn restart_soon(&mut self, fault: Fault) {
        let compares_descriptions = self.rng.chance(50);
        self.restart_at_rest(fault, compares_descriptions);
    }

    fn restart_at_rest(&mut self, fault: Fault, compares_descriptions: bool) {
        self.apply(Operation::Restart(RestartOperation { fault, compares_descriptions, load: None }));
    }
}
