//! Turns the results of recovery programs into findings and counts. The submodules add methods to
//! [`Execution`](crate::run::recovery::Execution), the result of one program, and to [`RecoverySummary`], that of the
//! whole run.
//!
//! - `findings` decides which differences of a program are reported. It gets them from `differences`, and `failed_step`
//!   turns each into a [`FailureGroup`]. `fields` adds the wrong fields of responses, and `faults` says which findings
//!   show only with an injected fault.
//! - `paths`, `coverage` and `goals` count what has been tested. A *path* is a way to recover items, such as a backup,
//!   and a *goal* is something that a run should try at least once.
//! - `losses` adds the lost data for which no finding stands.
//! - `passed_steps` tells a new defect from a known one with the same symptom.
//! - `probes` decides whether the service offers a feature.
//!
//! The case runner has a `Finding` of its own, which is one raw observation. The [`FailureGroup`] here is a class of
//! those, as reported.

mod coverage;
mod differences;
mod failed_step;
mod faults;
mod fields;
mod findings;
pub(crate) mod goals;
mod losses;
mod passed_steps;
mod paths;
mod probes;
mod summary;

pub(crate) use coverage::ProbeEndings;
pub use paths::PathCounts;
pub(crate) use summary::SavedFailure;
pub use summary::{FailureGroup, RecoverySummary};
