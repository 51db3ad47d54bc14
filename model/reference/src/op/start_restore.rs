//! The steps shared by both kinds of restore: checking the target name and creating the table.

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::table::TableDescription;

use crate::arn::Arn;
use crate::quotas::{TableOperation, check_table_quotas};
use crate::service::{Call, NewTable, Service, internal_error};
use crate::storage::{Restore, StoreId};
use crate::storage::{Snapshot, Store};
use crate::table::{Billing, Definition, RestoreOrigin, Table, Tags, ThroughputChanges};

/// The limit on concurrent restores per account (RESTORE-028, AWS record 2.26 in `corpus/records`).
const CONCURRENT_RESTORES_MAX: usize = 50;

/// A validated restore: the new table's settings and the item versions to copy.
pub(crate) struct RestorePlan {
    pub definition: Definition,
    pub source: StoreId,
    pub snapshot: Snapshot,
    pub origin: RestoreOrigin,
}

/// The target must be a new name (RESTORE-005, -012, -013).
pub(crate) fn check_target_name_is_free(
    service: &mut Service,
    call: &Call<'_>,
    target: &str,
) -> Result<(), ServiceError> {
    let Some(table) = service.tenant(call.caller).tables.get(target) else {
        return Ok(());
    };
    let origin = table.restored.as_ref().filter(|_| table.is_restoring(call.now_us));
    Err(match origin.map(|origin| origin.source_backup_arn.as_ref()) {
        Some(Some(arn)) => ServiceError::new(
            ErrorCode::TableInUseException,
            format!("Table: {target} is already being restored from backup: {arn}"),
        ),
        Some(None) => ServiceError::new(
            ErrorCode::TableInUseException,
            format!("Table is in the process of being created: {target}"),
        ),
        None => ServiceError::new(ErrorCode::TableAlreadyExistsException, format!("Table already exists: {target}")),
    })
}

/// Creates the table and starts copying items. Returns its description and the time at which it becomes ACTIVE.
pub(crate) fn start_restore(
    service: &mut Service,
    call: &Call<'_>,
    target: &str,
    plan: RestorePlan,
) -> Result<(TableDescription, i64), ServiceError> {
    if service.tenant(call.caller).restores.len() >= CONCURRENT_RESTORES_MAX {
        return Err(ServiceError::new(
            ErrorCode::LimitExceededException,
            "Subscriber limit exceeded: Only 50 restore operations can be done simultaneously",
        ));
    }
    check_table_quotas(service, call, TableOperation::Restore)?;
    let RestorePlan { definition, source, snapshot, origin } = plan;
    let serial = service.next_serial();
    let request_position = service.allocate_commit_position();
    let item_count = service.storage.store(source).item_count();
    let source_arn = Arn::parse(&origin.source_table_arn);
    let delay_us = match source_arn.is_some_and(|it| it.region != call.caller.region) {
        true => service.choices.cross_region_delay_us(serial),
        false => 0,
    };
    let table = NewTable {
        name: target.to_owned(),
        serial,
        creation_us: service.choices.restore_us(serial, item_count) + delay_us,
        restored: Some(origin),
        definition,
        store: Store::new(call.now_us, service.choices.backup_read_tolerance_us()),
        tags: Tags::default(),
    };
    let (description, active_us) = service.add_table(call, table);
    let lowers_capacity = service.choices.restore_lowers_capacity();
    let found_us = call.now_us + service.choices.restore_target_found_us(serial);
    let tenant = service.tenant(call.caller);
    tenant.restores.insert((active_us, target.to_owned()));
    let table = tenant.tables.get_mut(target).ok_or_else(internal_error)?;
    table.found_by_backups_us = found_us;
    if lowers_capacity {
        record_capacity_of_restore(table, active_us);
    }
    let target = table.store;
    service.storage.restore(Restore { target, source, snapshot, request_position, active_us, last_copied_key: None });
    Ok((description, active_us))
}

/// Records the changes of capacity with which a restore ends. An on-demand table reports none, but its global indexes
/// do (AWS records S5, 21.27 and 21.28 in `corpus/records`).
fn record_capacity_of_restore(table: &mut Table, active_us: i64) {
    let definition = &table.definition;
    if definition.billing == Billing::Provisioned {
        table.throughput_changes = ThroughputChanges::after_restore(definition.throughput, active_us);
    }
    for global in &definition.global_indexes {
        let changes = ThroughputChanges::after_restore(global.throughput, active_us);
        let name = global.index.name.clone();
        table.index_throughput_changes.insert(name, changes);
    }
}
