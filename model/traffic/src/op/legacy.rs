//! Builds entries of DynamoDB's legacy parameters AttributeUpdates and Expected, which predate expressions.

use lookback_protocol::wire::WireValue;
use lookback_protocol::wire::legacy::{AttributeValueUpdate, ExpectedAttributeValue};

/// An entry of AttributeUpdates.
pub(super) fn update(attribute: &str, action: &str, value: Option<WireValue>) -> (String, AttributeValueUpdate) {
    let update = AttributeValueUpdate { value, action: Some(action.to_owned()) };
    (attribute.to_owned(), update)
}

pub(super) fn expect_value(value: WireValue) -> ExpectedAttributeValue {
    ExpectedAttributeValue { value: Some(value), ..ExpectedAttributeValue::default() }
}

pub(super) fn expect_absent() -> ExpectedAttributeValue {
    ExpectedAttributeValue { exists: Some(false), ..ExpectedAttributeValue::default() }
}

/// Expects a comparison with these values to hold.
pub(super) fn expect_comparison(operator: &str, values: Vec<WireValue>) -> ExpectedAttributeValue {
    ExpectedAttributeValue {
        comparison_operator: Some(operator.to_owned()),
        attribute_value_list: Some(values).filter(|values| !values.is_empty()),
        ..ExpectedAttributeValue::default()
    }
}
