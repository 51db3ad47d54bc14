//! Finds tables that were deleted with point-in-time recovery (PITR) enabled and whose SYSTEM backup is never listed.

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::time::{DAY_US, MINUTE_US};
use serde_json::Value;

use super::builder::{Builder, CompletedCall, Outcome};
use super::restores::{CallSummary, string_at, summarise_call};
use crate::register::UNBOUNDED_US;
use crate::relations::at;

/// How long after a table's deletion its SYSTEM backup may stay unlisted. DynamoDB takes 5 to 10 s (SYSTEM-BACKUP-001).
const LISTING_DELAY_US_MAX: i64 = MINUTE_US;

/// How long a SYSTEM backup is kept at most (SYSTEM-BACKUP-004).
const RETENTION_DAYS: i64 = 35;

const REQUESTED_PERIOD_POINTER: &str = "/PointInTimeRecoverySpecification/RecoveryPeriodInDays";
const SHOWN_PERIOD_POINTER: &str = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/RecoveryPeriodInDays";
const PITR_STATUS_POINTER: &str =
    "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/PointInTimeRecoveryStatus";

/// The calls that together show a missing SYSTEM backup.
#[derive(Debug)]
pub(crate) struct MissingSystemBackup {
    pub table: String,
    /// The call that shows that PITR was enabled.
    pub pitr_enabled_call: CallSummary,
    /// The DeleteTable call.
    pub deletion: CallSummary,
    /// A complete ListBackups, after the backup had to be listed, that does not include it.
    pub listing: CallSummary,
}

/// The calls that bear on SYSTEM backups. They are evaluated at the end, because unanswered calls are known only then.
#[derive(Debug, Default)]
pub(super) struct SystemBackups {
    /// The PITR changes and deletions of each table, by id of its name.
    events: BTreeMap<u32, Vec<TableEvent>>,
    /// The SYSTEM backups that any listing showed, by ARN.
    listed_backups: BTreeMap<String, ListedBackup>,
    /// When each unfinished listing began, by table filter, backup type and cursor.
    listing_starts_us: BTreeMap<(Option<u32>, String, String), i64>,
    /// The listings that were read to their last page, each with its table filter. The interval covers all pages.
    complete_listings: Vec<(Option<u32>, CallSummary)>,
}

/// A call that changes or reveals a table's PITR status or its deletion.
#[derive(Debug)]
struct TableEvent {
    kind: TableEventKind,
    call: CallSummary,
    /// How many tables had been created under this name when the call ended.
    generation: usize,
    /// The recovery period that the call sets or shows.
    period_days: Option<i64>,
}

#[derive(Debug, PartialEq)]
enum TableEventKind {
    PitrEnabled,
    PitrSeenDisabled,
    PitrDisableRequested,
    Deleted {
        table: String,
        table_id: Option<String>,
    },
    /// DescribeTable reported the status DELETING.
    SeenDeleting,
}

/// A SYSTEM backup that ListBackups returned.
#[derive(Debug)]
struct ListedBackup {
    /// The id of the table's name.
    table: Option<u32>,
    table_id: Option<String>,
    first_listed_us: i64,
}

impl SystemBackups {
    /// How long after its table's deletion a SYSTEM backup must exist, if it reports this lifetime or none.
    pub(super) fn kept_us(&self, name_id: u32, reported_lifetime_us: Option<i64>) -> i64 {
        let events = self.events.get(&name_id).into_iter().flatten();
        surely_kept_us(reported_lifetime_us.unwrap_or_else(|| lifetime_us_min(events)))
    }
}

/// The shortest lifetime that the SYSTEM backup of a table with these events may have (SYSTEM-BACKUP-005).
fn lifetime_us_min<'a>(events: impl Iterator<Item = &'a TableEvent>) -> i64 {
    let period_days = events.filter_map(|event| event.period_days).min();
    period_days.unwrap_or(RETENTION_DAYS).saturating_mul(DAY_US)
}

/// A lifetime of 1 to 35 days, less a 35th of it to allow for clock skew.
fn surely_kept_us(lifetime_us: i64) -> i64 {
    let lifetime_us = lifetime_us.clamp(DAY_US, RETENTION_DAYS * DAY_US);
    lifetime_us - lifetime_us / RETENTION_DAYS
}

impl Builder {
    /// Records a call that bears on SYSTEM backups. Returns `None` if there is nothing to record.
    pub(super) fn track_system_backups(&mut self, completed: &CompletedCall<'_>) -> Option<()> {
        let mut call = summarise_call(completed);
        match completed.outcome {
            Outcome::Answered(_) => {}
            Outcome::Rejected(..) => return None,
            Outcome::Uncertain => call.interval_us.1 = UNBOUNDED_US,
        }
        let (input, output) = self.control_calls.bodies(completed.call)?;
        let table = string_at(&input, "/TableName");
        let is_enabled = string_at(&output, PITR_STATUS_POINTER).map(|status| status == "ENABLED");
        let kind = match completed.call.op.as_str() {
            "ListBackups" => return self.track_listing(call, &input, &output),
            "UpdateContinuousBackups" => {
                let enable = input.pointer("/PointInTimeRecoverySpecification/PointInTimeRecoveryEnabled")?;
                match (enable.as_bool()?, is_enabled) {
                    (false, _) => TableEventKind::PitrDisableRequested,
                    (true, Some(false)) => TableEventKind::PitrSeenDisabled,
                    (true, _) => TableEventKind::PitrEnabled,
                }
            }
            "DescribeContinuousBackups" if is_enabled? => TableEventKind::PitrEnabled,
            "DescribeContinuousBackups" => TableEventKind::PitrSeenDisabled,
            "DescribeTable" if string_at(&output, "/Table/TableStatus")? == "DELETING" => TableEventKind::SeenDeleting,
            "DeleteTable" => TableEventKind::Deleted {
                table: table?.to_owned(),
                table_id: string_at(&output, "/TableDescription/TableId").map(str::to_owned),
            },
            _ => return None,
        };
        let name_id = self.tables.intern_name(table?);
        let generation = self.tables.creation_count(name_id);
        let period = at(&input, REQUESTED_PERIOD_POINTER).and_then(Value::as_i64);
        let period_days = period.or_else(|| at(&output, SHOWN_PERIOD_POINTER)?.as_i64());
        self.system_backups.events.entry(name_id).or_default().push(TableEvent { kind, call, generation, period_days });
        Some(())
    }

    /// Records the SYSTEM backups on a page of ListBackups, and whether the page completes a listing.
    fn track_listing(&mut self, mut call: CallSummary, input: &Value, output: &Value) -> Option<()> {
        let system_backups = &mut self.system_backups;
        let summaries = output.as_object()?.get("BackupSummaries").and_then(Value::as_array);
        for summary in summaries.into_iter().flatten() {
            if string_at(summary, "/BackupType").is_none_or(|kind| kind == "SYSTEM") {
                let arn = string_at(summary, "/BackupArn")?.to_owned();
                system_backups.listed_backups.entry(arn).or_insert(ListedBackup {
                    table: string_at(summary, "/TableName").map(|name| self.tables.intern_name(name)),
                    table_id: string_at(summary, "/TableId").map(str::to_owned),
                    first_listed_us: call.interval_us.1,
                });
            }
        }
        // The default `BackupType` hides SYSTEM backups (LIST-BACKUPS-002), and a time range may hide them too.
        let kind = string_at(input, "/BackupType").filter(|kind| matches!(*kind, "SYSTEM" | "ALL"))?;
        let has_parameter = |member| input.get(member).is_some_and(|bound| !bound.is_null());
        if has_parameter("TimeRangeLowerBound") || has_parameter("TimeRangeUpperBound") {
            return None;
        }
        let table = string_at(input, "/TableName").map(|name| self.tables.intern_name(name));
        let key = |cursor: &str| (table, kind.to_owned(), cursor.to_owned());
        if let Some(cursor) = string_at(input, "/ExclusiveStartBackupArn") {
            call.interval_us.0 = call.interval_us.0.min(*system_backups.listing_starts_us.get(&key(cursor))?);
        }
        match string_at(output, "/LastEvaluatedBackupArn") {
            Some(cursor) => {
                system_backups.listing_starts_us.insert(key(cursor), call.interval_us.0);
            }
            None => system_backups.complete_listings.push((table, call)),
        }
        Some(())
    }

    /// The deletions that had to leave a SYSTEM backup, but whose backup no listing shows.
    pub(super) fn missing_system_backups(&self) -> Vec<MissingSystemBackup> {
        let mut missing = Vec::new();
        for (name_id, events) in &self.system_backups.events {
            missing.extend(events.iter().filter_map(|event| self.missing_backup_of(*name_id, event, events)));
        }
        missing
    }

    /// The evidence that this deletion left no SYSTEM backup; `None` if it may have left one, or did not have to.
    fn missing_backup_of(
        &self,
        name_id: u32,
        deletion: &TableEvent,
        events: &[TableEvent],
    ) -> Option<MissingSystemBackup> {
        let TableEventKind::Deleted { table, table_id } = &deletion.kind else {
            return None;
        };
        let system_backups = &self.system_backups;
        let (from_us, to_us) = deletion.call.interval_us;
        let pitr_enabled = pitr_evidence(deletion, events, &self.duplicated_call_ids)?;
        let may_be_its_backup = |listed_backup: &ListedBackup| match (table_id, &listed_backup.table_id) {
            (Some(deleted_id), Some(listed_id)) => deleted_id == listed_id,
            _ => listed_backup.first_listed_us >= from_us && listed_backup.table.is_none_or(|table| table == name_id),
        };
        if self.calls_with_recorded_content.contains(&deletion.call.id)
            || system_backups.listed_backups.values().any(may_be_its_backup)
        {
            return None;
        }
        // A service may defer the backup until a slow deletion ends.
        let listing_deadline_us = events
            .iter()
            .filter(|event| event.kind == TableEventKind::SeenDeleting && event.generation == deletion.generation)
            .fold(to_us, |last_us, event| last_us.max(event.call.interval_us.1))
            .saturating_add(LISTING_DELAY_US_MAX);
        let of_this_table = events.iter().filter(|it| it.generation == deletion.generation);
        let kept_until_us = from_us.saturating_add(surely_kept_us(lifetime_us_min(of_this_table)));
        let (_, listing) = system_backups.complete_listings.iter().rfind(|(filter, listing)| {
            filter.is_none_or(|table| table == name_id)
                && listing.interval_us.0 >= listing_deadline_us
                && listing.interval_us.1 < kept_until_us
        })?;
        Some(MissingSystemBackup {
            table: table.clone(),
            pitr_enabled_call: pitr_enabled.clone(),
            deletion: deletion.call.clone(),
            listing: listing.clone(),
        })
    }
}

/// The call that proves that PITR was enabled at the deletion, unless another call may have changed that.
fn pitr_evidence<'a>(
    deletion: &TableEvent,
    events: &'a [TableEvent],
    duplicated_call_ids: &BTreeSet<u64>,
) -> Option<&'a CallSummary> {
    let (from_us, to_us) = deletion.call.interval_us;
    let is_same_table = |event: &TableEvent| event.generation == deletion.generation;
    let pitr_enabled = events.iter().rfind(|event| {
        event.kind == TableEventKind::PitrEnabled && is_same_table(event) && event.call.interval_us.1 <= from_us
    })?;
    let may_invalidate_evidence = |event: &TableEvent| {
        let (began_us, ended_us) = event.call.interval_us;
        let may_be_later = ended_us >= pitr_enabled.call.interval_us.0 || duplicated_call_ids.contains(&event.call.id);
        may_be_later
            && match event.kind {
                TableEventKind::PitrEnabled | TableEventKind::SeenDeleting => false,
                TableEventKind::PitrSeenDisabled => began_us <= from_us,
                // Disabling PITR while the table is DELETING suppresses the backup (SYSTEM-BACKUP-010).
                TableEventKind::PitrDisableRequested => {
                    is_same_table(event) || began_us <= to_us.saturating_add(LISTING_DELAY_US_MAX)
                }
                TableEventKind::Deleted { .. } => event.call.id != deletion.call.id && began_us <= to_us,
            }
    };
    (!events.iter().any(may_invalidate_evidence)).then_some(&pitr_enabled.call)
}
