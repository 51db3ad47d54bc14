//! Reads a recovery point of AWS Backup, or the restore job that has restored one. "Rule N" cites `corpus/aws-backup.md`.

use lookback_client::listing::Listing;
use lookback_command::CommandError;
use lookback_formats::manifest::ManifestTime;
use lookback_protocol::time::MINUTE_US;
use serde_json::{Value, json};

use super::Obstacle;
use crate::description::FEATURES_UNKNOWN;
use crate::jobs;
use crate::json::{JsonPointerExt, with_member};
use crate::options::{Options, Origin};
use crate::service::Service;

/// A recovery point of a table.
pub(crate) struct Point {
    description: Value,
    /// When its job began to run. That is when it most likely read the table.
    pub instant_us: i64,
    /// When it may have read an item: from a minute before its creation to its completion (rule 18).
    pub band: [ManifestTime; 2],
    /// Whether it is a copy of a point that cannot be found. No record shows that a copy keeps the original's dates.
    pub is_band_uncertain: bool,
}

/// The region and the account in an ARN.
fn place(arn: &str) -> (&str, &str) {
    let mut fields = arn.split(':').skip(3);
    (
        fields.next().unwrap_or_default(),
        fields.next().unwrap_or_default(),
    )
}

fn is_copy(point: &Value) -> bool {
    let source_vault = point.text("/SourceBackupVaultArn");
    place(point.text("/RecoveryPointArn")) != place(point.text("/ResourceArn"))
        || !(source_vault.is_empty() || source_vault == point.text("/BackupVaultArn"))
}

async fn describe(
    service: &Service,
    vault: &Value,
    arn: &str,
) -> Result<Option<Value>, CommandError> {
    let request =
        json!({ "BackupVaultName": vault.at("/BackupVaultName"), "RecoveryPointArn": arn });
    service
        .find(
            "DescribeRecoveryPoint",
            request,
            "ResourceNotFoundException",
        )
        .await
}

/// A point's ARN does not name its vault, so each vault is asked. A policy may keep the drill out of some.
async fn search(service: &Service, arn: &str) -> Result<Option<Value>, CommandError> {
    let listing = Listing::of_aws_backup("ListBackupVaults", "BackupVaultList");
    let mut failure = None;
    for vault in service.list(listing, json!({})).await?.unwrap_or_default() {
        match describe(service, &vault, arn).await {
            Ok(None) => {}
            Ok(found) => return Ok(found),
            Err(error) => failure = Some(error),
        }
    }
    failure.map_or(Ok(None), Err)
}

/// The point that `copy` was made from, as far as the table's account shows it. One run of a plan may have made several
/// (rule 19), of which the last to complete counts.
async fn find_original(service: &Service, copy: &Value) -> Result<Option<Value>, CommandError> {
    let listing = Listing::of_aws_backup("ListRecoveryPointsByResource", "RecoveryPoints");
    let request = json!({ "ResourceArn": copy.at("/ResourceArn") });
    let mut originals = Vec::new();
    for entry in service.list(listing, request).await?.unwrap_or_default() {
        if entry.instant_us("/CreationDate") == copy.instant_us("/CreationDate") {
            let point = describe(service, &entry, entry.text("/RecoveryPointArn")).await?;
            originals.extend(point.filter(|it| !is_copy(it)));
        }
    }
    Ok(originals
        .into_iter()
        .max_by_key(|it| it.instant_us("/CompletionDate")))
}

impl Point {
    /// Finds the point beside the copy or else beside the `source` table, and checks that it is of that table.
    pub async fn read(
        [copy, source]: [&Service; 2],
        arn: &str,
        options: &Options,
    ) -> Result<Self, Obstacle> {
        let mut found = search(copy, arn).await?;
        // A job restores only in the point's own account and region (rule 45).
        if found.is_none() && options.copy.is_some() && !copy.is_beside(source) {
            found = search(source, arn).await?;
        }
        let description = found.ok_or_else(|| {
            let advice = match options.restore_job {
                Some(_) => "it has been deleted since its restore job; give a later job",
                None => {
                    "its backup job has to be COMPLETED. Otherwise check --backup and the account (--copy-profile or \
                     --copy-access-key). To restore a point elsewhere, copy it there with AWS Backup first"
                }
            };
            let region = copy.region();
            Obstacle::Lasting(format!("there is no recovery point {arn} in {region}; {advice}"))
        })?;
        check(&description, source.region(), options).map_err(Obstacle::Lasting)?;
        let original = match is_copy(&description) {
            true if place(description.text("/ResourceArn")).0 != source.region() => None,
            true => find_original(source, &description).await?,
            false => Some(description.clone()),
        };
        let dated = original.as_ref().unwrap_or(&description);
        let dates = dated
            .instant_us("/CreationDate")
            .zip(dated.instant_us("/CompletionDate"));
        let (created_us, completed_us) = dates
            .filter(|(created_us, completed_us)| created_us <= completed_us)
            .ok_or_else(|| {
                CommandError(
                    "DescribeRecoveryPoint returns no time from creation to completion".to_owned(),
                )
            })?;
        let initiated_us = dated.instant_us("/InitiationDate");
        Ok(Self {
            instant_us: initiated_us
                .unwrap_or(created_us)
                .clamp(created_us, completed_us),
            band: [created_us - MINUTE_US, completed_us].map(ManifestTime),
            is_band_uncertain: original.is_none(),
            description,
        })
    }

    /// What the point records of its table, in the shape of a table's description. The formats in which AWS Backup gives
    /// the keys and the indexes are not known (rule 32).
    pub fn table(&self) -> Value {
        let arn = self.description.text("/ResourceArn");
        let table =
            json!({ "TableName": arn.rsplit('/').next(), "TableArn": arn, FEATURES_UNKNOWN: true });
        self.with_size(table)
    }

    /// The description of a table, with at least the size of the point.
    pub fn with_size(&self, table: Value) -> Value {
        let bytes = self
            .description
            .count("/BackupSizeInBytes")
            .max(table.count("/TableSizeBytes"));
        with_member(table, "TableSizeBytes", bytes)
    }

    /// Whether this table is the point's source, and not a namesake in another account or of a later time.
    pub fn is_of(&self, table: &Value) -> bool {
        let [_, ManifestTime(completed_us)] = self.band;
        table.at("/TableArn") == self.description.at("/ResourceArn")
            && table.instant_us("/CreationDateTime") <= Some(completed_us)
    }

    pub fn is_cold(&self) -> bool {
        self.description.text("/StorageClass") == "COLD"
    }

    /// The role for the restore job: that of the options, or else the one that made the point, if it is of the same account.
    pub fn restore_role<'a>(&'a self, options: &'a Options) -> Result<&'a str, CommandError> {
        let (role, arn) = (
            self.description.text("/IamRoleArn"),
            self.description.text("/RecoveryPointArn"),
        );
        let (_, account) = place(arn);
        let own_role = Some(role).filter(|it| place(it).1 == account);
        options.restore_role.as_deref().or(own_role).ok_or_else(|| {
            CommandError(format!(
                "the recovery point was not made by a role of its account {account}; give --restore-role one that AWS Backup may restore with"
            ))
        })
    }
}

/// Checks that a point can be restored, and that it is of the table that the options name.
fn check(point: &Value, source_region: &str, options: &Options) -> Result<(), String> {
    let (kind, status, arn) = (
        point.text("/ResourceType"),
        point.text("/Status"),
        point.text("/ResourceArn"),
    );
    let (name, (region, _)) = (arn.rsplit('/').next().unwrap_or_default(), place(arn));
    if kind != "DynamoDB" {
        Err(format!(
            "the recovery point is of {kind}; give --backup one of a DynamoDB table"
        ))
    } else if options
        .table
        .as_ref()
        .is_some_and(|it| it.rsplit('/').next() != Some(name))
    {
        Err(format!(
            "the recovery point is of the table {name}; correct --table or leave it out"
        ))
    } else if status != "COMPLETED" {
        Err(format!(
            "the recovery point is {status}; give --backup one that is COMPLETED"
        ))
    } else if region != source_region && options.export.is_none() {
        Err(format!(
            "the recovery point is of a table in {region}; give --region {region}, or --export an export to compare with"
        ))
    } else {
        Ok(())
    }
}

/// Takes the backup and the copy from the job of [`Options::restore_job`], if there is one.
pub(super) async fn adopt_job(
    service: &Service,
    options: &mut Options,
) -> Result<(), CommandError> {
    let Some(id) = &options.restore_job else {
        return Ok(());
    };
    let job = jobs::completed(service, id).await?.ok_or_else(|| {
        CommandError(format!(
            "the restore job {id} has not ended; try again when it is COMPLETED"
        ))
    })?;
    let (_, table) = job
        .text("/CreatedResourceArn")
        .split_once(":table/")
        .ok_or_else(|| {
            CommandError(format!(
                "the restore job {id} has not created a DynamoDB table"
            ))
        })?;
    options.origin = Origin::Backup(job.text("/RecoveryPointArn").to_owned());
    options.copy = Some(table.to_owned());
    Ok(())
}
