//! Treats DynamoDB's legacy parameters like the expressions that replaced them.

use std::collections::BTreeMap;

use lookback_protocol::expression::legacy::{LegacyWrite, WriteParameters, attributes_to_get, check_not_mixed};
use lookback_protocol::wire::WireItem;
use serde::Serialize;

use super::Expressions;
use super::expressions::ParsedExpressions;

/// The legacy parameters of a request.
#[derive(Clone, Debug)]
pub(crate) enum Legacy {
    /// AttributeUpdates, Expected and ConditionalOperator of a write.
    Write(LegacyWrite),
    /// AttributesToGet of a read.
    Attributes(Vec<String>),
    /// Parameters that are invalid, or mixed with expressions.
    Invalid,
}

impl Legacy {
    /// A distinct tag for each variant, used in the interning key.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Write(_) => "write",
            Self::Attributes(_) => "attributes",
            Self::Invalid => "unfit",
        }
    }

    /// The equivalent parsed expressions.
    pub(super) fn parsed(&self) -> ParsedExpressions<'_> {
        let mut parsed = ParsedExpressions { condition: Err(()), update: Err(()), projection: Err(()) };
        match self {
            Self::Write(write) => {
                parsed.condition = Ok(write.condition());
                parsed.update = Ok(write.update());
            }
            Self::Attributes(names) => {
                let projection = attributes_to_get(Some(names)).ok().flatten();
                parsed.projection = projection.ok_or(());
            }
            Self::Invalid => {}
        }
        parsed
    }
}

impl Expressions {
    /// The update and condition of a write, from its expressions or its legacy parameters.
    pub fn of_write(
        condition: Option<String>,
        update: Option<String>,
        names: Option<BTreeMap<String, String>>,
        values: Option<WireItem>,
        legacy: WriteParameters,
    ) -> Self {
        if !legacy.is_given() {
            return Self::new(condition, update, names, values);
        }
        let display = DisplayText::of(&legacy);
        match legacy.read(update.as_deref(), condition.as_deref()) {
            // Empty maps have no effect.
            Ok(write) if write == LegacyWrite::default() => Self::default(),
            Ok(write) => display.into_expressions(Legacy::Write(write)),
            Err(_) => display.into_expressions(Legacy::Invalid),
        }
    }

    /// The projection of a read, from its expressions or its legacy parameters.
    pub fn of_read(
        projection: Option<String>,
        names: Option<BTreeMap<String, String>>,
        attributes: Option<Vec<String>>,
    ) -> Self {
        let Some(attributes) = attributes else {
            return Self::new(None, projection, names, None);
        };
        let display = DisplayText {
            condition: None,
            update_or_projection: Some(display_parameter("AttributesToGet", &attributes)),
        };
        let mixing_check =
            check_not_mixed(&[("AttributesToGet", true)], &[("ProjectionExpression", projection.is_some())]);
        display.into_expressions(match mixing_check {
            Ok(()) => Legacy::Attributes(attributes),
            Err(_) => Legacy::Invalid,
        })
    }
}

/// The parameters, formatted for a report.
struct DisplayText {
    condition: Option<String>,
    update_or_projection: Option<String>,
}

impl DisplayText {
    fn of(legacy: &WriteParameters) -> Self {
        let expected = legacy.expected.as_ref();
        let expected = expected.map(|expected| display_parameter("Expected", expected));
        let operator = legacy.conditional_operator.as_ref();
        let operator = operator.map(|operator| format!("ConditionalOperator {operator}"));
        let condition: Vec<String> = expected.into_iter().chain(operator).collect();
        let updates = legacy.attribute_updates.as_ref();
        Self {
            condition: (!condition.is_empty()).then(|| condition.join(" with ")),
            update_or_projection: updates.map(|updates| display_parameter("AttributeUpdates", updates)),
        }
    }

    fn into_expressions(self, legacy: Legacy) -> Expressions {
        Expressions {
            condition: self.condition,
            update_or_projection: self.update_or_projection,
            legacy: Some(Box::new(legacy)),
            ..Expressions::default()
        }
    }
}

fn display_parameter(name: &str, value: &impl Serialize) -> String {
    // Names and values that were read from JSON can be written as JSON.
    let value = serde_json::to_string(value).unwrap_or_default();
    format!("{name} {value}")
}
