//! Rereads the records of reported differences, since the comparison only has their digests.

use std::collections::{BTreeMap, BTreeSet};

use lookback_formats::laws::KeyNames;
use lookback_protocol::export::ExportRecord;
use lookback_protocol::value::{AttributeValue, Item, differing_names};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::compare::{DifferenceKind, ImagePosition, KeyDifference, Side};
use super::inflate::{Inflater, Step};
use super::spill::RecordPosition;
use crate::compared_inputs::ComparedInputs;
use lookback_command::CommandError;

/// A difference, with the details for a report.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Difference {
    /// How the key differs.
    pub kind: DifferenceKind,
    /// The key attributes; the whole item where the key is not known.
    pub key: Value,
    /// The record with the expected image.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expected_at: Option<Location>,
    /// The record with the actual image.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub found_at: Option<Location>,
    /// The attributes that differ.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attributes: Vec<AttributeDifference>,
}

/// A line of a data file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Location {
    /// The data file.
    pub object: String,
    /// The 1-based line number; 0 for an item of a live table.
    pub line: u64,
}

/// An attribute that differs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AttributeDifference {
    pub name: String,
    /// The expected value, or `None` if the attribute should be absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expected: Option<Value>,
    /// The actual value, or `None` if the attribute is absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub found: Option<Value>,
}

/// Reads the items of the differences again, from the exports and the live tables, and describes them for a report.
pub(crate) fn describe(
    inputs: &ComparedInputs,
    key: Option<&KeyNames>,
    differences: &BTreeSet<KeyDifference>,
) -> Result<Vec<Difference>, CommandError> {
    let mut records = BTreeMap::new();
    // The line numbers to reread, by input index and file index.
    let mut lines_by_file: BTreeMap<(u16, u32), BTreeSet<u64>> = BTreeMap::new();
    let images = differences.iter().flat_map(|it| [it.expected, it.found]);
    for (position, _) in images.flatten() {
        // `position.export` is the index of the input, which may be a live table.
        if let Some(table) = inputs.table(position.export) {
            let item = table.item_or_key(position)?;
            records.extend(item.map(|it| (position, ExportRecord::Item(it.into()))));
            continue;
        }
        let lines = lines_by_file.entry((position.export, position.file)).or_default();
        lines.insert(position.line);
    }
    for ((export, file), lines) in lines_by_file {
        read_lines(inputs, export, file, lines.into_iter(), |line, record| {
            records.insert(RecordPosition { export, file, line }, record);
            Ok(())
        })?;
    }
    let lookup = Lookup { inputs, key, records };
    Ok(differences.iter().map(|difference| lookup.describe(difference)).collect())
}

/// Visits the records on some lines of a data file, given in ascending order.
pub(crate) fn read_lines(
    inputs: &ComparedInputs,
    input_index: u16,
    file: u32,
    lines: impl Iterator<Item = u64>,
    mut visit: impl FnMut(u64, ExportRecord) -> Result<(), CommandError>,
) -> Result<(), CommandError> {
    let Some((export, data_file)) =
        inputs.export(input_index).and_then(|export| Some((export, export.files.get(file as usize)?)))
    else {
        return Ok(());
    };
    let read_error = |cause: &dyn std::fmt::Display| {
        CommandError(format!("reading {} broke off: {cause}; try again", data_file.shown))
    };
    let changed_error = || read_error(&"the file has changed");
    let mut lines = lines.peekable();
    let mut inflater = export.objects.open(&data_file.path)?.map(Inflater::new);
    while lines.peek().is_some() {
        let (next, Step::Piece(batch)) =
            inflater.ok_or_else(changed_error)?.step().map_err(|error| read_error(&error))?
        else {
            return Err(changed_error());
        };
        inflater = next;
        for (line, bytes) in batch.numbered_lines().filter(|(line, _)| lines.next_if_eq(line).is_some()) {
            let text = bytes.strip_suffix(b"\n").unwrap_or(bytes);
            let record = export.format.read_record(text);
            visit(line, record.map_err(|_| changed_error())?)?;
        }
    }
    Ok(())
}

struct Lookup<'l> {
    inputs: &'l ComparedInputs,
    key: Option<&'l KeyNames>,
    records: BTreeMap<RecordPosition, ExportRecord>,
}

impl Lookup<'_> {
    /// Builds the report entry for a difference from the records that were reread.
    fn describe(&self, difference: &KeyDifference) -> Difference {
        let any_image = difference.expected.or(difference.found);
        let expected = difference.expected.and_then(|position| self.image(position));
        let actual = difference.found.and_then(|position| self.image(position));
        Difference {
            kind: difference.kind,
            key: any_image.map_or(Value::Null, |(position, _)| self.key(position)),
            expected_at: difference.expected.map(|position| self.location(position)),
            found_at: difference.found.map(|position| self.location(position)),
            attributes: match (expected, actual) {
                (Some(expected), Some(actual)) => differing_attributes(expected, actual),
                _ => Vec::new(),
            },
        }
    }

    fn image(&self, (position, side): ImagePosition) -> Option<&Item> {
        match (self.records.get(&position)?, side) {
            (ExportRecord::Change(change), Side::Old) => change.old_image.as_deref(),
            (record, _) => new_image(record),
        }
    }

    fn key(&self, position: RecordPosition) -> Value {
        match self.records.get(&position) {
            Some(ExportRecord::Change(change)) => json(&change.keys),
            Some(ExportRecord::Item(item)) => {
                let key = self.key.and_then(|names| names.of_item(item).ok());
                json(key.as_ref().unwrap_or(item))
            }
            None => Value::Null,
        }
    }

    fn location(&self, (position, _): ImagePosition) -> Location {
        Location {
            object: self.inputs.location_of(position),
            line: self.inputs.table(position.export).map_or(position.line, |_| 0),
        }
    }
}

/// An item in DynamoDB JSON.
pub(crate) fn json(item: &Item) -> Value {
    let attributes = item.iter();
    let attributes = attributes.map(|(name, value)| (name.clone(), value_json(value)));
    Value::Object(attributes.collect())
}

/// The item of a full export's record, or the new image of a change. `None` for a deletion.
pub(crate) fn new_image(record: &ExportRecord) -> Option<&Item> {
    match record {
        ExportRecord::Item(item) => Some(item),
        ExportRecord::Change(change) => change.new_image.as_deref(),
    }
}

pub(crate) fn value_json(value: &AttributeValue) -> Value {
    serde_json::to_value(value).unwrap_or_default()
}

/// The attributes in which two items differ.
fn differing_attributes(expected: &Item, found: &Item) -> Vec<AttributeDifference> {
    BTreeSet::from_iter(differing_names(expected, found))
        .into_iter()
        .map(|name| AttributeDifference {
            name: name.clone(),
            expected: expected.get(name.as_str()).map(value_json),
            found: found.get(name.as_str()).map(value_json),
        })
        .collect()
}
