//! Turns the results of recovery programs into findings and counts.
//!
//! A program asserts only guaranteed behaviour, so a failing one can be saved unchanged.
//!
//! Once a recovery has returned wrong items of its own, a later difference of the program may be a mere consequence. It is reported
//! only if a path is blamed for it. With expectations all are, so that a known loss does not hide a new one.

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
