//! CreateBackup (clauses `BACKUP-CREATE-*` in `corpus/clauses`). It copies no items, so it takes constant time.

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::backup::{CreateBackupInput, CreateBackupOutput};

use crate::backup::{Backup, BackupKind, SourceTable};
use crate::promises::backup_band::backup_snapshot;
use crate::promises::survival;
use crate::service::{Call, Service};
use crate::tenant::table_name;

pub(crate) fn create_backup(
    service: &mut Service,
    call: &Call<'_>,
    input: &CreateBackupInput,
) -> Result<CreateBackupOutput, ServiceError> {
    let name = table_name(&input.table_name, call.caller)?;
    let serial = service.next_serial();
    let seed = service.choices.seed;
    let snapshot = backup_snapshot(service, call, serial);
    let metadata_as_of_us = call.now_us - service.choices.backup_metadata_lag_us(serial);
    let available_us = call.now_us + service.choices.backup_creation_us(serial);
    let table = service.tenant(call.caller).table_for_backup(name, call.now_us)?;
    if table.deletion.is_none() && call.now_us < table.backups_ready_us {
        return Err(backups_being_enabled_error(name));
    }
    let store_id = table.store;
    let (tenant, storage) = service.tenant_and_storage(call.caller);
    let statistics = storage.store(store_id).statistics(call.now_us);
    let next_statistics = storage.store(store_id).statistics(call.now_us + crate::backup::SIZE_REFRESH_US);
    let table = tenant.table_in_any_state(name)?;
    let source = SourceTable::capture(table, table.definition_with_on_demand_limits_at(metadata_as_of_us), statistics);
    // The creation time is truncated to milliseconds.
    let created_us = call.now_us - call.now_us.rem_euclid(1_000);
    let backup = Backup {
        id: tenant.backup_ids.next(seed, serial, created_us),
        name: input.backup_name.clone(),
        kind: BackupKind::User,
        created_us,
        visible_us: call.now_us,
        available_us,
        expires_us: None,
        source,
        size_bytes: next_statistics.bytes,
        store: store_id,
        snapshot,
        restoring_until_us: i64::MIN,
    };
    // The response always reports CREATING (BACKUP-CREATE-003).
    let details = backup.details(backup.arn(), "CREATING", call.now_us);
    survival::add_backup(tenant, storage, backup);
    service.schedule_status_change(available_us);
    Ok(CreateBackupOutput { backup_details: Some(details) })
}

/// `Backups are being enabled for the table: <name>. Please retry later` (ERRORS-007).
pub(crate) fn backups_being_enabled_error(name: &str) -> ServiceError {
    ServiceError::new(
        ErrorCode::ContinuousBackupsUnavailableException,
        format!("Backups are being enabled for the table: {name}. Please retry later"),
    )
}
