//! What a recovery point holds: a table's settings, and a pinned snapshot of its items.

use std::sync::Arc;

use super::job::Ending;
use crate::arn::table_arn;
use crate::backup::SIZE_REFRESH_US;
use crate::promises::backup_band::backup_snapshot;
use crate::service::{Call, Service};
use crate::storage::{Pin, Snapshot, Storage, StoreId};
use crate::table::{Definition, authorize_action};

/// Each value holds one pin, so it is shared by [`Self::share`] and ends in [`Self::release`].
#[derive(Debug)]
pub(super) struct Content {
    pub store: StoreId,
    pub snapshot: Snapshot,
    pub definition: Arc<Definition>,
    pub size_bytes: u64,
    /// The settings of the table that a restore will not bring back (rule 36).
    pub dropped_settings: Vec<&'static str>,
}

impl Content {
    /// Reads a table as it is now, or says how a job ends that cannot (rules 13 and 15).
    pub fn capture(service: &mut Service, call: &Call<'_>, name: &str, serial: u64) -> Result<Self, Ending> {
        let snapshot = backup_snapshot(service, call, serial);
        let action = match service.aws_backup.of(call.caller).settings.is_advanced() {
            true => "StartAwsBackupJob",
            false => "CreateBackup",
        };
        authorize_action(service, call, action, name, None)
            .map_err(|error| Ending::denied(error.message.unwrap_or_default()))?;
        let (tenant, storage) = service.tenant_and_storage(call.caller);
        let Some(table) = tenant.tables.get(name).filter(|it| it.deletion.is_none()) else {
            let arn = table_arn(call.caller, name);
            let message = format!("Requested resource not found: ResourceArn: {arn} not found");
            return Err(Ending::Failed("RESOURCE_NOT_FOUND", message));
        };
        if call.now_us < table.backups_ready_us {
            let message = format!("The table {name} is not ready: backups are being enabled");
            return Err(Ending::invalid(message));
        }
        // The table may itself be a restore, whose items no request has needed yet.
        while storage.restore_or_backfill_step(table.store, call.now_us) {}
        let settings = [
            ("the stream", table.definition.stream.is_some()),
            ("time to live", table.ttl.attribute.is_some()),
            ("point-in-time recovery", table.pitr.window().is_some()),
            ("deletion protection", table.definition.deletion_protection),
        ];
        let store = storage.store(table.store);
        let content = Self {
            store: table.store,
            snapshot,
            definition: Arc::clone(&table.definition),
            size_bytes: store.statistics(call.now_us + SIZE_REFRESH_US).bytes,
            dropped_settings: Vec::from_iter(settings.iter().filter(|it| it.1).map(|it| it.0)),
        };
        storage.pin(content.store, Pin::Snapshot(snapshot));
        Ok(content)
    }

    /// The same content with a pin of its own, which outlives this one.
    pub fn share(&self, storage: &mut Storage) -> Self {
        storage.pin(self.store, Pin::Snapshot(self.snapshot));
        Self { definition: Arc::clone(&self.definition), dropped_settings: self.dropped_settings.clone(), ..*self }
    }

    pub fn release(content: Option<Self>, storage: &mut Storage) {
        if let Some(content) = content {
            storage.unpin(content.store, Pin::Snapshot(content.snapshot));
        }
    }
}
