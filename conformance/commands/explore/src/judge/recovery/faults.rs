//! Attributes findings to the *fault* (an injected failure, such as a lost response or a kill) of their recovery
//! program.
//!
//! A [`FailureGroup`] is one way in which the program has failed, and its *cause* is the text by which reports group
//! such failures. A failed program with faults is run again without them. If a finding does not occur in that second
//! run, it needs the fault, and its cause says so: "backup: missing items" becomes "after a kill: backup: missing
//! items".

use std::collections::BTreeMap;

use lookback_case_format::case::fault::Fault;
use lookback_findings::finding::Blamed;
use lookback_findings::words;
use lookback_judge::stored::outline::by_step;
use lookback_runner::run::CaseResult;

use super::FailureGroup;
use super::failed_step::{LIVE_TABLE, LIVE_TABLE_CLAUSE};
use super::summary::NeededFault;
use crate::run::recovery::Execution;

impl Execution {
    /// If a finding needs the fault of the program, names that fault in its cause and its title. This may also change
    /// what the finding blames, and the clause that it cites. Any other finding stays as it is.
    pub(super) fn name_fault(&self, finding: &mut FailureGroup) {
        let Some(fault) = self.fault_needed_by(finding) else {
            return;
        };
        // The order matters: the next two calls may replace the whole cause, and what follows adds to it.
        let is_harm = rename_after_harm(finding);
        self.blame_live_table(finding);
        // A service may survive a stop while idle, but not during a job such as a restore. Give the two defects
        // different causes, so that each is saved as a case. A harm keeps its one cause, wherever it was seen.
        let is_restart_during_job = fault.shutdown().is_some() && self.follows_fault_in_call(finding);
        if is_restart_during_job && finding.has_wrong_items && !is_harm {
            finding.cause += " (a job was interrupted)";
        }
        prefix_with_fault(finding, fault);
    }

    /// The program's fault, if a run without it has been made, and has not shown the finding.
    fn fault_needed_by(&self, finding: &FailureGroup) -> Option<Fault> {
        // All faults of one program are of the same kind.
        let fault = self.case.faults().next()?;
        let without_faults = self.without_faults.as_ref()?;
        (!also_occurs_in(without_faults, finding)).then_some(fault)
    }

    /// Blames the *live table*, the one that clients write to, for wrong items that were read from it.
    ///
    /// That table may have begun as a restored copy. The runner then repeats the writes in a new table, and blames the
    /// restore if they succeed there. For a finding that needs a fault, that is no evidence, because the writes to the
    /// new table met no fault.
    fn blame_live_table(&self, finding: &mut FailureGroup) {
        let origin = finding.step.and_then(|it| self.program.origin(it));
        let is_step_of_live_table = origin.is_some_and(|it| it.subject == LIVE_TABLE);
        if !is_step_of_live_table {
            return;
        }
        let blames_recovery = finding.path.is_some();
        let is_blame_unknown = finding.observed().is_some_and(|it| it.blamed == Blamed::Unjudged);
        let needs_new_blame = blames_recovery || is_blame_unknown;
        if !needs_new_blame {
            return;
        }
        // Withdraw the blame from the way of recovery, such as a restore from a backup.
        finding.path = None;
        if let Some(symptom) = &finding.symptom {
            finding.cause = format!("{LIVE_TABLE}: {symptom}");
            finding.is_of_live_table = true;
            finding.clause = LIVE_TABLE_CLAUSE.to_owned();
        }
    }

    /// Whether the last fault before a finding was injected during a call, and not while the service was idle.
    fn follows_fault_in_call(&self, finding: &FailureGroup) -> bool {
        let earlier_steps = self.case.steps.iter().take(finding.step.unwrap_or(0));
        let last_with_fault = earlier_steps.rev().find(|it| it.fault().is_some());
        last_with_fault.is_some_and(|it| it.call().is_some())
    }

    /// Counts the faults of each kind that were really tested: the program continued past the fault's step, or the
    /// fault did visible damage in that step, such as an outage.
    pub(crate) fn tested_fault_counts(&self) -> BTreeMap<Fault, u64> {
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

/// Puts "after a kill: " or the like before the cause and the title, and notes the cause as it was.
fn prefix_with_fault(finding: &mut FailureGroup, fault: Fault) {
    let after_fault = |text: &str| format!("after a {}: {text}", fault.noun());
    finding.fault = Some(NeededFault { fault, cause_without_fault: finding.cause.clone() });
    finding.cause = after_fault(&finding.cause);
    finding.title = finding.title.as_deref().map(after_fault);
}

/// Whether another run of the same steps shows the finding too.
fn also_occurs_in(run: &CaseResult, finding: &FailureGroup) -> bool {
    // Only a finding about a wrong field of a response has a topic, which identifies the field. The same field counts
    // in any step.
    if let Some(topic) = finding.topic() {
        let mut wrong_fields = run.check_log.further_findings.iter().flat_map(|it| &it.assertion);
        return wrong_fields.any(|it| it.topic == topic);
    }
    let Some(failure) = &run.failure else {
        return false;
    };
    let Some(observed) = finding.observed() else {
        // Without the runner's own record of the finding, its place within the response is unknown. Any difference in
        // its step counts.
        return by_step(failure).iter().any(|it| it.step == finding.step);
    };
    let others = failure.counted();
    others.iter().any(|it| it.step.index == observed.step.index && it.has_place_of(observed))
}

/// A [`Harm`](lookback_findings::finding::Harm) is a known kind of damage that faults do, such as an outage or a lost
/// table. If the finding is one, its cause, clause, tier and detail become those of the harm, regardless of the step
/// that saw it. Returns whether it is one.
fn rename_after_harm(finding: &mut FailureGroup) -> bool {
    let Some(observed) = finding.observed().cloned() else {
        return false;
    };
    let Some(harm) = observed.harm() else {
        return false;
    };
    finding.cause = harm.words();
    finding.path = None;
    if harm.is_outage() {
        finding.is_of_live_table = false;
    }
    finding.clause = harm.clause().unwrap_or_default().to_owned();
    finding.tier = observed.tier().unwrap_or(finding.tier);
    finding.detail = words::difference(&observed);
    true
}
