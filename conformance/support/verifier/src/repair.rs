//! Writes the differing items as the WriteRequests that bring the `--against` table or export to the expected state.

use std::collections::BTreeMap;
use std::io::{BufWriter, Write};
use std::path::Path;

use lookback_command::CommandError;
use lookback_formats::laws::KeyNames;
use lookback_protocol::export::ExportRecord;
use lookback_protocol::value::Item;
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use crate::compared_inputs::ComparedInputs;
use crate::lookup;
use crate::spill::{IMAGES_BYTES, Spill};

/// The output file of `--repair`. It is written as a temporary file and renamed when complete. It holds table data, so only
/// its owner can read it.
pub struct RepairFile<'p> {
    path: &'p Path,
    file: BufWriter<NamedTempFile>,
    puts: u64,
    deletes: u64,
}

fn cannot_write(path: &Path, error: impl std::fmt::Display) -> CommandError {
    CommandError(format!(
        "cannot write {}: {error}; give --repair another file",
        path.display()
    ))
}

impl<'p> RepairFile<'p> {
    pub fn create(path: &'p Path) -> Result<Self, CommandError> {
        if path
            .symlink_metadata()
            .is_ok_and(|metadata| !metadata.is_file())
        {
            return Err(cannot_write(path, "it is not a regular file"));
        }
        let folder = path
            .parent()
            .filter(|folder| !folder.as_os_str().is_empty())
            .unwrap_or(Path::new("."));
        let file = std::fs::create_dir_all(folder)
            .and_then(|()| NamedTempFile::with_prefix_in(".lookback-", folder));
        Ok(Self {
            path,
            file: BufWriter::new(file.map_err(|error| cannot_write(path, error))?),
            puts: 0,
            deletes: 0,
        })
    }

    /// Writes one line for each key in `differing`, which holds the digests of the expected and the actual items. Returns a
    /// note for the report.
    pub fn write(
        mut self,
        inputs: &ComparedInputs,
        key: &KeyNames,
        differing: &Spill<IMAGES_BYTES>,
    ) -> Result<String, CommandError> {
        let repaired_input = inputs.kinds().len().saturating_sub(1) as u16;
        // The lines to reread, as a bitmap for each input index and file index, so that every file is read once.
        let mut line_bitmaps: BTreeMap<(u16, u32), Vec<u64>> = BTreeMap::new();
        differing.for_each_key(&mut |records| {
            // The expected image sorts first. If the first record is from the input being repaired, no image is expected,
            // and the item must be deleted.
            let Some(position) = records.first().map(|record| record.spot) else {
                return Ok(());
            };
            match inputs.table(position.export) {
                Some(table) if position.export == repaired_input => {
                    self.delete(&table.key(position)?)
                }
                Some(table) => match table.item(position)? {
                    Some(item) => self.put(&item),
                    None => self.delete(&table.key(position)?),
                },
                None => {
                    let (bitmap, word) = (
                        line_bitmaps
                            .entry((position.export, position.file))
                            .or_default(),
                        position.line as usize / 64,
                    );
                    bitmap.resize(bitmap.len().max(word + 1), 0);
                    if let Some(word) = bitmap.get_mut(word) {
                        *word |= 1 << (position.line % 64);
                    }
                    Ok(())
                }
            }
        })?;
        for ((input_index, file), bitmap) in line_bitmaps {
            let is_wanted = |line: &u64| {
                bitmap
                    .get(*line as usize / 64)
                    .is_some_and(|word| word >> (line % 64) & 1 == 1)
            };
            let lines = (0..bitmap.len() as u64 * 64).filter(is_wanted);
            lookup::read_lines(inputs, input_index, file, lines, |_, record| match record {
                ExportRecord::Item(item) if input_index == repaired_input => {
                    self.delete(&lookup::json(&key.of_item(&item).map_err(CommandError)?))
                }
                ExportRecord::Item(item) => self.put(&item),
                ExportRecord::Change(change) => {
                    change.new_image.map_or(Ok(()), |item| self.put(&item))
                }
            })?;
        }
        let Self {
            path,
            file,
            puts,
            deletes,
        } = self;
        let file = file
            .into_inner()
            .map_err(|error| cannot_write(path, error))?;
        file.persist(path)
            .map_err(|error| cannot_write(path, error))?;
        Ok(format!(
            "{} has the requests that repair the table or export of --against: {puts} to put, {deletes} to delete",
            path.display()
        ))
    }

    fn put(&mut self, item: &Item) -> Result<(), CommandError> {
        self.puts += 1;
        self.write_line(&json!({ "PutRequest": { "Item": lookup::json(item) } }))
    }

    fn delete(&mut self, key: &Value) -> Result<(), CommandError> {
        self.deletes += 1;
        self.write_line(&json!({ "DeleteRequest": { "Key": key } }))
    }

    fn write_line(&mut self, request: &Value) -> Result<(), CommandError> {
        writeln!(self.file, "{request}").map_err(|error| cannot_write(self.path, error))
    }
}
