//! The digests of a record, and their fixed-size encoding.

use lookback_formats::verify::Digest;

/// The position of a record. Ordered by export, file and line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RecordPosition {
    /// The index of the export in the report.
    pub export: u16,
    /// The index of the data file in the export. For a live table, the Scan segment.
    pub file: u32,
    /// The line number, from 1. For a live table, the byte offset of the item's key in a temporary file. While
    /// [`crate::band`] reads incremental exports, the record's WriteTimestampMicros.
    pub line: u64,
}

/// The digests and the position of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordDigests {
    /// The digest of the item's key.
    pub key: Digest,
    /// The export, data file and line of the record.
    pub spot: RecordPosition,
    /// The digest of the OldImage. Only stored when exports are compared.
    pub old: Option<Digest>,
    /// The digest of the Item or NewImage. Only stored when exports are compared.
    pub new: Option<Digest>,
}

/// The encoded size without image digests.
pub const PLAIN_BYTES: usize = 32;
/// The encoded size with image digests.
pub const IMAGES_BYTES: usize = 64;

const HAS_OLD: u8 = 1;
const HAS_NEW: u8 = 2;

impl RecordDigests {
    /// The digests of a record that holds one whole item.
    pub(crate) fn of_item(key: Digest, spot: RecordPosition, item: Digest) -> Self {
        let (old, new) = (None, Some(item));
        Self { key, spot, old, new }
    }
    /// Encodes the record so that byte order is key order, then position order. Image digests are included if `N`
    /// allows.
    pub fn to_bytes<const N: usize>(self) -> [u8; N] {
        let flags = if self.old.is_some() { HAS_OLD } else { 0 } | if self.new.is_some() { HAS_NEW } else { 0 };
        let image = |image: Option<Digest>| image.map_or(0, |image| image.0).to_be_bytes();
        // Bytes 16..32: export (2), file (4), line (8), flags (1) and padding (1).
        let position = u128::from(self.spot.export) << 112
            | u128::from(self.spot.file) << 80
            | u128::from(self.spot.line) << 16
            | u128::from(flags) << 8;
        let words = [self.key.0.to_be_bytes(), position.to_be_bytes(), image(self.old), image(self.new)];
        let mut bytes = [0; N];
        let length = N.min(IMAGES_BYTES);
        bytes.split_at_mut(length).0.copy_from_slice(words.as_flattened().split_at(length).0);
        bytes
    }

    /// Decodes the result of [`Self::to_bytes`].
    pub fn from_bytes<const N: usize>(bytes: &[u8; N]) -> Self {
        let mut rest = bytes.as_slice();
        let flags = bytes.get(30).copied().unwrap_or(0);
        let key = u128::from_be_bytes(take(&mut rest));
        let position = RecordPosition {
            export: u16::from_be_bytes(take(&mut rest)),
            file: u32::from_be_bytes(take(&mut rest)),
            line: u64::from_be_bytes(take(&mut rest)),
        };
        // Skip the flags, which were read from byte 30 above, and the padding.
        let _: [u8; 2] = take(&mut rest);
        let old = Digest(u128::from_be_bytes(take(&mut rest)));
        let new = Digest(u128::from_be_bytes(take(&mut rest)));
        Self {
            key: Digest(key),
            spot: position,
            old: (flags & HAS_OLD != 0).then_some(old),
            new: (flags & HAS_NEW != 0).then_some(new),
        }
    }
}

/// Removes and returns the first `N` bytes of `rest`. Returns zeros if fewer remain.
pub(super) fn take<const N: usize>(rest: &mut &[u8]) -> [u8; N] {
    match rest.split_first_chunk::<N>() {
        Some((first, others)) => {
            *rest = others;
            *first
        }
        None => [0; N],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encoding_round_trips() {
        let position = RecordPosition { export: 3, file: 70_000, line: 1 << 40 };
        for old in [None, Some(Digest(7))] {
            let record = RecordDigests { key: Digest(1 << 100), spot: position, old, new: Some(Digest(u128::MAX)) };
            assert_eq!(RecordDigests::from_bytes(&record.to_bytes::<IMAGES_BYTES>()), record);
            let plain = RecordDigests::from_bytes(&record.to_bytes::<PLAIN_BYTES>());
            assert_eq!((plain.key, plain.spot), (record.key, record.spot));
        }
    }
}
