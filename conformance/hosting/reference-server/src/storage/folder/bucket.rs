//! Maps the objects of one bucket to files.
//!
//! An object is stored at the path of its key. If the file system cannot represent that path (a name is too long, or
//! both `p` and `p/q` exist), it is stored in the bucket's root under a digest of the key, next to a file that holds
//! the key.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use lookback_formats::Md5;
use tempfile::NamedTempFile;
use walkdir::WalkDir;

use super::names;

/// The file name prefix of an object that is stored under the digest of its key.
const OBJECT_PREFIX: &str = ".lookback-object-";
/// The file name prefix of the file that holds such an object's key.
const KEY_PREFIX: &str = ".lookback-key-";
/// The file name prefix of an unfinished upload.
const UPLOAD_PREFIX: &str = ".lookback-upload-";

/// Whether a key starts like the names of this module's own files. Such an object is stored under the digest of its
/// key.
fn is_reserved(key: &str) -> bool {
    [OBJECT_PREFIX, KEY_PREFIX, UPLOAD_PREFIX].iter().any(|prefix| key.starts_with(prefix))
}

#[derive(Clone, Debug)]
pub(crate) struct BucketFolder(pub PathBuf);

impl BucketFolder {
    fn digest_path(&self, name_prefix: &str, key: &str) -> PathBuf {
        self.0.join(format!("{name_prefix}{}", Md5::of(key).to_hex()))
    }

    /// The files and folders at the path of a key, trying both the literal and the escaped name of each segment.
    fn entries(&self, key: &str) -> Vec<PathBuf> {
        if is_reserved(key) {
            return Vec::new();
        }
        key.split('/').fold(vec![self.0.clone()], |folders, segment| {
            let names = names::to_file_names(segment);
            let paths = folders.iter().flat_map(|folder| names.iter().map(|name| folder.join(name)));
            // Keep unreadable paths, so that they cause an error instead of looking empty.
            let exists =
                |path: &PathBuf| path.try_exists().unwrap_or_else(|error| error.kind() == ErrorKind::PermissionDenied);
            paths.filter(exists).collect()
        })
    }

    /// The existing files that map to a key, under a literal, escaped or digest name. The first one holds the object.
    pub fn files(&self, key: &str) -> impl Iterator<Item = PathBuf> + use<> {
        let entries = self.entries(key).into_iter();
        entries.chain([self.digest_path(OBJECT_PREFIX, key)]).filter(|path| path.is_file())
    }

    /// The keys below a folder, or all keys. The file of a returned key may no longer exist.
    pub fn keys(&self, folder: Option<&str>) -> io::Result<BTreeSet<String>> {
        let mut keys = BTreeSet::new();
        let roots = folder.map_or_else(|| vec![self.0.clone()], |folder| self.entries(folder));
        for entry in roots.iter().flat_map(|root| WalkDir::new(root).follow_links(true)) {
            let Some(entry) = if_present(entry.map_err(io::Error::from))? else {
                continue;
            };
            if let Ok(path) = entry.path().strip_prefix(&self.0)
                && entry.file_type().is_file()
            {
                let segments: Vec<_> = path.iter().map(names::to_key_segment).collect();
                keys.insert(segments.join("/"));
            }
        }
        for path in self.reserved_files(KEY_PREFIX)? {
            keys.extend(if_present(fs::read_to_string(path))?);
        }
        let prefix = folder.map(|folder| format!("{folder}/")).unwrap_or_default();
        keys.retain(|key| key.starts_with(&prefix));
        Ok(keys)
    }

    fn reserved_files(&self, name_prefix: &str) -> io::Result<Vec<PathBuf>> {
        let mut paths = Vec::new();
        for entry in fs::read_dir(&self.0)? {
            let entry = entry?;
            if entry.file_name().to_string_lossy().starts_with(name_prefix) {
                paths.push(entry.path());
            }
        }
        Ok(paths)
    }

    /// Creates a temporary file for an upload, on the bucket's file system and with default permissions.
    pub fn stage(&self) -> io::Result<NamedTempFile> {
        tempfile::Builder::new().prefix(UPLOAD_PREFIX).make_in(&self.0, |path| File::create_new(path))
    }

    /// Atomically renames an upload's temporary file so that it becomes the object at `key`.
    pub fn publish(&self, staged: &Path, key: &str) -> io::Result<()> {
        if let Some(file) = self.files(key).next() {
            return fs::rename(staged, file);
        }
        let mut path = self.0.clone();
        path.extend(key.split('/').filter_map(|segment| names::to_file_names(segment).into_iter().next()));
        if !is_reserved(key) && !path.is_dir() {
            let folder = path.parent().unwrap_or(&self.0);
            match fs::create_dir_all(folder).and_then(|()| fs::rename(staged, &path)) {
                Err(error) if path.is_dir() || is_impossible_path(&error) => {}
                result => return result,
            }
        }
        fs::write(self.digest_path(KEY_PREFIX, key), key)?;
        fs::rename(staged, self.digest_path(OBJECT_PREFIX, key))
    }

    /// Deletes an object, if there is one.
    pub fn delete(&self, key: &str) -> io::Result<()> {
        for file in self.files(key).chain([self.digest_path(KEY_PREFIX, key)]) {
            if_present(fs::remove_file(file))?;
        }
        Ok(())
    }

    /// Removes a bucket without objects. Only empty folders and abandoned uploads are deleted, never a user's file.
    /// If the bucket's folder is a symbolic link, only the link is deleted.
    pub fn remove(&self) -> io::Result<()> {
        if self.0.is_symlink() {
            return fs::remove_file(&self.0);
        }
        self.reserved_files(UPLOAD_PREFIX)?.iter().try_for_each(fs::remove_file)?;
        for entry in WalkDir::new(&self.0).contents_first(true) {
            let entry = entry?;
            if entry.file_type().is_dir() {
                fs::remove_dir(entry.path())?;
            }
        }
        Ok(())
    }
}

/// Whether a write has failed because the file system cannot have a file at that path.
fn is_impossible_path(error: &io::Error) -> bool {
    use ErrorKind::{AlreadyExists, CrossesDevices, InvalidFilename, NotADirectory, NotFound};
    match error.kind() {
        AlreadyExists | CrossesDevices | InvalidFilename | NotADirectory => true,
        // Windows reports a path that is too long, or that leads through a file, as not found.
        NotFound => cfg!(windows),
        _ => false,
    }
}

/// Maps `NotFound` to `None`: files can be deleted concurrently, and symbolic links can dangle.
pub(super) fn if_present<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
