//! The interface to a target's S3, for uploading import sources and reading exports.

use futures::future::BoxFuture;

use crate::Unreachable;

/// Why an S3 request failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum S3Error {
    /// The endpoint is not an S3, or does not implement the request.
    #[error("no S3 at {0}")]
    NoS3(String),
    /// S3 rejected the request, or its response is invalid.
    #[error("{0}")]
    Refused(String),
    /// There is no such object or bucket.
    #[error("there is no {0}")]
    Missing(String),
    /// No response arrived.
    #[error(transparent)]
    Unreachable(#[from] Unreachable),
}

impl S3Error {
    /// Whether a bucket could not be deleted because it has objects. Emulators word this differently.
    pub(crate) fn is_bucket_not_empty(&self) -> bool {
        matches!(self, Self::Refused(body) if body.contains("NotEmpty") || body.contains("not empty"))
    }
}

/// An object in a listing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedObject {
    pub key: String,
    /// Its size in bytes.
    pub size: u64,
    /// Its ETag, without quotes.
    pub etag: String,
}

/// A downloaded object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FetchedObject {
    pub bytes: Vec<u8>,
    /// Its ETag, without quotes.
    pub etag: String,
}

/// Buckets and objects of a target.
pub trait Buckets: Send + Sync {
    /// Whether these buckets are only key prefixes in one real bucket.
    fn are_prefixes(&self) -> bool {
        false
    }
    /// Creates a bucket.
    fn create<'a>(&'a self, bucket: &'a str) -> BoxFuture<'a, Result<(), S3Error>>;
    /// The names of the account's buckets.
    fn names(&self) -> BoxFuture<'_, Result<Vec<String>, S3Error>>;
    /// Deletes a bucket and its objects. A missing bucket is not an error.
    fn remove<'a>(&'a self, bucket: &'a str) -> BoxFuture<'a, Result<(), S3Error>>;
    /// Puts an object.
    fn put<'a>(&'a self, bucket: &'a str, key: &'a str, bytes: Vec<u8>) -> BoxFuture<'a, Result<(), S3Error>>;
    /// Puts an object with the encryption that an export asks for: by this KMS key, or else by S3's own.
    fn put_encrypted<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
        bytes: Vec<u8>,
        _kms_key: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), S3Error>> {
        self.put(bucket, key, bytes)
    }
    /// Deletes an object, and returns whether the bucket keeps it as an old version.
    fn delete_versioned<'a>(&'a self, bucket: &'a str, key: &'a str) -> BoxFuture<'a, Result<bool, S3Error>> {
        Box::pin(async { self.delete(bucket, key).await.map(|()| false) })
    }
    /// The server-side encryption that S3 reports for an object, such as `aws:kms`.
    fn encryption<'a>(&'a self, _bucket: &'a str, _key: &'a str) -> BoxFuture<'a, Result<Option<String>, S3Error>> {
        Box::pin(async { Ok(None) })
    }
    /// Sets the policy of a bucket.
    fn put_policy<'a>(&'a self, _bucket: &'a str, _policy: Vec<u8>) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async { Err(S3Error::Refused("this S3 has no policies".to_owned())) })
    }
    /// Reads an object.
    fn get<'a>(&'a self, bucket: &'a str, key: &'a str) -> BoxFuture<'a, Result<FetchedObject, S3Error>>;
    /// Deletes an object.
    fn delete<'a>(&'a self, bucket: &'a str, key: &'a str) -> BoxFuture<'a, Result<(), S3Error>>;
    /// Lists the objects whose keys start with `prefix`, in key order.
    fn list<'a>(&'a self, bucket: &'a str, prefix: &'a str) -> BoxFuture<'a, Result<Vec<ListedObject>, S3Error>>;
}
