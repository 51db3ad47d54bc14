//! Applies the rules of its buckets to an S3 request, before the operation runs.

use axum::http::request::Parts;
use percent_encoding::percent_decode_str;
use s3s::dto::CopySource;

use super::request::Signer;
use crate::storage::{Store, StoreError};

/// What a policy calls an operation.
fn action(operation: &str) -> Option<&str> {
    Some(match operation {
        // The owner's root user can always repair a policy, and DeleteObjects is judged key by key.
        "CreateBucket" | "GetBucketPolicy" | "PutBucketPolicy" | "DeleteBucketPolicy"
        | "DeleteObjects" => return None,
        "HeadBucket" | "ListObjects" | "ListObjectsV2" => "ListBucket",
        "ListObjectVersions" => "ListBucketVersions",
        "HeadObject" => "GetObject",
        "CopyObject"
        | "CreateMultipartUpload"
        | "UploadPart"
        | "UploadPartCopy"
        | "CompleteMultipartUpload" => "PutObject",
        "PutBucketLifecycle" | "PutBucketLifecycleConfiguration" | "DeleteBucketLifecycle" => {
            "PutLifecycleConfiguration"
        }
        same => same,
    })
}

/// `key` is encoded as in the path.
pub async fn admit(
    store: &Store,
    parts: &Parts,
    operation: &str,
    bucket: &str,
    key: &str,
) -> Result<(), StoreError> {
    let header = |name: &str| parts.headers.get(name)?.to_str().ok();
    let account = parts.extensions.get().map_or("", |Signer(it)| it);
    let key = percent_decode_str(key).decode_utf8_lossy();
    let source = header("x-amz-copy-source").and_then(|it| CopySource::parse(it).ok());
    let mut accesses = vec![(
        action(operation),
        bucket,
        &*key,
        "x-amz-expected-bucket-owner",
    )];
    if let Some(CopySource::Bucket { bucket, key, .. }) = &source {
        accesses.push((
            Some("GetObject"),
            bucket,
            key,
            "x-amz-source-expected-bucket-owner",
        ));
    }
    for (action, bucket, key, owner_header) in accesses {
        if let Some(expected) = header(owner_header)
            && store.bucket(bucket)?.owner.is_some_and(|it| it != expected)
        {
            return Err(StoreError::Denied(bucket.to_owned()));
        }
        if let Some(action) = action {
            store.authorize(account, action, bucket, key)?;
        }
        store.expire(bucket, None).await?;
    }
    Ok(())
}
