//! Validates entries of `manifest-files.json` (EXPORT-FORMAT-008..011).

use lookback_protocol::export::ExportLayout;

use crate::checksum::{Md5, part_etag};
use crate::format::Format;
use crate::manifest::FileEntry;

/// The kind of an unquoted S3 ETag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ETag {
    /// Computable from the content: a plain upload, or a multipart upload with one part.
    OfBytes,
    /// From an upload with several parts. It cannot be computed without the part boundaries.
    OfParts,
    /// Not a valid S3 ETag.
    Strange,
}

impl ETag {
    /// Classifies an ETag by its syntax.
    pub fn of(etag: &str) -> Self {
        let (hex, part_count) = match etag.split_once('-') {
            Some((hex, part_count)) => (hex, part_count.parse::<u32>().ok()),
            None => (etag, Some(1)),
        };
        let is_hex = hex.len() == 32 && hex.bytes().all(|byte| byte.is_ascii_hexdigit());
        match part_count {
            Some(1) if is_hex => Self::OfBytes,
            Some(part_count) if is_hex && part_count > 1 => Self::OfParts,
            _ => Self::Strange,
        }
    }

    /// Whether the ETag matches an object with this MD5. Returns `None` if it cannot be computed from the content.
    pub fn fits(etag: &str, md5: Md5) -> Option<bool> {
        match Self::of(etag) {
            Self::OfBytes if etag.contains('-') => Some(etag.eq_ignore_ascii_case(&part_etag(md5))),
            Self::OfBytes => Some(etag.eq_ignore_ascii_case(&md5.to_hex())),
            Self::OfParts | Self::Strange => None,
        }
    }
}

/// Returns the problems of a manifest entry that can be found without reading its data file.
pub fn entry_faults(entry: &FileEntry, layout: &ExportLayout, format: Format) -> Vec<String> {
    let mut faults = Vec::new();
    if Md5::from_base64(&entry.md5_checksum).is_none() {
        faults.push(format!("md5Checksum is not a base64 MD5: {}", entry.md5_checksum));
    }
    if ETag::of(&entry.etag) == ETag::Strange {
        faults.push(format!("etag is not a valid S3 ETag: {}", entry.etag));
    }
    let folder = layout.data_file("");
    let name = entry.data_file_s3_key.strip_prefix(&folder);
    match name.and_then(|name| name.strip_suffix(format.suffix())) {
        None => {
            faults.push(format!("dataFileS3Key is not {folder}<name>{}: {}", format.suffix(), entry.data_file_s3_key))
        }
        Some(name) if name.is_empty() || name.contains('/') => {
            faults.push(format!("dataFileS3Key has an invalid file name: {}", entry.data_file_s3_key));
        }
        Some(_) => {}
    }
    faults
}
