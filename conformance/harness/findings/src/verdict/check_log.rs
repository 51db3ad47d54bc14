//! The *check log*: each check that a run has made, including those that passed. A *check* is one thing that a step
//! judges, such as its response. The comparison with a *baseline* (another build of the service) needs the log to
//! distinguish a step that passed from one that was never judged. No file keeps it.

use std::collections::{BTreeMap, BTreeSet};

use lookback_client::Operation::{self, CreateTable};
use lookback_client::{Answer, Request};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::finding::{Aspect, Finding, Findings, Place, Read, RecoveryPath};

/// Identifies a check within its case. It is the same on every service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CheckId {
    /// See [`crate::finding::StepId::position`].
    pub position: String,
    pub subject: CheckSubject,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CheckSubject {
    /// The response of the step, or the items that it compares.
    Step,
    /// A further way of reading those items, or of reading their source.
    Read(Read, Aspect),
    /// All calls of this operation, because timing decides at which of them a defect shows.
    Calls(String),
}

impl CheckSubject {
    pub fn of_read(read: &Read, aspect: Aspect) -> Self {
        match *read == Read::default() && aspect == Aspect::default() {
            true => Self::Step,
            false => Self::Read(read.clone(), aspect),
        }
    }
}

impl CheckId {
    pub fn of_step(position: impl Into<String>) -> Self {
        Self { position: position.into(), subject: CheckSubject::Step }
    }

    /// The check that has led to a finding.
    pub fn of(finding: &Finding) -> Self {
        let (step, position) = (&finding.step, finding.step.position.clone());
        match &finding.place {
            _ if step.index.is_none() && !position.is_empty() => {
                Self { position, subject: CheckSubject::Calls(step.operation().to_string()) }
            }
            Place::Read(read) => Self { position, subject: CheckSubject::of_read(read, finding.aspect) },
            _ => Self::of_step(position),
        }
    }

    /// Whether the check runs alongside the steps, so that a run has made it if the run has come far enough.
    pub fn is_incidental(&self) -> bool {
        matches!(self.subject, CheckSubject::Calls(_) | CheckSubject::Read(_, Aspect::Source))
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct LoggedCheck {
    /// Whether the check has led to a finding. If the run withdraws that finding later, the check has no result.
    pub has_findings: bool,
    /// The canonical keys of the items that it says nothing about, because an earlier check has found them wrong.
    pub unchecked_keys: BTreeSet<String>,
}

/// A restore, an export or an import.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LoggedJob {
    /// Its ARN, and the name of its table.
    pub names: Vec<String>,
    /// The positions of the steps that start it, describe it, and first compare its items.
    pub steps: Vec<String>,
    pub is_compared: bool,
}

/// A request and its response. Long bodies are truncated.
#[derive(Clone, Debug, PartialEq)]
pub struct LoggedExchange {
    pub operation: Operation,
    pub request: String,
    /// The status and the body.
    pub response: Option<(u16, String)>,
}

impl LoggedExchange {
    const KEPT_BYTES_MAX: usize = 4_096;

    pub fn of(request: &Request, answer: Option<&Answer>) -> Self {
        let kept = |body: &[u8]| String::from_utf8_lossy(body.get(..Self::KEPT_BYTES_MAX).unwrap_or(body)).into_owned();
        Self {
            operation: request.operation,
            request: kept(&request.body),
            response: answer.map(|it| (it.raw.status, kept(&it.raw.body))),
        }
    }

    pub fn request_text(&self) -> String {
        format!("{} {}", self.operation, self.request)
    }

    /// The body of the response, unless it is truncated.
    pub fn json(&self) -> Option<Value> {
        self.response.as_ref()?.1.parse().ok()
    }
}

/// Which requests a run has sent.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SentRequests {
    /// For each operation, the steps that have sent it, and whether it has succeeded there.
    by_operation: BTreeMap<Operation, BTreeMap<String, bool>>,
    /// Whether the run has come to the end of its case.
    pub is_complete: bool,
    /// The operation that has crashed the service.
    pub fatal: Option<String>,
}

impl SentRequests {
    pub fn note(&mut self, operation: Operation, position: String, has_succeeded: bool) {
        let steps = self.by_operation.entry(operation).or_default();
        *steps.entry(position).or_default() |= has_succeeded;
    }

    pub fn has_succeeded(&self, operation: Operation) -> bool {
        let steps = self.by_operation.get(&operation);
        steps.is_some_and(|it| it.values().any(|has_succeeded| *has_succeeded))
    }

    /// Whether this run has sent an operation at every step at which `other` has, and succeeded wherever `other` has.
    pub fn cover(&self, other: &Self, operation: Operation) -> bool {
        match [self, other].map(|it| it.by_operation.get(&operation)) {
            [own, Some(other)] => {
                other.iter().all(|(step, has_succeeded)| own.and_then(|it| it.get(step)) >= Some(has_succeeded))
            }
            // `other` has no record of the operation if it crashed the service in the clean-up, or before it was
            // logged.
            [own, None] => own.is_some() || self.is_complete,
        }
    }
}

/// Why a run has not come to the end of its case.
#[derive(Clone, Debug, PartialEq)]
pub enum RunEnding {
    /// The invalid request at this position was accepted, or has got a server error.
    NotRejected {
        position: String,
        /// Whether a further attempt can see what it does to the items.
        can_be_watched: bool,
    },
    /// The service has not reached the state that the case is about.
    PreconditionUnmet,
    /// A transient status was over before it could be tested. That depends on latency.
    StatusMissed,
    /// A time-out, a throttle or a broken connection.
    Indeterminate,
    /// The step at this position has failed, or is not offered.
    At(String),
}

/// Why the fields of a response were not compared with those of the reference model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NotCompared {
    /// Whether a poll sees a job in progress depends on latency, and a finding must not.
    InProgress,
    /// The response is an error, or lacks what the comparison starts from. The steps judge that.
    UnusableResponse,
    /// The response may belong to a retry with another token, or have been reconstructed after an injected fault.
    AfterFault,
    /// The job is compared where it is described.
    RepeatedToken,
    /// The model does not know the table, the backup, the job or the write, or not in its present state.
    UnknownToModel,
    /// The recovery period of the table is not known (PITR-CFG-013).
    OpenRecoveryPeriod,
    /// The service's clock could not be read.
    NoClock,
}

/// Whether a run has failed only because Lookback has moved the service's clock in a jump.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClockDoubt {
    /// Reruns cannot decide it.
    Open,
    /// The jump is the cause: the service is right when its clock is moved more carefully.
    IsCause,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct CheckLog {
    pub checks: BTreeMap<CheckId, LoggedCheck>,
    /// When two builds are compared: the last request and response of each step, by its position.
    pub exchanges: BTreeMap<String, LoggedExchange>,
    /// Findings that the verdict may leave out, such as an operation that is not offered, or the cause of a retry.
    pub further_findings: Vec<Finding>,
    pub fields_not_compared: Vec<NotCompared>,
    /// The variables after the last step, if the options ask for them.
    pub variables: Option<BTreeMap<String, Value>>,
    pub jobs: Vec<LoggedJob>,
    /// The positions of the steps whose failure has kept a job from returning its items.
    pub blocking_steps: BTreeSet<String>,
    /// The positions of the steps that could not tell the format of an export, because they have not read its files.
    pub unread_exports: BTreeSet<String>,
    /// The positions of the failed steps whose expected items come from earlier responses, and so differ between
    /// builds.
    pub relative_steps: BTreeSet<String>,
    /// The recovery path through which the items of each failed comparison came, by the position of its step.
    pub paths: BTreeMap<String, RecoveryPath>,
    /// The kinds of index that the case has run without.
    pub omitted_indexes: Vec<&'static str>,
    pub calls: SentRequests,
    pub ending: Option<RunEnding>,
    /// Whether a persistent service was killed and started again during the steps.
    pub was_restarted: bool,
    /// The failure that the case has if it is to blame for an outage of its service.
    pub outage: Option<Findings>,
    /// Set if a jump of the clock may have failed a first run. It applies to the findings that this run lacks.
    pub clock_doubt: Option<ClockDoubt>,
    /// Whether its service had stopped working, so that it has no verdict.
    pub met_broken_service: bool,
    /// Whether further runs have shown that it differs from its known loss only by chance.
    pub loss_varies: bool,
    /// When it began on a movable clock, in seconds after midnight (UTC).
    pub time_of_day_s: Option<u32>,
}

impl CheckLog {
    /// Whether the case has gone on after this step.
    pub fn has_passed(&self, position: &str) -> bool {
        self.checks.contains_key(&CheckId::of_step(position))
    }

    pub fn has_created_table(&self) -> bool {
        self.calls.has_succeeded(CreateTable)
    }

    /// Notes that a check was made, which says nothing about these keys.
    pub fn note(&mut self, id: CheckId, unchecked_keys: BTreeSet<String>) {
        self.checks.entry(id).or_insert(LoggedCheck { has_findings: false, unchecked_keys });
    }

    pub fn note_findings(&mut self, findings: &[Finding]) {
        for finding in findings.iter().filter(|it| it.tier().is_some()) {
            if let Some(check) = self.checks.get_mut(&CheckId::of(finding)) {
                check.has_findings = true;
            }
        }
    }

    /// Adds what another attempt at the same case has checked beyond this one, with its `findings`.
    pub fn continue_with(&mut self, later: Self, findings: Vec<&Finding>) {
        let findings = findings.into_iter().chain(&later.further_findings);
        let new = findings.filter(|it| !self.checks.contains_key(&CheckId::of(it)));
        self.further_findings.extend(Vec::from_iter(new.cloned()));
        for (id, check) in later.checks {
            self.checks.entry(id).or_insert(check);
        }
        for (position, exchange) in later.exchanges {
            self.exchanges.entry(position).or_insert(exchange);
        }
        for (operation, steps) in later.calls.by_operation {
            for (position, has_succeeded) in steps {
                self.calls.note(operation, position, has_succeeded);
            }
        }
        self.calls.is_complete = later.calls.is_complete;
        self.blocking_steps.extend(later.blocking_steps);
        self.unread_exports.extend(later.unread_exports);
        (self.jobs, self.ending) = (later.jobs, later.ending);
    }
}
