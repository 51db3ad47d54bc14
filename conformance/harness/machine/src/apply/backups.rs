//! Backups, and restores from them or to a point in time.

use lookback_cases::program::Call;
use serde_json::json;

use super::WITHIN_S;
use crate::operation::{Name, Number, Overrides, Source};
use crate::state::{BAND_S, Backup, CHANGE_S_MAX, JOB_S_MAX, Job, Snapshot};
use crate::step::{body, call, full_name, merged, status, variable};
use crate::{Feature, Known, Machine, Path};

/// Enough for two restores, and no more than a run on AWS allows a step.
const BUSY_S_MAX: i64 = 7_200;

impl Machine {
    /// A request that a running job may hold up.
    fn beside_jobs(&mut self, step: Call) -> Call {
        if self.state.jobs.is_empty() {
            return step;
        }
        self.state.pass(0, JOB_S_MAX);
        // The last is for the first seconds of a table (PITR-CFG-002).
        let errors = [
            "BackupInUseException",
            "TableInUseException",
            "ContinuousBackupsUnavailableException",
        ];
        step.retried(&errors, BUSY_S_MAX)
    }

    pub(super) fn create_backup(&mut self, name: Name) {
        let (number, created) = (self.state.backups.len(), self.state.now);
        self.state.backups.push(Backup {
            snapshot: Snapshot::around(self.state.position(name), created.s_min, BAND_S),
            shape: self.state.existing(name).shape.clone(),
            created,
            is_system: false,
            period_days: None,
            deleted_s: None,
        });
        // Names need not be unique.
        let backup_name = format!("${{unique:nightly:{}}}", number / 3);
        let step = call(
            "CreateBackup",
            json!({ "TableName": full_name(name), "BackupName": backup_name }),
        );
        let step =
            self.beside_jobs(step.bind(format!("backup{number}"), "/BackupDetails/BackupArn"));
        self.about_path(Path::Backup, "backup", "BACKUP-CREATE-008");
        self.request(step);
        self.state.pass(0, CHANGE_S_MAX);
        self.state.jobs.push(Job::Backup(number));
    }

    pub(super) fn await_backup(&mut self, number: Number) {
        self.about_path(Path::Backup, "backup", "BACKUP-CREATE-008");
        let available =
            json!({ "BackupDescription": { "BackupDetails": { "BackupStatus": "AVAILABLE" } } });
        let step = call(
            "DescribeBackup",
            json!({ "BackupArn": variable("backup", number) }),
        );
        self.send(step.until(body(available), WITHIN_S));
        self.state.pass(0, WITHIN_S);
    }

    pub(super) fn delete_backup(&mut self, number: Number) {
        let step = call(
            "DeleteBackup",
            json!({ "BackupArn": variable("backup", number) }),
        );
        let backup = self.state.backups.get_mut(number).known("a backup");

        backup.deleted_s = Some(self.state.now.s_min);
        let step = self.beside_jobs(step);
        self.about("deletion of a backup", "BACKUP-DELETE-001");
        self.request(step);
    }

    pub(super) fn restore(&mut self, source: Source, name: Option<Name>, overrides: &Overrides) {
        let target = self.target_name(name);
        let (mut step, (snapshot, mut shape)) = match source {
            Source::Backup(number) => {
                let input =
                    json!({ "BackupArn": variable("backup", number), "TargetTableName": target });
                let step = call("RestoreTableFromBackup", input);
                let backup = self.state.backups.get(number).known("a backup").clone();
                match backup.is_system {
                    true => {
                        self.about_path(Path::SystemBackup, "SYSTEM backup", "SYSTEM-BACKUP-007")
                    }
                    false => self.about_path(Path::Backup, "backup", "CONSISTENCY-001"),
                }
                (step, (backup.snapshot, backup.shape))
            }
            Source::Instant(table, _) | Source::Latest(table) => {
                let instant = match source {
                    Source::Instant(_, number) => Some(number),
                    _ => None,
                };
                let by_arn = self.has(Feature::Arns) && self.name_count.is_multiple_of(3);
                let input = json!({
                    "SourceTableName": (!by_arn).then(|| full_name(table)),
                    "SourceTableArn": by_arn.then(|| self.arn(table)),
                    "TargetTableName": target,
                    "RestoreDateTime": instant.map(|it| variable("instant", it)),
                    "UseLatestRestorableTime": instant.map_or(Some(true), |_| overrides.options.stated(false)),
                });
                let subject = instant.map_or("latest restorable time", |_| "point in time");
                self.about_path(Path::PointInTime, subject, "PITR-RESTORE-011");
                let mut step = call("RestoreTableToPointInTime", input);
                if self.is_probe && self.has(Feature::RecentRestores) {
                    step = step
                        .expect(status(200))
                        .or_unsupported("a time after the latest restorable one is rejected");
                }
                (step, self.state.past(table, instant))
            }
        };
        let encryption =
            json!({ "SSESpecificationOverride": overrides.options.table_encryption() });
        step.plain.input = merged(step.plain.input, encryption);
        if shape.is_complete {
            step.plain.input = merged(step.plain.input, shape.definition.override_with(overrides));
        }
        // No program writes to a copy without a name.
        if let (Some(units), None) = (
            step.input
                .pointer_mut("/ProvisionedThroughputOverride/WriteCapacityUnits"),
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
    }
}
