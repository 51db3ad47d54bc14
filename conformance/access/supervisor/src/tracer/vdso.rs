//! Our vDSO: a shared library of one page, whose functions add the offset to the kernel's time. The offset file lies on
//! the page before it.

use std::fs::File;

use super::OffsetFile;
use super::elf::{Elf, SYMBOL_BYTES};
use super::filter::{UNFILTERED_ADDRESS_BIT, WALL_CLOCKS};

pub(super) const PAGE_BYTES: u64 = 4096;
/// The key under which the auxiliary vector names the vDSO.
pub(super) const AT_SYSINFO_EHDR: u64 = 33;
const CLOCK_MONOTONIC: u32 = 1;

// The positions of the image's parts.
const SEGMENTS_AT: u64 = 64;
const DYNAMIC_AT: u64 = 256;
const HASH_AT: u64 = 448;
const SYMBOLS_AT: u64 = 512;
const SYMBOL_VERSIONS_AT: u64 = 640;
const VERSIONS_AT: u64 = 704;
const TEXTS_AT: u64 = 768;
const KERNEL_FUNCTION_AT: u64 = 1008;
const MOVED_CLOCKS_AT: u64 = 1016;
const CODE_AT: u64 = 1024;

/// In the order of the code, where each has [`FUNCTION_BYTES`].
const FUNCTIONS: [&str; 3] = ["__vdso_clock_gettime", "__vdso_gettimeofday", "__vdso_time"];
const FUNCTION_BYTES: usize = 128;
const LIBRARY_NAME: &str = "linux-vdso.so.1";
const VERSION: &str = "LINUX_2.6";

/// The functions are only ever copied, so they must not refer to anything outside the two pages. No compiler promises
/// that.
#[allow(unsafe_code)]
mod code {
    use super::*;

    unsafe extern "C" {
        pub(super) safe static LOOKBACK_VDSO_CODE: [u8; FUNCTIONS.len() * FUNCTION_BYTES];
    }

    std::arch::global_asm!(
        ".pushsection .rodata",
        ".globl LOOKBACK_VDSO_CODE",
        "LOOKBACK_VDSO_CODE:",
        // clock_gettime(edi: clock, rsi: time)
        "2:  cmp edi, 31",
        "    ja 3f",
        "    mov ecx, [rip + 2b - {moved_clocks}]",
        "    bt ecx, edi",
        "    jc 4f",
        "3:  jmp qword ptr [rip + 2b - {kernel_function}]",
        "4:  push rsi",
        "    sub rsp, 32",
        "    lea rsi, [rsp + {unfiltered}]",
        "    call qword ptr [rip + 2b - {kernel_function}]",
        "    test eax, eax",
        "    jnz 5f",
        "    lea rsi, [rip + 2b - {offset_file}]",
        "    movzx ecx, byte ptr [rsi + {slot_number}]",
        "    and ecx, 1",
        "    imul rax, [rsp + {unfiltered}], 1000000000",
        "    add rax, [rsp + {unfiltered} + 8]",
        "    add rax, [rsi + 8 * rcx]",
        "    xor edx, edx",
        "    mov ecx, 1000000000",
        "    div rcx",
        "    mov rsi, [rsp + 32]",
        "    mov [rsi], rax",
        "    mov [rsi + 8], rdx",
        "    xor eax, eax",
        "5:  add rsp, 40",
        "    ret",
        ".org 2b + {function_bytes}",
        // gettimeofday(rdi: time or null, rsi: zone or null)
        "    test rsi, rsi",
        "    jz 6f",
        "    mov qword ptr [rsi], 0",
        "6:  test rdi, rdi",
        "    jz 7f",
        "    push rdi",
        "    mov rsi, rdi",
        "    xor edi, edi",
        "    call 2b",
        "    pop rdi",
        "    mov rax, [rdi + 8]",
        "    xor edx, edx",
        "    mov ecx, 1000",
        "    div rcx",
        "    mov [rdi + 8], rax",
        "7:  xor eax, eax",
        "    ret",
        ".org 2b + 2 * {function_bytes}",
        // time(rdi: copy or null)
        "    push rdi",
        "    sub rsp, 16",
        "    mov rsi, rsp",
        "    xor edi, edi",
        "    call 2b",
        "    mov rax, [rsp]",
        "    add rsp, 16",
        "    pop rdi",
        "    test rdi, rdi",
        "    jz 8f",
        "    mov [rdi], rax",
        "8:  ret",
        ".org 2b + 3 * {function_bytes}",
        ".popsection",
        kernel_function = const CODE_AT - KERNEL_FUNCTION_AT,
        moved_clocks = const CODE_AT - MOVED_CLOCKS_AT,
        offset_file = const CODE_AT + PAGE_BYTES,
        slot_number = const OffsetFile::SLOT_NUMBER_AT,
        unfiltered = const UNFILTERED_ADDRESS_BIT,
        function_bytes = const FUNCTION_BYTES,
    );
}

/// Where `clock_gettime` lies in the kernel's vDSO, which is the same for all processes.
pub(super) fn kernel_function_at() -> Option<u64> {
    let vector = std::fs::read("/proc/self/auxv").ok()?;
    let words = Vec::from_iter(vector.as_chunks().0.iter().map(|it| u64::from_ne_bytes(*it)));
    let [_, base] = words.as_chunks().0.iter().find(|[key, _]| *key == AT_SYSINFO_EHDR)?;
    Elf::new(&File::open("/proc/self/mem").ok()?, *base).symbol(FUNCTIONS[0])
}

/// The library for a process in which the kernel's `clock_gettime` has this address.
///
/// Go measures the distance between two times by the monotonic clock, so that one has to move too. Other runtimes give
/// the kernel deadlines on it, which would then lie days ahead.
pub(super) fn image(kernel_function: u64, is_go: bool) -> Vec<u8> {
    let mut image = Image(vec![0; PAGE_BYTES as usize]);
    image.write_headers();
    image.write_symbols();
    let moved_clocks = WALL_CLOCKS.into_iter().chain(is_go.then_some(CLOCK_MONOTONIC));
    image.numbers(MOVED_CLOCKS_AT, &[(moved_clocks.map(|clock| 1 << clock).sum(), 4)]);
    image.numbers(KERNEL_FUNCTION_AT, &[(kernel_function, 8)]);
    image.bytes(CODE_AT, &code::LOOKBACK_VDSO_CODE);
    image.0
}

/// The records are those of elf(5).
struct Image(Vec<u8>);

/// The table of texts, and the index of one of them.
fn texts(wanted: &str) -> (String, u64) {
    let texts = format!("\0{LIBRARY_NAME}\0{VERSION}\0{}\0", FUNCTIONS.join("\0"));
    let index = texts.find(wanted).unwrap_or_default() as u64;
    (texts, index)
}

/// The hash function of ELF.
fn hash(name: &str) -> u64 {
    name.bytes().fold(0, |hash, byte| {
        let hash = (hash << 4) + u64::from(byte);
        (hash ^ ((hash & 0xf000_0000) >> 24)) & 0x0fff_ffff
    })
}

impl Image {
    fn bytes(&mut self, at: u64, bytes: &[u8]) {
        self.0[at as usize..][..bytes.len()].copy_from_slice(bytes);
    }

    /// Writes consecutive fields, each given with its size in bytes.
    fn numbers(&mut self, at: u64, fields: &[(u64, usize)]) {
        let bytes = fields.iter().flat_map(|(value, size)| value.to_le_bytes().into_iter().take(*size));
        self.bytes(at, &Vec::from_iter(bytes));
    }

    #[rustfmt::skip]
    fn write_headers(&mut self) {
        const HEADER_BYTES: u64 = 64;
        const SEGMENT_BYTES: u64 = 56;
        // 64 bits, little-endian; a shared library for x86-64 with two segments and no sections.
        self.bytes(0, b"\x7fELF\x02\x01\x01");
        self.numbers(16, &[
            (3, 2), (62, 2), (1, 4), (0, 8), (SEGMENTS_AT, 8), (0, 8), (0, 4), (HEADER_BYTES, 2), (SEGMENT_BYTES, 2), (2, 2),
        ]);
        let (load, dynamic, read, execute) = (1, 2, 4, 1);
        let segments = [(load, read | execute, 0, PAGE_BYTES, PAGE_BYTES), (dynamic, read, DYNAMIC_AT, HASH_AT - DYNAMIC_AT, 8)];
        for (index, (kind, flags, at, bytes, alignment)) in (0..).zip(segments) {
            self.numbers(SEGMENTS_AT + index * SEGMENT_BYTES, &[
                (kind, 4), (flags, 4), (at, 8), (at, 8), (at, 8), (bytes, 8), (bytes, 8), (alignment, 8),
            ]);
        }
        let (texts, library_name) = texts(LIBRARY_NAME);
        self.bytes(TEXTS_AT, texts.as_bytes());
        let entries = [
            (4, HASH_AT),                        // DT_HASH
            (5, TEXTS_AT),                       // DT_STRTAB
            (6, SYMBOLS_AT),                     // DT_SYMTAB
            (10, texts.len() as u64),            // DT_STRSZ
            (11, SYMBOL_BYTES),                  // DT_SYMENT
            (14, library_name),                  // DT_SONAME
            (0x6fff_fff0, SYMBOL_VERSIONS_AT),   // DT_VERSYM
            (0x6fff_fffc, VERSIONS_AT),          // DT_VERDEF
            (0x6fff_fffd, 2),                    // DT_VERDEFNUM
        ];
        self.numbers(DYNAMIC_AT, &Vec::from_iter(entries.into_iter().flat_map(|(tag, value)| [(tag, 8), (value, 8)])));
    }

    #[rustfmt::skip]
    fn write_symbols(&mut self) {
        const GLOBAL_FUNCTION: u64 = 0x12;
        /// A definition of a version, and its one name.
        const VERSION_BYTES: u64 = 20 + 8;
        // One bucket, whose chain leads through the symbols 1, 2 and 3. Symbol 0 is reserved.
        self.numbers(HASH_AT, &[1, 4, 1, 0, 2, 3, 0].map(|it| (it, 4)));
        for (index, name) in (0..).zip(FUNCTIONS) {
            let at = CODE_AT + index * FUNCTION_BYTES as u64;
            self.numbers(SYMBOLS_AT + (index + 1) * SYMBOL_BYTES, &[
                (texts(name).1, 4), (GLOBAL_FUNCTION, 2), (1, 2), (at, 8), (FUNCTION_BYTES as u64, 8),
            ]);
        }
        // Version 1 is the library itself, and the functions have version 2.
        self.numbers(SYMBOL_VERSIONS_AT, &[0, 2, 2, 2].map(|it| (it, 2)));
        for (number, name, is_library, next) in [(1, LIBRARY_NAME, 1, VERSION_BYTES), (2, VERSION, 0, 0)] {
            self.numbers(VERSIONS_AT + (number - 1) * VERSION_BYTES, &[
                (1, 2), (is_library, 2), (number, 2), (1, 2), (hash(name), 4), (20, 4), (next, 4), (texts(name).1, 4), (0, 4),
            ]);
        }
    }
}
