//! Cases on real DynamoDB, where resources cost money.
//!
//! - [`consent`] counts the resources of cases.
//! - `plan` (feature `embedded`) estimates the cost of cases and of a soak.
//! - [`guard`] runs cases and cleans up at the end, on Ctrl-C and on SIGTERM.
//!
//! What other commands need too is re-exported from `lookback_account` and `lookback_client`.
//!
//! Calls keep to the documented rates. A throttled call is retried for over a minute, and one that exceeds a quota on
//! concurrent work for up to `--max-wait`. Cases that only wait do not count against `--jobs`. Restores across regions use the
//! other region of the partition, and are unsupported where none is known. A few cases name missing tables that do not start
//! with `lb-`, and may be indeterminate under the documented policy. Its last three statements cover what DynamoDB does in
//! other services on the caller's behalf, so no test compares them with requests.

pub mod consent;
pub mod guard;
#[cfg(feature = "embedded")]
pub mod plan;

pub use lookback_account::{clean, cost, names, propagation_delay, shared_bucket};
pub use lookback_client::{environment, pace};
// Former names, kept for compatibility.
pub use crate::compat::client::{account, chain, target};
