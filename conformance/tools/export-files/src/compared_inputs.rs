//! The inputs of a comparison, numbered in order: exports, with a table before or after them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufReader, BufWriter, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

use lookback_command::CommandError;
use lookback_formats::manifest::{ExportKind, ManifestTime};
use lookback_protocol::value::Item;
use lookback_protocol::wire::item_from_wire;
use serde::Deserialize;
use serde_json::Value;
use tokio::runtime::Handle;

use crate::Extras;
use crate::manifests::Export;
use crate::scan::is_in_shard;
use crate::spill::{RecordDigests, RecordPosition, Spill, SpillError, Writer, temporary_file};
use crate::table::TableScan;

/// The exports and live tables of a comparison. Each has an index, counted from 0 in the order of these fields.
#[derive(Default)]
pub struct ComparedInputs {
    /// The live table, if one is given in place of the first export.
    pub first_table: Option<LiveTable>,
    pub exports: Vec<Export>,
    /// The live table, if one is given as `--against`.
    pub last_table: Option<LiveTable>,
    /// Whether no full export or table follows the incremental exports, so that only their old images can be checked.
    pub ends_with_incremental_export: bool,
}

impl ComparedInputs {
    /// Inputs that consist of these exports and no live table.
    pub fn of(exports: &[Export]) -> Self {
        Self { exports: exports.to_vec(), ..Self::default() }
    }

    /// The index of the first export: 1 if a table precedes it, otherwise 0.
    pub fn first_export_index(&self) -> u16 {
        u16::from(self.first_table.is_some())
    }

    /// The export type of each input. A live table counts as a full export that is later than all others. If the last
    /// input is an incremental export, such a full export is appended as a placeholder.
    pub fn kinds(&self) -> Vec<ExportKind> {
        let table_kind = ExportKind::Full { at: ManifestTime(i64::MAX) };
        let first = self.first_table.iter().map(|_| table_kind);
        let last = (self.ends_with_incremental_export || self.last_table.is_some()).then_some(table_kind);
        first.chain(self.exports.iter().map(|export| export.kind)).chain(last).collect()
    }

    /// The live tables, each with its index among the inputs.
    pub fn tables(&self) -> impl Iterator<Item = (u16, &LiveTable)> {
        let last = self.first_export_index() + self.exports.len() as u16;
        let first = self.first_table.iter().map(|table| (0, table));
        first.chain(self.last_table.iter().map(move |table| (last, table)))
    }

    pub fn has_table(&self) -> bool {
        self.tables().next().is_some()
    }

    pub fn has_incremental_export(&self) -> bool {
        self.exports.iter().any(|it| it.kind.is_incremental())
    }

    pub fn has_full_export(&self) -> bool {
        self.exports.iter().any(|it| !it.kind.is_incremental())
    }

    /// The input with this index, if it is a live table.
    pub fn table(&self, input_index: u16) -> Option<&LiveTable> {
        self.tables().find(|(index, _)| *index == input_index).map(|(_, table)| table)
    }

    /// The input with this index, if it is an export.
    pub fn export(&self, input_index: u16) -> Option<&Export> {
        self.exports.get(usize::from(input_index.checked_sub(self.first_export_index())?))
    }

    /// The location, for messages, of the data file or table that a record is in.
    pub fn location_of(&self, position: RecordPosition) -> String {
        match (self.export(position.export), self.table(position.export)) {
            (Some(export), _) if let Some(file) = export.files.get(position.file as usize) => file.shown.clone(),
            (_, table) => table.map_or_else(String::new, |it| it.scan.location()),
        }
    }
}

/// The distinct attribute names of some items, up to a limit. A conditional repair uses them in its conditions.
#[derive(Default)]
pub struct AttributeNames(pub BTreeSet<String>);

impl AttributeNames {
    /// More names than fit into a condition. The limit bounds the memory for a table that uses attribute names as data.
    const COUNT_MAX: usize = 1_000;

    pub fn add(&mut self, name: &str) {
        if self.0.len() < Self::COUNT_MAX && !self.0.contains(name) {
            self.0.insert(name.to_owned());
        }
    }

    pub fn merge(&mut self, other: &Self) {
        other.0.iter().for_each(|name| self.add(name));
    }
}

/// A live table in a comparison. Its keys go to one temporary file for each segment, so that differing items can be
/// fetched without a second Scan. In the [`RecordPosition`] of an item, `file` is the segment and `line` is the key's
/// byte offset in that segment's file.
pub struct LiveTable {
    pub scan: TableScan,
    runtime: Handle,
    key_files: Mutex<BTreeMap<u32, File>>,
    attribute_names: Mutex<AttributeNames>,
}

impl LiveTable {
    pub fn new(scan: TableScan, runtime: &Handle) -> Self {
        Self { scan, runtime: runtime.clone(), key_files: Mutex::default(), attribute_names: Mutex::default() }
    }

    /// Scans the table, adding each item's digests to `spill` and its key to a temporary file in `folder`.
    /// `input_index` is the table's index among the inputs. `extras` supplies this job's shard and the cancel flag.
    pub fn read_into<const N: usize>(
        &self,
        spill: &Spill<N>,
        input_index: u16,
        folder: Option<&Path>,
        extras: &Extras,
    ) -> Result<(), CommandError> {
        self.scan.run(extras.read_shard(), &self.runtime, &extras.cancel, |segment| {
            let mut key_file = BufWriter::with_capacity(64 * 1024, temporary_file(folder)?);
            let (mut writer, mut text) = (Writer::new(spill), String::new());
            let mut position = RecordPosition { export: input_index, file: segment.number, line: 0 };
            let mut names = AttributeNames::default();
            segment.for_each(|item| {
                if extras.repair.is_some() {
                    item.attributes().iter().for_each(|it| names.add(&it.name));
                }
                let (key, _) = item.key(&self.scan.key).ok_or_else(|| {
                    CommandError(format!("the table {} returns an item without a valid key", self.scan.name))
                })?;
                if !is_in_shard(extras.key_shard(), key) {
                    return Ok(());
                }
                writer.put(RecordDigests::of_item(key, position, item.digest()).to_bytes())?;
                text.clear();
                item.write_key(&self.scan.key, &mut text);
                position.line += text.len() as u64;
                Ok(key_file.write_all(text.as_bytes()).map_err(SpillError::from)?)
            })?;
            let file = key_file.into_inner().map_err(|error| SpillError::from(error.into_error()))?;
            self.key_files().insert(segment.number, file);
            self.attribute_names().merge(&names);
            Ok(writer.finish()?)
        })
    }

    /// The attribute names that the Scan has seen. They are collected only for `--repair`.
    pub fn attribute_names(&self) -> MutexGuard<'_, AttributeNames> {
        let names = self.attribute_names.lock();
        names.unwrap_or_else(PoisonError::into_inner)
    }

    /// The temporary files of keys, by Scan segment.
    pub fn key_files(&self) -> MutexGuard<'_, BTreeMap<u32, File>> {
        self.key_files.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The key at a position, in DynamoDB JSON.
    pub fn key(&self, position: RecordPosition) -> Result<Value, SpillError> {
        let files = self.key_files();
        let mut file = files.get(&position.file).ok_or_else(|| std::io::Error::other("a file of keys is missing"))?;
        file.seek(SeekFrom::Start(position.line))?;
        let mut reader = serde_json::Deserializer::from_reader(BufReader::with_capacity(256, file));
        Ok(Value::deserialize(&mut reader).map_err(std::io::Error::from)?)
    }

    /// Fetches the current state of the item at a position, then sleeps as long as the read rate limit requires.
    pub fn item(&self, position: RecordPosition) -> Result<Option<Item>, CommandError> {
        let item = self.runtime.block_on(self.scan.get(&self.key(position)?))?;
        if let Some(rate) = self.scan.units_per_s {
            // One read unit covers 4 KiB.
            let units = item.as_ref().map_or(1, |item| lookback_protocol::value::item_size_bytes(item).div_ceil(4096));
            std::thread::sleep(std::time::Duration::from_secs_f64(units as f64 / rate));
        }
        Ok(item)
    }

    /// As [`Self::item`], but only the key if the item has been deleted since the Scan.
    pub fn item_or_key(&self, position: RecordPosition) -> Result<Option<Item>, CommandError> {
        let key = serde_json::from_value(self.key(position)?).ok();
        Ok(self.item(position)?.or_else(|| item_from_wire(key?).ok()))
    }
}
