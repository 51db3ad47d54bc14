//! Applies the rules of its buckets to an S3 request, before the operation runs.

use axum::http::request::Parts;
use s3s::S3Result;
use s3s::dto::CopySource;

use super::convert::not_implemented;
use super::objects::check_version;
use super::request::{Signer, parameter};
use crate::storage::store::gaps::Keys;
use crate::storage::{Store, StoreError};

/// The settings that IAM calls by another name than their operations do, or whose deletion needs the permission to put
/// them. Operations are matched by the start of their name after the verb.
const SETTINGS: [(&str, &str); 13] = [
    ("BucketAccelerate", "AccelerateConfiguration"),
    ("BucketAnalytics", "AnalyticsConfiguration"),
    ("BucketCors", "BucketCORS"),
    ("BucketEncryption", "EncryptionConfiguration"),
    ("BucketIntelligentTiering", "IntelligentTieringConfiguration"),
    ("BucketInventory", "InventoryConfiguration"),
    ("BucketLifecycle", "LifecycleConfiguration"),
    ("BucketMetrics", "MetricsConfiguration"),
    ("BucketNotification", "BucketNotification"),
    ("BucketOwnershipControls", "BucketOwnershipControls"),
    ("BucketReplication", "ReplicationConfiguration"),
    ("BucketTagging", "BucketTagging"),
    ("PublicAccessBlock", "BucketPublicAccessBlock"),
];

/// What a policy calls an operation, on an object's current version or on one that the request names.
pub fn action(operation: &str, names_version: bool) -> Option<String> {
    let action = match operation {
        // DeleteObjects is judged key by key. Only the root user may always change a policy, and no runbook runs as
        // root.
        "CreateBucket" | "ListBuckets" | "DeleteObjects" => return None,
        "HeadBucket" | "ListObjects" | "ListObjectsV2" => "ListBucket",
        "ListObjectVersions" => "ListBucketVersions",
        "ListMultipartUploads" => "ListBucketMultipartUploads",
        "ListParts" => "ListMultipartUploadParts",
        "HeadObject" | "GetObjectAttributes" | "GetObjectTorrent" | "SelectObjectContent" => "GetObject",
        "CopyObject" | "CreateMultipartUpload" | "UploadPart" | "UploadPartCopy" | "CompleteMultipartUpload" => {
            "PutObject"
        }
        "GetObjectLockConfiguration" => "GetBucketObjectLockConfiguration",
        "PutObjectLockConfiguration" => "PutBucketObjectLockConfiguration",
        "CreateBucketMetadataConfiguration" => "CreateBucketMetadataTableConfiguration",
        "GetBucketMetadataConfiguration" => "GetBucketMetadataTableConfiguration",
        "DeleteBucketMetadataConfiguration" => "DeleteBucketMetadataTableConfiguration",
        same => same,
    };
    let verbs = [("Get", "Get"), ("List", "Get"), ("Put", "Put"), ("Delete", "Put")];
    let of_setting = verbs.iter().find_map(|(verb, permitted)| {
        let noun = action.strip_prefix(verb)?;
        let (_, setting) = SETTINGS.iter().find(|it| noun.starts_with(it.0))?;
        Some(format!("{permitted}{setting}"))
    });
    let is_of_version = names_version && ["Object", "Tagging", "Acl"].iter().any(|it| action.ends_with(it));
    Some(of_setting.unwrap_or_else(|| match is_of_version {
        true => action.replace("Object", "ObjectVersion"),
        false => action.to_owned(),
    }))
}

/// What a request does to one bucket or object.
struct Access<'a> {
    operation: &'a str,
    bucket: &'a str,
    key: &'a str,
    version: Option<&'a str>,
    owner_header: &'a str,
}

pub async fn admit(store: &Store, parts: &Parts, operation: &str, (bucket, key): (&str, &str)) -> S3Result<()> {
    let version = parameter(&parts.uri, "versionId");
    let own =
        Access { operation, bucket, key, version: version.as_deref(), owner_header: "x-amz-expected-bucket-owner" };
    own.admit(store, parts).await?;
    let source = header(parts, "x-amz-copy-source").and_then(|it| CopySource::parse(it).ok());
    if let Some(CopySource::Bucket { bucket, key, version_id }) = &source {
        let of_source = Access {
            operation: "GetObject",
            bucket,
            key,
            version: version_id.as_deref(),
            owner_header: "x-amz-source-expected-bucket-owner",
        };
        of_source.admit(store, parts).await?;
    }
    Ok(())
}

fn header<'a>(parts: &'a Parts, name: &str) -> Option<&'a str> {
    parts.headers.get(name)?.to_str().ok()
}

impl Access<'_> {
    async fn admit(&self, store: &Store, parts: &Parts) -> S3Result<()> {
        let Self { bucket, key, .. } = *self;
        self.authorize(store, parts)?;
        store.apply_lifecycle(bucket, None).await?;
        check_version(store, (bucket, key), self.version)?;
        let prefix = parameter(&parts.uri, "prefix").unwrap_or_default();
        let listed = Keys::Prefix(&prefix);
        let gap = match self.operation {
            "GetObject" | "HeadObject" | "GetObjectTagging" => store.lost_replica(bucket, Keys::One(key)),
            "ListObjects" | "ListObjectsV2" => store.lost_replica(bucket, listed),
            "ListObjectVersions" => (store.lost_version(bucket, listed)).or_else(|| store.lost_replica(bucket, listed)),
            _ => None,
        };
        gap.map_or(Ok(()), |why| Err(not_implemented(&why)))
    }

    fn authorize(&self, store: &Store, parts: &Parts) -> Result<(), StoreError> {
        let in_url = parameter(&parts.uri, self.owner_header);
        if let Some(expected) = header(parts, self.owner_header).or(in_url.as_deref())
            && store.bucket(self.bucket)?.owner.is_some_and(|it| it != expected)
        {
            return Err(StoreError::Denied(self.bucket.to_owned()));
        }
        let account = parts.extensions.get().map_or("", |Signer(it)| it);
        match action(self.operation, self.version.is_some()) {
            Some(action) => store.authorize(account, &action, self.bucket, self.key),
            None => Ok(()),
        }
    }
}
