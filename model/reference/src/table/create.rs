//! Validates a CreateTable request and converts it to table settings.

use std::collections::BTreeSet;

use indexmap::IndexMap;
use lookback_protocol::error::ServiceError;
use lookback_protocol::java;
use lookback_protocol::key::{IndexKeySchema, KeySchema, KeyType};
use lookback_protocol::wire::index::{GlobalSecondaryIndex, LocalSecondaryIndex, Projection};
use lookback_protocol::wire::table::{AttributeDefinition, CreateTableInput, KeySchemaElement, StreamSpecification};
use rustc_hash::FxBuildHasher;

use super::capacity::{
    check_throughput_bounds, index_throughput, new_index_on_demand_limits, on_demand_limits, table_throughput,
};
use super::definition::{Billing, Definition, GlobalIndex, Index};
use super::encryption::encryption;
use super::key_schema::{check_distinct_names, global_key_schema, key_schema};
use crate::caller::Caller;

/// The maximum number of local indexes (TABLE-007).
const LOCAL_INDEXES_MAX: usize = 5;
/// The maximum number of global indexes (TABLE-007).
pub(crate) const GLOBAL_INDEXES_MAX: usize = 20;
/// The maximum number of non-key attributes of one table, summed over its INCLUDE projections (VALIDATION-028).
const NON_KEY_ATTRIBUTES_MAX: usize = 100;

/// The type of each key attribute, by name and in the order of the request.
pub(super) type AttributeTypes = IndexMap<String, KeyType, FxBuildHasher>;

impl Definition {
    /// Reads the settings out of a CreateTable request.
    pub fn from_create(input: &CreateTableInput, caller: &Caller) -> Result<Self, ServiceError> {
        // The API model lets a replica leave out both.
        let missing = |path| ServiceError::violation(None, path, "Member must not be null").citing("VALIDATION-026");
        let elements = input.key_schema.as_deref().ok_or_else(|| missing("keySchema"))?;
        let definitions = input.attribute_definitions.as_deref();
        let definitions = definitions.ok_or_else(|| missing("attributeDefinitions"))?;
        let billing = input.billing_mode.as_ref().or(input.table_throughput_mode.as_ref());
        let billing = billing.map_or(Billing::Provisioned, |it| Billing::from_name(it));
        check_throughput_bounds(input.provisioned_throughput.as_ref())?;
        let throughput = table_throughput(billing, input.provisioned_throughput.as_ref())?;
        let on_demand = on_demand_limits(Some("table"), billing, input.on_demand_throughput.as_ref())?;
        check_definition_count(elements, definitions)?;
        check_distinct_names(elements)?;
        let types = attribute_types(definitions)?;
        let schema = key_schema(elements, &types)?;
        let local = input.local_secondary_indexes.as_deref();
        let global = input.global_secondary_indexes.as_deref();
        if local.is_some_and(<[_]>::is_empty) {
            return Err(ServiceError::invalid_parameter("List of LocalSecondaryIndexes is empty"));
        }
        if global.is_some_and(<[_]>::is_empty) {
            return Err(ServiceError::invalid_parameter("List of GlobalSecondaryIndexes is empty"));
        }
        let local_indexes = local_indexes(local.unwrap_or_default(), &schema, &types)?;
        let global_indexes = global_indexes(global.unwrap_or_default(), billing, &types)?;
        let definition = Self {
            schema,
            local_indexes,
            global_indexes,
            billing,
            throughput,
            on_demand,
            stream: initial_stream(input.stream_specification.as_ref())?,
            encryption: encryption(input.sse_specification.as_ref(), caller)?,
            infrequent_access: input.table_class.as_deref() == Some("STANDARD_INFREQUENT_ACCESS"),
            deletion_protection: input.deletion_protection_enabled.unwrap_or(false),
        };
        definition.check_index_names_and_projections()?;
        definition.check_all_definitions_used(&types)?;
        Ok(definition)
    }

    /// Checks that index names are unique (VALIDATION-027) and that INCLUDE projections stay within their total limit.
    pub fn check_index_names_and_projections(&self) -> Result<(), ServiceError> {
        let mut names = BTreeSet::new();
        let mut included = 0;
        for index in self.indexes() {
            if !names.insert(&index.name) {
                return Err(ServiceError::invalid_parameter(format_args!("Duplicate index name: {}", index.name))
                    .citing("VALIDATION-027"));
            }
            included += index.projection.non_key_attributes.as_ref().map_or(0, Vec::len);
        }
        if included > NON_KEY_ATTRIBUTES_MAX {
            return Err(ServiceError::invalid_parameter(format_args!(
                "Number of projected attributes in all indexes exceeds limit of {NON_KEY_ATTRIBUTES_MAX}, number of \
                 projected attributes:{included}"
            ))
            .citing("VALIDATION-028"));
        }
        Ok(())
    }

    /// Rejects an entry of AttributeDefinitions that no key uses (VALIDATION-026).
    fn check_all_definitions_used(&self, types: &AttributeTypes) -> Result<(), ServiceError> {
        let used = self.attribute_definitions();
        if used.len() == types.len() {
            return Ok(());
        }
        if self.indexes().next().is_none() {
            return Err(ServiceError::invalid_parameter(
                "Number of attributes in KeySchema does not exactly match number of attributes defined in \
                 AttributeDefinitions",
            )
            .citing("VALIDATION-026"));
        }
        let used = used.iter().map(|definition| definition.attribute_name.as_str());
        Err(ServiceError::invalid_parameter(format_args!(
            "Some AttributeDefinitions are not used. AttributeDefinitions: {}, keys used: {}",
            format_definitions(types),
            java::format_set(used, java::BUCKETS_DEFAULT)
        ))
        .citing("VALIDATION-026"))
    }
}

/// Rejects a key schema that has more elements than the request has definitions.
pub(crate) fn check_definition_count(
    elements: &[KeySchemaElement],
    definitions: &[AttributeDefinition],
) -> Result<(), ServiceError> {
    if elements.len() > definitions.len() {
        let text = "Invalid KeySchema: Some index key attribute have no definition";
        return Err(ServiceError::validation(text).citing("VALIDATION-026"));
    }
    Ok(())
}

/// The names of the definitions as a message lists them, from a hash table that is no larger than they need.
pub(super) fn format_definitions(types: &AttributeTypes) -> String {
    java::format_set(types.keys().map(String::as_str), 1)
}

/// Maps each name in AttributeDefinitions to its type, and rejects duplicates.
pub(crate) fn attribute_types(definitions: &[AttributeDefinition]) -> Result<AttributeTypes, ServiceError> {
    let mut types = AttributeTypes::default();
    for definition in definitions {
        let Some(kind) = KeyType::from_name(&definition.attribute_type) else {
            continue;
        };
        if types.insert(definition.attribute_name.clone(), kind).is_some() {
            return Err(ServiceError::validation(format!(
                "Attribute Name is duplicated: {}",
                definition.attribute_name
            ))
            .citing("VALIDATION-026"));
        }
    }
    Ok(types)
}

/// Validates an index's projection and builds the index (VALIDATION-027, -028).
pub(crate) fn index(name: &str, schema: IndexKeySchema, projection: &Projection) -> Result<Index, ServiceError> {
    let kind = projection.projection_type.as_deref();
    let included = projection.non_key_attributes.as_deref();
    match (kind, included) {
        (None, _) => {
            return Err(ServiceError::invalid_parameter("Unknown ProjectionType: null"));
        }
        (Some("INCLUDE"), None) => {
            return Err(ServiceError::invalid_parameter(
                "ProjectionType is INCLUDE, but NonKeyAttributes is not specified",
            ));
        }
        (Some(kind @ ("ALL" | "KEYS_ONLY")), Some(_)) => {
            return Err(ServiceError::invalid_parameter(format_args!(
                "ProjectionType is {kind}, but NonKeyAttributes is specified"
            )));
        }
        _ => {}
    }
    let included = included.unwrap_or_default();
    if let Some(name) = (1..included.len()).find_map(|position| {
        let (before, rest) = included.split_at_checked(position)?;
        rest.first().filter(|name| before.contains(name))
    }) {
        return Err(ServiceError::invalid_parameter(format_args!(
            "Duplicate attribute name in NonKeyAttributes: {name}"
        )));
    }
    Ok(Index { name: name.to_owned(), schema, projection: projection.clone() })
}

fn local_indexes(
    given: &[LocalSecondaryIndex],
    table: &KeySchema,
    types: &AttributeTypes,
) -> Result<Vec<Index>, ServiceError> {
    if given.len() > LOCAL_INDEXES_MAX {
        return Err(ServiceError::invalid_parameter("Number of LocalSecondaryIndexes exceeds per-table limit of 5")
            .citing("TABLE-007"));
    }
    if !given.is_empty() && table.range.is_none() {
        return Err(ServiceError::invalid_parameter(
            "Table KeySchema does not have a range key, which is required when specifying a LocalSecondaryIndex",
        )
        .citing("TABLE-008"));
    }
    let mut indexes = Vec::with_capacity(given.len());
    for wire in given {
        let name = &wire.index_name;
        let schema = key_schema(&wire.key_schema, types)?;
        if schema.range.is_none() {
            return Err(ServiceError::invalid_parameter(format_args!(
                "Index KeySchema does not have a range key for index: {name}"
            ))
            .citing("TABLE-008"));
        }
        if schema.hash != table.hash {
            return Err(ServiceError::invalid_parameter(format_args!(
                "Index KeySchema does not have the same leading hash key as table KeySchema for index: {name}. index \
                 hash key: {}, table hash key: {}",
                schema.hash.name, table.hash.name
            ))
            .citing("TABLE-008"));
        }
        indexes.push(index(name, schema.into(), &wire.projection)?);
    }
    Ok(indexes)
}

fn global_indexes(
    given: &[GlobalSecondaryIndex],
    billing: Billing,
    types: &AttributeTypes,
) -> Result<Vec<GlobalIndex>, ServiceError> {
    if given.len() > GLOBAL_INDEXES_MAX {
        return Err(too_many_global_indexes());
    }
    given
        .iter()
        .map(|wire| {
            Ok(GlobalIndex {
                index: index(&wire.index_name, global_key_schema(&wire.key_schema, types)?, &wire.projection)?,
                throughput: index_throughput(&wire.index_name, billing, wire.provisioned_throughput.as_ref())?,
                on_demand: new_index_on_demand_limits(&wire.index_name, billing, wire.on_demand_throughput.as_ref())?,
                backfill_us: i64::MIN,
                active_us: i64::MIN,
                removed_us: None,
            })
        })
        .collect()
}

/// The error for exceeding the limit on global indexes (TABLE-007).
pub(crate) fn too_many_global_indexes() -> ServiceError {
    ServiceError::invalid_parameter("GlobalSecondaryIndex count exceeds the per-table limit of 20").citing("TABLE-007")
}

/// Validates the stream of a new table, which must have a view type exactly if it is enabled (AWS record 16.10 in
/// `corpus/records`).
fn initial_stream(given: Option<&StreamSpecification>) -> Result<Option<StreamSpecification>, ServiceError> {
    let text = match given {
        Some(stream) if stream.stream_enabled == stream.stream_view_type.is_some() => None,
        Some(stream) if stream.stream_enabled => Some("enabled, UpdateViewType is required"),
        Some(_) => Some("disabled, UpdateViewType should not be specified"),
        None => None,
    };
    match text {
        Some(text) => Err(ServiceError::invalid_parameter(format_args!("Table is being created with a stream {text}"))),
        None => stream(given),
    }
}

/// Validates a StreamSpecification and returns it if it is enabled, which requires a view type (TABLE-024).
pub(crate) fn stream(given: Option<&StreamSpecification>) -> Result<Option<StreamSpecification>, ServiceError> {
    match given {
        Some(stream) if stream.stream_enabled && stream.stream_view_type.is_none() => {
            Err(ServiceError::invalid_parameter("StreamViewType must be specified when StreamEnabled is true"))
        }
        Some(stream) if !stream.stream_enabled && stream.stream_view_type.is_some() => {
            Err(ServiceError::invalid_parameter("StreamViewType cannot be specified when StreamEnabled is false"))
        }
        Some(stream) if stream.stream_enabled => Ok(Some(stream.clone())),
        _ => Ok(None),
    }
}
