//! Generates recovery programs from a seed. It chooses the operations, and the [state machine](lookback_machine) turns
//! them into steps that know what the service has to return.
//!
//! | module | what it generates |
//! | --- | --- |
//! | `random_program` | the programs of `explore` ([`ProgramPlan`]), and the histories of the promises ([`OrdinaryPlan`]) |
//! | `rates` | programs that stay within the documented rates and quotas, in random patterns |
//! | `fixed` | the fixed scenarios that `corpus/stories/` stores |
//!
//! The crate is as pure as `model/`: within a release, a seed always gives the same program.
#![allow(clippy::indexing_slicing, reason = "it makes its own indexes, so a wrong one is a bug")]

mod fixed;
mod random_program;
mod rates;
#[cfg(test)]
mod tests;

pub use fixed::fixed_scripts;
pub use random_program::{OrdinaryPlan, ProgramPlan, wait_s_min};
pub use rates::{RateKind, rate_program};
