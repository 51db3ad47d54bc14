//! The parts of a report that all commands share.
//!
//! A [`failure_report`] describes one failure, [`losses`] records the data that a service has lost, and [`incidents`]
//! counts its crashes and its unfinished work. [`lines`] lays them out for a terminal, and [`junit`] writes results for
//! a CI system.

pub mod failure_report;
pub mod incidents;
pub mod junit;
pub mod lines;
pub mod losses;
