//! A strict streaming parser for histories, with located errors and no I/O.

mod error;
mod ids;
mod order;

use lookback_files::limits::{Exceeded, FIRST_LINE, LINE, Limit, NESTING, too_deep_at};
use memchr::{memchr, memrchr};

pub use error::{HistoryError, Location, Problem, Truncation};
use order::SequenceValidator;

use super::{Entry, History, VERSION};

/// Reads a whole history.
///
/// If the last line is incomplete, returns the entries before it and sets [`History::truncated`].
///
/// # Errors
/// The text is malformed, inconsistent, or newer than [`VERSION`]. The error has the location.
pub fn read(text: &[u8]) -> Result<History, HistoryError> {
    let mut history = History::default();
    let mut reader = Reader::new();
    reader.feed(text, |entry| history.push(entry))?;
    history.truncated = reader.finish(|entry| history.push(entry))?;
    Ok(history)
}

/// Reads a history in chunks, so that it need not fit into memory.
///
/// It keeps only the incomplete last line, the pending calls and the ids seen so far. Consecutive ids take constant
/// space.
///
/// ```
/// use lookback_checker::history::{History, Reader};
///
/// let mut history = History::default();
/// let mut reader = Reader::new();
/// for piece in [&b"{\"history\":{\"vers"[..], b"ion\":1}}\n{\"end\":{\"at_us\":7}}\n"] {
///     reader.feed(piece, |entry| history.push(entry))?;
/// }
/// history.truncated = reader.finish(|entry| history.push(entry))?;
/// assert_eq!((history.header.version, history.entries.len()), (1, 1));
/// # Ok::<(), lookback_checker::history::HistoryError>(())
/// ```
#[derive(Debug, Default)]
pub struct Reader {
    /// The incomplete last line of the previous chunk.
    partial_line: Vec<u8>,
    /// How many lines have been read.
    lines: u64,
    /// The byte offset of the next line.
    offset: u64,
    validator: SequenceValidator,
}

impl Reader {
    /// Creates a reader at the start of a history.
    pub fn new() -> Self {
        Self::default()
    }

    /// Consumes the next chunk, which may end anywhere, and emits an entry for each completed line. The header comes
    /// first.
    ///
    /// # Errors
    /// A line is malformed or contradicts an earlier one. The reader cannot continue after that.
    pub fn feed(&mut self, mut chunk: &[u8], mut emit: impl FnMut(Entry)) -> Result<(), HistoryError> {
        if !self.partial_line.is_empty()
            && let Some((line_end, remaining)) = split_first_line(chunk)
        {
            self.extend_line(line_end)?;
            let mut line = std::mem::take(&mut self.partial_line);
            self.parse_line(&line, &mut emit)?;
            line.clear();
            self.partial_line = line;
            chunk = remaining;
        }
        let complete_lines_end = memrchr(b'\n', chunk).map_or(0, |last| last + 1);
        let (mut lines, partial_line) = chunk.split_at(complete_lines_end);
        while let Some((line, remaining)) = split_first_line(lines) {
            self.parse_line(line, &mut emit)?;
            lines = remaining;
        }
        self.extend_line(partial_line)
    }

    fn line_limit(&self) -> Limit {
        match self.validator.has_header() {
            true => LINE,
            false => FIRST_LINE,
        }
    }

    fn extend_line(&mut self, more: &[u8]) -> Result<(), HistoryError> {
        let appended = self.line_limit().append(&mut self.partial_line, more);
        appended.map_err(|error| self.error_at(1, error.into()))
    }

    /// Ends the input. Returns the truncation point if the last line is incomplete.
    ///
    /// # Errors
    /// The last line is malformed rather than truncated, or the header is missing.
    pub fn finish(mut self, mut emit: impl FnMut(Entry)) -> Result<Option<Truncation>, HistoryError> {
        let last = std::mem::take(&mut self.partial_line);
        if !last.is_empty() && is_truncated(&last) && self.validator.has_header() {
            return Ok(Some(Truncation { line: self.lines + 1, offset: self.offset }));
        }
        if !last.is_empty() {
            self.parse_line(&last, &mut emit)?;
        }
        if self.validator.has_header() { Ok(None) } else { Err(self.error_at(1, Problem::Empty)) }
    }

    /// Parses one line without its newline. Blank lines are skipped.
    fn parse_line(&mut self, line: &[u8], emit: &mut impl FnMut(Entry)) -> Result<(), HistoryError> {
        let checked = self.line_limit().check(line.len());
        checked.map_err(|error| self.error_at(1, error.into()))?;
        // Requests, responses and items stay text here, so the parser does not see their depth.
        if let Some(offset) = too_deep_at(line) {
            return Err(self.error_at(offset as u64 + 1, Exceeded::Limit(NESTING).into()));
        }
        let is_blank = || line.iter().all(u8::is_ascii_whitespace);
        match serde_json::from_slice::<Entry>(line) {
            Ok(entry) => {
                self.validate(&entry)?;
                emit(entry);
            }
            Err(_) if is_blank() => {}
            Err(error) => {
                let (column, problem) = error::classify(line, &error);
                let problem = self.explain_if_no_header(problem);
                return Err(self.error_at(column, problem));
            }
        }
        self.lines += 1;
        // Include the newline.
        self.offset += line.len() as u64 + 1;
        Ok(())
    }

    fn validate(&mut self, entry: &Entry) -> Result<(), HistoryError> {
        let is_newer_format = matches!(entry, Entry::History(header) if header.version > VERSION);
        let validated = match entry {
            Entry::History(header) if is_newer_format => Err(Problem::Newer { version: u64::from(header.version) }),
            entry => self.validator.validate(self.lines + 1, entry),
        };
        validated.map_err(|problem| self.error_at(1, problem))
    }

    /// A malformed line before the header most likely means that the file is not a history at all.
    fn explain_if_no_header(&self, problem: Problem) -> Problem {
        if self.validator.has_header() {
            return problem;
        }
        let reason = match problem {
            Problem::Json { reason } => format!("not JSON: {reason}"),
            Problem::NotAnEntry => "the first line is something else".to_owned(),
            Problem::UnknownKind { kind } => format!("the first line is a `{kind}`"),
            problem => return problem,
        };
        Problem::NoHistory { reason }
    }

    fn error_at(&self, column: u64, problem: Problem) -> HistoryError {
        HistoryError {
            place: Location { line: self.lines + 1, column, offset: self.offset + column.saturating_sub(1) },
            problem,
        }
    }
}

/// The first line without its newline, and what comes after it.
fn split_first_line(text: &[u8]) -> Option<(&[u8], &[u8])> {
    let newline = memchr(b'\n', text)?;
    let (line, remaining) = text.split_at_checked(newline)?;
    Some((line, remaining.get(1..)?))
}

/// Whether a line without a newline is a prefix of a valid entry.
fn is_truncated(line: &[u8]) -> bool {
    let fails_at_eof = |line: &[u8]| serde_json::from_slice::<Entry>(line).is_err_and(|error| error.is_eof());
    // `1.` is not a JSON number, but is a prefix of one.
    fails_at_eof(line) || fails_at_eof(&[line, b"0"].concat())
}
