//! The failure of an export or import.

/// FailureCode and FailureMessage (EXPORT-FULL-013, EXPORT-API-017, IMPORT-023).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// `S3NoSuchBucket`, `S3AccessDenied`, `KmsNotFoundException`, `ItemValidationError` and the like.
    pub code: String,
    /// A human-readable explanation.
    pub message: String,
}

impl Failure {
    /// Creates a failure.
    pub fn new(code: impl Into<String>, message: impl Into<String>) -> Self {
        Self {
            code: code.into(),
            message: message.into(),
        }
    }
}
