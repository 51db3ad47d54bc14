//! An advisory file lock, which keeps concurrent runs from losing each other's changes when both update one file.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use same_file::Handle;

use crate::replace::{folder_of, replaceable};

/// A lock on `FILE.lock`, since `FILE` itself gets replaced by a rename. The lock file is deleted on drop. A killed run
/// leaves it behind, but unlocked, so it blocks nobody.
#[derive(Debug)]
pub struct Lock {
    path: PathBuf,
    _file: File,
}

impl Lock {
    /// Waits for the lock of a file, which need not exist yet.
    pub(crate) fn wait_for(path: &Path) -> io::Result<Self> {
        Self::take(path, File::lock)
    }

    /// Takes the lock of a file without waiting.
    ///
    /// # Errors
    /// The folder cannot be written, or, with [`io::ErrorKind::WouldBlock`], another run has the lock.
    pub fn try_for(path: &Path) -> io::Result<Self> {
        Self::take(path, |file| Ok(file.try_lock()?))
    }

    fn take(path: &Path, lock: fn(&File) -> io::Result<()>) -> io::Result<Self> {
        let path = replaceable(path)?.with_added_extension("lock");
        fs::create_dir_all(folder_of(&path))?;
        loop {
            let file = File::create(&path)?;
            lock(&file)?;
            // The previous holder may have deleted the file after it was opened here. Then lock the new file instead.
            let opened = Handle::from_file(file.try_clone()?)?;
            if Handle::from_path(&path).is_ok_and(|it| it == opened) {
                return Ok(Self { path, _file: file });
            }
        }
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        drop(fs::remove_file(&self.path));
    }
}
