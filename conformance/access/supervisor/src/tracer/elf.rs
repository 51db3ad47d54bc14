//! Finds sections and symbols in a 64-bit ELF image.

use std::fs::File;
use std::os::unix::fs::FileExt as _;

pub(super) const SYMBOL_BYTES: u64 = 24;
const SECTION_HEADER_BYTES: u64 = 64;

/// An image that begins at `base` in a file.
pub(super) struct Elf<'a> {
    file: &'a File,
    base: u64,
}

struct Section {
    /// Its address as linked.
    address: u64,
    /// Its position in the image.
    offset: u64,
    bytes: u64,
}

impl<'a> Elf<'a> {
    pub fn new(file: &'a File, base: u64) -> Self {
        Self { file, base }
    }

    fn number(&self, at: u64, bytes: usize) -> Option<u64> {
        let mut number = [0; 8];
        self.file.read_exact_at(number.get_mut(..bytes)?, self.base.checked_add(at)?).ok()?;
        Some(u64::from_le_bytes(number))
    }

    /// Whether the record at `at`, which begins with an index into the table of `texts`, has this name.
    fn is_named(&self, at: u64, texts: &Section, name: &str) -> bool {
        let mut text = vec![0; name.len() + 1];
        let text_at = self.number(at, 4).and_then(|index| texts.offset.checked_add(index)?.checked_add(self.base));
        text_at.is_some_and(|at| self.file.read_exact_at(&mut text, at).is_ok())
            && text.strip_suffix(b"\0") == Some(name.as_bytes())
    }

    fn section_at(&self, header: u64) -> Option<Section> {
        let [address, offset, bytes] = [16, 24, 32].map(|field| self.number(header.checked_add(field)?, 8));
        Some(Section { address: address?, offset: offset?, bytes: bytes? })
    }

    fn section(&self, name: &str) -> Option<Section> {
        let (headers, count, names_index) = (self.number(40, 8)?, self.number(60, 2)?, self.number(62, 2)?);
        let header = |index: u64| headers.checked_add(index * SECTION_HEADER_BYTES);
        let names = self.section_at(header(names_index)?)?;
        let found = (0..count).filter_map(header).find(|at| self.is_named(*at, &names, name));
        self.section_at(found?)
    }

    /// The position of an exported symbol in an image that has one segment.
    pub fn symbol(&self, name: &str) -> Option<u64> {
        let (symbols, names) = (self.section(".dynsym")?, self.section(".dynstr")?);
        let mut records = (0..symbols.bytes / SYMBOL_BYTES).map(|index| symbols.offset + index * SYMBOL_BYTES);
        let address = self.number(records.find(|at| self.is_named(*at, &names, name))? + 8, 8)?;
        Some(address.wrapping_sub(symbols.address).wrapping_add(symbols.offset))
    }
}
