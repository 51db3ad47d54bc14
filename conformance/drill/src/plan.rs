//! Plans a restore drill, using read-only calls: what to restore into a temporary table (the *copy*), and what to compare it
//! with.

use std::num::NonZero;
use std::sync::Arc;

use lookback_client::Target;
use lookback_client::prices::{self, Dollars};
use lookback_command::{CommandError, counted};
use lookback_formats::manifest::ManifestTime;
use lookback_protocol::time::SECOND_US;
use serde_json::{Value, json};

use crate::json::{JsonPointerExt, seconds, with_member};
use crate::options::{Bucket, Options, Origin};
use crate::report::row;
use crate::service::Service;
use crate::{cost, data, indexes, names};

const READ_UNITS_PER_S_DEFAULT: u64 = 500;
/// A provisioned copy whose Scan would take longer is restored as an on-demand table.
const PROVISIONED_SCAN_S_MAX: u64 = 600;

/// The point-in-time recovery window, in microseconds since the Unix epoch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RecoveryWindow {
    pub earliest_us: i64,
    pub latest_us: i64,
}

impl RecoveryWindow {
    /// Reads a table's window. `None` if point-in-time recovery is off.
    pub async fn of(service: &Service, table: &str) -> Result<Option<Self>, CommandError> {
        let response = service
            .call("DescribeContinuousBackups", json!({ "TableName": table }))
            .await?;
        let recovery = response.at("/ContinuousBackupsDescription/PointInTimeRecoveryDescription");
        let ends = recovery
            .instant_us("/EarliestRestorableDateTime")
            .zip(recovery.instant_us("/LatestRestorableDateTime"));
        let ends = ends.filter(|_| recovery.text("/PointInTimeRecoveryStatus") == "ENABLED");
        Ok(ends.map(|(earliest_us, latest_us)| Self {
            earliest_us,
            latest_us,
        }))
    }
}

/// What the copy is compared with.
pub(crate) enum ComparedWith {
    /// An export of the restored instant, which the drill writes to this bucket.
    NewExport(Bucket),
    /// The existing export at this location.
    GivenExport(String),
    /// The live table, read at this many read units per second.
    Live(NonZero<u32>),
    /// No comparison is possible: the source table is gone and no export was given.
    Nothing,
}

/// What a restore drill will restore and compare. Creating a plan changes nothing on the service.
pub struct Plan {
    pub(crate) service: Service,
    pub(crate) options: Options,
    pub(crate) table: String,
    /// The description of the source table, unless it has been deleted.
    pub(crate) live_description: Option<Value>,
    /// The table description that the copy is restored with: that of the live table, or the one that the backup recorded.
    pub(crate) source_description: Value,
    /// The instant to restore, in microseconds since the Unix epoch.
    pub(crate) instant_us: i64,
    /// The source table's point-in-time recovery window, if recovery is enabled.
    pub(crate) recovery_window: Option<RecoveryWindow>,
    /// The service's time when the plan was made, in seconds since the Unix epoch.
    pub(crate) planned_at_s: f64,
    pub(crate) compared_with: ComparedWith,
}

impl Plan {
    /// Reads the table or backup, and checks that the drill is possible.
    ///
    /// # Errors
    /// There is nothing to restore, or the bucket or export cannot be used.
    pub async fn new(target: Arc<dyn Target>, options: Options) -> Result<Self, CommandError> {
        let service = Service {
            target,
            copy_name: names::generate(),
            wait_max: options.wait_max,
        };
        let backup = match &options.origin {
            Origin::Backup(arn) => {
                Some(describe_backup(&service, arn, options.table.as_deref()).await?)
            }
            _ => None,
        };
        let table_name = backup
            .as_ref()
            .map(|(source_description, _)| source_description.text("/TableName"))
            .or(options.table.as_deref());
        let table_name = table_name
            .ok_or_else(|| CommandError("give --table NAME or --backup ARN".to_owned()))?;
        // A table that was created again under the same name is not the backup's source.
        let is_source = |live: &Value| {
            let has_other_id = |id: &Value| {
                !id.is_null() && !live.at("/TableId").is_null() && id != live.at("/TableId")
            };
            live.text("/TableStatus") != "DELETING"
                && !backup
                    .iter()
                    .any(|(source_description, _)| has_other_id(source_description.at("/TableId")))
        };
        let live = service.table(table_name).await?.filter(is_source);
        let table = live
            .as_ref()
            .map_or(table_name, |live| live.text("/TableName"))
            .to_owned();
        let window = match &live {
            Some(_) if backup.is_some() && options.bucket.is_none() => {
                RecoveryWindow::of(&service, &table).await.unwrap_or(None)
            }
            Some(_) => RecoveryWindow::of(&service, &table).await?,
            None => None,
        };
        let (source_description, instant_us) = match (backup, &live) {
            (Some(backup), _) => backup,
            (None, Some(live)) => (
                live.clone(),
                choose_instant_us(&table, window, &options.origin)?,
            ),
            (None, None) => {
                let region = &service.target.describe().identities.region;
                return Err(CommandError(format!(
                    "there is no table {table} in {region}; check --table, --region and the account (--profile-name or --access-key), or give --backup ARN"
                )));
            }
        };
        let compared_with = match (&options.bucket, &options.export, &live) {
            (Some(bucket), ..) => ComparedWith::NewExport(bucket.clone()),
            (None, Some(export), _) => ComparedWith::GivenExport(export.clone()),
            (None, None, Some(live)) => ComparedWith::Live(
                options
                    .read_units_per_s
                    .unwrap_or_else(|| default_read_rate(live)),
            ),
            (None, None, None) => ComparedWith::Nothing,
        };
        let plan = Self {
            planned_at_s: service.now().await?,
            service,
            options,
            table,
            live_description: live,
            source_description,
            instant_us,
            recovery_window: window,
            compared_with,
        };
        plan.check_reference().await?;
        Ok(plan)
    }

    /// Checks that the temporary folder and the bucket or export are usable, before a restore has been paid for.
    async fn check_reference(&self) -> Result<(), CommandError> {
        if let Some(folder) = self
            .options
            .temp_dir
            .as_ref()
            .filter(|folder| !folder.is_dir())
        {
            return Err(CommandError(format!(
                "{} is not a folder; correct --temp-dir",
                folder.display()
            )));
        }
        match &self.compared_with {
            ComparedWith::NewExport(_)
                if self
                    .recovery_window
                    .is_none_or(|window| self.instant_us < window.earliest_us) =>
            {
                Err(CommandError(format!(
                    "{} cannot be exported as of {}, because point-in-time recovery does not reach that instant; leave out --bucket, \
                 or give an existing export by --export",
                    self.table,
                    ManifestTime(self.instant_us)
                )))
            }
            ComparedWith::NewExport(Bucket { name, prefix, .. }) => {
                let listed = self
                    .service
                    .buckets()?
                    .list(name, &format!("{prefix}{}/", self.name()))
                    .await;
                listed.map(drop).map_err(|error| CommandError(format!("cannot list the bucket {name}: {error}; give --bucket an existing bucket in the table's region")))
            }
            ComparedWith::GivenExport(location) => {
                data::check_location(&self.options, location).await
            }
            ComparedWith::Live(_) | ComparedWith::Nothing => Ok(()),
        }
    }

    /// The name of the copy, and of the drill's folder in the bucket.
    pub fn name(&self) -> &str {
        &self.service.copy_name
    }

    pub(crate) fn backup_arn(&self) -> Option<&str> {
        match &self.options.origin {
            Origin::Backup(arn) => Some(arn),
            _ => None,
        }
    }

    /// The size of the index with this description. If it has none, as in a backup or in a table's own description, this is
    /// the size of the source table.
    pub(crate) fn index_bytes(&self, index: &Value) -> u64 {
        index
            .at("/IndexSizeBytes")
            .as_u64()
            .unwrap_or(self.source_description.count("/TableSizeBytes"))
    }

    /// Whether to restore the copy as an on-demand table, because the inherited capacity is too small to scan it.
    pub(crate) fn restores_as_on_demand(&self) -> bool {
        std::iter::once(&self.source_description)
            .chain(indexes::descriptions(&self.source_description))
            .any(|table_or_index| {
                let units = self.index_bytes(table_or_index) / prices::READ_UNIT_BYTES;
                units.checked_div(table_or_index.count("/ProvisionedThroughput/ReadCapacityUnits"))
                    > Some(PROVISIONED_SCAN_S_MAX)
            })
    }

    /// The estimated cost on AWS.
    pub fn cost(&self) -> Dollars {
        Dollars(
            cost::line_items(self)
                .iter()
                .map(|(_, amount)| amount)
                .sum(),
        )
    }

    /// The plan as text for the terminal.
    pub fn text(&self) -> String {
        let (items, bytes) = (
            self.source_description.count("/ItemCount"),
            self.source_description.count("/TableSizeBytes"),
        );
        let origin = self
            .backup_arn()
            .map_or("point-in-time recovery".to_owned(), |arn| {
                format!("the backup {arn}")
            });
        let billing = if self.restores_as_on_demand() {
            ", on demand, because the provisioned capacity is too small to read it"
        } else {
            ""
        };
        let reference = match &self.compared_with {
            ComparedWith::NewExport(Bucket { name, prefix, .. }) => format!(
                "with an export of the same instant, in s3://{name}/{prefix}{}/",
                self.name()
            ),
            ComparedWith::GivenExport(location) => format!("with the export {location}"),
            ComparedWith::Live(rate) => format!(
                "with the live table, at {rate} read units per second (about {}). Differences are drift; --bucket would judge them",
                crate::report::duration(
                    (bytes / prices::READ_UNIT_BYTES) as f64 / f64::from(rate.get())
                )
            ),
            ComparedWith::Nothing => {
                "with nothing: the table no longer exists. --export names an export to compare with"
                    .to_owned()
            }
        };
        let costs: Vec<String> = cost::line_items(self)
            .iter()
            .map(|(label, amount)| format!("{label} {}", Dollars(*amount)))
            .collect();
        [
            row(
                "table",
                &format!(
                    "{}: {}, {:.3} GB, by statistics that may be six hours old",
                    self.table,
                    counted(items, "item"),
                    prices::gigabytes(bytes)
                ),
            ),
            row(
                "restore",
                &format!("as of {}, from {origin}", ManifestTime(self.instant_us)),
            ),
            row("into", &format!("{}{billing}", self.name())),
            row("compare", &reference),
            row(
                "cost on AWS",
                &format!(
                    "about {} ({}; each rounded up, {})",
                    self.cost(),
                    costs.join(", "),
                    prices::source()
                ),
            ),
        ]
        .concat()
    }

    /// The age of the newest restorable instant, in seconds.
    pub(crate) fn latest_restorable_age_s(&self) -> Option<f64> {
        self.recovery_window
            .map(|window| (self.planned_at_s - seconds(window.latest_us)).max(0.0))
    }
}

/// What a backup recorded of its table, in the shape of a table's description, and the backup's instant.
async fn describe_backup(
    service: &Service,
    arn: &str,
    table: Option<&str>,
) -> Result<(Value, i64), CommandError> {
    let response = service
        .call("DescribeBackup", json!({ "BackupArn": arn }))
        .await;
    let response = response.map_err(|error| {
        CommandError(format!(
            "{error}; give --backup an ARN from `aws dynamodb list-backups`"
        ))
    })?;
    let backup = response.at("/BackupDescription");
    let (source, status) = (
        backup.text("/SourceTableDetails/TableName"),
        backup.text("/BackupDetails/BackupStatus"),
    );
    if table.is_some_and(|table| table.rsplit('/').next() != Some(source)) {
        return Err(CommandError(format!(
            "the backup is of the table {source}; correct --table or leave it out"
        )));
    }
    if status != "AVAILABLE" {
        return Err(CommandError(format!(
            "the backup is {status}; try again when it is AVAILABLE"
        )));
    }
    let instant_us = backup.instant_us("/BackupDetails/BackupCreationDateTime");
    let instant_us = instant_us
        .ok_or_else(|| CommandError("DescribeBackup returns no creation time".to_owned()))?;
    let features = backup
        .at("/SourceTableFeatureDetails")
        .as_object()
        .into_iter()
        .flatten();
    let source_description = features.fold(
        backup.at("/SourceTableDetails").clone(),
        |all, (name, value)| with_member(all, name, value.clone()),
    );
    let bytes = source_description
        .count("/TableSizeBytes")
        .max(backup.count("/BackupDetails/BackupSizeBytes"));
    Ok((
        with_member(source_description, "TableSizeBytes", bytes),
        instant_us,
    ))
}

/// The instant for a point-in-time restore: the requested one if the recovery window contains it, or by default the latest.
fn choose_instant_us(
    table: &str,
    window: Option<RecoveryWindow>,
    origin: &Origin,
) -> Result<i64, CommandError> {
    let RecoveryWindow { earliest_us, latest_us } = window.ok_or_else(|| CommandError(format!(
        "point-in-time recovery is off for {table}; give --backup ARN, or turn it on: aws dynamodb update-continuous-backups \
         --table-name {table} --point-in-time-recovery-specification PointInTimeRecoveryEnabled=true"
    )))?;
    match *origin {
        Origin::At(at_us) if (earliest_us..=latest_us).contains(&at_us) => {
            Ok(at_us - at_us % 1_000)
        }
        Origin::At(_) => Err(CommandError(format!(
            "{table} can be restored from {} to {}; give --at a time between them",
            ManifestTime(earliest_us),
            ManifestTime(latest_us)
        ))),
        // Round down to a whole second, so that the restore and the export use the same instant however they round times.
        _ => Ok((latest_us - latest_us % SECOND_US).max(earliest_us)),
    }
}

/// The default read units per second on the live table: at most a quarter of its capacity.
fn default_read_rate(live: &Value) -> NonZero<u32> {
    let limits = [
        "/ProvisionedThroughput/ReadCapacityUnits",
        "/OnDemandThroughput/MaxReadRequestUnits",
    ]
    .map(|limit| live.count(limit));
    let rate = limits
        .into_iter()
        .filter(|limit| *limit > 0)
        .fold(READ_UNITS_PER_S_DEFAULT, |rate, limit| rate.min(limit / 4));
    NonZero::new(rate as u32).unwrap_or(NonZero::<u32>::MIN)
}
