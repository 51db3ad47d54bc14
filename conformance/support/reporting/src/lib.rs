//! How every command tells what it has found.
//!
//! A [`story`] tells one failure, and [`incidents`] counts the crashes and the unfinished work of a service. [`lines`] lays both out
//! for a terminal, and [`junit`] writes results for a CI system.

pub mod incidents;
pub mod junit;
pub mod lines;
pub mod story;
