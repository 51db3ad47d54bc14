//! Backups and restores as a plain log of calls shows them: which table was restored from what, and which backup vanished.

mod attempts;

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::item_op::ItemRules;
use lookback_protocol::time::DAY_US;
use serde_json::Value;

use self::attempts::RestoreAttempts;
use super::builder::{Builder, Ended, Outcome};
use crate::register::OPEN;

/// How long a SYSTEM backup is kept (SYSTEM-BACKUP-004), less a day for clocks that differ.
pub(super) const SYSTEM_BACKUP_US: i64 = 34 * DAY_US;

/// The call that fixed what a restore has to bring back.
#[derive(Clone, Debug)]
pub(crate) struct Origin {
    /// The kind of artefact, a name of the contract.
    pub kind: &'static str,
    pub call: Made,
    /// The number of the source table's name.
    pub table: u32,
    pub rules: Option<ItemRules>,
    pub anchor_us: Option<i64>,
}

/// A call that has returned.
#[derive(Clone, Debug)]
pub(crate) struct Made {
    pub id: u64,
    pub client: u32,
    pub operation: String,
    pub interval_us: (i64, i64),
}

/// A restore that the service accepted.
#[derive(Debug)]
pub(super) struct Restore {
    /// The number of the new table's name, and how many tables had that name before.
    pub target: (u32, usize),
    /// `None`: a backup that the history does not show being taken.
    pub origin: Option<Origin>,
}

/// A backup that the service acknowledged.
#[derive(Debug)]
pub(crate) struct Backup {
    pub arn: String,
    pub origin: Origin,
    /// From when on it may be gone: its deletion or its expiry.
    kept_until_us: i64,
    /// The first restore since the last accepted one that did not find it, and the error.
    not_found: Option<(Made, String)>,
    acknowledged_us: i64,
    attempts: RestoreAttempts,
    first_failure_us: Option<i64>,
}

impl Backup {
    /// The restore that failed through the service's fault while the backup had to exist, and its error.
    pub fn failed_restore(&self) -> Option<&(Made, String)> {
        let mut failures = self.not_found.iter().chain(self.attempts.failure());
        failures.find(|(call, _)| call.interval_us.1 < self.kept_until_us)
    }
}

/// What the calls so far say.
#[derive(Debug, Default)]
pub(super) struct Restores {
    pub accepted: Vec<Restore>,
    backups: BTreeMap<String, Backup>,
    /// Deleted tables with their ids: each may have left a SYSTEM backup.
    deleted: Vec<(Origin, Option<String>)>,
}

impl Restores {
    /// Takes into account what is known only at the end: the backups that have an artefact line, and injected faults.
    pub fn finish(&mut self, artefact_calls: &BTreeSet<u64>, has_faults: bool) {
        for backup in self.backups.values_mut() {
            backup.attempts.was_accepted |= artefact_calls.contains(&backup.origin.call.id);
            if has_faults {
                backup.attempts.excuse_internal_errors();
            }
        }
    }

    /// Whether some backup was never restored, although the requests or the caller may be at fault. Under injected faults,
    /// attempts that only timed out or hit a conflict are expected.
    pub fn has_unrestored_backup(&self, has_faults: bool) -> bool {
        self.backups.values().any(|backup| {
            let attempts = &backup.attempts;
            let gave_up = !has_faults
                && backup
                    .first_failure_us
                    .is_some_and(|at_us| at_us < backup.kept_until_us);
            (attempts.was_rejected || gave_up)
                && !attempts.was_accepted
                && backup.failed_restore().is_none()
        })
    }

    /// The backups that the service failed to restore although nothing had deleted them.
    pub fn vanished(self) -> Vec<Backup> {
        self.backups
            .into_values()
            .filter(|backup| backup.failed_restore().is_some())
            .collect()
    }

    fn add(&mut self, arn: &str, origin: Origin, acknowledged_us: i64, kept_until_us: i64) {
        self.backups
            .entry(resource(arn).to_owned())
            .or_insert(Backup {
                arn: arn.to_owned(),
                origin,
                kept_until_us,
                not_found: None,
                attempts: RestoreAttempts::default(),
                first_failure_us: None,
                acknowledged_us,
            });
    }
}

impl Builder {
    /// Follows a call about backups. For an accepted restore, gives the key of the new table where it is known.
    pub(super) fn follow_backups(&mut self, ended: &Ended<'_>) -> Option<ItemRules> {
        let input: Value = ended.input()?;
        let arn = text(&input, "/BackupArn");
        let backup = arn.and_then(|arn| self.restores.backups.get_mut(resource(arn)));
        let output = |body| ended.output::<Value>(body).unwrap_or_default();
        match (ended.call.op.as_str(), ended.outcome) {
            ("CreateBackup", Outcome::Answered(body)) => {
                let output = output(body);
                let anchor_us = time_us(&output, "/BackupDetails/BackupCreationDateTime");
                let origin = self.origin(
                    "on-demand-backup",
                    ended,
                    text(&input, "/TableName")?,
                    anchor_us,
                );
                let arn = text(&output, "/BackupDetails/BackupArn")?;
                self.restores.add(arn, origin, ended.at_us, OPEN);
            }
            ("DeleteTable", Outcome::Answered(body)) => {
                let origin = self.origin("system-backup", ended, text(&input, "/TableName")?, None);
                let id = text(&output(body), "/TableDescription/TableId").map(str::to_owned);
                self.restores.deleted.push((origin, id));
            }
            ("ListBackups", Outcome::Answered(body)) => {
                for summary in output(body).get("BackupSummaries")?.as_array()? {
                    self.system_backup(summary, ended.at_us);
                }
            }
            // A client that retries by itself logs only the second attempt, which finds nothing.
            (
                "DeleteBackup",
                Outcome::Answered(_)
                | Outcome::Uncertain
                | Outcome::Refused("BackupNotFoundException", _),
            ) => {
                let backup = backup?;
                backup.kept_until_us = backup.kept_until_us.min(ended.call.at_us);
            }
            ("RestoreTableFromBackup", Outcome::Refused(..) | Outcome::Uncertain) => {
                // The ARN of another region or account names no backup here.
                let backup = backup.filter(|backup| Some(&*backup.arn) == arn)?;
                let target = self
                    .tables
                    .name(text(&input, "/TargetTableName").unwrap_or_default());
                let exists = ended.call.at_us >= backup.acknowledged_us;
                // A service may report an existing target with an error of its own.
                let is_free = self.tables.incarnations(target) == 0;
                backup
                    .attempts
                    .record_failure(ended, &input, exists && is_free);
                backup
                    .first_failure_us
                    .get_or_insert(ended.at_us.min(OPEN - 1));
                if let Outcome::Refused(error, _) = ended.outcome
                    && error.ends_with("NotFoundException")
                    && exists
                {
                    backup
                        .not_found
                        .get_or_insert((made(ended), error.to_owned()));
                }
            }
            ("RestoreTableFromBackup", Outcome::Answered(_)) => {
                let origin = backup.map(|backup| {
                    backup.not_found = None;
                    backup.attempts.was_accepted = true;
                    backup.origin.clone()
                });
                return self.restored(&input, origin);
            }
            ("RestoreTableToPointInTime", Outcome::Answered(body)) => {
                let source = text(&input, "/SourceTableName").or(text(&input, "/SourceTableArn"));
                let anchor_us = time_us(
                    &output(body),
                    "/TableDescription/RestoreSummary/RestoreDateTime",
                )
                .or(time_us(&input, "/RestoreDateTime"));
                let origin = source
                    .map(|table| self.origin("point-in-time-restore", ended, table, anchor_us));
                return self.restored(&input, origin);
            }
            _ => {}
        }
        None
    }

    fn origin(
        &mut self,
        kind: &'static str,
        ended: &Ended<'_>,
        table: &str,
        anchor_us: Option<i64>,
    ) -> Origin {
        let table = self.tables.name(table);
        Origin {
            kind,
            call: made(ended),
            table,
            rules: self.rules_of(table).cloned(),
            anchor_us,
        }
    }

    fn restored(&mut self, input: &Value, origin: Option<Origin>) -> Option<ItemRules> {
        let name = self.tables.name(text(input, "/TargetTableName")?);
        let rules = origin.as_ref().and_then(|origin| origin.rules.clone());
        let target = (name, self.tables.incarnations(name));
        self.restores.accepted.push(Restore { target, origin });
        rules
    }

    /// Only the table's id ties a SYSTEM backup to a deletion: an earlier table of that name may have left one, too.
    fn system_backup(&mut self, summary: &Value, listed_us: i64) -> Option<()> {
        text(summary, "/BackupType").filter(|kind| *kind == "SYSTEM")?;
        let id = text(summary, "/TableId")?;
        let mut deleted = self.restores.deleted.iter();
        let (origin, _) = deleted
            .find(|(_, known)| known.as_deref() == Some(id))?
            .clone();
        let expires_us = origin.call.interval_us.0.saturating_add(SYSTEM_BACKUP_US);
        self.restores
            .add(text(summary, "/BackupArn")?, origin, listed_us, expires_us);
        Some(())
    }
}

pub(super) fn made(ended: &Ended<'_>) -> Made {
    Made {
        id: ended.call.id,
        client: ended.call.client,
        operation: ended.call.op.clone(),
        interval_us: (ended.call.at_us, ended.at_us),
    }
}

/// An ARN without its region, which DeleteBackup ignores (BACKUP-DELETE-008).
fn resource(arn: &str) -> &str {
    arn.splitn(5, ':').last().unwrap_or(arn)
}

pub(super) fn text<'v>(body: &'v Value, pointer: &str) -> Option<&'v str> {
    body.pointer(pointer)?.as_str()
}

fn time_us(body: &Value, pointer: &str) -> Option<i64> {
    let seconds = body.pointer(pointer)?.as_f64()?;
    // Beyond the range of a history's times, sums would overflow.
    (seconds.abs() < 1e12).then(|| (seconds * 1e6).round() as i64)
}
