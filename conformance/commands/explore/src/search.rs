//! The main loops of `explore`, called by the command line. They generate, run, judge and record programs until the run
//! reaches its number of steps or its time limit. `recovery` has the loop for backup and restore programs, and `items`
//! the one for item programs.

#[cfg(feature = "test-support")]
mod alone;
mod batch;
mod confirm;
pub mod items;
mod quick_probes;
mod record;
mod recovery;
pub mod regressions;

#[cfg(test)]
mod tests;
