//! Locks, reads and atomically replaces the state file of `--resume`.
//!
//! A change is written to `FILE.new`, synced and renamed, and then the folder is synced. `FILE.lock` is never deleted:
//! only the operating system's lock on it matters, which is released when the process ends.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use super::error::ResumeError;
use super::state::RunProgress;

/// The format version. It increases when a field is removed or changes its meaning.
pub const VERSION: u64 = 3;
const FORMAT: &str = "lookback-resume";

/// A state file that is locked until this value is dropped.
#[derive(Debug)]
pub struct StateFile {
    path: PathBuf,
    /// Holds the lock.
    _lock: File,
}

#[derive(Serialize, Deserialize)]
struct Envelope<S> {
    format: String,
    version: u64,
    tool: String,
    state: S,
}

impl StateFile {
    /// Locks a state file, which need not exist yet.
    ///
    /// # Errors
    /// Another process holds the lock, or the lock file cannot be written.
    pub fn lock(path: &Path) -> Result<Self, ResumeError> {
        // Resolves symbolic links, so that the rename replaces the file and not the link.
        let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
        let lock_path = with_suffix(&path, ".lock");
        let io_error = |error: io::Error| ResumeError::Io { path: lock_path.clone(), reason: error.to_string() };
        let mut lock = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(&lock_path)
            .map_err(io_error)?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::Error(error)) => return Err(io_error(error)),
            Err(TryLockError::WouldBlock) => {
                let mut id = String::new();
                let has_process_id = lock.read_to_string(&mut id).is_ok() && !id.trim().is_empty();
                let who = if has_process_id { format!(" (process {})", id.trim()) } else { String::new() };
                return Err(ResumeError::InUse { path, who });
            }
        }
        // The process id is only used in the error message of a second process.
        let saved =
            lock.set_len(0).and_then(|()| lock.rewind()).and_then(|()| writeln!(lock, "{}", std::process::id()));
        saved.map_err(io_error)?;
        Ok(Self { path, _lock: lock })
    }

    /// The path of the file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Reads the state; `None` if the file does not exist.
    ///
    /// # Errors
    /// The file is unreadable, damaged, not a state file, or of a newer version.
    pub fn read(&self) -> Result<Option<RunProgress>, ResumeError> {
        match lookback_command::read(&self.path) {
            Ok(text) => parse(&self.path, text.as_bytes()).map(Some),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(self.io_error(&error)),
        }
    }

    /// Replaces the state atomically.
    ///
    /// # Errors
    /// The write fails; the previous state remains.
    pub fn write(&self, state: &RunProgress) -> Result<(), ResumeError> {
        let text = text(state).map_err(|error| self.io_error(&error.into()))?;
        let text = lookback_command::hide_secrets(&text);
        let written = lookback_command::replace(&self.path, text.as_bytes());
        written.map(drop).map_err(|error| self.io_error(&error))
    }

    fn io_error(&self, error: &io::Error) -> ResumeError {
        ResumeError::Io { path: self.path.clone(), reason: error.to_string() }
    }
}

fn with_suffix(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(ending);
    PathBuf::from(name)
}

fn text(state: &RunProgress) -> Result<String, serde_json::Error> {
    serde_json::to_string_pretty(&Envelope {
        format: FORMAT.to_owned(),
        version: VERSION,
        tool: concat!("lookback ", env!("CARGO_PKG_VERSION")).to_owned(),
        state,
    })
}

/// Parses a file. The checksum of versions 1 and 2 is ignored.
fn parse(path: &Path, bytes: &[u8]) -> Result<RunProgress, ResumeError> {
    let path = path.to_owned();
    let damaged = |error: serde_json::Error| ResumeError::Damaged {
        path: path.clone(),
        place: format!("{}:{}", error.line(), error.column()),
        reason: error.to_string(),
    };
    let head = match lookback_files::json::parse::<Envelope<IgnoredAny>>(bytes) {
        Ok(head) if head.format == FORMAT => head,
        Err(error) if !error.is_data() && (error.is_eof() || error.line() > 1) => {
            return Err(damaged(error));
        }
        // JSON of another shape, or a file that does not even begin as JSON.
        _ => return Err(ResumeError::NotOurs { path }),
    };
    if !(1..=VERSION).contains(&head.version) {
        return Err(ResumeError::Newer { path, version: head.version, tool: head.tool, known: VERSION });
    }
    let file: Envelope<RunProgress> = lookback_files::json::parse(bytes).map_err(damaged)?;
    Ok(file.state)
}

#[cfg(test)]
mod tests;
