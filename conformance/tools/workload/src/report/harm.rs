//! Ranks what a run has found by the harm that it does to a user's data.

use std::cmp::Reverse;

use lookback_checker::verdict::{Rule, Violation};
use lookback_reporting::failure_report::{FailureReport, plain};
use lookback_verdict::failure_report::{ReportWriter, capitalised, failure, title_of};

use super::Report;
use crate::artefact::{Notes, UNLISTED_SYSTEM_BACKUP};

const MISSING_SYSTEM_BACKUP_CLAUSE: &str = "SYSTEM-BACKUP-001";
/// The clauses of the control plane whose violation loses a backup.
const LOST_BACKUP_CLAUSES: [&str; 3] = ["SURVIVAL-001", MISSING_SYSTEM_BACKUP_CLAUSE, "SYSTEM-BACKUP-004"];

/// The kinds of violations in a history, the most harmful first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Harm {
    /// Items or index entries are wrong.
    WrongData,
    LostBackup,
    /// Only what the service says about its data is wrong, such as a time or a listing.
    WrongReport,
}

impl Harm {
    pub fn of(violation: &Violation) -> Self {
        let loses_backup = |clause: &String| LOST_BACKUP_CLAUSES.contains(&clause.as_str());
        match violation.rule {
            Rule::AnchorInCall | Rule::AnchorAsAsked => Self::WrongReport,
            Rule::ControlPlane => match violation.clauses.iter().any(loses_backup) {
                true => Self::LostBackup,
                false => Self::WrongReport,
            },
            _ => Self::WrongData,
        }
    }
}

impl Report {
    /// The most harmful violation of the run in one sentence, whether or not the history shows it.
    pub fn worst(&self) -> Option<String> {
        if let Some(worst) = self.worst_outside_history() {
            return Some(plain::names(&worst));
        }
        let failure_report = self.teller().failure_report(self.verdict.violations.first()?);
        Some(capitalised(title_of(&failure_report)))
    }

    /// The violation of the history that [`Self::worst`] is about, if it is about one.
    pub fn worst_violation(&self) -> Option<&Violation> {
        let first = self.verdict.violations.first();
        first.filter(|_| self.worst_outside_history().is_none())
    }

    pub(super) fn teller(&self) -> ReportWriter<'_> {
        ReportWriter::new(&self.recorded.history, &self.verdict, &self.contract)
    }

    /// The violations of the history, and the failures that the run has noticed itself, the most harmful first.
    pub fn failure_reports(&self) -> Vec<FailureReport> {
        let mut failure_reports = self.teller().failure_reports();
        let mut noticed = self.failures_outside_history().into_iter();
        // Failures outside the history have only a title, so all but the worst go after the reports that show calls.
        if self.worst_outside_history().is_some()
            && let Some(worst) = noticed.next()
        {
            failure_reports.insert(0, worst);
        }
        failure_reports.extend(noticed);
        for failure_report in &mut failure_reports {
            failure_report.command("repeat", &self.command);
        }
        failure_reports
    }

    /// What the run has noticed itself, the most frequent first. It leaves out a missing SYSTEM backup that the history
    /// shows too.
    fn failures_outside_history(&self) -> Vec<FailureReport> {
        let notes = &self.recorded.notes;
        let mut clauses = self.verdict.violations.iter().flat_map(|it| &it.clauses);
        let shows_missing_backup = clauses.any(|clause| clause == MISSING_SYSTEM_BACKUP_CLAUSE);
        let mut failures = Vec::new();
        for ((message, count), line) in notes.contradictions.iter().zip(Notes::lines(&notes.contradictions)) {
            let causes = notes.causes.get(message);
            let is_missing_backup = causes.is_some_and(|it| it.contains(UNLISTED_SYSTEM_BACKUP));
            if !(is_missing_backup && shows_missing_backup) {
                failures.push((count, failure(&plain::text(&line))));
            }
        }
        failures.sort_by_key(|(count, _)| Reverse(**count));
        failures.into_iter().map(|(_, failure_report)| failure_report).collect()
    }

    /// An outage or a lost table, or else the most frequent failure of a backup, restore, export or read, unless the
    /// history shows wrong data. Wrong data ranks higher, because a user at least notices a failure.
    pub(super) fn worst_outside_history(&self) -> Option<String> {
        if let Some(outage) = &self.outage {
            return Some(format!("The run ended early: {}", outage.kind));
        }
        if let Some(table) = self.recorded.lost.first() {
            return Some(format!("The table {table} is gone, though it was never deleted"));
        }
        if self.verdict.violations.first().map(Harm::of) == Some(Harm::WrongData) {
            return None;
        }
        let failures = &self.recorded.notes.contradictions;
        let counted_lines = failures.values().zip(Notes::lines(failures));
        let (_, line) = counted_lines.max_by_key(|it| it.0)?;
        Some(capitalised(&line))
    }
}
