//! Files that other processes can open, although they are on no disk.

use std::fs::File;
use std::io;

/// A `memfd`. Unlike a temporary file, it disappears however this program ends, and can be executed even if the
/// temporary folder is mounted `noexec`.
#[derive(Debug)]
pub(crate) struct MemoryFile {
    pub file: File,
    /// The path by which other processes open it.
    pub path: String,
}

impl MemoryFile {
    #[cfg(target_os = "linux")]
    pub fn new(content: &[u8]) -> io::Result<Self> {
        use rustix::fs::{MemfdFlags, memfd_create};
        let mut file = File::from(memfd_create("lookback", MemfdFlags::CLOEXEC)?);
        io::Write::write_all(&mut file, content)?;
        let descriptor = std::os::fd::AsRawFd::as_raw_fd(&file);
        let path = format!("/proc/{}/fd/{descriptor}", std::process::id());
        Ok(Self { file, path })
    }

    #[cfg(not(target_os = "linux"))]
    pub fn new(_: &[u8]) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }
}
