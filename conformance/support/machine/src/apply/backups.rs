//! Backups, and restores from them or to a point in time.

use lookback_cases::program::build::PAGES_OF_ITEMS;
use lookback_cases::program::{self, Call};
use serde_json::json;

use super::WITHIN_S;
use crate::operation::{Name, Number, Overrides, Source};
use crate::state::{BAND_S, Backup, CHANGE_S_MAX, INSTANT_S, JOB_S_MAX, Job, Snapshot};
use crate::step::{body, call, full_name, merged, pages, status, variable};
use crate::write::{Action, Write};
use crate::{Feature, Item, Known, Machine, Path};

/// Enough for two restores, and no more than a run on AWS allows a step.
const BUSY_S_MAX: i64 = 7_200;
/// The clause of [`Machine::check_reported_time`], which no other step has.
pub(crate) const REPORTED_TIME: &str = "PITR-RESTORE-008";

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

    /// The lag of a service is its own choice, so the state leaves open whether a restore has the latest writes. The time that the
    /// service reports does not. No step can branch on that, so the item has the time of its write, and a filter compares the two.
    pub(super) fn check_reported_time(&mut self, name: Name, key: &Item) {
        let (number, source) = (self.next_number(), full_name(name));
        let written = json!({ "N": self.define_seconds("written", number, "${now}", 0) });
        let mut item = key.clone();
        item.insert("written_s".to_owned(), written.clone());
        self.write(&Write::single(name, Action::Put(item)), false);
        self.wait(2 * BAND_S);
        let report = |it: &mut Self, kind: &str, margin_s| {
            let pointer = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/LatestRestorableDateTime";
            let describe = call("DescribeContinuousBackups", json!({ "TableName": source }));
            it.about("latest restorable time", "PITR-CFG-014");
            it.send(describe.bind(format!("{kind}_report{number}"), pointer));
            it.define_seconds(
                kind,
                number,
                &variable(&format!("{kind}_report"), number),
                margin_s,
            )
        };
        let earliest = report(self, "earliest", -BAND_S);
        self.restore(Source::Latest(name), None, &Overrides::default());
        let latest = report(self, "latest", INSTANT_S);
        self.await_jobs();
        let scan = |table: &str, comparator: &str, time: &str, expected| {
            let input = json!({
                "TableName": table,
                "ConsistentRead": true,
                "FilterExpression": format!("written_s = :written AND written_s {comparator} :reported"),
                "ExpressionAttributeValues": { ":written": written, ":reported": { "N": time } },
            });
            pages("Scan", input, PAGES_OF_ITEMS, expected)
        };
        let mut due = scan(&source, "<", &earliest, None);
        if let program::Action::Pages(it) = &mut due {
            it.bind.insert(format!("due{number}"), String::new());
        }
        self.about("live table", "ITEM-024");
        self.push(due);
        let copy = self.target_name(None);
        self.about(
            "items at the reported latest restorable time",
            REPORTED_TIME,
        );
        self.origin.path = Some(Path::PointInTime);
        self.push(scan(&copy, ">", &latest, Some(json!([]))));
        self.push(scan(
            &copy,
            "<",
            &earliest,
            Some(json!({ "$contains": variable("due", number) })),
        ));
    }
}
