//! Converts this crate's errors into the error that ends a command.

use lookback_command::CommandError;

use crate::check::{ExpectationFileError, SelectionError};
use crate::report::file::ReportFileError;

impl From<SelectionError> for CommandError {
    fn from(error: SelectionError) -> Self {
        match error {
            SelectionError::Invalid(error) => error.into(),
            error => Self(error.to_string()),
        }
    }
}

impl From<ExpectationFileError> for CommandError {
    fn from(error: ExpectationFileError) -> Self {
        Self(error.to_string())
    }
}

impl From<ReportFileError> for CommandError {
    fn from(error: ReportFileError) -> Self {
        Self(error.to_string())
    }
}
