//! Formats the results of a whole run, both recovery and item programs, as text, JSON and JUnit entries.
//! `cli/output.rs` prints the failures between the opening and the closing of the text.
//!
//! Each cause, the symptom by which failures are grouped, is one JUnit entry.

use lookback_command::columns;
use lookback_differential_items::known::KnownCauses;
use lookback_gate::causes::{Gate, not_offered};
use lookback_gate::outcome::{FAILED, NOT_JUDGED};
use lookback_reporting::junit::Status;
use lookback_reporting::lines::wrapped;
use serde::Serialize;

use super::truncate;
use crate::judge::exploration::Exploration;
use crate::judge::recovery::RecoverySummary;
use crate::report::failure_reports::report_of_cause;
use crate::settings::MODEL;

impl Exploration {
    /// Adds each cause, and each reason why something was not compared, to `gate`, which collects the entries of the
    /// JUnit report.
    pub fn add_to(&self, gate: &mut Gate<'_>) {
        if let Some(comparison) = &self.against_service {
            comparison.add_to(gate, &self.items.command);
        } else {
            self.add_recovery_causes(gate);
            self.add_item_causes(gate);
            self.add_not_judged(gate);
        }
        gate.set_incidents(self.incidents.clone());
        // `lost` says why a search was aborted, usually because the service became unreachable.
        for reason in self.items.lost.iter().chain(&self.recovery.lost) {
            gate.set_incomplete(reason);
        }
        if self.items.interrupted {
            gate.set_incomplete("the run was interrupted");
        }
    }

    fn add_recovery_causes(&self, gate: &mut Gate<'_>) {
        let recovery = &self.recovery;
        for finding in &recovery.findings {
            let example = format!("{}\n{}", truncate(&finding.detail), self.items.command);
            gate.add("recovery", &finding.cause, self.status(finding.is_new), &example);
        }
        for (feature, reason) in &recovery.left_out {
            // A missing feature that the expectations record as offered is a finding, and was already added above.
            let cause = not_offered(feature);
            if recovery.findings.iter().all(|it| it.cause != cause) {
                gate.add("recovery", &cause, Status::Expected, reason);
            }
        }
    }

    fn add_item_causes(&self, gate: &mut Gate<'_>) {
        let columns_max = None;
        for report in &self.items.causes {
            let cause = report.cause.to_string();
            let example = report_of_cause(report).text(columns_max) + &self.items.command;
            gate.add("items", &cause, self.status(report.is_new()), &example);
        }
    }

    /// The JUnit status of a cause.
    fn status(&self, is_new: bool) -> Status {
        if !is_new {
            Status::Expected
        } else if self.has_outdated_expectations {
            Status::NotJudged
        } else {
            Status::Unexpected
        }
    }

    /// Adds each reason why the run is inconclusive.
    fn add_not_judged(&self, gate: &mut Gate<'_>) {
        let mut reasons = self.not_compared();
        reasons.extend_from_slice(&self.recovery.not_compared);
        reasons.extend_from_slice(&self.items.gaps);
        for reason in &reasons {
            gate.add("run", &truncate(reason), Status::NotJudged, &self.items.command);
        }
        for [subject, why, remedy] in self.evidence().missing() {
            let explanation = format!("{why}; {remedy}");
            gate.add("run", subject, Status::NotJudged, &explanation);
        }
    }

    /// The report for a terminal, with every cause.
    pub fn text(&self, known: &KnownCauses) -> String {
        self.detailed_opening(known) + &self.closing()
    }

    /// The start of the report, which says how much ran.
    pub(crate) fn brief_opening(&self) -> String {
        // `{:#}` formats only the outline of the summary.
        let mut text = format!("{}{:#}", self.header(), self.recovery);
        if self.items.programs > 0 {
            text += &self.items.outline();
        }
        text + "\n"
    }

    /// Like [`Self::brief_opening`], with every cause and the coverage.
    pub(crate) fn detailed_opening(&self, known: &KnownCauses) -> String {
        let mut text = format!("{}{}", self.header(), self.recovery);
        if self.items.programs > 0 {
            text += &self.items.details(known);
        }
        text + "\n"
    }

    fn header(&self) -> String {
        let items = &self.items;
        let first_line = format!("{}, seed {}\n", items.target, items.seed);
        match deciders(&self.recovery, items.programs, &items.against) {
            Some(deciders) => first_line + &wrapped(&format!("decided by {deciders}"), 2, columns()),
            None => first_line,
        }
    }

    /// The end of the report: what is missing, the verdict, and the command that repeats the run.
    pub(crate) fn closing(&self) -> String {
        let mut text = String::new();
        for reason in self.not_compared() {
            text += &format!("not compared: {reason}\n");
        }
        if let Some(reason) = &self.items.lost {
            text += &format!("ended early: {reason}\n");
        }
        if self.items.interrupted {
            text += "ended early: it was interrupted\n";
        }
        // `verdict` returns the words of the JSON report, which cannot change because scripts read them. The text has
        // its own for two.
        let verdict = match self.exit_status() {
            FAILED => "fail",
            NOT_JUDGED => "not judged",
            _ => self.verdict(),
        };
        text + &format!("verdict: {verdict}\nagain: {}\n", self.items.command)
    }

    /// The report as JSON.
    pub fn json(&self) -> String {
        #[derive(Serialize)]
        struct WithOutcome<'a> {
            #[serde(flatten)]
            run: &'a Exploration,
            outcome: &'a str,
            not_compared: Vec<String>,
            excused: Vec<lookback_differential_items::excused::Excused>,
        }
        let not_compared = match &self.against_service {
            Some(comparison) => comparison.reasons_not_compared(),
            None => {
                let evidence = self.evidence();
                let missing = evidence.missing();
                let missing = missing.map(|[subject, why, _remedy]| format!("{subject}: {why}"));
                self.not_compared().into_iter().chain(missing).collect()
            }
        };
        let report = WithOutcome { run: self, outcome: self.verdict(), not_compared, excused: self.items.excused() };
        serde_json::to_string_pretty(&report).unwrap_or_default() + "\n"
    }
}

/// What says which results are right, for each kind of program that has run. `reference` is the name of the service
/// that has given the expected responses of item programs, which in a report of an earlier release may be a URL.
pub(crate) fn deciders(recovery: &RecoverySummary, item_program_count: u64, reference: &str) -> Option<String> {
    let mut deciders = Vec::new();
    if recovery.replayed > 0 {
        deciders.push("what each saved case expects".to_owned());
    }
    if recovery.programs > 0 {
        deciders.push(
            "the generator's expected items and the model's rules in recovery programs, and the live table for the blame"
                .to_owned(),
        );
    }
    if item_program_count > 0 {
        deciders.push(match reference {
            MODEL => "the model's responses in item programs".to_owned(),
            other => format!("the responses of {other} in item programs"),
        });
    }
    (!deciders.is_empty()).then(|| deciders.join("; "))
}
