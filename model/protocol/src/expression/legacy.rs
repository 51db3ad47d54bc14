//! Converts the legacy parameters to expression trees (ITEM-014, ITEM-015, ITEM-020).
//!
//! `Expected`, `ScanFilter` and `QueryFilter` become [`Conditions`], and `AttributesToGet` a projection.
//! [`KeyConditions`] and [`AttributeUpdates`] are named after their parameters. Each type owns its validated values,
//! and the tree borrows them. A request cannot mix legacy parameters with expressions ([`check_not_mixed`]).

mod attribute_updates;
mod attributes_to_get;
mod comparison;
mod conditions;
mod key_conditions;
mod mixing;
mod write;

pub use attribute_updates::AttributeUpdates;
pub use attributes_to_get::attributes_to_get;
pub use conditions::Conditions;
pub(crate) use conditions::check_conditional_operator;
pub use key_conditions::KeyConditions;
pub use mixing::check_not_mixed;
pub use write::{LegacyWrite, WriteParameters};
