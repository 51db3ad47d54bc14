//! Turns the results of recovery programs into findings and counts.
//!
//! A program asserts only guaranteed behaviour, so a failing one can be saved unchanged.
//!
//! After a recovery has returned wrong items, later differences in the same program may be mere consequences. They are reported only if
//! a recovery path (such as a backup or an export) is blamed for them. With `--expectations`, all are reported, so that a known loss of
//! data does not hide a new one.

mod coverage;
mod differences;
mod failed_step;
mod faults;
mod fields;
mod findings;
pub(crate) mod goals;
mod paths;
mod probes;
mod summary;

pub(crate) use coverage::Endings;
pub use paths::PathCounts;
pub(crate) use summary::SavedFailure;
pub use summary::{Finding, Summary};
