//! Parse errors and their locations.

use std::fmt;

use lookback_files::limits::Exceeded;
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::history::{Entry, VERSION};

/// A parse error with its location.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{place}: {problem}")]
pub struct HistoryError {
    pub place: Location,
    /// The cause.
    pub problem: Problem,
}

/// A location in a history file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Location {
    /// The line, from 1.
    pub line: u64,
    /// The byte in the line at which parsing stopped, from 1.
    pub column: u64,
    /// The byte in the text, from 0.
    pub offset: u64,
}

impl fmt::Display for Location {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "line {}", self.line)?;
        if self.column > 1 {
            write!(formatter, ", column {}", self.column)?;
        }
        write!(formatter, " (byte {})", self.offset)
    }
}

/// Where a history ends in the middle of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Truncation {
    /// The truncated line, from 1.
    pub line: u64,
    /// The byte offset of that line.
    pub offset: u64,
}

/// The cause of a parse error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Problem {
    /// The input is empty, or has only blank lines.
    #[error(r#"nothing to read; a history begins with a line such as {{"history":{{"version":1}}}}"#)]
    Empty,
    /// The first line is not a history entry.
    #[error(r#"not a history ({reason}); a history begins with a line such as {{"history":{{"version":1}}}}"#)]
    NoHistory {
        /// What is wrong with the line.
        reason: String,
    },
    /// The first entry is not the header.
    #[error(r#"`{found}` before the header; a history begins with a line such as {{"history":{{"version":1}}}}"#)]
    NoHeader {
        /// The kind of the entry.
        found: &'static str,
    },
    /// The format is newer than this reader.
    #[error(
        "written by a newer Lookback (format {version}); this one reads up to {VERSION}: upgrade to a newer release"
    )]
    Newer {
        /// The version of the format.
        version: u64,
    },
    /// Format version 0, which does not exist.
    #[error("format 0 does not exist; the first is 1")]
    Version0,
    /// The line is not valid JSON.
    #[error("not JSON: {reason}; the line is damaged")]
    Json {
        /// What was expected.
        reason: String,
    },
    /// The line is too long, or nested too deeply.
    #[error(transparent)]
    Limit(#[from] Exceeded),
    /// The line is JSON, but not an entry.
    #[error(
        r#"not an entry; an entry is an object with one field that names its kind, such as {{"end":{{"at_us":7}}}}"#
    )]
    NotAnEntry,
    /// An entry of an unknown kind. It cannot be skipped, since it might change the meaning of other entries.
    #[error("an entry of the unknown kind `{kind}`; known are {}", KINDS.join(", "))]
    UnknownKind { kind: String },
    /// An entry with missing or invalid members.
    #[error("not a `{kind}`: {reason}")]
    Form {
        kind: &'static str,
        /// What is wrong.
        reason: String,
    },
    /// A second header: two histories in one file.
    #[error("a second header; a file holds one history")]
    SecondHeader,
    /// An entry after the `end` entry.
    #[error("`{found}` after the `end` of line {end_line}; nothing happens after the end")]
    AfterEnd {
        /// The kind of the entry.
        found: &'static str,
        /// The line of the `end` entry.
        end_line: u64,
    },
    /// Two calls with one id.
    #[error("a second call with id {id}; ids are unique")]
    CallTwice { id: u64 },
    /// Two backups, restores or exports have the same id.
    #[error("a second artefact with id {id}; ids are unique")]
    ArtefactTwice { id: u64 },
    /// An entry refers to a call that no earlier line defines.
    #[error("this `{found}` names call {id}, and no line before it is the call")]
    NoSuchCall {
        /// The kind of the entry.
        found: &'static str,
        id: u64,
    },
    /// Two returns of one call.
    #[error("a second return of call {id}; a call returns once")]
    ReturnTwice { id: u64 },
    /// A return is timestamped before its call.
    #[error("call {id} returns at {at_us}, before it was made at {called_us}")]
    ReturnBeforeCall {
        id: u64,
        /// When the call returned, in microseconds.
        at_us: i64,
        /// When the call was made, in microseconds.
        called_us: i64,
    },
    /// A return has no outcome, or conflicting ones.
    #[error("the return of call {id} {has}; give it `out`, `error` (with or without `out`) or `uncertain`")]
    Outcome {
        id: u64,
        /// A description of the defect.
        has: &'static str,
    },
    /// A timestamp is further out of order than a delay in logging explains.
    #[error(
        "at_us is {at_us}, {} us before {latest_us} of line {latest_line}; \
         lines may come late by at most {} us",
        latest_us.saturating_sub(*at_us),
        super::order::LOGGING_DELAY_US_MAX
    )]
    Backwards {
        /// The time of this line, in microseconds.
        at_us: i64,
        /// The latest time of any earlier line, in microseconds.
        latest_us: i64,
        /// The line with that latest time.
        latest_line: u64,
    },
    /// A time that is out of range.
    #[error(
        "{member} is {us}: times are microseconds between -{max} and {max}",
        max = super::order::TIME_US_MAX
    )]
    Range {
        /// The name of the JSON member, such as `at_us`.
        member: &'static str,
        /// The time.
        us: i64,
    },
    /// The clock is moved back.
    #[error("the clock is moved by {moved_us} us; a clock moves forwards only")]
    ClockBack {
        /// By how much, in microseconds.
        moved_us: i64,
    },
    /// The lower bound of a clock offset estimate exceeds the upper bound.
    #[error("offset_us_min {min} is above offset_us_max {max}")]
    Estimate {
        /// The lower bound.
        min: i64,
        /// The upper bound.
        max: i64,
    },
}

/// The kinds of entries, as they are written.
const KINDS: [&str; 9] = ["history", "table", "call", "return", "artefact", "fault", "clock", "estimate", "end"];

impl Entry {
    /// The name of the entry's kind, as it is written.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::History(_) => "history",
            Self::Table(_) => "table",
            Self::Call(_) => "call",
            Self::Return(_) => "return",
            Self::Artefact(_) => "artefact",
            Self::Fault(_) => "fault",
            Self::Clock(_) => "clock",
            Self::Estimate(_) => "estimate",
            Self::End(_) => "end",
        }
    }
}

/// Classifies the parse error of a line; returns its column and cause.
pub(super) fn classify(line: &[u8], error: &serde_json::Error) -> (u64, Problem) {
    if let Err(error) = std::str::from_utf8(line) {
        let invalid_offset = error.valid_up_to();
        let byte = line.get(invalid_offset).copied().unwrap_or_default();
        let reason = format!("the byte 0x{byte:02x} is not UTF-8 (save the file as UTF-8)");
        return (invalid_offset as u64 + 1, Problem::Json { reason });
    }
    if let Err(error) = serde_json::from_slice::<IgnoredAny>(line) {
        return (column(&error), Problem::Json { reason: reason(&error) });
    }
    let (column, reason) = (column(error), reason(error));
    let Some(kind) = only_member(line) else {
        return (column, Problem::NotAnEntry);
    };
    let Some(kind) = KINDS.into_iter().find(|known| *known == kind) else {
        return (1, Problem::UnknownKind { kind });
    };
    match version(line) {
        Some(version) if version > u64::from(VERSION) => (1, Problem::Newer { version }),
        _ => (column, Problem::Form { kind, reason }),
    }
}

fn column(error: &serde_json::Error) -> u64 {
    (error.column() as u64).max(1)
}

/// The message without serde's location, which is always line 1.
fn reason(error: &serde_json::Error) -> String {
    let text = error.to_string();
    match text.rfind(" at line ") {
        Some(end) => text.get(..end).unwrap_or(&text).to_owned(),
        None => text,
    }
}

/// The name of an object's only member.
fn only_member(line: &[u8]) -> Option<String> {
    let members: std::collections::BTreeMap<String, IgnoredAny> = serde_json::from_slice(line).ok()?;
    let mut names = members.into_keys();
    names.next().filter(|_| names.next().is_none())
}

/// The version in a header, even if its other members cannot be parsed.
fn version(line: &[u8]) -> Option<u64> {
    #[derive(Deserialize)]
    struct Line {
        history: Versioned,
    }
    #[derive(Deserialize)]
    struct Versioned {
        version: u64,
    }
    let line: Line = serde_json::from_slice(line).ok()?;
    Some(line.history.version)
}
