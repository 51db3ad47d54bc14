//! Replaces a file in one step, so that a kill or a full disk leaves the old content.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

/// The limit on symbolic links in a chain, as on Linux.
const LINKS_MAX: usize = 40;

/// Writes a file beside `path` and renames it. Returns the open file, to which more can be appended.
///
/// Symbolic links and permissions are kept. A file that cannot be replaced is written in place: a
/// pipe, a device, a bind-mounted file, or a file in a read-only folder.
///
/// # Errors
/// The file cannot be written.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<File> {
    if let Some(target) = regular_target(path) {
        match rename_over(&target, bytes) {
            Err(error)
                if matches!(
                    error.kind(),
                    ErrorKind::PermissionDenied
                        | ErrorKind::ResourceBusy
                        | ErrorKind::ReadOnlyFilesystem
                ) => {}
            result => return result,
        }
    }
    let mut file = File::create(path)?;
    file.write_all(bytes)?;
    Ok(file)
}

/// Deletes a regular file, if there is one, or empties it if it cannot be deleted. Devices and pipes are left alone.
///
/// # Errors
/// The file exists, and can be neither deleted nor emptied.
pub fn discard(path: &Path) -> io::Result<()> {
    match regular_target(path).filter(|target| target.exists()) {
        // A file that is mounted into a container cannot be deleted.
        Some(target) => std::fs::remove_file(&target).or_else(|_| File::create(&target).map(drop)),
        None => Ok(()),
    }
}

/// Follows symbolic links. Returns the target if it is a regular file or does not exist.
fn regular_target(path: &Path) -> Option<PathBuf> {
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

fn rename_over(path: &Path, bytes: &[u8]) -> io::Result<File> {
    // A rename alone would also replace a write-protected file.
    let old = match File::options().append(true).open(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        old => Some(old?.metadata()?),
    };
    let folder = path
        .parent()
        .filter(|folder| !folder.as_os_str().is_empty())
        .unwrap_or(Path::new("."));
    let new = tempfile::Builder::new()
        .prefix(".lookback-")
        .make_in(folder, |path| File::create_new(path))?;
    let mut file = new.as_file();
    if let Some(old) = old {
        // Copy the owner and the permissions on a best-effort basis.
        #[cfg(unix)]
        {
            use std::os::unix::fs::{MetadataExt as _, fchown};
            let _ = fchown(file, Some(old.uid()), Some(old.gid()));
        }
        let _ = file.set_permissions(old.permissions());
    }
    file.write_all(bytes)?;
    file.sync_all()?;
    let file = new.persist(path)?;
    // Makes the rename durable, on systems that can open a folder.
    let _ = File::open(folder).and_then(|folder| folder.sync_all());
    Ok(file)
}
