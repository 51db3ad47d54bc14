//! Replaces a file atomically, so that a kill, a full disk or a concurrent run cannot leave it truncated.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use crate::{CommandError, Lock};

/// The limit on symbolic links in a chain, as on Linux.
pub(crate) const LINKS_MAX: usize = 40;

/// Changes a file that the user keeps, such as expectations. `new_text` must read the file again, because another run
/// may have changed it since this one began. No other run changes it between that and the write.
///
/// # Errors
/// `new_text` fails, or the file cannot be written. It is then unchanged.
pub fn update(path: &Path, new_text: impl FnOnce() -> Result<String, CommandError>) -> Result<(), CommandError> {
    let unwritable = |error| CommandError::unwritable(path, error);
    let _lock = Lock::wait_for(path).map_err(unwritable)?;
    let written = replace(path, new_text()?.as_bytes());
    written.map(drop).map_err(unwritable)
}

/// Checks before the work that [`update`] can write a file.
///
/// # Errors
/// It is no regular file, or it or its folder is protected.
pub fn ensure_updatable(path: &Path) -> Result<(), CommandError> {
    let checked = Lock::wait_for(path).and_then(|_lock| metadata_if_writable(path));
    checked.map(drop).map_err(|error| CommandError::unwritable(path, error))
}

/// Writes a file beside `path` and renames it, with the folders it needs. Symbolic links and permissions are kept.
/// Returns the open file.
///
/// # Errors
/// It is no regular file, or cannot be written.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<File> {
    replace_as(path, bytes, None)
}

/// Like [`replace`]. If there is no file, the new one gets these permissions.
pub(crate) fn replace_as(path: &Path, bytes: &[u8], permissions: Option<Permissions>) -> io::Result<File> {
    let path = replaceable(path)?;
    let folder = folder_of(&path);
    fs::create_dir_all(folder)?;
    let new = tempfile::Builder::new().prefix(".lookback-").make_in(folder, |path| File::create_new(path))?;
    let mut file = new.as_file();
    if let Some(old) = metadata_if_writable(&path)? {
        // Only root may give a file away, and some file systems have no permissions.
        #[cfg(unix)]
        {
            use std::os::unix::fs::{MetadataExt as _, fchown};
            let _ = fchown(file, Some(old.uid()), Some(old.gid()));
        }
        let _ = file.set_permissions(old.permissions());
    } else if let Some(permissions) = permissions {
        let _ = file.set_permissions(permissions);
    }
    file.write_all(bytes)?;
    file.sync_all()?;
    let file = new.persist(&path)?;
    // Makes the rename durable, on systems that can open a folder.
    let _ = File::open(folder).and_then(|folder| folder.sync_all());
    Ok(file)
}

/// Deletes a regular file, if there is one, or empties it if it cannot be deleted. Devices and pipes are left alone.
///
/// # Errors
/// The file exists, and can be neither deleted nor emptied.
pub fn discard(path: &Path) -> io::Result<()> {
    match regular_target(path).filter(|target| target.exists()) {
        // A report that is mounted into a container cannot be deleted.
        Some(target) => fs::remove_file(&target).or_else(|_| File::create(&target).map(drop)),
        None => Ok(()),
    }
}

/// The file's metadata, or `None` if it does not exist. Fails for a write-protected file, which a rename would replace.
fn metadata_if_writable(path: &Path) -> io::Result<Option<fs::Metadata>> {
    match File::options().append(true).open(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        file => file?.metadata().map(Some),
    }
}

pub(crate) fn folder_of(path: &Path) -> &Path {
    let folder = path.parent().filter(|it| !it.as_os_str().is_empty());
    folder.unwrap_or(Path::new("."))
}

pub(crate) fn replaceable(path: &Path) -> io::Result<PathBuf> {
    regular_target(path).ok_or_else(|| io::Error::other("it is not a regular file"))
}

/// Follows symbolic links. Returns the target if it is a regular file or does not exist.
pub(crate) fn regular_target(path: &Path) -> Option<PathBuf> {
    let mut path = path.to_owned();
    for _ in 0..LINKS_MAX {
        // /dev/stdout may lead to a regular file that the shell holds open.
        if path.starts_with("/proc") || path.starts_with("/dev/fd") {
            return None;
        }
        match fs::read_link(&path) {
            Ok(link) => path = path.parent()?.join(link),
            Err(_) => return (path.is_file() || !path.exists()).then_some(path),
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concurrent_updates_lose_nothing_and_leave_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("kept");
        let append = || update(&path, || Ok(fs::read_to_string(&path).unwrap_or_default() + "x"));
        std::thread::scope(|scope| {
            for _ in 0..8 {
                scope.spawn(|| (0..5).for_each(|_| append().unwrap()));
            }
        });
        update(&path, || Err(CommandError(String::new()))).unwrap_err();
        assert_eq!(fs::read_to_string(&path).unwrap().len(), 40);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}
