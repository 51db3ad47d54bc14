//! Export data files: gzip-compressed, one record per line (EXPORT-FORMAT-019..023).

use std::io::{self, BufRead, BufReader, Read, Write};

use flate2::bufread::MultiGzDecoder;
use flate2::{Compression, GzBuilder};
use lookback_files::limits::{EXPORT_LINE, Exceeded};
use lookback_protocol::export::ExportRecord;

use crate::error::FormatError;
use crate::format::{Format, write_records};

/// The gzip header's code for an unknown operating system, which DynamoDB writes.
const UNKNOWN_OS: u8 = 255;

/// The header, an empty block, and the checksum and length of no bytes.
const EMPTY_FILE: [u8; 20] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, UNKNOWN_OS, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0];

/// Writes a data file and returns its record count.
pub(crate) fn write_data_file(
    format: Format,
    is_indented: bool,
    records: impl Iterator<Item = ExportRecord>,
    out: &mut dyn Write,
) -> io::Result<u64> {
    let mut records = records.peekable();
    // Most files of a small export are empty, and a compressor takes longer to set up than a few items take to
    // compress.
    if records.peek().is_none() {
        out.write_all(&EMPTY_FILE)?;
        return out.flush().map(|()| 0);
    }
    compress(format, is_indented, records, out)
}

fn compress(
    format: Format,
    is_indented: bool,
    records: impl Iterator<Item = ExportRecord>,
    out: &mut dyn Write,
) -> io::Result<u64> {
    let mut gzip = GzBuilder::new().mtime(0).operating_system(UNKNOWN_OS).write(out, Compression::default());
    let count = write_records(format, is_indented, records, &mut gzip)?;
    gzip.finish()?.flush()?;
    Ok(count)
}

/// The records of a data file, one at a time.
pub struct RecordReader<R> {
    lines: BufReader<MultiGzDecoder<R>>,
    format: Format,
    line: Vec<u8>,
    line_number: u64,
    failed: bool,
}

impl<R: BufRead> RecordReader<R> {
    /// Reads from the object's bytes, still compressed.
    pub fn new(compressed: R, format: Format) -> Self {
        Self {
            lines: BufReader::new(MultiGzDecoder::new(compressed)),
            format,
            line: Vec::new(),
            line_number: 0,
            failed: false,
        }
    }

    fn read_line(&mut self) -> Result<Option<ExportRecord>, FormatError> {
        self.line.clear();
        let mut limited = self.lines.by_ref().take(EXPORT_LINE.max as u64 + 1);
        if limited.read_until(b'\n', &mut self.line)? == 0 {
            return Ok(None);
        }
        self.line_number += 1;
        let line_error = |reason: String| FormatError::Line { line: self.line_number, what: reason };
        if limited.limit() == 0 {
            return Err(line_error(Exceeded::Limit(EXPORT_LINE).to_string()));
        }
        let line = self
            .line
            .strip_suffix(b"\n")
            .ok_or_else(|| line_error("the last line has no line feed at its end".to_owned()))?;
        let record = self.format.read_record(line).map_err(line_error)?;
        Ok(Some(record))
    }
}

/// Stops after the first error, because later data cannot be trusted.
impl<R: BufRead> Iterator for RecordReader<R> {
    type Item = Result<ExportRecord, FormatError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.failed {
            return None;
        }
        let record = self.read_line().transpose();
        self.failed = matches!(record, Some(Err(_)));
        record
    }
}

impl<R> std::fmt::Debug for RecordReader<R> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RecordReader")
            .field("format", &self.format)
            .field("line", &self.line_number)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_empty_file_is_what_the_compressor_writes() {
        let mut file = Vec::new();
        compress(Format::Ion, false, std::iter::empty(), &mut file).unwrap();
        assert_eq!(file, EMPTY_FILE);
    }
}
