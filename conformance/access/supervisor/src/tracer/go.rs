//! Recognises a Go program by the build information that its linker puts into the data segment. Section headers may
//! have been stripped, and the program's file may be closed to the tracer, so it is looked for in memory.

use std::io;

use super::thread::Thread;
use super::vdso::PAGE_BYTES;

/// The start of the build information, which is aligned to 16 bytes.
const MAGIC: &[u8] = b"\xff Go buildinf:";
const SEGMENT_HEADER_BYTES: u64 = 56;
const PT_LOAD: u64 = 1;
const PT_PHDR: u64 = 6;
const WRITABLE: u64 = 2;

struct Segment {
    kind: u64,
    flags: u64,
    /// Its address as linked.
    address: u64,
    file_bytes: u64,
}

/// `headers_at` and `count` locate the program's segment headers.
pub(super) fn is_go(thread: &mut Thread, headers_at: u64, count: u64) -> io::Result<bool> {
    let mut segments = Vec::new();
    for at in (0..count).map(|index| headers_at + index * SEGMENT_HEADER_BYTES) {
        let kind_and_flags = thread.read(at)?;
        segments.push(Segment {
            kind: kind_and_flags & u64::from(u32::MAX),
            flags: kind_and_flags >> 32,
            address: thread.read(at + 16)?,
            file_bytes: thread.read(at + 32)?,
        });
    }
    let first = |kind| segments.iter().find(|it| it.kind == kind);
    let shift = match (first(PT_PHDR), first(PT_LOAD)) {
        (Some(headers), _) => headers_at.wrapping_sub(headers.address),
        // The headers are on the program's first page.
        (None, Some(load)) => (headers_at & !(PAGE_BYTES - 1)).wrapping_sub(load.address),
        (None, None) => return Ok(false),
    };
    let is_data = |it: &&Segment| it.kind == PT_LOAD && it.flags & WRITABLE != 0;
    let mut page = [0; PAGE_BYTES as usize];
    for segment in segments.iter().filter(is_data) {
        let start = segment.address.wrapping_add(shift);
        let pages = start / PAGE_BYTES..(start + segment.file_bytes).div_ceil(PAGE_BYTES);
        for number in pages {
            thread.read_bytes(number * PAGE_BYTES, &mut page)?;
            if page.chunks(16).any(|it| it.starts_with(MAGIC)) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}
