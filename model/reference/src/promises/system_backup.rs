//! Deleting a table with point-in-time recovery leaves a SYSTEM backup for its recovery period, by default 35 days.
//!
//! - It contains exactly the writes committed before DeleteTable, and is listed within seconds
//!   (SYSTEM-BACKUP-001, -009).
//! - Disabling recovery in the first moments of the deletion prevents it (SYSTEM-BACKUP-010).
//! - It cannot be deleted. It disappears at the expiry that it reports (SYSTEM-BACKUP-004, -006).
//! - [`Choices`] can keep it for the documented 35 days even if the period is shorter (SYSTEM-BACKUP-005).
//!
//! Tested in `tests/service/staleness.rs` and `tests/service/pitr_property.rs`.

use std::collections::BTreeSet;
use std::sync::Arc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::time::{DAY_US, MILLISECOND_US};

use super::survival::{add_backup, remove_backup};
use crate::backup::{Backup, BackupKind, SourceTable};
use crate::calendar::{iso_8601_shortest, truncate_to_milliseconds};
use crate::catch_up::pop_due;
use crate::choices::Choices;
use crate::storage::{ItemTotals, Pin, Storage};
use crate::table::{Deletion, Table};
use crate::tenant::Tenant;

/// How long the documentation says that a SYSTEM backup is kept. This is also the longest recovery period.
pub(crate) const LIFETIME_DAYS_MAX: i64 = 35;

/// Appended to the table name. Names chosen by users cannot contain `$` (SYSTEM-BACKUP-002).
const NAME_SUFFIX: &str = "$DeletedTableBackup";

/// Creates the SYSTEM backups that are due for tables being deleted. Adds the times at which they appear and expire to
/// `schedule`, the times of future status changes.
pub(crate) fn take_due_system_backups(
    tenant: &mut Tenant,
    storage: &mut Storage,
    schedule: &mut BTreeSet<i64>,
    choices: &Choices,
    now_us: i64,
) {
    while let Some(name) = pop_due(&mut tenant.pending_system_backups, now_us) {
        let Some(table) = tenant.tables.get_mut(&name) else {
            unreachable!("table {name} was removed before its SYSTEM backup")
        };
        let Some(deletion) = &mut table.deletion else { unreachable!("table {name} is not being deleted") };
        deletion.system_backup_handled = true;
        let (deletion, store) = (*deletion, table.store);
        // The period counts as it is now, and not as it was at DeleteTable (record 6.2.7).
        if let Some(window) = table.pitr.window() {
            let lifetime_days =
                if choices.keeps_system_backups_35_days { LIFETIME_DAYS_MAX } else { window.period_days };
            let totals =
                [now_us, now_us + crate::backup::SIZE_REFRESH_US].map(|at_us| storage.store(store).statistics(at_us));
            let backup = system_backup(table, deletion, lifetime_days, totals);
            schedule.insert(backup.visible_us);
            schedule.extend(backup.expires_us);
            add_backup(tenant, storage, backup);
        }
        // DeleteTable pinned this snapshot against garbage collection, in case a backup would need it.
        storage.unpin(store, Pin::Snapshot(deletion.snapshot()));
    }
}

/// `totals` are those that the table reports now, and those of its next refresh.
fn system_backup(
    table: &Table,
    deletion: Deletion,
    lifetime_days: i64,
    [totals, refreshed]: [ItemTotals; 2],
) -> Backup {
    let created_us = truncate_to_milliseconds(deletion.system_backup_created_us);
    let mut source = SourceTable::capture(table, Arc::clone(&table.definition), totals);
    source.features_recorded = false;
    Backup {
        // The creation time, followed by eight zeros (SYSTEM-BACKUP-003).
        id: format!("{:014}-00000000", created_us / MILLISECOND_US),
        name: format!("{}{NAME_SUFFIX}", table.name),
        kind: BackupKind::System,
        created_us,
        visible_us: deletion.system_backup_us,
        // AVAILABLE from the start.
        available_us: i64::MIN,
        expires_us: Some(created_us + lifetime_days * DAY_US),
        source,
        size_bytes: refreshed.bytes,
        store: table.store,
        snapshot: deletion.snapshot(),
        restoring_until_us: i64::MIN,
    }
}

/// Rejects DeleteBackup for a SYSTEM backup.
pub(crate) fn check_deletable(backup: &Backup, arn: &str) -> Result<(), ServiceError> {
    if let (BackupKind::System, Some(expires_us)) = (backup.kind, backup.expires_us) {
        return Err(ServiceError::validation(format!(
            "Invalid Request: User is not allowed to delete the system backup with arn {arn}. It will automatically \
             expire on {}",
            iso_8601_shortest(expires_us)
        )));
    }
    Ok(())
}

/// Removes the backups that have expired.
pub(crate) fn remove_expired(tenant: &mut Tenant, storage: &mut Storage, now_us: i64) {
    while let Some(key) = pop_due(&mut tenant.backup_expiries, now_us) {
        let removed = remove_backup(tenant, storage, &key);
        assert!(removed.is_some(), "{key:?} vanished before its expiry");
    }
}
