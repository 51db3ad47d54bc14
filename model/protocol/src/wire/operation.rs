//! The operations, their requests and their responses.

use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};

use super::types::*;
use crate::error::{ErrorCode, ServiceError};
use crate::shape::{self, Shape};

/// The request type of an operation. It is implemented for every operation in the API model.
///
/// [`Operation`], [`Request`] and [`Response`] are exhaustive, so a new variant would break their users. Operations
/// that are added later implement only this trait.
pub trait OperationInput: Sized {
    /// The operation's name, as in the X-Amz-Target header.
    const OPERATION: &'static str;

    /// The response type.
    type Output;

    /// Parses a request body and validates it against the API model.
    ///
    /// # Errors
    /// As for [`Request::parse`].
    fn parse(body: &[u8]) -> Result<Self, ServiceError>;

    /// Appends the response body to `out`. A response without members has an empty body (WIRE-014).
    fn write_output(output: &Self::Output, out: &mut Vec<u8>);
}

macro_rules! operation_input {
    ($name:ident($input:ident) -> $output:ident) => {
        impl OperationInput for $input {
            const OPERATION: &'static str = stringify!($name);
            type Output = $output;

            fn parse(body: &[u8]) -> Result<Self, ServiceError> {
                shape::parse(input_shape(Self::OPERATION)?, body)
            }

            fn write_output(output: &$output, out: &mut Vec<u8>) {
                // Only a type without members is zero-sized.
                if size_of::<$output>() > 0 {
                    write_json(output, out);
                }
            }
        }
    };
}

/// Implements `From<$output>` for [`Response`], except for the outputs that several operations share.
macro_rules! impl_response_from {
    ($name:ident, NoMembers) => {};
    ($name:ident, KinesisStreamingDestinationOutput) => {};
    ($name:ident, $output:ident) => {
        impl From<$output> for Response {
            fn from(output: $output) -> Self {
                Self::$name(Box::new(output))
            }
        }
    };
}

/// Declares the operations once: name, type of the request, type of the response.
macro_rules! operations {
    ($($name:ident($input:ident) -> $output:ident;)*) => {
        /// An operation of the API.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Operation { $($name,)* }

        impl Operation {
            /// All variants.
            pub const ALL: &'static [Operation] = &[$(Operation::$name,)*];

            /// The name on the wire, as in the X-Amz-Target header.
            pub fn name(self) -> &'static str {
                match self { $(Self::$name => stringify!($name),)* }
            }

            /// The operation of this name (WIRE-001).
            pub fn from_name(name: &str) -> Option<Self> {
                match name { $(stringify!($name) => Some(Self::$name),)* _ => None }
            }
        }

        /// A typed request.
        #[derive(Clone, Debug, PartialEq)]
        pub enum Request { $($name(Box<$input>),)* }

        $(impl From<$input> for Request {
            fn from(input: $input) -> Self {
                Self::$name(Box::new(input))
            }
        })*

        impl Request {
            /// Reads the body of a request.
            ///
            /// # Errors
            /// - SerializationException: not one JSON object, or a member of the wrong type (WIRE-002..005);
            /// - ValidationException: a constraint of the API model is violated (VALIDATION-001).
            pub fn parse(operation: Operation, body: &[u8]) -> Result<Self, ServiceError> {
                match operation {
                    $(Operation::$name => $input::parse(body).map(Self::from),)*
                }
            }

            /// The operation that this belongs to.
            pub fn operation(&self) -> Operation {
                match self { $(Self::$name(_) => Operation::$name,)* }
            }

            /// Appends the body of this request to `out`.
            pub fn to_json(&self, out: &mut Vec<u8>) {
                match self { $(Self::$name(input) => write_json(input, out),)* }
            }

            /// The same body as a part of other JSON, without parsing it again.
            pub fn to_raw_json(&self) -> Box<RawValue> {
                match self { $(Self::$name(input) => raw_json(input),)* }
            }
        }

        #[derive(Clone, Debug, PartialEq)]
        pub enum Response { $($name(Box<$output>),)* }

        $(impl_response_from!($name, $output);)*

        impl Response {
            /// Reads the body of a response. Members that are unknown are ignored (WIRE-013), members that are missing
            /// are empty.
            ///
            /// # Errors
            /// SerializationException: not JSON, or a member of the wrong type.
            #[inline] // so that only a crate that calls it compiles the deserialisers of all responses
            pub fn parse(operation: Operation, body: &[u8]) -> Result<Self, ServiceError> {
                let body = if body.is_empty() { b"{}" } else { body };
                match operation {
                    $(Operation::$name => serde_json::from_slice(body).map(Self::$name),)*
                }
                .map_err(shape::mismatch::serialization_error)
            }

            /// The operation that this belongs to.
            pub fn operation(&self) -> Operation {
                match self { $(Self::$name(_) => Operation::$name,)* }
            }

            /// Appends the body of this response to `out`: nothing for a response without members (WIRE-014).
            pub fn to_json(&self, out: &mut Vec<u8>) {
                match self {
                    $(Self::$name(output) => $input::write_output(output, out),)*
                }
            }

            /// The same body as a part of other JSON, without parsing it again. An empty one becomes `null`.
            pub fn to_raw_json(&self) -> Box<RawValue> {
                match self {
                    $(Self::$name(_) if size_of::<$output>() == 0 => Box::default(),
                    Self::$name(output) => raw_json(output),)*
                }
            }
        }
    };
}

// Invokes `operation_input!` and `operations!` with the operations of the API model.
include!(concat!(env!("OUT_DIR"), "/operations.rs"));

/// A response without members: its body is empty (WIRE-014).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoMembers {}

/// Whether the API has an operation of this name, even if this crate has no types for it.
pub fn is_known_operation_name(name: &str) -> bool {
    OPERATION_NAMES.contains(&name)
}

fn input_shape(operation: &str) -> Result<&'static Shape, ServiceError> {
    match shape::api()?.operations.get(operation) {
        Some(shapes) => Ok(&shapes.input),
        None => Err(ServiceError::new(ErrorCode::InternalServerError, format!("the API model lacks {operation}"))),
    }
}

fn write_json(value: &impl Serialize, out: &mut Vec<u8>) {
    // Serialising strings, numbers and items to memory cannot fail.
    let written = sonic_rs::to_writer(out, value);
    debug_assert!(written.is_ok(), "{written:?}");
}

fn raw_json(value: &impl Serialize) -> Box<RawValue> {
    // As in `write_json`, this cannot fail.
    to_raw_value(value).unwrap_or_default()
}
