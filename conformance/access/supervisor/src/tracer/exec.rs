//! Gives a new program our vDSO before its first instruction.

use std::collections::BTreeMap;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;

use super::thread::{Thread, scratch};
use super::vdso::{self, PAGE_BYTES};
use super::{OFFSET_DESCRIPTOR, OffsetFile, go};
use crate::sys::trace::{self, Registers};

const CODE_SEGMENT_OF_64_BITS: u64 = 0x33;
const SYSCALL_INSTRUCTION: u64 = 0x050f;
const SYS_OPEN: u64 = 2;
const SYS_CLOSE: u64 = 3;
const SYS_FSTAT: u64 = 5;
const SYS_MMAP: u64 = 9;
const READ: u64 = 0x1;
const EXECUTE: u64 = 0x4;
const PRIVATE_ANONYMOUS: u64 = 0x22;
const SHARED_FIXED: u64 = 0x11;
/// The keys of the auxiliary vector that say to skip an entry, where the segment headers are, and how many.
const AT_IGNORE: u64 = 1;
const AT_PHDR: u64 = 3;
const AT_PHNUM: u64 = 5;
/// The size of `struct stat`, which begins with the device and the inode.
const STAT_BYTES: usize = 144;

/// Points the program's auxiliary vector at our vDSO. If that cannot be mapped, the program gets none, so that the
/// filter sees every reading, which is slow but right.
pub(super) fn substitute_vdso(
    thread: &mut Thread,
    offset_file: &OffsetFile,
    kernel_function_at: Option<u64>,
) -> io::Result<()> {
    thread.run_to_system_call()?;
    let start = trace::registers(thread.pid)?;
    if start.cs != CODE_SEGMENT_OF_64_BITS {
        return Err(io::Error::other("it is a 32-bit program"));
    }
    let entries = auxiliary_entries(thread, start.rsp)?;
    let mut value = |key| entries.get(&key).map_or(Ok(0), |at| thread.read(at + 8));
    let (headers_at, count) = (value(AT_PHDR)?, value(AT_PHNUM)?);
    let is_go = go::is_go(thread, headers_at, count)?;
    if is_go {
        offset_file.note_go()?;
    }
    let entry = entries.get(&vdso::AT_SYSINFO_EHDR).copied();
    let substituted = match entry.zip(kernel_function_at) {
        Some((entry, function_at)) => {
            let image = vdso::image(thread.read(entry + 8)? + function_at, is_go);
            let address = with_system_calls(thread, &start, |thread| map(thread, &start, offset_file, &image));
            address.and_then(|address| thread.write_words(entry + 8, &[address]))
        }
        None => Err(io::Error::other("the kernel has no vDSO")),
    };
    match (substituted, entry) {
        // The filter does not see the monotonic clock.
        (Err(error), _) if is_go => Err(error),
        (Err(error), Some(entry)) => {
            thread.write_words(entry, &[AT_IGNORE])?;
            note!("process {} reads the moved clock slowly: {error}", thread.pid);
            Ok(())
        }
        _ => Ok(()),
    }
}

/// The addresses of the entries of the auxiliary vector, by their keys. A new stack holds the number of arguments, the
/// arguments and the environment, each ended by 0, and then these pairs.
fn auxiliary_entries(thread: &mut Thread, stack: u64) -> io::Result<BTreeMap<u64, u64>> {
    let mut address = stack + 8 * (thread.read(stack)? + 2);
    while thread.read(address)? != 0 {
        address += 8;
    }
    address += 8;
    let mut entries = BTreeMap::new();
    while let key @ 1.. = thread.read(address)? {
        entries.insert(key, address);
        address += 16;
    }
    Ok(entries)
}

/// Lets `work` make system calls from the program's first instruction, and then puts everything back.
fn with_system_calls<T>(
    thread: &mut Thread,
    start: &Registers,
    work: impl FnOnce(&mut Thread) -> io::Result<T>,
) -> io::Result<T> {
    let instruction = thread.read(start.rip)?;
    thread.write_words(start.rip, &[SYSCALL_INSTRUCTION])?;
    let mask = trace::replace_signal_mask(thread.pid, u64::MAX)?;
    let result = work(thread);
    trace::replace_signal_mask(thread.pid, mask)?;
    thread.write_words(start.rip, &[instruction])?;
    trace::set_registers(thread.pid, start)?;
    result
}

/// Maps the offset file and, on the page behind it, the image. Returns the image's address.
fn map(thread: &mut Thread, start: &Registers, offset_file: &OffsetFile, image: &[u8]) -> io::Result<u64> {
    let arguments = [0, 2 * PAGE_BYTES, READ | EXECUTE, PRIVATE_ANONYMOUS, u64::MAX];
    let pages = thread.call(start, SYS_MMAP, arguments)?;
    let map_file = |thread: &mut Thread, descriptor| {
        thread.call(start, SYS_MMAP, [pages, PAGE_BYTES, READ, SHARED_FIXED, descriptor])
    };
    if is_offset_file(thread, start, OFFSET_DESCRIPTOR as u64, offset_file)? {
        map_file(thread, OFFSET_DESCRIPTOR as u64)?;
    } else {
        let path = [offset_file.path.as_os_str().as_bytes(), b"\0"].concat();
        let path_at = scratch(start, path.len());
        thread.write(path_at, &path)?;
        let descriptor = thread.call(start, SYS_OPEN, [path_at, 0, 0, 0, 0])?;
        // In another namespace, the path may name another file.
        let mapped = match is_offset_file(thread, start, descriptor, offset_file)? {
            true => map_file(thread, descriptor),
            false => Err(io::Error::other("it cannot open the clock's file")),
        };
        thread.call(start, SYS_CLOSE, [descriptor, 0, 0, 0, 0])?;
        mapped?;
    }
    thread.write(pages + PAGE_BYTES, image)?;
    Ok(pages + PAGE_BYTES)
}

/// The thread is asked itself, because its descriptors in `/proc` are closed to another user.
fn is_offset_file(
    thread: &mut Thread,
    start: &Registers,
    descriptor: u64,
    offset_file: &OffsetFile,
) -> io::Result<bool> {
    const EBADF: i32 = 9;
    let (ours, at) = (offset_file.file.metadata()?, scratch(start, STAT_BYTES));
    match thread.call(start, SYS_FSTAT, [descriptor, at, 0, 0, 0]) {
        Ok(_) => Ok((thread.read(at)?, thread.read(at + 8)?) == (ours.dev(), ours.ino())),
        Err(error) if error.raw_os_error() == Some(EBADF) => Ok(false),
        Err(error) => Err(error),
    }
}
