//! Rereads items of the *repaired side*, the table or export of `--against`. The comparison has kept only their
//! digests, but the conditions of a repair need their values.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufReader, Seek, SeekFrom, Write};
use std::path::Path;

use lookback_command::CommandError;
use lookback_formats::laws::KeyNames;
use lookback_formats::verify::Digest;
use lookback_protocol::value::Item;
use lookback_protocol::wire::{WireItem, item_from_wire};
use serde::Deserialize;

use crate::compared_inputs::{AttributeNames, ComparedInputs};
use crate::line_set::LineSet;
use crate::spill::{RecordDigests, RecordPosition, SpillError, temporary_file};
use crate::{keys, lookup};

/// How many records of each export are read for the names of their attributes.
const SAMPLE_RECORDS: usize = 10_000;

/// The side that is repaired.
pub struct RepairedSide<'i> {
    pub inputs: &'i ComparedInputs,
    pub key: &'i KeyNames,
    pub input_index: u16,
    /// The table that the requests are for.
    pub table_name: &'i str,
    /// The names that a later write is likely to add to an item.
    pub usual_names: BTreeSet<String>,
    /// The items that [`Self::prepare`] has read from an export. They can be too many for memory.
    exported: File,
    offsets: BTreeMap<RecordPosition, u64>,
}

impl<'i> RepairedSide<'i> {
    pub fn new(inputs: &'i ComparedInputs, key: &'i KeyNames, temp_dir: Option<&Path>) -> Result<Self, CommandError> {
        let input_index = inputs.kinds().len().saturating_sub(1) as u16;
        let table_name = match (inputs.table(input_index), inputs.export(input_index)) {
            (Some(table), _) => Some(table.scan.name.as_str()),
            (_, export) => export.and_then(|it| it.summary.table_arn.rsplit('/').next()),
        };
        let mut names = AttributeNames::default();
        for (_, table) in inputs.tables() {
            names.merge(&table.attribute_names());
        }
        for export in &inputs.exports {
            let mut count = 0;
            keys::find_map(export, |record| {
                let attributes = lookup::new_image(&record).into_iter().flat_map(Item::iter);
                attributes.for_each(|(name, _)| names.add(name));
                count += 1;
                (count == SAMPLE_RECORDS).then_some(())
            })?;
        }
        Ok(Self {
            inputs,
            key,
            input_index,
            table_name: table_name.unwrap_or_default(),
            usual_names: names.0,
            exported: temporary_file(temp_dir)?,
            offsets: BTreeMap::new(),
        })
    }

    /// Makes the items at these positions available to [`Self::item`], in one pass over the files of an export.
    pub fn prepare(&mut self, positions: impl Iterator<Item = RecordPosition>) -> Result<(), CommandError> {
        if self.inputs.table(self.input_index).is_some() {
            return Ok(());
        }
        let (mut lines, mut offset) = (LineSet::default(), 0);
        positions.for_each(|position| lines.insert(position));
        self.offsets.clear();
        self.exported.rewind().map_err(SpillError::from)?;
        lines.read(self.inputs, |position, record| {
            if let Some(item) = lookup::new_image(&record) {
                let text = lookup::json(item).to_string();
                let written = self.exported.write_all(text.as_bytes());
                written.map_err(SpillError::from)?;
                self.offsets.insert(position, offset);
                offset += text.len() as u64;
            }
            Ok(())
        })
    }

    /// The item that the comparison has found, or `None` if it has been written since.
    pub fn item(&self, found: &RecordDigests) -> Result<Option<Item>, CommandError> {
        let item = match self.inputs.table(self.input_index) {
            Some(table) => table.item(found.spot)?,
            None => self.exported_item(found.spot).map_err(SpillError::from)?,
        };
        Ok(item.filter(|it| Some(Digest::of(it)) == found.new))
    }

    fn exported_item(&self, position: RecordPosition) -> std::io::Result<Option<Item>> {
        let Some(offset) = self.offsets.get(&position) else {
            return Ok(None);
        };
        let mut file = &self.exported;
        file.seek(SeekFrom::Start(*offset))?;
        let mut reader = serde_json::Deserializer::from_reader(BufReader::new(file));
        Ok(item_from_wire(WireItem::deserialize(&mut reader)?).ok())
    }
}
