//! A backup survives the deletion of its table (SURVIVAL-001, -002, -005).
//!
//! - A backup belongs to the account, not to the table. It has its own copy of the table's description, and it pins its
//!   items in storage, which protects them from garbage collection.
//! - Deleting a table releases only the table's own reference to the items.
//! - A new table with the same name has a new id and a new store, so it cannot affect older backups.
//! - Only DeleteBackup, or the expiry of a SYSTEM backup, releases a backup's items.
//!
//! Tested in `tests/service/pitr_property.rs`.

use crate::backup::{Backup, BackupKey};
use crate::storage::{Pin, Position, Storage};
use crate::tenant::Tenant;

/// Registers a backup and pins its items.
pub(crate) fn add_backup(tenant: &mut Tenant, storage: &mut Storage, backup: Backup) {
    storage.pin(backup.store, Pin::Snapshot(backup.snapshot));
    let key = BackupKey { id: backup.id.clone(), table: backup.source.name.clone() };
    if let Some(expires_us) = backup.expires_us {
        tenant.backup_expiries.insert((expires_us, key.clone()));
    }
    tenant.listing.insert(backup.kind, &key);
    tenant.backups.insert(key, backup);
}

/// Removes a table whose deletion has finished. Its backups and exports are not touched.
pub(crate) fn remove_table(tenant: &mut Tenant, storage: &mut Storage, name: &str, now: Position) {
    let Some(table) = tenant.tables.remove(name) else { unreachable!("table {name} was deleted twice") };
    tenant.tables_with_insights.remove(name);
    storage.drop_table(table.store, now);
}

/// Removes a backup and releases its items. Returns `None` if there is no such backup.
pub(crate) fn remove_backup(tenant: &mut Tenant, storage: &mut Storage, key: &BackupKey) -> Option<Backup> {
    let backup = tenant.backups.remove(key)?;
    tenant.listing.remove(backup.kind, key);
    storage.unpin(backup.store, Pin::Snapshot(backup.snapshot));
    Some(backup)
}
