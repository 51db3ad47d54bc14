//! Identifies a *given copy*: an existing restored table that the drill checks (`--copy`, `--restore-job`) instead of
//! restoring one. Its name is not enough, because the table can be deleted and another created under the same name.

use lookback_command::CommandError;
use lookback_formats::manifest::ManifestTime;
use lookback_protocol::time::MINUTE_US;
use serde_json::Value;

use super::{Obstacle, Plan};
use crate::description::identity;
use crate::jobs;
use crate::json::JsonPointerExt;
use crate::options::{Options, Origin};
use crate::service::Service;

/// A completed restore job.
#[derive(Clone, Copy)]
pub(crate) struct Job {
    pub created_us: i64,
    pub completed_us: i64,
}

impl Job {
    /// Takes the backup and the copy from the job of [`Options::restore_job`], if there is one.
    pub(super) async fn adopt(service: &Service, options: &mut Options) -> Result<Option<Self>, CommandError> {
        let Some(id) = &options.restore_job else {
            return Ok(None);
        };
        let unusable = |why: &str| CommandError(format!("the restore job {id} {why}"));
        let job = jobs::describe(service, id).await?.ok_or_else(|| {
            CommandError(format!(
                "there is no restore job {id} in {}; check the region and the account. Those of the copy are --copy-region, \
                 and --copy-profile or --copy-access-key",
                service.region()
            ))
        })?;
        if !jobs::has_completed(&job)? {
            return Err(unusable("has not ended; try again when it is COMPLETED"));
        }
        let (_, table) = job
            .text("/CreatedResourceArn")
            .split_once(":table/")
            .ok_or_else(|| unusable("has not created a DynamoDB table"))?;
        let (created_us, completed_us) = job
            .instant_us("/CreationDate")
            .zip(job.instant_us("/CompletionDate"))
            .ok_or_else(|| unusable("lacks the dates that identify its table; give --backup and --copy instead"))?;
        options.origin = Origin::Backup(job.text("/RecoveryPointArn").to_owned());
        options.copy = Some(table.to_owned());
        Ok(Some(Self { created_us, completed_us }))
    }

    /// Whether the table was created while the job ran. The minute allows for the clocks of two services.
    fn has_created(self, table: &Value) -> bool {
        let created_us = table.instant_us("/CreationDateTime");
        created_us.is_some_and(|it| (self.created_us - MINUTE_US..=self.completed_us).contains(&it))
    }
}

impl Plan {
    /// Whether a description is of the table that has the source's name today.
    pub(super) fn is_live_table(&self, table: &Value) -> bool {
        let members = ["/TableName", "/TableId", "/CreationDateTime"];
        let mut live = self.live_description.iter();
        live.any(|live| members.iter().all(|it| live.at(it) == table.at(it)))
    }

    /// The description of the table that [`Options::copy`] names, if it names one.
    pub(super) async fn describe_given_copy(&self) -> Result<Option<Value>, Obstacle> {
        let Some(name) = &self.options.copy else {
            return Ok(None);
        };
        let is_younger = |copy: &Value| matches!(self.options.origin, Origin::At(at_us) if copy.instant_us("/CreationDateTime") > Some(at_us));
        let has_only_export = self.options.export.is_some() && self.options.bucket.is_none();
        let region = self.copy_service.region();
        let problem = match self.copy_service.table_or_soon(name).await? {
            None if self.job.is_some() => {
                format!("the table {name} of the restore job has been deleted; give a later job")
            }
            None => format!("there is no table {name} in {region}; check --copy, --region and the account"),
            Some(copy) if let Some(job) = self.job.filter(|it| !it.has_created(&copy)) => format!(
                "the table {name} is not the one that the restore job has created between {} and {}; give the job that has restored it last",
                ManifestTime(job.created_us),
                ManifestTime(job.completed_us)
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
                format!("give the instant of which {name} is a copy by --at TIME, or its backup by --backup ARN")
            }
            copy => return Ok(copy),
        };
        Err(Obstacle::Lasting(problem))
    }

    /// Whether the service confirms that the given copy was restored from the drill's backup or, without a backup, from
    /// its source table.
    pub(crate) fn is_origin_observed(&self) -> bool {
        let (member, arn) = match self.backup_arn() {
            Some(arn) => ("/RestoreSummary/SourceBackupArn", arn),
            None => ("/RestoreSummary/SourceTableArn", self.source_description.text("/TableArn")),
        };
        self.job.is_some() || self.given_copy.iter().any(|it| it.at(member) == arn)
    }

    /// Fails if the name of the given copy no longer leads to the table that the plan has identified.
    pub(crate) async fn confirm_given_copy(&self) -> Result<(), CommandError> {
        let (Some(planned), name) = (&self.given_copy, self.copy_name()) else {
            return Ok(());
        };
        let fate = match self.copy_service.table_or_soon(name).await? {
            Some(copy) if identity(&copy) == identity(planned) => return Ok(()),
            Some(_) => "replaced by another of the same name",
            None => "deleted",
        };
        Err(CommandError(format!("the table {name} has been {fate}")))
    }
}
