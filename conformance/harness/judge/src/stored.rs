//! Converts findings and results to and from the text that users' files hold, including files of earlier releases.
//!
//! Reports and the files of `--resume` hold a finding as three strings: where, what was expected, and what came.
//! *Expectations*, a user's file of known failures, hold the names of steps and places, and checksums of those strings.
//! So a change of the wording needs a migration.
//!
//! - [`wording`]: a finding as a [`Difference`]; `reading`: the way back, for results that exist only in that form;
//! - [`reason`]: the kind of a reason, from its text;
//! - [`entry`]: what identifies a finding in the expectations of `check`;
//! - [`outline`]: what identifies a finding of `explore`.

pub mod entry;
pub mod outline;
#[cfg(test)]
mod pattern_tests;
mod reading;
pub mod reason;
pub mod wording;

use lookback_case_format::case::{Case, load};
use lookback_case_format::pattern::Difference;
use lookback_findings::finding::{Findings, Verdict};
use lookback_findings::verdict::{CaseResult, Observed};
pub(crate) use reading::finding_of;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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

/// A [`CaseResult`] as a file holds it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StoredResult {
    /// The case's id.
    pub id: String,
    /// The verdict.
    pub verdict: Verdict,
    /// The reason for a verdict other than pass or fail. Also notes that a case passed only when it was rerun, or that
    /// a failed case broke the target.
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

impl From<&CaseResult> for StoredResult {
    fn from(it: &CaseResult) -> Self {
        Self {
            id: it.id.clone(),
            verdict: it.verdict,
            reason: it.reason.as_deref().map(str::to_owned),
            failure: it.failure.as_ref().map(Failure::from),
            observed: it.observed.clone(),
            leftovers: it.leftovers.clone(),
            took_s: it.took_s,
        }
    }
}

impl From<&StoredResult> for CaseResult {
    fn from(it: &StoredResult) -> Self {
        Self {
            id: it.id.clone(),
            verdict: it.verdict,
            reason: it.reason.clone().map(reason::read),
            failure: it.failure.as_ref().map(Findings::from),
            check_log: Default::default(),
            losses: Vec::new(),
            observed: it.observed.clone(),
            leftovers: it.leftovers.clone(),
            took_s: it.took_s,
        }
    }
}

/// The case that a recording or the file of `--resume` carries.
pub fn carried_case(id: &str, text: &str) -> Result<Case, String> {
    load::parse(id, id, text).map_err(|error| format!("its case cannot be read: {error}"))
}

/// Converts results to their stored form, or back.
pub fn converted<A, B: for<'a> From<&'a A>>(results: &[A]) -> Vec<B> {
    results.iter().map(B::from).collect()
}
