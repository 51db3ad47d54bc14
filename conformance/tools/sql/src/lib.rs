//! Checks the backups and restores of a PostgreSQL-compatible database under load.
//!
//! [`Profile::load`] reads the user's backup and restore commands. [`soak`] runs a [`Plan`] and returns a history for
//! `lookback_workload::Report`. [`dry::dry_run`] checks the commands without running them.
//!
//! The other modules are the parts of a run. [`load`] generates operations and [`client`] runs them on the tables of
//! the [`store`]. [`artefact`] takes and restores backups through [`command`]. [`row`] maps rows to DynamoDB items, so
//! that the same checker applies. [`guard`] cleans up after a killed run.

pub mod artefact;
pub mod client;
pub mod clock;
pub mod command;
mod connection;
pub mod dry;
mod failure;
pub mod guard;
mod isolation;
pub mod load;
pub mod profile;
pub mod programs;
pub mod row;
pub mod run;
mod schedule;
pub mod store;

pub use isolation::check_commands;
pub use profile::Profile;
pub use run::{Plan, soak};
