//! How every command tells what it has found.
//!
//! A [`failure_report`] tells one failure, [`losses`] records the data that a service has lost, and [`incidents`]
//! counts its crashes and its unfinished work. [`lines`] lays them out for a terminal, and [`junit`] writes results for
//! a CI system.

pub mod failure_report;
pub mod incidents;
pub mod junit;
pub mod lines;
pub mod losses;
