//! Errors of the state file of `--resume`.

use std::path::PathBuf;

/// Why a state file cannot be used. The file is left unchanged.
#[derive(Debug, thiserror::Error)]
pub enum ResumeError {
    /// Another process holds the file's lock.
    #[error("{path} is in use by another lookback process{who}; wait for its end, or give another FILE")]
    InUse {
        path: PathBuf,
        /// The lock holder as a message fragment, such as ` (process 12)`; empty if unknown.
        who: String,
    },
    /// The file cannot be read, locked or written.
    #[error("{path}: {reason}; fix that, or give another FILE")]
    Io {
        /// The file that could not be used.
        path: PathBuf,
        /// The operating system's error.
        reason: String,
    },
    /// The state file is truncated or corrupted.
    #[error(
        "{path}:{place}: damaged: {reason}; it was left as it is: put a copy of it back, or give another FILE and delete what \
         the run has made (lookback sweep --prefix lb-r)"
    )]
    Damaged {
        path: PathBuf,
        /// The position of the damage: a line, or a line and a column.
        place: String,
        /// What is wrong there.
        reason: String,
    },
    /// The file is not a state file.
    #[error("{path}:1: this is not a --resume state file; it was left as it is: give another FILE")]
    NotOurs { path: PathBuf },
    /// A later version of this program wrote the file.
    #[error(
        "{path}:3: version {version} of the format, written by {tool}, and this program knows version {known}; use that program, \
         or give another FILE"
    )]
    Newer {
        path: PathBuf,
        /// The file's format version.
        version: u64,
        /// The name and version of the program that wrote the file.
        tool: String,
        /// The newest version that this program reads.
        known: u64,
    },
    /// The file belongs to another target.
    #[error(
        "{path}: /state/about/{member} is {theirs}, and this run's is {ours}; give the options of the run that began it, or \
         another FILE"
    )]
    Foreign {
        path: PathBuf,
        /// The field of the target's identity that differs, such as `region`.
        member: &'static str,
        /// The value in the file.
        theirs: String,
        /// The value of this run.
        ours: String,
    },
}

impl From<ResumeError> for lookback_command::CommandError {
    fn from(error: ResumeError) -> Self {
        Self(format!("--resume {error}"))
    }
}
