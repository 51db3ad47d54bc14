//! Tracks backups and restores from the recorded calls alone: the origin of each restored table, and which backups
//! could not be restored.

mod attempts;

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::item_op::ItemRules;
use serde_json::Value;

use self::attempts::RestoreAttempts;
use super::builder::{Builder, CompletedCall, Outcome};
use crate::arn::{Arn, backup_id};
use crate::register::UNBOUNDED_US;
use crate::relations::at;

/// The call that determines the expected content of a restore: CreateBackup, DeleteTable (for a SYSTEM backup) or
/// RestoreTableToPointInTime.
#[derive(Clone, Debug)]
pub(crate) struct Origin {
    /// The kind of backup or restore, such as `on-demand-backup`, which selects the guarantees that apply.
    pub kind: &'static str,
    pub call: CallSummary,
    /// The id of the source table's name.
    pub source_name_id: u32,
    /// The key schema of the source table, if it is known.
    pub rules: Option<ItemRules>,
    /// The point in time that the backup or restore represents, in microseconds on the tested service's clock.
    pub point_in_time_us: Option<i64>,
    /// Whether the source table has been deleted since the call. The origin of a restore has the value of that time.
    pub is_source_deleted: bool,
}

/// The identity and timing of a completed call, for reports.
#[derive(Clone, Debug)]
pub(crate) struct CallSummary {
    pub id: u64,
    pub client: u32,
    pub operation: String,
    pub interval_us: (i64, i64),
}

/// A restore that the service accepted.
#[derive(Debug)]
pub(super) struct Restore {
    /// The id of the new table's name, and how many tables had that name before.
    pub target: (u32, usize),
    /// `None` if the creation of the backup is not in the history.
    pub origin: Option<Origin>,
}

/// A backup that the service acknowledged.
#[derive(Debug)]
pub(crate) struct Backup {
    pub arn: String,
    pub origin: Origin,
    /// The earliest time at which it may have been deleted or have expired.
    kept_until_us: i64,
    /// The first attempt since the last accepted restore that failed with a not-found error, and that error's name.
    not_found_failure: Option<(CallSummary, String)>,
    acknowledged_us: i64,
    /// When the last call began that described it as available.
    described_us: i64,
    attempts: RestoreAttempts,
    /// When the first rejected or unanswered restore attempt ended.
    first_failure_us: Option<i64>,
}

impl Backup {
    /// The restore that failed through the service's fault while the backup had to exist, and its error.
    pub fn failed_restore(&self) -> Option<&(CallSummary, String)> {
        let mut failures = self.not_found_failure.iter().chain(self.attempts.failure());
        failures.find(|(call, _)| call.interval_us.1 < self.kept_until_us)
    }
}

/// The backups and restores seen so far.
#[derive(Debug, Default)]
pub(super) struct Restores {
    pub accepted: Vec<Restore>,
    /// For each that a fault has ended, so that nothing could be read, the id of its [`Origin`].
    pub interrupted: Vec<u64>,
    backups: BTreeMap<String, Backup>,
    /// Deleted tables with their ids: each may have left a SYSTEM backup.
    deleted_tables: Vec<(Origin, Option<String>)>,
}

impl Restores {
    /// Takes into account what is known only at the end: the backups that have recorded content, and injected faults.
    pub fn finish(&mut self, calls_with_recorded_content: &BTreeSet<u64>, has_injected_faults: bool) {
        for backup in self.backups.values_mut() {
            backup.attempts.was_accepted |= calls_with_recorded_content.contains(&backup.origin.call.id);
            if has_injected_faults {
                backup.attempts.excuse_internal_errors();
            }
        }
    }

    /// Stops blaming the service for USER backups that are gone, because a client outside the history may have deleted
    /// them. Returns their ARNs.
    pub fn excuse_deleted_backups(&mut self) -> Vec<String> {
        let excuse = |backup: &mut Backup| {
            let (call, error) = backup.not_found_failure.as_ref()?;
            let (sent_us, returned_us) = call.interval_us;
            let may_be_deleted = backup.origin.kind != "system-backup"
                && error == "BackupNotFoundException"
                && (backup.described_us..backup.kept_until_us).contains(&returned_us);
            may_be_deleted.then(|| {
                backup.kept_until_us = sent_us;
                backup.arn.clone()
            })
        };
        self.backups.values_mut().filter_map(excuse).collect()
    }

    /// Whether every attempt to restore some backup failed without proof that the service is at fault. Under injected
    /// faults, attempts that only timed out or hit a conflict are expected and do not count.
    pub fn has_unrestored_backup(&self, has_injected_faults: bool) -> bool {
        self.backups.values().any(|backup| {
            let attempts = &backup.attempts;
            let has_unexcused_failure =
                !has_injected_faults && backup.first_failure_us.is_some_and(|at_us| at_us < backup.kept_until_us);
            (attempts.was_rejected || has_unexcused_failure)
                && !attempts.was_accepted
                && backup.failed_restore().is_none()
        })
    }

    /// The ids of the calls that created the acknowledged backups.
    pub fn backup_call_ids(&self) -> impl Iterator<Item = u64> {
        self.backups.values().map(|backup| backup.origin.call.id)
    }

    /// The backups that the service failed to restore although nothing had deleted them.
    pub fn unrestorable_backups(self) -> Vec<Backup> {
        self.backups.into_values().filter(|backup| backup.failed_restore().is_some()).collect()
    }

    fn add_backup(&mut self, arn: &str, origin: Origin, acknowledged_us: i64, kept_until_us: i64) {
        self.backups.entry(backup_id(arn).to_owned()).or_insert(Backup {
            arn: arn.to_owned(),
            origin,
            kept_until_us,
            not_found_failure: None,
            attempts: RestoreAttempts::default(),
            first_failure_us: None,
            acknowledged_us,
            described_us: i64::MIN,
        });
    }
}

impl Builder {
    /// Tracks a call about backups. For an accepted restore, returns the key schema of the new table if it is known.
    pub(super) fn track_backup_call(&mut self, completed: &CompletedCall<'_>) -> Option<ItemRules> {
        let (input, output) = self.control_calls.bodies(completed.call)?;
        let arn = string_at(&input, "/BackupArn");
        let backup = arn.and_then(|arn| self.restores.backups.get_mut(backup_id(arn)));
        match (completed.call.op.as_str(), completed.outcome) {
            ("CreateBackup", Outcome::Answered(_)) => {
                let point_in_time_us = time_us_at(&output, "/BackupDetails/BackupCreationDateTime");
                let origin =
                    self.new_origin("on-demand-backup", completed, string_at(&input, "/TableName")?, point_in_time_us);
                let arn = string_at(&output, "/BackupDetails/BackupArn")?;
                self.restores.add_backup(arn, origin, completed.at_us, UNBOUNDED_US);
            }
            ("DeleteTable", Outcome::Answered(_)) => {
                let origin = self.new_origin("system-backup", completed, string_at(&input, "/TableName")?, None);
                let id = string_at(&output, "/TableDescription/TableId").map(str::to_owned);
                for backup in self.restores.backups.values_mut() {
                    backup.origin.is_source_deleted |= backup.origin.source_name_id == origin.source_name_id;
                }
                self.restores.deleted_tables.push((origin, id));
            }
            ("ListBackups", Outcome::Answered(_)) => {
                for summary in output.get("BackupSummaries")?.as_array()? {
                    self.record_listed_system_backup(summary, completed.at_us);
                }
            }
            ("DescribeBackup", Outcome::Answered(_)) => {
                let status = "/BackupDetails/BackupStatus";
                if string_at(&output, status) == Some("AVAILABLE") {
                    backup?.described_us = completed.call.at_us;
                }
            }
            // Not-found counts as a deletion too: a client that retries internally logs only its last attempt, and an
            // earlier one may have deleted the backup.
            (
                "DeleteBackup",
                Outcome::Answered(_) | Outcome::Uncertain | Outcome::Rejected("BackupNotFoundException", _),
            ) => {
                let backup = backup?;
                backup.kept_until_us = backup.kept_until_us.min(completed.call.at_us);
            }
            ("RestoreTableFromBackup", Outcome::Rejected(..) | Outcome::Uncertain) => {
                // The ARN of another region or account names no backup here.
                let backup = backup.filter(|backup| Some(&*backup.arn) == arn)?;
                let target = self.tables.intern_name(string_at(&input, "/TargetTableName").unwrap_or_default());
                let backup_exists = completed.call.at_us >= backup.acknowledged_us;
                // If the target name was used before, the service may rightly reject it with a nonstandard error.
                let target_is_unused = self.tables.creation_count(target) == 0;
                backup.attempts.record_failure(completed, &input, backup_exists && target_is_unused);
                backup.first_failure_us.get_or_insert(completed.at_us.min(UNBOUNDED_US - 1));
                if let Outcome::Rejected(error, _) = completed.outcome
                    && error.ends_with("NotFoundException")
                    && backup_exists
                {
                    backup.not_found_failure.get_or_insert((summarise_call(completed), error.to_owned()));
                }
            }
            ("RestoreTableFromBackup", Outcome::Answered(_)) => {
                let origin = backup.map(|backup| {
                    backup.not_found_failure = None;
                    backup.attempts.was_accepted = true;
                    backup.origin.clone()
                });
                return self.record_accepted_restore(&input, origin);
            }
            ("RestoreTableToPointInTime", Outcome::Answered(_)) => {
                // The history has no writes of a table in another region.
                let source = self.tables.home.source_table(&input).filter(|it| Arn::parse(it).is_none());
                let point_in_time_us = time_us_at(&output, "/TableDescription/RestoreSummary/RestoreDateTime")
                    .or(time_us_at(&input, "/RestoreDateTime"));
                let origin =
                    source.map(|table| self.new_origin("point-in-time-restore", completed, table, point_in_time_us));
                return self.record_accepted_restore(&input, origin);
            }
            _ => {}
        }
        None
    }

    fn new_origin(
        &mut self,
        kind: &'static str,
        completed: &CompletedCall<'_>,
        table: &str,
        point_in_time_us: Option<i64>,
    ) -> Origin {
        let source_name_id = self.tables.intern_name(table);
        Origin {
            kind,
            call: summarise_call(completed),
            source_name_id,
            rules: self.newest_key_rules(source_name_id).cloned(),
            point_in_time_us,
            is_source_deleted: false,
        }
    }

    fn record_accepted_restore(&mut self, input: &Value, origin: Option<Origin>) -> Option<ItemRules> {
        let name = self.tables.intern_name(string_at(input, "/TargetTableName")?);
        let rules = origin.as_ref().and_then(|origin| origin.rules.clone());
        let target = (name, self.tables.creation_count(name));
        self.restores.accepted.push(Restore { target, origin });
        rules
    }

    /// Adds a listed SYSTEM backup if its table's deletion is in the history.
    ///
    /// Only the table's id links a SYSTEM backup to a deletion: an earlier table of that name may have left one, too.
    fn record_listed_system_backup(&mut self, summary: &Value, listed_us: i64) -> Option<()> {
        string_at(summary, "/BackupType").filter(|kind| *kind == "SYSTEM")?;
        let id = string_at(summary, "/TableId")?;
        let mut deleted_tables = self.restores.deleted_tables.iter();
        let (origin, _) = deleted_tables.find(|(_, deleted_id)| deleted_id.as_deref() == Some(id))?.clone();
        let lifetime_us = time_us_at(summary, "/BackupExpiryDateTime")
            .zip(time_us_at(summary, "/BackupCreationDateTime"))
            .map(|(expires_us, created_us)| expires_us - created_us);
        let kept_us = self.system_backups.kept_us(origin.source_name_id, lifetime_us);
        let expires_us = origin.call.interval_us.0.saturating_add(kept_us);
        self.restores.add_backup(string_at(summary, "/BackupArn")?, origin, listed_us, expires_us);
        Some(())
    }
}

/// The id, client, operation and interval of a call.
pub(super) fn summarise_call(completed: &CompletedCall<'_>) -> CallSummary {
    CallSummary {
        id: completed.call.id,
        client: completed.call.client,
        operation: completed.call.op.clone(),
        interval_us: (completed.call.at_us, completed.at_us),
    }
}

/// The string at a JSON pointer.
pub(super) fn string_at<'v>(body: &'v Value, pointer: &str) -> Option<&'v str> {
    at(body, pointer)?.as_str()
}

/// The timestamp at a JSON pointer, converted from seconds to microseconds.
fn time_us_at(body: &Value, pointer: &str) -> Option<i64> {
    let seconds = at(body, pointer)?.as_f64()?;
    // Larger timestamps are outside the range that a history allows, and arithmetic on them could overflow.
    (seconds.abs() < 1e12).then(|| (seconds * 1e6).round() as i64)
}
