//! CreateTable (TABLE-001..008).

use std::collections::BTreeMap;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::time::MILLISECOND_US;
use lookback_protocol::wire::table::{CreateTableInput, CreateTableOutput};

use crate::op::describe_table::description;
use crate::op::tag::merge_and_validate_tags;
use crate::op::update_table::in_use_error;
use crate::quotas::{TableOperation, check_table_quotas};
use crate::service::{Call, NewTable, Service};
use crate::storage::Store;
use crate::table::{
    Definition, Policy, PolicyRevision, Status, Table, Tags, WarmThroughputState, canonical_policy,
    check_throughput_limit, reject_unsupported_create_parameters,
};
use crate::tenant::table_name;

pub(crate) fn create_table(
    service: &mut Service,
    call: &Call<'_>,
    input: &CreateTableInput,
) -> Result<CreateTableOutput, ServiceError> {
    let name = table_name(&input.table_name, call.caller)?.to_owned();
    reject_unsupported_create_parameters(input)?;
    let definition = Definition::from_create(input, call.caller)?;
    check_throughput_limit(definition.throughput, &call.caller.region)?;
    let warm_throughput = WarmThroughputState::from_create(input, &definition)?;
    let tags = merge_and_validate_tags(&BTreeMap::new(), input.tags.as_deref().unwrap_or_default())?;
    let policy = input.resource_policy.as_deref().map(|text| canonical_policy(text, call.caller)).transpose()?;
    if let Some(existing) = service.tenant(call.caller).tables.get(&name) {
        return Err(name_in_use(existing, call.now_us));
    }
    let indexed = definition.indexes().next().is_some();
    check_table_quotas(service, call, TableOperation::Create { indexed })?;
    let serial = service.next_serial();
    let table = NewTable {
        name: name.clone(),
        serial,
        creation_us: service.choices.table_creation_us(serial, indexed),
        restored: None,
        definition,
        store: Store::new(call.now_us, service.choices.backup_read_tolerance_us()),
        tags: Tags::new(tags),
    };
    service.add_table(call, table);
    service.has_table_denials |= policy.as_ref().is_some_and(|it| it.has_denials());
    let table = service.tenant(call.caller).table_in_any_state(&name)?;
    table.warm = warm_throughput;
    table.policy = Policy::new(
        policy.map(|document| PolicyRevision { changed_ms: call.now_us / MILLISECOND_US, document: Some(document) }),
    );
    table.has_explicit_table_class = input.table_class.is_some();
    Ok(CreateTableOutput { table_description: Some(description(service, call, &name)?) })
}

/// The error for a name that is taken. Its message depends on the existing table's state (TABLE-003, AWS record 16.65
/// in `corpus/records`).
fn name_in_use(existing: &Table, now_us: i64) -> ServiceError {
    let name = &existing.name;
    let text = match existing.status(now_us) {
        _ if existing.is_restoring(now_us) => format!("Table is being used: {name}"),
        Status::Creating => return in_use_error(&format!("Table is being created: {name}")),
        Status::Deleting => return in_use_error(&format!("Table is being deleted: {name}")),
        Status::Active | Status::Updating => format!("Table already exists: {name}"),
    };
    ServiceError::new(ErrorCode::ResourceInUseException, text)
}
