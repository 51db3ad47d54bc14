//! Rejects parameters for features that the model lacks, instead of ignoring them.

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::replica::ReplicationGroupUpdate;
use lookback_protocol::wire::table::{CreateTableInput, UpdateTableInput};

/// Rejects unsupported CreateTable parameters.
///
/// # Errors
/// A ValidationException that names the first one.
pub(crate) fn reject_unsupported_create_parameters(input: &CreateTableInput) -> Result<(), ServiceError> {
    // AWS record 23.9 in `corpus/records`.
    if input.global_table_source_arn.is_some() && input.resource_policy.is_none() {
        let text = "ResourcePolicy parameter is required for global table creation.";
        return Err(ServiceError::invalid_parameter(text));
    }
    reject_if_present(&[
        ("GlobalTableSourceArn", input.global_table_source_arn.is_some()),
        ("GlobalTableSettingsReplicationMode", input.global_table_settings_replication_mode.is_some()),
        ("VectorIndexes", input.vector_indexes.is_some()),
    ])
}

/// Rejects unsupported UpdateTable parameters.
///
/// # Errors
/// A ValidationException that names the first one.
pub(crate) fn reject_unsupported_update_parameters(input: &UpdateTableInput) -> Result<(), ServiceError> {
    reject_if_present(&[
        ("MultiRegionConsistency", input.multi_region_consistency.is_some()),
        ("GlobalTableWitnessUpdates", input.global_table_witness_updates.is_some()),
        ("GlobalTableSettingsReplicationMode", input.global_table_settings_replication_mode.is_some()),
        ("DisassociationProtectionEnabled", input.disassociation_protection_enabled.is_some()),
        ("VectorIndexUpdates", input.vector_index_updates.is_some()),
    ])
}

/// Rejects ReplicaUpdates, because no table has replicas (TABLE-031).
///
/// # Errors
/// DynamoDB's ValidationException if it would reject the request too, and otherwise one that names the parameter.
pub(crate) fn reject_replica_updates(
    updates: Option<&[ReplicationGroupUpdate]>,
    own_region: &str,
) -> Result<(), ServiceError> {
    for update in updates.unwrap_or_default() {
        let created = update.create.as_ref().map(|create| &create.region_name);
        let deleted = update.delete.as_ref().map(|delete| &delete.region_name);
        if created.or(deleted).is_some_and(|region| region == own_region) {
            return Err(ServiceError::validation(
                "Cannot add or delete the local region through ReplicaUpdates. Use CreateTable, DeleteTable, or \
                 UpdateTable as required.",
            ));
        }
        if deleted.is_some() {
            return Err(ServiceError::validation(
                "Replica specified in the Replica Update or Replica Delete action of the request was not found.",
            ));
        }
    }
    reject_if_present(&[("ReplicaUpdates", updates.is_some())])
}

fn reject_if_present(parameters: &[(&str, bool)]) -> Result<(), ServiceError> {
    match parameters.iter().find(|(_, is_present)| *is_present) {
        Some((parameter_name, _)) => Err(ServiceError::validation(format!(
            "{parameter_name} is not served here: leave it out. Lookback has no global tables or vector indexes"
        ))),
        None => Ok(()),
    }
}
