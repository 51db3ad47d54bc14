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
        Self { code: code.into(), message: message.into() }
    }

    /// The failure for want of a permission on the bucket (record 4.25).
    pub fn access_denied() -> Self {
        Self::new("S3AccessDenied", "Access Denied (Service: Amazon S3; Status Code: 403; Error Code: AccessDenied)")
    }
}
