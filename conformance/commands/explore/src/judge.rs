//! Decides what is wrong in the results of programs, and what that means for the exit status.
//!
//! - `recovery` turns the results of programs of backups, restores, exports and imports into findings.
//! - `sdk` finds the responses that the AWS SDK cannot parse.
//! - `expectations` is the file of the failures that a user has accepted.
//! - `exploration` combines the results of a whole run into its exit status.

pub mod expectations;
pub mod exploration;
pub mod recovery;
pub mod sdk;
pub mod services;
