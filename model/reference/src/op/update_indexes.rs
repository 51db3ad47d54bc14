//! The rules for GlobalSecondaryIndexUpdates in UpdateTable (TABLE-010, -011).

use std::collections::BTreeSet;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::index::GlobalSecondaryIndexUpdate;
use lookback_protocol::wire::table::{AttributeDefinition, UpdateTableInput};

use crate::storage::IndexStore;
use crate::table::{
    Billing, Definition, GLOBAL_INDEXES_MAX, GlobalIndex, Table, attribute_types, changed_on_demand_limits,
    check_definition_count, global_key_schema, index, index_throughput, new_index_on_demand_limits,
};

/// Each entry must have exactly one action, and each index at most one entry.
pub(super) fn check_one_action_per_index(updates: &[GlobalSecondaryIndexUpdate]) -> Result<(), ServiceError> {
    let mut names = BTreeSet::new();
    for update in updates {
        let updated = update.update.as_ref().map(|action| &action.index_name);
        let created = update.create.as_ref().map(|action| &action.index_name);
        let deleted = update.delete.as_ref().map(|action| &action.index_name);
        let mut requested = [updated, created, deleted].into_iter().flatten();
        let Some(name) = requested.next() else {
            return Err(ServiceError::invalid_parameter(
                "One of GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create, \
                 GlobalSecondaryIndexUpdate.Delete must not be null",
            )
            .citing("API-022"));
        };
        if requested.next().is_some() {
            return Err(ServiceError::invalid_parameter(
                "Only one global secondary index action is allowed per GlobalSecondaryIndexUpdate object",
            )
            .citing("API-022"));
        }
        if !names.insert(name) {
            return Err(ServiceError::invalid_parameter(format_args!(
                "Only one global secondary index update per index is allowed simultaneously. Index: {name}"
            ))
            .citing("API-022"));
        }
    }
    Ok(())
}

/// A request that creates an index must have definitions, which is checked before the table is looked for (AWS record
/// 23.9 in `corpus/records`).
pub(super) fn check_new_indexes_are_defined(input: &UpdateTableInput) -> Result<(), ServiceError> {
    let updates = input.global_secondary_index_updates.iter().flatten();
    for create in updates.filter_map(|update| update.create.as_ref()) {
        let Some(definitions) = &input.attribute_definitions else {
            return Err(ServiceError::invalid_parameter(format_args!(
                "AttributeDefinitions is not specified for index: {}",
                create.index_name
            ))
            .citing("VALIDATION-026"));
        };
        check_definition_count(&create.key_schema, definitions)?;
    }
    Ok(())
}

/// One call may create or delete at most one index, which DynamoDB calls an online index operation (TABLE-010).
pub(super) fn check_single_online_change(updates: &[GlobalSecondaryIndexUpdate]) -> Result<(), ServiceError> {
    let is_online_change = |update: &&GlobalSecondaryIndexUpdate| update.create.is_some() || update.delete.is_some();
    match updates.iter().filter(is_online_change).count() {
        0 | 1 => Ok(()),
        _ => Err(too_many_online_changes_error()),
    }
}

/// Whether the updates delete the index that is being created, which even an UPDATING table allows (TABLE-010). Any
/// other creation or deletion of an index while one is in progress fails with LimitExceededException, also on an ACTIVE
/// table.
pub(super) fn cancels_index_in_progress(
    table: &Table,
    updates: &[GlobalSecondaryIndexUpdate],
    now_us: i64,
) -> Result<bool, ServiceError> {
    let Some(changing) = table.index_being_created_or_deleted(now_us) else {
        return Ok(false);
    };
    let deletes_index_being_created = |update: &GlobalSecondaryIndexUpdate| {
        let name = update.delete.as_ref().map(|delete| &delete.index_name);
        changing.removed_us.is_none() && name == Some(&changing.index.name)
    };
    if updates.iter().any(deletes_index_being_created) {
        return Ok(true);
    }
    let is_online_change = |update: &GlobalSecondaryIndexUpdate| update.create.is_some() || update.delete.is_some();
    match updates.iter().any(is_online_change) {
        true => Err(too_many_online_changes_error()),
        false => Ok(false),
    }
}

/// When the changes of indexes that a request begins reach their next state.
#[derive(Clone, Copy)]
pub(super) struct IndexTimes {
    pub now_us: i64,
    pub backfill_us: i64,
    pub active_us: i64,
    pub removed_us: i64,
}

/// Creates, updates and deletes global indexes. Returns the new indexes, which need a backfill.
pub(super) fn change_indexes(
    definition: &mut Definition,
    input: &UpdateTableInput,
    updates: &[GlobalSecondaryIndexUpdate],
    times: IndexTimes,
) -> Result<Vec<IndexStore>, ServiceError> {
    let mut added = Vec::new();
    for update in updates {
        if let Some(create) = &update.create {
            // The request must define all key attributes of a new index, even those that the table already defines.
            let requested_attributes = input.attribute_definitions.as_deref().unwrap_or_default();
            let types_by_attribute = attribute_types(requested_attributes)?;
            let redefines = |existing: &AttributeDefinition| {
                let mut attributes = requested_attributes.iter();
                attributes.any(|attribute| attribute.attribute_name == existing.attribute_name && attribute != existing)
            };
            if definition.attribute_definitions().iter().any(redefines) {
                return Err(ServiceError::invalid_parameter(
                    "Attributes cannot be redefined. Please check that your attribute has the same type as previously \
                     defined.",
                ));
            }
            let schema = global_key_schema(&create.key_schema, &types_by_attribute)?;
            let index = index(&create.index_name, schema, &create.projection)?;
            if definition.indexes().any(|existing| existing.name == index.name) {
                return Err(ServiceError::validation("Attempting to create an index which already exists"));
            }
            if definition.global_indexes_not_being_deleted().count() >= GLOBAL_INDEXES_MAX {
                return Err(ServiceError::new(
                    ErrorCode::LimitExceededException,
                    format!(
                        "Subscriber limit exceeded: Number of global secondary indexes exceeds per-table limit of \
                         {GLOBAL_INDEXES_MAX}"
                    ),
                ));
            }
            let requested_throughput = create.provisioned_throughput.as_ref();
            if definition.billing == Billing::Provisioned && requested_throughput.is_none() {
                return Err(ServiceError::invalid_parameter(format_args!(
                    "Both ReadCapacityUnits and WriteCapacityUnits must be specified for index: {}",
                    index.name
                ))
                .citing("TABLE-005"));
            }
            added.push(definition.index_store(&index));
            definition.global_indexes.push(GlobalIndex {
                throughput: index_throughput(&index.name, definition.billing, requested_throughput)?,
                on_demand: new_index_on_demand_limits(
                    &index.name,
                    definition.billing,
                    create.on_demand_throughput.as_ref(),
                )?,
                backfill_us: times.backfill_us,
                active_us: times.active_us,
                removed_us: None,
                index,
            });
        }
        if let Some(delete) = &update.delete {
            let name = &delete.index_name;
            if definition.local_indexes.iter().any(|local| local.name == *name) {
                return Err(ServiceError::validation(format!(
                    "Cannot delete an index that is not a GlobalSecondaryIndex: {name}"
                )));
            }
            let global = index_mut(definition, name, &input.table_name)?;
            global.removed_us = Some(times.removed_us);
            if times.now_us < global.active_us {
                global.active_us = i64::MAX;
            }
        }
        if let Some(change) = &update.update {
            let billing = definition.billing;
            let global = index_mut(definition, &change.index_name, &input.table_name)?;
            if change.provisioned_throughput.is_some() {
                global.throughput =
                    index_throughput(&change.index_name, billing, change.provisioned_throughput.as_ref())?;
            }
            if let Some(given) = &change.on_demand_throughput {
                let (resource, current) = (format!("index {}", change.index_name), global.on_demand.as_ref());
                global.on_demand = changed_on_demand_limits(&resource, billing, current, given)?;
            }
        }
    }
    Ok(added)
}

fn too_many_online_changes_error() -> ServiceError {
    ServiceError::new(
        ErrorCode::LimitExceededException,
        "Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table",
    )
}

fn index_mut<'a>(definition: &'a mut Definition, name: &str, table: &str) -> Result<&'a mut GlobalIndex, ServiceError> {
    definition
        .global_indexes
        .iter_mut()
        .find(|global| global.index.name == name && global.removed_us.is_none())
        .ok_or_else(|| {
            ServiceError::new(
                ErrorCode::ResourceNotFoundException,
                format!("Requested resource not found: Index {name} for table {table}"),
            )
        })
}
