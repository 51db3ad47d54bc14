//! The result of a case.

pub mod reason;

use std::fmt;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::pattern::Difference;
use crate::pattern::difference::shortened;
use crate::tier::finding;
use reason::ReasonKind;
pub use reason::{CONTINUED_LATE, CUT_SHORT, NOT_SHOWN};

/// How many differences the summary of a failure shows, and how many characters of each.
const SUMMARY_DIFFERENCES_MAX: usize = 5;
const SUMMARY_CHARS_MAX: usize = 800;

/// The verdict of a case. A case that passes or fails counts as *attempted*.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// Every expectation held.
    Pass,
    /// An expectation did not hold.
    Fail,
    /// The target lacks a capability, or never reached the state that the case tests.
    Unsupported,
    /// No verdict because of a throttle, a time-out or a connection failure.
    Indeterminate,
    /// The correct response is unknown, so the actual one was only recorded.
    Unspecified,
    /// Suspended: a later run with the same `--resume FILE` finishes it.
    Pending,
}

impl Verdict {
    /// Each verdict, in the order of a report.
    pub const ALL: [Self; 6] = [
        Self::Pass,
        Self::Fail,
        Self::Unsupported,
        Self::Indeterminate,
        Self::Unspecified,
        Self::Pending,
    ];

    /// The verdict's name in reports.
    pub fn word(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::Fail => "fail",
            Self::Unsupported => "unsupported",
            Self::Indeterminate => "indeterminate",
            Self::Unspecified => "unspecified",
            Self::Pending => "pending",
        }
    }
}

/// Where and why a case failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Failure {
    /// The step's position in the case file and its label, such as `steps/2 CreateBackup`.
    pub step: String,
    /// The expected and the actual values.
    pub differences: Vec<Difference>,
    /// The request whose response was checked last.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
    /// The response to that request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answer: Option<String>,
}

impl Failure {
    /// The step and what differed, in one line.
    pub fn summary(&self) -> String {
        let shown = self.differences.iter().take(SUMMARY_DIFFERENCES_MAX);
        let mut texts =
            Vec::from_iter(shown.map(|it| shortened(&it.to_string(), SUMMARY_CHARS_MAX)));
        if self.differences.len() > texts.len() {
            texts.push(format!("and {} more", self.differences.len() - texts.len()));
        }
        format!("{}: {}", self.step, texts.join("; "))
    }

    /// Whether the service returned wrong items in any step.
    pub(crate) fn has_wrong_items(&self) -> bool {
        finding::all(self).iter().any(|it| it.shows_wrong_items())
    }
}

/// A response that was recorded without being checked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Observed {
    /// The step.
    pub step: String,
    /// The response.
    pub answer: String,
}

/// The result of one case on one target.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CaseRun {
    /// The case's id.
    pub id: String,
    /// The verdict.
    pub verdict: Verdict,
    /// The reason for a verdict other than pass or fail. Also notes that a case passed only when it was rerun, or that a failed
    /// case broke the target.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The details of a failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<Failure>,
    /// Responses that were recorded without a check.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub observed: Vec<Observed>,
    /// Resources that clean-up could not delete.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub leftovers: Vec<String>,
    /// Real time that the case took, in seconds.
    pub took_s: f64,
}

impl CaseRun {
    /// Whether a failure was discarded because the case was resumed too late.
    pub fn is_late(&self) -> bool {
        self.is_indeterminate_for(ReasonKind::ResumedLate)
    }

    /// Whether the target never reached the state that the case tests.
    pub fn is_not_shown(&self) -> bool {
        // Earlier releases saved such cases as unspecified.
        matches!(self.verdict, Verdict::Unsupported | Verdict::Unspecified)
            && self.reason_kind().is_state_not_reached()
    }

    /// Whether the case checked nothing because a transient status, such as CREATING, ended too soon. That depends on latency
    /// and load.
    pub(crate) fn missed_transient_status(&self) -> bool {
        self.is_not_shown() && self.reason_kind() == ReasonKind::TransientStatusMissed
    }

    /// Whether the case failed, and the service returned wrong items.
    pub(crate) fn has_wrong_items(&self) -> bool {
        self.failure.as_ref().is_some_and(Failure::has_wrong_items)
    }

    /// Whether the case failed with HTTP 5xx.
    pub fn is_server_error(&self) -> bool {
        let answer = self
            .failure
            .as_ref()
            .and_then(|failure| failure.answer.as_deref());
        answer.is_some_and(|answer| answer.starts_with("HTTP 5"))
    }

    /// Whether there is no verdict because the connection broke. A target may close a connection that another case has used.
    pub fn lost_its_connection(&self) -> bool {
        self.is_indeterminate_for(ReasonKind::RequestFailed)
    }

    /// Whether there is no verdict only because the run's time limit ended a poll before the case's own limit.
    pub fn is_cut_short(&self) -> bool {
        self.is_indeterminate_for(ReasonKind::RunTimeLimit)
    }

    /// Whether the case is unsupported because the target's clock cannot be moved.
    #[doc(hidden)]
    pub fn lacked_a_clock(&self) -> bool {
        self.reason_kind() == ReasonKind::Missing(reason::Prerequisite::MovableClock)
    }

    /// Whether the case itself is the reason why it has no verdict.
    pub(crate) fn is_faulty_case(&self) -> bool {
        let reason = self.reason.as_deref().unwrap_or_default();
        self.verdict == Verdict::Indeterminate && reason.starts_with(reason::FAULTY_CASE)
    }

    fn is_indeterminate_for(&self, kind: ReasonKind) -> bool {
        self.verdict == Verdict::Indeterminate && self.reason_kind() == kind
    }

    fn reason_kind(&self) -> ReasonKind {
        ReasonKind::parse(self.reason.as_deref().unwrap_or_default())
    }
}

/// The service under test.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TargetReport {
    /// The value of `--target`, or else the kind of connection.
    pub name: String,
    /// Its URL.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Exact versions, as its expectations state them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub versions: Vec<String>,
    /// Whether its clock could be moved.
    pub movable_clock: bool,
}

/// Decides which cases run a second time.
#[derive(Clone)]
pub struct RerunPolicy {
    /// Returns true for a result that needs no rerun.
    pub expects: Arc<dyn Fn(&CaseRun) -> bool + Send + Sync>,
    /// The number of confirmed failures (verdicts that were unexpected twice) after which reruns stop, because the run has failed
    /// anyway.
    pub proofs: usize,
}

impl fmt::Debug for RerunPolicy {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut debug = formatter.debug_struct("Expecting");
        debug.field("proofs", &self.proofs).finish_non_exhaustive()
    }
}
