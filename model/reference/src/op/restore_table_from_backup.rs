//! RestoreTableFromBackup (clauses `RESTORE-*` in `corpus/clauses`).

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::restore::{RestoreTableFromBackupInput, RestoreTableFromBackupOutput};

use super::backup_by_arn::{BackupArnFault, backup_not_found, parse_backup_arn};
use super::start_restore::{RestorePlan, check_target_name_is_free, start_restore};
use crate::caller::Caller;
use crate::restore::{Overrides, restored_definition};
use crate::service::{Call, Service};
use crate::table::{Billing, RestoreOrigin};

pub(crate) fn restore_table_from_backup(
    service: &mut Service,
    call: &Call<'_>,
    input: &RestoreTableFromBackupInput,
) -> Result<RestoreTableFromBackupOutput, ServiceError> {
    let target = &input.target_table_name;
    let parsed_arn = parse_backup_arn(&input.backup_arn, call.caller);
    // Even a region that cannot exist is another one (AWS record 20.9 in `corpus/records`).
    if matches!(parsed_arn, Ok(_) | Err(BackupArnFault::Part))
        && input.backup_arn.split(':').nth(3) != Some(&call.caller.region)
        && input.sse_specification_override.is_none()
    {
        return Err(ServiceError::validation(
            "Invalid Request: sseSpecificationOverride must be provided for cross-region restores",
        ));
    }
    let parsed_arn = parsed_arn?;
    let arn = parsed_arn.text;
    let mut indexes = input.global_secondary_index_override.iter().flatten();
    if indexes.any(|index| index.warm_throughput.is_some()) {
        return Err(ServiceError::invalid_parameter(
            "WarmThroughput is not supported on Global Secondary Indexes via RestoreTableFromBackup",
        ));
    }
    let owner = Caller::new(call.caller.account.as_str(), parsed_arn.region);
    service.apply_due_changes(&owner);
    let backup = service
        .tenants
        .get(&owner)
        .and_then(|tenant| tenant.backup(&parsed_arn.key, call.now_us))
        .ok_or_else(|| backup_not_found(arn))?;
    let overrides = Overrides {
        billing: input.billing_mode_override.as_deref().map(Billing::from_name),
        throughput: input.provisioned_throughput_override.as_ref(),
        on_demand: input.on_demand_throughput_override.as_ref(),
        global_indexes: input.global_secondary_index_override.as_deref(),
        local_indexes: input.local_secondary_index_override.as_deref(),
        encryption: input.sse_specification_override.as_ref(),
    };
    let definition = restored_definition(&backup.source.definition, &overrides, call.caller)?;
    let plan = RestorePlan {
        definition,
        source: backup.store,
        snapshot: backup.snapshot,
        origin: RestoreOrigin {
            source_backup_arn: Some(arn.to_owned()),
            source_table_arn: backup.source.arn.clone(),
            restored_to_us: backup.created_us,
        },
    };
    let (available_us, restoring_until_us) = (backup.available_us, backup.restoring_until_us);
    check_target_name_is_free(service, call, target)?;
    let in_use = |text: &str| Err(ServiceError::new(ErrorCode::BackupInUseException, format!("{text}: {arn}")));
    if call.now_us < available_us {
        return in_use("Backup is being created");
    }
    if call.now_us < restoring_until_us {
        return in_use("Backup is being used to restore another table");
    }
    let (description, active_us) = start_restore(service, call, target, plan)?;
    if let Some(backup) = service.tenant(&owner).backups.get_mut(&parsed_arn.key) {
        backup.restoring_until_us = active_us;
    }
    Ok(RestoreTableFromBackupOutput { table_description: Some(description) })
}
