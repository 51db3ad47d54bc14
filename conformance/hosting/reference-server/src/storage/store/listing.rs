//! Finds the objects of a bucket in the order of their keys.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::{Mutex, MutexGuard, PoisonError};

use object_store::ObjectMeta;

use super::{ObjectInfo, Store, StoreError};

/// The keys of each bucket, for a store that nothing else writes to. A key is added after its object, and removed
/// before it. Whatever the order of concurrent requests, no object is therefore left without its key.
#[derive(Debug, Default)]
pub(super) struct KeyIndex(Mutex<BTreeMap<String, BTreeSet<Box<str>>>>);

impl KeyIndex {
    fn buckets(&self) -> MutexGuard<'_, BTreeMap<String, BTreeSet<Box<str>>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn insert(&self, bucket: &str, key: &str) {
        let mut buckets = self.buckets();
        let keys = buckets.entry(bucket.to_owned()).or_default();
        keys.insert(key.into());
    }

    pub fn remove(&self, bucket: &str, key: &str) {
        let mut buckets = self.buckets();
        if let Some(keys) = buckets.get_mut(bucket)
            && keys.remove(key)
            && keys.is_empty()
        {
            buckets.remove(bucket);
        }
    }

    fn first_from(&self, bucket: &str, from: Bound<&str>) -> Option<String> {
        let buckets = self.buckets();
        let mut keys = buckets.get(bucket)?.range::<str, _>((from, Bound::Unbounded));
        keys.next().map(|key| key.to_string())
    }
}

enum Source<'s> {
    Index(&'s KeyIndex),
    /// All objects with the prefix, as the underlying store has listed them.
    Listed(BTreeMap<String, ObjectMeta>),
}

/// A position among the objects that have one prefix.
pub(crate) struct Listing<'s> {
    store: &'s Store,
    bucket: &'s str,
    prefix: &'s str,
    source: Source<'s>,
    from: Bound<String>,
}

impl Listing<'_> {
    /// Leaves out all keys up to this one.
    pub fn skip_through(&mut self, key: &str) {
        let is_behind = match &self.from {
            Bound::Included(from) | Bound::Excluded(from) => key < from.as_str(),
            Bound::Unbounded => false,
        };
        if !is_behind {
            self.from = Bound::Excluded(key.to_owned());
        }
    }

    /// The next object. It passes over those that are deleted meanwhile.
    ///
    /// # Errors
    /// The object cannot be read.
    pub async fn next(&mut self) -> Result<Option<ObjectInfo>, StoreError> {
        loop {
            let from = self.from.as_ref().map(String::as_str);
            let next = match &self.source {
                Source::Index(index) => index.first_from(self.bucket, from).map(|key| (key, None)),
                Source::Listed(objects) => {
                    let mut rest = objects.range::<str, _>((from, Bound::Unbounded));
                    rest.next().map(|(key, meta)| (key.clone(), Some(meta.clone())))
                }
            };
            let Some((key, meta)) = next.filter(|(key, _)| key.starts_with(self.prefix)) else {
                return Ok(None);
            };
            self.from = Bound::Excluded(key.clone());
            let object = match meta {
                Some(meta) => self.store.info(self.bucket, key, meta).await,
                None => self.store.head(self.bucket, &key).await,
            };
            if !matches!(object, Err(StoreError::NoSuchKey(_))) {
                return object.map(Some);
            }
        }
    }
}

impl Store {
    /// Starts a listing of the objects with a key prefix.
    ///
    /// # Errors
    /// There is no such bucket.
    pub(crate) async fn listing<'s>(&'s self, bucket: &'s str, prefix: &'s str) -> Result<Listing<'s>, StoreError> {
        self.buckets.get(bucket)?;
        let source = match &self.keys {
            Some(index) => Source::Index(index),
            None => Source::Listed(BTreeMap::from_iter(self.buckets.list(bucket, prefix).await?)),
        };
        Ok(Listing { store: self, bucket, prefix, source, from: Bound::Included(prefix.to_owned()) })
    }

    /// Lists the objects with a key prefix, in key order (IMPORT-024).
    ///
    /// # Errors
    /// There is no such bucket.
    pub async fn list(&self, bucket: &str, prefix: &str) -> Result<Vec<ObjectInfo>, StoreError> {
        let mut listing = self.listing(bucket, prefix).await?;
        let mut objects = Vec::new();
        while let Some(object) = listing.next().await? {
            objects.push(object);
        }
        Ok(objects)
    }
}
