//! S3-style ETags: the MD5 of an object in hex or, for a multipart upload, the MD5 of the part digests plus the part count.
//!
//! The underlying stores use other version identifiers, so ETags are cached here. Multipart ETags cannot be derived from the
//! content, so folder storage also saves them to disk. An object without a known ETag is hashed as a single-part upload.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path as Folder, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use object_store::ObjectMeta;
use object_store::path::Path;

/// Subfolder for saved ETags. It is not a valid bucket name.
const FOLDER: &str = ".lookback-etags";

/// ETags without quotes, by path.
#[derive(Debug, Default)]
pub struct ETags {
    known: Mutex<BTreeMap<Path, (Version, String)>>,
    /// Where multipart ETags are saved.
    folder: Option<PathBuf>,
}

/// Identifies a version of an object: the store's own tag, the size and the modification time.
type Version = String;

fn version(meta: &ObjectMeta) -> Version {
    let written_us = meta.last_modified.timestamp_micros();
    format!(
        "{} {} {written_us}",
        meta.e_tag.as_deref().unwrap_or_default(),
        meta.size
    )
}

impl ETags {
    /// A cache that is persisted in the folder that holds the buckets.
    pub fn persisted_in(buckets: &Folder) -> Self {
        Self {
            known: Mutex::default(),
            folder: Some(buckets.join(FOLDER)),
        }
    }

    fn known(&self) -> MutexGuard<'_, BTreeMap<Path, (Version, String)>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Candidate files for a saved ETag: the object's path, and a digest of it for paths that the file system rejects.
    fn files(&self, path: &Path) -> Vec<PathBuf> {
        let Some(folder) = &self.folder else {
            return Vec::new();
        };
        let digest = lookback_formats::Md5::of(path.as_ref()).to_hex();
        vec![
            folder.join(path.as_ref()),
            folder.join(format!(".{digest}")),
        ]
    }

    /// The ETag of this version, if it is known.
    pub fn get(&self, meta: &ObjectMeta) -> Option<String> {
        let version = version(meta);
        if let Some((of, etag)) = self.known().get(&meta.location) {
            return (*of == version).then(|| etag.clone());
        }
        self.files(&meta.location).into_iter().find_map(|file| {
            let written = fs::read_to_string(file).ok()?;
            let (of, etag) = written.split_once('\n')?;
            (of == version).then(|| etag.to_owned())
        })
    }

    /// Remembers the ETag of this version.
    pub fn set(&self, meta: &ObjectMeta, etag: String) {
        let version = version(meta);
        // If saving fails, the ETag falls back to the MD5 of the content after a restart.
        for file in self.files(&meta.location) {
            let done = match etag.contains('-') {
                true => fs::create_dir_all(file.parent().unwrap_or(&file))
                    .and_then(|()| fs::write(&file, format!("{version}\n{etag}"))),
                false => fs::remove_file(&file),
            };
            if done.is_ok() {
                break;
            }
        }
        self.known().insert(meta.location.clone(), (version, etag));
    }

    /// Forgets an object.
    pub fn forget(&self, path: &Path) {
        for file in self.files(path) {
            // A leftover file is harmless: it matches no later version.
            let _ = fs::remove_file(file);
        }
        self.known().remove(path);
    }

    /// Forgets a bucket, which has no objects.
    pub fn forget_bucket(&self, bucket: &str) {
        if let Some(folder) = &self.folder {
            let _ = fs::remove_dir_all(folder.join(bucket));
        }
    }
}

/// The ETag of an object that was uploaded in parts with these digests.
pub fn of_parts(digests: &[[u8; 16]]) -> String {
    let outer = lookback_formats::Md5::of(digests.concat());
    format!("{}-{}", outer.to_hex(), digests.len())
}
