//! Cases on real DynamoDB, where resources cost money.
//!
//! - [`consent`] counts the resources of cases.
//! - `plan` (feature `embedded`) estimates the cost of cases and of a soak.
//! - [`guard`] runs cases and cleans up at the end, on Ctrl-C and on SIGTERM.
//!
//! What other commands need too is re-exported from `lookback_account` and `lookback_client`.

pub mod consent;
pub mod guard;
#[cfg(feature = "embedded")]
pub mod plan;

pub use lookback_account::{clean, cost, names, propagation_delay, shared_bucket};
pub use lookback_client::{environment, pace};
// Former names, kept for compatibility.
pub use crate::compat::client::{account, chain, target};
