//! DeleteTable (TABLE-012..014). See [`crate::promises`] for its effect on backups.

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::table::{DeleteTableInput, DeleteTableOutput};

use super::describe_table::description;
use super::update_table::in_use_error;
use crate::quotas::{TableOperation, check_table_quotas};
use crate::service::{Call, Service};
use crate::storage::Pin;
use crate::table::{Deletion, Status};
use crate::tenant::table_name;

pub(crate) fn delete_table(
    service: &mut Service,
    call: &Call<'_>,
    input: &DeleteTableInput,
) -> Result<DeleteTableOutput, ServiceError> {
    let name = table_name(&input.table_name, call.caller)?;
    let serial = service.next_serial();
    let removed_us = call.now_us + service.choices.table_deletion_us(serial);
    let backups_allowed_until_us = removed_us.min(call.now_us + service.choices.deletion_grace_us(serial));
    // Disabling point-in-time recovery prevents the SYSTEM backup, so the backup is listed only once that is no longer
    // possible (SYSTEM-BACKUP-010).
    let system_backup_us = backups_allowed_until_us.max(call.now_us + service.choices.system_backup_us(serial));
    let system_backup_created_us = call.now_us + service.choices.system_backup_date_us(serial);
    // A quota error is returned below, after the errors about the table's state.
    let quota_check = check_table_quotas(service, call, TableOperation::Change);
    // The first commit that the SYSTEM backup will not contain.
    let first_excluded = service.commit_position();
    let tenant = service.tenant(call.caller);
    let table = tenant.table_in_any_state(name)?;
    let state = match table.status(call.now_us) {
        // AWS record 21.31 in `corpus/records`.
        Status::Creating if table.is_restoring(call.now_us) => {
            return Err(in_use_error(&format!("Table: {name} is being used.")));
        }
        Status::Creating => Some("created"),
        Status::Active | Status::Updating
            if table.index_being_created_or_deleted(call.now_us).is_some()
                || table.background.is_changing_any_index(call.now_us) =>
        {
            return Err(in_use_error("Cannot delete table while indexes are being created, updated, or deleted."));
        }
        Status::Updating => Some("updated"),
        Status::Active
            if table.background.is_changing_encryption(call.now_us) || table.warm.is_changing(call.now_us) =>
        {
            return Err(in_use_error(&format!("Table: {name} is in the process of being updated.")));
        }
        Status::Deleting => Some("deleted"),
        Status::Active if call.now_us < table.backed_up_until_us => Some("backed up"),
        Status::Active => None,
    };
    if let Some(state) = state {
        return Err(in_use_error(&format!("Table is being {state}: {name}")));
    }
    if table.definition.deletion_protection {
        return Err(ServiceError::validation(
            "Resource cannot be deleted as it is currently protected against deletion. Disable deletion protection \
             first.",
        )
        .citing("TABLE-014"));
    }
    quota_check?;
    let deletion = Deletion {
        requested_us: call.now_us,
        backups_allowed_until_us,
        system_backup_created_us,
        system_backup_us,
        first_excluded,
        system_backup_handled: false,
    };
    table.deletion = Some(deletion);
    let store = table.store;
    tenant.deletions.insert((removed_us, name.to_owned()));
    // The SYSTEM backup is taken while the table exists, even if it is listed only later.
    let backup_due_us = system_backup_us.min(removed_us);
    tenant.pending_system_backups.insert((backup_due_us, name.to_owned()));
    service.storage.disable_ttl(store);
    // The pin protects the items of the SYSTEM backup from garbage collection.
    service.storage.pin(store, Pin::Snapshot(deletion.snapshot()));
    service.schedule_status_change(backup_due_us);
    service.schedule_status_change(backups_allowed_until_us);
    service.schedule_status_change(removed_us);
    Ok(DeleteTableOutput { table_description: Some(description(service, call, name)?) })
}
