//! Implements `lookback rehearse`: searches for faults and *choices* (unhelpful behaviours that DynamoDB's
//! documentation allows) under which a user's command fails.
//!
//! A [`Runner`] runs the command once on a fresh server. A [`Search`] tries many seeds, shrinks the first failure and
//! checks that it repeats. Its [`Verdict`] gives the report and the exit status.

pub mod cli;
mod environment;
mod process;
mod report;
mod runner;
mod search;
mod shrink;
mod strays;

pub use process::Ending;
pub use runner::{Run, Runner};
pub use search::{Event, Finding, Search, Totals, Verdict, replay};
