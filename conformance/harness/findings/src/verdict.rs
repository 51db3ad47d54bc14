//! The result of a case: its verdict (pass, fail, or not judged and why), its findings, and the checks that it made.

pub mod check_log;
pub mod coverage;
mod losses;
pub mod reason;
mod throttles;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::finding::{Blamed, Finding, Findings, Kind, Tier};
use crate::words;
pub use check_log::CheckLog;
pub use losses::{SeenLoss, UNREPEATED};
use reason::{Reason, ReasonKind};
pub use throttles::Throttles;

/// The one word for what has neither passed nor failed.
pub const NOT_JUDGED: &str = "not judged";

/// The verdict of a case. A case that passes or fails counts as *attempted*.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema, strum::IntoStaticStr,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "kebab-case")]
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
    pub const ALL: [Self; 6] =
        [Self::Pass, Self::Fail, Self::Unsupported, Self::Indeterminate, Self::Unspecified, Self::Pending];

    /// The verdict as reports print it. The reason of a case says why it was not judged.
    pub fn label(self) -> &'static str {
        match self {
            Self::Unsupported | Self::Indeterminate | Self::Unspecified => NOT_JUDGED,
            Self::Pass | Self::Fail | Self::Pending => self.word(),
        }
    }

    /// The verdict's name in files.
    pub fn word(self) -> &'static str {
        self.into()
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

/// The result of one case on one target. `CaseRun` is its stored form.
#[derive(Clone, Debug, PartialEq)]
pub struct CaseResult {
    pub id: String,
    pub verdict: Verdict,
    /// The reason for a verdict other than pass or fail. Also notes that a case passed only when it was rerun, or that
    /// a failed case broke the target.
    pub reason: Option<Reason>,
    pub failure: Option<Findings>,
    pub observed: Vec<Observed>,
    /// Resources that clean-up could not delete.
    pub leftovers: Vec<String>,
    /// Real time that the case took, in seconds.
    pub took_s: f64,
    pub check_log: CheckLog,
    /// The lost data that any attempt at the case has seen, even if a later attempt passed. No file keeps this list.
    pub losses: Vec<SeenLoss>,
}

impl CaseResult {
    /// The reason gets the kind `Other`. For any other kind, use [`Self::ended`].
    pub fn new(id: &str, verdict: Verdict, reason: Option<String>) -> Self {
        Self {
            id: id.to_owned(),
            verdict,
            reason: reason.map(Reason::from),
            failure: None,
            observed: Vec::new(),
            leftovers: Vec::new(),
            took_s: 0.0,
            check_log: CheckLog::default(),
            losses: Vec::new(),
        }
    }

    /// The result of a case that the end of its run has cut off.
    pub fn unfinished(id: &str) -> Self {
        let reason = "the run ended before this case did".to_owned();
        Self::new(id, Verdict::Indeterminate, Some(reason))
    }

    /// The result of a case that has ended without a pass or a failure.
    pub fn ended(id: &str, verdict: Verdict, reason: Reason) -> Self {
        Self { reason: Some(reason), ..Self::new(id, verdict, None) }
    }

    /// Adds to the text of its reason.
    pub fn add_note(&mut self, note: &str) {
        match &mut self.reason {
            Some(reason) => reason.text = format!("{}; {note}", reason.text),
            None => self.reason = Some(note.into()),
        }
    }

    pub fn failed(self, failure: Findings, reason: Option<String>) -> Self {
        Self { verdict: Verdict::Fail, reason: reason.map(Reason::from), failure: Some(failure), ..self }
    }

    /// Withdraws the verdict, but not the [`Self::losses`].
    pub fn not_judged(self, why: String) -> Self {
        Self { verdict: Verdict::Indeterminate, reason: Some(why.into()), failure: None, ..self }
    }

    /// Whether a failure was discarded because the case was resumed too late.
    pub fn is_late(&self) -> bool {
        self.is_indeterminate_for(ReasonKind::ResumedLate)
    }

    /// Whether the target never reached the state that the case tests.
    pub fn is_not_shown(&self) -> bool {
        // Earlier releases saved such cases as unspecified.
        matches!(self.verdict, Verdict::Unsupported | Verdict::Unspecified) && self.reason_kind().is_state_not_reached()
    }

    /// Whether the case checked nothing because a transient status, such as CREATING, ended too soon. That depends on
    /// latency and load.
    pub fn missed_transient_status(&self) -> bool {
        self.is_not_shown() && self.reason_kind().depends_on_timing()
    }

    /// Whether the case failed, and the service returned wrong items.
    pub fn has_wrong_items(&self) -> bool {
        self.failure.as_ref().is_some_and(Findings::has_wrong_items)
    }

    /// Whether the case has compared all its items, and found them right. A response may still have been wrong.
    pub fn has_only_right_items(&self) -> bool {
        match &self.failure {
            Some(failure) => failure.0.iter().all(|it| it.tier() > Some(Tier::Data)),
            None => self.verdict == Verdict::Pass,
        }
    }

    /// Whether some wrong items could not be blamed for lack of a scan of their source, and none blames a recovery
    /// path.
    pub fn lacks_source_scans(&self) -> bool {
        let data = self.failure.iter().flat_map(Findings::counted);
        let blames = Vec::from_iter(data.filter(|it| it.shows_wrong_items()).map(|it| it.blamed));
        blames.contains(&Blamed::Unjudged) && !blames.iter().any(|it| matches!(it, Blamed::Path(_)))
    }

    /// Whether the case failed with HTTP 5xx.
    pub fn is_server_error(&self) -> bool {
        let error = self.failure.as_ref().and_then(Findings::error);
        error.is_some_and(|it| it.status >= 500)
    }

    /// Whether there is no verdict because the connection broke. A target may close a connection that another case has
    /// used.
    pub fn lost_its_connection(&self) -> bool {
        self.is_indeterminate_for(ReasonKind::RequestFailed)
    }

    /// Whether there is no verdict only because the run's time limit ended a poll before the case's own limit.
    pub fn is_cut_short(&self) -> bool {
        self.is_indeterminate_for(ReasonKind::RunTimeLimit)
    }

    /// Whether the case is unsupported because the target's clock cannot be moved.
    pub fn lacked_a_clock(&self) -> bool {
        self.reason_kind() == ReasonKind::Missing(reason::Prerequisite::MovableClock)
    }

    /// Whether the case itself is the reason why it has no verdict.
    pub fn is_faulty_case(&self) -> bool {
        self.is_indeterminate_for(ReasonKind::FaultyCase)
    }

    fn is_indeterminate_for(&self, kind: ReasonKind) -> bool {
        self.verdict == Verdict::Indeterminate && self.reason_kind() == kind
    }

    pub fn reason_kind(&self) -> ReasonKind {
        self.reason.as_ref().map_or(ReasonKind::Other, |it| it.kind)
    }

    /// The verdict and its reason. Of a case that has failed and then ended early, they are those of that end.
    pub fn ending(&self) -> (Verdict, Reason) {
        let early_end = self.failure.as_ref().and_then(Findings::ending);
        early_end.unwrap_or_else(|| (self.verdict, self.reason.clone().unwrap_or_default()))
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

/// The verdict and its reason if only the findings that `is_counted` selects can fail the case. A check that was not
/// made never becomes a pass.
pub fn counting_only(findings: &Findings, is_counted: impl Fn(&Finding) -> bool) -> (Verdict, Option<Reason>) {
    let counted = findings.counted();
    if counted.is_empty() || counted.iter().any(|it| it.tier().is_some() && is_counted(it)) {
        return (Verdict::Fail, None);
    }
    match findings.ending() {
        // A case that never saw the state that it tests, such as a transient table status, counts as unsupported.
        Some((_, why)) if why.kind.is_state_not_reached() => (Verdict::Unsupported, Some(why)),
        Some((verdict, why)) => (verdict, Some(why)),
        None if counted.iter().any(|it| it.kind == Kind::NotCompared) => {
            let why = format!("the items were not compared: {}", words::summary(findings));
            (Verdict::Indeterminate, Some(why.into()))
        }
        None => (Verdict::Pass, None),
    }
}
