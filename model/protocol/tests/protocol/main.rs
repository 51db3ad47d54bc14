//! Integration tests, with one module per part of the protocol.
#![cfg(test)]

mod expression;
mod item_op;
mod key;
mod number;
mod shape_any_body;
mod shape_types;
mod shape_violations;
mod wire_errors;
mod wire_members;
mod wire_values;

use lookback_protocol::error::ServiceError;
use lookback_protocol::number::Number;
use lookback_protocol::value::{AttributeValue, Item};

/// A string value (DynamoDB's type `S`).
fn s(text: &str) -> AttributeValue {
    AttributeValue::S(text.into())
}

/// A number value (DynamoDB's type `N`).
fn n(value: i64) -> AttributeValue {
    AttributeValue::N(Number::from(value))
}

fn item(attributes: &[(&str, AttributeValue)]) -> Item {
    let attributes = attributes.iter();
    attributes.map(|(name, value)| ((*name).to_owned(), value.clone())).collect()
}

/// The message of an error, which must be a ValidationException.
fn error_message<T: std::fmt::Debug>(result: Result<T, ServiceError>) -> String {
    let text = result.unwrap_err().to_string();
    let text = text.strip_prefix("ValidationException: ");
    text.unwrap().to_owned()
}
