//! FilterSpecification: which items are exported, and which attributes of them (EXPORT-FULL-023).

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::key_condition::KeyCondition;
use lookback_protocol::expression::{Condition, ExpressionKind, Placeholders, Projection};
use lookback_protocol::key::{Key, KeyRange, KeySchema};
use lookback_protocol::value::{AttributeValue, Item};
use lookback_protocol::wire::export::FilterSpecification;
use lookback_protocol::wire::{WireValue, values_from_wire};

use super::Export;

/// The longest attribute name that a placeholder of a filter may stand for (AWS record 23.11 in `corpus/records`).
const NAME_BYTES_MAX: usize = 255;

type Values = Option<BTreeMap<String, AttributeValue>>;

/// Makes the checks that precede the lookup of the table, and returns ExpressionAttributeValues. The inner error is one
/// that those checks let pass (record 23.11).
///
/// # Errors
/// There is no expression, a placeholder is malformed, or a name is too long.
pub(crate) fn read_filter_values(
    specification: &FilterSpecification,
) -> Result<Result<Values, ServiceError>, ServiceError> {
    if specification.filter_expression.is_none()
        && specification.projection_expression.is_none()
        && specification.key_condition_expression.is_none()
    {
        return Err(ServiceError::validation(
            "Invalid Request: Invalid FilterSpecification: The specification can not be empty",
        ));
    }
    let names = specification.expression_attribute_names.as_ref();
    if names.into_iter().flatten().any(|(_, name)| name.len() > NAME_BYTES_MAX) {
        return Err(ServiceError::validation(
            "Invalid Request: The expression attribute map contains a key that is too long",
        ));
    }
    let wire_values = &specification.expression_attribute_values;
    let values = match values_from_wire(wire_values.clone()) {
        Ok(values) => values,
        Err(error) if wire_values.iter().flat_map(|it| it.values()).any(has_empty_name) => {
            return Ok(Err(error));
        }
        Err(error) => return Err(error.prefixed("Invalid Request: ")),
    };
    Placeholders::new(names, values.as_ref())?;
    Ok(Ok(values))
}

fn has_empty_name(value: &WireValue) -> bool {
    match value {
        WireValue::M(map) => map.iter().any(|(name, value)| name.is_empty() || has_empty_name(value)),
        WireValue::L(list) => list.iter().any(has_empty_name),
        _ => false,
    }
}

/// A parsed FilterSpecification.
#[derive(Debug, Default)]
pub(crate) struct Filter<'a> {
    keys: Option<KeyRange>,
    condition: Option<Condition<'a>>,
    projection: Option<Projection<'a>>,
}

impl<'a> Filter<'a> {
    /// Parses a specification; `values` are its ExpressionAttributeValues.
    ///
    /// # Errors
    /// An expression is one that Query would reject, or the filter names a key attribute although there is a key
    /// condition.
    pub fn parse(
        specification: &'a FilterSpecification,
        values: Option<&'a BTreeMap<String, AttributeValue>>,
        schema: &KeySchema,
    ) -> Result<Self, ServiceError> {
        let FilterSpecification {
            filter_expression,
            projection_expression,
            key_condition_expression,
            expression_attribute_names: names,
            ..
        } = specification;
        let mut placeholders = Placeholders::new(names.as_ref(), values)?;
        let condition = filter_expression
            .as_deref()
            .map(|text| Condition::parse(ExpressionKind::Filter, text, &mut placeholders))
            .transpose()?;
        let projection =
            projection_expression.as_deref().map(|text| Projection::parse(text, &mut placeholders)).transpose()?;
        let keys = key_condition_expression
            .as_deref()
            .map(|text| KeyCondition::parse(text, &mut placeholders, schema))
            .transpose()?;
        placeholders.finish()?;
        if let (Some(_), Some(condition)) = (&keys, &condition)
            && let Some(key) = schema.attributes().find(|key| condition.mentions(&key.name))
        {
            return Err(ServiceError::validation(format!(
                "Filter Expression can only contain non-primary key attributes: Primary key attribute: {}",
                key.name
            )));
        }
        let keys = keys.map(|keys| schema.key_range(&keys.hash, keys.range.as_ref())).transpose()?;
        Ok(Self { keys, condition, projection })
    }

    /// Parses the filter of an accepted export again.
    pub fn for_export(export: &'a Export) -> Self {
        let specification = export.request.filter_specification.as_ref();
        let values = export.filter_values.as_ref();
        match specification.map(|specification| Self::parse(specification, values, &export.schema)) {
            None => Self::default(),
            Some(Ok(filter)) => filter,
            Some(Err(error)) => unreachable!("an accepted export filter no longer parses: {error}"),
        }
    }

    /// Whether an item is exported.
    pub fn selects(&self, key: &Key, item: &Item) -> bool {
        let keys = self.keys.as_ref();
        let condition = self.condition.as_ref();
        keys.is_none_or(|keys| keys.contains(key.as_bytes()))
            && condition.is_none_or(|condition| condition.holds(Some(item)))
    }

    /// The attributes of an item that are exported.
    pub fn project(&self, item: &Arc<Item>) -> Arc<Item> {
        match &self.projection {
            Some(projection) => Arc::new(projection.project(item)),
            None => Arc::clone(item),
        }
    }
}
