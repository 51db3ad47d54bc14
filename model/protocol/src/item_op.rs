//! The effect of one operation on one item, as pure functions (ITEM-002..015).
//!
//! Each write has two steps. `admit` validates the request and returns the key, with which the caller looks up the
//! existing item. `apply` then computes the new item. Nothing is stored here, so a transaction can evaluate all its
//! actions before it commits any.

pub mod delete;
pub mod get;
mod guard;
pub mod put;
mod return_values;
mod rules;
pub mod update;
mod update_size;

pub use guard::Guard;
pub use return_values::ReturnValues;
pub use rules::{IndexKey, ItemRules, index_type_mismatch, key_is_no_document};

/// The error message for an oversized item (ITEM-006).
pub const TOO_LARGE: &str = "Item size has exceeded the maximum allowed size";
/// The error message for an update that makes an item too large.
pub const UPDATED_TOO_LARGE: &str = "Item size to update has exceeded the maximum allowed size";
