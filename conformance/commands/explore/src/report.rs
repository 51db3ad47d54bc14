//! Formats the results of a run for the command.

pub mod agreement;
pub mod corpus;
mod exploration;
pub(crate) mod failure_reports;
mod recovery;
mod services;
pub mod table;

pub(crate) use exploration::deciders;
pub use lookback_differential_items::report::truncate;
pub use lookback_differential_items::results::{CauseReport, ItemReport, ItemRunInfo, VERSION};
