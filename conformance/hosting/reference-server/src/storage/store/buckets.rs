//! Tracks buckets and maps their keys to the underlying object store.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::path::{Path as Folder, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

use futures::TryStreamExt;
use lookback_client::s3::S3Endpoint;
use object_store::path::Path;
use object_store::{ObjectMeta, ObjectStore};

use super::OpenError;
use crate::storage::error::StoreError;
use crate::storage::folder::{BucketFolder, FolderStore};
use crate::storage::keys;

/// Bucket metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bucket {
    /// The account that created it. `None` means unknown, and every account is treated as the owner.
    pub owner: Option<String>,
    /// Creation time.
    pub created: SystemTime,
}

impl Bucket {
    fn without_owner(created: SystemTime) -> Self {
        Self { owner: None, created }
    }
}

/// All buckets at one location.
#[derive(Debug)]
pub struct Buckets {
    root: Root,
    /// The buckets that this process created.
    created_here: Mutex<BTreeMap<String, Bucket>>,
}

/// Where the buckets are stored.
#[derive(Debug)]
enum Root {
    /// An object store with one top-level prefix per bucket. Only the buckets that this process created exist.
    Objects(Arc<dyn ObjectStore>),
    /// A folder with one subfolder per bucket: the object store over that folder, and its path.
    Folder(Arc<dyn ObjectStore>, PathBuf),
    Endpoint(S3Endpoint),
}

impl Buckets {
    /// Keeps buckets as the subfolders of a folder, which is created if it is missing.
    pub fn in_folder(folder: &Folder) -> Result<Self, OpenError> {
        let open_error = |error: std::io::Error| OpenError::Folder(folder.to_owned(), error.to_string());
        std::fs::create_dir_all(folder).map_err(open_error)?;
        let files = FolderStore(folder.canonicalize().map_err(open_error)?);
        Ok(Self::new(Root::Folder(Arc::new(files), folder.to_owned())))
    }

    /// The buckets of an S3 endpoint.
    pub fn at(endpoint: S3Endpoint) -> Self {
        Self::new(Root::Endpoint(endpoint))
    }

    /// Keeps buckets as top-level folders of `objects`.
    pub fn within(objects: Arc<dyn ObjectStore>) -> Self {
        Self::new(Root::Objects(objects))
    }

    fn new(root: Root) -> Self {
        Self { root, created_here: Mutex::default() }
    }

    /// The root folder, for folder storage.
    pub fn folder(&self) -> Option<&Folder> {
        match &self.root {
            Root::Folder(_, folder) => Some(folder),
            Root::Objects(_) | Root::Endpoint(_) => None,
        }
    }

    /// Whether the buckets are in memory or in a folder.
    pub fn are_local(&self) -> bool {
        !matches!(self.root, Root::Endpoint(_))
    }

    fn created_here(&self) -> MutexGuard<'_, BTreeMap<String, Bucket>> {
        self.created_here.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Creates a bucket.
    pub fn create(&self, name: &str, owner: Option<&str>, created: SystemTime) -> Result<(), StoreError> {
        if self.get(name).is_ok() {
            return Err(StoreError::BucketExists(name.to_owned()));
        }
        if let Some(folder) = self.folder() {
            let result = std::fs::create_dir(folder.join(name));
            result.map_err(|error| StoreError::Broken(format!("cannot make the bucket {name}: {error}")))?;
        }
        let bucket = Bucket { owner: owner.map(str::to_owned), created };
        self.created_here().insert(name.to_owned(), bucket);
        Ok(())
    }

    /// Returns a bucket's metadata.
    pub fn get(&self, name: &str) -> Result<Bucket, StoreError> {
        let created_here = self.created_here().get(name).cloned();
        let bucket = match &self.root {
            Root::Objects(_) => created_here,
            Root::Folder(_, folder) => {
                let is_valid_name = !name.is_empty() && !name.starts_with('.') && !name.contains(['/', '\\']);
                let folder_metadata = is_valid_name.then(|| std::fs::metadata(folder.join(name)).ok()).flatten();
                let folder_metadata = folder_metadata.filter(std::fs::Metadata::is_dir);
                let created =
                    folder_metadata.map(|folder_metadata| folder_metadata.created().unwrap_or(SystemTime::UNIX_EPOCH));
                created.map(|created| created_here.unwrap_or_else(|| Bucket::without_owner(created)))
            }
            Root::Endpoint(_) => Some(Bucket::without_owner(SystemTime::UNIX_EPOCH)),
        };
        bucket.ok_or_else(|| StoreError::NoSuchBucket(name.to_owned()))
    }

    /// The buckets whose names are at least `first`, sorted by name. They are looked up as the iterator advances.
    pub fn starting_at(&self, first: &str) -> impl Iterator<Item = (String, Bucket)> + use<'_> {
        let in_folder = self.folder().map(|folder| {
            let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
            let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
            BTreeSet::from_iter(names)
        });
        let next_name = move |from: Bound<&str>| {
            let range = (from, Bound::Unbounded);
            match &in_folder {
                Some(names) => names.range::<str, _>(range).next().cloned(),
                None => Some(self.created_here().range::<str, _>(range).next()?.0.clone()),
            }
        };
        let first = next_name(Bound::Included(first));
        std::iter::successors(first, move |name| next_name(Bound::Excluded(name)))
            .filter_map(|name| Some((name.clone(), self.get(&name).ok()?)))
    }

    /// Deletes an empty bucket.
    pub fn remove(&self, name: &str) -> Result<(), StoreError> {
        self.get(name)?;
        if let Some(folder) = self.folder() {
            let result = BucketFolder(folder.join(name)).remove();
            result.map_err(|error| match error.kind() {
                std::io::ErrorKind::DirectoryNotEmpty => StoreError::BucketNotEmpty(name.to_owned()),
                _ => StoreError::Broken(format!("cannot delete the bucket {name}: {error}")),
            })?;
        }
        self.created_here().remove(name);
        Ok(())
    }

    /// The object store and the path for a key.
    pub fn locate(&self, bucket: &str, key: &str) -> Result<(Arc<dyn ObjectStore>, Path), StoreError> {
        self.get(bucket)?;
        match &self.root {
            Root::Objects(root) | Root::Folder(root, _) => Ok((Arc::clone(root), keys::path(Some(bucket), key))),
            Root::Endpoint(endpoint) => {
                endpoint.locate(bucket, key).map_err(|error| StoreError::of(bucket, key, &error))
            }
        }
    }

    /// Lists the objects with a key prefix, in any order.
    pub async fn list(&self, bucket: &str, prefix: &str) -> Result<Vec<(String, ObjectMeta)>, StoreError> {
        let root = match &self.root {
            Root::Objects(root) | Root::Folder(root, _) => root,
            Root::Endpoint(endpoint) => {
                let listed = endpoint.list(bucket, prefix).await;
                return listed.map_err(|error| StoreError::of_bucket(bucket, prefix, &error));
            }
        };
        // `object_store` lists whole folders, so list the prefix up to its last slash and filter the result.
        let folder = prefix.rsplit_once('/').map(|(folder, _)| folder).filter(|folder| !folder.is_empty());
        let folder_path = match folder {
            Some(folder) => keys::path(Some(bucket), folder),
            None => Path::from_iter([bucket]),
        };
        let listed = root.list(Some(&folder_path)).try_collect::<Vec<_>>().await;
        let listed = listed.map_err(|error| StoreError::of_bucket(bucket, prefix, &error))?;
        let with_key_if_matching = |meta: ObjectMeta| {
            let key = keys::key(Some(bucket), &meta.location)?;
            key.starts_with(prefix).then_some((key, meta))
        };
        Ok(listed.into_iter().filter_map(with_key_if_matching).collect())
    }
}
