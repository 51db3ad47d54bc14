//! An extensible error type beside the exhaustive [`super::ErrorCode`].

use super::{SERVICE_NAMESPACE, ServiceError};
use crate::wire::error_body;

/// Any error response, including those that have no [`super::ErrorCode`].
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum ApiError {
    /// An error that has an [`super::ErrorCode`].
    #[error(transparent)]
    Service(#[from] ServiceError),
    /// Another client error in DynamoDB's namespace. See [`ApiError::named`].
    #[error("{name}: {message}")]
    #[non_exhaustive]
    Named {
        /// The part of `__type` after `#`.
        name: &'static str,
        /// The error message.
        message: String,
    },
}

impl ApiError {
    /// Creates a client error (HTTP 400) with a name such as `PolicyNotFoundException`.
    pub fn named(name: &'static str, message: impl Into<String>) -> Self {
        Self::Named {
            name,
            message: message.into(),
        }
    }

    /// The HTTP status of the response (WIRE-008).
    pub fn http_status(&self) -> u16 {
        match self {
            Self::Service(error) => error.code.http_status(),
            Self::Named { .. } => 400,
        }
    }

    /// The error as JSON (WIRE-006, WIRE-007).
    pub fn to_json(&self) -> Vec<u8> {
        match self {
            Self::Service(error) => error_body(error),
            Self::Named { name, message } => {
                let wire_type = format!("{SERVICE_NAMESPACE}#{name}");
                let body = serde_json::json!({"__type": wire_type, "message": message});
                body.to_string().into_bytes()
            }
        }
    }
}
