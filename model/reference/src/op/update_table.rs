//! UpdateTable (TABLE-009, -010, -011, -015, -020, -024).

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::index::UpdateGlobalSecondaryIndexAction;
use lookback_protocol::wire::table::{TableDescription, UpdateTableInput, UpdateTableOutput};
use lookback_protocol::wire::throughput::OnDemandThroughput;

use super::describe_table::description;
use super::update_capacity::{
    begin_index_changes, change_billing, check_capacity_quotas, indexes_with_new_capacity, record_capacity_changes,
    reject_unchanged_index_capacity,
};
use super::update_combinations::check_combination;
use super::update_indexes::{
    IndexTimes, cancels_index_in_progress, change_indexes, check_new_indexes_are_defined, check_one_action_per_index,
    check_single_online_change,
};
use crate::promises::rate_limits::Throttling;
use crate::quotas::{TableOperation, check_class_change_quota, check_protection_change_interval, check_table_quotas};
use crate::service::{Call, Service};
use crate::table::{
    Definition, Policy, Status, Table, Tags, WarmThroughputTimes, check_throughput_bounds, encryption,
    reject_replica_updates, reject_unsupported_update_parameters, stream,
};
use crate::tenant::table_name;

pub(crate) fn update_table(
    service: &mut Service,
    call: &Call<'_>,
    mut input: UpdateTableInput,
) -> Result<UpdateTableOutput, ServiceError> {
    // The undocumented TableThroughputMode is another name for BillingMode (AWS record 23.9 in `corpus/records`).
    input.billing_mode = input.billing_mode.or(input.table_throughput_mode.take());
    let input = &input;
    let name = table_name(&input.table_name, call.caller)?;
    if changes_nothing(input) {
        return Err(ServiceError::validation(
            "At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, GlobalSecondaryIndexUpdates, \
             SSESpecification, ReplicaUpdates, MultiAccountReplicaReady, ReplicaTransitRoleArn, \
             MultiRegionConsistency, DeletionProtectionEnabled, OnDemandThroughput, WarmThroughput or TableClass is \
             required",
        ));
    }
    check_throughput_bounds(input.provisioned_throughput.as_ref())?;
    reject_unsupported_update_parameters(input)?;
    let updates = input.global_secondary_index_updates.as_deref().unwrap_or_default();
    check_one_action_per_index(updates)?;
    check_single_online_change(updates)?;
    check_combination(input, updates)?;
    check_new_indexes_are_defined(input)?;
    let serial = service.next_serial();
    let updated_us = call.now_us + service.choices.table_update_us(serial);
    let backfill_us = call.now_us + service.choices.index_allocation_us(serial);
    let index_times = IndexTimes {
        now_us: call.now_us,
        backfill_us,
        active_us: backfill_us + service.choices.index_backfill_us(serial),
        removed_us: call.now_us + service.choices.index_deletion_us(serial),
    };
    let index_lag = service.choices.global_index_lag(serial);
    let index_updated_us = call.now_us + service.choices.index_update_us(serial);
    // An index that changes together with its table is UPDATING for as long as the table (record 21.9).
    let index_end_us = if keeps_table_status(input) { index_updated_us } else { updated_us };
    let warm_times = WarmThroughputTimes {
        now_us: call.now_us,
        updated_us,
        index_updated_us: index_end_us,
        warm_us: call.now_us + service.choices.warm_throughput_change_us(serial),
    };
    let encrypted_us = call.now_us + service.choices.encryption_change_us(serial);
    let throttling = service.throttling();
    let quota_check = check_table_quotas(service, call, TableOperation::Change);
    let table = service.tenant(call.caller).table_for_settings(name, call.now_us)?;
    let in_use_reason = match table.status(call.now_us) {
        Status::Active | Status::Updating if cancels_index_in_progress(table, updates, call.now_us)? => None,
        Status::Active => None,
        Status::Updating if is_accepted_while_updating(input) => None,
        Status::Updating if input.provisioned_throughput.is_some() => {
            Some(format!("Table IOPS are currently being updated. Table: {name}"))
        }
        Status::Updating => Some(format!("Table is being updated: {name}")),
        Status::Creating => Some(format!("Table is being created: {name}")),
        Status::Deleting => Some(format!("Table is being deleted: {name}")),
    };
    if let Some(reason) = in_use_reason {
        return Err(in_use_error(&reason));
    }
    let is_busy = |index: &&str| table.background.is_changing_index(index, call.now_us);
    if let Some(index) = indexes_with_new_capacity(input).find(is_busy) {
        return Err(in_use_error(&format!("Index is being updated. Table: {name} Index: {index}")));
    }
    quota_check?;
    reject_replica_updates(input.replica_updates.as_deref(), &call.caller.region)?;
    reject_unchanged_index_capacity(&table.definition, input)?;
    let store = table.store;
    let mut definition = (*table.definition).clone();
    change_billing(&mut definition, input, &call.caller.region)?;
    change_stream(&mut definition, input, name)?;
    if input.sse_specification.is_some() {
        definition.encryption = encryption(input.sse_specification.as_ref(), call.caller)?;
        if definition.encryption != table.definition.encryption && table.background.is_changing_encryption(call.now_us)
        {
            return Err(in_use_error("Server-Side Encryption is still being updated"));
        }
    }
    if let Some(protection) = input.deletion_protection_enabled {
        definition.deletion_protection = protection;
    }
    if let Some(class) = &input.table_class {
        definition.infrequent_access = class == "STANDARD_INFREQUENT_ACCESS";
    }
    let added_indexes = change_indexes(&mut definition, input, updates, index_times)?;
    definition.check_index_names_and_projections()?;
    let warm_throughput = table.warm.updated(input, &definition, warm_times)?;
    check_capacity_quotas(table, &definition, call.now_us)?;
    check_change_quotas(throttling, table, &definition, call.now_us)?;
    begin_index_changes(table, &definition, input, call.now_us, index_end_us);
    record_capacity_changes(table, &definition, call.now_us, index_end_us);
    record_setting_changes(table, &definition, call.now_us);
    let removed_indexes: Vec<String> = definition
        .global_indexes
        .iter()
        .filter(|global| global.removed_us == Some(index_times.removed_us))
        .map(|global| global.index.name.clone())
        .collect();
    table.insights.retain(|index, _| index.as_ref().is_none_or(|name| !removed_indexes.contains(name)));
    table.index_throughput_changes.retain(|index, _| !removed_indexes.contains(index));
    let mut due_times_us = Vec::new();
    if indexes_with_new_capacity(input).next().is_some() {
        due_times_us.push(index_end_us);
    }
    if input.sse_specification.is_some() {
        let before = table.definition.encryption.clone();
        table.background.change_encryption(before, call.now_us, encrypted_us);
        due_times_us.push(encrypted_us);
    }
    let new_encryption = input.sse_specification.as_ref().and(definition.encryption.clone());
    table.set_definition(definition);
    table.warm = warm_throughput;
    if !keeps_table_status(input) {
        table.updating_until_us = if !added_indexes.is_empty() {
            index_times.backfill_us
        } else if !removed_indexes.is_empty() {
            index_times.removed_us
        } else {
            updated_us
        };
        due_times_us.push(table.updating_until_us);
    }
    if !added_indexes.is_empty() {
        due_times_us.push(index_times.active_us);
    }
    if input.warm_throughput.is_some() || index_changes(input).any(|it| it.warm_throughput.is_some()) {
        due_times_us.push(warm_times.warm_us);
    }
    for due_us in due_times_us {
        service.schedule_status_change(due_us);
    }
    let store = service.storage.store_mut(store);
    for index in added_indexes {
        store.add_index(index.with_lag(index_lag));
    }
    for name in removed_indexes {
        store.remove_index(&name);
    }
    if let Some(encryption) = new_encryption {
        service.note_key(call.caller, &encryption.key_arn);
    }
    let mut description = description(service, call, name)?;
    show_removed_limits(&mut description, input);
    Ok(UpdateTableOutput { table_description: Some(description) })
}

/// The response repeats the -1 by which the request has removed an on-demand maximum (record 23.9).
fn show_removed_limits(description: &mut TableDescription, input: &UpdateTableInput) {
    let show = |shown: &mut Option<OnDemandThroughput>, given: &Option<OnDemandThroughput>| {
        let Some(given) = given else { return };
        let shown = shown.get_or_insert_default();
        shown.max_read_request_units = shown.max_read_request_units.or(given.max_read_request_units);
        shown.max_write_request_units = shown.max_write_request_units.or(given.max_write_request_units);
    };
    show(&mut description.on_demand_throughput, &input.on_demand_throughput);
    for index in description.global_secondary_indexes.iter_mut().flatten() {
        let is_its = |change: &&UpdateGlobalSecondaryIndexAction| index.index_name.as_ref() == Some(&change.index_name);
        if let Some(change) = index_changes(input).find(is_its) {
            show(&mut index.on_demand_throughput, &change.on_demand_throughput);
        }
    }
}

/// Whether a request asks for no change at all (TABLE-009).
fn changes_nothing(input: &UpdateTableInput) -> bool {
    let unchanged = UpdateTableInput {
        table_name: input.table_name.clone(),
        attribute_definitions: input.attribute_definitions.clone(),
        // An empty list is not a change.
        global_secondary_index_updates: input.global_secondary_index_updates.clone().filter(Vec::is_empty),
        ..UpdateTableInput::default()
    };
    *input == unchanged
}

/// Whether a request changes only what leaves the table's status as it is (TABLE-009).
fn keeps_table_status(input: &UpdateTableInput) -> bool {
    let mut rest = UpdateTableInput {
        deletion_protection_enabled: None,
        on_demand_throughput: None,
        sse_specification: None,
        warm_throughput: None,
        ..input.clone()
    };
    if let Some(updates) = &mut rest.global_secondary_index_updates {
        updates.retain(|it| it.update.is_none());
    }
    changes_nothing(&rest)
}

/// Whether a request changes only what an UPDATING table lets change (TABLE-009).
fn is_accepted_while_updating(input: &UpdateTableInput) -> bool {
    changes_nothing(&UpdateTableInput {
        deletion_protection_enabled: None,
        sse_specification: None,
        warm_throughput: None,
        ..input.clone()
    })
}

/// The changes of existing global indexes, without creations and deletions.
pub(super) fn index_changes(input: &UpdateTableInput) -> impl Iterator<Item = &UpdateGlobalSecondaryIndexAction> {
    let updates = input.global_secondary_index_updates.iter().flatten();
    updates.filter_map(|it| it.update.as_ref())
}

/// The ResourceInUseException for a request to change or delete a table that is busy.
pub(super) fn in_use_error(reason: &str) -> ServiceError {
    ServiceError::new(
        ErrorCode::ResourceInUseException,
        format!("Attempt to change a resource which is still in use: {reason}"),
    )
}

fn change_stream(definition: &mut Definition, input: &UpdateTableInput, name: &str) -> Result<(), ServiceError> {
    if input.stream_specification.is_none() {
        return Ok(());
    }
    let wanted = stream(input.stream_specification.as_ref())?;
    match (&definition.stream, &wanted) {
        (Some(_), Some(_)) => {
            return Err(ServiceError::validation(format!("Table already has an enabled stream: TableName: {name}")));
        }
        (None, None) => {
            return Err(ServiceError::validation(format!("Table has no stream to disable: TableName: {name}")));
        }
        _ => definition.stream = wanted,
    }
    Ok(())
}

/// Enforces the quotas on how often settings may change.
fn check_change_quotas(
    throttling: Throttling,
    table: &Table,
    definition: &Definition,
    now_us: i64,
) -> Result<(), ServiceError> {
    let before = &table.definition;
    if definition.infrequent_access != before.infrequent_access {
        check_class_change_quota(table, now_us)?;
    }
    if definition.deletion_protection != before.deletion_protection {
        check_protection_change_interval(throttling, table, now_us)?;
    }
    Ok(())
}

/// Records what changed and when, for DescribeTable and for the quotas on changes. A newly enabled stream starts
/// without tags or a policy.
fn record_setting_changes(table: &mut Table, definition: &Definition, now_us: i64) {
    if definition.billing != table.definition.billing {
        table.clear_on_demand_history();
    } else if definition.on_demand != table.definition.on_demand {
        table.record_on_demand_limits(now_us);
    }
    if definition.infrequent_access != table.definition.infrequent_access {
        table.remember_class_change(now_us);
    }
    if table.definition.deletion_protection != definition.deletion_protection {
        table.protection_changed_us = Some(now_us);
    }
    if definition.stream.is_some() && table.definition.stream.is_none() {
        table.stream_since_us = now_us;
        table.stream_tags = Tags::default();
        table.stream_policy = Policy::default();
    }
}
