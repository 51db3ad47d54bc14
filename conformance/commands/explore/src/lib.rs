//! Runs random request sequences (programs) against a service, and reports where it differs from the reference model.
//!
//! - [`recovery::Explorer`] runs and shrinks programs of backups, restores, exports and imports.
//! - [`campaign::explore`] runs programs of item operations on two services and compares every response; [`shrink::shrink`]
//!   minimises one, and [`assertion`] or [`case_file`] turns it into a test case.
//! - [`exploration::Exploration`] is the report of both. [`expectations`] and [`known`] decide which differences fail a run.
//! - `baseline` decides instead by a second build of the service.
//! - [`save::Saver`] shrinks the new findings of a run, and [`save`] writes their files; [`corpus`] maintains the files of known differences.

pub mod agreement;
pub mod assertion;
#[doc(hidden)]
pub mod baseline;
mod batch;
pub mod campaign;
pub mod case_file;
#[doc(hidden)]
pub mod cli;
mod compat;
pub mod corpus;
pub mod coverage;
pub mod difference;
mod essential;
pub mod execute;
pub mod expectations;
pub mod exploration;
mod instances;
pub mod known;
pub mod message;
pub mod normalise;
pub mod recovery;
pub mod report;
pub mod save;
mod saver;
pub mod sdk;
pub mod shrink;
pub mod side;
pub mod table;
