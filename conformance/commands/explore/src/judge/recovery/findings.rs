//! Decides which differences of a *recovery program*, a random program of backups, restores, exports and imports, are
//! reported as [findings](Finding). The search calls [`Execution::findings`] for each program that has run.
//!
//! Some differences are left out, because one defect causes further ones. Once a restore has lost an item, every later
//! read of that copy lacks it too. So after the first *loss* (a finding of wrong or unrecoverable data), later steps
//! count only if they show a defect of their own. Only a loss that fails the run hides anything: an expected one would
//! hide new defects.
//!
//! A *live table* is one that clients write to, as opposed to a recovered copy. The *cause* of a finding is the text
//! that names its class, such as `point in time: missing items`.

use lookback_engine::{Explanation, Ruling};
use lookback_findings::finding::{Blamed, Harm, Tier};
use lookback_findings::verdict::reason::Reason;
use lookback_judge::stored::outline::StepDifference;
use lookback_reproduce::TrackedFailure;
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::FailingCauses;

use super::FailureGroup;
use super::differences::of_literal_items;
use super::failed_step::FailedStep;
use crate::run::recovery::Execution;

/// How many of the service's last output lines are shown with an outage.
const OUTPUT_LINES: usize = 3;

impl Execution {
    /// The findings from the program's steps and from its response fields. `gate` holds the settings that say what
    /// counts.
    ///
    /// If a finding occurs only with the program's injected fault, such as a restart, `name_fault` adds that fault to
    /// its cause.
    pub fn findings(&self, gate: &FailingCauses) -> Vec<FailureGroup> {
        let mut findings = self.findings_of_steps(gate);
        for mut finding in self.wrong_fields(&findings) {
            self.name_fault(&mut finding);
            findings.push(finding);
        }
        self.name_spread_causes(&mut findings, gate);
        findings.retain(|finding| !self.is_dismissed(finding));
        for finding in &mut findings {
            self.complete_detail(finding);
            finding.weigh();
        }
        findings
    }

    /// Whether the finding's case was rerun and checked on the model, and the [`Ruling`] was that it is no failure.
    fn is_dismissed(&self, finding: &FailureGroup) -> bool {
        let explanation = self.explanations.get(&finding.cause);
        explanation.is_some_and(|it| it.ruling() != Ruling::Stands)
    }

    /// Adds the service's last output to an outage, and says when a finding that did not come again alone happens.
    fn complete_detail(&self, finding: &mut FailureGroup) {
        if let Some(output) = output_before_outage(finding) {
            finding.detail += &format!("; its last output: {output}");
        }
        match self.explanations.get(&finding.cause) {
            Some(Explanation::Sometimes) => {
                finding.is_flaky = true;
                finding.detail = format!("flaky, since it did not happen again: {}", finding.detail);
            }
            Some(Explanation::Beside(other_programs)) => {
                finding.other_programs.clone_from(other_programs);
                finding.detail = format!("only beside other programs: {}", finding.detail);
            }
            _ => {}
        }
    }

    /// A finding for each difference in a step, except those that may be mere consequences of an earlier one.
    fn findings_of_steps(&self, gate: &FailingCauses) -> Vec<FailureGroup> {
        let Some(observed) = &self.run.failure else {
            return Vec::new();
        };
        let failures = TrackedFailure::all_of(observed);
        let mut findings: Vec<FailureGroup> = Vec::new();
        let mut first_loss: Option<FailedStep<'_>> = None;
        for difference in of_literal_items(observed, &self.program) {
            let follows_loss = first_loss.as_ref().is_some_and(|loss| loss.difference.step != difference.step);
            if follows_loss && !shows_own_defect(&difference) {
                continue;
            }
            if repeats_wrong_response(&difference, &findings, gate) {
                continue;
            }
            let step = FailedStep::new(self, difference);
            let mut finding = step.finding(&failures);
            self.name_fault(&mut finding);
            if first_loss.is_none() && may_have_consequences(&step) && gate.lets_hide(finding.tier, &finding.cause) {
                first_loss = Some(step);
            }
            findings.push(finding);
        }
        findings
    }

    /// The verdict and the reason, if the program ended inconclusively: it neither passed nor failed.
    pub fn inconclusive_verdict(&self) -> Option<(Verdict, Reason)> {
        if let Some(why) = &self.not_judged {
            return Some((Verdict::Indeterminate, why.clone().into()));
        }
        self.early_end()
    }

    /// The cause that the clock may have had a part in, if nothing else makes the program inconclusive.
    pub(crate) fn only_unconfirmed_cause(&self) -> Option<&String> {
        let mut open = self.explanations.iter().filter(|(_, it)| it.ruling() == Ruling::NotJudged);
        let (cause, explanation) = open.next()?;
        let is_alone = open.next().is_none() && self.early_end().is_none();
        (matches!(explanation, Explanation::ClockInDoubt) && is_alone).then_some(cause)
    }

    fn early_end(&self) -> Option<(Verdict, Reason)> {
        match (&self.run.failure, self.run.verdict) {
            (Some(failure), _) => failure.ending(),
            (None, Verdict::Pass) => None,
            (None, _) => Some(self.run.ending()),
        }
    }
}

/// Whether this step is a loss of which later differences may be mere consequences. Wrong items in a live table hide
/// nothing, so that backups and restores are still tested.
fn may_have_consequences(step: &FailedStep<'_>) -> bool {
    step.tier() == Tier::Data && !step.is_live_read() && !step.blames_live_table()
}

/// Whether a difference counts even after a loss: the runner blames one particular backup, restore or export for its
/// wrong items.
fn shows_own_defect(difference: &StepDifference) -> bool {
    difference.is_about_items && difference.blamed.path().is_some()
}

/// Whether to leave out wrong items that merely follow from a write that the service has wrongly accepted or rejected.
/// No shrunk case could show them without that wrong response. They are left out only if one of the `earlier` findings
/// already fails the run.
fn repeats_wrong_response(difference: &StepDifference, earlier: &[FailureGroup], gate: &FailingCauses) -> bool {
    difference.blamed == Blamed::MisansweredWrite && earlier.iter().any(|it| gate.lets_hide(it.tier, &it.cause))
}

/// The last lines that the service has printed, if the finding is an outage.
fn output_before_outage(finding: &FailureGroup) -> Option<String> {
    let failure = finding.observed()?;
    if !failure.harm().is_some_and(Harm::is_outage) {
        return None;
    }
    let skipped_count = failure.printed.len().saturating_sub(OUTPUT_LINES);
    let lines: Vec<&str> = failure.printed.iter().skip(skipped_count).map(|it| it.trim()).collect();
    Some(lines.join(" | "))
}
