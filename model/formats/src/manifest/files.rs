//! manifest-files.json: one line for each data file (EXPORT-FORMAT-008..011).

use serde::{Deserialize, Serialize};

use crate::error::FormatError;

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
        let lines = manifest.split_inclusive(|byte| *byte == b'\n');
        let entry = |(number, line): (usize, &[u8])| {
            let line_error = |reason: String| FormatError::Line {
                line: number as u64 + 1,
                what: reason,
            };
            let line = line.strip_suffix(b"\n").ok_or_else(|| {
                line_error("the last line has no line feed at its end".to_owned())
            })?;
            serde_json::from_slice(line)
                .map_err(|error| line_error(format!("invalid entry: {error}")))
        };
        lines.enumerate().map(entry).collect()
    }
}
