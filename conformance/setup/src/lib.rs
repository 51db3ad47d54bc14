//! Shared by the commands that test a service: the options that name the service, connecting to it or starting it, and
//! cleaning up after the run.

pub mod aws;
pub mod baseline;
pub mod connection;
pub mod owned;
pub mod setup;
pub mod values;

pub use aws::args::{AwsArgs, BudgetArgs};
pub use values::Seconds;
