//! Enforces what the `csv` crate does not: RFC 4180 quoting (IMPORT-053) and a row length limit.

use std::io::{self, Read};

use lookback_files::limits::IMPORT_ROW;

/// Passes CSV through up to its first defect, where reading fails.
#[derive(Debug)]
pub(super) struct StrictCsv<R> {
    input: R,
    delimiter: u8,
    state: CellState,
    line: u64,
    /// The line on which the current row begins.
    row_start_line: u64,
    row_bytes: usize,
    defect: Option<Defect>,
}

/// Where in a cell the next byte is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CellState {
    Start,
    /// Inside an unquoted cell.
    Unquoted,
    Quoted,
    /// After a quote that ends the cell or escapes the next quote.
    AfterQuote,
}

#[derive(Clone, Copy, Debug, thiserror::Error)]
enum Defect {
    #[error(
        "a double quote is not escaped; enclose the cell in quotes and write \"\" for each quote in it, not \\\", or check the Delimiter"
    )]
    Unescaped,
    #[error("a quoted cell is never closed")]
    Unclosed,
    #[error("it is longer than {}, but an item has at most 400 KB; check for a missing quote", IMPORT_ROW.amount())]
    TooLong,
}

impl<R> StrictCsv<R> {
    pub(super) fn new(input: R, delimiter: u8) -> Self {
        Self { input, delimiter, state: CellState::Start, line: 1, row_start_line: 1, row_bytes: 0, defect: None }
    }

    fn advance(&mut self, byte: u8) -> Result<(), Defect> {
        self.line += u64::from(byte == b'\n');
        self.row_bytes += 1;
        self.state = match (self.state, byte) {
            _ if self.row_bytes > IMPORT_ROW.max => return Err(Defect::TooLong),
            (CellState::Quoted, b'"') => CellState::AfterQuote,
            (CellState::Start | CellState::AfterQuote, b'"') | (CellState::Quoted, _) => CellState::Quoted,
            (_, b'\n' | b'\r') => {
                (self.row_start_line, self.row_bytes) = (self.line, 0);
                CellState::Start
            }
            _ if byte == self.delimiter => CellState::Start,
            (CellState::Unquoted, b'"') | (CellState::AfterQuote, _) => {
                return Err(Defect::Unescaped);
            }
            (CellState::Start | CellState::Unquoted, _) => CellState::Unquoted,
        };
        Ok(())
    }
}

impl<R: Read> Read for StrictCsv<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut valid_bytes = 0;
        if self.defect.is_none() && !buffer.is_empty() {
            let count = self.input.read(buffer)?;
            self.defect = (count == 0 && self.state == CellState::Quoted).then_some(Defect::Unclosed);
            for byte in buffer.iter().take(count) {
                if let Err(defect) = self.advance(*byte) {
                    self.defect = Some(defect);
                    break;
                }
                valid_bytes += 1;
            }
        }
        match self.defect {
            // The rows before a defect are delivered first.
            Some(defect) if valid_bytes == 0 => {
                Err(io::Error::new(io::ErrorKind::InvalidData, format!("line {}: {defect}", self.row_start_line)))
            }
            _ => Ok(valid_bytes),
        }
    }
}
