//! The event log: what a run did, the same for the same seed.
//!
//! Its digest covers the calls and the events. What is logged only for a trace stays outside it, so a seed has one
//! digest.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::{self, Write as _};

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::{Operation, Request};
use serde_json::value::RawValue;

use crate::runtime;
use crate::system::CallResult;

/// How much of a log is kept.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Only the digest and the counts.
    #[default]
    Digest,
    /// Faults, elections and jobs.
    Events,
    /// Also each call, and frequent events such as messages and uploads.
    Trace,
}

/// Something that has happened, other than a client's call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// In microseconds since the run began.
    pub at_us: i64,
    /// Who did it, such as a node.
    pub actor: String,
    pub kind: String,
    pub details: String,
}

/// One attempt at a call, also of those that the history leaves out.
#[derive(Clone, Debug)]
pub struct Exchange {
    /// Both in microseconds since the run began.
    pub sent_us: i64,
    pub returned_us: i64,
    pub client: u32,
    pub operation: Operation,
    pub input: Box<RawValue>,
    /// `None` if no response arrived.
    pub result: Option<Result<Box<RawValue>, ServiceError>>,
    /// What faults did to it.
    pub remarks: Vec<String>,
}

/// An entry of a kept log.
#[derive(Clone, Debug)]
pub enum Logged {
    Event(Event),
    /// It stands where the request was sent.
    Call(Exchange),
}

/// The log of a run.
#[derive(Debug)]
pub struct EventLog {
    level: Level,
    hasher: RefCell<crc32fast::Hasher>,
    /// Where an event is formatted for the digest.
    buffer: RefCell<String>,
    summary: RefCell<LogSummary>,
}

/// A finished event log.
#[derive(Clone, Debug, Default)]
pub struct LogSummary {
    pub digest: u32,
    /// The number of calls and events in the digest.
    pub lines: u64,
    /// As many entries as the level asks for.
    pub entries: Vec<Logged>,
    /// The number of calls of each operation and of events of each kind, as far as they are in the digest.
    pub counts: BTreeMap<String, u64>,
}

/// A call that is under way.
pub(crate) struct SentCall {
    client: u32,
    operation: Operation,
    /// Its position among the entries, if it is kept.
    position: Option<usize>,
}

impl EventLog {
    /// An empty log.
    pub fn new(level: Level) -> Self {
        Self { level, hasher: RefCell::default(), buffer: RefCell::default(), summary: RefCell::default() }
    }

    /// Logs and counts an event.
    pub fn event(&self, actor: impl fmt::Display, kind: &str, details: fmt::Arguments<'_>) {
        self.count(kind, format_args!("{actor} {details}"));
        if self.level >= Level::Events {
            self.keep(actor, kind, details);
        }
    }

    /// Whether trace events are logged.
    pub fn is_tracing(&self) -> bool {
        self.level >= Level::Trace
    }

    /// Logs an event that only a trace shows.
    pub fn trace(&self, actor: impl fmt::Display, kind: &str, details: fmt::Arguments<'_>) {
        if self.is_tracing() {
            self.keep(actor, kind, details);
        }
    }

    pub(crate) fn sent(&self, client: u32, request: &Request) -> SentCall {
        let operation = request.operation();
        let position = self.is_tracing().then(|| {
            let entries = &mut self.summary.borrow_mut().entries;
            entries.push(Logged::Call(Exchange {
                sent_us: runtime::elapsed_us(),
                returned_us: runtime::elapsed_us(),
                client,
                operation,
                input: request.to_raw_json(),
                result: None,
                remarks: Vec::new(),
            }));
            entries.len() - 1
        });
        SentCall { client, operation, position }
    }

    pub(crate) fn returned(&self, call: SentCall, result: &CallResult, remarks: Vec<String>) {
        let outcome = match result {
            Some(Ok(_)) => "ok",
            Some(Err(error)) => error.code.name(),
            None => "no response",
        };
        self.count(call.operation.name(), format_args!("{} {outcome}", call.client));
        let entries = &mut self.summary.borrow_mut().entries;
        if let Some(Logged::Call(exchange)) = call.position.and_then(|it| entries.get_mut(it)) {
            exchange.returned_us = runtime::elapsed_us();
            exchange.result = result.clone().map(|it| it.map(|body| body.to_raw_json()));
            exchange.remarks = remarks;
        }
    }

    /// Adds bytes to the digest alone.
    pub(crate) fn digest(&self, bytes: &[u8]) {
        self.hasher.borrow_mut().update(bytes);
    }

    /// Finishes the log.
    pub fn take(&self) -> LogSummary {
        LogSummary { digest: self.hasher.take().finalize(), ..self.summary.take() }
    }

    /// Counts something, and adds it to the digest.
    pub(crate) fn count(&self, kind: &str, details: fmt::Arguments<'_>) {
        let mut summary = self.summary.borrow_mut();
        summary.lines += 1;
        match summary.counts.get_mut(kind) {
            Some(count) => *count += 1,
            None => drop(summary.counts.insert(kind.to_owned(), 1)),
        }
        let mut line = self.buffer.borrow_mut();
        line.clear();
        // Writing to memory does not fail.
        let _written = writeln!(line, "{} {kind} {details}", runtime::elapsed_us());
        self.digest(line.as_bytes());
    }

    fn keep(&self, actor: impl fmt::Display, kind: &str, details: fmt::Arguments<'_>) {
        self.summary.borrow_mut().entries.push(Logged::Event(Event {
            at_us: runtime::elapsed_us(),
            actor: actor.to_string(),
            kind: kind.to_owned(),
            details: details.to_string(),
        }));
    }
}
