//! The journal: an ordered log of everything that happened in one attempt at a case.
//!
//! The runner, which sends the steps of a case to the service, only appends [`Fact`]s to it. Everything else is
//! computed from them:
//!
//! | module | what it computes |
//! | --- | --- |
//! | [`mismatches`] | the failures, and the comparisons of items that they have prevented |
//! | [`result`] | the verdict |
//! | [`check_log`] | which checks ran, for the comparison of two builds |
//! | [`events`] | the few requests that a report shows to explain a failure |
//! | [`tracker`](crate::tracker) | what was written to each table |
//!
//! A *job* is a backup, a restore, an export or an import. A case with a very long wait may be *suspended*: its state
//! is saved, and a later invocation of Lookback *resumes* it.

mod assertions;
mod check_log;
mod events;
mod feeds;
pub mod mismatches;
mod relevance;
mod result;
mod split;
mod timeline;
pub mod wire;

use std::collections::BTreeSet;
use std::sync::Arc;

use lookback_client::s3::S3Error;
use lookback_client::{Operation, Unreachable};
use lookback_findings::failure_report::S3File;
use lookback_findings::finding::{Findings, StepId};
use lookback_findings::verdict::Observed;
use lookback_findings::verdict::check_log::{CheckSubject, LoggedExchange, NotCompared};
use lookback_findings::verdict::reason::{Reason, ReasonKind};
use serde_json::Value;

use crate::tracker::evidence::TableEvidence;
use mismatches::Mismatches;

#[derive(Debug, Default)]
pub struct Journal {
    /// Each fact with the step in which it occurred.
    entries: Vec<(StepId, Fact)>,
}

/// One entry of the journal: something that a step did or observed.
#[derive(Debug)]
pub enum Fact {
    /// One try of a request, whichever part of the run has sent it.
    Call(SentCall),
    /// A step is about to send this request. This is noted once, whereas each try is a `Call`.
    Requested(Arc<lookback_client::Request>),
    /// The response to the last try of the preceding `Requested`.
    Responded {
        /// The type of its error; `None` if it has succeeded.
        error: Option<String>,
        /// The message of that error.
        message: Option<String>,
        /// The ARN of the job that the request has started.
        job: Option<String>,
    },
    /// A step has put this object into S3.
    Uploaded(Arc<S3File>),
    /// The lines of the data files of an export whose items are wrong.
    Downloaded(Arc<S3File>),
    /// The case has waited for so many seconds.
    Waited(f64),
    /// The service's time, in seconds.
    ClockShowed(f64),
    /// The time at which the service says that it has just created a table, in seconds.
    TableCreatedAt(f64),
    /// A later step will use this number or text of a response, which the JSON pointer leads to.
    Bound(String, Value),
    /// The name and value of something that was read from a clock, or from the state that cases share. A recording
    /// needs these to replay the run.
    Input(String, Value),
    /// Something that the [tracker](crate::tracker) needs to know.
    Evidence(TableEvidence),
    /// The request and the response by which the step is judged.
    Exchange(LoggedExchange),
    /// A check has run, and the [`CheckSubject`] says what it has examined. It has passed unless a `Wrong` says
    /// otherwise. The set has the keys, in their canonical text form, of the items that it could not judge.
    Checked(CheckSubject, BTreeSet<String>),
    /// The service has behaved differently from what was expected, and the case goes on.
    Wrong(FindingRole, Findings),
    /// A response that is not judged, because the right one is not known.
    Observed(String),
    /// The most recent failure prevented a comparison of items.
    NotCompared(Gap),
    /// The fields of a response were not [compared](lookback_differential_fields::fields) with the reference model's,
    /// for this reason.
    FieldsNotCompared(NotCompared),
    /// The files of an export could not be read, so its format is not judged.
    UnreadExport,
    /// The case's variable of this name has no value, because the step that sets it has failed. Requests that need it
    /// are not sent.
    Unbound(String),
    /// The case ends at an invalid request that was not rejected.
    NotRejected {
        /// Whether a rerun can observe what the request does to the items.
        can_be_watched: bool,
    },
    /// Writes to the generated items with these keys did not go as planned, so it is unknown what those items should
    /// be.
    Diverged(Vec<String>),
    /// A restore, an export or an import has started. Later steps refer to it by one of these names: its ARN, or its
    /// table.
    StartedJob(Vec<String>),
    /// The step describes the job with this ARN.
    DescribedJob(String),
    /// The step accesses a table or the files of an export, which a job may have created.
    Used {
        /// Identifies the table or the export, as in `StartedJob`.
        name: String,
        /// Whether the step compares their items.
        compares: bool,
    },
    /// The case has run without these kinds of secondary index.
    Omitted(Vec<&'static str>),
    /// A suspended case is resumed, with the results that the earlier invocation saved.
    Resumed {
        mismatches: Mismatches,
        observed: Vec<Observed>,
        /// By how many seconds this invocation has missed the deadline for resuming.
        late_s: f64,
    },
    /// The case has run its last step, or has stopped early.
    Ended(Result<(), Stop>),
    /// The deletion of the case's resources begins.
    CleanUp,
}

/// One try of a request.
#[derive(Debug)]
pub struct SentCall {
    pub sender: Sender,
    pub operation: Operation,
    pub is_ok: bool,
    /// The raw request and its response. Only a recorded run keeps them, because they add up to all the items of a
    /// case.
    pub wire: Option<Box<(wire::RecordedRequest, Result<wire::Received, S3Error>)>>,
}

/// Which part of the run sent a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sender {
    /// A step of the case.
    Step,
    /// The runner, which reads source tables to decide what to blame for a failure. These requests are not part of the
    /// case.
    SourceScan,
    /// A request to S3, a read of the service's clock, or the clean-up.
    Other,
}

/// Whether a finding fails its case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FindingRole {
    /// An expectation of a step is not met, which fails the case.
    Fails,
    /// A *relation* is broken: a rule that all responses must satisfy, whatever their steps expect. That fails the case
    /// too, but is reported only if no step reports the same.
    Relation,
    /// The finding does not fail the case, and matters only when two builds of a service are compared. It is a
    /// regression if the earlier build, the *baseline*, does not have it.
    BesideBaseline,
}

/// A comparison of items that a failure has prevented.
#[derive(Clone, Debug, Default)]
pub struct Gap {
    /// Why a restore, an export or an import has returned no items, if that is the reason.
    pub blocking_cause: Option<String>,
    /// Whether the case goes on, so that only the comparison of this step is lost.
    pub continues: bool,
}

/// The reason why a case ends early.
#[derive(Clone, Debug)]
pub enum Stop {
    /// An expectation did not hold.
    Fail(Findings),
    /// Later steps depend on a mismatch that is already recorded.
    Blocked,
    /// The target does not offer a capability that the case needs.
    Unsupported(Reason),
    /// A throttle, time-out or similar event prevents a verdict.
    Indeterminate(Reason),
    /// The target never reached the state that the case tests.
    StateNotReached(Reason),
    /// The case has missed the transient status that it tests.
    StatusMissed(Reason),
    /// The response differs from behaviour observed on DynamoDB, but no documentation promises that behaviour.
    NotPromised(Reason),
    /// The step takes so long that a later invocation must resume it.
    Suspend(Suspension),
    /// The target is unreachable, which ends the whole run.
    TargetLost(String),
}

/// The reason for suspending a case.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Suspension {
    /// A `wait_s` step with `left_s` seconds to go.
    Wait { left_s: f64 },
    /// A poll that has used `polled_s` seconds of its time limit, `within_s`.
    Poll { polled_s: f64, within_s: f64 },
}

impl From<TableEvidence> for Fact {
    fn from(evidence: TableEvidence) -> Self {
        Self::Evidence(evidence)
    }
}

impl Stop {
    pub fn state_not_reached(why: impl std::fmt::Display) -> Self {
        Self::StateNotReached(ReasonKind::StateNotReached.because(why))
    }
}

impl From<Unreachable> for Stop {
    fn from(error: Unreachable) -> Self {
        Self::Indeterminate(ReasonKind::of_unreachable(&error).because(error))
    }
}

impl Journal {
    pub fn note(&mut self, step: StepId, fact: Fact) {
        self.entries.push((step, fact));
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub fn into_entries(self) -> Vec<(StepId, Fact)> {
        self.entries
    }

    fn facts(&self) -> impl Iterator<Item = &Fact> {
        self.entries.iter().map(|(_, fact)| fact)
    }

    /// The requests that the steps have made so far.
    pub fn requests(&self) -> Vec<Arc<lookback_client::Request>> {
        let request = |fact: &Fact| match fact {
            Fact::Requested(request) => Some(request.clone()),
            _ => None,
        };
        self.facts().filter_map(request).collect()
    }

    /// The failures that did not end the case, including those from before a suspension.
    pub fn failures(&self) -> impl Iterator<Item = &Findings> {
        let mut failures = Vec::new();
        for fact in self.facts() {
            match fact {
                Fact::Wrong(FindingRole::Fails, findings) => failures.push(findings),
                Fact::Resumed { mismatches, .. } => failures.extend(&mismatches.failures),
                _ => {}
            }
        }
        failures.into_iter()
    }

    /// Whether a variable has no value because the step that should have set it has failed.
    pub fn is_unbound(&self, name: &String) -> bool {
        self.facts().any(|fact| match fact {
            Fact::Unbound(unbound) => unbound == name,
            Fact::Resumed { mismatches, .. } => mismatches.unbound.contains(name),
            _ => false,
        })
    }

    /// The responses that are not judged, because the right ones are not known.
    pub fn observed(&self) -> Vec<Observed> {
        let mut all = Vec::new();
        for (step, fact) in &self.entries {
            match fact {
                Fact::Observed(answer) => all.push(Observed { step: step.name(), answer: answer.clone() }),
                Fact::Resumed { observed, .. } => all.extend_from_slice(observed),
                _ => {}
            }
        }
        all
    }

    /// By how many seconds a suspended case has missed the deadline for resuming, or 0.
    pub fn late_s(&self) -> f64 {
        for fact in self.facts() {
            if let Fact::Resumed { late_s, .. } = fact {
                return *late_s;
            }
        }
        0.0
    }
}

#[cfg(test)]
mod tests;
