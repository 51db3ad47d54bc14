//! What the commands that work on a service share: the options that name it, its opening, and the clean-up of a run.

pub mod aws;
pub mod baseline;
pub mod connection;
pub mod owned;
pub mod setup;
pub mod values;

pub use aws::args::{AwsArgs, BudgetArgs};
pub use values::Seconds;
