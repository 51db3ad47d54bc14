//! Bucket and object operations, independent of the storage location.

mod buckets;
pub(crate) mod gaps;
pub(crate) mod lifecycle;
pub(crate) mod listing;
mod rules;
#[cfg(test)]
mod tests;

use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, SystemTime};

use axum::body::Bytes;
use futures::TryStreamExt;
use futures::stream::BoxStream;
use lookback_client::s3::S3Endpoint;
use lookback_formats::{Md5, Md5Writer};
use object_store::memory::InMemory;
use object_store::{GetOptions, GetRange, ObjectMeta, ObjectStore, ObjectStoreExt};

use super::annotations::{Annotations, Kind};
use super::error::StoreError;
use super::location::Location;
use super::transfers::PausedExports;
use super::upload::{Encryption, Upload};

pub use buckets::Bucket;
use buckets::Buckets;
use listing::KeyIndex;

/// Buckets of objects.
#[derive(Debug)]
pub struct Store {
    buckets: Buckets,
    /// `None` where other programs may write objects too.
    keys: Option<KeyIndex>,
    annotations: Annotations,
    /// The latest reading of the service's clock, or -1 if there is none.
    clock_us: AtomicI64,
    rules: rules::RulesByBucket,
    pub(super) paused_exports: PausedExports,
}

/// Object metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectInfo {
    /// Its key, from the root of the bucket.
    pub key: String,
    /// Its size in bytes.
    pub size: u64,
    /// Its ETag, without quotes.
    pub etag: String,
    /// When it was written.
    pub modified: SystemTime,
}

/// A store could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The folder cannot be created or accessed.
    #[error("cannot keep objects in {0}: {1}; choose a folder that can be written")]
    Folder(PathBuf, String),
}

/// The content of an object.
pub type Bytestream = BoxStream<'static, Result<Bytes, StoreError>>;

impl Store {
    /// Opens the buckets at a location.
    ///
    /// # Errors
    /// The folder cannot be created.
    pub fn open(location: &Location) -> Result<Self, OpenError> {
        match location {
            Location::Memory => Ok(Self::memory()),
            Location::Folder(folder) => Buckets::in_folder(folder).map(Self::new),
            Location::Endpoint(url) => Ok(Self::new(Buckets::at(S3Endpoint::new(url.clone())))),
        }
    }

    fn new(buckets: Buckets) -> Self {
        Self {
            keys: None,
            annotations: Annotations::saved_in(buckets.folder().map(PathBuf::from)),
            clock_us: AtomicI64::new(-1),
            rules: rules::RulesByBucket::default(),
            paused_exports: PausedExports::default(),
            buckets,
        }
    }

    /// Buckets in memory.
    pub fn memory() -> Self {
        Self { keys: Some(KeyIndex::default()), ..Self::within(Arc::new(InMemory::new())) }
    }

    /// Keeps buckets as top-level folders of `objects`. Only buckets created through this store exist.
    pub fn within(objects: Arc<dyn ObjectStore>) -> Self {
        Self::new(Buckets::within(objects))
    }

    /// Tells the time of the service's clock, which dates the objects and buckets that are created from now on.
    pub(crate) fn set_time(&self, now_us: i64) {
        self.clock_us.fetch_max(now_us, Ordering::Relaxed);
    }

    fn clock_us(&self) -> Option<i64> {
        Some(self.clock_us.load(Ordering::Relaxed)).filter(|now_us| *now_us >= 0)
    }

    /// The time of the service's clock, or else of this machine.
    pub(crate) fn now(&self) -> SystemTime {
        self.clock_us().map_or_else(SystemTime::now, system_time)
    }

    /// A separate store for unfinished uploads: a hidden subfolder for folder storage, otherwise memory.
    pub fn scratch(&self) -> Self {
        let scratch_store = self.buckets.folder().map(|folder| {
            let location = Location::Folder(folder.join(".lookback-parts"));
            Self::open(&location)
        });
        match scratch_store {
            Some(Ok(scratch_store)) => scratch_store,
            _ => Self::memory(),
        }
    }

    /// Whether the objects are in memory or in a folder, so that this process can serve them.
    pub fn is_local(&self) -> bool {
        self.buckets.are_local()
    }

    /// Creates a bucket.
    ///
    /// # Errors
    /// The bucket exists, or its folder cannot be created.
    pub fn create_bucket(&self, name: &str, owner: Option<&str>) -> Result<(), StoreError> {
        self.buckets.create(name, owner, self.now())
    }

    /// Returns a bucket's metadata. At an S3 endpoint, every bucket is assumed to exist.
    ///
    /// # Errors
    /// The bucket does not exist.
    pub fn bucket(&self, name: &str) -> Result<Bucket, StoreError> {
        self.buckets.get(name)
    }

    /// All buckets, sorted by name.
    pub fn buckets(&self) -> Vec<(String, Bucket)> {
        self.buckets_starting_at("").collect()
    }

    /// The buckets whose names are at least `first`, sorted by name.
    pub fn buckets_starting_at(&self, first: &str) -> impl Iterator<Item = (String, Bucket)> + use<'_> {
        self.buckets.starting_at(first)
    }

    /// Deletes an empty bucket.
    ///
    /// # Errors
    /// The bucket does not exist or is not empty.
    pub async fn delete_bucket(&self, name: &str) -> Result<(), StoreError> {
        if self.listing(name, "").await?.next().await?.is_some() {
            return Err(StoreError::BucketNotEmpty(name.to_owned()));
        }
        self.annotations.forget_bucket(name);
        self.rules().remove(name);
        self.buckets.remove(name)
    }

    /// Starts an upload. The object is invisible until [`Store::complete_upload`].
    ///
    /// # Errors
    /// There is no such bucket.
    pub fn upload(&self, bucket: &str, key: &str) -> Result<Upload, StoreError> {
        let (store, path) = self.buckets.locate(bucket, key)?;
        Ok(Upload::new(store, path))
    }

    /// Completes an upload and returns its ETag, which `etag` derives from the MD5 of the content.
    ///
    /// # Errors
    /// The object cannot be stored. No partial object is visible.
    pub async fn complete_upload(
        &self,
        bucket: &str,
        key: &str,
        mut upload: Upload,
        etag: impl FnOnce(Md5) -> String,
    ) -> Result<String, StoreError> {
        let modified_us = upload.modified_us.or(self.clock_us());
        let encryption = upload.encryption.take();
        self.note_write(bucket, key).await;
        let md5 = upload.finish().await.map_err(|error| StoreError::of_write(bucket, key, error))?;
        if let Some(keys) = &self.keys {
            keys.insert(bucket, key);
        }
        let etag = etag(md5);
        if self.is_local() {
            let (store, path) = self.buckets.locate(bucket, key)?;
            // The upload has succeeded. If this lookup fails, the ETag is computed on first use.
            if let Ok(meta) = store.head(&path).await {
                // Persist only multipart ETags, which contain `-`. All others can be recomputed from the content.
                self.annotations.set(Kind::Etag, &meta, etag.clone(), etag.contains('-'));
                if let Some(encryption) = encryption {
                    self.annotations.set(Kind::Encryption, &meta, serde_json::json!(encryption).to_string(), true);
                }
                if let Some(modified_us) = modified_us {
                    // The file's own time is close enough after a restart, unless the clock was moved.
                    let skew_us = modified_us.abs_diff(meta.last_modified.timestamp_micros());
                    self.annotations.set(Kind::Time, &meta, modified_us.to_string(), skew_us > 1_000_000);
                }
            }
        }
        Ok(etag)
    }

    /// Writes a small object and returns its ETag.
    ///
    /// # Errors
    /// There is no such bucket, or it cannot be stored.
    pub async fn put(&self, bucket: &str, key: &str, bytes: &[u8]) -> Result<String, StoreError> {
        self.put_encrypted(bucket, key, bytes, None).await
    }

    /// Like [`Self::put`], for an object that reports an encryption.
    pub async fn put_encrypted(
        &self,
        bucket: &str,
        key: &str,
        bytes: &[u8],
        encryption: Option<Encryption>,
    ) -> Result<String, StoreError> {
        let mut upload = self.upload(bucket, key)?;
        upload.encryption = encryption;
        if let Err(error) = upload.write(bytes).await {
            upload.abort().await;
            return Err(StoreError::of_write(bucket, key, error));
        }
        self.complete_upload(bucket, key, upload, Md5::to_hex).await
    }

    /// Returns an object's metadata.
    ///
    /// # Errors
    /// There is no such bucket or object.
    pub async fn head(&self, bucket: &str, key: &str) -> Result<ObjectInfo, StoreError> {
        let meta = self.meta(bucket, key).await?;
        self.info(bucket, key.to_owned(), meta).await
    }

    /// The server-side encryption that was asked for an object.
    pub async fn encryption(&self, bucket: &str, key: &str) -> Result<Option<Encryption>, StoreError> {
        let text = self.annotations.get(Kind::Encryption, &self.meta(bucket, key).await?);
        Ok(text.and_then(|text| serde_json::from_str(&text).ok()))
    }

    /// The serialised metadata and tags of the object's current version, if it has any.
    pub(crate) async fn attributes(&self, bucket: &str, key: &str) -> Result<Option<String>, StoreError> {
        Ok(self.annotations.get(Kind::Attributes, &self.meta(bucket, key).await?))
    }

    /// Sets or removes the serialised metadata and tags of the object's current version.
    pub(crate) async fn set_attributes(&self, bucket: &str, key: &str, text: Option<String>) -> Result<(), StoreError> {
        match text {
            Some(text) => self.annotations.set(Kind::Attributes, &self.meta(bucket, key).await?, text, true),
            None => self.annotations.forget(Kind::Attributes, &self.buckets.locate(bucket, key)?.1),
        }
        Ok(())
    }

    async fn meta(&self, bucket: &str, key: &str) -> Result<ObjectMeta, StoreError> {
        let (store, path) = self.buckets.locate(bucket, key)?;
        let meta = store.head(&path).await;
        meta.map_err(|error| StoreError::of(bucket, key, &error))
    }

    async fn info(&self, bucket: &str, key: String, meta: ObjectMeta) -> Result<ObjectInfo, StoreError> {
        let etag = match self.annotations.get(Kind::Etag, &meta).or_else(|| self.annotations.get(Kind::Digest, &meta)) {
            Some(etag) => etag,
            None if !self.is_local() => {
                let etag = meta.e_tag.as_deref().unwrap_or_default();
                etag.trim_matches('"').to_owned()
            }
            None => {
                let (_, mut chunks) = self.get(bucket, &key, None).await?;
                let mut digest = Md5Writer::new(io::sink());
                while let Some(chunk) = chunks.try_next().await? {
                    let _ = digest.write_all(&chunk);
                }
                let md5 = digest.finish().1.to_hex();
                self.annotations.set(Kind::Digest, &meta, md5.clone(), false);
                // The object's upload may have ended meanwhile.
                self.annotations.get(Kind::Etag, &meta).unwrap_or(md5)
            }
        };
        let modified_us = self.annotations.get(Kind::Time, &meta).and_then(|text| text.parse().ok());
        Ok(ObjectInfo {
            key,
            size: meta.size,
            etag,
            modified: modified_us.map_or(meta.last_modified.into(), system_time),
        })
    }

    /// Reads an object or a range of it. Returns the actual range and the content.
    ///
    /// # Errors
    /// There is no such bucket or object, or the range is outside the object.
    pub async fn get(
        &self,
        bucket: &str,
        key: &str,
        range: Option<GetRange>,
    ) -> Result<(std::ops::Range<u64>, Bytestream), StoreError> {
        let (store, path) = self.buckets.locate(bucket, key)?;
        let options = GetOptions { range, ..GetOptions::default() };
        let result = store.get_opts(&path, options).await;
        let result = result.map_err(|error| StoreError::of(bucket, key, &error))?;
        let range = result.range.clone();
        let name = (bucket.to_owned(), key.to_owned());
        let bytes = result.into_stream().map_err(move |error| StoreError::of(&name.0, &name.1, &error));
        Ok((range, Box::pin(bytes)))
    }

    /// Reads a whole object into memory.
    ///
    /// # Errors
    /// As for [`Store::get`].
    pub async fn read(&self, bucket: &str, key: &str) -> Result<Vec<u8>, StoreError> {
        let (_, mut chunks) = self.get(bucket, key, None).await?;
        let mut bytes = Vec::new();
        while let Some(chunk) = chunks.try_next().await? {
            bytes.extend_from_slice(&chunk);
        }
        Ok(bytes)
    }

    /// Deletes an object. A missing object is not an error.
    ///
    /// # Errors
    /// There is no such bucket.
    pub async fn delete(&self, bucket: &str, key: &str) -> Result<(), StoreError> {
        self.note_lost_version(bucket, key);
        self.delete_version(bucket, key).await
    }

    /// Like [`Self::delete`], but S3 would keep nothing of the object in a versioned bucket either.
    pub(crate) async fn delete_version(&self, bucket: &str, key: &str) -> Result<(), StoreError> {
        let (store, path) = self.buckets.locate(bucket, key)?;
        if let Some(keys) = &self.keys {
            keys.remove(bucket, key);
        }
        self.annotations.forget_object(&path);
        match store.delete(&path).await {
            Ok(()) | Err(object_store::Error::NotFound { .. }) => Ok(()),
            Err(error) => Err(StoreError::of(bucket, key, &error)),
        }
    }
}

fn system_time(epoch_us: i64) -> SystemTime {
    let epoch_us = epoch_us.clamp(0, lookback_reference::END_US);
    SystemTime::UNIX_EPOCH + Duration::from_micros(epoch_us.unsigned_abs())
}
