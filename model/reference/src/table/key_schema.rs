//! Validates and converts key schemas (VALIDATION-026, TABLE-030).

use std::collections::BTreeSet;

use lookback_protocol::error::ServiceError;
use lookback_protocol::java;
use lookback_protocol::key::{INDEX_KEY_ATTRIBUTES_MAX, IndexKeySchema, KeyAttribute, KeyAttributes, KeySchema};
use lookback_protocol::wire::table::KeySchemaElement;

use super::create::{AttributeTypes, format_definitions};

/// Validates the key schema of a table or a local index: one HASH element, then at most one RANGE element, each with an
/// entry in AttributeDefinitions.
pub(super) fn key_schema(elements: &[KeySchemaElement], types: &AttributeTypes) -> Result<KeySchema, ServiceError> {
    let invalid = |text: &str| ServiceError::validation(format!("Invalid KeySchema: {text}")).citing("VALIDATION-026");
    let (hash, range) = match elements {
        [hash] => (hash, None),
        [hash, range] => (hash, Some(range)),
        [] => return Err(invalid("No key elements are specified")),
        _ => return Err(too_long_error(elements, 2)),
    };
    let mut attributes = resolve_attributes(elements, types)?.into_iter();
    check_distinct_names(elements)?;
    if hash.key_type != "HASH" {
        return Err(first_key_not_hash_error());
    }
    if range.is_some_and(|range| range.key_type != "RANGE") {
        return Err(invalid("The second KeySchemaElement is not a RANGE key type"));
    }
    let hash = attributes.next().ok_or_else(first_key_not_hash_error)?;
    let range = attributes.next();
    Ok(KeySchema { hash, range })
}

/// Validates the key schema of a global index: up to four HASH elements, then up to four RANGE elements.
pub(crate) fn global_key_schema(
    elements: &[KeySchemaElement],
    types: &AttributeTypes,
) -> Result<IndexKeySchema, ServiceError> {
    if elements.len() > 2 * INDEX_KEY_ATTRIBUTES_MAX {
        return Err(too_long_error(elements, 2 * INDEX_KEY_ATTRIBUTES_MAX));
    }
    let mut attributes = resolve_attributes(elements, types)?;
    let is_hash = |element: &KeySchemaElement| element.key_type == "HASH";
    if !elements.first().is_some_and(is_hash) {
        return Err(first_key_not_hash_error());
    }
    let hash_key_count = elements.iter().take_while(|element| is_hash(element)).count();
    let (hash, range) = elements.split_at(hash_key_count);
    if range.iter().any(is_hash) {
        return Err(ServiceError::invalid_parameter(
            "All HASH key attributes must precede RANGE key attributes in the KeySchema",
        )
        .citing("TABLE-030"));
    }
    for (role, elements) in [("HASH", hash), ("RANGE", range)] {
        if elements.len() > INDEX_KEY_ATTRIBUTES_MAX {
            return Err(ServiceError::invalid_parameter(format_args!(
                "The KeySchema exceeds the maximum allowed number of {role} key attributes"
            ))
            .citing("TABLE-030"));
        }
    }
    check_distinct_names(elements)?;
    let range = attributes.split_off(hash_key_count);
    Ok(IndexKeySchema { hash: attributes, range })
}

/// Converts a key schema to its wire format.
pub(crate) fn key_schema_to_wire(schema: KeyAttributes<'_>) -> Vec<KeySchemaElement> {
    let elements_with_role = |role: &'static str, attributes: &[KeyAttribute]| {
        let element = |attribute: &KeyAttribute| KeySchemaElement {
            attribute_name: attribute.name.clone(),
            key_type: role.to_owned(),
        };
        attributes.iter().map(element).collect::<Vec<_>>()
    };
    [elements_with_role("HASH", schema.hash), elements_with_role("RANGE", schema.range)].concat()
}

/// The attributes with the types that AttributeDefinitions give them.
fn resolve_attributes(
    elements: &[KeySchemaElement],
    types: &AttributeTypes,
) -> Result<Vec<KeyAttribute>, ServiceError> {
    let attribute = |element: &KeySchemaElement| {
        types
            .get(&element.attribute_name)
            .map(|kind| KeyAttribute { name: element.attribute_name.clone(), kind: *kind })
    };
    let attributes: Option<Vec<_>> = elements.iter().map(attribute).collect();
    attributes.ok_or_else(|| {
        let names = elements.iter().map(|element| element.attribute_name.as_str());
        ServiceError::invalid_parameter(format_args!(
            "Some index key attributes are not defined in AttributeDefinitions. Keys: {}, AttributeDefinitions: {}",
            java::format_set(names, java::BUCKETS_DEFAULT),
            format_definitions(types)
        ))
        .citing("VALIDATION-026")
    })
}

fn first_key_not_hash_error() -> ServiceError {
    ServiceError::validation("Invalid KeySchema: The first KeySchemaElement is not a HASH key type")
        .citing("VALIDATION-026")
}

/// Rejects a key schema that names an attribute twice.
pub(super) fn check_distinct_names(elements: &[KeySchemaElement]) -> Result<(), ServiceError> {
    let names = BTreeSet::from_iter(elements.iter().map(|element| &element.attribute_name));
    let text = match elements {
        _ if names.len() == elements.len() => return Ok(()),
        [first, second] if first.key_type != second.key_type => {
            "Both the Hash Key and the Range Key element in the KeySchema have the same name"
        }
        _ => "The KeySchema contains multiple key attributes with the same name",
    };
    Err(ServiceError::validation(text).citing("VALIDATION-026"))
}

fn too_long_error(elements: &[KeySchemaElement], length_max: usize) -> ServiceError {
    let formatted: Vec<String> = elements
        .iter()
        .map(|element| {
            format!("KeySchemaElement(attributeName={}, keyType={})", element.attribute_name, element.key_type)
        })
        .collect();
    ServiceError::validation(format!(
        "1 validation error detected: Value '[{}]' at 'keySchema' failed to satisfy constraint: Member must have \
         length less than or equal to {length_max}",
        formatted.join(", ")
    ))
    .citing("VALIDATION-026")
}
