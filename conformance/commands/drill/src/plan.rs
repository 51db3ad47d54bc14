//! Plans a restore drill, using read-only calls: what to restore into a temporary table, the *copy*, and what to compare it
//! with.

mod text;

use std::num::NonZero;
use std::sync::Arc;

use lookback_client::Target;
use lookback_client::prices::Dollars;
use lookback_command::CommandError;
use lookback_formats::manifest::ManifestTime;
use lookback_protocol::time::SECOND_US;
use serde_json::{Value, json};

use crate::checkpoint::{Checkpoint, State};
use crate::cleanup::{Folder, s3_error};
use crate::json::{JsonPointerExt, seconds, with_member};
use crate::options::{Bucket, Options, Origin};
use crate::quotas::Quotas;
use crate::service::Service;
use crate::{capacity, cost, data, names, settings};

const READ_UNITS_PER_S_DEFAULT: u64 = 500;
/// How far the service's clock may be ahead of this machine's, or of the latest restorable time.
const FUTURE_S_MAX: f64 = 600.0;
/// Marks the description of a backup that does not record its table's features, as a SYSTEM backup (SYSTEM-BACKUP-011).
pub(crate) const FEATURES_UNKNOWN: &str = "lookback:features-unknown";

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
    /// The description of the table that [`Options::copy`] names.
    given_copy: Option<Value>,
    /// Whether the source table has a resource policy, if that could be read.
    has_resource_policy: Option<bool>,
    pub(crate) quotas: Quotas,
    pub(crate) checkpoint: Checkpoint,
}

impl Plan {
    /// Reads the table or backup, and checks that the drill is possible.
    ///
    /// # Errors
    /// There is nothing to restore, or the bucket or export cannot be used.
    pub async fn new(target: Arc<dyn Target>, options: Options) -> Result<Self, CommandError> {
        let mut checkpoint = Checkpoint::open(options.resume.as_deref())?;
        let mut state = checkpoint.get();
        if !checkpoint.is_resumed {
            state.name = names::generate(options.is_kept || options.resume.is_some());
        }
        let service = Service::new(target, &state.name, options.wait_max);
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
            Some(_) if (backup.is_some() || options.copy.is_some()) && options.bucket.is_none() => {
                RecoveryWindow::of(&service, &table).await.unwrap_or(None)
            }
            Some(_) => RecoveryWindow::of(&service, &table).await?,
            None => None,
        };
        let given_copy = describe_given_copy(&service, &options, live.as_ref()).await?;
        let (source_description, instant_us) = match (backup, &live) {
            (Some(backup), _) => backup,
            // An existing copy may be of an instant that recovery does not reach.
            (None, Some(live))
                if let (Some(_), Origin::At(at_us)) = (&given_copy, &options.origin) =>
            {
                (live.clone(), at_us - at_us % 1_000)
            }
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
        let mut fresh = State {
            subject: json!({
                "table": source_description.at("/TableArn"),
                "origin": match &options.origin {
                    Origin::Latest => Value::Null,
                    Origin::At(at_us) => json!(at_us),
                    Origin::Backup(arn) => json!(arn),
                },
                "copy": options.copy,
                "point_in_time": options.is_copy_of_instant.then_some(true),
                "bucket": options.bucket.as_ref().map(|it| format!("{}/{}", it.name, it.prefix)),
                "export_kms_key": options.export_kms_key,
            }),
            instant_us,
            overrides: match given_copy {
                Some(_) => json!({}),
                None => capacity::overrides(&source_description),
            },
            round: state.round.wrapping_add(1),
            ..state.clone()
        };
        let earlier = |name: &str| state.subject.at(&format!("/{name}"));
        let mut members = fresh.subject.as_object().into_iter().flatten();
        if checkpoint.is_resumed
            && let Some((name, value)) = members.find(|(name, value)| earlier(name) != *value)
        {
            return Err(CommandError(format!(
                "the file of --resume is of another drill: its {name} is {} instead of {value}; run that one to its end, or \
                 delete the file and sweep with --prefix {}",
                earlier(name),
                state.name
            )));
        }
        if checkpoint.is_resumed && given_copy.is_none() {
            // If the copy is gone, the drill starts again under its name, so that its clean-up covers the earlier files.
            let copy = service.table_or_soon(&state.name).await?;
            checkpoint.is_resumed = copy.is_some_and(|it| it.text("/TableStatus") != "DELETING");
        }
        let mut quotas = Quotas::default();
        if service.is_aws() && !checkpoint.is_resumed {
            let service = service.impatient();
            if given_copy.is_none() && fresh.overrides.get(capacity::ON_DEMAND).is_none() {
                quotas
                    .check_capacity(&service, &source_description, live.as_ref())
                    .await;
            }
            if quotas.lacks_capacity {
                fresh.overrides = capacity::on_demand();
            }
            if options.bucket.is_some() {
                quotas.check_exports(&service).await;
            }
        }
        checkpoint.set(if checkpoint.is_resumed { state } else { fresh });
        let has_resource_policy = match &live {
            Some(live) if given_copy.is_none() => {
                settings::has_policy(&service.impatient(), live).await
            }
            _ => Some(false),
        };
        let plan = Self {
            planned_at_s: service.now().await?,
            service,
            options,
            table,
            live_description: live,
            source_description,
            instant_us: checkpoint.get().instant_us,
            recovery_window: window,
            compared_with,
            given_copy,
            has_resource_policy,
            quotas,
            checkpoint,
        };
        let latest_s = window.map_or(0.0, |it| seconds(it.latest_us));
        if seconds(plan.instant_us) > plan.planned_at_s.max(latest_s) + FUTURE_S_MAX
            && plan.options.bucket.is_some()
            && window.is_some()
        {
            return Err(CommandError(format!(
                "{} is in the future; give --at the instant of which the table is a copy",
                ManifestTime(plan.instant_us)
            )));
        }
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
            ComparedWith::NewExport(bucket) => {
                let Folder { bucket, prefix } = self.folder(bucket);
                let listed = self.service.s3(|s3| s3.list(&bucket, &prefix)).await;
                listed.map(drop).map_err(|error| CommandError(format!(
                    "cannot list the bucket {bucket}: {}; give --bucket an existing bucket in the table's region",
                    s3_error(error)
                )))
            }
            ComparedWith::GivenExport(location) => {
                data::check_location(&self.options, location).await
            }
            ComparedWith::Live(_) | ComparedWith::Nothing => Ok(()),
        }
    }

    /// The name of the drill, of the copy that it restores, and of the drill's folder in the bucket.
    pub fn name(&self) -> &str {
        &self.service.copy_name
    }

    pub(crate) fn backup_arn(&self) -> Option<&str> {
        match &self.options.origin {
            Origin::Backup(arn) => Some(arn),
            _ => None,
        }
    }

    /// The drill's folder in a bucket.
    pub(crate) fn folder(&self, bucket: &Bucket) -> Folder {
        Folder {
            bucket: bucket.name.clone(),
            prefix: format!("{}{}/", bucket.prefix, self.name()),
        }
    }

    /// The name of the table that is judged.
    pub(crate) fn copy_name(&self) -> &str {
        self.options.copy.as_deref().unwrap_or(self.name())
    }

    /// Whether the restore request has this member, which changes the copy's capacity.
    pub(crate) fn overrides(&self, member: &str) -> bool {
        self.checkpoint.get().overrides.get(member).is_some()
    }

    /// Whether the copy is as accurate as a backup, rather than as a point in time. A given copy is, unless it or the user says otherwise.
    pub(crate) fn has_band_of_backup(&self) -> bool {
        let may_be_of_backup = |copy: &Value| {
            copy.at("/RestoreSummary/SourceTableArn").is_null()
                || !copy.at("/RestoreSummary/SourceBackupArn").is_null()
        };
        let given_copy = self
            .given_copy
            .as_ref()
            .filter(|_| !self.options.is_copy_of_instant);
        self.backup_arn().is_some() || given_copy.is_some_and(may_be_of_backup)
    }

    /// Whether the source's description says which indexes, stream, time to live and encryption it had.
    pub(crate) fn knows_features(&self) -> bool {
        self.source_description.get(FEATURES_UNKNOWN).is_none()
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

    /// The age of the newest restorable instant, in seconds.
    pub(crate) fn latest_restorable_age_s(&self) -> Option<f64> {
        self.recovery_window
            .map(|window| (self.planned_at_s - seconds(window.latest_us)).max(0.0))
    }
}

/// The description of the table that [`Options::copy`] names, if it names one. `live` describes the source table.
async fn describe_given_copy(
    service: &Service,
    options: &Options,
    live: Option<&Value>,
) -> Result<Option<Value>, CommandError> {
    let Some(name) = &options.copy else {
        return Ok(None);
    };
    let problem = match service.table(name).await? {
        None => format!("there is no table {name}; check --copy, --region and the account"),
        Some(copy) if live.is_some_and(|it| it.at("/TableName") == copy.at("/TableName")) => {
            format!("{name} is the source table; give --copy the table that was restored from it")
        }
        Some(_) if options.origin == Origin::Latest => {
            format!(
                "give the instant of which {name} is a copy by --at TIME, or its backup by --backup ARN"
            )
        }
        copy => return Ok(copy),
    };
    Err(CommandError(problem))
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
    let details = backup.at("/SourceTableDetails").clone();
    let is_system = backup.text("/BackupDetails/BackupType") == "SYSTEM";
    let source_description = match backup.at("/SourceTableFeatureDetails").as_object() {
        Some(features) if !(is_system && features.is_empty()) => {
            features.iter().fold(details, |all, (name, value)| {
                with_member(all, name, value.clone())
            })
        }
        _ => with_member(details, FEATURES_UNKNOWN, true),
    };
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
    let limits = [capacity::READ_UNITS, capacity::READ_UNITS_MAX].map(|limit| live.count(limit));
    let rate = limits
        .into_iter()
        .filter(|limit| *limit > 0)
        .fold(READ_UNITS_PER_S_DEFAULT, |rate, limit| rate.min(limit / 4));
    NonZero::new(rate as u32).unwrap_or(NonZero::<u32>::MIN)
}
