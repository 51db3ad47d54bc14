//! Validates the attribute values of a request and converts them to [`AttributeValue`]s (ITEM-001, -007..010).

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use litemap::LiteMap;

use super::value::{WireItem, WireValue};
use crate::error::ServiceError;
use crate::number::Number;
use crate::value::{AttributeValue, Attributes, Item, NESTED_TOO_DEEP, NESTING_LEVELS_MAX};

/// The maximum length of a non-key attribute name.
const NAME_BYTES_MAX: usize = 65_535;

/// Validates an item or a key of a request.
///
/// # Errors
/// ValidationException for the first bad attribute in the order of names: its name is empty or too long, or its value
/// is invalid (see [`WireValue::into_value`]).
pub fn item_from_wire(item: WireItem) -> Result<Item, ServiceError> {
    convert_attributes(item, 1)
}

/// Validates ExpressionAttributeValues.
pub fn values_from_wire(
    values: Option<WireItem>,
) -> Result<Option<BTreeMap<String, AttributeValue>>, ServiceError> {
    let validate = |(name, value): (String, WireValue)| Ok((name, value.into_value()?));
    let values = values.map(|values| values.into_iter().map(validate).collect());
    values.transpose()
}

impl WireValue {
    /// Validates this value.
    ///
    /// # Errors
    /// ValidationException: no type or several (ITEM-001), an invalid number (ITEM-007), an empty set or a duplicate
    /// in a set (ITEM-008), `NULL` that is false, an empty or overlong name in a map, or more than 32 levels of
    /// nesting (ITEM-009).
    pub fn into_value(self) -> Result<AttributeValue, ServiceError> {
        convert_value(self, 1)
    }
}

fn convert_attributes(item: WireItem, level: usize) -> Result<Attributes, ServiceError> {
    let mut sorted = Vec::with_capacity(item.len());
    for (name, wire) in item {
        check_name(&name)?;
        sorted.push((name, convert_value(wire, level)?));
    }
    Ok(LiteMap::from_sorted_store_unchecked(sorted))
}

/// A name has at least one character (AWS record 10.14 in `corpus/records`) and at most 65,535 bytes (record 13.3),
/// also inside nested maps.
pub(crate) fn check_name(name: &str) -> Result<(), ServiceError> {
    if name.is_empty() {
        return Err(ServiceError::validation("Empty attribute name").citing("ITEM-057"));
    }
    if name.len() > NAME_BYTES_MAX {
        return Err(ServiceError::validation(
            "Attribute name is too large, must be less than 65536 bytes",
        )
        .citing("ITEM-057"));
    }
    Ok(())
}

/// `level` is the nesting depth, which is 1 for a top-level attribute.
fn convert_value(wire: WireValue, level: usize) -> Result<AttributeValue, ServiceError> {
    if level > NESTING_LEVELS_MAX {
        return Err(ServiceError::validation(NESTED_TOO_DEEP).citing("ITEM-009"));
    }
    Ok(match wire {
        WireValue::S(text) => AttributeValue::S(text.into()),
        WireValue::N(text) => AttributeValue::N(Number::parse(&text)?),
        WireValue::B(bytes) => AttributeValue::B(bytes.into()),
        WireValue::Ss(list) => AttributeValue::Ss(string_set(list)?.into()),
        WireValue::Ns(list) => AttributeValue::Ns(number_set(&list)?.into()),
        WireValue::Bs(list) => AttributeValue::Bs(binary_set(list)?.into()),
        WireValue::M(values) => AttributeValue::map(convert_attributes(values, level + 1)?),
        WireValue::L(values) => {
            let values = values
                .into_iter()
                .map(|wire| convert_value(wire, level + 1));
            AttributeValue::list(values.collect::<Result<_, _>>()?)
        }
        WireValue::Bool(truth) => AttributeValue::Bool(truth),
        WireValue::Null(true) => AttributeValue::Null,
        WireValue::Null(false) => {
            return Err(ServiceError::invalid_parameter(
                "Null attribute value types must have the value of true",
            )
            .citing("ITEM-001"));
        }
        WireValue::Empty => {
            return Err(ServiceError::validation(
                "Supplied AttributeValue is empty, must contain exactly one of the supported datatypes",
            ).citing("ITEM-001"));
        }
        WireValue::Several => {
            return Err(ServiceError::validation(
                "Supplied AttributeValue has more than one datatypes set, must contain exactly one of the \
                 supported datatypes",
            ).citing("ITEM-001"));
        }
    })
}

fn string_set(list: Vec<String>) -> Result<BTreeSet<String>, ServiceError> {
    if list.is_empty() {
        return Err(
            ServiceError::invalid_parameter("An string set  may not be empty").citing("ITEM-008"),
        );
    }
    let distinct: BTreeSet<&String> = list.iter().collect();
    if distinct.len() < list.len() {
        return Err(ServiceError::invalid_parameter(format_args!(
            "Input collection [{}] contains duplicates.",
            join_quoted(&list, ", ")
        ))
        .citing("ITEM-008"));
    }
    Ok(list.into_iter().collect())
}

fn number_set(list: &[String]) -> Result<BTreeSet<Number>, ServiceError> {
    if list.is_empty() {
        return Err(
            ServiceError::invalid_parameter("An number set  may not be empty").citing("ITEM-008"),
        );
    }
    let numbers = list.iter().map(|text| Number::parse(text));
    let numbers = numbers.collect::<Result<BTreeSet<_>, _>>()?;
    if numbers.len() < list.len() {
        return Err(
            ServiceError::invalid_parameter("Input collection contains duplicates.")
                .citing("ITEM-008"),
        );
    }
    Ok(numbers)
}

fn binary_set(list: Vec<Vec<u8>>) -> Result<BTreeSet<Vec<u8>>, ServiceError> {
    if list.is_empty() {
        return Err(
            ServiceError::invalid_parameter("Binary sets should not be empty").citing("ITEM-008"),
        );
    }
    let mut distinct = BTreeSet::new();
    for bytes in list {
        if distinct.contains(&bytes) {
            // The message lists the earlier members in sorted order, then the duplicate (AWS record 13.35 in
            // `corpus/records`).
            let reported = distinct.iter().chain([&bytes]);
            let texts: Vec<String> = reported.map(|bytes| STANDARD.encode(bytes)).collect();
            return Err(ServiceError::invalid_parameter(format_args!(
                "Input collection [{}]of type BS contains duplicates.",
                join_quoted(&texts, ",")
            ))
            .citing("ITEM-008"));
        }
        distinct.insert(bytes);
    }
    Ok(distinct)
}

fn join_quoted(texts: &[String], separator: &str) -> String {
    let texts = texts.iter().map(|text| format!("\"{text}\""));
    texts.collect::<Vec<_>>().join(separator)
}
