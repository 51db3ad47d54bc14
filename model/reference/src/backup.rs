//! A backup consists of a name, a copy of its table's description, and a snapshot of its item versions.

use std::sync::Arc;

use lookback_protocol::wire::Timestamp;
use lookback_protocol::wire::backup::{
    BackupDescription, BackupDetails, BackupSummary, GlobalSecondaryIndexInfo, LocalSecondaryIndexInfo,
    SourceTableDetails, SourceTableFeatureDetails,
};
use lookback_protocol::wire::ttl::TimeToLiveDescription;

use crate::storage::{ItemTotals, Snapshot, StoreId};
use crate::table::{Definition, Encryption, Table, key_schema_to_wire};

/// How a backup was created.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum BackupKind {
    /// CreateBackup.
    User,
    /// The deletion of a table with point-in-time recovery.
    System,
}

impl BackupKind {
    /// The name on the wire.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The sort key of a backup in listings: its id, which starts with the creation time, then its table.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BackupKey {
    pub id: String,
    pub table: String,
}

/// The table as it was when the backup was taken (BACKUP-DESCRIBE-002, -007).
#[derive(Clone, Debug)]
pub(crate) struct SourceTable {
    pub name: String,
    pub id: String,
    pub arn: String,
    pub created_us: i64,
    /// The table's item count and size.
    pub totals: ItemTotals,
    pub ttl_attribute: Option<String>,
    /// Whether SourceTableFeatureDetails is filled in. On real DynamoDB it was always empty for SYSTEM backups
    /// (SYSTEM-BACKUP-011), although restoring one brings the indexes back.
    pub features_recorded: bool,
    /// The keys, indexes, billing and other settings. Shared with the table to avoid a copy.
    pub definition: Arc<Definition>,
}

impl SourceTable {
    /// Captures the table's description with the given settings.
    pub fn capture(table: &Table, definition: Arc<Definition>, totals: ItemTotals) -> Self {
        Self {
            name: table.name.clone(),
            id: table.id.clone(),
            arn: table.arn.clone(),
            created_us: table.created_us,
            totals,
            ttl_attribute: table.ttl.attribute.clone(),
            features_recorded: true,
            definition,
        }
    }
}

impl BackupKey {
    /// A key that sorts after all backups created before this millisecond, and before all others.
    pub fn first_at_ms(created_ms: i64) -> Self {
        let id = match created_ms {
            ..0 => String::new(),
            0..100_000_000_000_000 => format!("{created_ms:014}"),
            // The time exceeds 14 digits. A colon sorts after every digit.
            _ => ":".to_owned(),
        };
        let table = String::new();
        Self { id, table }
    }
}

/// The time between two refreshes of a size.
pub(crate) const SIZE_REFRESH_US: i64 = 6 * lookback_protocol::time::HOUR_US;

/// An on-demand or SYSTEM backup.
#[derive(Debug)]
pub(crate) struct Backup {
    pub id: String,
    pub name: String,
    pub kind: BackupKind,
    /// The request time, truncated to milliseconds (BACKUP-CREATE-004).
    pub created_us: i64,
    /// When callers can first see it. Only SYSTEM backups appear with a delay.
    pub visible_us: i64,
    /// When it becomes AVAILABLE.
    pub available_us: i64,
    /// When it expires. Only SYSTEM backups do (LIFECYCLE-010, SYSTEM-BACKUP-006).
    pub expires_us: Option<i64>,
    pub source: SourceTable,
    /// The size of its items, which is reported from the first refresh on (BACKUP-DESCRIBE-013).
    pub size_bytes: u64,
    /// The version history of the source table.
    pub store: StoreId,
    /// Which versions in `store` the backup contains.
    pub snapshot: Snapshot,
    /// When the restore that uses this backup ends, or `i64::MIN` if it was never restored (ERRORS-004).
    pub restoring_until_us: i64,
}

impl Backup {
    /// The backup's ARN (VALIDATION-006).
    pub fn arn(&self) -> String {
        format!("{}/backup/{}", self.source.arn, self.id)
    }

    /// Whether the backup is visible and has not expired.
    pub fn is_visible(&self, now_us: i64) -> bool {
        now_us >= self.visible_us && self.expires_us.is_none_or(|expires_us| now_us < expires_us)
    }

    /// CREATING, then AVAILABLE. Only the DeleteBackup response reports DELETED (LIFECYCLE-001, -004).
    pub fn status(&self, now_us: i64) -> &'static str {
        if now_us < self.available_us { "CREATING" } else { "AVAILABLE" }
    }

    /// BackupSizeBytes: for the first six hours the table's last statistic, which may lag (BACKUP-DESCRIBE-008).
    fn reported_size_bytes(&self, now_us: i64) -> i64 {
        match now_us - self.created_us < SIZE_REFRESH_US {
            true => self.source.totals.bytes as i64,
            false => self.size_bytes as i64,
        }
    }

    /// BackupDetails with this status, under the ARN that the caller used (VALIDATION-010).
    pub fn details(&self, arn: String, status: &str, now_us: i64) -> BackupDetails {
        BackupDetails {
            backup_arn: arn,
            backup_name: self.name.clone(),
            backup_size_bytes: Some(self.reported_size_bytes(now_us)),
            backup_status: status.to_owned(),
            backup_type: self.kind.name().to_owned(),
            backup_creation_date_time: Timestamp(self.created_us),
            backup_expiry_date_time: self.expires_us.map(Timestamp),
        }
    }

    /// The full description (BACKUP-DESCRIBE-001).
    pub fn describe(&self, arn: String, status: &str, now_us: i64) -> BackupDescription {
        BackupDescription {
            backup_details: Some(self.details(arn, status, now_us)),
            source_table_details: Some(self.source.details()),
            source_table_feature_details: Some(self.source.features()),
        }
    }

    /// The entry for ListBackups (LIST-BACKUPS-007).
    pub fn summary(&self, now_us: i64) -> BackupSummary {
        BackupSummary {
            table_name: Some(self.source.name.clone()),
            table_id: Some(self.source.id.clone()),
            table_arn: Some(self.source.arn.clone()),
            backup_arn: Some(self.arn()),
            backup_name: Some(self.name.clone()),
            backup_creation_date_time: Some(Timestamp(self.created_us)),
            backup_expiry_date_time: self.expires_us.map(Timestamp),
            backup_status: Some(self.status(now_us).to_owned()),
            backup_type: Some(self.kind.name().to_owned()),
            backup_size_bytes: Some(self.reported_size_bytes(now_us)),
        }
    }
}

impl SourceTable {
    /// SourceTableDetails (BACKUP-DESCRIBE-002, -003).
    fn details(&self) -> SourceTableDetails {
        let definition = &self.definition;
        SourceTableDetails {
            table_name: self.name.clone(),
            table_id: self.id.clone(),
            table_arn: Some(self.arn.clone()),
            table_size_bytes: Some(self.totals.bytes as i64),
            key_schema: key_schema_to_wire(definition.schema.as_attributes()),
            table_creation_date_time: Timestamp(self.created_us),
            provisioned_throughput: definition.throughput.to_wire(),
            on_demand_throughput: definition.on_demand.clone(),
            item_count: Some(self.totals.items as i64),
            billing_mode: Some(definition.billing.name().to_owned()),
        }
    }

    /// SourceTableFeatureDetails, which lists only enabled features (BACKUP-DESCRIBE-004..006).
    fn features(&self) -> SourceTableFeatureDetails {
        if !self.features_recorded {
            return SourceTableFeatureDetails::default();
        }
        let definition = &self.definition;
        let local: Vec<_> = definition
            .local_indexes
            .iter()
            .map(|index| LocalSecondaryIndexInfo {
                index_name: Some(index.name.clone()),
                key_schema: Some(key_schema_to_wire(index.schema.as_attributes())),
                projection: Some(index.projection.clone()),
            })
            .collect();
        let global: Vec<_> = definition
            .global_indexes_not_being_deleted()
            .map(|global| GlobalSecondaryIndexInfo {
                index_name: Some(global.index.name.clone()),
                key_schema: Some(key_schema_to_wire(global.index.schema.as_attributes())),
                projection: Some(global.index.projection.clone()),
                provisioned_throughput: Some(global.throughput.to_wire()),
                on_demand_throughput: global.on_demand.clone(),
            })
            .collect();
        SourceTableFeatureDetails {
            local_secondary_indexes: (!local.is_empty()).then_some(local),
            global_secondary_indexes: (!global.is_empty()).then_some(global),
            stream_description: definition.stream.clone(),
            time_to_live_description: self.ttl_attribute.as_ref().map(|attribute| TimeToLiveDescription {
                time_to_live_status: Some("ENABLED".to_owned()),
                attribute_name: Some(attribute.clone()),
            }),
            sse_description: definition.encryption.as_ref().map(Encryption::describe),
            vector_indexes: None,
        }
    }
}
