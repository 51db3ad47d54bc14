//! ExpressionAttributeNames and ExpressionAttributeValues: what `#name` and `:value` stand for.

use std::collections::BTreeMap;

use crate::error::ServiceError;
use crate::value::AttributeValue;
use crate::wire::check_name_length;

/// The maximum length of a placeholder, including `#` or `:` (AWS record 10.17 in `corpus/records`).
const PLACEHOLDER_BYTES_MAX: usize = 255;

/// The names and values that the expressions of one request refer to, and which of them were used.
#[derive(Debug)]
pub struct Placeholders<'a> {
    names: Option<&'a BTreeMap<String, String>>,
    values: Option<&'a BTreeMap<String, AttributeValue>>,
    used_names: Vec<&'a str>,
    used_values: Vec<&'a str>,
    prefixes_error_count: bool,
}

impl<'a> Placeholders<'a> {
    /// Validates the placeholders of a request that has an expression.
    ///
    /// # Errors
    /// An empty map, a malformed placeholder or an empty attribute name.
    pub fn new(
        names: Option<&'a BTreeMap<String, String>>,
        values: Option<&'a BTreeMap<String, AttributeValue>>,
    ) -> Result<Self, ServiceError> {
        check_keys("ExpressionAttributeNames", '#', names)?;
        check_not_empty(names)?;
        let mut attribute_names = names.into_iter().flat_map(BTreeMap::values);
        attribute_names.try_for_each(|name| check_name_length(name))?;
        check_keys("ExpressionAttributeValues", ':', values)?;
        Ok(Self { names, values, ..Self::none() })
    }

    /// No placeholders.
    pub fn none() -> Self {
        Self { names: None, values: None, used_names: Vec::new(), used_values: Vec::new(), prefixes_error_count: false }
    }

    /// Makes errors about unused placeholders start with "1 validation error detected: ", as those of PutItem,
    /// UpdateItem and DeleteItem do.
    pub fn counted(mut self) -> Self {
        self.prefixes_error_count = true;
        self
    }

    /// Rejects placeholders in a request that has no expression.
    ///
    /// # Errors
    /// There are names or values.
    pub fn refuse_unused(
        names: Option<&BTreeMap<String, String>>,
        values: Option<&BTreeMap<String, AttributeValue>>,
    ) -> Result<(), ServiceError> {
        if names.is_some() {
            return Err(ServiceError::validation(
                "ExpressionAttributeNames can only be specified when using expressions",
            )
            .citing("ITEM-056"));
        }
        if values.is_some() {
            return Err(ServiceError::validation(
                "ExpressionAttributeValues can only be specified when using expressions",
            )
            .citing("ITEM-056"));
        }
        Ok(())
    }

    /// Rejects names and values that no expression used.
    ///
    /// # Errors
    /// Some placeholder is unused.
    pub fn finish(self) -> Result<(), ServiceError> {
        let prefix = if self.prefixes_error_count { "1 validation error detected: " } else { "" };
        check_used(prefix, "ExpressionAttributeNames", self.names, &self.used_names)?;
        check_used(prefix, "ExpressionAttributeValues", self.values, &self.used_values)
    }

    /// Resolves `#name` and marks it as used.
    pub(super) fn name(&mut self, reference: &str) -> Option<&'a str> {
        let (key, name) = self.names?.get_key_value(reference)?;
        self.used_names.push(key);
        Some(name)
    }

    /// Resolves `:value` and marks it as used.
    pub(super) fn value(&mut self, reference: &str) -> Option<&'a AttributeValue> {
        let (key, value) = self.values?.get_key_value(reference)?;
        self.used_values.push(key);
        Some(value)
    }
}

fn check_keys<V>(parameter: &str, sigil: char, map: Option<&BTreeMap<String, V>>) -> Result<(), ServiceError> {
    let Some(map) = map else { return Ok(()) };
    if map.is_empty() {
        return Err(ServiceError::validation(format!("{parameter} must not be empty")).citing("API-005"));
    }
    let is_well_formed = |key: &str| {
        key.strip_prefix(sigil).is_some_and(|rest| {
            !rest.is_empty() && rest.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
        })
    };
    let is_too_long = |key: &str| key.len() > PLACEHOLDER_BYTES_MAX;
    match map
        .keys()
        .find(|key| is_too_long(key) || !is_well_formed(key))
    {
        Some(key) if is_too_long(key) => Err(ServiceError::validation(format!(
            "{parameter} contains invalid key: The expression attribute map contains a key that is too long; size of key: {}",
            key.len()
        )).citing("API-005")),
        Some(key) => Err(ServiceError::validation(format!(
            "{parameter} contains invalid key: Syntax error; key: \"{key}\""
        )).citing("API-005")),
        None => Ok(()),
    }
}

/// Rejects an empty attribute name (AWS record 10.14 in `corpus/records`).
fn check_not_empty(names: Option<&BTreeMap<String, String>>) -> Result<(), ServiceError> {
    match names.and_then(|names| names.iter().find(|(_, name)| name.is_empty())) {
        Some((key, _)) => Err(ServiceError::validation(format!(
            "ExpressionAttributeNames contains invalid value: Empty attribute name for key {key}"
        ))
        .citing("ITEM-057")),
        None => Ok(()),
    }
}

fn check_used<V>(
    prefix: &str,
    parameter: &str,
    map: Option<&BTreeMap<String, V>>,
    used: &[&str],
) -> Result<(), ServiceError> {
    let Some(map) = map else { return Ok(()) };
    let unused: Vec<&str> = map.keys().map(String::as_str).filter(|key| !used.contains(key)).collect();
    if unused.is_empty() {
        return Ok(());
    }
    Err(ServiceError::validation(format!(
        "{prefix}Value provided in {parameter} unused in expressions: keys: {{{}}}",
        unused.join(", ")
    ))
    .citing("ITEM-056"))
}
