//! What UpdateTable does to the billing mode and to capacity (TABLE-005, -006, -022).

use std::sync::Arc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::index::{GlobalSecondaryIndexUpdate, UpdateGlobalSecondaryIndexAction};
use lookback_protocol::wire::table::UpdateTableInput;

use super::update_table::index_changes;
use crate::quotas::{check_decrease_quota, check_on_demand_switch_quota};
use crate::table::{
    Billing, Definition, IndexChange, Status, Table, Throughput, changed_on_demand_limits, check_throughput_limit,
    index_throughput, table_throughput,
};

/// Changes the billing mode and the capacity of the table, and of its global indexes if the mode changes.
pub(super) fn change_billing(
    definition: &mut Definition,
    input: &UpdateTableInput,
    region: &str,
) -> Result<(), ServiceError> {
    let billing = input.billing_mode.as_deref().map_or(definition.billing, Billing::from_name);
    let switches_billing_mode = billing != definition.billing;
    let requested_throughput = input.provisioned_throughput.as_ref();
    if switches_billing_mode || requested_throughput.is_some() {
        if let (Some(_), None, Billing::Provisioned) | (Some(_), Some(_), Billing::PayPerRequest) =
            (&input.billing_mode, requested_throughput, billing)
        {
            let (verb, mode) = (if requested_throughput.is_some() { "cannot" } else { "must" }, billing.name());
            return Err(ServiceError::invalid_parameter(format_args!(
                "ProvisionedThroughput {verb} be specified when BillingMode is {mode}"
            ))
            .citing("TABLE-005"));
        }
        let throughput = table_throughput(billing, requested_throughput)?;
        if !switches_billing_mode && throughput == definition.throughput {
            return Err(ServiceError::validation(format!(
                "The provisioned throughput for the table will not change. The requested value equals the current \
                 value. Current ReadCapacityUnits provisioned for the table: {}. Requested ReadCapacityUnits: {}. \
                 Current WriteCapacityUnits provisioned for the table: {}. Requested WriteCapacityUnits: {}. Refer to \
                 the Amazon DynamoDB Developer Guide for current limits and how to request higher limits.",
                definition.throughput.read, throughput.read, definition.throughput.write, throughput.write
            )));
        }
        check_throughput_limit(throughput, region)?;
        definition.throughput = throughput;
    }
    if switches_billing_mode {
        definition.billing = billing;
        definition.on_demand = None;
        for global in &mut definition.global_indexes {
            global.on_demand = None;
            let requested_throughput = index_changes(input)
                .find(|update| update.index_name == global.index.name)
                .and_then(|update| update.provisioned_throughput.as_ref());
            global.throughput = match billing {
                Billing::PayPerRequest => Throughput::default(),
                Billing::Provisioned => index_throughput(&global.index.name, billing, requested_throughput)?,
            };
        }
    }
    if let Some(given) = &input.on_demand_throughput {
        let current = definition.on_demand.as_ref();
        definition.on_demand = changed_on_demand_limits("table", billing, current, given)?;
    }
    Ok(())
}

/// Rejects a request that does nothing but give one global index the capacity that it has (AWS record 22.23 in
/// `corpus/records`).
pub(super) fn reject_unchanged_index_capacity(
    definition: &Definition,
    input: &UpdateTableInput,
) -> Result<(), ServiceError> {
    for global in definition.global_indexes_not_being_deleted() {
        let name = &global.index.name;
        let update = UpdateGlobalSecondaryIndexAction {
            index_name: name.clone(),
            provisioned_throughput: Some(global.throughput.to_wire()),
            ..UpdateGlobalSecondaryIndexAction::default()
        };
        let unchanged = UpdateTableInput {
            table_name: input.table_name.clone(),
            global_secondary_index_updates: Some(vec![GlobalSecondaryIndexUpdate {
                update: Some(update),
                ..GlobalSecondaryIndexUpdate::default()
            }]),
            ..UpdateTableInput::default()
        };
        if *input == unchanged {
            return Err(ServiceError::validation(format!(
                "The provisioned throughput for the index {name} will not change. The requested value equals the \
                 current value."
            )));
        }
    }
    Ok(())
}

/// The global indexes whose provisioned capacity an update changes, each with its capacity before and after it.
fn changed_indexes<'a>(
    before: &'a Definition,
    after: &'a Definition,
) -> impl Iterator<Item = (&'a str, Throughput, Throughput)> {
    // An update appends indexes and marks them as removed, so the others keep their positions.
    let pairs = before.global_indexes.iter().zip(&after.global_indexes);
    pairs
        .filter(|(old, new)| old.throughput != new.throughput)
        .map(|(old, new)| (old.index.name.as_str(), old.throughput, new.throughput))
}

/// Enforces the quotas on switches to on-demand and on decreases, which the table and each index have for themselves
/// (TABLE-022; records 22.21, 22.24).
pub(super) fn check_capacity_quotas(table: &Table, after: &Definition, now_us: i64) -> Result<(), ServiceError> {
    let before = &table.definition;
    if before.billing != after.billing {
        return match after.billing {
            Billing::PayPerRequest => check_on_demand_switch_quota(table, now_us),
            Billing::Provisioned => Ok(()),
        };
    }
    if after.throughput.has_fewer_units_than(before.throughput) {
        check_decrease_quota(table.throughput_changes, now_us)?;
    }
    for (name, old, new) in changed_indexes(before, after) {
        if new.has_fewer_units_than(old) {
            check_decrease_quota(table.throughput_changes_of(name), now_us)?;
        }
    }
    Ok(())
}

/// Records a change of the billing mode or of capacity, for DescribeTable and for the quotas. The table's change is
/// dated now, and that of an index at `index_end_us`, when it ends (records 21.9, 22.22).
pub(super) fn record_capacity_changes(table: &mut Table, after: &Definition, now_us: i64, index_end_us: i64) {
    let before = Arc::clone(&table.definition);
    // A change beside a running one must not reveal the new capacity early.
    if table.status(now_us) != Status::Updating {
        table.throughput_before = (after.billing == before.billing).then_some(before.throughput);
    }
    if after.billing != before.billing {
        table.billing_switched_us = Some(now_us);
        if after.billing == Billing::PayPerRequest {
            table.remember_switch_to_on_demand(now_us);
        }
        return;
    }
    table.throughput_changes.record(before.throughput, after.throughput, now_us);
    for (name, old, new) in changed_indexes(&before, after) {
        let changes = table.index_throughput_changes.entry(name.to_owned());
        changes.or_default().record(old, new, index_end_us);
    }
}

/// Turns the global indexes whose capacity or on-demand maxima a request changes UPDATING until `end_us`. They report
/// their earlier capacity meanwhile, unless the billing mode changes too (record 21.9).
pub(super) fn begin_index_changes(
    table: &mut Table,
    after: &Definition,
    input: &UpdateTableInput,
    now_us: i64,
    end_us: i64,
) {
    let before = Arc::clone(&table.definition);
    let reported = if before.billing == after.billing { &*before } else { after };
    for global in &reported.global_indexes {
        let name = &global.index.name;
        if indexes_with_new_capacity(input).any(|it| it == name) {
            let change =
                IndexChange { end_us, throughput: global.throughput, changes: table.throughput_changes_of(name) };
            table.background.change_index(name, now_us, change);
        }
    }
}

/// The names of the global indexes that get another capacity or other on-demand maxima.
pub(super) fn indexes_with_new_capacity(input: &UpdateTableInput) -> impl Iterator<Item = &str> {
    index_changes(input)
        .filter(|it| it.provisioned_throughput.is_some() || it.on_demand_throughput.is_some())
        .map(|it| it.index_name.as_str())
}
