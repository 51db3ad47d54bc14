//! Gives a new program our vDSO before its first instruction.

use std::fs::File;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;

use super::elf::Elf;
use super::thread::{Thread, scratch};
use super::vdso::{self, PAGE_BYTES};
use super::{OFFSET_DESCRIPTOR, OffsetFile};
use crate::sys::trace::{self, Registers};

const CODE_SEGMENT_OF_64_BITS: u64 = 0x33;
const SYSCALL_INSTRUCTION: u64 = 0x050f;
const SYS_OPEN: u64 = 2;
const SYS_CLOSE: u64 = 3;
const SYS_MMAP: u64 = 9;
const READ: u64 = 0x1;
const EXECUTE: u64 = 0x4;
const PRIVATE_ANONYMOUS: u64 = 0x22;
const SHARED_FIXED: u64 = 0x11;
/// The key of the auxiliary vector that says to skip an entry.
const AT_IGNORE: u64 = 1;

/// Points the program's auxiliary vector at our vDSO. If that cannot be mapped, the program gets none, so that the filter sees
/// every reading, which is slow but right.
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
    let is_go = is_go(thread);
    let entry = vdso_entry(thread, start.rsp)?;
    let substituted = match entry.zip(kernel_function_at) {
        Some((entry, function_at)) => {
            let image = vdso::image(thread.read(entry + 8)? + function_at, is_go);
            let address = with_system_calls(thread, &start, |thread| {
                map(thread, &start, offset_file, &image)
            });
            address.and_then(|address| thread.write_words(entry + 8, &[address]))
        }
        None => Err(io::Error::other("the kernel has no vDSO")),
    };
    match (substituted, entry) {
        // The filter does not see the monotonic clock.
        (Err(error), _) if is_go => Err(error),
        (Err(_), Some(entry)) => thread.write_words(entry, &[AT_IGNORE]),
        _ => Ok(()),
    }
}

fn is_go(thread: &Thread) -> bool {
    let program = File::open(format!("/proc/{}/exe", thread.pid));
    program.is_ok_and(|file| Elf::new(&file, 0).section(".go.buildinfo").is_some())
}

/// The address of the entry that names the vDSO. A new stack holds the number of arguments, the arguments and the environment,
/// each ended by 0, and then the pairs of the auxiliary vector.
fn vdso_entry(thread: &mut Thread, stack: u64) -> io::Result<Option<u64>> {
    let mut address = stack + 8 * (thread.read(stack)? + 2);
    while thread.read(address)? != 0 {
        address += 8;
    }
    address += 8;
    loop {
        match thread.read(address)? {
            0 => return Ok(None),
            vdso::AT_SYSINFO_EHDR => return Ok(Some(address)),
            _ => address += 16,
        }
    }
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
fn map(
    thread: &mut Thread,
    start: &Registers,
    offset_file: &OffsetFile,
    image: &[u8],
) -> io::Result<u64> {
    let arguments = [
        0,
        2 * PAGE_BYTES,
        READ | EXECUTE,
        PRIVATE_ANONYMOUS,
        u64::MAX,
    ];
    let pages = thread.call(start, SYS_MMAP, arguments)?;
    let map_file = |thread: &mut Thread, descriptor| {
        thread.call(
            start,
            SYS_MMAP,
            [pages, PAGE_BYTES, READ, SHARED_FIXED, descriptor],
        )
    };
    if is_offset_file(thread, OFFSET_DESCRIPTOR as u64, offset_file) {
        map_file(thread, OFFSET_DESCRIPTOR as u64)?;
    } else {
        let path = [offset_file.path.as_os_str().as_bytes(), b"\0"].concat();
        let path_at = scratch(start, path.len());
        thread.write(path_at, &path)?;
        let descriptor = thread.call(start, SYS_OPEN, [path_at, 0, 0, 0, 0])?;
        // In another namespace, the path may name another file.
        let mapped = match is_offset_file(thread, descriptor, offset_file) {
            true => map_file(thread, descriptor),
            false => Err(io::Error::other("it cannot open the clock's file")),
        };
        thread.call(start, SYS_CLOSE, [descriptor, 0, 0, 0, 0])?;
        mapped?;
    }
    thread.write(pages + PAGE_BYTES, image)?;
    Ok(pages + PAGE_BYTES)
}

fn is_offset_file(thread: &Thread, descriptor: u64, offset_file: &OffsetFile) -> bool {
    let theirs = std::fs::metadata(format!("/proc/{}/fd/{descriptor}", thread.pid));
    let identities =
        [theirs, offset_file.file.metadata()].map(|it| it.ok().map(|it| (it.dev(), it.ino())));
    identities[0].is_some() && identities[0] == identities[1]
}
