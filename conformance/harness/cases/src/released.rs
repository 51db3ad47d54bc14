//! Findings as the released API and the files of earlier releases have them: three strings each.
//!
//! Everything here is frozen. Users' expectations hold the names of steps and places, and checksums of this wording.
//!
//! - [`wording`]: a finding as a [`Difference`]; [`reading`]: the way back, for results that exist only in that form;
//! - [`entry`]: what identifies a finding in the expectations of `check`;
//! - [`outline`]: what identifies a finding of `explore`.

pub mod entry;
pub mod outline;
mod reading;
pub mod wording;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, LazyLock};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::case::Expectation;
use crate::finding::{Finding, Findings, Tier, Verdict};
use crate::judge;
use crate::pattern;
use crate::pattern::Difference;
use crate::verdict::{CaseResult, Observed};
use crate::words;
pub(crate) use reading::finding_of;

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
        words::summary(&self.into())
    }

    /// If the case continued after a difference and then ended early with neither pass nor fail: that verdict and its reason.
    pub fn ending(&self) -> Option<(Verdict, &str)> {
        let mut differences = self.differences.iter();
        differences.find_map(|it| Some((finding_of("", it).early_end_verdict()?, &*it.got)))
    }
}

impl Tier {
    /// The most severe tier among the differences of a failure.
    pub fn of_failure(failure: &Failure) -> Self {
        Findings::from(failure).tier()
    }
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
        CaseResult::from(self).is_late()
    }

    /// Whether the target never reached the state that the case tests.
    pub fn is_not_shown(&self) -> bool {
        CaseResult::from(self).is_not_shown()
    }

    /// Whether the case failed with HTTP 5xx.
    pub fn is_server_error(&self) -> bool {
        CaseResult::from(self).is_server_error()
    }

    /// Whether there is no verdict because the connection broke. A target may close a connection that another case has used.
    pub fn lost_its_connection(&self) -> bool {
        CaseResult::from(self).lost_its_connection()
    }

    /// Whether there is no verdict only because the run's time limit ended a poll before the case's own limit.
    pub fn is_cut_short(&self) -> bool {
        CaseResult::from(self).is_cut_short()
    }
}

impl From<&CaseResult> for CaseRun {
    fn from(it: &CaseResult) -> Self {
        Self {
            id: it.id.clone(),
            verdict: it.verdict,
            reason: it.reason.clone(),
            failure: it.failure.as_ref().map(Failure::from),
            observed: it.observed.clone(),
            leftovers: it.leftovers.clone(),
            took_s: it.took_s,
        }
    }
}

impl From<&CaseRun> for CaseResult {
    fn from(it: &CaseRun) -> Self {
        Self {
            id: it.id.clone(),
            verdict: it.verdict,
            reason: it.reason.clone(),
            failure: it.failure.as_ref().map(Findings::from),
            trail: Default::default(),
            observed: it.observed.clone(),
            leftovers: it.leftovers.clone(),
            took_s: it.took_s,
        }
    }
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

/// Whether a case has changed in more than its names and remarks since release 0.1d; `None` if that release did not have it.
pub(crate) fn has_changed_since_0_1d(id: &str) -> Option<bool> {
    static CASES: LazyLock<BTreeMap<&str, bool>> = LazyLock::new(|| {
        let lines = include_str!("released/cases-of-0.1d.txt").lines();
        lines
            .map(|it| {
                it.strip_suffix(" changed")
                    .map_or((it, false), |id| (id, true))
            })
            .collect()
    });
    CASES.get(id).copied()
}

/// Converts results to their released form, or back.
pub fn converted<A, B: for<'a> From<&'a A>>(results: &[A]) -> Vec<B> {
    results.iter().map(B::from).collect()
}

fn views(findings: &[Finding]) -> Vec<Difference> {
    findings.iter().map(wording::difference).collect()
}

/// The differences between `pattern` and `actual`; empty if it matches. `None` is an absent value.
pub fn pattern_differences(pattern: &Value, actual: Option<&Value>) -> Vec<Difference> {
    views(&pattern::findings(pattern, actual))
}

/// The differences between an expectation and a response; empty if the response meets the expectation.
pub fn response_differences(
    expectation: &Expectation,
    answer: &lookback_client::Answer,
) -> Vec<Difference> {
    views(&judge::response::findings(expectation, answer))
}
