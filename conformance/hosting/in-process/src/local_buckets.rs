//! Implements [`Buckets`], the interface to a target's S3, for the in-process reference model.

use std::sync::Arc;

use futures::future::{BoxFuture, ready};
use lookback_client::s3::{Buckets, FetchedObject, ListedObject, S3Error};
use lookback_reference::AccessPolicy;
use lookback_reference_server::storage::{Store, StoreError};

/// Converts an error of the in-process store.
fn s3_error(error: StoreError) -> S3Error {
    match error {
        StoreError::NoSuchBucket(name) => S3Error::Missing(format!("bucket {name}")),
        StoreError::NoSuchKey(name) => S3Error::Missing(format!("object {name}")),
        other => S3Error::Refused(other.to_string()),
    }
}

/// One account's view of an in-process S3 store.
#[derive(Clone, Debug)]
pub(crate) struct LocalBuckets {
    /// The store that holds the buckets of all accounts.
    pub store: Arc<Store>,
    /// The account that owns newly created buckets.
    pub owner: String,
    /// Their region.
    pub region: String,
}

impl Buckets for LocalBuckets {
    fn create<'a>(&'a self, bucket: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move { self.store.create_bucket(bucket, Some(&self.owner)).map_err(s3_error) })
    }

    fn names(&self) -> BoxFuture<'_, Result<Vec<String>, S3Error>> {
        let is_owned = |bucket: &lookback_reference_server::storage::store::Bucket| {
            let owner = bucket.owner.as_ref();
            owner.is_none_or(|owner| *owner == self.owner)
        };
        let buckets = self.store.buckets().into_iter();
        let names = buckets.filter_map(|(name, bucket)| is_owned(&bucket).then_some(name));
        Box::pin(ready(Ok(names.collect())))
    }

    fn remove<'a>(&'a self, bucket: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move {
            let listed = match self.store.list(bucket, "").await {
                Err(StoreError::NoSuchBucket(_)) => return Ok(()),
                listed => listed.map_err(s3_error)?,
            };
            for object in listed {
                self.store.delete(bucket, &object.key).await.map_err(s3_error)?;
            }
            self.store.delete_bucket(bucket).await.map_err(s3_error)
        })
    }

    fn put<'a>(&'a self, bucket: &'a str, key: &'a str, bytes: Vec<u8>) -> BoxFuture<'a, Result<(), S3Error>> {
        self.put_encrypted(bucket, key, bytes, None)
    }

    fn put_encrypted<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
        bytes: Vec<u8>,
        kms_key: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), S3Error>> {
        let encryption = kms_key.map(|it| ("aws:kms".to_owned(), Some(it.to_owned())));
        Box::pin(async move {
            let put = self.store.put_encrypted(bucket, key, &bytes, encryption);
            put.await.map(drop).map_err(s3_error)
        })
    }

    fn encryption<'a>(&'a self, bucket: &'a str, key: &'a str) -> BoxFuture<'a, Result<Option<String>, S3Error>> {
        Box::pin(async move {
            let encryption = self.store.encryption(bucket, key).await.map_err(s3_error)?;
            Ok(encryption.map(|(algorithm, _)| algorithm))
        })
    }

    fn put_policy<'a>(&'a self, bucket: &'a str, policy: Vec<u8>) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move {
            let policy = AccessPolicy::parse(&String::from_utf8_lossy(&policy));
            let policy = policy.ok_or_else(|| S3Error::Refused("MalformedPolicy".to_owned()))?;
            policy.check_denials().map_err(S3Error::Refused)?;
            let partition = lookback_client::partition::of(&self.region).name;
            self.store.set_policy(bucket, partition, Some(policy));
            Ok(())
        })
    }

    fn get<'a>(&'a self, bucket: &'a str, key: &'a str) -> BoxFuture<'a, Result<FetchedObject, S3Error>> {
        Box::pin(async move {
            let etag = self.store.head(bucket, key).await.map_err(s3_error)?.etag;
            let bytes = self.store.read(bucket, key).await.map_err(s3_error)?;
            Ok(FetchedObject { bytes, etag })
        })
    }

    fn delete<'a>(&'a self, bucket: &'a str, key: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move { self.store.delete(bucket, key).await.map_err(s3_error) })
    }

    fn list<'a>(&'a self, bucket: &'a str, prefix: &'a str) -> BoxFuture<'a, Result<Vec<ListedObject>, S3Error>> {
        Box::pin(async move {
            let listed = self.store.list(bucket, prefix).await.map_err(s3_error)?;
            let to_listed_object = |object: lookback_reference_server::storage::ObjectInfo| ListedObject {
                key: object.key,
                size: object.size,
                etag: object.etag,
            };
            Ok(listed.into_iter().map(to_listed_object).collect())
        })
    }
}
