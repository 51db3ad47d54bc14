//! Compares a changed build of a service, the *change*, with its *baseline*.
//!
//! A *sample* is a case or a program that runs on both builds. The command chooses the samples, runs them, and words
//! the result.
//!
//! 1. The command gives each [`RunPair`] of runs to the [`Driver`]. Each difference in a pair is a [`Sighting`].
//! 2. What is worse on the change becomes a [`Suspect`], unless `--accept` covers it (`suspects`).
//! 3. The driver has the command's [`Repeater`] repeat the suspects, in the order of the `queue`, until the
//!    [trial](lookback_gate::baseline::Trial) has given each a standing.
//! 4. At last the same trial decides about crashes and the other `incidents` of the change.
//! 5. Whatever the trial has found, the change does not pass with `losses` that the baseline does not have.
//!
//! Only the trial can make a comparison end with "worse", so its bound on false alarms holds for defects of every kind
//! and frequency.

mod driver;
mod incidents;
mod losses;
mod pair;
mod queue;
mod start;
mod suspects;
mod whole_run;

pub use driver::{Driver, Repeater};
pub use incidents::Logs;
pub use losses::{LossRecords, name_of_loss};
pub use pair::{RunPair, SampleRun, Sighting};
pub use queue::{Job, Listing, Suspect};
pub use start::try_starts;
pub use suspects::{EARLY_END, Rules, Suspects, name_of_early_end};

#[cfg(test)]
mod tests;
