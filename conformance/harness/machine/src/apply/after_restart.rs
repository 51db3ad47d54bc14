//! Appends the steps that look at a service after a restart: what was made is still there, and what was deleted is
//! still gone.
//!
//! The step of a restart can compare descriptions before and after, but only if it lets them settle first, which gives
//! a service time to store them. The steps here compare with the expected state instead, so they also follow a restart
//! that comes at once. `draw::aim` calls them, and then compares the items of all tables.

use lookback_case_format::case::Expectation;
use serde_json::json;

use super::backups::{call_on_backup, with_backup_status};
use crate::operation::Number;
use crate::step::{call, call_on_table, error, full_name, no_such_table};
use crate::{Api, Machine};

/// How many backups, deleted backups and imports are looked at. A restart is most likely to lose the latest.
const LATEST_COUNT: usize = 2;

impl Machine {
    pub fn check_after_restart(&mut self) {
        self.check_latest_deleted_table();
        self.check_latest_backups();
        self.check_latest_deleted_backups();
        self.list_any_backups(self.seed);
        self.check_latest_imports();
        if let Some(latest) = self.state.exports.len().checked_sub(1)
            && self.state.is_export_still_described(latest)
        {
            self.read_export(latest);
        }
        self.check_all_settings();
    }

    /// Looks at the oldest export and at the latest imports, whose ids a new one may have taken.
    pub fn check_old_jobs(&mut self) {
        if !self.state.exports.is_empty() && self.state.is_export_still_described(0) {
            self.read_export(0);
        }
        self.check_latest_imports();
    }

    fn check_latest_deleted_table(&mut self) {
        let tables = self.state.tables.iter();
        let deleted = tables.filter(|table| !self.state.has_table(table.name));
        let Some(table) = deleted.max_by_key(|table| table.deleted_s) else {
            return;
        };
        let describe = call_on_table(Api::DescribeTable, &full_name(table.name));
        self.label_next_steps("deleted table", "TABLE-012");
        self.send(describe.expect(no_such_table()));
    }

    fn check_latest_backups(&mut self) {
        let backups = self.state.existing_backups();
        self.label_next_steps("description of a backup", "BACKUP-CREATE-008");
        for number in backups.into_iter().rev().take(LATEST_COUNT) {
            let is_kept = with_backup_status(json!({ "$not": "DELETED" }));
            self.send(call_on_backup(Api::DescribeBackup, number).expect(is_kept));
        }
    }

    fn check_latest_deleted_backups(&mut self) {
        let mut deleted: Vec<Number> = (0..self.state.backups.len()).collect();
        deleted.retain(|&number| self.state.backup(number).deleted_s.is_some());
        deleted.sort_by_key(|&number| self.state.backup(number).deleted_s);
        self.label_next_steps("deleted backup", "BACKUP-DELETE-002");
        for number in deleted.into_iter().rev().take(LATEST_COUNT) {
            // The catalogue checks when a service may report which of the two.
            let is_gone = Expectation {
                any_of: vec![error("BackupNotFoundException"), with_backup_status(json!("DELETED"))],
                ..Expectation::default()
            };
            self.send(call_on_backup(Api::DescribeBackup, number).expect(is_gone));
        }
    }

    fn check_latest_imports(&mut self) {
        let imports = self.state.described_imports();
        self.label_next_steps("description of an import", "IMPORT-043");
        for import in imports.into_iter().rev().take(LATEST_COUNT) {
            let input = json!({ "ImportArn": import.arn });
            self.send(call(Api::DescribeImport, input));
        }
    }
}
