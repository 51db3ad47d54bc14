//! Plans a restore drill, using read-only calls: what to restore into a temporary table, the *copy*, and what to compare it
//! with.

pub mod capacity;
mod cost;
pub mod disk;
pub mod export_periods;
mod quotas;
mod resume;
mod source;
mod text;

use std::num::NonZero;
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
use crate::json::{JsonPointerExt, seconds};
use crate::options::{Bucket, Options, Origin};
use crate::record::{Authority, Band, Report, Times};
use crate::service::Service;
use crate::{names, verifier};
use quotas::Quotas;
pub(crate) use resume::Ending;
pub(crate) use source::RecoveryWindow;
use source::{Obstacle, choose_instant_us, describe_backup};

const READ_UNITS_PER_S_DEFAULT: u64 = 500;
/// How far the service's clock may be ahead of this machine's, or of the latest restorable time.
const FUTURE_S_MAX: f64 = 600.0;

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
    /// Reads the copy, which may be in another region.
    pub(crate) copy_service: Service,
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
    /// Whether that table has taken the name of its source, of which only an export is left. The descriptions of the source
    /// are then those of the copy.
    pub(crate) is_copy_successor: bool,
    /// Whether the source table has a resource policy, if that could be read.
    has_resource_policy: Option<bool>,
    pub(crate) quotas: Quotas,
    pub(crate) checkpoint: Checkpoint,
    /// Whether an earlier invocation may have created something, even if this one has to start again.
    pub(crate) has_predecessor: bool,
    /// Set if a resumed drill only cleans up. The source may then not have been read.
    pub(crate) ending: Option<Ending>,
}

impl Plan {
    /// Reads the table or backup, and checks that the drill is possible.
    ///
    /// # Errors
    /// There is nothing to restore, or the bucket or export cannot be used.
    pub async fn new(target: Arc<dyn Target>, options: Options) -> Result<Self, CommandError> {
        Self::across_regions(target.clone(), target, options).await
    }

    /// As [`Self::new`], with the table of [`Options::copy`] on `copy_target`.
    #[doc(hidden)]
    pub async fn across_regions(
        target: Arc<dyn Target>,
        copy_target: Arc<dyn Target>,
        options: Options,
    ) -> Result<Self, CommandError> {
        if let Some(folder) = options.temp_dir.as_ref().filter(|it| !it.is_dir()) {
            return Err(CommandError(format!(
                "{} is not a folder; correct --temp-dir",
                folder.display()
            )));
        }
        let checkpoint = Checkpoint::open(options.resume.as_deref())?;
        let name = match checkpoint.is_resumed {
            true => checkpoint.get().name,
            false => names::generate(options.is_kept || options.resume.is_some()),
        };
        let service = Service::new(target, &name, options.wait_max);
        let mut plan = Self {
            copy_service: match options.copy {
                Some(_) => Service::new(copy_target, "", options.wait_max),
                None => service.clone(),
            },
            service,
            options,
            table: String::new(),
            live_description: None,
            source_description: Value::Null,
            instant_us: 0,
            recovery_window: None,
            planned_at_s: 0.0,
            compared_with: ComparedWith::Nothing,
            given_copy: None,
            is_copy_successor: false,
            has_resource_policy: Some(false),
            quotas: Quotas::default(),
            has_predecessor: checkpoint.is_resumed,
            checkpoint,
            ending: None,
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
        self.given_copy = self.describe_given_copy().await?;
        self.is_copy_successor = self.given_copy.iter().any(|it| self.is_live_table(it));
        self.instant_us = match (backup_us, &self.options.origin) {
            _ if self.checkpoint.is_resumed => self.checkpoint.get().instant_us,
            (Some(backup_us), _) => backup_us,
            // An existing copy may be of an instant that recovery does not reach.
            (None, Origin::At(at_us)) if self.given_copy.is_some() => at_us - at_us % 1_000,
            (None, origin) => choose_instant_us(&self.table, self.recovery_window, origin)?,
        };
        let (options, live) = (&self.options, &self.live_description);
        self.compared_with = match (&options.bucket, &options.export, live) {
            (Some(bucket), ..) => ComparedWith::NewExport(bucket.clone()),
            (None, Some(export), _) => ComparedWith::GivenExport(export.clone()),
            (None, None, Some(live)) => {
                ComparedWith::Live(options.read_units_per_s.unwrap_or(default_read_rate(live)))
            }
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
                ..self.checkpoint.get()
            };
            self.checkpoint.set(state);
        }
        Ok(())
    }

    /// Reads the table, its recovery window and the backup. Returns the backup's instant.
    async fn read_source(&mut self) -> Result<Option<i64>, Obstacle> {
        let (service, options) = (&self.service, &self.options);
        let backup = match self.backup_arn() {
            Some(arn) => Some(describe_backup(service, arn, options.table.as_deref()).await?),
            None => None,
        };
        let recorded = backup.as_ref().map(|it| &it.0);
        let name = recorded.map(|it| it.text("/TableName"));
        let name = name.or(options.table.as_deref());
        let name = name.ok_or(CommandError("give --table NAME or --backup ARN".to_owned()))?;
        // A table that was created again under the same name is not the backup's source.
        let is_source = |live: &Value| {
            let has_other_id = |id: &Value| {
                !id.is_null() && !live.at("/TableId").is_null() && id != live.at("/TableId")
            };
            live.text("/TableStatus") != "DELETING"
                && !recorded.is_some_and(|it| has_other_id(it.at("/TableId")))
        };
        let live = service.table(name).await?.filter(is_source);
        let Some(source) = recorded.or(live.as_ref()) else {
            let region = &service.target.describe().identities.region;
            return Err(Obstacle::Lasting(format!(
                "there is no table {name} in {region}; check --table, --region and the account (--profile-name or --access-key), or give --backup ARN"
            )));
        };
        self.table = live
            .as_ref()
            .map_or(name, |it| it.text("/TableName"))
            .to_owned();
        self.source_description = source.clone();
        if live.is_some() {
            let is_needed =
                options.bucket.is_some() || (backup.is_none() && options.copy.is_none());
            self.recovery_window = match RecoveryWindow::of(service, &self.table).await {
                Err(_) if !is_needed => None,
                window => window?,
            };
        }
        self.live_description = live;
        Ok(backup.map(|it| it.1))
    }

    /// Whether a description is of the table that has the source's name today.
    fn is_live_table(&self, table: &Value) -> bool {
        let members = ["/TableName", "/TableId", "/CreationDateTime"];
        let mut live = self.live_description.iter();
        live.any(|live| members.iter().all(|it| live.at(it) == table.at(it)))
    }

    /// The description of the table that [`Options::copy`] names, if it names one.
    async fn describe_given_copy(&self) -> Result<Option<Value>, Obstacle> {
        let Some(name) = &self.options.copy else {
            return Ok(None);
        };
        let is_younger = |copy: &Value| matches!(self.options.origin, Origin::At(at_us) if copy.instant_us("/CreationDateTime") > Some(at_us));
        let has_only_export = self.options.export.is_some() && self.options.bucket.is_none();
        let region = &self.copy_service.target.describe().identities.region;
        let problem = match self.copy_service.table(name).await? {
            None => format!(
                "there is no table {name} in {region}; check --copy, --region and the account"
            ),
            Some(copy) if self.is_live_table(&copy) && !is_younger(&copy) => {
                format!(
                    "{name} is the source table; give --copy the table that was restored from it. If that has taken its name, \
                     give --at an instant of the earlier table, and --export an export of that instant"
                )
            }
            Some(copy) if self.is_live_table(&copy) && !has_only_export => {
                format!(
                    "{name} was created after that instant; give --export an export of the earlier table, as of that instant"
                )
            }
            Some(_) if self.options.origin == Origin::Latest => {
                format!(
                    "give the instant of which {name} is a copy by --at TIME, or its backup by --backup ARN"
                )
            }
            copy => return Ok(copy),
        };
        Err(Obstacle::Lasting(problem))
    }

    /// Checks the quotas, and returns the members of the restore request that change the copy's capacity.
    async fn choose_overrides(&mut self) -> Value {
        let (source, service) = (&self.source_description, self.service.impatient());
        let overrides = match self.given_copy {
            Some(_) => json!({}),
            None => capacity::overrides(source),
        };
        if service.is_aws() {
            if self.given_copy.is_none() && overrides.get(capacity::ON_DEMAND).is_none() {
                let live = self.live_description.as_ref();
                self.quotas.check_capacity(&service, source, live).await;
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
        let (instant, window) = (ManifestTime(self.instant_us), self.recovery_window);
        let Some(window) = window.filter(|it| it.earliest_us <= self.instant_us) else {
            return Err(Obstacle::Lasting(format!(
                "{} cannot be exported as of {instant}, because point-in-time recovery does not reach that instant; leave out \
                 --bucket, or give an existing export by --export",
                self.table
            )));
        };
        if seconds(self.instant_us)
            > self.planned_at_s.max(seconds(window.latest_us)) + FUTURE_S_MAX
        {
            return Err(Obstacle::Lasting(format!(
                "{instant} is in the future; give --at the instant of which the table is a copy"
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

    /// The record with which this invocation begins.
    pub(crate) fn record(&self) -> Report {
        let (state, target) = (self.checkpoint.get(), self.service.target.describe());
        let resumed_after_s = self.resumed_after_s();
        if let Some(mut saved) = state.record.filter(|_| self.ending.is_some()) {
            saved.times.resumed_after_s = resumed_after_s;
            return saved;
        }
        let unchecked_resources = "Anything about auto scaling, alarms, IAM policies, stream consumers and AWS Backup plans. They are kept outside \
                       the table, and a restore does not bring them back.";
        let (arn, window) = (state.subject.text("/table"), self.recovery_window);
        let age_s = |instant_us| (self.planned_at_s - seconds(instant_us)).max(0.0);
        let identity = |copy: &Value| match copy.text("/TableId") {
            "" => format!(
                "{} of {}",
                copy.text("/TableArn"),
                copy.at("/CreationDateTime")
            ),
            id => id.to_owned(),
        };
        Report {
            table: self.table.clone(),
            region: target.identities.region.clone(),
            account: arn.split(':').nth(4).map(str::to_owned),
            endpoint: target.url.clone(),
            backup: self.backup_arn().map(str::to_owned),
            instant: ManifestTime(state.instant_us),
            is_instant_requested: matches!(self.options.origin, Origin::At(_)),
            band: Some(self.band()),
            copy: self
                .options
                .copy
                .as_deref()
                .unwrap_or(self.name())
                .to_owned(),
            copy_id: self.given_copy.as_ref().map(identity),
            is_copy_given: self.options.copy.is_some(),
            shard: (self.options.shard != Default::default())
                .then(|| self.options.shard.to_string()),
            checks: Vec::new(),
            times: Times {
                latest_restorable_age_s: window.map(|it| age_s(it.latest_us)),
                restored_age_s: age_s(state.instant_us),
                resumed_after_s,
                ..Times::default()
            },
            data: None,
            settings: Vec::new(),
            not_proved: vec![unchecked_resources.to_owned()],
            left: Vec::new(),
            is_complete: false,
            joined: None,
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

    /// The name or ARN of the table that is judged. A namesake of the source in another region goes by its ARN.
    pub(crate) fn copy_name(&self) -> &str {
        match &self.given_copy {
            Some(copy) if copy.text("/TableName") == self.table && !self.is_copy_successor => {
                copy.text("/TableArn")
            }
            _ => self.options.copy.as_deref().unwrap_or(self.name()),
        }
    }

    /// Whether the restore request has this member, which changes the copy's capacity.
    pub(crate) fn overrides(&self, member: &str) -> bool {
        self.checkpoint.get().overrides.get(member).is_some()
    }

    /// How accurate the copy has to be.
    pub(crate) fn band(&self) -> Band {
        let options = &self.options;
        let has_summary = |member: &str| {
            let mut copy = self.given_copy.iter();
            copy.any(|it| !it.at("/RestoreSummary").at(member).is_null())
        };
        match (&options.copy, self.backup_arn()) {
            (None, Some(_)) => Band::Backup(Authority::Drill),
            (None, None) => Band::PointInTime(Authority::Drill),
            (_, Some(_)) => Band::Backup(Authority::User),
            _ if options.is_copy_of_instant => Band::PointInTime(Authority::User),
            _ if options.is_copy_of_backup => Band::Backup(Authority::User),
            _ if has_summary("/SourceBackupArn") => Band::Backup(Authority::Service),
            _ if has_summary("/SourceTableArn") => Band::PointInTime(Authority::Service),
            _ => Band::Unknown,
        }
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
