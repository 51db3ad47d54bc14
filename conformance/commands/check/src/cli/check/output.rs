//! The output of `check`: terminal text, report files, and annotations and a summary for GitHub Actions.

use std::borrow::Cow;
use std::path::Path;

use lookback_case_format::corpus::Corpus;
use lookback_command::{CommandError, columns, print, print_verbatim};
use lookback_gate::actions::{append_job_summary, is_in_github_actions};
use lookback_gate::baseline::{Comparison, Files};
use lookback_gate::evidence::Evidence;
use lookback_gate::files::{write_junit, write_report};
use lookback_reporting::losses::LossRecord;
use lookback_runner::run::CaseResult;
use lookback_setup::aws::Location;
use lookback_stored_files::expectations::Criteria;

use super::case_files::OwnCaseFile;
use crate::check::Selection;
use crate::cli::args::CheckArgs;
use crate::report::file::ReportFile;
use crate::report::levels::Level;
use crate::report::terminal::Layout;
use crate::report::{Outcome, Report, RunInfo, actions, changes, json, junit, levels, page, promises, rules, terminal};

/// The reports that the user has asked for.
pub struct RequestedReports<'a> {
    args: &'a CheckArgs,
    selection: &'a Selection,
    /// The user's own case files, which the printed rerun commands must name.
    case_files: &'a [OwnCaseFile],
    /// The report of `--baseline`.
    baseline: Option<Report>,
    /// The report of `--failed`.
    failed: Option<Report>,
    /// Set with `--aws`.
    pub location: Option<Location>,
}

/// The option that the user probably meant, if the value of `--baseline` is a command or an address.
fn option_for_build(value: &Path) -> Option<&'static str> {
    if value.exists() {
        return None;
    }
    let text = value.to_string_lossy();
    if text.contains("{port}") {
        return Some("--baseline-cmd COMMAND");
    }
    let has_port = text.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    (has_port || text.contains("://")).then_some("--baseline-endpoint URL")
}

impl<'a> RequestedReports<'a> {
    /// Reads the earlier reports now, because the run may overwrite their files.
    pub fn new(
        args: &'a CheckArgs,
        selection: &'a Selection,
        case_files: &'a [OwnCaseFile],
    ) -> Result<Self, CommandError> {
        let baseline = args.baseline.as_deref();
        if let Some(option) = baseline.and_then(option_for_build) {
            return Err(CommandError(format!(
                "--baseline takes the file of an earlier report; to compare with another build, give {option}"
            )));
        }
        let baseline = baseline.map(|path| ReportFile::read_judged_baseline(path, selection.tier));
        let baseline = baseline.transpose()?;
        let failed = args.failed.as_deref().map(ReportFile::read).transpose()?;
        Ok(Self {
            args,
            selection,
            case_files,
            baseline,
            failed: failed.map(ReportFile::judged_if_complete),
            location: args.aws.aws.then(|| Location::new(&args.at.region, "")),
        })
    }

    pub fn report(
        &self,
        corpus: &Corpus,
        runs: &[CaseResult],
        record: &LossRecord,
        criteria: &Criteria,
        info: RunInfo,
    ) -> Report {
        let mut report = Report::of_results(corpus, runs, criteria, info.clone());
        report.add_recorded_losses(record, runs);
        if let Some(level) = self.args.level
            && level.soak
            && !self.args.gate_on_level
        {
            // The cases of the levels below count for the level, but not for the exit status.
            let own_runs = Vec::from_iter(runs.iter().filter(|run| level.has(&run.id)).cloned());
            report = Report {
                levels: report.levels,
                losses: report.losses,
                ..Report::of_results(corpus, &own_runs, criteria, info.clone())
            };
        }
        let has_movable_clock = info.target.movable_clock;
        if self.args.tries_promises(self.selection, has_movable_clock) {
            report.promises = promises::whole_rows(corpus, &report, &[], self.args.strict);
        }
        if let Some(path) = self.args.path_of_rules(self.selection) {
            report.rules = rules::rows(corpus, &report, path);
        }
        super::rerun::add_case_file_options(&info.repeat, self.case_files, &mut report);
        report
    }

    /// The outcome of the cases, and of what else the run has `evidence` about.
    pub fn outcome(&self, report: &Report, evidence: Evidence) -> Outcome {
        match self.args.level {
            Some(level) if self.args.gate_on_level => Outcome::of_level(report, level, evidence),
            _ if self.args.answers_promises(self.selection) => promises::outcome(report, evidence),
            _ => Outcome::of_cases(report, evidence),
        }
    }

    /// The report for display, with the AWS location appended to the target's name and to its last version.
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

    pub fn print(&self, report: &Report, outcome: &Outcome, corpus: &Corpus) {
        let (args, located) = (self.args, self.located(report));
        if let Some(earlier) = &self.failed {
            print(&super::failed::text(earlier, report));
        }
        // Cases that the user has named show their differences even if those are known.
        let names_cases = !self.selection.ids.is_empty() && args.failed.is_none();
        if self.selection.is_of_promises {
            let is_all = args.answers_promises(self.selection) && !args.verbose && !names_cases;
            let outcome = is_all.then_some(outcome);
            let next = super::rerun::stricter_command(args);
            print_verbatim(&promises::text(&located, outcome, &next, columns()));
            if is_all {
                return;
            }
        }
        let layout = Layout { verbose: args.verbose, columns: columns(), groups: is_in_github_actions() };
        if let Some(path) = args.path_of_rules(self.selection) {
            let next = super::rerun::stricter_command(args);
            return print_verbatim(&rules::text(&located, path, outcome, &next, layout));
        }
        let is_gate = args.has_expectations() && !args.gate_on_level;
        let text = terminal::of_run(&located, layout, outcome, is_gate, names_cases, corpus);
        print_verbatim(&text);
        if let Some(level) = args.level {
            self.print_level(report, level);
        }
    }

    /// Prints how far the service is from the level of `--level`, and from those that it builds on.
    fn print_level(&self, report: &Report, asked: Level) {
        for level in &report.levels {
            let is_asked = asked.name == level.name || asked.builds_on(&level.name);
            if is_asked && !self.args.verbose {
                let distance = level.distance();
                print(&format!("level       {:<9} {distance}\n", level.name));
            }
        }
        let is_reached = Outcome::of_level(report, asked, Evidence::default()).status == 0;
        let cases_pass = report.exit_status() == 0;
        if is_reached != cases_pass && !self.args.gate_on_level {
            print("hint: the exit status is that of the cases; with --gate-on-level, only the level decides it\n");
        }
    }

    /// Prints the changes since the baseline, and writes the report files.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn write(&self, report: &Report, outcome: &Outcome, corpus: &Corpus) -> Result<(), CommandError> {
        let baseline = self.baseline.as_ref();
        if let Some(baseline) = baseline {
            print(&format!("\nsince the baseline\n{}", changes::render(baseline, report)));
        }
        if let Some(warning) = crate::report::outcome::mostly_unsupported(report) {
            // The terminal already shows the warning in the result line.
            lookback_command::keep_warning(&warning);
        }
        self.write_files(report, outcome, corpus, None)?;
        let report = &self.located(report);
        if let Some(path) = &self.args.junit {
            write_junit(path, junit::render(report, outcome))?;
        }
        if is_in_github_actions() {
            print_verbatim(&actions::render_annotations(report));
            let changes = baseline.map(|baseline| changes::between(baseline, report));
            append_job_summary(&actions::render_summary(report, changes.as_deref(), outcome))?;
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
        let files = Files { junit: self.args.junit.as_ref(), html: None };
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
        let spare = self.args.spare_report();
        if let Some(path) = self.args.json.as_ref().or(spare.as_ref()) {
            let location = self.location.as_ref();
            let region = location.map(|it| it.region.as_str());
            let account = location.and_then(|it| it.account.as_deref());
            write_report(path, &json::render(report, outcome, region, account, comparison))?;
        }
        if let Some(path) = &self.args.html {
            let gate = match comparison {
                Some(comparison) => page::PageGate::Baseline(comparison),
                None if self.args.has_expectations() => page::PageGate::Expectations,
                None => page::PageGate::None,
            };
            let (report, earlier) = (self.located(report), self.baseline.as_ref());
            write_report(path, &page::render(&report, corpus, earlier, outcome, gate))?;
        }
        if let Some(path) = &self.args.badge {
            write_report(path, &levels::badge(&report.levels))?;
        }
        Ok(())
    }
}
