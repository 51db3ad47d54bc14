//! Per-version object metadata that the underlying stores cannot hold, such as ETags.
//!
//! Folder storage also saves them to disk. An annotation becomes invalid when its object is replaced, even by another
//! program.

use std::collections::BTreeMap;
use std::fs;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use object_store::ObjectMeta;
use object_store::path::Path;

/// What an annotation says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The ETag, without quotes. If an object has none, its ETag is the MD5 of its content.
    Etag,
    /// An MD5 that a read has computed. It is kept apart, so that a read never replaces the ETag of a concurrent
    /// upload.
    Digest,
    /// Metadata and tags, as the S3 API encodes them.
    Attributes,
    /// The [`Encryption`](super::upload::Encryption) as JSON.
    Encryption,
    /// LastModified by the service's clock, in microseconds since the Unix epoch. Other objects have the underlying
    /// store's.
    Time,
}

impl Kind {
    const ALL: [Self; 5] = [Self::Etag, Self::Digest, Self::Attributes, Self::Encryption, Self::Time];

    /// Where it is saved. These cannot clash with buckets, because a bucket name cannot start with a dot.
    fn subfolder(self) -> Option<&'static str> {
        match self {
            Self::Etag => Some(".lookback-etags"),
            Self::Digest => None,
            Self::Attributes => Some(".lookback-attributes"),
            Self::Encryption => Some(".lookback-encryption"),
            Self::Time => Some(".lookback-times"),
        }
    }
}

#[derive(Debug)]
struct Annotation {
    kind: Kind,
    /// The [`digest`] of the version to which it applies.
    version: u64,
    text: Box<str>,
}

/// The annotations of all objects.
#[derive(Debug)]
pub struct Annotations {
    cache: Mutex<BTreeMap<Path, Vec<Annotation>>>,
    /// The folder in which annotations are saved, or `None` to keep them only in memory.
    root: Option<PathBuf>,
}

/// Identifies a version of an object: the underlying store's ETag, the size and the modification time.
fn version(meta: &ObjectMeta) -> String {
    let modified_us = meta.last_modified.timestamp_micros();
    format!("{} {} {modified_us}", meta.e_tag.as_deref().unwrap_or_default(), meta.size)
}

fn digest(version: &str) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(version)
}

impl Annotations {
    /// Annotations that can be saved below `root`.
    pub fn saved_in(root: Option<PathBuf>) -> Self {
        Self { cache: Mutex::default(), root }
    }

    fn cache(&self) -> MutexGuard<'_, BTreeMap<Path, Vec<Annotation>>> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn folder(&self, kind: Kind) -> Option<PathBuf> {
        Some(self.root.as_ref()?.join(kind.subfolder()?))
    }

    /// Candidate files for a saved annotation: the object's path, and a digest of it for paths that the file system
    /// rejects.
    fn files(&self, kind: Kind, path: &Path) -> Vec<PathBuf> {
        let Some(folder) = self.folder(kind) else {
            return Vec::new();
        };
        let digest = lookback_formats::Md5::of(path.as_ref()).to_hex();
        vec![folder.join(path.as_ref()), folder.join(format!(".{digest}"))]
    }

    /// The annotation of this version, if it is known.
    pub fn get(&self, kind: Kind, meta: &ObjectMeta) -> Option<String> {
        let version = version(meta);
        if let Some(all) = self.cache().get(&meta.location)
            && let Some(cached) = all.iter().find(|it| it.kind == kind)
        {
            return (cached.version == digest(&version)).then(|| cached.text.to_string());
        }
        self.files(kind, &meta.location).into_iter().find_map(|file| {
            let saved = fs::read_to_string(file).ok()?;
            let (stored_version, text) = saved.split_once('\n')?;
            (stored_version == version).then(|| text.to_owned())
        })
    }

    /// Annotates this version. With `persist`, the annotation outlasts a restart.
    pub fn set(&self, kind: Kind, meta: &ObjectMeta, text: String, persist: bool) {
        let version = version(meta);
        // If saving fails, the annotation lasts until the server stops.
        for file in self.files(kind, &meta.location) {
            let result = match persist {
                true => fs::create_dir_all(file.parent().unwrap_or(&file))
                    .and_then(|()| fs::write(&file, format!("{version}\n{text}"))),
                false => fs::remove_file(&file),
            };
            if result.is_ok() {
                break;
            }
        }
        let mut cache = self.cache();
        let all = cache.entry(meta.location.clone()).or_default();
        all.retain(|it| it.kind != kind);
        // A small object is smaller than spare room here would be.
        all.reserve_exact(1);
        all.push(Annotation { kind, version: digest(&version), text: text.as_str().into() });
    }

    /// Removes one annotation of an object.
    pub fn forget(&self, kind: Kind, path: &Path) {
        for file in self.files(kind, path) {
            // A leftover file is harmless: it matches no later version.
            let _ = fs::remove_file(file);
        }
        if let Some(all) = self.cache().get_mut(path) {
            all.retain(|it| it.kind != kind);
        }
    }

    /// Removes all annotations of an object.
    pub fn forget_object(&self, path: &Path) {
        for kind in Kind::ALL {
            self.forget(kind, path);
        }
        self.cache().remove(path);
    }

    /// Removes the saved annotations of a bucket. The bucket must be empty.
    pub fn forget_bucket(&self, bucket: &str) {
        for folder in Kind::ALL.into_iter().filter_map(|kind| self.folder(kind)) {
            let _ = fs::remove_dir_all(folder.join(bucket));
        }
    }
}
