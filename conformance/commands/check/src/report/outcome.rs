//! The overall outcome of a run, from which its exit status and the result line of every report are taken.
//!
//! A run is inconclusive if all its `data-*` cases, which send generated items through backups, exports and imports,
//! are unsupported and the target's expectation file lists none of them.

use lookback_command::{INTERRUPTED, counted};
use lookback_gate::evidence::Evidence;
use lookback_gate::outcome::{FAILED, NOT_JUDGED, nothing_unexpected, worse};
use lookback_reporting::incidents::Incidents;
use lookback_reporting::losses::{Loss, Losses};
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::Standing;
use schemars::JsonSchema;
use serde::Serialize;

use super::levels::Level;
use super::{CaseReport, Report, promises};

const PENDING: &str = "pending";

/// How a run ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Outcome {
    /// The exit status: 0 nothing unexpected, 1 something unexpected, 2 an error prevented part of the run, 3
    /// inconclusive, 130 interrupted.
    pub status: u8,
    /// A description of the outcome.
    pub text: String,
    /// Whether the promises decide it, and not the cases.
    #[serde(skip)]
    pub(crate) is_of_promises: bool,
    /// What the status rests on.
    #[serde(skip)]
    evidence: Evidence,
}

impl Outcome {
    /// The outcome of the cases of a report.
    pub fn of(report: &Report) -> Self {
        Self::of_cases(report, Evidence::default())
    }

    /// The outcome of the cases of a report, and of what else the run has `evidence` about.
    pub(crate) fn of_cases(report: &Report, mut evidence: Evidence) -> Self {
        let cases = || report.cases.iter();
        let cases_with = |standing| cases().filter(move |it| it.standing == standing);
        let known_deviations = cases_with(Standing::Expected)
            .filter(|case| case.expected.is_some() && case.verdict != Verdict::Pass && !case.is_new());
        let mut success =
            nothing_unexpected(known_deviations.count(), "verdict other than pass", "verdicts other than pass");
        if let new @ 1.. = report.cases.iter().filter(|case| case.is_new()).count() {
            success += &format!("; not counted: {}", counted(new, "new case"));
        }
        if let Some(warning) = mostly_unsupported(report) {
            success += &format!("; warning: {warning}");
        }
        if let count @ 1.. = cases_with(Standing::Unexpected).count() {
            evidence.add_found([counted(count, "unexpected verdict")]);
        }
        evidence.add_inconclusive(pending_cases(report));
        if let count @ 1.. = cases_with(Standing::Unsettled).count() {
            let cases = counted(count, "case");
            evidence.add_inconclusive([format!("{cases} without the verdict that was expected")]);
        }
        evidence.add_inconclusive(why_nothing_is_judged(report).map(str::to_owned));
        evidence.add_judged("cases", cases().any(CaseReport::is_judged));
        Self::of_report(report, evidence, &success, |it| report.tells(it))
    }

    /// The outcome of a run that only has to reach `level`. The status of a soak that the level requires is added by
    /// the caller.
    pub(crate) fn of_level(report: &Report, level: Level, mut evidence: Evidence) -> Self {
        let name = level.name;
        let required = report.levels.iter().filter(|it| it.name == name || level.builds_on(&it.name));
        for it in required {
            let missed = format!("the level {} is not reached: {}", it.name, it.distance());
            match (it.is_reached_but_for_soak(), it.failed) {
                (true, _) => evidence.add_judged(&it.name, true),
                (false, 0) => evidence.add_inconclusive([missed]),
                (false, _) => evidence.add_found([missed]),
            }
        }
        let success = format!("the level {name} is reached");
        Self::of_report(report, evidence, &success, |it| report.tells(it))
    }

    /// The outcome of a run that is about the promises.
    pub(super) fn of_promises(report: &Report, mut evidence: Evidence, success: &str) -> Self {
        evidence.add_inconclusive(pending_cases(report));
        Self { is_of_promises: true, ..Self::of_report(report, evidence, success, |it| promises::tells(report, it)) }
    }

    /// Losses count in every kind of run. `is_shown` says which of them the report already describes elsewhere.
    fn of_report(report: &Report, mut evidence: Evidence, success: &str, is_shown: impl Fn(&Loss) -> bool) -> Self {
        let mut losses = report.losses.clone();
        losses.mark_shown(is_shown);
        evidence.add_losses(&losses);
        Self::decided(evidence, success)
    }

    /// `success` is the text of status 0.
    pub(super) fn decided(evidence: Evidence, success: &str) -> Self {
        let decision = evidence.decide();
        Self {
            status: decision.status(),
            text: match decision.status() {
                0 => success.to_owned(),
                _ => decision.reasons().join("; "),
            },
            is_of_promises: false,
            evidence,
        }
    }

    /// See [`Evidence::last_lines`].
    pub(crate) fn last_lines(&self, columns: Option<usize>) -> String {
        match self.is_of_promises {
            true => self.evidence.incidents_and_losses(columns),
            false => self.evidence.last_lines(columns),
        }
    }

    pub(crate) fn incidents(&self) -> &Incidents {
        self.evidence.incidents()
    }

    pub(crate) fn losses(&self) -> &Losses {
        self.evidence.losses()
    }

    /// Merges in the exit status and message of another phase of the run, such as its soak test. Status 0 changes
    /// nothing; of two other statuses the more severe one is kept.
    #[must_use]
    pub fn and(mut self, status: u8, text: &str) -> Self {
        if status == 0 {
            return self;
        }
        self.text = match self.status {
            0 => text.to_owned(),
            _ => format!("{}; {text}", self.text),
        };
        self.status = worse(self.status, status);
        self
    }

    /// Updates the outcome with incidents that occurred after it was decided.
    pub(crate) fn and_incidents(mut self, incidents: Incidents) -> Self {
        let failures = incidents.failures();
        self.evidence.add_incidents(incidents);
        if failures.is_empty() {
            return self;
        }
        self.and(FAILED, &failures.join("; "))
    }

    /// Adds the exit status of the soak test that a conformance level requires.
    #[must_use]
    pub(crate) fn and_soak_status(self, status: u8) -> Self {
        match status {
            FAILED => self.and(status, "the soak found a violation"),
            _ => self.and(status, "the soak is not judged"),
        }
    }

    /// A short label for the run, such as `failed`, and its style. A run that exits with 0 beside failures is not
    /// called good.
    pub(super) fn label(&self, report: &Report) -> (String, &'static str) {
        let (word, style) = match self.status {
            NOT_JUDGED if report.figures.pending > 0 => (PENDING, "quiet"),
            0 if report.figures.fail > 0 => return (counted(report.figures.fail, "failure"), ""),
            0 if mostly_unsupported(report).is_some() => ("partly judged", "quiet"),
            0 => ("as expected", "good"),
            FAILED => ("failed", "bad"),
            INTERRUPTED => ("interrupted", "bad"),
            _ => ("not judged", "bad"),
        };
        (word.to_owned(), style)
    }
}

/// Why the run says nothing about the service, or about its data, if it does not.
fn why_nothing_is_judged(report: &Report) -> Option<&'static str> {
    if report.figures.pending == 0 && !report.cases.iter().any(CaseReport::is_judged) {
        return Some("nothing was judged: no case passed or failed");
    }
    let data_cases = Vec::from_iter(report.cases.iter().filter(|it| it.kind().is_data_case()));
    let has_no_data = !data_cases.is_empty() && data_cases.into_iter().all(is_newly_unsupported);
    has_no_data.then_some("no data was judged: the service offers no backup, export or import")
}

fn is_newly_unsupported(case: &CaseReport) -> bool {
    case.verdict == Verdict::Unsupported && case.expected.is_none()
}

/// Why a run of `--resume` is not over, if it is not.
fn pending_cases(report: &Report) -> Option<String> {
    let cases = counted(report.figures.pending, "case");
    (report.figures.pending > 0).then(|| format!("{PENDING}: {cases} to be judged by a later start"))
}

/// A warning about the unsupported cases that no expectation lists, if they are at least half of the run.
pub(crate) fn mostly_unsupported(report: &Report) -> Option<String> {
    let cases = report.cases.iter();
    let count = cases.filter(|it| is_newly_unsupported(it)).count();
    (count > 0 && count * 2 >= report.cases.len()).then(|| {
        format!(
            "{count} of {} were not judged, because the service lacks what they need",
            counted(report.cases.len(), "case")
        )
    })
}
