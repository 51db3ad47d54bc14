//! Decides which differences of a recovery program are findings. The search calls this for each program that has run.
//!
//! - A *finding* is a difference from the expected behaviour that the run reports.
//! - A *cause* is the symptom by which failures are grouped.
//! - A *path* is a way to recover items, such as a backup, a point-in-time restore or an export.
//! - A *loss* is a finding of wrong or unrecoverable data.
//! - The *gate* holds the settings that decide which findings fail the run.
//! - A *ruling* says whether a difference counts as a failure, after its case was checked on the model and rerun.

use lookback_cases::finding::{Blamed, Harm};
use lookback_cases::released::outline::{StepDifference, by_step};
use lookback_cases::run::Verdict;
use lookback_cases::tier::Tier;
use lookback_gate::confirmation::Ruling;
use lookback_reproduce::Failure;

use super::Finding;
use super::differences::of_literal_items;
use super::failed_step::FailedStep;
use crate::draw::Drawn;
use crate::run::recovery::Execution;
use crate::settings::Gate;

/// How many of the service's last output lines are shown with an outage.
const OUTPUT_LINES: usize = 3;

impl Execution {
    /// The findings from the program's steps and from its response fields. A finding is dropped if its cause was examined for
    /// confirmation and the ruling was not a failure.
    pub fn findings(&self, gate: &Gate) -> Vec<Finding> {
        let mut findings = self.findings_of_steps(gate);
        for finding in &mut findings {
            self.name_fault(finding);
        }
        for mut finding in self.wrong_fields(&findings) {
            self.name_fault(&mut finding);
            findings.push(finding);
        }
        findings.retain(|finding| {
            self.rulings
                .get(&finding.cause)
                .is_none_or(|ruling| ruling.is_failure())
        });
        for finding in &mut findings {
            if let Some(output) = output_before_outage(finding) {
                finding.detail += &format!("; its last output: {output}");
            }
            if self.rulings.get(&finding.cause) == Some(&Ruling::FlakyFailure) {
                finding.is_flaky = true;
                finding.detail =
                    format!("flaky, since it did not happen again: {}", finding.detail);
            }
        }
        findings
    }

    /// The findings up to the first loss. Later differences may be mere consequences of that loss, so they count only if the gate
    /// judges whole programs, or if the state machine generated the program and a recovery path is blamed for wrong items.
    fn findings_of_steps(&self, gate: &Gate) -> Vec<Finding> {
        let is_of_machine = matches!(self.program, Drawn::Machine(_));
        let failures: Vec<Failure> = self.run.failure.iter().flat_map(Failure::all_of).collect();
        let mut findings: Vec<Finding> = Vec::new();
        let mut first_loss: Option<FailedStep<'_>> = None;
        for difference in self.differences() {
            let follows_loss = first_loss
                .as_ref()
                .is_some_and(|it| it.difference.step != difference.step);
            let has_own_cause =
                is_of_machine && difference.is_about_items && difference.blamed.path().is_some();
            if follows_loss && !has_own_cause {
                continue;
            }
            // A write that was wrongly accepted or rejected also leaves wrong items. If an earlier finding already fails the run,
            // skip those items: no shrunk case could show them without the wrong response.
            let follows_wrong_response =
                is_of_machine && difference.blamed == Blamed::MisansweredWrite;
            if follows_wrong_response
                && !gate.judges_whole_programs
                && findings.iter().any(|it| gate.fails(it.tier, &it.cause))
            {
                continue;
            }
            let step = FailedStep::new(self, difference);
            findings.push(step.finding(&failures));
            if first_loss.is_none() && ends_judging(&step, gate) {
                first_loss = Some(step);
            }
        }
        findings
    }

    fn differences(&self) -> Vec<StepDifference> {
        match (&self.run.failure, &self.program) {
            (None, _) => Vec::new(),
            (Some(failure), Drawn::Frozen(_)) => by_step(failure),
            (Some(failure), Drawn::Machine(_)) => of_literal_items(failure, &self.program),
        }
    }

    /// The verdict and the reason, if the program ended inconclusively: it neither passed nor failed.
    pub fn inconclusive_verdict(&self) -> Option<(Verdict, &str)> {
        if let Some(why) = &self.not_judged {
            return Some((Verdict::Indeterminate, why));
        }
        match (&self.run.failure, self.run.verdict) {
            (Some(failure), _) => failure.ending(),
            (None, Verdict::Pass) => None,
            (None, verdict) => Some((verdict, self.run.reason.as_deref().unwrap_or_default())),
        }
    }
}

/// Whether the differences after this step may be mere consequences of it.
fn ends_judging(step: &FailedStep<'_>, gate: &Gate) -> bool {
    // Wrong items in the live table do not end the judging, so that the recovery paths are still tested.
    let spares_paths = step.blames_live_table() || (step.is_live_read() && !gate.ends_at_live_read);
    step.tier() == Tier::Data && !spares_paths && !gate.judges_whole_programs
}

/// The last lines that the service has printed, if the finding is an outage.
fn output_before_outage(finding: &Finding) -> Option<String> {
    let failure = &finding.failure.as_ref()?.0;
    if !failure.harm().is_some_and(Harm::is_outage) {
        return None;
    }
    let skipped_count = failure.printed.len().saturating_sub(OUTPUT_LINES);
    let lines: Vec<&str> = failure
        .printed
        .iter()
        .skip(skipped_count)
        .map(|it| it.trim())
        .collect();
    Some(lines.join(" | "))
}
