//! Classifies failed backups and restores: does the failure count against the database, or is the run inconclusive?

use crate::connection::{Cause, ConnectError};
use crate::store::{StoreError, error_message};

/// Why no restored rows were recorded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// The backup or the restore failed: a violation.
    #[error("{0}")]
    Violation(String),
    /// The profile, this machine or a limit of the run is at fault.
    #[error("{0}")]
    Inconclusive(String),
    /// The restored copy can harm the source database, for example by writing to its WAL archive: the run stops.
    #[error("{0}")]
    HarmsSource(String),
}

impl Failure {
    /// Prefixes the message with the step that failed.
    pub fn prefixed_with_step(mut self, step: &str) -> Self {
        let (Self::Violation(why) | Self::Inconclusive(why) | Self::HarmsSource(why)) = &mut self;
        *why = format!("{step}: {why}");
        self
    }
}

impl From<ConnectError> for Failure {
    fn from(connect_error: ConnectError) -> Self {
        let cause = connect_error.cause;
        let why = StoreError::from(connect_error).to_string();
        // `Absent`: the server or database is not there. `Access`: a problem of address, credentials, TLS or limits.
        match cause {
            Cause::Absent => Self::Violation(why),
            Cause::Access | Cause::Starting => Self::Inconclusive(why),
        }
    }
}

impl From<tokio_postgres::Error> for Failure {
    fn from(error: tokio_postgres::Error) -> Self {
        Self::Violation(error_message(&error))
    }
}

impl From<Failure> for StoreError {
    fn from(failure: Failure) -> Self {
        Self::Statement(failure.to_string())
    }
}
