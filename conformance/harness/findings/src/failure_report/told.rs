//! What a finding keeps of the run's *journal* (its log of events), so that its failure report can be printed later.
//!
//! `journal::events` attaches a [`Context`] to a finding, and `failure_report::events` asks it for the *events*, the
//! calls that a report prints. These depend on which wrong item the report takes as its example, and that may change
//! after the run. So the calls themselves are kept, unless they are too large.

use lookback_client::Operation;
use lookback_reporting::failure_report::Event;
use serde_json::Value;

use super::calls::ReportCalls;
use super::{ReportClock, keys};
use crate::finding::Finding;

/// A finding keeps the requests and files of its case only up to this size, because a run may have hundreds of
/// failures.
const KEPT_BYTES_MAX: usize = 512 << 10;

/// The calls that have led to a finding.
pub struct Context {
    kept: Kept,
    pub(super) cause: Option<EarlierCause>,
    pub(super) clock: ReportClock,
}

enum Kept {
    /// From these, the failure report of any wrong item can be built.
    Calls(ReportCalls),
    /// The calls were larger than [`KEPT_BYTES_MAX`], so the events were chosen at once.
    Events {
        /// The key of the item that was the finding's example at that time.
        key: Option<Value>,
        /// The events for that item.
        of_key: Vec<Event>,
        /// The events for any other item. They were chosen without its key, so many writes are only counted.
        of_others: Vec<Event>,
    },
}

/// What an earlier call says about a finding, beyond its own step.
#[derive(Debug, PartialEq, Eq)]
pub enum EarlierCause {
    /// A table is missing because the call that should have made it was rejected.
    FailedCreation { operation: Operation, error: String, message: String },
    /// A listing has a backup that was deleted.
    DeletedBackup,
}

impl Context {
    pub fn new(calls: ReportCalls, cause: Option<EarlierCause>, clock: ReportClock, finding: &Finding) -> Self {
        let kept = if calls.size_bytes() <= KEPT_BYTES_MAX {
            Kept::Calls(calls)
        } else {
            let key = keys::of_example(finding);
            Kept::Events { key: key.cloned(), of_key: calls.events(key), of_others: calls.events(None) }
        };
        Self { kept, cause, clock }
    }

    /// The events of the failure report about the item with this key, if there is one.
    pub(super) fn events(&self, wrong_key: Option<&Value>) -> Vec<Event> {
        match &self.kept {
            Kept::Calls(calls) => calls.events(wrong_key),
            Kept::Events { key, of_key, .. } if key.as_ref() == wrong_key => of_key.clone(),
            Kept::Events { of_others, .. } => of_others.clone(),
        }
    }
}

/// Compares the events, and not the requests, because the names of tables in those differ from run to run.
impl PartialEq for Context {
    fn eq(&self, other: &Self) -> bool {
        self.events(None) == other.events(None)
    }
}

impl Eq for Context {}

impl std::fmt::Debug for Context {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_list().entries(self.events(None)).finish()
    }
}
