//! The key conditions of Query, which select a range within one partition (ITEM-020).
//!
//! [`KeyTerms`] checks their form without a table. [`KeyTerms::for_key`] then matches them to the key schema.

mod for_key;

use super::ExpressionKind;
use super::condition::{Comparator, Condition, Operand};
use super::placeholders::Placeholders;
use crate::error::ServiceError;
use crate::key::{KeySchema, RangeCondition};
use crate::value::AttributeValue;

/// A parsed key condition that is not yet matched to a key schema: one condition (a *term*) per attribute.
#[derive(Clone, Debug, PartialEq)]
pub struct KeyTerms<'a> {
    /// Attribute names with their conditions. `None` marks a legacy operator that cannot be used on a key.
    terms: Vec<(&'a str, Option<RangeCondition>)>,
}

/// One hash value, and optionally a condition on the range attribute.
#[derive(Clone, Debug, PartialEq)]
pub struct KeyCondition {
    /// The value of the hash attribute.
    pub hash: AttributeValue,
    /// The condition on the range attribute.
    pub range: Option<RangeCondition>,
}

/// A condition on a prefix of a key: exact values for its leading attributes, and optionally a condition on the next
/// attribute.
#[derive(Clone, Debug, PartialEq)]
pub struct LeadingCondition {
    /// The values of all hash attributes, then those of range attributes before the last one with a condition.
    pub equal: Vec<AttributeValue>,
    /// The condition on the next range attribute.
    pub next: Option<RangeCondition>,
}

impl KeyCondition {
    /// Parses a key condition and matches it to `schema`: [`KeyTerms::parse`], then [`KeyTerms::for_schema`].
    ///
    /// # Errors
    /// A ValidationException with DynamoDB's message.
    pub fn parse<'a>(
        text: &'a str,
        placeholders: &mut Placeholders<'a>,
        schema: &KeySchema,
    ) -> Result<Self, ServiceError> {
        KeyTerms::parse(text, placeholders)?.for_schema(schema)
    }
}

impl<'a> KeyTerms<'a> {
    /// Reads a KeyConditionExpression.
    ///
    /// # Errors
    /// A syntax error, or a condition of a form that keys cannot have.
    pub fn parse(text: &'a str, placeholders: &mut Placeholders<'a>) -> Result<Self, ServiceError> {
        let condition = Condition::parse(ExpressionKind::KeyCondition, text, placeholders)?;
        Self::of_condition(&condition)
    }

    /// Splits a condition into one term per attribute.
    ///
    /// # Errors
    /// The condition is not a valid key condition.
    pub fn of_condition(condition: &Condition<'a>) -> Result<Self, ServiceError> {
        let mut terms = Self { terms: Vec::new() };
        terms.collect(condition)?;
        Ok(terms)
    }

    /// Builds the terms from legacy KeyConditions, whose attributes are already distinct.
    pub(super) fn from_terms(terms: impl Iterator<Item = (&'a str, Option<RangeCondition>)>) -> Self {
        let terms = terms.collect();
        Self { terms }
    }

    fn collect(&mut self, condition: &Condition<'a>) -> Result<(), ServiceError> {
        let (name, term) = match condition {
            Condition::And(both) => {
                return both.iter().try_for_each(|condition| self.collect(condition));
            }
            Condition::Compare(comparator, left, right) => comparison(*comparator, left, right)?,
            Condition::Between(operands) => {
                let [value, lower, upper] = &**operands;
                let name = key_attribute_name("BETWEEN", value, &[lower, upper])?;
                (name, RangeCondition::Between(literal(lower)?, literal(upper)?))
            }
            Condition::BeginsWith(value, prefix) => {
                (key_attribute_name("begins_with", value, &[prefix])?, RangeCondition::BeginsWith(literal(prefix)?))
            }
            Condition::Or(_)
            | Condition::Not(_)
            | Condition::In(..)
            | Condition::Exists(_)
            | Condition::NotExists(_)
            | Condition::Type(..)
            | Condition::Contains(..) => return Err(invalid_operator()),
        };
        if self.terms.iter().any(|(existing, _)| *existing == name) {
            return Err(validation_error("KeyConditionExpressions must only contain one condition per key"));
        }
        self.terms.push((name, Some(term)));
        Ok(())
    }
}

fn comparison<'a>(
    comparator: Comparator,
    left: &Operand<'a>,
    right: &Operand<'a>,
) -> Result<(&'a str, RangeCondition), ServiceError> {
    if comparator == Comparator::NotEqual {
        return Err(invalid_operator());
    }
    // The attribute may be on either side.
    let (name, value, swapped) = match (left, right) {
        (Operand::Value(_), Operand::Path(_)) => {
            (key_attribute_name(comparator.text(), right, &[left])?, literal(left)?, true)
        }
        (Operand::Value(_), Operand::Value(_)) => {
            return Err(validation_error("No key attribute specified"));
        }
        _ => (key_attribute_name(comparator.text(), left, &[right])?, literal(right)?, false),
    };
    let term = match (comparator, swapped) {
        (Comparator::Equal | Comparator::NotEqual, _) => RangeCondition::Equal(value),
        (Comparator::Less, false) | (Comparator::Greater, true) => RangeCondition::Less(value),
        (Comparator::LessOrEqual, false) | (Comparator::GreaterOrEqual, true) => RangeCondition::LessOrEqual(value),
        (Comparator::Greater, false) | (Comparator::Less, true) => RangeCondition::Greater(value),
        (Comparator::GreaterOrEqual, false) | (Comparator::LessOrEqual, true) => RangeCondition::GreaterOrEqual(value),
    };
    Ok((name, term))
}

/// Returns the name of the key attribute, which must be the first operand. The other operands must be literals.
fn key_attribute_name<'a>(
    operator: &str,
    first: &Operand<'a>,
    others: &[&Operand<'a>],
) -> Result<&'a str, ServiceError> {
    let operands = || std::iter::once(first).chain(others.iter().copied());
    if operands().any(|operand| matches!(operand, Operand::Size(_))) {
        return Err(validation_error("KeyConditionExpressions cannot contain nested operations"));
    }
    let Operand::Path(path) = first else {
        return Err(ServiceError::validation(format!(
            "Invalid condition in KeyConditionExpression: {operator} operator must have the key attribute as its first operand"
        ))
        .citing("ITEM-054"));
    };
    if operands().filter(|operand| matches!(operand, Operand::Path(_))).count() > 1 {
        return Err(invalid_condition("Multiple attribute names used in one condition"));
    }
    if !path.steps.is_empty() {
        return Err(validation_error("KeyConditionExpressions cannot have conditions on nested attributes"));
    }
    Ok(path.root)
}

fn literal(operand: &Operand<'_>) -> Result<AttributeValue, ServiceError> {
    match operand {
        Operand::Value(value) => Ok((*value).clone()),
        _ => Err(invalid_condition("Multiple attribute names used in one condition")),
    }
}

fn invalid_operator() -> ServiceError {
    validation_error("Invalid operator used in KeyConditionExpression")
}

fn invalid_condition(text: impl std::fmt::Display) -> ServiceError {
    validation_error(&format!("Invalid condition in KeyConditionExpression: {text}"))
}

fn validation_error(text: &str) -> ServiceError {
    ExpressionKind::KeyCondition.validation_error(text).citing("ITEM-054")
}
