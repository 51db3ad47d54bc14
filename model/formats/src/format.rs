//! The two formats of exports.

use std::io::{self, Write};

use lookback_protocol::export::ExportRecord;

use crate::{ion, json};

/// How records are written: one line each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// DYNAMODB_JSON (EXPORT-FORMAT-019, -020).
    DynamoDbJson,
    /// ION: Amazon Ion as text (EXPORT-FORMAT-023, -024).
    Ion,
}

impl Format {
    /// Parses an ExportFormat value.
    pub fn from_name(name: &str) -> Option<Self> {
        match name {
            "DYNAMODB_JSON" => Some(Self::DynamoDbJson),
            "ION" => Some(Self::Ion),
            _ => None,
        }
    }

    /// The ExportFormat value.
    pub fn name(self) -> &'static str {
        match self {
            Self::DynamoDbJson => "DYNAMODB_JSON",
            Self::Ion => "ION",
        }
    }

    /// The file extension of data files (EXPORT-FORMAT-005).
    pub fn suffix(self) -> &'static str {
        match self {
            Self::DynamoDbJson => ".json.gz",
            Self::Ion => ".ion.gz",
        }
    }

    /// Appends a record as a line, with its line feed.
    pub fn write_record(self, record: &ExportRecord, line: &mut Vec<u8>) {
        match self {
            Self::DynamoDbJson => json::write_record(record, line),
            Self::Ion => ion::write_record(record, line),
        }
    }

    /// Reads a line without its line feed.
    ///
    /// # Errors
    /// A message that explains why the line is invalid.
    pub fn read_record(self, line: &[u8]) -> Result<ExportRecord, String> {
        match self {
            Self::DynamoDbJson => json::read_record(line),
            Self::Ion => ion::read_record(line),
        }
    }
}

/// Bytes passed to the compressor at a time. Passing single lines is much slower.
const CHUNK_BYTES: usize = 64 * 1024;

/// About one in so many recorded lines of Ion has no space at its start (record 4.26).
const UNINDENTED_EVERY: u64 = 61;

/// Writes one line per record and returns the count.
pub(crate) fn write_records(
    format: Format,
    is_indented: bool,
    records: impl Iterator<Item = ExportRecord>,
    out: &mut impl Write,
) -> io::Result<u64> {
    let mut lines = Vec::new();
    let mut count = 0_u64;
    for record in records {
        count += 1;
        if is_indented && !count.is_multiple_of(UNINDENTED_EVERY) {
            lines.push(b' ');
        }
        format.write_record(&record, &mut lines);
        if lines.len() >= CHUNK_BYTES {
            out.write_all(&lines)?;
            lines.clear();
        }
    }
    out.write_all(&lines)?;
    Ok(count)
}
