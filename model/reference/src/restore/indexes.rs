//! The indexes of a restored table: a subset of the source's, possibly renamed. A restore cannot add an index
//! (RESTORE-017..021, -025, -026). Global indexes need no backfill, so their `active_us` is `i64::MIN`.

use std::collections::BTreeSet;

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::index::Projection;
use lookback_protocol::wire::table::KeySchemaElement;

use super::settings::Overrides;
use crate::table::{
    Billing, Definition, GlobalIndex, Index, Throughput, key_schema_to_wire, on_demand_limits,
};

pub(super) fn restored_local_indexes(
    source: &Definition,
    overrides: &Overrides<'_>,
) -> Result<Vec<Index>, ServiceError> {
    let Some(requested_indexes) = overrides.local_indexes else {
        return Ok(source.local_indexes.clone());
    };
    requested_indexes
        .iter()
        .map(|requested| {
            let matching = source.local_indexes.iter().find(|index| {
                matches_override(index, &requested.key_schema, &requested.projection)
            });
            let index = matching.ok_or_else(|| no_such_index(&requested.index_name))?;
            Ok(Index {
                name: requested.index_name.clone(),
                ..index.clone()
            })
        })
        .collect()
}

pub(super) fn restored_global_indexes(
    source: &Definition,
    overrides: &Overrides<'_>,
    billing: Billing,
) -> Result<Vec<GlobalIndex>, ServiceError> {
    let Some(requested_indexes) = overrides.global_indexes else {
        return inherited_global_indexes(source, billing);
    };
    requested_indexes
        .iter()
        .map(|requested| {
            let name = &requested.index_name;
            let matching = source
                .global_indexes_not_being_deleted()
                .find(|global| matches_override(&global.index, &requested.key_schema, &requested.projection))
                .ok_or_else(|| no_such_index(name))?;
            let throughput = match (billing, &requested.provisioned_throughput) {
                (Billing::Provisioned, Some(throughput)) => throughput.into(),
                (Billing::Provisioned, None) => {
                    return Err(ServiceError::validation(format!(
                        "Must specify provisioned throughput for index {name}"
                    )));
                }
                (Billing::PayPerRequest, None) => Throughput::default(),
                (Billing::PayPerRequest, Some(_)) => {
                    return Err(ServiceError::validation(format!(
                        "Cannot override ProvisionedThroughput if BillingMode is overridden to PAY_PER_REQUEST for \
                         index {name}"
                    )));
                }
            };
            Ok(GlobalIndex {
                index: Index { name: name.clone(), ..matching.index.clone() },
                throughput,
                on_demand: match &requested.on_demand_throughput {
                    Some(limits) => on_demand_limits(None, billing, Some(limits))?,
                    None if billing == Billing::PayPerRequest => matching.on_demand.clone(),
                    None => None,
                },
                active_us: i64::MIN,
                removed_us: None,
            })
        })
        .collect()
}

/// All global indexes of the source, with capacity that fits the billing mode (AWS record 2.19, 2.22 in `corpus/records`).
fn inherited_global_indexes(
    source: &Definition,
    billing: Billing,
) -> Result<Vec<GlobalIndex>, ServiceError> {
    source
        .global_indexes_not_being_deleted()
        .map(|global| {
            if billing == Billing::Provisioned && source.billing == Billing::PayPerRequest {
                return Err(ServiceError::invalid_parameter(format_args!(
                    "GlobalSecondaryIndexOverride must be specified for index: {} when BillingModeOverride is \
                     PROVISIONED",
                    global.index.name
                )));
            }
            let (throughput, on_demand) = match billing {
                Billing::Provisioned => (global.throughput, None),
                Billing::PayPerRequest => (Throughput::default(), global.on_demand.clone()),
            };
            let index = global.index.clone();
            Ok(GlobalIndex { index, throughput, on_demand, active_us: i64::MIN, removed_us: None })
        })
        .collect()
}

/// Overrides are matched by key schema and projection, not by name (RESTORE-021).
fn matches_override(
    index: &Index,
    key_schema: &[KeySchemaElement],
    projection: &Projection,
) -> bool {
    fn non_key_attributes(projection: &Projection) -> BTreeSet<&str> {
        projection
            .non_key_attributes
            .iter()
            .flatten()
            .map(String::as_str)
            .collect()
    }
    key_schema_to_wire(index.schema.as_attributes()) == key_schema
        && index.projection.projection_type == projection.projection_type
        && non_key_attributes(&index.projection) == non_key_attributes(projection)
}

fn no_such_index(name: &str) -> ServiceError {
    ServiceError::validation(format!(
        "Index {name} does not match a secondary index that existed in the source table and cannot be created during \
         the restore operation"
    ))
}
