//! Matches key condition terms to the key schema of a table or index.

use super::{KeyCondition, KeyTerms, LeadingCondition};
use crate::error::ServiceError;
use crate::key::{
    KeyAttribute, KeyAttributes, KeySchema, RangeCondition, check_hash_size, check_range_size, empty_key_value,
    type_mismatch,
};
use crate::value::AttributeValue;

/// `None` means no condition on the attribute. `Some(None)` is an operator that cannot be used on a key.
type AttributeCondition = Option<Option<RangeCondition>>;

impl KeyTerms<'_> {
    /// The hash value and the range condition for the key of a table.
    ///
    /// # Errors
    /// As [`KeyTerms::for_key`].
    pub fn for_schema(self, schema: &KeySchema) -> Result<KeyCondition, ServiceError> {
        // `equal` holds the values of the leading key attributes, and `next` the condition on the following one.
        let LeadingCondition { equal, next } = self.for_key(schema.as_attributes())?;
        let hash = equal.into_iter().next();
        Ok(KeyCondition { hash: hash.ok_or_else(|| missing_key_error(&schema.hash.name))?, range: next })
    }

    /// Matches the terms to `key`. Every hash attribute needs an equality. Leading range attributes may have
    /// conditions, of which all but the last must be equalities (ITEM-020, ITEM-040).
    ///
    /// # Errors
    /// There are more conditions than key attributes, a required condition is missing, an operator is not allowed on
    /// its attribute, or a value is empty or has the wrong type.
    pub fn for_key(mut self, key: KeyAttributes<'_>) -> Result<LeadingCondition, ServiceError> {
        let (condition_count, key_attribute_count) = (self.terms.len(), key.iter().count());
        if condition_count > key_attribute_count {
            return Err(ServiceError::validation(format!(
                "The number of query conditions ({condition_count}) exceeds the number of key attributes defined in the schema \
                 ({key_attribute_count})"
            )).citing("ITEM-054"));
        }
        let hash: Vec<AttributeCondition> = key.hash.iter().map(|attribute| self.take(&attribute.name)).collect();
        let range: Vec<AttributeCondition> = key.range.iter().map(|attribute| self.take(&attribute.name)).collect();
        let is_multi_attribute_key = key.is_wide();
        if is_multi_attribute_key {
            check_equalities(key, &hash, &range)?;
        }
        let mut equal = Vec::with_capacity(condition_count);
        for (attribute, requested) in key.hash.iter().zip(hash) {
            equal.push(hash_value(attribute, requested)?);
        }
        let has_non_key_terms = !self.terms.is_empty();
        let mut next = None;
        for (attribute, requested) in key.range.iter().zip(range) {
            let Some(requested) = requested else {
                if has_non_key_terms {
                    return Err(missing_key_error(&attribute.name));
                }
                break;
            };
            let condition = requested.ok_or_else(not_indexable)?;
            check_types(attribute, &condition)?;
            check_not_empty(attribute, &condition)?;
            values(&condition).try_for_each(check_range_size)?;
            if let Some(RangeCondition::Equal(value)) = next.replace(condition) {
                equal.push(value);
            }
        }
        for (attribute, value) in key.hash.iter().zip(&equal) {
            check_not_empty(attribute, &RangeCondition::Equal(value.clone()))?;
            check_hash_size(value)?;
        }
        Ok(LeadingCondition { equal, next })
    }

    /// Removes and returns the condition on the named attribute.
    fn take(&mut self, name: &str) -> AttributeCondition {
        let index = self.terms.iter().position(|(term_name, _)| *term_name == name)?;
        Some(self.terms.swap_remove(index).1)
    }
}

/// Checks that a multi-attribute key has all required equalities. The error lists the attributes without one.
fn check_equalities(
    key: KeyAttributes<'_>,
    hash: &[AttributeCondition],
    range: &[AttributeCondition],
) -> Result<(), ServiceError> {
    let names_without_equality = |attributes: &[KeyAttribute], requested: &[AttributeCondition]| {
        let pairs = attributes.iter().zip(requested);
        let without_equality = pairs.filter(|(_, term)| !matches!(term, Some(Some(RangeCondition::Equal(_)))));
        let names: Vec<&str> = without_equality.map(|(attribute, _)| attribute.name.as_str()).collect();
        (!names.is_empty()).then(|| names.join(", "))
    };
    if let Some(names) = names_without_equality(key.hash, hash) {
        return Err(ServiceError::validation(format!(
            "HASH key attributes {names} must have equality conditions specified in the query"
        ))
        .citing("ITEM-040"));
    }
    let last = range.iter().rposition(Option::is_some).unwrap_or_default();
    match (names_without_equality(key.range, range.get(..last).unwrap_or_default()), key.range.get(last)) {
        (Some(names), Some(last)) => Err(ServiceError::validation(format!(
            "RANGE key attributes {names} must have equality conditions specified in the query because a condition is \
             present on key attribute {}",
            last.name
        ))
        .citing("ITEM-040")),
        _ => Ok(()),
    }
}

/// The value of a hash attribute. Its type is checked before its operator.
fn hash_value(attribute: &KeyAttribute, requested: AttributeCondition) -> Result<AttributeValue, ServiceError> {
    let condition = requested.ok_or_else(|| missing_key_error(&attribute.name))?.ok_or_else(not_indexable)?;
    check_types(attribute, &condition)?;
    match condition {
        RangeCondition::Equal(value) => Ok(value),
        _ => Err(ServiceError::validation("Query key condition not supported").citing("ITEM-054")),
    }
}

fn values(condition: &RangeCondition) -> impl Iterator<Item = &AttributeValue> {
    let (first, second) = match condition {
        RangeCondition::Between(lower, upper) => (lower, Some(upper)),
        RangeCondition::Equal(value)
        | RangeCondition::Less(value)
        | RangeCondition::LessOrEqual(value)
        | RangeCondition::Greater(value)
        | RangeCondition::GreaterOrEqual(value)
        | RangeCondition::BeginsWith(value) => (value, None),
    };
    std::iter::once(first).chain(second)
}

fn check_types(attribute: &KeyAttribute, condition: &RangeCondition) -> Result<(), ServiceError> {
    if values(condition).all(|value| attribute.kind.accepts(value)) { Ok(()) } else { Err(type_mismatch()) }
}

fn check_not_empty(attribute: &KeyAttribute, condition: &RangeCondition) -> Result<(), ServiceError> {
    match values(condition).find_map(empty_key_value) {
        Some(kind) => Err(ServiceError::validation(format!(
            "One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain \
             an empty {kind} value. Key: {}",
            attribute.name
        ))
        .citing("ITEM-002")),
        None => Ok(()),
    }
}

fn missing_key_error(name: &str) -> ServiceError {
    ServiceError::validation(format!("Query condition missed key schema element: {name}")).citing("ITEM-054")
}

fn not_indexable() -> ServiceError {
    ServiceError::invalid_parameter("Attempted conditional constraint is not an indexable operation").citing("ITEM-054")
}
