//! Appends the steps that look for a backup: one that exists has to be found, and a SYSTEM backup that has expired must
//! not be. Called from `Machine::apply`.
//!
//! A service may forget a backup, or remove an expired one, in only some of its operations. So each lookup is an
//! operation of its own.

use lookback_case_format::case::Expectation;
use serde_json::json;

use super::backups::{call_on_backup, with_backup_status};
use super::listings::{Arns, BACKUPS};
use crate::operation::{Lookup, Number, Overrides, RestoreSource};
use crate::step::{call, full_name, status, variable};
use crate::{Api, Machine, Path};

/// Into about how many pages a limit splits the known backups.
const PAGE_COUNT: usize = 3;

impl Machine {
    pub fn look_for_backup(&mut self, number: Number, lookup: Lookup) {
        let exists = self.state.has_backup(number);
        if exists {
            self.about_backup(number);
        } else {
            let subject = "SYSTEM backup that has expired";
            self.label_recovery_steps(Path::SystemBackup, subject, "SYSTEM-BACKUP-006");
        }
        let describe = call_on_backup(Api::DescribeBackup, number);
        match lookup {
            Lookup::Describe if exists => {
                self.send(describe.expect(with_backup_status(json!("AVAILABLE"))));
            }
            // Any error will do, because the catalogue checks which one it is.
            Lookup::Describe => self.send(describe.expect(Expectation {
                any_of: vec![status(400), with_backup_status(json!("DELETED"))],
                ..Expectation::default()
            })),
            Lookup::List { names_table, has_limit } => self.list_backups_like(number, names_table, has_limit),
            Lookup::Restore if exists => {
                self.restore(RestoreSource::Backup(number), None, &Overrides::default(), None);
                self.await_jobs();
            }
            Lookup::Restore => {
                let target = self.target_name(None);
                let input = json!({ "BackupArn": variable("backup", number), "TargetTableName": target });
                self.send(call(Api::RestoreTableFromBackup, input).expect(status(400)));
            }
        }
    }

    /// Lists the backups that have the type of this one, and perhaps its table's name.
    fn list_backups_like(&mut self, number: Number, names_table: bool, has_limit: bool) {
        let state = &self.state;
        let wanted = state.backup(number);
        // Successive tables of one name may or may not share a listing (SURVIVAL-003).
        let by_name = names_table && state.is_latest_of_its_name(wanted.snapshot.table);
        let is_selected = |&other: &Number| {
            let backup = state.backup(other);
            let is_of_table = backup.snapshot.table == wanted.snapshot.table;
            backup.is_system() == wanted.is_system() && (is_of_table || !by_name)
        };
        let arns_of = |numbers: Vec<Number>| -> Vec<String> {
            let selected = numbers.into_iter().filter(is_selected);
            selected.map(|it| variable("backup", it)).collect()
        };
        let arns = Arns { included: arns_of(state.existing_backups()), excluded: arns_of(state.expired_backups()) };
        // `number_count` counts the unique names generated so far. It serves here to vary the request without a random
        // generate.
        let backup_type = match (wanted.is_system(), self.number_count % 3) {
            (true, _) => Some("SYSTEM"),
            (false, 0) => Some("ALL"),
            (false, 1) => Some("USER"),
            (false, _) => None,
        };
        let input = json!({
            "TableName": by_name.then(|| full_name(state.table_of(wanted.snapshot).name)),
            "BackupType": backup_type,
            "Limit": has_limit.then(|| arns.included.len() / PAGE_COUNT + 1),
        });
        self.list(&BACKUPS, input, &arns);
    }
}
