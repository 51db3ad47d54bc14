//! The server's side of skipped sleeps. The clock library skips them inside the user's command (`sleeps.rs` of
//! `lookback-clock-preload`), and the two share a file.
//!
//! The first sleep after each call is skipped, if the main thread makes it and it lasts a second or more. Long ones may
//! follow.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tempfile::{NamedTempFile, TempPath};

/// The file has the sum of the skipped sleeps in 8 bytes of nanoseconds, and then a byte that permits more.
const FILE_BYTES: usize = 40;
/// The library sets this byte when the sleeps have outlasted a timer of the command.
const IS_TIMER_OUTLASTED_AT: u64 = 32;

/// All servers of a run share it.
#[derive(Debug)]
pub(super) struct Sleeps {
    file: Mutex<File>,
    path: TempPath,
}

impl Sleeps {
    pub fn new() -> io::Result<Self> {
        let (mut file, path) = NamedTempFile::with_prefix("lookback-sleeps-")?.into_parts();
        file.write_all(&[0; FILE_BYTES])?;
        let file = Mutex::new(file);
        Ok(Self { file, path })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the sum of the skipped sleeps, and permits the command to skip its next one.
    pub fn sum_and_permit(&self) -> io::Result<Duration> {
        let mut file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        let mut sum_ns = [0; 8];
        file.seek(SeekFrom::Start(0))?;
        file.read_exact(&mut sum_ns)?;
        file.write_all(&[1])?;
        Ok(Duration::from_nanos(u64::from_ne_bytes(sum_ns)))
    }

    pub fn have_outlasted_a_timer(&self) -> bool {
        let mut file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        let mut flag = [0];
        let sought = file.seek(SeekFrom::Start(IS_TIMER_OUTLASTED_AT));
        sought.and_then(|_| file.read_exact(&mut flag)).is_ok() && flag == [1]
    }
}
