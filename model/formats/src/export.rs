//! The names and contents of an export's objects.

use std::io::{self, Write};
use std::ops::Range;

use lookback_protocol::export::{ExportLayout, ExportRecord, ExportRecords};
use lookback_protocol::key::KeySchema;
use lookback_protocol::value::{AttributeValue, Item};
use lookback_protocol::wire::export::ExportDescription;

use crate::checksum::{Md5, Md5Writer, part_etag};
use crate::data_file::write_data_file;
use crate::error::FormatError;
use crate::format::Format;
use crate::manifest::{FileEntry, Summary};

/// Data files per export: the partition count of a new on-demand table (EXPORT-FORMAT-007).
pub const DATA_FILES: usize = 4;

/// The alphabet of data file names (EXPORT-FORMAT-005).
const BASE32: &[u8; 32] = b"abcdefghijklmnopqrstuvwxyz234567";
/// The length of a data file's name without its extension: 128 bits in base32.
const FILE_NAME_LENGTH: usize = 26;

/// A destination for an export's objects, such as an S3 bucket.
pub trait Sink {
    /// Stores the bytes that `write` produces. After a failure, no object may be visible under `key`.
    ///
    /// # Errors
    /// The object cannot be stored, or `write` fails.
    fn put(&mut self, key: &str, write: &mut dyn FnMut(&mut dyn Write) -> io::Result<()>) -> io::Result<()>;
}

/// The objects of one export.
#[derive(Clone, Debug)]
pub struct ExportPlan {
    layout: ExportLayout,
    format: Format,
    key_schema: KeySchema,
    summary: Summary,
    /// The S3 keys of the data files.
    data_files: Vec<String>,
    is_indented: bool,
}

impl ExportPlan {
    /// Plans the objects of a completed export. Their names are derived from the export's ARN, so they are
    /// reproducible.
    ///
    /// # Errors
    /// [`FormatError::Whole`]: the description lacks members of a completed export.
    pub fn new(description: &ExportDescription, key_schema: &KeySchema) -> Result<Self, FormatError> {
        let missing = |member: &str| FormatError::Whole(format!("the export has no {member}"));
        let arn = description.export_arn.as_deref();
        let arn = arn.ok_or_else(|| missing("ExportArn"))?;
        let id = arn.rsplit('/').next().unwrap_or(arn);
        let incremental = description.incremental_export_specification.is_some();
        let layout = ExportLayout::new(description.s3_prefix.as_deref(), id, incremental);
        let format = description.export_format.as_deref();
        let format = format.and_then(Format::from_name).ok_or_else(|| missing("supported ExportFormat"))?;
        let data_file = |number| {
            let name = data_file_name(arn, number);
            layout.data_file(&format!("{name}{}", format.suffix()))
        };
        Ok(Self {
            summary: Summary::of(description, &layout)?,
            data_files: (0..DATA_FILES).map(data_file).collect(),
            key_schema: key_schema.clone(),
            layout,
            format,
            is_indented: false,
        })
    }

    /// Says whether most lines of Ion begin with a space, as DynamoDB's do (record 4.26).
    #[must_use]
    pub fn indenting_ion(self, indents_ion: bool) -> Self {
        Self { is_indented: indents_ion && self.format == Format::Ion, ..self }
    }

    /// The S3 key of `_started`, the empty object that is written first (EXPORT-FORMAT-004).
    pub fn started(&self) -> String {
        self.layout.started()
    }

    /// The S3 keys of the data files.
    pub fn data_files(&self) -> &[String] {
        &self.data_files
    }

    /// Splits the records into one index range per data file. The ranges have similar sizes, and records with the same
    /// partition key stay together (EXPORT-FORMAT-027).
    pub fn parts(&self, records: &(impl ExportRecords + ?Sized)) -> Vec<Range<usize>> {
        let (count, file_count) = (records.count(), self.data_files.len());
        let mut start = 0;
        let mut next_range = |number: usize| {
            let mut end = (number + 1) * count / file_count.max(1);
            if end < count && end > start {
                let mut partition_keys = records.within(end - 1..count).map(|record| self.partition_key(&record));
                let last_key = partition_keys.next().flatten();
                end += partition_keys.take_while(|key| *key == last_key).count();
            }
            let end = end.max(start);
            std::mem::replace(&mut start, end)..end
        };
        (0..file_count).map(&mut next_range).collect()
    }

    /// A record's partition key, or `None` if a projection removed it.
    fn partition_key(&self, record: &ExportRecord) -> Option<AttributeValue> {
        let attributes: &Item = match record {
            ExportRecord::Item(item) => item,
            ExportRecord::Change(change) => &change.keys,
        };
        attributes.get(&self.key_schema.hash.name).cloned()
    }

    /// Writes a compressed data file and returns its record count.
    ///
    /// # Errors
    /// Writing to `out` fails.
    pub fn write_data_file(&self, records: impl Iterator<Item = ExportRecord>, out: &mut dyn Write) -> io::Result<u64> {
        write_data_file(self.format, self.is_indented, records, out)
    }

    /// The manifest entry of the data file with the zero-based index `number`. `md5` is the digest of the compressed
    /// bytes.
    ///
    /// # Errors
    /// [`FormatError::Whole`]: there is no such file.
    pub fn entry(&self, number: usize, item_count: u64, md5: Md5) -> Result<FileEntry, FormatError> {
        let key = self.data_files.get(number);
        let key = key.ok_or_else(|| FormatError::Whole("the export has no such data file".to_owned()))?;
        Ok(FileEntry { item_count, md5_checksum: md5.to_base64(), etag: part_etag(md5), data_file_s3_key: key.clone() })
    }

    /// The keys and contents of the manifests and their checksum files, in write order. The summary is last because it
    /// marks the export as complete (EXPORT-FORMAT-026). `entries` come from [`ExportPlan::entry`]; callers may replace
    /// their ETags.
    ///
    /// # Errors
    /// [`FormatError::Whole`]: the entries' item counts do not add up to the export's.
    pub fn manifests(&self, entries: &[FileEntry]) -> Result<[(String, Vec<u8>); 4], FormatError> {
        let written: u64 = entries.iter().map(|entry| entry.item_count).sum();
        if written != self.summary.item_count {
            return Err(FormatError::Whole(format!(
                "{written} items were written, but the export has {}",
                self.summary.item_count
            )));
        }
        let files = FileEntry::write_all(entries);
        let summary = self.summary.write();
        let checksum = |bytes: &[u8]| Md5::of(bytes).to_base64().into_bytes();
        Ok([
            (self.layout.manifest_files_md5(), checksum(&files)),
            (self.layout.manifest_files(), files),
            (self.layout.manifest_summary_md5(), checksum(&summary)),
            (self.layout.manifest_summary(), summary),
        ])
    }
}

/// Writes all objects of an export: `_started`, the data files, the manifests.
///
/// # Errors
/// The sink fails, or the description does not match the records. No manifest is written after an error.
pub fn write_export(
    plan: &ExportPlan,
    records: &(impl ExportRecords + ?Sized),
    sink: &mut impl Sink,
) -> io::Result<()> {
    sink.put(&plan.started(), &mut |_| Ok(()))?;
    let mut entries = Vec::new();
    let parts = plan.parts(records);
    for (number, (key, range)) in plan.data_files().iter().zip(parts).enumerate() {
        let mut entry = Err(FormatError::Whole("a data file was not written".to_owned()));
        sink.put(key, &mut |out| {
            let mut out = Md5Writer::new(out);
            let count = plan.write_data_file(records.within(range.clone()), &mut out)?;
            entry = plan.entry(number, count, out.finish().1);
            Ok(())
        })?;
        entries.push(entry.map_err(io::Error::other)?);
    }
    let manifests = plan.manifests(&entries).map_err(io::Error::other)?;
    for (key, bytes) in manifests {
        sink.put(&key, &mut |out| out.write_all(&bytes))?;
    }
    Ok(())
}

/// A random-looking name derived from the export's ARN and the file number.
fn data_file_name(arn: &str, number: usize) -> String {
    let digest = Md5::of(format!("{arn}#{number}"));
    let bits = u128::from_be_bytes(*digest.as_bytes());
    let letter = |position: usize| {
        // Five bits per letter, most significant first. The last letter gets the remaining three.
        let shift = 128_i32 - 5 * (position as i32 + 1);
        let shifted = if shift >= 0 { bits >> shift } else { bits << -shift };
        let index = (shifted & 31) as usize;
        BASE32.get(index).map_or('a', |letter| char::from(*letter))
    };
    (0..FILE_NAME_LENGTH).map(letter).collect()
}
