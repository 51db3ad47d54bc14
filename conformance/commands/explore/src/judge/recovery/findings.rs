//! Decides which differences of a *recovery program*, a random program of backups, restores, exports and imports, are reported as
//! [findings](Finding). The search calls [`Execution::findings`] for each program that has run.
//!
//! Some differences are left out, because one defect causes further ones. Once a restore has lost an item, every later read of that copy
//! lacks it too. So after the first *loss* (a finding of wrong or unrecoverable data), later steps count only if they show a defect of
//! their own. `gate.judges_whole_programs` turns this off where an expected loss would hide every later one, as in a comparison with a
//! baseline.
//!
//! A *live table* is one that clients write to, as opposed to a recovered copy. The *cause* of a finding is the text that names its class,
//! such as `point in time: missing items`.

use lookback_cases::finding::{Blamed, Harm, Tier};
use lookback_cases::released::outline::{StepDifference, by_step};
use lookback_cases::run::Verdict;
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
    /// The findings from the program's steps and from its response fields. `gate` holds the settings that say what counts.
    ///
    /// If a finding occurs only with the program's injected fault, such as a restart, `name_fault` adds that fault to its cause.
    pub fn findings(&self, gate: &Gate) -> Vec<Finding> {
        let mut findings = self.findings_of_steps(gate);
        for finding in &mut findings {
            self.name_fault(finding);
        }
        for mut finding in self.wrong_fields(&findings) {
            self.name_fault(&mut finding);
            findings.push(finding);
        }
        findings.retain(|finding| !self.is_dismissed(finding));
        for finding in &mut findings {
            self.complete_detail(finding);
        }
        findings
    }

    /// Whether the finding's case was rerun and checked on the model, and the [`Ruling`] was that it is no failure.
    fn is_dismissed(&self, finding: &Finding) -> bool {
        self.rulings
            .get(&finding.cause)
            .is_some_and(|ruling| !ruling.is_failure())
    }

    /// Adds the service's last output to an outage, and marks a finding that did not come again as flaky.
    fn complete_detail(&self, finding: &mut Finding) {
        if let Some(output) = output_before_outage(finding) {
            finding.detail += &format!("; its last output: {output}");
        }
        if self.rulings.get(&finding.cause) == Some(&Ruling::FlakyFailure) {
            finding.is_flaky = true;
            finding.detail = format!("flaky, since it did not happen again: {}", finding.detail);
        }
    }

    /// A finding for each difference in a step, except those that may be mere consequences of an earlier one.
    fn findings_of_steps(&self, gate: &Gate) -> Vec<Finding> {
        let failures: Vec<Failure> = self.run.failure.iter().flat_map(Failure::all_of).collect();
        let mut findings: Vec<Finding> = Vec::new();
        let mut first_loss: Option<FailedStep<'_>> = None;
        for difference in self.differences() {
            let follows_loss = first_loss
                .as_ref()
                .is_some_and(|loss| loss.difference.step != difference.step);
            if follows_loss && !self.shows_own_defect(&difference) {
                continue;
            }
            if self.repeats_wrong_response(&difference, &findings, gate) {
                continue;
            }
            let step = FailedStep::new(self, difference);
            findings.push(step.finding(&failures));
            if first_loss.is_none() && hides_later_differences(&step, gate) {
                first_loss = Some(step);
            }
        }
        findings
    }

    /// Whether the state machine has drawn the program. With `--expectations`, programs come from the *frozen* generator instead, and are
    /// the same in every release. Their findings must stay as users' files have recorded them, so some rules here do not apply to them.
    fn is_of_machine(&self) -> bool {
        matches!(self.program, Drawn::Machine(_))
    }

    /// Whether a difference counts even after a loss: the runner blames one particular backup, restore or export for its wrong items.
    fn shows_own_defect(&self, difference: &StepDifference) -> bool {
        self.is_of_machine() && difference.is_about_items && difference.blamed.path().is_some()
    }

    /// Whether to leave out wrong items that merely follow from a write that the service has wrongly accepted or rejected. No shrunk case
    /// could show them without that wrong response. They are left out only if one of the `earlier` findings already fails the run.
    fn repeats_wrong_response(
        &self,
        difference: &StepDifference,
        earlier: &[Finding],
        gate: &Gate,
    ) -> bool {
        if !self.is_of_machine() || gate.judges_whole_programs {
            return false;
        }
        difference.blamed == Blamed::MisansweredWrite
            && earlier.iter().any(|it| gate.fails(it.tier, &it.cause))
    }

    /// All differences that the runner has found, in the order of their steps.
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

/// Whether this step is a loss of which later differences may be mere consequences.
fn hides_later_differences(step: &FailedStep<'_>, gate: &Gate) -> bool {
    if step.tier() != Tier::Data || gate.judges_whole_programs {
        return false;
    }
    // Wrong items in a live table hide nothing, so that backups and restores are still tested. The exception is a run with an old file of
    // expectations: it was written when a direct read of such items hid the later differences, and so does not list them.
    if step.is_live_read() {
        return gate.ends_at_live_read;
    }
    !step.blames_live_table()
}

/// The last lines that the service has printed, if the finding is an outage.
fn output_before_outage(finding: &Finding) -> Option<String> {
    let failure = finding.observed()?;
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
