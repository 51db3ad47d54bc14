//! What the commands that work on a service share: the options that name it, its opening, and the clean-up of a run.

#[doc(hidden)]
pub mod aws;
#[doc(hidden)]
pub mod baseline;
#[doc(hidden)]
pub mod connection;
#[doc(hidden)]
pub mod owned;
#[doc(hidden)]
pub mod setup;
#[doc(hidden)]
pub mod values;

pub use aws::args::{AwsArgs, BudgetArgs};
pub use values::Seconds;
