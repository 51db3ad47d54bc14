//! Moves the wall clock of other processes by writing an offset into a shared *offset file*.
//!
//! A service sees the offset in one of two ways. Either it loads the library `lookback-clock-preload` through
//! `LD_PRELOAD`, or it runs under the *tracer*, a mode of `lookback-supervisor` that uses `ptrace`.

use std::collections::BTreeMap;
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::time::{Duration, SystemTime};

use crate::memory_file::MemoryFile;

/// The shared library; empty where it cannot be built.
const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/clock.so"));
/// The offset file begins with two slots of 8 bytes for the wall clock's offset. This byte says which slot is valid. An
/// update fills the other slot and then flips this byte, so that readers do not see a half-written offset.
const SLOT_NUMBER_AT: u64 = 16;
/// The tracer sets this byte when it meets a Go program.
const IS_GO_AT: u64 = 17;
/// Two slots for the monotonic clocks, which only the library reads.
const MONOTONIC_SLOTS_AT: u64 = 24;
/// The tracer appends its first error here.
const TRACER_ERROR_AT: u64 = 40;

/// A wall clock that runs ahead of this machine's by an offset, for the processes that get its
/// [environment](Self::environment), or that are traced with its offset file.
#[derive(Debug)]
pub struct PreloadedClock {
    library: MemoryFile,
    offset_file: MemoryFile,
    offset: Duration,
    monotonic_offset: Duration,
    slot: u8,
}

impl PreloadedClock {
    /// A clock that shows this machine's time.
    ///
    /// # Errors
    /// This platform or build has no clock library, or the files cannot be made.
    pub fn new() -> io::Result<Self> {
        if LIBRARY.is_empty() {
            return Err(io::Error::other("only builds for Linux on x86-64 and ARM64 can move a clock"));
        }
        Ok(Self {
            library: MemoryFile::new(LIBRARY)?,
            offset_file: MemoryFile::new(&[0; TRACER_ERROR_AT as usize])?,
            offset: Duration::ZERO,
            monotonic_offset: Duration::ZERO,
            slot: 0,
        })
    }

    /// The variables that put a process and its descendants on this clock.
    pub fn environment(&self) -> BTreeMap<String, String> {
        let others = std::env::var("LD_PRELOAD").map(|others| format!(":{others}"));
        let libraries = format!("{}{}", self.library.path, others.unwrap_or_default());
        let variables = [("LD_PRELOAD", libraries), ("LOOKBACK_CLOCK_FILE", self.offset_file.path.clone())];
        variables.map(|(name, value)| (name.to_owned(), value)).into()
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
        self.advance_both(by, Duration::ZERO)
    }

    /// Advances the wall clock, and the monotonic clocks of the processes that have the library.
    pub(crate) fn advance_both(&mut self, wall: Duration, monotonic: Duration) -> io::Result<()> {
        let offset = self.offset.saturating_add(wall);
        let monotonic_offset = self.monotonic_offset.saturating_add(monotonic);
        self.write(nanoseconds(offset)?, nanoseconds(monotonic_offset)?)?;
        (self.offset, self.monotonic_offset) = (offset, monotonic_offset);
        Ok(())
    }

    /// Sets the offset that processes see, also to a time before this machine's. [`Self::offset`] does not show it.
    ///
    /// # Errors
    /// The offset file cannot be written.
    pub fn show_offset(&mut self, offset_us: i64) -> io::Result<()> {
        self.write(offset_us.saturating_mul(1_000), 0)
    }

    pub(crate) fn has_moved_monotonic(&self) -> bool {
        !self.monotonic_offset.is_zero()
    }

    fn write(&mut self, offset_ns: i64, monotonic_offset_ns: i64) -> io::Result<()> {
        let slot = self.slot ^ 1;
        let (file, slot_at) = (&mut self.offset_file.file, 8 * u64::from(slot));
        for (at, bytes) in [
            (slot_at, &offset_ns.to_ne_bytes()[..]),
            (MONOTONIC_SLOTS_AT + slot_at, &monotonic_offset_ns.to_ne_bytes()),
            (SLOT_NUMBER_AT, &[slot]),
        ] {
            file.seek(SeekFrom::Start(at))?;
            file.write_all(bytes)?;
        }
        self.slot = slot;
        Ok(())
    }

    fn read_from(&mut self, at: u64) -> io::Result<Vec<u8>> {
        let (file, mut bytes) = (&mut self.offset_file.file, Vec::new());
        file.seek(SeekFrom::Start(at))?;
        file.read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    /// Whether the tracer has met a Go program, whose monotonic clock it moves with the wall clock.
    pub(crate) fn has_traced_go(&mut self) -> bool {
        self.read_from(IS_GO_AT).is_ok_and(|it| it.starts_with(&[1]))
    }

    /// The first error of the tracer. Some process has then seen the real time.
    pub(crate) fn tracer_error(&mut self) -> Option<String> {
        match self.read_from(TRACER_ERROR_AT) {
            Ok(text) if text.is_empty() => None,
            Ok(text) => Some(String::from_utf8_lossy(&text).into_owned()),
            Err(error) => Some(format!("the clock's file cannot be read: {error}")),
        }
    }
}

fn nanoseconds(offset: Duration) -> io::Result<i64> {
    i64::try_from(offset.as_nanos()).map_err(|_| io::Error::other("it would be more than 292 years ahead"))
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
