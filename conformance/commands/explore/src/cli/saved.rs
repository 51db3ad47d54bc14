//! Formats the failures of a run, with their shrunk cases and the commands that rerun them. A run that is compared with
//! a baseline has a report of its own.
//!
//! [`Failures::of`] lists the failures before shrinking, [`Failures::note`] adds what became of each while it was
//! shrunk and saved, and [`Failures::tell`] words them for `cli/output.rs`. Each is printed as a [`FailureReport`]: a
//! title, the calls, and the expected and actual results.

use std::path::PathBuf;

use lookback_case_format::corpus::{Clause, Corpus};
use lookback_command::{columns, counted};
use lookback_reporting::failure_report::{self, FailureReport, Severity};
use lookback_reproduce::Reproduction;

use super::args::ExploreArgs;
use crate::judge::exploration::Exploration;
use crate::report::failure_reports::report_of_cause;
use crate::save::{SaveEvent, SaveOutcome, Saver};

/// A class of differences that fails the run.
#[derive(Default)]
struct FailingCause {
    /// The symptom that identifies it, such as "point in time: missing items".
    cause: String,
    /// Whether it only occurs with an injected fault, such as a restart.
    needs_fault: bool,
    /// The description to print if the failure is not shrunk.
    failure_report: FailureReport,
    /// The id of the rule of DynamoDB that it violates; empty if there is none.
    clause: String,
    /// The file of its saved case.
    case: Option<PathBuf>,
    /// What it has shrunk to, if that tells it better than `failure_report`.
    shrunk: Option<Reproduction>,
    /// Its pytest file.
    test: Option<PathBuf>,
}

/// The position of a failure in the report. The fields are compared from the top, and `false` comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct FailureRank {
    is_probable_duplicate: bool,
    /// A user who has asked for faults looks for the failures that they cause.
    occurs_without_fault: bool,
    severity: Severity,
    lacks_test: bool,
}

/// All failures of a run.
#[derive(Default)]
pub struct Failures {
    all: Vec<FailingCause>,
    /// The saved cases of differences that do not fail the run, because it is in doubt what DynamoDB itself does.
    unconfirmed_cases: Vec<PathBuf>,
}

impl Failures {
    /// Lists what fails the run: first the findings of programs of backups, restores, exports and imports, and then the
    /// differences in programs of item operations.
    pub fn of(run: &Exploration) -> Self {
        let mut failures = Self::default();
        for finding in run.recovery.new_findings() {
            failures.all.push(FailingCause {
                needs_fault: finding.fault.is_some(),
                clause: finding.rule().unwrap_or_default().to_owned(),
                case: finding.replayed.as_ref().map(|it| PathBuf::from(&it.file)),
                ..FailingCause::new(finding.cause.clone(), finding.failure_report())
            });
        }
        for report in run.items.new_causes() {
            let rule = report.cause.rule(report.first_request(), report.clause);
            failures.all.push(FailingCause {
                clause: rule.unwrap_or_default().to_owned(),
                ..FailingCause::new(report.cause.to_string(), report_of_cause(report))
            });
        }
        failures
    }

    /// Records the outcome of shrinking and saving one cause.
    pub fn note(&mut self, event: SaveEvent<'_>) {
        let cause = event.cause;
        let path = event.case.map(PathBuf::from);
        // `Other` is a cause that first showed while another was shrunk, so it is not in the list yet.
        if let SaveOutcome::Other = event.outcome {
            let failure_report = FailureReport::new(Severity::default(), cause);
            self.all.push(FailingCause::new(cause.to_owned(), failure_report));
        }
        let Some(failure) = self.all.iter_mut().find(|it| it.cause == cause) else {
            // The list has every cause that fails the run, so this one is a difference that is in doubt.
            self.unconfirmed_cases.extend(path);
            return;
        };
        failure.case = path;
        failure.note(event.outcome);
    }

    /// Words the failures, the most important first. Of several with the same title only the first is kept, except with
    /// `--verbose`. `command` is the command line that repeats this run.
    pub fn tell(
        mut self,
        args: &ExploreArgs,
        corpus: &Corpus,
        saver: Option<&Saver<'_>>,
        command: &str,
    ) -> ToldFailures {
        self.all.sort_by_key(FailingCause::rank);
        let mut failure_reports: Vec<FailureReport> = Vec::new();
        for mut failure in self.all {
            if let Some(saver) = saver {
                failure.add_saved_case(saver);
            }
            let failure_report = failure.into_failure_report(args, corpus, command);
            // One response may differ in several places, such as its Items and its Count.
            let is_repeated = |it: &FailureReport| {
                it.title == failure_report.title && (!args.verbose || it.events == failure_report.events)
            };
            if !failure_reports.iter().any(is_repeated) {
                failure_reports.push(failure_report);
            }
        }
        let mut notes = unconfirmed_line(&self.unconfirmed_cases);
        if let Some(saver) = saver {
            notes += &left_for_later(args, saver);
        }
        ToldFailures { failure_reports, notes }
    }
}

/// The failures of a run, ready to be shown.
pub struct ToldFailures {
    pub failure_reports: Vec<FailureReport>,
    /// Lines on what was not shrunk or saved.
    pub notes: String,
}

impl ToldFailures {
    pub fn text(&self, is_verbose: bool) -> String {
        let failure_reports: String = if is_verbose {
            self.failure_reports.iter().map(|it| it.text(columns()) + "\n").collect()
        } else {
            failure_report::listing(&self.failure_reports, "--verbose shows all", |it| it.text(columns()))
        };
        failure_reports + &self.notes
    }
}

impl FailingCause {
    fn new(cause: String, failure_report: FailureReport) -> Self {
        Self { cause, failure_report, ..Self::default() }
    }

    /// Records the pytest file that shrinking has produced, or else why there is none.
    fn note(&mut self, outcome: SaveOutcome<'_>) {
        let failure_report = &mut self.failure_report;
        match outcome {
            SaveOutcome::Tested { shrunk, test } => {
                self.shrunk = Some(shrunk.clone());
                self.test = Some(test.to_owned());
            }
            SaveOutcome::TimeBound { shrunk } => self.shrunk = Some(shrunk.clone()),
            SaveOutcome::Observed => {}
            SaveOutcome::Duplicate { original } => {
                failure_report.note = format!(" (probably the defect of {})", original.display());
                // The terminal then lists only the title and the note.
                failure_report.is_repetition = true;
            }
            SaveOutcome::NotShrunk { why } => failure_report.fact("no test", why),
            SaveOutcome::Other => failure_report.fact("seen", "while another failure was shrunk"),
        }
    }

    fn rank(&self) -> FailureRank {
        FailureRank {
            is_probable_duplicate: self.failure_report.is_repetition,
            occurs_without_fault: !self.needs_fault,
            severity: self.failure_report.severity,
            lacks_test: self.test.is_none(),
        }
    }

    /// Takes the file and the clause from the case that `saver` has saved for this cause, if there is one.
    fn add_saved_case(&mut self, saver: &Saver<'_>) {
        let Some(saved) = saver.case_of(&self.cause) else {
            return;
        };
        self.case.get_or_insert(saved.path);
        // Shrinking finds the clause that the failing assertion is about. That is more exact than the
        // clause under which the failure was first reported.
        if self.shrunk.is_some() {
            self.clause = saved.clause;
        }
    }

    /// The failure report with its clause and its commands. Without a case, only `run_command` repeats the failure.
    fn into_failure_report(self, args: &ExploreArgs, corpus: &Corpus, run_command: &str) -> FailureReport {
        let clause = corpus.clauses.get(&self.clause);
        let mut failure_report = self.failure_report;
        match &self.shrunk {
            Some(shrunk) => {
                failure_report = shrunk.failure_report(clause);
                match &self.test {
                    Some(test) => failure_report.command("test", &args.pytest_command(test)),
                    None => failure_report.fact("no test", shrunk.why_no_test()),
                }
            }
            None => failure_report.fact("rule", &clause.map(Clause::citation).unwrap_or_default()),
        }
        let case_command = self.case.as_deref().map(|case| args.check_command(case));
        failure_report.command("repeat", case_command.as_deref().unwrap_or(run_command));
        failure_report.title = format!("FAIL  {}", failure_report.title);
        // A probable duplicate keeps its note, which names the file of the failure that it duplicates.
        let file = self.test.or(self.case);
        if let Some(file) = file
            && !failure_report.is_repetition
        {
            failure_report.note = format!(" ({})", file.display());
        }
        failure_report
    }
}

/// Says in one line where the cases of differences that are in doubt were saved; empty if there are none.
fn unconfirmed_line(cases: &[PathBuf]) -> String {
    let Some(folder) = cases.first().and_then(|it| it.parent()) else {
        return String::new();
    };
    let count = counted(cases.len(), "case");
    format!("saved apart, since a doubt excuses them: {count} in {}\n", folder.display())
}

/// Says in one line which failures a later run can shrink or save; empty if there are none.
fn left_for_later(args: &ExploreArgs, saver: &Saver<'_>) -> String {
    let unshrunk_count = saver.unshrunk_count();
    if unshrunk_count > 0 {
        let cases = counted(unshrunk_count, "case");
        let command = args.shrink_command(saver.folder(), unshrunk_count);
        return format!("saved, but not shrunk: {cases}; to get their tests: {command}\n");
    }
    let unsaved_count = saver.unsaved_count();
    if unsaved_count > 0 {
        let causes = counted(unsaved_count, "further cause");
        // `total` counts only the findings that were selected for shrinking.
        let all_count = saver.total() + saver.unselected_count() as u64;
        return format!("not saved: {causes}; --shrink {all_count} shrinks and saves each\n");
    }
    String::new()
}
