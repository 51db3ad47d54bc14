//! The writing side of the clock library, `lookback-clock-preload`.

use std::collections::BTreeMap;
use std::io::{self, Seek as _, SeekFrom, Write as _};
use std::time::{Duration, SystemTime};

use crate::memory_file::MemoryFile;

/// The shared library; empty where it cannot be built.
const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/clock.so"));
/// The offset file has two slots of 8 bytes, and then the number of the valid one.
const SLOT_NUMBER_AT: u64 = 16;

/// A wall clock that runs ahead of this machine's by an offset, for the processes that get its [environment](Self::environment),
/// or that are traced with its offset file.
#[derive(Debug)]
pub struct PreloadedClock {
    library: MemoryFile,
    offset_file: MemoryFile,
    offset: Duration,
    slot: u8,
}

impl PreloadedClock {
    /// A clock that shows this machine's time.
    ///
    /// # Errors
    /// This platform or build has no clock library, or the files cannot be made.
    pub fn new() -> io::Result<Self> {
        if LIBRARY.is_empty() {
            return Err(io::Error::other(
                "only builds for Linux on x86-64 and ARM64 can move a clock",
            ));
        }
        Ok(Self {
            library: MemoryFile::new(LIBRARY)?,
            offset_file: MemoryFile::new(&[0; SLOT_NUMBER_AT as usize + 8])?,
            offset: Duration::ZERO,
            slot: 0,
        })
    }

    /// The variables that put a process and its descendants on this clock.
    pub fn environment(&self) -> BTreeMap<String, String> {
        let others = std::env::var("LD_PRELOAD").map(|others| format!(":{others}"));
        let libraries = format!("{}{}", self.library.path, others.unwrap_or_default());
        let variables = [
            ("LD_PRELOAD", libraries),
            ("LOOKBACK_CLOCK_FILE", self.offset_file.path.clone()),
        ];
        variables
            .map(|(name, value)| (name.to_owned(), value))
            .into()
    }

    /// The path of the offset file, for a tracer.
    pub(crate) fn offset_path(&self) -> &str {
        &self.offset_file.path
    }

    /// The time that the clock shows.
    pub fn now(&self) -> SystemTime {
        SystemTime::now() + self.offset
    }

    /// How far the clock has been advanced.
    pub fn offset(&self) -> Duration {
        self.offset
    }

    /// Advances the clock.
    ///
    /// # Errors
    /// The offset would exceed 292 years, or cannot be written.
    pub fn advance(&mut self, by: Duration) -> io::Result<()> {
        let (offset, slot) = (self.offset.saturating_add(by), self.slot ^ 1);
        let offset_ns = i64::try_from(offset.as_nanos());
        let offset_ns =
            offset_ns.map_err(|_| io::Error::other("it would be more than 292 years ahead"))?;
        let file = &mut self.offset_file.file;
        for (at, bytes) in [
            (8 * u64::from(slot), &offset_ns.to_ne_bytes()[..]),
            (SLOT_NUMBER_AT, &[slot]),
        ] {
            file.seek(SeekFrom::Start(at))?;
            file.write_all(bytes)?;
        }
        (self.offset, self.slot) = (offset, slot);
        Ok(())
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
