//! The overall outcome of a run, from which its exit status and the result line of every report are taken.
//!
//! A run is inconclusive if all its `data-*` cases, which send generated items through backups, exports and imports, are
//! unsupported and the target's expectation file lists none of them.

use lookback_cases::expectations::Standing;
use lookback_cases::run::Verdict;
use lookback_command::{INTERRUPTED, counted};
use lookback_gate::evidence::Evidence;
use lookback_gate::outcome::{self, nothing_unexpected, worse};
use lookback_reporting::incidents::Incidents;
use schemars::JsonSchema;
use serde::Serialize;

use super::levels::Level;
use super::{CaseReport, Report};

/// The exit status of a run that found something unexpected.
pub const FAILED: u8 = outcome::FAILED;
/// The exit status of an inconclusive run: requested cases got neither a pass nor a failure.
pub const NOT_JUDGED: u8 = outcome::NOT_JUDGED;

const PENDING: &str = "pending";

/// How a run ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Outcome {
    /// The exit status: 0 nothing unexpected, 1 something unexpected, 2 an error prevented part of the run, 3 inconclusive,
    /// 130 interrupted.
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
        let cases_with = |standing| {
            report
                .cases
                .iter()
                .filter(move |case| case.standing == standing)
        };
        let known_deviations = cases_with(Standing::Expected).filter(|case| {
            case.expected.is_some() && case.verdict != Verdict::Pass && !case.is_new()
        });
        let pending = report.figures.pending;
        let mut success = nothing_unexpected(
            known_deviations.count(),
            "verdict other than pass",
            "verdicts other than pass",
        );
        if let new @ 1.. = report.cases.iter().filter(|case| case.is_new()).count() {
            success += &format!("; not counted: {}", counted(new, "new case"));
        }
        if let Some(warning) = mostly_unsupported(report) {
            success += &format!("; warning: {warning}");
        }
        let (unexpected, unsettled) = (
            cases_with(Standing::Unexpected).count(),
            cases_with(Standing::Unsettled).count(),
        );
        let passed_or_failed =
            |case: &CaseReport| matches!(case.verdict, Verdict::Pass | Verdict::Fail);
        let none_passed_or_failed = pending == 0 && !report.cases.iter().any(passed_or_failed);
        let mut data_cases = report
            .cases
            .iter()
            .filter(|case| case.kind().is_data_case())
            .peekable();
        let all_data_cases_unsupported = data_cases.peek().is_some()
            && data_cases
                .all(|case| case.verdict == Verdict::Unsupported && case.expected.is_none());
        evidence.add_inconclusive(pending_cases(report));
        evidence.add_judged("cases", report.cases.iter().any(passed_or_failed));
        evidence.add_found((unexpected > 0).then(|| counted(unexpected, "unexpected verdict")));
        evidence.add_inconclusive((unsettled > 0).then(|| {
            let cases = counted(unsettled, "case");
            format!("{cases} without the verdict that was expected")
        }));
        let unjudged = match (none_passed_or_failed, all_data_cases_unsupported) {
            (true, _) => Some("nothing was judged: no case passed or failed"),
            (_, true) => Some("no data was judged: every backup, export and import is unsupported"),
            _ => None,
        };
        evidence.add_inconclusive(unjudged.map(str::to_owned));
        Self::decided(evidence, &success)
    }

    /// The outcome of a run that only has to reach `level`. The status of a soak that the level requires is added by the caller.
    pub(crate) fn of_level(report: &Report, level: Level, mut evidence: Evidence) -> Self {
        let name = level.name;
        let required = report
            .levels
            .iter()
            .filter(|it| it.name == name || level.builds_on(&it.name));
        for it in required {
            let missed = format!("the level {} is not reached: {}", it.name, it.distance());
            match (it.is_reached_but_for_soak(), it.failed) {
                (true, _) => evidence.add_judged(&it.name, true),
                (false, 0) => evidence.add_inconclusive([missed]),
                (false, _) => evidence.add_found([missed]),
            }
        }
        Self::decided(evidence, &format!("the level {name} is reached"))
    }

    /// The outcome of a run that is about the promises.
    pub(super) fn of_promises(report: &Report, mut evidence: Evidence, success: &str) -> Self {
        evidence.add_inconclusive(pending_cases(report));
        Self {
            is_of_promises: true,
            ..Self::decided(evidence, success)
        }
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
            true => self.incidents().text(columns),
            false => self.evidence.last_lines(columns),
        }
    }

    pub(crate) fn incidents(&self) -> &Incidents {
        self.evidence.incidents()
    }

    /// Merges in the exit status and message of another phase of the run, such as its soak test. Status 0 changes nothing; of
    /// two other statuses the more severe one is kept.
    #[must_use]
    pub fn and(self, status: u8, text: &str) -> Self {
        match (self.status, status) {
            (_, 0) => self,
            (0, _) => Self {
                status,
                text: text.to_owned(),
                ..self
            },
            (current, _) => Self {
                status: worse(current, status),
                text: format!("{}; {text}", self.text),
                ..self
            },
        }
    }

    /// Takes the incidents again, after further ones have come.
    pub(crate) fn and_incidents(mut self, incidents: Incidents) -> Self {
        let failures = incidents.failures();
        self.evidence.add_incidents(incidents);
        self.and_if(!failures.is_empty(), FAILED, &failures.join("; "))
    }

    /// Adds the exit status of the soak test that a conformance level requires.
    #[must_use]
    pub(crate) fn and_soak_status(self, status: u8) -> Self {
        match status {
            FAILED => self.and(status, "the soak found a violation"),
            _ => self.and(status, "the soak has no verdict"),
        }
    }

    /// Like [`Self::and`], but only if `applies`.
    pub(super) fn and_if(self, applies: bool, status: u8, text: &str) -> Self {
        if applies {
            self.and(status, text)
        } else {
            self
        }
    }

    /// A short label for the run, such as `failed`, and its style. A run that exits with 0 beside failures is not called good.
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

/// Why a run of `--resume` is not over, if it is not.
fn pending_cases(report: &Report) -> Option<String> {
    let cases = counted(report.figures.pending, "case");
    (report.figures.pending > 0)
        .then(|| format!("{PENDING}: {cases} to be judged by a later start"))
}

/// A warning about the unsupported cases that no expectation lists, if they are at least half of the run.
pub(crate) fn mostly_unsupported(report: &Report) -> Option<String> {
    let cases = report.cases.iter();
    let count = cases
        .filter(|case| case.verdict == Verdict::Unsupported && case.expected.is_none())
        .count();
    (count > 0 && count * 2 >= report.cases.len()).then(|| {
        format!(
            "{count} of {} were not judged, because they are unsupported",
            counted(report.cases.len(), "case")
        )
    })
}
