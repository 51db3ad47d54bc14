//! An error located in a case file: the file, the line and the column, and what to do.

use lookback_files::limits::Exceeded;
use miette::{Diagnostic, LabeledSpan, NamedSource, SourceCode};

use super::locate::JsonSpans;
use super::walk::Problem;

/// Longer lines are not shown: they would fill the screen, and beyond column 65,535 the renderer panics.
const SHOWN_LINE_BYTES_MAX: usize = 1_000;
/// A message may quote a value of any length.
const MESSAGE_CHARS_MAX: usize = 1_000;

/// An invalid case file.
#[derive(Debug, thiserror::Error)]
#[error("{file}:{line}:{column}: {message}")]
pub struct CaseError {
    /// The file, as given.
    pub file: String,
    /// The line, starting at 1.
    pub line: usize,
    /// The column in characters, starting at 1.
    pub column: usize,
    /// What is wrong.
    pub message: String,
    /// How to fix it.
    pub help: String,
    source_code: Option<NamedSource<String>>,
    offset: usize,
    length: usize,
}

impl CaseError {
    /// The error for a problem at a JSON pointer.
    pub(crate) fn at_pointer(file: &str, text: &str, problem: &Problem) -> Self {
        let (offset, length) = JsonSpans::of(text).find(&problem.pointer).unwrap_or((0, 1));
        // Only the start of a long value is underlined, to keep the diagnostic readable.
        Self::at_offset(file, text, offset, length.min(60), problem)
    }

    /// The error for a text that is not JSON.
    pub(crate) fn not_json(file: &str, text: &str, error: &serde_json::Error) -> Self {
        let line_start: usize = text.split_inclusive('\n').take(error.line().saturating_sub(1)).map(str::len).sum();
        let offset = (line_start + error.column().saturating_sub(1)).min(text.len());
        let message = format!("this is not JSON: {error}");
        let problem = Problem::new("", message, "fix the syntax at this place");
        Self::at_offset(file, text, offset, 1, &problem)
    }

    pub(super) fn beyond_limit(file: &str, text: &str, offset: usize, why: Exceeded) -> Self {
        let problem = Problem::new("", why.to_string(), super::size::HELP);
        Self::at_offset(file, text, offset, 1, &problem)
    }

    fn at_offset(file: &str, text: &str, offset: usize, length: usize, problem: &Problem) -> Self {
        let offset = text.floor_char_boundary(offset);
        let length = text.ceil_char_boundary(offset + length) - offset;
        let (before, rest) = text.split_at(offset);
        let line = before.matches('\n').count() + 1;
        let column = before.chars().rev().take_while(|it| *it != '\n').count() + 1;
        // The renderer shows the marked lines and their neighbours.
        let marked_lines = rest.get(..length).unwrap_or_default().split('\n').count();
        let mut shown = text.split('\n').skip(line.saturating_sub(2)).take(marked_lines + 2);
        let is_shown = !text.is_empty() && shown.all(|it| it.len() <= SHOWN_LINE_BYTES_MAX);
        Self {
            file: file.to_owned(),
            line,
            column,
            message: lookback_client::shortened(&problem.message, MESSAGE_CHARS_MAX),
            help: problem.help.clone(),
            source_code: is_shown.then(|| NamedSource::new(file, text.to_owned())),
            offset,
            length,
        }
    }
}

impl Diagnostic for CaseError {
    fn help<'a>(&'a self) -> Option<Box<dyn std::fmt::Display + 'a>> {
        Some(Box::new(&self.help))
    }

    fn source_code(&self) -> Option<&dyn SourceCode> {
        Some(self.source_code.as_ref()?)
    }

    fn labels(&self) -> Option<Box<dyn Iterator<Item = LabeledSpan> + '_>> {
        Some(Box::new(std::iter::once(LabeledSpan::new(Some("here".to_owned()), self.offset, self.length))))
    }
}
