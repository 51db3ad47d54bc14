//! Compares the violations of all runs of one invocation, the saved regressions included, with the known violations in
//! the file of `--expectations`. A violation is identified by its *cause*, such as `on-demand-backup: wrong items`.

use std::collections::BTreeSet;

use lookback_account::names::now_ms;
use lookback_command::{CommandError, columns, print_diagnostic, quote};
use lookback_gate::causes::{Gate, GateOptions};
use lookback_gate::files::write_report;
use lookback_gate::outcome::{FAILED, NOT_JUDGED};
use lookback_gate::release::update_line;
use lookback_reporting::incidents::{IncidentLog, Incidents};
use lookback_workload::{Expectations, Listed, Report};
use serde_json::json;

use crate::args::SoakArgs;

pub struct SoakGate<'a> {
    args: &'a SoakArgs,
    /// The outcome of the command, and the files that it leads to.
    pub results: Gate<'a>,
    /// The seed of the run that the options ask for.
    pub seed: u64,
    /// The service's incidents, such as crashes, in all runs. With a baseline, only those of the changed build.
    pub incidents: IncidentLog,
    expectations: Expectations,
    /// The causes of the runs so far.
    seen: BTreeSet<String>,
}

impl<'a> SoakGate<'a> {
    /// Checks that the output files can be written, and reads the expectations.
    pub fn open(args: &'a SoakArgs) -> Result<Self, CommandError> {
        let options = GateOptions {
            command: "soak",
            expectations: args.expectations.as_ref(),
            update_expectations: args.update_expectations,
            junit: args.junit.as_ref(),
        };
        let gate = Gate::open(options)?;
        let expectations = gate.file_to_read()?.map(Expectations::read).transpose()?;
        let seed = args.seed.or(expectations.as_ref().map(|it| it.seed));
        Ok(Self {
            args,
            results: gate,
            seed: seed.unwrap_or_else(|| now_ms() % 1_000_000),
            expectations: expectations.unwrap_or_default(),
            incidents: IncidentLog::default(),
            seen: BTreeSet::new(),
        })
    }

    /// Ends an invocation whose run has no report, because of `error`. If `incidents` may be the reason, the files
    /// report them.
    pub fn end_early(&mut self, error: CommandError, incidents: Incidents) -> Result<u8, CommandError> {
        if !incidents.prevent_pass() {
            return Err(error);
        }
        let (outcome, status) = match incidents.fail_run() {
            true => ("violation", FAILED),
            false => ("unknown", NOT_JUDGED),
        };
        print_diagnostic(&format!("ended early: {error}"));
        if let Some(path) = &self.args.json {
            let report = json!({
                "version": 1,
                "outcome": outcome,
                "crashed": incidents.outage_count() > 0,
                "incidents": incidents,
            });
            write_report(path, &format!("{report:#}\n"))?;
        }
        self.results.set_incomplete("the run ended early");
        self.results.set_last_lines(incidents.text(columns()));
        self.results.set_incidents(incidents);
        Ok(status)
    }

    /// Takes the expected violations out of a report, and keeps its results for the last lines.
    pub fn compare(&mut self, report: &mut Report) {
        report.judge_remaining_paths(self.args.search_steps);
        if self.args.expectations.is_none() {
            return report.compare(None, &mut self.results);
        }
        self.seen.extend(report.causes());
        if self.args.update_expectations {
            self.expectations = self.expectations.updated(self.seed, &self.seen);
            self.results.set_update(self.expectations.text(), self.expectations.all().len());
        }
        self.results.set_unseen(self.expectations.unseen(&self.seen));
        let listed = Listed { causes: self.expectations.all(), is_outdated: self.expectations.is_outdated() };
        report.compare(Some(&listed), &mut self.results);
    }

    /// The line with the command that updates the expectations, if the runs so far call for that. `command` repeats the
    /// last of them.
    pub fn update_line(&self, command: &str) -> String {
        let has_unlisted_causes = !self.seen.is_subset(&self.expectations.all());
        if !has_unlisted_causes || !self.expectations.is_outdated() {
            return String::new();
        }
        // The saved runs have causes too.
        match &self.args.regressions {
            Some(folder) => {
                let folder = quote(&folder.display().to_string());
                update_line(&format!("{command} --regressions {folder}"))
            }
            None => update_line(command),
        }
    }
}
