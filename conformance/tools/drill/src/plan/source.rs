//! Reads what a drill restores from: a backup, or a table's recovery window.

use lookback_command::CommandError;
use lookback_formats::manifest::ManifestTime;
use lookback_protocol::time::SECOND_US;
use serde_json::{Value, json};

use crate::description::FEATURES_UNKNOWN;
use crate::json::{JsonPointerExt, with_member};
use crate::options::Origin;
use crate::service::Service;

/// The longest recovery period, which is the default.
const PERIOD_DAYS_MAX: u64 = 35;

/// Why a drill cannot be planned.
pub enum Obstacle {
    /// What the drill needs does not exist, so a resumed one has to end.
    Lasting(String),
    /// A transient error: a later invocation may succeed.
    Passing(String),
    /// The file of `--resume` is of another drill.
    Mismatch(String),
}

impl From<CommandError> for Obstacle {
    fn from(error: CommandError) -> Self {
        Self::Passing(error.0)
    }
}

impl From<Obstacle> for CommandError {
    fn from((Obstacle::Lasting(why) | Obstacle::Passing(why) | Obstacle::Mismatch(why)): Obstacle) -> Self {
        Self(why)
    }
}

/// The point-in-time recovery window, in microseconds since the Unix epoch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RecoveryWindow {
    pub earliest_us: i64,
    pub latest_us: i64,
    /// The table's RecoveryPeriodInDays, if the service reports it.
    period_days: Option<u64>,
}

impl RecoveryWindow {
    /// Reads a table's window. `None` if point-in-time recovery is off.
    pub async fn of(service: &Service, table: &str) -> Result<Option<Self>, CommandError> {
        let response = service.call("DescribeContinuousBackups", json!({ "TableName": table })).await?;
        let recovery = response.at("/ContinuousBackupsDescription/PointInTimeRecoveryDescription");
        let ends =
            recovery.instant_us("/EarliestRestorableDateTime").zip(recovery.instant_us("/LatestRestorableDateTime"));
        let ends = ends.filter(|_| recovery.text("/PointInTimeRecoveryStatus") == "ENABLED");
        Ok(ends.map(|(earliest_us, latest_us)| Self {
            earliest_us,
            latest_us,
            period_days: recovery.at("/RecoveryPeriodInDays").as_u64(),
        }))
    }

    /// Warns that the SYSTEM backup, which DynamoDB makes when the table is deleted, may not last for the documented 35
    /// days (SYSTEM-BACKUP-005).
    pub fn short_period_warning(&self, table: &str) -> Option<String> {
        let days = self.period_days.filter(|it| *it < PERIOD_DAYS_MAX)?;
        let period = match days {
            1 => "1 day".to_owned(),
            _ => format!("{days} days"),
        };
        Some(format!(
            "{table} has a recovery period of {period}. If the table is deleted, its SYSTEM backup may expire after {period} too, \
             and not after the documented 35 days; set RecoveryPeriodInDays to 35, or keep on-demand backups"
        ))
    }
}

/// What DescribeBackup says.
pub struct Backup {
    /// What the backup records of its source table, in the shape of a table description.
    pub table: Value,
    pub instant_us: i64,
    pub is_system: bool,
}

pub async fn describe_backup(service: &Service, arn: &str, table: Option<&str>) -> Result<Backup, Obstacle> {
    let response = service.call("DescribeBackup", json!({ "BackupArn": arn })).await;
    let response = response.map_err(|error| {
        let why = format!(
            "{error}; give --backup an ARN from `aws dynamodb list-backups`, or the whole ARN of a recovery point"
        );
        match error.0.contains("BackupNotFoundException") {
            true => Obstacle::Lasting(why),
            false => Obstacle::Passing(why),
        }
    })?;
    let backup = response.at("/BackupDescription");
    let (source, status) = (backup.text("/SourceTableDetails/TableName"), backup.text("/BackupDetails/BackupStatus"));
    if table.is_some_and(|table| table.rsplit('/').next() != Some(source)) {
        return Err(Obstacle::Lasting(format!("the backup is of the table {source}; correct --table or leave it out")));
    }
    if status != "AVAILABLE" {
        return Err(Obstacle::Lasting(format!("the backup is {status}; try again when it is AVAILABLE")));
    }
    let instant_us = backup.instant_us("/BackupDetails/BackupCreationDateTime");
    let instant_us = instant_us.ok_or_else(|| CommandError("DescribeBackup returns no creation time".to_owned()))?;
    let details = backup.at("/SourceTableDetails").clone();
    let is_system = backup.text("/BackupDetails/BackupType") == "SYSTEM";
    let source_description = match backup.at("/SourceTableFeatureDetails").as_object() {
        Some(features) if !(is_system && features.is_empty()) => {
            features.iter().fold(details, |all, (name, value)| with_member(all, name, value.clone()))
        }
        _ => with_member(details, FEATURES_UNKNOWN, true),
    };
    let bytes = source_description.count("/TableSizeBytes").max(backup.count("/BackupDetails/BackupSizeBytes"));
    Ok(Backup { table: with_member(source_description, "TableSizeBytes", bytes), instant_us, is_system })
}

/// The instant for a point-in-time restore: the requested one if the recovery window contains it, or by default the
/// latest.
pub fn choose_instant_us(table: &str, window: Option<RecoveryWindow>, origin: &Origin) -> Result<i64, Obstacle> {
    let RecoveryWindow { earliest_us, latest_us, .. } = window.ok_or_else(|| Obstacle::Lasting(format!(
        "point-in-time recovery is off for {table}; give --backup ARN, or turn it on: aws dynamodb update-continuous-backups \
         --table-name {table} --point-in-time-recovery-specification PointInTimeRecoveryEnabled=true"
    )))?;
    match *origin {
        Origin::At(at_us) if (earliest_us..=latest_us).contains(&at_us) => Ok(at_us - at_us % 1_000),
        Origin::At(_) => Err(Obstacle::Lasting(format!(
            "{table} can be restored from {} to {}; give --at a time between them",
            ManifestTime(earliest_us),
            ManifestTime(latest_us)
        ))),
        // Round down to a whole second, so that the restore and the export use the same instant however they round
        // times.
        _ => Ok((latest_us - latest_us % SECOND_US).max(earliest_us)),
    }
}
