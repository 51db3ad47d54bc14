//! The indexes of a restored table: a subset of the source's, possibly renamed. A restore cannot add an index
//! (RESTORE-017..021, -025, -026). Global indexes need no backfill, so their `active_us` is `i64::MIN`.

use std::collections::BTreeSet;

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::index::{GlobalSecondaryIndex, Projection};
use lookback_protocol::wire::table::KeySchemaElement;

use super::capacity::CapacityOverride;
use super::settings::Overrides;
use crate::table::{Billing, Definition, GlobalIndex, Index, key_schema_to_wire};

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
            let matching = source
                .local_indexes
                .iter()
                .find(|index| matches_override(index, &requested.key_schema, &requested.projection));
            let index = matching.ok_or_else(|| no_such_index(&requested.index_name))?;
            Ok(Index { name: requested.index_name.clone(), ..index.clone() })
        })
        .collect()
}

pub(super) fn restored_global_indexes(
    source: &Definition,
    overrides: &Overrides<'_>,
    billing: Billing,
) -> Result<Vec<GlobalIndex>, ServiceError> {
    let restore = |global: &GlobalIndex, name: &str, requested: Option<&GlobalSecondaryIndex>| {
        let capacity = CapacityOverride {
            index: Some(name),
            throughput: requested.and_then(|it| it.provisioned_throughput.as_ref()),
            on_demand: requested.and_then(|it| it.on_demand_throughput.as_ref()),
        };
        // An index that the request lists inherits no throughput (RESTORE-025).
        let inherits = requested.is_none() && source.billing == Billing::Provisioned;
        let (throughput, on_demand) = capacity.apply(
            billing,
            overrides.billing.is_some(),
            inherits.then_some(global.throughput),
            global.on_demand.as_ref(),
        )?;
        Ok(GlobalIndex {
            index: Index { name: name.to_owned(), ..global.index.clone() },
            throughput,
            on_demand,
            backfill_us: i64::MIN,
            active_us: i64::MIN,
            removed_us: None,
        })
    };
    let Some(requested_indexes) = overrides.global_indexes else {
        let all = source.global_indexes_not_being_deleted();
        return all.map(|global| restore(global, &global.index.name, None)).collect();
    };
    requested_indexes
        .iter()
        .map(|requested| {
            let mut all = source.global_indexes_not_being_deleted();
            let matching =
                all.find(|global| matches_override(&global.index, &requested.key_schema, &requested.projection));
            let name = &requested.index_name;
            restore(matching.ok_or_else(|| no_such_index(name))?, name, Some(requested))
        })
        .collect()
}

/// Overrides are matched by key schema and projection, not by name (RESTORE-021).
fn matches_override(index: &Index, key_schema: &[KeySchemaElement], projection: &Projection) -> bool {
    fn non_key_attributes(projection: &Projection) -> BTreeSet<&str> {
        projection.non_key_attributes.iter().flatten().map(String::as_str).collect()
    }
    key_schema_to_wire(index.schema.as_attributes()) == key_schema
        && index.projection.projection_type == projection.projection_type
        && non_key_attributes(&index.projection) == non_key_attributes(projection)
}

fn no_such_index(name: &str) -> ServiceError {
    ServiceError::validation(format!(
        "Invalid Request: Index {name} does not match a secondary index that existed in the source table and cannot be \
         created during the restore operation"
    ))
}
