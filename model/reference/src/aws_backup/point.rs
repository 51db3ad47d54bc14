//! Recovery points (rules 20 to 25, 32, 41, 42 and 51).

use std::ops::Bound;
use std::sync::Arc;

use serde_json::{Value, json};

use super::content::Content;
use super::error::Error;
use super::event::{self, Step};
use super::input::Input;
use super::job::Run;
use super::lifecycle::Lifecycle;
use super::page::{self, Page};
use super::registry::{Creation, Entry};
use super::tags::Tags;
use super::vault::{self, VAULT_TYPE, vault_arn};
use super::{RESOURCE_TYPE, Reply, arn, joined, time};
use crate::backup::{Backup, BackupKey};
use crate::caller::Caller;
use crate::ids::uuid;
use crate::listing::{BackupFilter, KINDS};
use crate::service::{Call, Service};

/// The value of `kmsMasterKeyArn` that names no key (rule 37).
pub(super) const NO_KEY: &str = "Not Applicable";

/// Where a point's content comes from. A copy has the origin of its source, so its lifecycle counts from the first
/// backup (rule 58).
#[derive(Clone, Debug)]
pub(super) struct Origin {
    pub table_arn: String,
    pub created_us: i64,
    pub initiated_us: i64,
    /// Whether advanced backup was on, without which there are no copies (rule 21).
    pub is_advanced: bool,
    /// For a copy, the ARN of the vault that it was copied from.
    pub source_vault_arn: Option<String>,
    pub created_by: Option<Arc<Value>>,
    pub tags: Arc<Tags>,
}

#[derive(Debug)]
pub(super) struct Point {
    pub arn: String,
    serial: u64,
    pub vault: String,
    key_arn: String,
    pub origin: Origin,
    role: String,
    completed_us: i64,
    pub listed_us: i64,
    pub lifecycle: Lifecycle,
    pub last_restore_us: Option<i64>,
    size_bytes: u64,
    /// `None` once it is deleted. Only listings may still show it.
    pub content: Option<Content>,
}

impl Entry for Point {
    fn id(&self) -> &str {
        &self.arn
    }

    fn creation(&self) -> Creation {
        (self.origin.created_us, self.serial)
    }
}

/// The ARN of the point that the job with this serial number makes.
pub(super) fn point_arn(service: &Service, owner: &Caller, serial: u64) -> String {
    let id = uuid(service.choices.seed, "point", serial);
    arn(owner, "recovery-point", &id)
}

/// Stores the content of a job that ends now as a point in a vault of `owner`. Returns false if there is no such vault.
pub(super) fn store(
    service: &mut Service,
    (owner, vault): (&Caller, &str),
    run: &mut Run,
    origin: Origin,
    lifecycle: Lifecycle,
) -> bool {
    let vaults = &service.aws_backup.of(owner).vaults;
    let Some(key_arn) = vaults.get(vault).map(|it| it.key_arn.clone()) else {
        return false;
    };
    let (arn, serial) = (point_arn(service, owner, run.serial), run.serial);
    if let Some(expiry_us) = lifecycle.expiry_us(origin.created_us) {
        let due_us = expiry_us.max(run.end_us) + service.choices.point_expiry_lag_us(serial);
        event::schedule(service, owner, (serial, &arn), Step::ExpirePoint, due_us);
    }
    let listed_us = run.end_us + service.choices.point_listing_lag_us(serial);
    service.schedule_status_change(listed_us);
    let point = Point {
        arn,
        serial,
        vault: vault.to_owned(),
        key_arn,
        origin,
        role: run.role.clone(),
        completed_us: run.end_us,
        listed_us,
        lifecycle,
        last_restore_us: None,
        size_bytes: run.size_bytes.unwrap_or(0),
        content: run.content.take(),
    };
    service.aws_backup.of(owner).points.insert(point);
    true
}

/// Deletes a point, unless it is deleted already. Jobs that use it have pins of their own.
pub(super) fn remove(service: &mut Service, call: &Call<'_>, arn: &str) {
    if let Some(((_, serial), content)) = service.aws_backup.of(call.caller).points.delete(arn) {
        Content::release(Some(content), &mut service.storage);
        let due_us = call.now_us + service.choices.point_listing_lag_us(serial);
        event::schedule(service, call.caller, (serial, arn), Step::UnlistPoint, due_us);
    }
}

pub(super) fn unlist(service: &mut Service, call: &Call<'_>, arn: &str) {
    service.aws_backup.of(call.caller).points.unlist(arn);
}

/// The point that a request names, in the vault of this member.
pub(super) fn existing<'s>(
    service: &'s mut Service,
    call: &Call<'_>,
    input: &Input,
    vault_member: &str,
) -> Result<&'s Point, Error> {
    let vault = vault::existing(service, call, input, vault_member)?;
    let arn = input.text("RecoveryPointArn")?;
    // Rule 56.
    if arn.split(':').nth(4).is_some_and(|it| !it.is_empty() && it != call.caller.account) {
        return Err(Error::access_denied());
    }
    let points = &service.aws_backup.of(call.caller).points;
    points
        .get(arn)
        .filter(|it| it.vault == vault && it.content.is_some())
        .ok_or_else(|| Error::not_found("recovery point"))
}

/// The content of the caller's point with this ARN, under a pin of its own.
pub(super) fn share_content(service: &mut Service, call: &Call<'_>, arn: &str) -> Option<Content> {
    let point = service.aws_backup.of(call.caller).points.get(arn)?;
    Some(point.content.as_ref()?.share(&mut service.storage))
}

impl Point {
    pub fn table_name(&self) -> &str {
        self.origin.table_arn.rsplit('/').next().unwrap_or_default()
    }

    pub fn is_cold(&self, now_us: i64) -> bool {
        let cold_us = self.lifecycle.cold_us(self.origin.created_us);
        cold_us.is_some_and(|it| it <= now_us)
    }

    /// The members that all descriptions have.
    fn identify(&self) -> Value {
        json!({
            "RecoveryPointArn": self.arn,
            "BackupVaultName": self.vault,
            "VaultType": VAULT_TYPE,
            "ResourceName": self.table_name(),
            "CreationDate": time(self.origin.created_us),
            "Status": "COMPLETED",
            "StatusMessage": null,
            "EncryptionKeyArn": self.key_arn,
            "IsParent": false,
            "ParentRecoveryPointArn": null,
        })
    }

    /// The entry in its vault's listing.
    fn describe(&self, owner: &Caller) -> Value {
        let more = json!({
            "BackupVaultArn": vault_arn(owner, &self.vault),
            "SourceBackupVaultArn": self.origin.source_vault_arn,
            "ResourceArn": self.origin.table_arn,
            "ResourceType": RESOURCE_TYPE,
            "CreatedBy": self.origin.created_by.as_deref(),
            "IamRoleArn": self.role,
            "InitiationDate": time(self.origin.initiated_us),
            "CompletionDate": time(self.completed_us),
            "BackupSizeInBytes": self.size_bytes,
            "Lifecycle": self.lifecycle.describe(),
            "CalculatedLifecycle": self.lifecycle.calculate(self.origin.created_us),
            "IsEncrypted": true,
            "LastRestoreTime": self.last_restore_us.map(time),
        });
        joined(self.identify(), more)
    }
}

pub(super) fn describe(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let point = existing(service, call, input, "BackupVaultName")?;
    let class = if point.is_cold(call.now_us) { "COLD" } else { "WARM" };
    let class = json!({ "StorageClass": class });
    Ok(joined(point.describe(call.caller), class))
}

pub(super) fn delete(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let arn = existing(service, call, input, "BackupVaultName")?.arn.clone();
    if vault::named(service, call, input)?.lock.is_some() {
        return Err(Error::invalid_request(
            "RecoveryPoint cannot be deleted or updated (Backup vault configured with Lock)",
        ));
    }
    remove(service, call, &arn);
    Ok(json!({}))
}

pub(super) fn list_by_vault(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let vault = vault::existing(service, call, input, "BackupVaultName")?;
    let page = Page::new(service, input, "RecoveryPoints")?;
    let points = &service.aws_backup.of(call.caller).points;
    let entries = points.listed((Some(vault), None), page.start(), call.now_us);
    Ok(page.of(entries, |it| it.describe(call.caller)))
}

/// The entry of a backup that DynamoDB has made (rule 60). No record shows its members.
fn entry_of_backup(backup: &Backup, now_us: i64) -> (Creation, Value) {
    let entry = json!({
        "RecoveryPointArn": backup.arn(),
        "ResourceName": backup.source.name,
        "CreationDate": time(backup.created_us),
        "Status": backup.status(now_us),
        "BackupSizeBytes": backup.size_bytes,
        "BackupVaultName": null,
        "IsParent": false,
    });
    // The random end of its id keeps its place among those of the same millisecond.
    let digits = backup.id.rsplit('-').next().unwrap_or_default();
    let number = u64::from_str_radix(digits, 16).unwrap_or_default();
    ((backup.created_us, number), entry)
}

pub(super) fn list_by_resource(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let table_arn = input.text("ResourceArn")?;
    let page = Page::new(service, input, "RecoveryPoints")?;
    let includes_backups = !input.flag("ManagedByAWSBackupOnly")?;
    let (start, now_us) = (page.start(), call.now_us);
    let filter = BackupFilter {
        kinds: &KINDS,
        table: table_arn.rsplit('/').next(),
        from: Bound::Unbounded,
        to: start.map(|(created_us, _)| BackupKey::first_at_ms(created_us / 1_000 + 1)),
    };
    let tenant = service.tenants.get(call.caller);
    let backups = tenant.filter(|_| includes_backups).into_iter().flat_map(|tenant| {
        let keys = tenant.listing.keys_newest_first(&filter);
        keys.filter_map(|key| tenant.backup(key, now_us))
    });
    let backups = backups.filter(|it| it.source.arn == table_arn);
    let points = &service.aws_backup.of(call.caller).points;
    let points = points.listed((None, Some(table_arn)), start, now_us);
    let points = points.map(|(creation, point)| {
        let size = json!({ "BackupSizeBytes": point.size_bytes });
        (creation, joined(point.identify(), size))
    });
    let entries = page::merge(backups.map(|it| entry_of_backup(it, now_us)), points);
    Ok(page.of(entries, Value::clone))
}

/// The keys are on record, but of the values only the table's name and its partition key (rule 32).
pub(super) fn restore_metadata(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let seed = service.choices.seed;
    let point = existing(service, call, input, "BackupVaultName")?;
    let content = point.content.as_ref();
    let definition = &content.ok_or_else(|| Error::not_found("recovery point"))?.definition;
    let mut keys = definition.schema.attributes().map(|it| it.name.as_str());
    let indexes = definition.indexes().map(|it| it.name.as_str());
    let indexes = Value::from_iter(indexes.filter(|name| definition.index(name).is_some()));
    let key_arn = definition.encryption.as_ref().map(|it| it.key_arn.as_str());
    let metadata = json!({
        "targetTableName": point.table_name(),
        "originalTableName": point.table_name(),
        "encryptionType": key_arn.map_or("Default", |_| "KMS"),
        "kmsMasterKeyArn": key_arn.unwrap_or(NO_KEY),
        "primaryPartitionKey": keys.next(),
        "sortKey": keys.next().unwrap_or("-"),
        "secondaryIndices": indexes.to_string(),
        "provisionedReadCapacityUnits": definition.throughput.read.to_string(),
        "provisionedWriteCapacityUnits": definition.throughput.write.to_string(),
        "stream": "Disabled",
        "autoScaling": "Disabled",
        "aws:backup:request-id": uuid(seed, "request", point.serial),
    });
    Ok(json!({
        "BackupVaultArn": vault_arn(call.caller, &point.vault),
        "RecoveryPointArn": point.arn,
        "ResourceType": RESOURCE_TYPE,
        "RestoreMetadata": metadata,
    }))
}
