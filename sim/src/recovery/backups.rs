//! The backup and restore steps of a recovery run. They only record calls and scans: the checker decides whether a
//! backup had to exist, and what it had to contain.

use std::cell::Cell;

use futures::future::join_all;
use lookback_checker::format_duration;
use lookback_protocol::error::ErrorCode::{self, BackupNotFoundException};
use lookback_protocol::time::{DAY_US, HOUR_US, MILLISECOND_US, MINUTE_US, SECOND_US};
use lookback_protocol::wire::{Operation, Response};
use lookback_traffic::recovery::{Burst, Id, Overrides};
use serde_json::{Value, json};

use super::client::{Client, Goal, Reply, epoch_seconds, merged, string_at, timestamp_us_at};
use super::coverage::CoveragePoint;
use super::faults::CLOCK_ERROR_MS_MAX;
use super::tables::Table;
use crate::Guarantee;
use crate::runtime::{Sleep, now_us, sleep_us};

/// How long a SYSTEM backup is kept at most (SYSTEM-BACKUP-004).
const RETENTION_US: i64 = 35 * DAY_US;
/// A point in time at least this old is restorable, whatever the service's lag (PITR-CFG-014) and the error of its
/// clock.
const RESTORABLE_AGE_US: i64 = 601 * SECOND_US + CLOCK_ERROR_MS_MAX * MILLISECOND_US;
/// The number in the names of tables that are restored only to check a backup. No step of a program uses this number.
pub(super) const PROBE_TABLE_NUMBER: Id = 9_999;
/// How long before its expiry a SYSTEM backup is looked for, so that a report can say when it vanished.
const LOOKS_BEFORE_EXPIRY_US: [i64; 4] = [20 * DAY_US, DAY_US, HOUR_US, MINUTE_US];
/// How far outside a recovery window a restore is asked for: more than the checker's tolerance.
const PROBE_DISTANCE_US: i64 = 90 * SECOND_US;
/// How far inside the moving start of a window a restore is asked for.
const PROBE_INSIDE_US: i64 = 2 * SECOND_US;
const EARLIEST_POINTER: &str =
    "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/EarliestRestorableDateTime";
/// The chance that a probe of a window whose start has moved lies just inside that start.
const PROBE_INSIDE_PER_MILLE: u32 = 150;
/// The chance that another probe lies in the future, and not before the window.
const PROBE_IN_FUTURE_PER_MILLE: u32 = 250;

#[derive(Clone)]
pub(super) struct Backup {
    arn: String,
    created_us: i64,
    /// The expiry that a SYSTEM backup reports. The checker judges whether it is lawful.
    expires_us: Option<i64>,
    is_system: bool,
    table: Id,
}

impl Backup {
    /// Reads `BackupDetails` or a `BackupSummary`.
    fn new(details: &Value, table: Id) -> Option<Self> {
        Some(Self {
            arn: string_at(details, "/BackupArn")?.to_owned(),
            created_us: timestamp_us_at(details, "/BackupCreationDateTime")?,
            expires_us: timestamp_us_at(details, "/BackupExpiryDateTime"),
            is_system: string_at(details, "/BackupType")? == "SYSTEM",
            table,
        })
    }
}

impl Client {
    pub fn backup(&self, id: Id) -> Option<Backup> {
        self.state().backups.get(&id).cloned()
    }

    /// Creates a backup while other clients write shortly before and after the request, and saves it under `id`.
    pub async fn create_backup(&self, table: Id, id: Id) -> Option<()> {
        self.state().backup_count += 1;
        let name = format!("backup-{}", self.state().backup_count);
        let input = json!({ "TableName": self.table(table)?.name, "BackupName": name });
        self.start_writers_and_wait_for_snapshot_time(table).await;
        let body = self.call(Operation::CreateBackup, &input, &[]).await?.body()?;
        let backup = body.get("BackupDetails").and_then(|it| Backup::new(it, table));
        let backup = self.required(backup, "BackupDetails")?;
        self.state().backups.insert(id, backup);
        Some(())
    }

    pub async fn delete_backup(&self, id: Id) -> Option<()> {
        let input = json!({ "BackupArn": self.backup(id)?.arn });
        self.call(Operation::DeleteBackup, &input, &[BackupNotFoundException]).await.map(drop)
    }

    pub async fn list_backups(&self, table: Option<&str>) -> Option<Vec<Response>> {
        let input = json!({ "TableName": table, "BackupType": "ALL" });
        let cursor = ("LastEvaluatedBackupArn", "ExclusiveStartBackupArn");
        self.fetch_all_pages(Operation::ListBackups, input, cursor).await
    }

    /// Waits until the SYSTEM backup of a deleted table is listed, and schedules attempts to restore it just before and
    /// just after the expiry that it reports.
    pub async fn find_system_backup(&self, table: Id, table_id: Option<&str>) -> Option<Backup> {
        let input = json!({ "TableName": self.table(table)?.name, "BackupType": "SYSTEM" });
        let find_backup = |body: &Value| {
            let mut summaries = body.get("BackupSummaries")?.as_array()?.iter();
            Backup::new(summaries.find(|it| string_at(it, "/TableId") == table_id)?, table)
        };
        let goal = Goal {
            promise: "a table that was deleted with recovery enabled has no SYSTEM backup (SYSTEM-BACKUP-001)",
            expected: "a SYSTEM backup of the deleted table",
            pending: "no such backup",
        };
        let backup = self.poll(Operation::ListBackups, &input, &[], goal, find_backup).await?;
        let lifetime_us = backup.expires_us.map_or(RETENTION_US, |expires_us| {
            expires_us.saturating_sub(backup.created_us).clamp(DAY_US, RETENTION_US)
        });
        let has_short_period = self.table(table)?.period_days.is_some_and(|it| i64::from(it) * DAY_US < RETENTION_US);
        let (watcher, watched) = (Client::testing(&self.driver, Guarantee::SystemBackup), backup.clone());
        self.driver.spawn(async move {
            let input = json!({ "BackupArn": watched.arn });
            for before_us in LOOKS_BEFORE_EXPIRY_US.into_iter().filter(|it| *it < lifetime_us) {
                Sleep::until(watched.created_us + lifetime_us - before_us).await;
                watcher.call(Operation::DescribeBackup, &input, &[BackupNotFoundException]).await;
            }
        });
        for sign in [-1, 1] {
            let client = Client::testing(&self.driver, Guarantee::SystemBackup);
            let (backup, input) = (backup.clone(), input.clone());
            let offset_us = sign * self.rng.between(1_100, 5_000) * MILLISECOND_US;
            self.driver.spawn(async move {
                Sleep::until(backup.created_us + lifetime_us + offset_us).await;
                client.call(Operation::ListBackups, &input, &[]).await;
                let restored_table = client.restore_backup(&backup, PROBE_TABLE_NUMBER, Overrides::None).await;
                if restored_table.is_none() {
                    client.count_if(sign > 0, CoveragePoint::GoneAfterExpiry);
                } else if sign < 0 {
                    client.count(CoveragePoint::RestoreBeforeExpiry);
                    let point = match lifetime_us {
                        RETENTION_US => CoveragePoint::KeptBeyondPeriod,
                        _ => CoveragePoint::KeptForPeriod,
                    };
                    client.count_if(has_short_period, point);
                }
            });
        }
        Some(backup)
    }

    /// Waits until a backup is built, restores it and scans the result. `name_number` is the number in the new
    /// table's name.
    pub async fn restore_backup(&self, backup: &Backup, name_number: Id, overrides: Overrides) -> Option<Table> {
        let guarantee = if backup.is_system {
            Guarantee::SystemBackup
        } else if self.table(backup.table)?.is_deleted {
            Guarantee::Survival
        } else {
            Guarantee::Backup
        };
        let restore = self.restore_and_scan_backup(backup, name_number, overrides);
        self.test(guarantee, restore).await
    }

    pub async fn wait_until_backup_is_built(&self, input: &Value, allowed_errors: &[ErrorCode]) -> Option<()> {
        let goal = Goal { promise: "a backup is never built", expected: "the status AVAILABLE", pending: "CREATING" };
        let creating_us = Cell::new(i64::MAX);
        let if_ready = |body: &Value| {
            let status = string_at(body, "/BackupDescription/BackupDetails/BackupStatus");
            if status == Some("CREATING") {
                creating_us.update(|first_us| first_us.min(now_us()));
                return None;
            }
            Some(())
        };
        self.poll(Operation::DescribeBackup, input, allowed_errors, goal, if_ready).await?;
        self.count_if_crashed(creating_us.get(), CoveragePoint::CrashDuringBackup);
        Some(())
    }

    async fn restore_and_scan_backup(&self, backup: &Backup, name_number: Id, overrides: Overrides) -> Option<Table> {
        let input = json!({ "BackupArn": backup.arn });
        let allowed_errors = &[BackupNotFoundException];
        self.wait_until_backup_is_built(&input, allowed_errors).await?;
        let source = self.table(backup.table)?;
        let has_same_name = |it: &Table| it.name == source.name && !it.is_deleted;
        let was_source_recreated = source.is_deleted && self.state().tables.values().any(has_same_name);
        let input = merged(input, overrides.members());
        let reply = self
            .call_with(
                Operation::RestoreTableFromBackup,
                self.input_with_unique_table_name(&input, name_number),
                allowed_errors,
            )
            .await?;
        let restored_table = self.scan_restored_table(&reply, &source).await?;
        self.count_if(was_source_recreated, CoveragePoint::RestoreAfterRecreation);
        if backup.is_system {
            self.count(CoveragePoint::SystemBackupRestored);
        } else {
            self.count(CoveragePoint::UserBackupRestored);
            self.count_if(source.is_deleted, CoveragePoint::RestoreAfterDeletion);
            self.count_if(now_us() - backup.created_us > RETENTION_US, CoveragePoint::OldBackupRestored);
        }
        Some(restored_table)
    }

    /// Restores to the time that an earlier step saved under `saved_time_id`, or to the latest restorable time.
    pub async fn restore_to_time(
        &self,
        table: Id,
        saved_time_id: Option<Id>,
        name_number: Id,
        overrides: Overrides,
    ) -> Option<Table> {
        let source = self.table(table)?;
        let at_us = saved_time_id.and_then(|saved_time_id| self.saved_time_us(saved_time_id));
        let input = json!({
            "SourceTableName": source.name,
            "RestoreDateTime": at_us.map(epoch_seconds),
            "UseLatestRestorableTime": at_us.is_none().then_some(true),
        });
        let input = merged(input, overrides.members());
        let reply = self
            .start_at_point_in_time(
                Operation::RestoreTableToPointInTime,
                self.input_with_unique_table_name(&input, name_number),
                &source,
                at_us,
            )
            .await?;
        let restored_table = self.scan_restored_table(&reply, &source).await?;
        self.count(CoveragePoint::RestoredToTime);
        Some(restored_table)
    }

    /// Each attempt of a restore gets a new table name, since an unanswered attempt may have created its table.
    fn input_with_unique_table_name(&self, input: &Value, name_number: Id) -> impl FnMut() -> Value {
        move || merged(input.clone(), json!({ "TargetTableName": self.reserve_name(name_number) }))
    }

    /// Scans the table of a restore, if the restore was accepted.
    async fn scan_restored_table(&self, restore: &Reply, source: &Table) -> Option<Table> {
        let body = restore.body()?;
        let name = self.required(string_at(&body, "/TableDescription/TableName"), "TableName")?;
        let restored_table = self.wait_for_new_table(name.to_owned(), &source.data).await?;
        self.count_if_crashed(restore.began_us, CoveragePoint::CrashDuringRestore);
        self.check_indexes(name, &self.scan(name).await?).await?;
        self.driver.context.recorder.count_scanned_restore();
        Some(restored_table)
    }

    /// Starts a point-in-time restore or an export. It may be rejected only if the table has no point-in-time recovery,
    /// or if `at_us` precedes its recovery window. A rejected time may just be too recent, so it is retried once it is
    /// old enough.
    pub async fn start_at_point_in_time(
        &self,
        operation: Operation,
        mut input: impl FnMut() -> Value,
        table: &Table,
        at_us: Option<i64>,
    ) -> Option<Reply> {
        let allowed_errors = match at_us {
            None if !table.has_recovery => &[ErrorCode::PointInTimeRecoveryUnavailableException][..],
            // An export reports a time from before its table first.
            Some(_) if !table.has_recovery => {
                &[ErrorCode::PointInTimeRecoveryUnavailableException, ErrorCode::InvalidExportTimeException]
            }
            Some(_) => &[ErrorCode::InvalidRestoreTimeException, ErrorCode::InvalidExportTimeException],
            None => &[],
        };
        let reply = self.call_with(operation, &mut input, allowed_errors).await?;
        let Some(at_us) = at_us.filter(|_| reply.result.is_err() && table.has_recovery) else {
            return Some(reply);
        };
        wait_until_restorable(at_us).await;
        let reply = self.call_with(operation, input, allowed_errors).await?;
        if let Err(code) = reply.result {
            let promise = "a time inside the recovery window is rejected (PITR-CFG-015)";
            self.ensure_before_recovery_window(table, at_us, promise, code).await?;
            self.count(CoveragePoint::OutsideRecoveryWindow);
        }
        Some(reply)
    }

    /// Describes the recovery window of each table, and asks for restores just outside it or just inside its start. The
    /// checker knows the correct responses.
    pub async fn probe_recovery_windows(&self) -> Option<()> {
        let tables = self.state().tables.clone();
        for table in tables.values().filter(|it| !it.is_deleted) {
            let body = self.describe_recovery(table).await?;
            let earliest_us = timestamp_us_at(&body, EARLIEST_POINTER);
            let has_moved = earliest_us.is_some_and(|it| it > table.recovery_changed_us);
            let at_us = match earliest_us {
                Some(earliest_us) if has_moved && self.rng.chance(PROBE_INSIDE_PER_MILLE) => {
                    earliest_us + PROBE_INSIDE_US
                }
                Some(_) if self.rng.chance(PROBE_IN_FUTURE_PER_MILLE) => self.now_us() + PROBE_DISTANCE_US,
                Some(earliest_us) => earliest_us - PROBE_DISTANCE_US,
                None => self.now_us() - RESTORABLE_AGE_US,
            };
            self.probe_time(table, at_us, CoveragePoint::OldestTimeRestored).await?;
        }
        Some(())
    }

    /// Restores each table whose recovery window has moved to the start of that window.
    async fn restore_oldest_times(&self) -> Option<()> {
        let tables = self.state().tables.clone();
        for table in tables.values().filter(|it| it.has_recovery && !it.is_deleted) {
            let body = self.describe_recovery(table).await?;
            let earliest_us = timestamp_us_at(&body, EARLIEST_POINTER);
            if let Some(earliest_us) = earliest_us.filter(|it| *it > table.recovery_changed_us) {
                self.probe_time(table, earliest_us + PROBE_INSIDE_US, CoveragePoint::OldestTimeRestored).await?;
            }
        }
        Some(())
    }

    /// Asks once for a restore to a time that may lie outside the recovery window. If it is accepted, scans the table
    /// and counts `point`.
    pub async fn probe_time(&self, table: &Table, at_us: i64, point: CoveragePoint) -> Option<()> {
        let input = json!({ "SourceTableName": table.name, "RestoreDateTime": epoch_seconds(at_us) });
        let input = self.input_with_unique_table_name(&input, PROBE_TABLE_NUMBER)();
        let request = self.request(Operation::RestoreTableToPointInTime, &input)?;
        let began_us = now_us();
        let attempt = self.send(request, None).await;
        if let Some(Ok(response)) = attempt.result {
            let client = Client::testing(&self.driver, Guarantee::PointInTime);
            let (table, reply) = (
                table.clone(),
                Reply { id: attempt.id, result: Ok(response), began_us, is_repeated: attempt.is_in_doubt },
            );
            self.driver.spawn(async move {
                client.scan_restored_table(&reply, &table).await?;
                client.count(point);
                Some(())
            });
        }
        Some(())
    }

    pub async fn describe_recovery(&self, table: &Table) -> Option<Value> {
        let input = json!({ "TableName": table.name });
        self.call(Operation::DescribeContinuousBackups, &input, &[]).await?.body()
    }

    /// After a time was rejected with `code`: reports `promise` as broken unless that time precedes the recovery window
    /// that the store reports, with a second of tolerance. The checker judges that window.
    pub async fn ensure_before_recovery_window(
        &self,
        table: &Table,
        at_us: i64,
        promise: &'static str,
        code: ErrorCode,
    ) -> Option<()> {
        let earliest_us = timestamp_us_at(&self.describe_recovery(table).await?, EARLIEST_POINTER);
        let inside_us = at_us - self.required(earliest_us, "EarliestRestorableDateTime")?;
        let expected = format!(
            "a success: the time lies {} after the EarliestRestorableDateTime, and {} back",
            format_duration(inside_us),
            format_duration(now_us() - at_us)
        );
        self.ensure(inside_us < SECOND_US, promise, &table.name, [&expected, code.name()])
    }

    /// Sends more simultaneous calls than the rate limit allows, and a second later exactly as many as it allows.
    pub async fn burst(&self, table: Id, burst: Burst) -> Option<()> {
        let (operation, calls_per_second_max) = match burst {
            Burst::CreateBackup => (Operation::CreateBackup, 50),
            Burst::ListBackups => (Operation::ListBackups, 5),
            Burst::DescribeContinuousBackups => (Operation::DescribeContinuousBackups, 10),
            _ => return self.unsupported(&burst),
        };
        let name = &self.table(table)?.name;
        let call = |_| async move {
            let client = Client::new(&self.driver);
            let backup_name = (burst == Burst::CreateBackup).then(|| format!("burst-{}", client.number));
            let request = client.request(operation, &json!({ "TableName": name, "BackupName": backup_name }))?;
            client.send(request, None).await.result?.ok()
        };
        join_all((0..burst.calls()).map(call)).await;
        sleep_us(SECOND_US + MILLISECOND_US).await;
        let responses = join_all((0..calls_per_second_max).map(call)).await;
        self.count_if(responses.iter().all(Option::is_some), CoveragePoint::BurstAtLimit);
        Some(())
    }

    /// Restores the remaining USER backups if the scenario asks for it, then lists all backups and tables, so that the
    /// checker sees lost backups and the effects of throttled calls.
    pub async fn record_final_state(&self) {
        let backups = self.state().backups.clone();
        for backup in backups.values().filter(|it| !it.is_system && self.driver.scenario.final_restores) {
            self.restore_backup(backup, PROBE_TABLE_NUMBER, Overrides::None).await;
        }
        self.check_changed_indexes().await;
        self.probe_recovery_windows().await;
        if self.driver.scenario.oldest_restores {
            self.test(Guarantee::PointInTime, self.restore_oldest_times()).await;
        }
        self.list_backups(None).await;
        self.list_tables().await;
    }
}

/// Waits until a point in time is old enough to be restorable.
pub(super) fn wait_until_restorable(at_us: i64) -> Sleep {
    Sleep::until(at_us + RESTORABLE_AGE_US)
}
