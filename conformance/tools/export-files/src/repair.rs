//! Writes the file of `--repair`: the requests that bring the `--against` table or export, the *repaired side*, to the
//! expected state. The requests are not sent.
//!
//! By default, each request has a condition, so that it cannot overwrite a write made after the comparison. An export
//! with a filter or a projection would make good data look superfluous; [`admission`] and [`losses`] guard against
//! that.

mod admission;
mod conditional;
mod losses;
mod side;

use std::collections::BTreeMap;
use std::io::{BufWriter, Write};
use std::path::Path;

use lookback_command::{CommandError, counted};
use lookback_formats::laws::KeyNames;
use lookback_protocol::value::Item;
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use crate::compared_inputs::ComparedInputs;
use crate::line_set::LineSet;
use crate::lookup;
use crate::spill::{IMAGES_BYTES, RecordDigests, RecordPosition, Spill};
pub use admission::admit;
use losses::Losses;
pub use side::RepairedSide;

/// How many keys wait in memory for their expected items. Each such batch reads the data files again.
const PENDING_KEYS_MAX: usize = 500_000;

/// A key that differs: the position of its expected item, and the digests of the item that the repaired side has.
type Difference = (Option<RecordPosition>, Option<RecordDigests>);

/// The output file of `--repair`. It is written as a temporary file and renamed when complete. It holds table data, so
/// only its owner can read it.
pub struct RepairFile<'p> {
    path: &'p Path,
    file: BufWriter<NamedTempFile>,
    puts: u64,
    deletes: u64,
    updates: u64,
    /// The items that get no conditional request, because they were written after the Scan.
    overtaken: u64,
    /// The items that get no conditional request, because it would be too long.
    too_wide: u64,
    /// Why the exports may have a filter or a projection. If set, a file that would delete or remove data is discarded.
    doubt: Option<&'p str>,
    losses: Losses,
}

fn cannot_write(path: &Path, error: impl std::fmt::Display) -> CommandError {
    CommandError(format!("cannot write {}: {error}; give --repair another file", path.display()))
}

impl<'p> RepairFile<'p> {
    pub fn create(path: &'p Path, doubt: Option<&'p str>) -> Result<Self, CommandError> {
        if path.symlink_metadata().is_ok_and(|metadata| !metadata.is_file()) {
            return Err(cannot_write(path, "it is not a regular file"));
        }
        let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let file = std::fs::create_dir_all(folder).and_then(|()| NamedTempFile::with_prefix_in(".lookback-", folder));
        Ok(Self {
            path,
            file: BufWriter::new(file.map_err(|error| cannot_write(path, error))?),
            puts: 0,
            deletes: 0,
            updates: 0,
            overtaken: 0,
            too_wide: 0,
            doubt,
            losses: Losses::default(),
        })
    }

    /// Writes a WriteRequest for each key in `differing`, which holds the digests of the expected and the actual items.
    /// Returns a note for the report.
    pub fn write(
        mut self,
        inputs: &ComparedInputs,
        key: &KeyNames,
        differing: &Spill<IMAGES_BYTES>,
    ) -> Result<String, CommandError> {
        let repaired_input = inputs.kinds().len().saturating_sub(1) as u16;
        let mut lines = LineSet::default();
        differing.for_each_key(&mut |records| {
            // The expected image sorts first. If the first record is from the input being repaired, no image is
            // expected, and the item must be deleted.
            let Some(position) = records.first().map(|record| record.spot) else {
                return Ok(());
            };
            if let ([_, found], Some(_)) = (records, self.doubt) {
                self.losses.add_change_at(inputs, position, found.spot)?;
            }
            match inputs.table(position.export) {
                Some(table) if position.export == repaired_input => self.delete(&table.key(position)?),
                Some(table) => match table.item(position)? {
                    Some(item) => self.put(&item),
                    None => self.delete(&table.key(position)?),
                },
                None => {
                    lines.insert(position);
                    Ok(())
                }
            }
        })?;
        lines.read(inputs, |position, record| match lookup::new_image(&record) {
            Some(item) if position.export == repaired_input => {
                self.delete(&lookup::json(&key.of_item(item).map_err(CommandError)?))
            }
            Some(item) => self.put(item),
            None => Ok(()),
        })?;
        let note = format!(
            "{} has the requests that repair the table or export of --against: {} to put, {} to delete",
            self.path.display(),
            self.puts,
            self.deletes
        );
        self.finish(inputs, note)
    }

    /// Like [`Self::write`], but each line is an action of TransactWriteItems, with a condition.
    pub fn write_conditional(
        mut self,
        mut side: RepairedSide<'_>,
        differing: &Spill<IMAGES_BYTES>,
    ) -> Result<String, CommandError> {
        let mut pending = Vec::new();
        differing.for_each_key(&mut |records| {
            let found = records.iter().find(|it| it.spot.export == side.input_index);
            let expected = records.iter().find(|it| it.spot.export != side.input_index);
            pending.push((expected.map(|it| it.spot), found.copied()));
            match pending.len() < PENDING_KEYS_MAX {
                true => Ok(()),
                false => self.repair_batch(&mut side, std::mem::take(&mut pending)),
            }
        })?;
        self.repair_batch(&mut side, pending)?;
        let mut note = format!(
            "{} has the conditional requests that repair {}: {} to put, {} to update, {} to delete",
            self.path.display(),
            side.table_name,
            self.puts,
            self.updates,
            self.deletes
        );
        let width = format!("more than {} attributes", conditional::ATTRIBUTES_MAX);
        for (count, reason) in [(self.overtaken, "a write since the Scan"), (self.too_wide, &width)] {
            if count > 0 {
                note += &format!("; NONE for {} with {reason}", counted(count, "item"));
            }
        }
        self.finish(side.inputs, note)
    }

    /// Writes the conditional requests for some keys, and reads each data file once for them.
    fn repair_batch(&mut self, side: &mut RepairedSide<'_>, batch: Vec<Difference>) -> Result<(), CommandError> {
        side.prepare(batch.iter().filter_map(|(_, found)| Some(found.as_ref()?.spot)))?;
        let (mut lines, mut found_by_expected) = (LineSet::default(), BTreeMap::new());
        for (expected, found) in batch {
            let Some(position) = expected else {
                self.repair_if_unchanged(side, None, found.as_ref())?;
                continue;
            };
            if let Some(source) = side.inputs.table(position.export) {
                let item = source.item(position)?;
                self.repair_if_unchanged(side, item.as_ref(), found.as_ref())?;
            } else {
                lines.insert(position);
                found_by_expected.insert(position, found);
            }
        }
        lines.read(side.inputs, |position, record| {
            let found = found_by_expected.get(&position).and_then(Option::as_ref);
            self.repair_if_unchanged(side, lookup::new_image(&record), found)
        })
    }

    /// Writes the conditional request for one key. `found` is what the comparison has seen on the repaired side.
    fn repair_if_unchanged(
        &mut self,
        side: &RepairedSide<'_>,
        expected: Option<&Item>,
        found: Option<&RecordDigests>,
    ) -> Result<(), CommandError> {
        let Some(found) = found else {
            self.puts += u64::from(expected.is_some());
            return expected.map_or(Ok(()), |it| self.write_line(&conditional::put(side.table_name, side.key, it)));
        };
        let Some(item) = side.item(found)? else {
            self.overtaken += 1;
            return Ok(());
        };
        // If the expected item comes from a live table, it may have changed to this item since the Scan.
        if expected == Some(&item) {
            return Ok(());
        }
        let key = lookup::json(&side.key.of_item(&item).map_err(CommandError)?);
        let Some(request) = conditional::change(side, &key, expected, &item) else {
            self.too_wide += 1;
            return Ok(());
        };
        match expected {
            Some(expected) => {
                self.updates += 1;
                self.losses.add_change(expected, &item);
            }
            None => {
                self.deletes += 1;
                self.losses.add_deletion();
            }
        }
        self.write_line(&request)
    }

    /// Keeps the file and returns `note`, or drops a file that may do harm and returns why.
    fn finish(mut self, inputs: &ComparedInputs, note: String) -> Result<String, CommandError> {
        match self.doubt {
            Some(doubt) if self.losses.exist(inputs)? => Ok(format!(
                "{} was NOT written: it would delete items or remove attributes, and the exports may have a filter or a \
                 projection: {doubt}. If you know that they have neither, give --unfiltered",
                self.path.display()
            )),
            _ => self.persist().map(|()| note),
        }
    }

    fn persist(self) -> Result<(), CommandError> {
        let path = self.path;
        let file = self.file.into_inner();
        let file = file.map_err(|error| cannot_write(path, error))?;
        file.persist(path).map(drop).map_err(|error| cannot_write(path, error))
    }

    fn put(&mut self, item: &Item) -> Result<(), CommandError> {
        self.puts += 1;
        self.write_line(&json!({ "PutRequest": { "Item": lookup::json(item) } }))
    }

    fn delete(&mut self, key: &Value) -> Result<(), CommandError> {
        self.deletes += 1;
        self.losses.add_deletion();
        self.write_line(&json!({ "DeleteRequest": { "Key": key } }))
    }

    fn write_line(&mut self, request: &Value) -> Result<(), CommandError> {
        writeln!(self.file, "{request}").map_err(|error| cannot_write(self.path, error))
    }
}
