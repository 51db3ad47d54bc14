//! Plans a restore drill, using read-only calls: what to restore into a temporary table, the *copy*, and what to
//! compare it with. The *source* is the original table, and the *instant* is the point in time that the copy should
//! show. A *given* copy is an existing table (`--copy`, `--restore-job`) that the drill checks instead of restoring
//! one.

pub mod capacity;
mod cost;
pub mod disk;
pub mod export_periods;
mod facts;
mod given;
mod key;
mod point;
mod quotas;
mod record;
mod resume;
mod source;
mod text;

use std::sync::Arc;

use lookback_client::Target;
use lookback_client::prices::Dollars;
use lookback_client::s3::S3Error;
use lookback_command::CommandError;
use lookback_formats::manifest::ManifestTime;
use serde_json::{Value, json};

use crate::checkpoint::{Checkpoint, State, Timing};
use crate::description::FEATURES_UNKNOWN;
use crate::folder::{Folder, s3_error};
use crate::json::JsonPointerExt;
use crate::options::{Bucket, Options, Origin};
use crate::record::Proof;
use crate::service::Service;
use crate::{names, verifier};
pub(crate) use facts::SettingsThen;
use given::Job;
pub(crate) use point::Point;
use quotas::Quotas;
pub(crate) use resume::Ending;
pub(crate) use source::RecoveryWindow;
use source::{Obstacle, choose_instant_us, describe_backup};

/// What the copy is compared with.
pub(crate) enum ComparedWith {
    /// An export of the restored instant, which the drill writes to this bucket.
    NewExport(Bucket),
    /// The existing export at this location.
    GivenExport(String),
    /// The live table, read at this many read units per second.
    Live(f64),
    /// No comparison is possible: the source table is gone and no export was given.
    Nothing,
}

/// What a restore drill will restore and compare. Creating a plan changes nothing on the service.
pub struct Plan {
    pub(crate) service: Service,
    /// Restores and reads the copy, which may be in another region or account.
    pub(crate) copy_service: Service,
    pub(crate) options: Options,
    pub(crate) table: String,
    /// The description of the source table, unless it has been deleted.
    pub(crate) live_description: Option<Value>,
    /// The table description that the copy is restored with: that of the live table, or the one that the backup
    /// recorded.
    pub(crate) source_description: Value,
    /// The recovery point, if the backup is one.
    pub(crate) point: Option<Point>,
    /// Whether the backup is a SYSTEM backup, which DynamoDB made when its table was deleted.
    pub(crate) is_system_backup: bool,
    /// The instant to restore, in microseconds since the Unix epoch.
    pub(crate) instant_us: i64,
    /// The source table's point-in-time recovery window, if recovery is enabled.
    pub(crate) recovery_window: Option<RecoveryWindow>,
    /// Whether the request for `recovery_window` has failed.
    is_window_unknown: bool,
    /// The service's time when the plan was made, in seconds since the Unix epoch.
    pub(crate) planned_at_s: f64,
    pub(crate) compared_with: ComparedWith,
    /// The description of the table that [`Options::copy`] names.
    pub(crate) given_copy: Option<Value>,
    /// The job of [`Options::restore_job`], which has created the given copy.
    pub(crate) job: Option<Job>,
    /// Whether the source table was deleted and the given copy has taken its name, so that only an export is left to
    /// compare with. `live_description` then describes the copy.
    pub(crate) is_copy_successor: bool,
    /// Whether the source table has a resource policy, if that could be read.
    has_resource_policy: Option<bool>,
    pub(crate) quotas: Quotas,
    pub(crate) checkpoint: Checkpoint,
    /// Whether an earlier invocation may have created something, even if this one has to start again.
    pub(crate) has_predecessor: bool,
    /// Set if a resumed drill only cleans up. The source may then not have been read.
    pub(crate) ending: Option<Ending>,
    /// Whether a resumed drill has found neither its source nor its copy.
    pub(crate) may_be_in_wrong_account: bool,
}

impl Plan {
    /// Reads the table or backup, and checks that the drill is possible.
    ///
    /// # Errors
    /// There is nothing to restore, or the bucket or export cannot be used.
    pub async fn new(target: Arc<dyn Target>, options: Options) -> Result<Self, CommandError> {
        Self::across_regions(target.clone(), target, options).await
    }

    /// As [`Self::new`], with the copy on `copy_target`. Unless that is the same `Arc`, it is another region or
    /// account.
    pub async fn across_regions(
        target: Arc<dyn Target>,
        copy_target: Arc<dyn Target>,
        mut options: Options,
    ) -> Result<Self, CommandError> {
        if let Some(folder) = options.temp_dir.as_ref().filter(|it| !it.is_dir()) {
            return Err(CommandError(format!("{} is not a folder; correct --temp-dir", folder.display())));
        }
        let checkpoint = Checkpoint::open(options.resume.as_deref())?;
        let reader = Service::new(copy_target.clone(), "", options.wait_max);
        let job = Job::adopt(&reader, &mut options).await?;
        let starts_job = options.copy.is_none() && options.origin.recovery_point().is_some();
        let name = match checkpoint.is_resumed {
            true => checkpoint.get().name,
            false => names::generate(options.is_kept || options.resume.is_some(), starts_job),
        };
        let service = Service::new(target, &name, options.wait_max);
        let mut plan = Self {
            copy_service: match options.copy {
                Some(_) => reader,
                None if reader.is_beside(&service) => service.clone(),
                None => Service::new(copy_target, &name, options.wait_max),
            },
            service,
            options,
            table: String::new(),
            live_description: None,
            source_description: Value::Null,
            point: None,
            is_system_backup: false,
            instant_us: 0,
            recovery_window: None,
            is_window_unknown: false,
            planned_at_s: 0.0,
            compared_with: ComparedWith::Nothing,
            given_copy: None,
            job,
            is_copy_successor: false,
            has_resource_policy: Some(false),
            quotas: Quotas::default(),
            has_predecessor: checkpoint.is_resumed,
            checkpoint,
            ending: None,
            may_be_in_wrong_account: false,
        };
        match plan.has_predecessor {
            true => plan.resume().await?,
            false => plan.read().await?,
        }
        Ok(plan)
    }

    /// Fills the plan in from what the service says.
    async fn read(&mut self) -> Result<(), Obstacle> {
        let backup_us = self.read_source().await?;
        self.check_subject()?;
        if let Some(point) = self.point.as_ref().filter(|_| self.starts_job()) {
            point.restore_role(&self.options)?;
        }
        self.given_copy = self.describe_given_copy().await?;
        self.is_copy_successor = self.given_copy.iter().any(|it| self.is_live_table(it));
        self.instant_us = match (backup_us, &self.options.origin) {
            _ if self.checkpoint.is_resumed => self.checkpoint.get().instant_us,
            (Some(backup_us), _) => backup_us,
            // A given copy may be of an instant outside the recovery window.
            (None, Origin::At(at_us)) if self.given_copy.is_some() => at_us - at_us % 1_000,
            (None, origin) => choose_instant_us(&self.table, self.recovery_window, origin)?,
        };
        let (options, live) = (&self.options, &self.live_description);
        self.compared_with = match (&options.bucket, &options.export, live) {
            (Some(bucket), ..) => ComparedWith::NewExport(bucket.clone()),
            (None, Some(export), _) => ComparedWith::GivenExport(export.clone()),
            (None, None, Some(live)) => ComparedWith::Live(capacity::live_read_rate(options, live)),
            (None, None, None) => ComparedWith::Nothing,
        };
        if let Some(live) = live.as_ref().filter(|_| self.given_copy.is_none()) {
            let (service, arn) = (self.service.impatient(), live.text("/TableArn"));
            self.has_resource_policy = service.policy(arn).await.ok().map(|it| it.is_some());
        }
        self.planned_at_s = self.service.now().await?;
        self.check_reference().await?;
        if !self.checkpoint.is_resumed {
            let state = State {
                name: self.name().to_owned(),
                subject: self.subject(),
                instant_us: self.instant_us,
                overrides: self.choose_overrides().await,
                timing: Timing::default(),
                round: self.checkpoint.get().round.wrapping_add(1),
                began_s: Some(self.planned_at_s),
                record: None,
                job: None,
                source: None,
                ..self.checkpoint.get()
            };
            self.checkpoint.set(state);
        }
        Ok(())
    }

    /// Reads the table, its recovery window and the backup. Returns the backup's instant.
    async fn read_source(&mut self) -> Result<Option<i64>, Obstacle> {
        let (service, options) = (&self.service, &self.options);
        if let Some(arn) = options.origin.recovery_point() {
            self.point = Some(Point::read([&self.copy_service, service], arn, options).await?);
        }
        let backup = match (&self.point, self.backup_arn()) {
            (Some(point), _) => Some((point.table(), point.instant_us)),
            (None, Some(arn)) => {
                let backup = describe_backup(service, arn, options.table.as_deref()).await?;
                self.is_system_backup = backup.is_system;
                Some((backup.table, backup.instant_us))
            }
            (None, None) => None,
        };
        let recorded = backup.as_ref().map(|it| &it.0);
        let name = recorded.map(|it| it.text("/TableName"));
        let name = name.or(options.table.as_deref());
        let name = name.ok_or(CommandError("give --table NAME or --backup ARN".to_owned()))?;
        // A table that was created again under the same name is not the backup's source.
        let is_source = |live: &Value| {
            let has_other_id =
                |id: &Value| !id.is_null() && !live.at("/TableId").is_null() && id != live.at("/TableId");
            live.text("/TableStatus") != "DELETING"
                && !recorded.is_some_and(|it| has_other_id(it.at("/TableId")))
                && self.point.iter().all(|it| it.is_of(live))
        };
        let live = service.table(name).await?.filter(is_source);
        let Some(source) = recorded.or(live.as_ref()) else {
            let region = service.region();
            return Err(Obstacle::Lasting(format!(
                "there is no table {name} in {region}; check --table, --region and the account (--profile-name or --access-key), or give --backup ARN"
            )));
        };
        self.table = live.as_ref().map_or(name, |it| it.text("/TableName")).to_owned();
        self.source_description = match (&self.point, &live) {
            (Some(_), Some(live)) => live.clone(),
            _ => source.clone(),
        };
        if live.is_some() {
            let is_needed = options.bucket.is_some() || (backup.is_none() && options.copy.is_none());
            self.recovery_window = match RecoveryWindow::of(service, &self.table).await {
                Err(_) if !is_needed => {
                    self.is_window_unknown = true;
                    None
                }
                window => window?,
            };
        }
        self.live_description = live;
        Ok(backup.map(|it| it.1))
    }

    /// Checks the quotas, and returns the members of the restore request that change the copy's capacity.
    async fn choose_overrides(&mut self) -> Value {
        let (source, service) = (&self.source_description, self.service.impatient());
        // A restore job cannot change the capacity.
        let can_choose = self.given_copy.is_none() && self.point.is_none();
        let overrides = match can_choose {
            true => capacity::overrides(source),
            false => json!({}),
        };
        if service.is_aws() {
            if can_choose && overrides.get(capacity::ON_DEMAND).is_none() {
                let copy_service = self.copy_service.impatient();
                let live = self.live_description.as_ref().filter(|_| copy_service.is_beside(&service));
                self.quotas.check_capacity(&copy_service, source, live).await;
            }
            if self.options.bucket.is_some() {
                self.quotas.check_exports(&service).await;
            }
        }
        match self.quotas.lacks_capacity {
            true => capacity::on_demand(),
            false => overrides,
        }
    }

    /// Checks that the bucket or export is usable, before a restore has been paid for.
    async fn check_reference(&self) -> Result<(), Obstacle> {
        let bucket = match &self.compared_with {
            ComparedWith::NewExport(bucket) => bucket,
            ComparedWith::GivenExport(location) => {
                return Ok(verifier::check_location(&self.options, location).await?);
            }
            ComparedWith::Live(_) | ComparedWith::Nothing => return Ok(()),
        };
        let instant = ManifestTime(self.instant_us);
        if self.is_instant_in_the_future() {
            return Err(Obstacle::Lasting(format!(
                "{instant} is in the future; give --at the instant of which the table is a copy"
            )));
        }
        if self.proof() != Proof::NewExport {
            return Err(Obstacle::Lasting(format!(
                "{} cannot be exported as of {instant}, because point-in-time recovery does not reach that instant, or the table is deleted; \
                 instead of --bucket, {}",
                self.table,
                self.proof().advice()
            )));
        }
        let Folder { bucket, prefix } = self.folder(bucket);
        let listed = self.service.s3(|s3| s3.list(&bucket, &prefix)).await;
        listed.map(drop).map_err(|error| {
            let obstacle = match error {
                S3Error::Missing(_) => Obstacle::Lasting,
                _ => Obstacle::Passing,
            };
            obstacle(format!(
                "cannot list the bucket {bucket}: {}; give --bucket an existing bucket in the table's region",
                s3_error(error)
            ))
        })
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

    /// Whether the drill restores its copy by a job of AWS Backup.
    pub(crate) fn starts_job(&self) -> bool {
        names::starts_job(self.name())
    }

    /// The clients whose ledgers (lists of created resources) the clean-up has to go through, the copy's client first.
    pub(crate) fn services(&self) -> impl Iterator<Item = &Service> {
        let has_own_ledger = self.options.copy.is_none() && !self.copy_service.is_beside(&self.service);
        let of_copy = has_own_ledger.then_some(&self.copy_service);
        of_copy.into_iter().chain([&self.service])
    }

    /// The drill's folder in a bucket.
    pub(crate) fn folder(&self, bucket: &Bucket) -> Folder {
        Folder { bucket: bucket.name.clone(), prefix: format!("{}{}/", bucket.prefix, self.name()) }
    }

    /// The name of the copy in requests, or its ARN if it has the source's name in another region or account.
    pub(crate) fn copy_name(&self) -> &str {
        match &self.given_copy {
            Some(copy) if copy.text("/TableName") == self.table && !self.is_copy_successor => copy.text("/TableArn"),
            _ => self.options.copy.as_deref().unwrap_or(self.name()),
        }
    }

    /// Whether the restore request has this member, which changes the copy's capacity.
    pub(crate) fn overrides(&self, member: &str) -> bool {
        self.checkpoint.get().overrides.get(member).is_some()
    }

    /// Whether the source's description says which indexes, stream, time to live and encryption it had.
    pub(crate) fn knows_features(&self) -> bool {
        self.source_description.get(FEATURES_UNKNOWN).is_none()
    }

    /// The description of the live table, or else the one that the backup records.
    pub(crate) fn newest_description(&self) -> &Value {
        let live = self.live_description.as_ref();
        live.unwrap_or(&self.source_description)
    }

    /// Why the capacity of a recovery point could not be read, if so. The cost estimate may then be far too low.
    pub fn doubt_about_cost(&self) -> Option<&str> {
        let point = self.point.as_ref()?;
        point.metadata_error().filter(|_| self.starts_job() && self.ending.is_none())
    }

    /// The estimated cost on AWS.
    pub fn cost(&self) -> Dollars {
        Dollars(cost::line_items(self).iter().map(|(_, amount)| amount).sum())
    }
}
