//! Writes a dataset as the source objects of an import.

use std::collections::BTreeSet;
use std::sync::Arc;

use lookback_case_format::case::files::Compress;
use lookback_case_format::case::generated::{self, SourceData, SourceFormat};
use lookback_files::json::escape_non_ascii;
use lookback_formats::Format;
use lookback_protocol::export::ExportRecord;
use lookback_protocol::value::{AttributeValue, Item};
use serde::Deserialize;
use serde_json::Value;

use crate::run::steps::files::compressed;

/// Builds the S3 objects for the `$data` of a `put` step, each with its key suffix. Every second object uses different,
/// legal formatting: escapes in JSON, CRLF and another column order in CSV, and no final line break.
///
/// # Errors
/// The reference is invalid, or still has a variable.
pub fn generated_objects(reference: &Value, compress: Option<Compress>) -> Result<Vec<(String, Vec<u8>)>, String> {
    let source = SourceData::deserialize(reference).map_err(|error| error.to_string())?;
    let dataset = generated::dataset(&source.data)?;
    source.check_format(&dataset)?;
    let contents = dataset.contents();
    let items: Vec<&Item> = contents.items().map(|(_, item)| item).collect();
    let count = source.objects.map_or(1, |count| usize::from(count.get())).min(items.len());
    let objects = (0..count).map(|number| {
        let object_items: Vec<&Item> = items.iter().rev().skip(number).step_by(count).copied().collect();
        let uses_alternate_format = number % 2 == 1;
        let mut bytes = match source.format {
            SourceFormat::DynamodbJson if uses_alternate_format => {
                escape_non_ascii(&String::from_utf8_lossy(&encode_lines(Format::DynamoDbJson, &object_items)))
                    .into_bytes()
            }
            SourceFormat::DynamodbJson => encode_lines(Format::DynamoDbJson, &object_items),
            SourceFormat::Ion => encode_lines(Format::Ion, &object_items),
            SourceFormat::Csv => encode_csv(&object_items, uses_alternate_format).map_err(|error| error.to_string())?,
        };
        while uses_alternate_format && bytes.pop_if(|byte| matches!(byte, b'\r' | b'\n')).is_some() {}
        // The object is compressed in this many parts: concatenated gzip members or Zstandard frames.
        let part_count = source.members.map_or(1, |count| usize::from(count.get()));
        let rows: Vec<&[u8]> = bytes.split_inclusive(|byte| *byte == b'\n').collect();
        let parts = rows.chunks(rows.len().div_ceil(part_count).max(1));
        let bytes = Vec::from_iter(parts.flat_map(|rows| compressed(rows.concat(), compress)));
        // Each pair of objects has the same file name in different folders.
        let folder = if uses_alternate_format { "more/" } else { "" };
        Ok((format!("{folder}part-{}", number / 2), bytes))
    });
    objects.collect()
}

fn encode_lines(format: Format, items: &[&Item]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for item in items {
        format.write_record(&ExportRecord::Item(Arc::new(Item::clone(item))), &mut bytes);
    }
    bytes
}

fn encode_csv(items: &[&Item], uses_alternate_format: bool) -> csv::Result<Vec<u8>> {
    let columns: BTreeSet<&String> = items.iter().flat_map(|item| item.keys()).collect();
    let mut columns: Vec<&String> = columns.into_iter().collect();
    let mut builder = csv::WriterBuilder::new();
    if uses_alternate_format {
        columns.reverse();
        builder.terminator(csv::Terminator::CRLF);
    }
    // Put the partition key first: at the start of a line, a faulty CSV parser may take `#` for a comment or trim
    // spaces.
    columns.sort_by_key(|name| name.as_str() != "pk");
    let mut writer = builder.from_writer(Vec::new());
    writer.write_record(&columns)?;
    for item in items {
        writer.write_record(columns.iter().map(|name| match item.get(*name) {
            Some(AttributeValue::S(text)) => text.to_string(),
            Some(AttributeValue::N(number)) => number.to_string(),
            _ => String::new(),
        }))?;
    }
    writer.into_inner().map_err(|error| error.into_error().into())
}
