//! Per-version object metadata that the underlying stores cannot hold: ETags and attributes.
//!
//! Folder storage also saves them to disk. An annotation becomes invalid when its object is replaced, even by another
//! program.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use object_store::ObjectMeta;
use object_store::path::Path;

/// One kind of extra object metadata (ETags or attributes), by object path.
#[derive(Debug, Default)]
pub struct Annotations {
    /// Each object's annotation, and the object version to which it applies.
    cache: Mutex<BTreeMap<Path, (Version, String)>>,
    /// The folder in which annotations are saved, or `None` to keep them only in memory.
    folder: Option<PathBuf>,
}

/// Identifies a version of an object: the underlying store's ETag, the size and the modification time.
type Version = String;

fn version(meta: &ObjectMeta) -> Version {
    let modified_us = meta.last_modified.timestamp_micros();
    format!(
        "{} {} {modified_us}",
        meta.e_tag.as_deref().unwrap_or_default(),
        meta.size
    )
}

impl Annotations {
    /// Annotations that can be saved in `folder`.
    pub fn saved_in(folder: Option<PathBuf>) -> Self {
        Self {
            cache: Mutex::default(),
            folder,
        }
    }

    fn cache(&self) -> MutexGuard<'_, BTreeMap<Path, (Version, String)>> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Candidate files for a saved annotation: the object's path, and a digest of it for paths that the file system rejects.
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

    /// The annotation of this version, if it is known.
    pub fn get(&self, meta: &ObjectMeta) -> Option<String> {
        let version = version(meta);
        if let Some((stored_version, text)) = self.cache().get(&meta.location) {
            return (*stored_version == version).then(|| text.clone());
        }
        self.files(&meta.location).into_iter().find_map(|file| {
            let saved = fs::read_to_string(file).ok()?;
            let (stored_version, text) = saved.split_once('\n')?;
            (stored_version == version).then(|| text.to_owned())
        })
    }

    /// Annotates this version. With `persist`, the annotation outlasts a restart.
    pub fn set(&self, meta: &ObjectMeta, text: String, persist: bool) {
        let version = version(meta);
        // If saving fails, the annotation lasts until the server stops.
        for file in self.files(&meta.location) {
            let result = match persist {
                true => fs::create_dir_all(file.parent().unwrap_or(&file))
                    .and_then(|()| fs::write(&file, format!("{version}\n{text}"))),
                false => fs::remove_file(&file),
            };
            if result.is_ok() {
                break;
            }
        }
        self.cache().insert(meta.location.clone(), (version, text));
    }

    /// Removes an object's annotation.
    pub fn forget(&self, path: &Path) {
        for file in self.files(path) {
            // A leftover file is harmless: it matches no later version.
            let _ = fs::remove_file(file);
        }
        self.cache().remove(path);
    }

    /// Removes the saved annotations of a bucket. The bucket must be empty.
    pub fn forget_bucket(&self, bucket: &str) {
        if let Some(folder) = &self.folder {
            let _ = fs::remove_dir_all(folder.join(bucket));
        }
    }
}
