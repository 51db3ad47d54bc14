//! Runs on real DynamoDB, where resources cost money.
//!
//! - [`consent`] estimates what a run creates, so that the user can agree to the costs.
//! - [`guard`] runs cases and cleans up at the end, on Ctrl-C and on SIGTERM.
//! - [`clean`] finds and deletes the resources of runs; [`names`] recognises them by name.
//!
//! Credentials and rate limiting are re-exported from `lookback_client`.
//!
//! Not yet run on AWS: it is tested against the reference server in its place.

pub mod clean;
pub mod consent;
pub mod guard;
pub(crate) mod listing;
pub mod names;
mod removal;

pub use lookback_client::{environment, pace};

pub use crate::compat::client::{account, chain, target};
