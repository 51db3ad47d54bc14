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
pub fn values_from_wire(values: Option<WireItem>) -> Result<Option<BTreeMap<String, AttributeValue>>, ServiceError> {
    convert_placeholders(values, 1)
}

/// Validates the ExpressionAttributeValues of UpdateItem, which may have one level more than an item can store (AWS
/// record 24.2 in `corpus/records`).
pub fn update_values_from_wire(
    values: Option<WireItem>,
) -> Result<Option<BTreeMap<String, AttributeValue>>, ServiceError> {
    convert_placeholders(values, 0)
}

fn convert_placeholders(
    values: Option<WireItem>,
    level: usize,
) -> Result<Option<BTreeMap<String, AttributeValue>>, ServiceError> {
    let validate = |(name, value): (String, WireValue)| match convert_value(value, level) {
        Ok(value) => Ok((name, value)),
        Err(error) => {
            Err(error.locating_types("ExpressionAttributeValues contains invalid value: ", &format!(" for key {name}")))
        }
    };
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
    check_name_length(name)
}

/// Like [`check_name`], where a name may be empty.
pub(crate) fn check_name_length(name: &str) -> Result<(), ServiceError> {
    if name.len() > NAME_BYTES_MAX {
        return Err(
            ServiceError::validation("Attribute name is too large, must be less than 65536 bytes").citing("ITEM-057")
        );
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
            let values = values.into_iter().map(|wire| convert_value(wire, level + 1));
            AttributeValue::list(values.collect::<Result<_, _>>()?)
        }
        WireValue::Bool(truth) => AttributeValue::Bool(truth),
        WireValue::Null(true) => AttributeValue::Null,
        WireValue::Null(false) => {
            return Err(ServiceError::invalid_parameter("Null attribute value types must have the value of true")
                .citing("ITEM-001"));
        }
        WireValue::Empty => return Err(types_error("is empty")),
        WireValue::Several => return Err(types_error("has more than one datatypes set")),
    })
}

fn types_error(problem: &str) -> ServiceError {
    let text = format!("Supplied AttributeValue {problem}, must contain exactly one of the supported datatypes");
    ServiceError { is_about_types: true, ..ServiceError::validation(text).citing("ITEM-001") }
}

fn string_set(list: Vec<String>) -> Result<BTreeSet<String>, ServiceError> {
    if list.is_empty() {
        return Err(ServiceError::invalid_parameter("An string set  may not be empty").citing("ITEM-008"));
    }
    distinct_members(list).map_err(|reported| {
        ServiceError::invalid_parameter(format_args!(
            "Input collection [{}] contains duplicates.",
            join_quoted(&reported, ", ")
        ))
        .citing("ITEM-008")
    })
}

/// The members of a set. If one is repeated, the error has what the message lists: the earlier members in sorted order,
/// then the duplicate (AWS records 13.35 and 23.4 in `corpus/records`).
fn distinct_members<T: Ord>(list: Vec<T>) -> Result<BTreeSet<T>, Vec<T>> {
    let mut distinct = BTreeSet::new();
    for member in list {
        if let Some(duplicate) = distinct.replace(member) {
            return Err(distinct.into_iter().chain([duplicate]).collect());
        }
    }
    Ok(distinct)
}

fn number_set(list: &[String]) -> Result<BTreeSet<Number>, ServiceError> {
    if list.is_empty() {
        return Err(ServiceError::invalid_parameter("An number set  may not be empty").citing("ITEM-008"));
    }
    let numbers = list.iter().map(|text| Number::parse(text));
    let numbers = numbers.collect::<Result<BTreeSet<_>, _>>()?;
    if numbers.len() < list.len() {
        return Err(ServiceError::invalid_parameter("Input collection contains duplicates.").citing("ITEM-008"));
    }
    Ok(numbers)
}

fn binary_set(list: Vec<Vec<u8>>) -> Result<BTreeSet<Vec<u8>>, ServiceError> {
    if list.is_empty() {
        return Err(ServiceError::invalid_parameter("Binary sets should not be empty").citing("ITEM-008"));
    }
    distinct_members(list).map_err(|reported| {
        let texts: Vec<String> = reported.iter().map(|it| STANDARD.encode(it)).collect();
        ServiceError::invalid_parameter(format_args!(
            "Input collection [{}]of type BS contains duplicates.",
            join_quoted(&texts, ",")
        ))
        .citing("ITEM-008")
    })
}

fn join_quoted(texts: &[String], separator: &str) -> String {
    let texts = texts.iter().map(|text| format!("\"{text}\""));
    texts.collect::<Vec<_>>().join(separator)
}
