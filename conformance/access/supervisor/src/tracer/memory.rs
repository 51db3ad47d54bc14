//! The memory of a traced process.
//!
//! Without CAP_SYS_PTRACE, the kernel opens `/proc/PID/mem` only for the process's own user, but a descriptor that is
//! already open outlasts a change of user. So each address space gets one at its start. A program that starts as
//! another user has none, and is reached word by word through `ptrace`.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::rc::Rc;

use crate::sys::{Pid, trace};

/// Clones share the descriptor, as threads share their address space.
#[derive(Clone, Default)]
pub(super) struct Memory(Option<Rc<File>>);

impl Memory {
    pub fn open(pid: Pid) -> Self {
        let path = format!("/proc/{pid}/mem");
        let file = File::options().read(true).write(true).open(path);
        Self(file.ok().map(Rc::new))
    }

    /// `pid` is a stopped thread of this address space.
    pub fn read(&self, pid: Pid, address: u64, bytes: &mut [u8]) -> io::Result<()> {
        if let Some(file) = &self.0 {
            return file.read_exact_at(bytes, address);
        }
        for (index, part) in (0..).zip(bytes.chunks_mut(8)) {
            let word = trace::peek(pid, address.wrapping_add(8 * index))?;
            part.copy_from_slice(&word.to_ne_bytes()[..part.len()]);
        }
        Ok(())
    }

    /// Writes also to pages that the thread may only read.
    pub fn write(&self, pid: Pid, address: u64, bytes: &[u8]) -> io::Result<()> {
        if let Some(file) = &self.0 {
            return file.write_all_at(bytes, address);
        }
        for (index, part) in (0..).zip(bytes.chunks(8)) {
            let at = address.wrapping_add(8 * index);
            let mut word = trace::peek(pid, at)?.to_ne_bytes();
            word[..part.len()].copy_from_slice(part);
            trace::poke(pid, at, u64::from_ne_bytes(word))?;
        }
        Ok(())
    }
}

/// The process to which a thread belongs.
pub(super) fn process_of(thread: Pid) -> Option<Pid> {
    let status = std::fs::read_to_string(format!("/proc/{thread}/status")).ok()?;
    let number = status.lines().find_map(|it| it.strip_prefix("Tgid:"))?;
    number.trim().parse().ok()
}
