//! The output of `check`: terminal text, report files, and annotations and a summary for GitHub Actions.

use std::borrow::Cow;
use std::path::PathBuf;

use lookback_cases::corpus::Corpus;
use lookback_cases::expectations::Criteria;
use lookback_cases::run::CaseResult;
use lookback_command::{CommandError, columns, counted, print, print_verbatim};
use lookback_gate::actions::{append_job_summary, is_in_github_actions};
use lookback_gate::baseline::{Comparison, Files};
use lookback_gate::evidence::Evidence;
use lookback_gate::files::{write_junit, write_report};
use lookback_service::aws::Location;

use crate::report::levels::Level;
use crate::report::terminal::Layout;
use crate::report::{
    Outcome, Report, RunInfo, actions, changes, json, junit, levels, page, promises, terminal,
};

/// The reports that the user has asked for.
pub struct Output {
    pub verbose: bool,
    /// Whether the user has named the cases, which then show their differences even if those are known.
    pub names_cases: bool,
    /// An earlier report to compare with.
    pub baseline: Option<Report>,
    /// The report of `--failed`.
    pub failed: Option<Report>,
    /// The user's own case files, which the printed rerun commands must name.
    pub case_files: Vec<super::case_files::OwnCaseFile>,
    /// The level of `--level`.
    pub level: Option<Level>,
    /// Whether that level alone decides the exit status.
    pub gates_on_level: bool,
    /// Whether the reports have a row for each promise.
    pub has_promises: bool,
    /// Whether those rows decide the exit status.
    pub answers_promises: bool,
    /// The command that is next in strictness after those rows.
    pub stricter_command: String,
    /// Whether the verdicts are compared with an expectation file.
    pub has_expectations: bool,
    /// Set with `--aws`.
    pub location: Option<Location>,
    pub json: Option<PathBuf>,
    pub junit: Option<PathBuf>,
    pub html: Option<PathBuf>,
    pub badge: Option<PathBuf>,
}

impl Output {
    /// Builds the report of a run.
    pub fn report(
        &self,
        corpus: &Corpus,
        runs: &[CaseResult],
        criteria: &Criteria,
        info: RunInfo,
    ) -> Report {
        // The command line that reruns a case.
        let command = info.repeat.clone();
        let mut report = Report::of_results(corpus, runs, criteria, info.clone());
        if let Some(level) = self
            .level
            .filter(|level| level.soak && !self.gates_on_level)
        {
            // The cases of the levels below count for the level, but not for the exit status.
            let own_runs = Vec::from_iter(runs.iter().filter(|run| level.has(&run.id)).cloned());
            report = Report {
                levels: report.levels,
                ..Report::of_results(corpus, &own_runs, criteria, info)
            };
        }
        if self.has_promises {
            report.promises = promises::rows(corpus, &report);
        }
        super::rerun::add_case_file_options(&command, &self.case_files, &mut report);
        report
    }

    /// The outcome of the cases, and of what else the run has `evidence` about.
    pub fn outcome(&self, report: &Report, evidence: Evidence) -> Outcome {
        match self.level.filter(|_| self.gates_on_level) {
            Some(level) => Outcome::of_level(report, level, evidence),
            None if self.answers_promises => promises::outcome(report, evidence),
            None => Outcome::of_cases(report, evidence),
        }
    }

    /// The report for people: the target's name, or the versions that a page shows instead, are followed by the location.
    fn located<'r>(&self, report: &'r Report) -> Cow<'r, Report> {
        if self.location.is_none() {
            return Cow::Borrowed(report);
        }
        let mut report = report.clone();
        let target = &mut report.target;
        let last_version = target.versions.last_mut();
        for name in last_version.into_iter().chain([&mut target.name]) {
            *name = Location::add_to_text(self.location.as_ref(), name);
        }
        Cow::Owned(report)
    }

    /// Prints the report.
    pub fn print(&self, report: &Report, outcome: &Outcome, corpus: &Corpus) {
        if let Some(earlier) = &self.failed {
            print(&super::failed::text(earlier, report));
        }
        if self.has_promises {
            let is_all = self.answers_promises && !self.verbose && !self.names_cases;
            let outcome = is_all.then_some(outcome);
            let next = &self.stricter_command;
            print_verbatim(&promises::text(
                &self.located(report),
                outcome,
                next,
                columns(),
            ));
            if is_all {
                return;
            }
        }
        let layout = Layout {
            verbose: self.verbose,
            columns: columns(),
            groups: is_in_github_actions(),
        };
        print_verbatim(&terminal::of_run(
            &self.located(report),
            layout,
            outcome,
            self.has_expectations && !self.gates_on_level,
            self.names_cases,
            corpus,
        ));
        let is_asked = |name: &str| {
            self.level
                .is_some_and(|it| it.name == name || it.builds_on(name))
        };
        for level in report
            .levels
            .iter()
            .filter(|it| is_asked(&it.name) && !self.verbose)
        {
            print(&format!(
                "level       {:<9} {}\n",
                level.name,
                level.distance()
            ));
        }
        if let Some(level) = self.level.filter(|_| !self.gates_on_level)
            && (Outcome::of_level(report, level, Evidence::default()).status == 0)
                != (report.exit_status() == 0)
        {
            print(
                "hint: the exit status is that of the cases; with --gate-on-level, only the level decides it\n",
            );
        }
    }

    /// Prints the changes since the baseline, and writes the report files.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn write(
        &self,
        report: &Report,
        outcome: &Outcome,
        corpus: &Corpus,
    ) -> Result<(), CommandError> {
        let baseline = self.baseline.as_ref();
        if let Some(baseline) = baseline {
            print(&format!(
                "\nsince the baseline\n{}",
                changes::render(baseline, report)
            ));
        }
        if let Some(warning) = crate::report::outcome::mostly_unsupported(report) {
            // The terminal has it in the result.
            lookback_command::keep_warning(&warning);
        }
        self.write_files(report, outcome, corpus, None)?;
        let report = &self.located(report);
        if let Some(path) = &self.junit {
            write_junit(path, junit::render(report, outcome))?;
        }
        if is_in_github_actions() {
            print_verbatim(&actions::render_annotations(report));
            let changes = baseline.map(|baseline| changes::between(baseline, report));
            append_job_summary(&actions::render_summary(
                report,
                changes.as_deref(),
                outcome,
            ))?;
        }
        Ok(())
    }

    /// Prints how the service compares with the build of its baseline, and writes the report files.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn publish(
        &self,
        comparison: &Comparison,
        report: &Report,
        outcome: &Outcome,
        corpus: &Corpus,
    ) -> Result<(), CommandError> {
        let files = Files {
            junit: self.junit.as_ref(),
            html: None,
        };
        comparison.publish("check", files, columns(), report.took_s)?;
        self.write_files(report, outcome, corpus, Some(comparison))
    }

    /// Writes the files that have every case: the JSON, the page and the badge.
    fn write_files(
        &self,
        report: &Report,
        outcome: &Outcome,
        corpus: &Corpus,
        comparison: Option<&Comparison>,
    ) -> Result<(), CommandError> {
        if let Some(path) = &self.json {
            let location = self.location.as_ref();
            let region = location.map(|it| it.region.as_str());
            let account = location.and_then(|it| it.account.as_deref());
            write_report(
                path,
                &json::render(report, outcome, region, account, comparison),
            )?;
        }
        if let Some(path) = &self.html {
            let gate = match comparison {
                Some(comparison) => page::PageGate::Baseline(comparison),
                None if self.has_expectations => page::PageGate::Expectations,
                None => page::PageGate::None,
            };
            let (report, earlier) = (self.located(report), self.baseline.as_ref());
            write_report(path, &page::render(&report, corpus, earlier, outcome, gate))?;
        }
        if let Some(path) = &self.badge {
            write_report(path, &levels::badge(&report.levels))?;
        }
        Ok(())
    }
}

/// Adds the number of throttles to the result, which every summary shows.
pub fn with_throttles(mut outcome: Outcome, count: usize) -> Outcome {
    if count > 0 {
        outcome.text += &format!("; {} throttled", counted(count, "request"));
    }
    outcome
}
