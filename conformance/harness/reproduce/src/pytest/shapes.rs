//! Decides whether boto3 can send a request unchanged, by comparing it with the API model. Used by `requests` and
//! `wire`.
//!
//! Cases also send malformed requests, which boto3 would reject or alter before the service sees them. The generated
//! test has to send those in another way. A *shape* is the type that the API model gives to a request or to one of its
//! fields.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use lookback_protocol::shape::{Kind, Shape, api};
use lookback_sequence::json::{Json, only_field};
use lookback_sequence::step::Step;
use serde_json::Value;

/// The fields of the PartiQL requests that cases send.
const STATEMENT_FIELDS: [&str; 6] =
    ["Statement", "Statements", "TransactStatements", "Parameters", "ConsistentRead", "ClientRequestToken"];

/// Whether the request of a step has only the fields and types of the API model, so that boto3 accepts it.
pub fn is_known(step: &Step) -> bool {
    let operation = step.operation().and_then(|name| api().ok()?.operations.get(name.name()));
    if let Some(operation) = operation {
        return fits(&operation.input, step.input());
    }
    // The API model has no PartiQL operations. Their requests in cases are well-formed, so checking the field names is
    // enough.
    let mut fields = step.input().fields("");
    step.is_statement() && fields.all(|(name, _)| STATEMENT_FIELDS.contains(&name.as_str()))
}

/// Whether a value starts with a variable of the case, such as `${arn}`, which is replaced only when the test runs.
fn is_variable(value: &Value) -> bool {
    value.as_str().is_some_and(|it| it.starts_with("${"))
}

/// Whether a value has the type that the API model gives as `shape`. A variable fits any shape, because its type is not
/// known yet.
fn fits(shape: &Shape, value: &Value) -> bool {
    match (&shape.kind, value) {
        _ if is_variable(value) => true,
        (Kind::Structure(members), Value::Object(fields)) => fields.iter().all(|(name, value)| {
            let member = members.iter().find(|member| member.name == *name);
            member.is_some_and(|member| fits(&member.shape, value))
        }),
        (Kind::List { element, .. }, Value::Array(list)) => list.iter().all(|value| fits(element, value)),
        (Kind::Map { value: shape, .. }, Value::Object(fields)) => fields.values().all(|it| fits(shape, it)),
        (Kind::AttributeValue, _) => is_attribute_value(value),
        (Kind::String { .. }, _) => value.is_string(),
        (Kind::Boolean, _) => value.is_boolean(),
        (Kind::Integer(_) | Kind::Long(_) | Kind::Double, _) => value.is_number(),
        // boto3 would alter fractional seconds, and cannot convert a time that is far out of range.
        (Kind::Timestamp, _) => value.as_u64().is_some_and(|it| u32::try_from(it).is_ok()),
        _ => false,
    }
}

/// Whether a value is valid base64, or has a variable that may make it so.
fn is_binary(value: &Value) -> bool {
    let Some(text) = value.as_str() else {
        return false;
    };
    text.contains("${") || BASE64_STANDARD.decode(text).is_ok()
}

/// Whether a value is a well-formed attribute value of DynamoDB, such as `{"S": "a"}`.
fn is_attribute_value(value: &Value) -> bool {
    match only_field(value) {
        Some(("S" | "N", content)) => content.is_string(),
        Some(("BOOL" | "NULL", content)) => content.is_boolean(),
        Some(("B", bytes)) => is_binary(bytes),
        Some(("BS", Value::Array(set))) => set.iter().all(is_binary),
        Some(("SS" | "NS", Value::Array(set))) => set.iter().all(Value::is_string),
        Some(("L", Value::Array(list))) => list.iter().all(is_attribute_value),
        Some(("M", Value::Object(fields))) => fields.values().all(is_attribute_value),
        _ => is_variable(value),
    }
}
