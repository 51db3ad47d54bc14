//! The SerializationException messages for type mismatches (WIRE-002..005).

use std::borrow::Cow;

use crate::error::{ErrorCode, ServiceError};

/// The JSON type found in the body.
#[derive(Clone, Copy, Debug)]
pub(crate) enum JsonType {
    String,
    /// A number without a fraction.
    Integral,
    /// A floating-point number.
    Decimal,
    True,
    False,
    Null,
    List,
    Map,
}

impl JsonType {
    /// The name of the token in DynamoDB's messages.
    fn token(self) -> &'static str {
        match self {
            Self::String => "STRING_VALUE",
            Self::Integral => "NUMBER_VALUE",
            Self::Decimal => "DECIMAL_VALUE",
            Self::True => "TRUE_VALUE",
            Self::False => "FALSE_VALUE",
            Self::Null => "NULL_VALUE",
            Self::List => "START_ARRAY",
            Self::Map => "START_OBJECT",
        }
    }
}

impl From<bool> for JsonType {
    fn from(value: bool) -> Self {
        if value { Self::True } else { Self::False }
    }
}

/// The type that the shape expects.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Expected {
    /// A scalar, by its name in DynamoDB's messages: `String`, `Integer`, `Long`, `Double`, `Date`.
    Scalar(&'static str),
    /// `true` or `false`.
    Boolean,
    /// A text in base64.
    Blob,
    List,
    /// A map or a structure that is a member of a structure.
    Field,
    /// A map or a structure that is an element of a list or an entry of a map.
    Entry,
}

/// DynamoDB's message for a type mismatch. It is empty for an unexpected list (AWS records 16.15 and 16.64 in
/// `corpus/records`).
pub(crate) fn mismatch(found: JsonType, expected: Expected) -> Cow<'static, str> {
    match (expected, found) {
        (_, JsonType::List) => "",
        (Expected::Field, _) => "Unexpected field type",
        (Expected::Entry, _) => "Unexpected value type in payload",
        (_, JsonType::Map) => "Start of structure or map found where not expected",
        (Expected::List, _) => "Unexpected field type",
        (Expected::Blob, _) => "only base-64-encoded strings are convertible to bytes",
        (Expected::Boolean, JsonType::String) => "Unexpected token received from parser",
        (Expected::Boolean, _) => {
            return format!("{} cannot be converted to Boolean", found.token()).into();
        }
        (Expected::Scalar(name), _) => {
            return format!("{} cannot be converted to {name}", found.token()).into();
        }
    }
    .into()
}

/// DynamoDB's message for a null in a string set (ITEM-008). It is a ValidationException, although it is raised during
/// parsing.
pub(crate) const NULL_IN_STRING_SET: &str = "An string set may not have a null string as a member";
/// The message for a null in a number set. DynamoDB's wording is unknown.
pub(crate) const NULL_IN_NUMBER_SET: &str = "Numeric sets may not contain null";
/// The message for a null in a binary set. DynamoDB's wording is unknown.
pub(crate) const NULL_IN_BINARY_SET: &str = "Binary sets may not contain null or empty values";

/// Parses the strings that DynamoDB accepts as booleans (AWS record 19.14 in `corpus/records`).
pub(crate) fn parse_boolean(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "t" | "yes" | "y" | "1" => Some(true),
        "false" | "f" | "no" | "n" | "0" => Some(false),
        _ => None,
    }
}

/// Converts a serde_json error to a SerializationException. For malformed JSON it has no message (record 23.3). A null
/// in a set becomes a ValidationException.
pub(crate) fn serialization_error(error: serde_json::Error) -> ServiceError {
    let text = error.to_string();
    if !error.is_data() {
        return ServiceError::without_message(ErrorCode::SerializationException);
    }
    let position = format!(" at line {} column {}", error.line(), error.column());
    let text = text.strip_suffix(&position).unwrap_or(&text);
    if [NULL_IN_STRING_SET, NULL_IN_NUMBER_SET, NULL_IN_BINARY_SET].contains(&text) {
        return ServiceError::invalid_parameter(text);
    }
    let mut error = ServiceError::serialization(text);
    error.message = error.message.filter(|message| !message.is_empty());
    error
}
