//! Backups, and restores from them or to a point in time.

use serde_json::{Value, json};

use super::{WITHIN_S, call, full_name, variable};
use crate::machine::operation::{Name, Number, Overrides, Source};
use crate::machine::state::{
    BAND_S, Backup, CHANGE_S_MAX, INSTANT_S, JOB_S_MAX, Job, Shape, Snapshot,
};
use crate::machine::{Feature, Machine};
use crate::recovery::situation::Path;
use crate::recovery::{merged, with_retries};

impl Machine {
    /// A request that a running job may hold up.
    fn beside_jobs(&mut self, step: Value) -> Value {
        if self.state.jobs.is_empty() {
            return step;
        }
        self.state.pass(0, JOB_S_MAX);
        with_retries(
            step,
            &["BackupInUseException", "TableInUseException"],
            2 * JOB_S_MAX as u64,
        )
    }

    pub(super) fn create_backup(&mut self, name: Name) -> Option<()> {
        let (number, created) = (self.state.backups.len(), self.state.now);
        let snapshot = Snapshot::around(*self.state.names.get(name)?, created.s_min, BAND_S);
        let shape = self.state.table(name)?.shape.clone();
        self.state.backups.push(Backup {
            snapshot,
            shape,
            created,
            is_system: false,
            deleted_s: None,
        });
        // Names need not be unique.
        let backup_name = format!("${{unique:nightly:{}}}", number / 3);
        let step = self.beside_jobs(json!({
            "call": "CreateBackup",
            "in": { "TableName": full_name(name), "BackupName": backup_name },
            "bind": { format!("backup{number}"): "/BackupDetails/BackupArn" },
        }));
        self.about_path(Path::Backup, "backup", "BACKUP-CREATE-008");
        self.request(step);
        self.state.pass(0, CHANGE_S_MAX);
        self.state.jobs.push(Job::Backup(number));
        Some(())
    }

    pub(super) fn await_backup(&mut self, number: Number) {
        self.about_path(Path::Backup, "backup", "BACKUP-CREATE-008");
        self.push(json!({
            "call": "DescribeBackup",
            "in": { "BackupArn": variable("backup", number) },
            "until": { "body": { "BackupDescription": { "BackupDetails": { "BackupStatus": "AVAILABLE" } } } },
            "within_s": WITHIN_S,
        }));
        self.state.pass(0, WITHIN_S as i64);
    }

    pub(super) fn delete_backup(&mut self, number: Number) -> Option<()> {
        self.await_jobs_if(|it| matches!(it, Job::Backup(own) if *own == number));
        self.state.has_backup(number)?.then_some(())?;
        let step = call(
            "DeleteBackup",
            json!({ "BackupArn": variable("backup", number) }),
        );
        let backup = self.state.backups.get_mut(number)?;
        if backup.is_system {
            self.reject(&step, "deletion of a SYSTEM backup", "SYSTEM-BACKUP-005");
            return Some(());
        }
        backup.deleted_s = Some(self.state.now.s_min);
        let step = self.beside_jobs(step);
        self.about("deletion of a backup", "BACKUP-DELETE-001");
        self.request(step);
        Some(())
    }

    pub(in crate::machine) fn restore(
        &mut self,
        source: Source,
        name: Option<Name>,
        overrides: &Overrides,
    ) -> Option<()> {
        let target = self.target_name(name);
        let (operation, input, (snapshot, mut shape)) = match source {
            Source::Backup(number) => {
                self.await_jobs_if(|it| matches!(it, Job::Backup(own) if *own == number));
                let input =
                    json!({ "BackupArn": variable("backup", number), "TargetTableName": target });
                let backup = self.state.backups.get(number)?.clone();
                match (self.state.has_backup(number)?, backup.is_system) {
                    (true, true) => {
                        self.about_path(Path::SystemBackup, "SYSTEM backup", "SYSTEM-BACKUP-007")
                    }
                    (true, false) => self.about_path(Path::Backup, "backup", "CONSISTENCY-001"),
                    (false, is_system) => {
                        let (subject, clause) = match is_system {
                            true => ("expired SYSTEM backup", "SYSTEM-BACKUP-006"),
                            false => ("deleted backup", "RESTORE-016"),
                        };
                        self.reject(&call("RestoreTableFromBackup", input), subject, clause);
                        return Some(());
                    }
                }
                (
                    "RestoreTableFromBackup",
                    input,
                    (backup.snapshot, backup.shape),
                )
            }
            Source::Instant(table, instant) if self.state.is_before_window(table, instant) => {
                let input = json!({ "SourceTableName": full_name(table), "TargetTableName": target, "RestoreDateTime": variable("instant", instant) });
                self.reject(
                    &call("RestoreTableToPointInTime", input),
                    "time before the recovery window",
                    "PITR-RESTORE-004",
                );
                return Some(());
            }
            Source::Instant(table, _) | Source::Latest(table) => {
                let instant = match source {
                    Source::Instant(_, number) => Some(number),
                    _ => None,
                };
                let past = self.past(table, instant)?;
                let by_arn = self.has(Feature::Arns) && self.name_count.is_multiple_of(3);
                let input = json!({
                    "SourceTableName": (!by_arn).then(|| full_name(table)),
                    "SourceTableArn": self.arn(table).filter(|_| by_arn),
                    "TargetTableName": target,
                    "RestoreDateTime": instant.map(|it| variable("instant", it)),
                    "UseLatestRestorableTime": instant.is_none().then_some(true),
                });
                let subject = instant.map_or("latest restorable time", |_| "point in time");
                self.about_path(Path::PointInTime, subject, "PITR-RESTORE-011");
                ("RestoreTableToPointInTime", input, past)
            }
        };
        if name.is_some_and(|it| self.state.names.contains_key(it)) {
            self.reject(
                &call(operation, input),
                "restore onto an existing table",
                "ERRORS-005",
            );
            return Some(());
        }
        let overrides = shape
            .is_complete
            .then(|| shape.definition.override_with(overrides));
        let mut step = call(operation, merged(input, json!(overrides)));
        // No program writes to a copy without a name.
        if let (Some(units), None) = (
            step.pointer_mut("/in/ProvisionedThroughputOverride/WriteCapacityUnits"),
            name,
        ) {
            *units = 1.into();
        }
        let copy = self.new_table(target, name, shape);
        if matches!(source, Source::Backup(_)) {
            step = self.beside_jobs(step);
            self.origin.clause = "RESTORE-002";
        }
        self.request(step);
        self.state.jobs.push(Job::Restore(copy, snapshot));
        Some(())
    }

    /// A table as it was at an instant, or else at its latest restorable time.
    fn past(&mut self, name: Name, instant: Option<Number>) -> Option<(Snapshot, Shape)> {
        let table = *self.state.names.get(name)?;
        let snapshot = match instant {
            Some(number) => {
                self.wait_until_restorable(self.state.recoverable(name, number)?.s_min);
                Snapshot::around(
                    table,
                    self.state.recoverable(name, number)?.s_min,
                    INSTANT_S,
                )
            }
            None => {
                self.wait_until_restorable(self.state.table(name)?.recovery.as_ref()?.since_s);
                Snapshot {
                    table,
                    from_s: self.state.restorable_s? + 1,
                    to_s: self.state.now.s_min + INSTANT_S,
                }
            }
        };
        let table = self.state.table(name)?;
        // The copy may have the settings of that time, or those of the present.
        let is_reshaped = table.reshaped_s >= Some(snapshot.from_s);
        Some((
            snapshot,
            if is_reshaped {
                table.shape.keys_only()
            } else {
                table.shape.clone()
            },
        ))
    }
}
