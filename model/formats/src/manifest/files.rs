//! manifest-files.json: one line for each data file (EXPORT-FORMAT-008..011).

use serde::{Deserialize, Serialize};

use super::fields::{Kind, Need, Salvaged, salvage};
use crate::error::FormatError;

const FIELDS: [(&str, Kind, Need); 4] = [
    ("itemCount", Kind::Count, Need::Required),
    ("md5Checksum", Kind::Text, Need::Required),
    ("etag", Kind::Text, Need::Required),
    ("dataFileS3Key", Kind::Text, Need::Essential),
];

/// The manifest entry of one data file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FileEntry {
    /// The number of records in the file: items, or changes in an incremental export.
    pub item_count: u64,
    /// The MD5 of the object as it is stored, in base64.
    pub md5_checksum: String,
    /// The object's ETag without quotes.
    pub etag: String,
    /// The object's key, from the root of the bucket.
    #[serde(rename = "dataFileS3Key")]
    pub data_file_s3_key: String,
}

impl FileEntry {
    /// Serialises the manifest. Every line ends with a line feed.
    pub fn write_all(entries: &[Self]) -> Vec<u8> {
        let mut manifest = Vec::new();
        for entry in entries {
            // Serialising strings and numbers to memory cannot fail.
            let _ = serde_json::to_writer(&mut manifest, entry);
            manifest.push(b'\n');
        }
        manifest
    }

    /// Parses the manifest.
    ///
    /// # Errors
    /// [`FormatError::Line`]: a line is invalid or lacks its line feed.
    pub fn read_all(manifest: &[u8]) -> Result<Vec<Self>, FormatError> {
        let entries = (1..).zip(Self::salvage_all(manifest));
        entries.map(|(line, it)| it.whole().map_err(|what| FormatError::Line { line, what })).collect()
    }

    /// Like [`Self::read_all`], for each line, but goes on past the fields that a reader of the data can do without.
    pub fn salvage_all(manifest: &[u8]) -> Vec<Salvaged<Self>> {
        let lines = manifest.split_inclusive(|byte| *byte == b'\n');
        Vec::from_iter(lines.map(|line| {
            let mut entry = salvage(line.trim_ascii_end(), &FIELDS);
            if !line.ends_with(b"\n") {
                let fault = "the last line has no line feed at its end";
                entry.faults.insert(0, fault.to_owned());
            }
            entry
        }))
    }
}
