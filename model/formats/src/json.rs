//! Records as DynamoDB JSON: `{"Item":{...}}` (EXPORT-FORMAT-019), and the changes of incremental exports
//! (EXPORT-FORMAT-020).

use std::sync::Arc;

use lookback_protocol::export::{Change, ExportRecord};
use lookback_protocol::value::{AttributeValue, Item};
use lookback_protocol::wire::{WireItem, item_from_wire, write_item};
use serde::Deserialize;

pub(crate) fn write_record(record: &ExportRecord, line: &mut Vec<u8>) {
    let mut write_prefixed_item = |prefix: &str, item: &Item| {
        line.extend_from_slice(prefix.as_bytes());
        write_item(item, line);
    };
    match record {
        ExportRecord::Item(item) => write_prefixed_item("{\"Item\":", item),
        ExportRecord::Change(change) => {
            let metadata = format!(
                "{{\"Metadata\":{{\"WriteTimestampMicros\":{{\"N\":\"{}\"}}}},\"Keys\":",
                change.write_timestamp_us
            );
            write_prefixed_item(&metadata, &change.keys);
            if let Some(old) = &change.old_image {
                write_prefixed_item(",\"OldImage\":", old);
            }
            if let Some(new) = &change.new_image {
                write_prefixed_item(",\"NewImage\":", new);
            }
        }
    }
    line.extend_from_slice(b"}\n");
}

const ONE_RECORD_A_LINE: &str = "an export has one whole record on each line, not indented and not in a list";

/// An unvalidated record.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
struct Line {
    item: Option<WireItem>,
    metadata: Option<WireItem>,
    keys: Option<WireItem>,
    old_image: Option<WireItem>,
    new_image: Option<WireItem>,
}

/// Parses one line of an export's data file.
pub(crate) fn read_record(line: &[u8]) -> Result<ExportRecord, String> {
    if !line.trim_ascii_start().starts_with(b"{") {
        return Err(format!("the line is no JSON object; {ONE_RECORD_A_LINE}"));
    }
    let line: Line = serde_json::from_slice(line).map_err(|error| match error.is_eof() {
        true => format!("the record does not end on its line; {ONE_RECORD_A_LINE}"),
        // The caller knows the line, which the parser takes for the first.
        false => error.to_string().replace(" at line 1 column ", " at column "),
    })?;
    let item = |wire: WireItem| item_from_wire(wire).map_err(|error| error.to_string());
    let image = |wire: Option<WireItem>| wire.map(item).transpose().map(|image| image.map(Arc::new));
    match line {
        Line { item: Some(wire), metadata: None, keys: None, old_image: None, new_image: None } => {
            Ok(ExportRecord::Item(Arc::new(item(wire)?)))
        }
        Line { item: None, metadata: Some(metadata), keys: Some(keys), old_image, new_image } => {
            Ok(ExportRecord::Change(Change {
                write_timestamp_us: write_timestamp_us(&item(metadata)?)?,
                keys: item(keys)?,
                old_image: image(old_image)?,
                new_image: image(new_image)?,
            }))
        }
        _ => Err(unknown_record_shape().to_owned()),
    }
}

/// The error message for a line that is neither an item nor a change.
pub(crate) fn unknown_record_shape() -> &'static str {
    "expected either only Item, or Metadata and Keys with images"
}

/// Extracts WriteTimestampMicros, which must be an integer (EXPORT-INCR-017).
pub(crate) fn write_timestamp_us(metadata: &Item) -> Result<i64, String> {
    match metadata.get("WriteTimestampMicros") {
        Some(AttributeValue::N(number)) => {
            number.to_i64().ok_or_else(|| format!("WriteTimestampMicros is not an integer: {number}"))
        }
        _ => Err("Metadata has no numeric WriteTimestampMicros".to_owned()),
    }
}
