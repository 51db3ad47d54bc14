//! Attributes findings to the *fault* (an injected failure, such as a lost response or a kill) of their recovery program. A finding
//! needs the fault if it does not occur when the same program runs without faults.
//!
//! A *harm* is a known kind of damage from a fault, such as an outage. The *live table* is the one that clients write to.

use std::collections::BTreeMap;

use lookback_cases::case::fault::Fault;
use lookback_cases::finding::{Blamed, Findings};
use lookback_cases::released::outline::by_step;
use lookback_cases::run::CaseResult;
use lookback_cases::words;

use super::Finding;
use super::failed_step::{LIVE_TABLE, LIVE_TABLE_CLAUSE};
use super::summary::NeededFault;
use crate::run::recovery::Execution;

impl Execution {
    /// If a finding needs the fault of the program, names that fault in its cause.
    pub(super) fn name_fault(&self, finding: &mut Finding) {
        let (Some(fault), Some(without_faults)) = (self.case.faults().next(), &self.without_faults)
        else {
            return;
        };
        if also_occurs_in(without_faults, finding) {
            return;
        }
        let is_harm = describe_harm(finding);
        self.blame_live_table(finding);
        // A service may survive a stop while idle, but not during a job such as a restore. Give the two defects different causes, so
        // that each is saved as a case.
        if fault.shutdown().is_some()
            && finding.has_wrong_items
            && !is_harm
            && self.follows_fault_in_call(finding)
        {
            finding.cause += " (a job was interrupted)";
        }
        let after_fault = |text: &str| format!("after a {}: {text}", fault.noun());
        finding.fault = Some(NeededFault {
            fault,
            plain_cause: finding.cause.clone(),
        });
        finding.cause = after_fault(&finding.cause);
        finding.title = finding.title.as_deref().map(after_fault);
        finding.former_cause = None;
    }

    /// Blames the live table for wrong items that were read from it, even if it began as a restored copy. The runner blames the copy's
    /// recovery path if the same writes succeed in a new table, but that is no evidence here: the new table had no fault.
    fn blame_live_table(&self, finding: &mut Finding) {
        let origin = finding.step.and_then(|it| self.program.origin(it));
        if origin.is_none_or(|it| it.subject != LIVE_TABLE) {
            return;
        }
        let blamed_path = finding.path.take();
        let is_unjudged = finding
            .failure
            .as_ref()
            .is_some_and(|it| it.0.blamed == Blamed::Unjudged);
        if (blamed_path.is_some() || is_unjudged)
            && let Some(cause) = finding.former_cause.take()
        {
            finding.cause = cause;
            finding.is_of_live_table = true;
            LIVE_TABLE_CLAUSE.clone_into(&mut finding.clause);
        }
    }

    /// Whether the last fault before a finding was injected during a call, and not while the service was idle.
    fn follows_fault_in_call(&self, finding: &Finding) -> bool {
        let earlier_steps = self.case.steps.iter().take(finding.step.unwrap_or(0));
        let last_with_fault = earlier_steps.rev().find(|it| it.fault().is_some());
        last_with_fault.is_some_and(|it| it.call().is_some())
    }

    /// Counts the faults of each kind that were really tested: the program continued past the fault's step, or found a harm in it.
    pub(crate) fn injected(&self) -> BTreeMap<Fault, u64> {
        let harms = self.all_findings().iter().filter(|it| it.harm().is_some());
        let harmed_steps: Vec<usize> = harms.filter_map(|it| it.step.index).collect();
        let mut counts = BTreeMap::new();
        for (step, action) in self.case.steps.iter().enumerate() {
            if let Some(fault) = action.fault()
                && (harmed_steps.contains(&step) || self.has_passed(step))
            {
                *counts.entry(fault).or_default() += 1;
            }
        }
        counts
    }
}

/// Whether another run of the same steps shows the finding too.
fn also_occurs_in(run: &CaseResult, finding: &Finding) -> bool {
    if let Some(topic) = finding.topic() {
        let mut wrong_fields = run
            .trail
            .further_findings
            .iter()
            .flat_map(|it| &it.assertion);
        return wrong_fields.any(|it| it.topic == topic);
    }
    let Some(failure) = &finding.failure else {
        return run
            .failure
            .iter()
            .flat_map(by_step)
            .any(|it| it.step == finding.step);
    };
    let mut others = run.failure.iter().flat_map(Findings::counted);
    others.any(|it| it.step.index == failure.0.step.index && it.has_place_of(&failure.0))
}

/// If the finding is a known harm of faults, such as an outage, renames it after that harm, regardless of the step that saw it. Returns
/// whether it did so.
fn describe_harm(finding: &mut Finding) -> bool {
    let Some(failure) = finding.failure.clone() else {
        return false;
    };
    let Some(harm) = failure.0.harm() else {
        return false;
    };
    finding.cause = harm.words();
    finding.path = None;
    finding.is_of_live_table &= !harm.is_outage();
    harm.clause()
        .unwrap_or_default()
        .clone_into(&mut finding.clause);
    finding.tier = failure.0.tier().unwrap_or(finding.tier);
    finding.detail = words::difference(&failure.0);
    true
}
