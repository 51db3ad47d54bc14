//! Expected, ScanFilter and QueryFilter: attribute comparisons joined by AND or OR.

use std::collections::BTreeMap;

use super::comparison::Comparison;
use crate::error::ServiceError;
use crate::expression::Condition;
use crate::wire::check_name_length;
use crate::wire::legacy::{Condition as WireCondition, ExpectedAttributeValue};

/// One comparison per attribute.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Conditions {
    comparisons: Vec<(String, Comparison)>,
    /// Whether ConditionalOperator is OR.
    is_or: bool,
}

impl Conditions {
    /// Reads Expected. `operator` is the ConditionalOperator.
    ///
    /// # Errors
    /// A ConditionalOperator with fewer than two conditions; incompatible members; an invalid operator or value.
    pub(crate) fn of_expected(
        expected: Option<BTreeMap<String, ExpectedAttributeValue>>,
        operator: Option<&str>,
    ) -> Result<Self, ServiceError> {
        Self::read(expected, operator, expected_comparison)
    }

    /// Reads a ScanFilter or a QueryFilter. `operator` is the ConditionalOperator.
    ///
    /// # Errors
    /// A ConditionalOperator with fewer than two conditions; an invalid operator or value.
    pub fn of_filter(
        filter: Option<BTreeMap<String, WireCondition>>,
        operator: Option<&str>,
    ) -> Result<Self, ServiceError> {
        Self::read(filter, operator, |_, wire| {
            let values = wire.attribute_value_list.unwrap_or_default();
            Comparison::new(&wire.comparison_operator, values)
        })
    }

    fn read<W>(
        map: Option<BTreeMap<String, W>>,
        operator: Option<&str>,
        comparison: impl Fn(&str, W) -> Result<Comparison, ServiceError>,
    ) -> Result<Self, ServiceError> {
        let map = map.unwrap_or_default();
        check_conditional_operator(operator, map.len())?;
        let mut comparisons = Vec::with_capacity(map.len());
        for (name, wire) in map {
            check_name_length(&name)?;
            let comparison = comparison(&name, wire)?;
            comparisons.push((name, comparison));
        }
        Ok(Self { comparisons, is_or: operator == Some("OR") })
    }

    /// Converts to a condition tree, or `None` if there are no comparisons.
    pub fn condition(&self) -> Option<Condition<'_>> {
        joined(&self.comparisons, self.is_or)
    }
}

/// Joins the comparisons into a balanced tree to keep recursion shallow.
fn joined(comparisons: &[(String, Comparison)], is_or: bool) -> Option<Condition<'_>> {
    match comparisons {
        [] => return None,
        [(name, comparison)] => return Some(comparison.condition(name)),
        _ => {}
    }
    let (first, second) = comparisons.split_at(comparisons.len() / 2);
    let both = Box::new([joined(first, is_or)?, joined(second, is_or)?]);
    Some(if is_or { Condition::Or(both) } else { Condition::And(both) })
}

/// Checks that a ConditionalOperator has at least two conditions to join.
pub(crate) fn check_conditional_operator(operator: Option<&str>, conditions: usize) -> Result<(), ServiceError> {
    match (operator, conditions) {
        (Some(_), 0) => Err(ServiceError::validation("ConditionalOperator cannot be used without Filter or Expected")
            .citing("ITEM-052")),
        (Some(_), 1) => Err(ServiceError::validation(
            "ConditionalOperator can only be used when Filter or Expected has two or more elements",
        )
        .citing("ITEM-052")),
        _ => Ok(()),
    }
}

/// One entry of Expected: a ComparisonOperator with its values, a Value that the attribute must equal, or Exists.
fn expected_comparison(name: &str, wire: ExpectedAttributeValue) -> Result<Comparison, ServiceError> {
    let validation_error = |text: String| {
        Err(ServiceError::invalid_parameter(format_args!("{text} for Attribute: {name}")).citing("ITEM-051"))
    };
    let ExpectedAttributeValue { value, exists, comparison_operator, attribute_value_list } = wire;
    if value.is_some() && attribute_value_list.is_some() {
        return validation_error("Value and AttributeValueList cannot be used together".to_owned());
    }
    match (comparison_operator, attribute_value_list, value) {
        (Some(_), _, _) if exists.is_some() => {
            validation_error("Exists and ComparisonOperator cannot be used together".to_owned())
        }
        (Some(operator), None, None) if !matches!(operator.as_str(), "NULL" | "NOT_NULL") => {
            validation_error(format!("Value or AttributeValueList must be used with ComparisonOperator: {operator}"))
        }
        (Some(operator), list, value) => Comparison::new(&operator, list.unwrap_or(value.into_iter().collect())),
        (None, Some(_), _) => {
            validation_error("AttributeValueList can only be used with a ComparisonOperator".to_owned())
        }
        (None, None, Some(_)) if exists == Some(false) => {
            validation_error("Value cannot be used when Exists is false".to_owned())
        }
        (None, None, Some(value)) => Ok(Comparison::equal(value.into_value()?)),
        (None, None, None) if exists == Some(false) => Ok(Comparison::NotExists),
        (None, None, None) => validation_error(format!(
            "Value must be provided when Exists is {}",
            if exists.is_some() { "true" } else { "null" }
        )),
    }
}
