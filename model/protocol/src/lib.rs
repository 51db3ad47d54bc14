//! DynamoDB's data types, expressions and wire protocol, without any service state.
//!
//! - [`wire`]: requests and responses in DynamoDB JSON 1.0. Start with [`wire::Request::parse`].
//! - [`value`] and [`number`]: items, attribute values and their sizes.
//! - [`key`]: keys, encoded so that byte order is key order.
//! - [`shape`]: request validation against the API model, with DynamoDB's error messages.
//! - [`expression`]: condition, update, projection and key-condition expressions.
//! - [`item_op`]: the effect of one operation on one item.
//! - [`export`]: the records and object names of an export.
//! - [`error`]: error responses.
//! - [`java`]: the order in which DynamoDB's messages list names.
//! - [`time`]: units of time.
//!
//! The reference model, the checker and the simulation all build on this crate.

pub mod error;
pub mod export;
pub mod expression;
pub mod item_op;
pub mod java;
pub mod key;
pub mod number;
pub mod shape;
pub mod time;
pub mod value;
pub mod wire;
