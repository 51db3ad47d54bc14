//! Compares a changed build of a service (the *change*) with the build before it (the *baseline*).
//!
//! For example, a restore lacks an item on the change, but not on the baseline. That may be a regression, or a flaky
//! defect of both builds. So the failed check becomes a *suspect*, and a statistical test, the *trial*, repeats it on
//! both builds. Each repetition is a *turn*, and the trial's verdict is the suspect's *standing*.
//!
//! A *sample* is a case or a generated program that runs on both builds. The command (`check` or `explore`) chooses the
//! samples, runs them, and reports the result.
//!
//! 1. The command gives each [`RunPair`] of runs to the [`Driver`]. Each difference in a pair is a [`Sighting`].
//! 2. What is worse on the change becomes a [`Suspect`], unless `--accept` covers it (`suspects`).
//! 3. The driver has the command's [`Repeater`] repeat the suspects, in the order of the `queue`, until the
//!    [trial](lookback_gate::baseline::Trial) has given each a standing.
//! 4. Finally, the same trial decides about crashes and the other `incidents` of the change.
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
