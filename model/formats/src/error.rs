//! Errors in export files.

use std::io;

/// An export file, or the API's description of an export or import, is malformed.
#[derive(Debug, thiserror::Error)]
pub enum FormatError {
    /// An invalid line in a data file or a manifest.
    #[error("line {line}: {what}")]
    Line {
        /// The line number, starting at 1.
        line: u64,
        /// The reason.
        what: String,
    },
    /// An error without a line number: an invalid object or export description.
    #[error("{0}")]
    Whole(String),
    /// Reading or decompression failed.
    #[error("cannot be read: {0}")]
    Read(#[from] io::Error),
}
