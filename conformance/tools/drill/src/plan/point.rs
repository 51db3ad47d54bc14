//! Reads a recovery point of AWS Backup: which table it is of, when it read the items, and what it records of the
//! table's settings. "Rule N" cites `corpus/aws-backup.md`.
//!
//! AWS Backup can copy a point to another vault, region or account. In this file, "copy" can mean such a copied point,
//! as well as the table that the drill restores.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use lookback_client::listing::Listing;
use lookback_command::CommandError;
use lookback_formats::manifest::ManifestTime;
use lookback_protocol::time::MINUTE_US;
use serde_json::{Value, json};

use super::Obstacle;
use super::capacity::{READ_UNITS, WRITE_UNITS};
use crate::description::{FEATURES_UNKNOWN, find_global_index, indexes};
use crate::json::JsonPointerExt;
use crate::options::Options;
use crate::service::Service;

/// A recovery point of a table.
pub(crate) struct Point {
    description: Value,
    /// When its backup job began to run, which is the most likely time at which the table was read.
    pub instant_us: i64,
    /// The time window in which each item may have been read: from a minute before the point's creation to its
    /// completion (rule 18).
    pub band: [ManifestTime; 2],
    /// Whether this is a copied point whose original cannot be found. A copied point keeps the creation date (rule 58)
    /// but completes later, so `band` contains the original's window and may end too late.
    pub is_band_too_long: bool,
    /// The restore metadata, which describe the table as it was then (rule 32), or why they cannot be read.
    metadata: Result<Value, String>,
}

fn region_and_account(arn: &str) -> (&str, &str) {
    let mut fields = arn.split(':').skip(3);
    (fields.next().unwrap_or_default(), fields.next().unwrap_or_default())
}

/// Whether the point was copied from another vault, region or account.
fn is_copy(point: &Value) -> bool {
    let source_vault = point.text("/SourceBackupVaultArn");
    region_and_account(point.text("/RecoveryPointArn")) != region_and_account(point.text("/ResourceArn"))
        || !(source_vault.is_empty() || source_vault == point.text("/BackupVaultArn"))
}

async fn describe(service: &Service, vault: &Value, arn: &str) -> Result<Option<Value>, CommandError> {
    let request = json!({ "BackupVaultName": vault.at("/BackupVaultName"), "RecoveryPointArn": arn });
    service.find("DescribeRecoveryPoint", request).await
}

/// Finds a point by its ARN. The ARN does not name the vault, so each vault of its region and account is asked. Other
/// vaults would deny the request (rule 56). A policy may deny access to some vaults, so an error counts only if no
/// vault has the point.
async fn search(service: &Service, arn: &str) -> Result<Option<Value>, CommandError> {
    let listing = Listing::of_aws_backup("ListBackupVaults", "BackupVaultList");
    let vaults = service.list(listing, json!({})).await?.unwrap_or_default();
    let may_hold_it = |vault: &&Value| match vault.text("/BackupVaultArn") {
        "" => true,
        vault_arn => region_and_account(vault_arn) == region_and_account(arn),
    };
    let mut failure = None;
    for vault in vaults.iter().filter(may_hold_it) {
        match describe(service, vault, arn).await {
            Ok(None) => {}
            Ok(found) => return Ok(found),
            Err(error) => failure = Some(error),
        }
    }
    failure.map_or(Ok(None), Err)
}

async fn read_metadata(service: &Service, point: &Value) -> Result<Value, String> {
    let request =
        json!({ "BackupVaultName": point.at("/BackupVaultName"), "RecoveryPointArn": point.at("/RecoveryPointArn") });
    let response = service.call("GetRecoveryPointRestoreMetadata", request).await;
    let metadata = response.map_err(|error| error.0)?.at("/RestoreMetadata").clone();
    match metadata.is_object() {
        true => Ok(metadata),
        false => Err("GetRecoveryPointRestoreMetadata returns no metadata".to_owned()),
    }
}

/// The original of the copied point `copy`, as far as the table's account shows it. One run of a backup plan may have
/// made several points with that creation date (rule 19); the last to complete is returned.
async fn find_original(service: &Service, copy: &Value) -> Result<Option<Value>, CommandError> {
    let listing = Listing::of_aws_backup("ListRecoveryPointsByResource", "RecoveryPoints");
    let request = json!({ "ResourceArn": copy.at("/ResourceArn"), "ManagedByAWSBackupOnly": true });
    let mut originals = Vec::new();
    for entry in service.list(listing, request).await?.unwrap_or_default() {
        if entry.instant_us("/CreationDate") == copy.instant_us("/CreationDate") {
            let point = describe(service, &entry, entry.text("/RecoveryPointArn")).await?;
            originals.extend(point.filter(|it| !is_copy(it)));
        }
    }
    Ok(originals.into_iter().max_by_key(|it| it.instant_us("/CompletionDate")))
}

impl Point {
    /// Finds the point in the restored table's region and account (`copy`), or else in the source table's (`source`).
    /// Checks that it is of the source table.
    pub async fn read([copy, source]: [&Service; 2], arn: &str, options: &Options) -> Result<Self, Obstacle> {
        let (mut found, mut holder) = (search(copy, arn).await?, copy);
        // A job restores only in the point's own account and region (rule 45).
        if found.is_none() && options.copy.is_some() && !copy.is_beside(source) {
            (found, holder) = (search(source, arn).await?, source);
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
            true if region_and_account(description.text("/ResourceArn")).0 != source.region() => None,
            true => find_original(source, &description).await?,
            false => Some(description.clone()),
        };
        let dated = original.as_ref().unwrap_or(&description);
        let dates = dated.instant_us("/CreationDate").zip(dated.instant_us("/CompletionDate"));
        let (created_us, completed_us) =
            dates.filter(|(created_us, completed_us)| created_us <= completed_us).ok_or_else(|| {
                CommandError("DescribeRecoveryPoint returns no time from creation to completion".to_owned())
            })?;
        let initiated_us = dated.instant_us("/InitiationDate");
        Ok(Self {
            instant_us: initiated_us.unwrap_or(created_us).clamp(created_us, completed_us),
            band: [created_us - MINUTE_US, completed_us].map(ManifestTime),
            is_band_too_long: original.is_none(),
            metadata: read_metadata(holder, &description).await,
            description,
        })
    }

    /// What identifies the point's table, in the shape of a table's description.
    pub fn table(&self) -> Value {
        let arn = self.description.text("/ResourceArn");
        json!({ "TableName": arn.rsplit('/').next(), "TableArn": arn, FEATURES_UNKNOWN: true })
    }

    /// The part of `band` in which a matching state proves an item right. If `band` may end too late, that part ends at
    /// most a minute after the instant.
    pub fn proving_us(&self) -> RangeInclusive<i64> {
        let [ManifestTime(from_us), ManifestTime(to_us)] = self.band;
        match self.is_band_too_long {
            true => from_us..=to_us.min(self.instant_us + MINUTE_US),
            false => from_us..=to_us,
        }
    }

    pub fn metadata_error(&self) -> Option<&str> {
        self.metadata.as_ref().err().map(String::as_str)
    }

    /// The name of the partition key. It is the only schema value in the metadata whose format is known (rule 32).
    pub fn partition_key(&self) -> Option<&str> {
        Some(self.metadata.as_ref().ok()?.text("/primaryPartitionKey")).filter(|it| !it.is_empty())
    }

    /// The names of the indexes that the table had then. The format of this value is not known, so only a non-empty
    /// list of names is trusted.
    pub fn index_names(&self) -> Option<BTreeSet<String>> {
        let listed = self.metadata.as_ref().ok()?.text("/secondaryIndices");
        let listed: Vec<Value> = serde_json::from_str(listed).ok()?;
        let name = |entry: &Value| {
            let name = entry.get("IndexName").unwrap_or(entry);
            name.as_str().map(str::to_owned)
        };
        let names: BTreeSet<String> = listed.iter().map(name).collect::<Option<_>>()?;
        Some(names).filter(|it| !it.is_empty())
    }

    /// A description with the size and the capacity that a table restored from the point will have. `today`, the source
    /// table's current description, fills in what the point does not record.
    pub fn expected_copy(&self, today: &Value) -> Value {
        let units = match &self.metadata {
            // An on-demand table has no number there, or 0.
            Ok(metadata) => ["/provisionedReadCapacityUnits", "/provisionedWriteCapacityUnits"]
                .map(|it| metadata.text(it).parse().unwrap_or(0)),
            Err(_) => [READ_UNITS, WRITE_UNITS].map(|it| today.count(it)),
        };
        let provisioned = |[read, write]: [u64; 2]| json!({ "ProvisionedThroughput": { "ReadCapacityUnits": read, "WriteCapacityUnits": write } });
        let names = self
            .index_names()
            .unwrap_or_else(|| BTreeSet::from_iter(indexes(today).map(|it| it.text("/IndexName").to_owned())));
        // The point records neither the size nor the capacity of an index. So assume the table's, or the index's
        // current capacity if that is higher.
        let index = |name: &String| {
            let mut local = today.list("/LocalSecondaryIndexes").iter();
            let is_local = local.any(|it| it.text("/IndexName") == name);
            let [read, write] = units;
            match find_global_index(today, name) {
                Some(index) if read > 0 => {
                    provisioned([read.max(index.count(READ_UNITS)), write.max(index.count(WRITE_UNITS))])
                }
                _ if is_local => json!({}),
                _ => provisioned(units),
            }
        };
        let bytes = match self.description.count("/BackupSizeInBytes") {
            0 => today.count("/TableSizeBytes"),
            bytes => bytes,
        };
        json!({
            "ProvisionedThroughput": provisioned(units).at("/ProvisionedThroughput"),
            "TableSizeBytes": bytes,
            "VectorIndexes": today.at("/VectorIndexes"),
            "OnDemandThroughput": today.at("/OnDemandThroughput"),
            "GlobalSecondaryIndexes": Value::from_iter(names.iter().map(index)),
        })
    }

    /// Whether this table is the point's source, and not one of the same name in another account or created later.
    pub fn is_of(&self, table: &Value) -> bool {
        let [_, ManifestTime(completed_us)] = self.band;
        table.at("/TableArn") == self.description.at("/ResourceArn")
            && table.instant_us("/CreationDateTime") <= Some(completed_us)
    }

    pub fn is_cold(&self) -> bool {
        self.description.text("/StorageClass") == "COLD"
    }

    /// The role for the restore job: that of the options, or else the one that made the point, if it is of the same
    /// account.
    pub fn restore_role<'a>(&'a self, options: &'a Options) -> Result<&'a str, CommandError> {
        let (role, arn) = (self.description.text("/IamRoleArn"), self.description.text("/RecoveryPointArn"));
        let (_, account) = region_and_account(arn);
        let own_role = Some(role).filter(|it| region_and_account(it).1 == account);
        options.restore_role.as_deref().or(own_role).ok_or_else(|| {
            CommandError(format!(
                "the recovery point was not made by a role of its account {account}; give --restore-role one that AWS Backup may restore with"
            ))
        })
    }
}

/// Checks that a point can be restored, and that it is of the table that the options name.
fn check(point: &Value, source_region: &str, options: &Options) -> Result<(), String> {
    let (kind, status, arn) = (point.text("/ResourceType"), point.text("/Status"), point.text("/ResourceArn"));
    let (name, (region, _)) = (arn.rsplit('/').next().unwrap_or_default(), region_and_account(arn));
    if kind != "DynamoDB" {
        Err(format!("the recovery point is of {kind}; give --backup one of a DynamoDB table"))
    } else if options.table.as_ref().is_some_and(|it| it.rsplit('/').next() != Some(name)) {
        Err(format!("the recovery point is of the table {name}; correct --table or leave it out"))
    } else if status != "COMPLETED" {
        Err(format!("the recovery point is {status}; give --backup one that is COMPLETED"))
    } else if region != source_region && options.export.is_none() {
        Err(format!(
            "the recovery point is of a table in {region}; give --region {region}, or --export an export to compare with"
        ))
    } else {
        Ok(())
    }
}
