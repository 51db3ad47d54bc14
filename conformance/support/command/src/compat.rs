//! Released names that have been replaced. They stay so that existing programs compile.

use std::process::ExitCode;

pub use crate::CommandError as NotMade;

/// The former name of [`crate::EXIT_ERROR`].
#[deprecated(note = "use `EXIT_ERROR`")]
pub const NOT_MADE: u8 = crate::EXIT_ERROR;

/// The former name of [`crate::report_error`].
#[deprecated(note = "use `report_error`")]
pub fn refuse(error: &crate::CommandError) -> ExitCode {
    crate::report_error(error)
}

/// The former name of [`crate::report_usage_error`].
#[deprecated(note = "use `report_usage_error`")]
pub fn misused(error: &clap::Error) -> ExitCode {
    crate::report_usage_error(error)
}
