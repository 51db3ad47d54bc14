//! Creates, deletes and restores on-demand backups, and checks their content against the oracle.

use serde_json::json;

use super::{ExpectedContent, PendingRestore, ProgramRunner};
use crate::fixture::{Items, restore_input, text};

/// An accepted CreateBackup request.
pub(super) struct Backup {
    arn: String,
    table: String,
    /// The index of the source table in `ProgramRunner::histories`.
    source: usize,
    requested_us: i64,
    /// The table's items at the time of the request.
    snapshot: Items,
    deleted: bool,
}

impl ProgramRunner {
    /// Calls CreateBackup, and records the table's items if the request is accepted.
    pub(super) fn backup(&mut self, name: &str) {
        let input = json!({"TableName": name, "BackupName": "any"});
        match self.aws.call("CreateBackup", input) {
            Ok(body) => {
                let source = self.history_index_by_name[name];
                self.backups.push(Backup {
                    arn: text(&body["BackupDetails"]["BackupArn"]),
                    table: name.to_owned(),
                    source,
                    requested_us: self.aws.now_us,
                    snapshot: self.histories[source].items().clone(),
                    deleted: false,
                });
            }
            Err(error) if error.code == "ContinuousBackupsUnavailableException" => {
                assert_ne!(self.aws.table_status(name), "DELETING");
            }
            Err(error) => {
                assert_eq!(error.code, "TableNotFoundException");
                assert_ne!(self.aws.table_status(name), "ACTIVE");
            }
        }
    }

    /// Deletes the backup at index `backup`, modulo the number of backups.
    pub(super) fn delete_backup(&mut self, backup: usize) {
        let Some(number) = backup.checked_rem(self.backups.len()) else {
            return;
        };
        let arn = self.backups[number].arn.clone();
        match self.aws.call("DeleteBackup", json!({"BackupArn": arn})) {
            Ok(_) => {
                self.backups[number].deleted = true;
                self.tally.deleted_backups += 1;
            }
            Err(error) => self.check_backup_rejection(number, &error.code),
        }
    }

    /// Asserts that a rejection is justified: the backup is deleted, still CREATING, or being restored.
    fn check_backup_rejection(&mut self, number: usize, code: &str) {
        let backup = &self.backups[number];
        if backup.deleted {
            assert_eq!(code, "BackupNotFoundException");
            return;
        }
        assert_eq!(code, "BackupInUseException");
        let restores_backup =
            |pending: &PendingRestore| matches!(pending.content, ExpectedContent::Backup(n) if n == number);
        let is_being_restored = self.pending_restores.iter().any(restores_backup);
        assert!(is_being_restored || self.aws.backup_status(&backup.arn) == "CREATING");
        self.tally.backups_in_use += 1;
    }

    /// Restores a backup, under its source table's name if `into_original` is set and under a new name otherwise.
    pub(super) fn restore_backup(&mut self, backup: usize, into_original: bool) {
        let Some(number) = backup.checked_rem(self.backups.len()) else {
            return;
        };
        let target = match into_original {
            true => self.backups[number].table.clone(),
            false => self.new_target_name(),
        };
        let input = restore_input(&self.backups[number].arn, &target, json!({}));
        match self.aws.call("RestoreTableFromBackup", input) {
            Ok(_) => {
                self.tally.restores_into_original += usize::from(into_original);
                self.pending_restores.push(PendingRestore {
                    target,
                    source: self.backups[number].source,
                    content: ExpectedContent::Backup(number),
                });
            }
            Err(error) => match &*error.code {
                // At most 50 restores may run concurrently.
                "LimitExceededException" => assert!(self.pending_restores.len() >= 50),
                "TableAlreadyExistsException" => assert_ne!(self.aws.table_status(&target), "gone"),
                "TableInUseException" => {
                    assert!(self.pending_restores.iter().any(|pending| pending.target == target));
                }
                code => self.check_backup_rejection(number, code),
            },
        }
    }

    /// Deletes a backup's source table, then restores the backup under the same name.
    pub(super) fn replace_table_from_backup(&mut self, backup: usize) {
        let Some(number) = backup.checked_rem(self.backups.len()) else {
            return;
        };
        let name = self.backups[number].table.clone();
        self.delete_table(&name);
        if self.aws.table_status(&name) == "DELETING" {
            self.aws.wait_for_status(&name, "gone");
            self.check_background_changes();
        }
        self.restore_backup(number, true);
    }

    /// Asserts that a restored backup has the items of its request time, or, in adversarial mode, that each item is
    /// from within `tolerance_us` of that time.
    pub(super) fn check_backup(&mut self, number: usize, observed: &Items) {
        let backup = &self.backups[number];
        let differs = observed != &backup.snapshot;
        if self.tolerance_us == 0 {
            assert!(!differs, "{}: {observed:?}, not {:?}", backup.arn, backup.snapshot);
        } else {
            let from_us = backup.requested_us - self.tolerance_us;
            let to_us = backup.requested_us + self.tolerance_us;
            let source = &self.histories[backup.source];
            let is_valid = source.allows_backup_between(from_us, to_us, observed);
            assert!(is_valid, "{}: {observed:?}, at the request {:?}", backup.arn, backup.snapshot);
        }
        self.tally.backups_restored += 1;
        self.tally.backups_differing_from_request_time += usize::from(differs);
    }
}
