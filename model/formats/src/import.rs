//! Parses import sources: DynamoDB JSON, Ion or CSV, optionally compressed (IMPORT-017..035).
//!
//! [`ImportSource::of`] takes the format from an import's description, and [`ImportSource::read`] parses one S3 object.
//! A syntax error stops the parsing of that object, and so does a number that is no number; another invalid attribute
//! value skips only its item. Items are not checked against the table's schema here.

mod advice;
mod compression;
mod csv_items;
mod json_items;
mod quotes;
mod values;

use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use lookback_protocol::error::ServiceError;
use lookback_protocol::number::{Number, NumberError};
use lookback_protocol::value::Item;
use lookback_protocol::wire::import::ImportTableDescription;
use lookback_protocol::wire::{WireItem, WireValue, item_from_wire};

pub use compression::Compression;
pub(crate) use csv_items::CsvSource;

use crate::error::FormatError;
use crate::ion;
use values::Syntax;

/// The length limit of error messages. They quote names and values, which a damaged object can make megabytes long.
const MESSAGE_BYTES_MAX: usize = 1024;

const UTF8_BOM: &[u8] = b"\xef\xbb\xbf";

/// How the objects of an import are read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportSource {
    format: SourceFormat,
    compression: Compression,
    /// The names of the table's key attributes.
    keys: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum SourceFormat {
    DynamoDbJson,
    Ion,
    Csv(CsvSource),
}

/// An unvalidated item, or a syntax error that stops the parsing of the S3 object.
type ParsedItem = Result<WireItem, ServiceError>;

impl ImportSource {
    /// The import's format and compression. They apply to all its objects, regardless of file extensions (IMPORT-025).
    ///
    /// # Errors
    /// [`FormatError::Whole`]: the format or the compression is unknown.
    pub fn of(import: &ImportTableDescription) -> Result<Self, FormatError> {
        let unknown = |member: &str, name: Option<&str>| {
            let name = name.unwrap_or("nothing");
            FormatError::Whole(format!("the import has an unknown {member}: {name}"))
        };
        let format = import.input_format.as_deref();
        let compression = import.input_compression_type.as_deref();
        let tables = import.table_creation_parameters.iter();
        let keys = tables.flat_map(|table| &table.key_schema);
        Ok(Self {
            keys: keys.map(|key| key.attribute_name.clone()).collect(),
            format: match format {
                Some("DYNAMODB_JSON") => SourceFormat::DynamoDbJson,
                Some("ION") => SourceFormat::Ion,
                Some("CSV") => SourceFormat::Csv(CsvSource::of(import)),
                name => return Err(unknown("InputFormat", name)),
            },
            compression: Compression::from_name(compression.unwrap_or("NONE"))
                .ok_or_else(|| unknown("InputCompressionType", compression))?,
        })
    }

    /// The items of one object.
    pub fn read<'r>(&self, object: impl BufRead + Send + 'r) -> SourceItems<'r> {
        let bytes = Arc::new(AtomicU64::new(0));
        let text = self.compression.decompressed(object).and_then(|input| {
            let mut input = BufReader::new(CountingReader { inner: input, bytes: Arc::clone(&bytes) });
            let mut first_bytes = Vec::new();
            input.by_ref().take(4).read_to_end(&mut first_bytes)?;
            // DynamoDB takes only UTF-8. The parsers would report the wide encodings as a confusing syntax error.
            if let [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [0, ..] | [_, 0, ..] = first_bytes[..] {
                let why = "this file is in UTF-16 or UTF-32; save it as UTF-8";
                return Err(io::Error::other(why));
            }
            // Spreadsheet programs write a byte-order mark.
            if matches!(self.format, SourceFormat::Csv(_)) && first_bytes.starts_with(UTF8_BOM) {
                first_bytes.drain(..UTF8_BOM.len());
            }
            Ok(Cursor::new(first_bytes).chain(input))
        });
        let parsed_items: Box<dyn Iterator<Item = ParsedItem> + Send + 'r> = match (text, &self.format) {
            (Err(error), _) => Box::new(std::iter::once(Err(unreadable_object_error(&error)))),
            (Ok(input), SourceFormat::DynamoDbJson) => {
                Box::new(values::parsed_items(input, Syntax::Json, json_items::read_items))
            }
            (Ok(input), SourceFormat::Ion) => Box::new(values::parsed_items(input, Syntax::Ion, ion::read_items)),
            (Ok(input), SourceFormat::Csv(csv)) => Box::new(csv.parsed_items(input)),
        };
        SourceItems { parsed_items, bytes, ended: false }
    }
}

/// Iterates over the items of one object, yielding an error for each invalid one.
pub struct SourceItems<'r> {
    parsed_items: Box<dyn Iterator<Item = ParsedItem> + Send + 'r>,
    bytes: Arc<AtomicU64>,
    /// Whether a syntax or read error has stopped the parsing.
    ended: bool,
}

impl SourceItems<'_> {
    /// The uncompressed bytes that were read so far, line feeds included (IMPORT-015).
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Whether the latest error has ended the object.
    pub fn was_abandoned(&self) -> bool {
        self.ended
    }
}

impl Iterator for SourceItems<'_> {
    type Item = Result<Item, ServiceError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.ended {
            return None;
        }
        let parsed = self.parsed_items.next()?.and_then(|mut item| {
            item.values_mut().try_for_each(read_numerals)?;
            Ok(item)
        });
        match parsed {
            // An invalid value skips only this item.
            Ok(item) => Some(item_from_wire(item).map_err(truncate_message)),
            Err(error) => {
                self.ended = true;
                Some(Err(truncate_message(error)))
            }
        }
    }
}

impl std::fmt::Debug for SourceItems<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SourceItems").field("bytes", &self.bytes()).field("ended", &self.ended).finish_non_exhaustive()
    }
}

/// Rejects text that is no number, which is a syntax error. A number out of range is only an invalid value
/// (IMPORT-058).
fn read_numeral(text: &mut String) -> Result<(), ServiceError> {
    // The importer reads full-width digits as digits (AWS record 19.15 in `corpus/records`).
    if !text.is_ascii() {
        for (wide, digit) in ('\u{ff10}'..='\u{ff19}').zip(0..) {
            *text = text.replace(wide, &u8::to_string(&digit));
        }
    }
    match Number::parse(text) {
        Err(error @ (NumberError::Empty | NumberError::NotNumeric(_))) => Err(error.into()),
        // The importer reads an exponent, and its negation, as 32-bit integers.
        Err(_)
            if text
                .split_once(['e', 'E'])
                .is_some_and(|(_, exponent)| !matches!(exponent.parse(), Ok(-0x7fff_ffff..=i32::MAX))) =>
        {
            Err(NumberError::NotNumeric(text.clone()).into())
        }
        _ => Ok(()),
    }
}

fn read_numerals(value: &mut WireValue) -> Result<(), ServiceError> {
    match value {
        WireValue::N(text) => read_numeral(text),
        WireValue::Ns(texts) => texts.iter_mut().try_for_each(read_numeral),
        WireValue::L(values) => values.iter_mut().try_for_each(read_numerals),
        WireValue::M(values) => values.values_mut().try_for_each(read_numerals),
        _ => Ok(()),
    }
}

fn truncate_message(mut error: ServiceError) -> ServiceError {
    if let Some(message) = &mut error.message {
        message.truncate(message.floor_char_boundary(MESSAGE_BYTES_MAX));
        message.shrink_to_fit();
    }
    error
}

/// The error for an object that cannot be read or decompressed.
fn unreadable_object_error(error: &io::Error) -> ServiceError {
    ServiceError::validation(format!("The object cannot be read: {error}"))
}

/// Counts the bytes read.
struct CountingReader<R> {
    inner: R,
    bytes: Arc<AtomicU64>,
}

impl<R: Read> Read for CountingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(buffer)?;
        self.bytes.fetch_add(read as u64, Ordering::Relaxed);
        Ok(read)
    }
}
