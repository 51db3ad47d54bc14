//! Storage errors and their DynamoDB failure codes.

use lookback_reference::Failure;

/// An operation on a bucket or an object failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// There is no such bucket: create it.
    #[error("there is no bucket {0}")]
    NoSuchBucket(String),
    /// There is no such object.
    #[error("there is no object {0}")]
    NoSuchKey(String),
    /// The bucket name is taken.
    #[error("there is a bucket {0} already")]
    BucketExists(String),
    /// The bucket has objects: delete them first.
    #[error("the bucket {0} is not empty")]
    BucketNotEmpty(String),
    /// The caller lacks permission.
    #[error("access to {0} is denied")]
    Denied(String),
    /// Any other failure, such as a full disk or an unreachable endpoint.
    #[error("{0}")]
    Broken(String),
}

impl StoreError {
    /// Classifies the error of an object operation. `object_store` exposes S3's error code only in its message.
    pub fn of(bucket: &str, key: &str, error: &object_store::Error) -> Self {
        use object_store::Error;
        let message = lookback_command::chain(error);
        match error {
            Error::PermissionDenied { .. } | Error::Unauthenticated { .. } => Self::Denied(format!("{bucket}/{key}")),
            _ if message.contains("NoSuchBucket") => Self::NoSuchBucket(bucket.to_owned()),
            Error::NotFound { .. } => Self::NoSuchKey(format!("{bucket}/{key}")),
            _ if message.contains("AccessDenied") => Self::Denied(bucket.to_owned()),
            _ => Self::Broken(message),
        }
    }

    /// Classifies the error of a listing or a write, where "not found" can only refer to the bucket.
    pub(crate) fn of_bucket(bucket: &str, key: &str, error: &object_store::Error) -> Self {
        match Self::of(bucket, key, error) {
            Self::NoSuchKey(_) => Self::NoSuchBucket(bucket.to_owned()),
            error => error,
        }
    }

    /// Classifies the I/O error of an upload.
    pub fn of_write(bucket: &str, key: &str, error: std::io::Error) -> Self {
        let inner = error.get_ref().and_then(|inner| inner.downcast_ref::<object_store::Error>());
        match inner {
            Some(inner) => Self::of_bucket(bucket, key, inner),
            None => Self::Broken(format!("{bucket}/{key}: {error}")),
        }
    }

    /// The FailureCode and FailureMessage of an export or import that hits this error. The codes for a missing or
    /// denied bucket were recorded from AWS; all other errors are `UNKNOWN` (EXPORT-FULL-013, IMPORT-023).
    pub fn failure(&self) -> Failure {
        match self {
            Self::NoSuchBucket(_) => Failure::new(
                "S3NoSuchBucket",
                "The specified bucket does not exist (Service: Amazon S3; Status Code: 404; Error Code: NoSuchBucket)",
            ),
            Self::Denied(_) => Failure::access_denied(),
            other => Failure::new("UNKNOWN", format!("Amazon S3: {other}")),
        }
    }
}
