//! A set of records of data files, which can be read again. It takes one bit for each line.

use std::collections::BTreeMap;

use lookback_command::CommandError;
use lookback_protocol::export::ExportRecord;

use crate::compared_inputs::ComparedInputs;
use crate::lookup;
use crate::spill::RecordPosition;

/// A bitmap of lines for each input index and file index.
#[derive(Default)]
pub struct LineSet(BTreeMap<(u16, u32), Vec<u64>>);

impl LineSet {
    pub fn insert(&mut self, position: RecordPosition) {
        let bitmap = self.0.entry((position.export, position.file)).or_default();
        let word = position.line as usize / 64;
        bitmap.resize(bitmap.len().max(word + 1), 0);
        if let Some(word) = bitmap.get_mut(word) {
            *word |= 1 << (position.line % 64);
        }
    }

    /// Visits the records, reading each file once.
    pub fn read(
        self,
        inputs: &ComparedInputs,
        mut visit: impl FnMut(RecordPosition, ExportRecord) -> Result<(), CommandError>,
    ) -> Result<(), CommandError> {
        for ((export, file), bitmap) in self.0 {
            let is_wanted = |line: &u64| {
                let word = bitmap.get(*line as usize / 64);
                word.is_some_and(|word| word >> (line % 64) & 1 == 1)
            };
            let lines = (0..bitmap.len() as u64 * 64).filter(is_wanted);
            lookup::read_lines(inputs, export, file, lines, |line, record| {
                visit(RecordPosition { export, file, line }, record)
            })?;
        }
        Ok(())
    }
}
