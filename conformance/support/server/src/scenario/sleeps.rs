//! The server's side of skipped sleeps. The clock library skips them inside the user's command (`sleeps.rs` of
//! `lookback-clock-preload`), and the two share a file.

use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::time::Duration;

use tempfile::NamedTempFile;

/// The file has the sum of the skipped sleeps in 8 bytes of nanoseconds, and then a byte that permits one more.
#[derive(Debug)]
pub(super) struct Sleeps {
    file: NamedTempFile,
    /// The part of that sum which [`Self::take_skipped`] has returned.
    pub total: Duration,
}

impl Sleeps {
    pub fn new() -> io::Result<Self> {
        let mut file = NamedTempFile::with_prefix("lookback-sleeps-")?;
        file.write_all(&[0; 16])?;
        Ok(Self {
            file,
            total: Duration::ZERO,
        })
    }

    pub fn path(&self) -> &Path {
        self.file.path()
    }

    /// Returns the time that was skipped since the last call, and permits the command to skip its next sleep.
    pub fn take_skipped(&mut self) -> io::Result<Duration> {
        let mut sum_ns = [0; 8];
        self.file.seek(SeekFrom::Start(0))?;
        self.file.read_exact(&mut sum_ns)?;
        self.file.write_all(&[1])?;
        let skipped = Duration::from_nanos(u64::from_ne_bytes(sum_ns)).saturating_sub(self.total);
        self.total += skipped;
        Ok(skipped)
    }
}
