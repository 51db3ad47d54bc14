//! The event log: what a run did, line by line, the same for the same seed.
//!
//! ```text
//! lookback-sim events 1 seed 7
//!   0.002140 n2       lead         group 3 term 1
//! ```
//!
//! The columns are the elapsed virtual time in seconds, the actor, the kind of event, and details. A digest of all lines is
//! always computed; the text is kept only on request.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt::{self, Write as _};

use crate::runtime;

/// The version of the lines' format.
pub const VERSION: u32 = 1;

/// How much is logged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Faults, elections, jobs, calls.
    #[default]
    Events,
    /// Also frequent, low-level events, such as uploads of log segments.
    Trace,
}

/// The log of a run.
#[derive(Debug)]
pub struct EventLog {
    level: Level,
    keeps_text: bool,
    text: RefCell<String>,
    digest: RefCell<crc32fast::Hasher>,
    lines: Cell<u64>,
    counts: RefCell<BTreeMap<String, u64>>,
}

/// A finished event log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogSummary {
    /// A digest of all lines.
    pub digest: u32,
    /// How many lines there were.
    pub lines: u64,
    /// The text; empty unless it was requested.
    pub text: String,
    /// The number of events of each kind, excluding trace events.
    pub counts: BTreeMap<String, u64>,
}

impl EventLog {
    /// An empty log.
    pub fn new(seed: u64, level: Level, keeps_text: bool) -> Self {
        let log = Self {
            level,
            keeps_text,
            text: RefCell::default(),
            digest: RefCell::default(),
            lines: Cell::new(0),
            counts: RefCell::default(),
        };
        log.append_line(format_args!("lookback-sim events {VERSION} seed {seed}"));
        log
    }

    /// Logs and counts an event.
    pub fn event(&self, actor: impl fmt::Display, kind: &str, details: fmt::Arguments<'_>) {
        let mut counts = self.counts.borrow_mut();
        match counts.get_mut(kind) {
            Some(count) => *count += 1,
            None => {
                counts.insert(kind.to_owned(), 1);
            }
        }
        self.line(actor, kind, details);
    }

    fn line(&self, actor: impl fmt::Display, kind: &str, details: fmt::Arguments<'_>) {
        let us = runtime::elapsed_us();
        let (seconds, micros) = (us / 1_000_000, us % 1_000_000);
        // Padding works for strings, but not for every `Display` implementation.
        let actor = actor.to_string();
        self.append_line(format_args!(
            "{seconds:>7}.{micros:06} {actor:<8} {kind:<12} {details}"
        ));
    }

    /// Whether trace events are logged.
    pub fn is_tracing(&self) -> bool {
        self.level >= Level::Trace
    }

    /// Logs an event at the trace level.
    pub fn trace(&self, actor: impl fmt::Display, kind: &str, details: fmt::Arguments<'_>) {
        if self.is_tracing() {
            self.line(actor, kind, details);
        }
    }

    /// Finishes the log.
    pub fn take(&self) -> LogSummary {
        LogSummary {
            digest: self.digest.borrow().clone().finalize(),
            lines: self.lines.get(),
            text: self.text.take(),
            counts: self.counts.take(),
        }
    }

    fn append_line(&self, line: fmt::Arguments<'_>) {
        self.lines.set(self.lines.get() + 1);
        let mut text = self.text.borrow_mut();
        let line_start = text.len();
        // Writing to memory does not fail.
        let _written = writeln!(text, "{line}");
        let added = text.as_bytes().get(line_start..).unwrap_or_default();
        self.digest.borrow_mut().update(added);
        if !self.keeps_text {
            text.clear();
        }
    }
}
