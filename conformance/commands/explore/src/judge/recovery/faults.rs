//! Says which findings need the fault of their program: those that the same program does not have without it.

use std::collections::BTreeMap;

use lookback_cases::case::fault::Fault;
use lookback_cases::finding::Blamed;
use lookback_cases::released::outline::by_step;

use super::Finding;
use super::findings::LIVE_TABLE;
use crate::run::recovery::Execution;

impl Execution {
    /// Puts the fault into the cause of a finding that needs it.
    pub(super) fn name_fault(&self, finding: &mut Finding) {
        let (Some(fault), Some(control)) = (self.case.faults().next(), &self.without_faults) else {
            return;
        };
        let own = finding.failure.as_ref().map(|it| &it.0);
        let mut others = control.failure.iter().flat_map(|it| it.counted());
        let is_needless = match own {
            Some(_) if let Some(topic) = finding.topic() => {
                let fields = control.trail.further_findings.iter();
                (fields.flat_map(|it| &it.assertion)).any(|it| it.topic == topic)
            }
            Some(own) => others.any(|it| it.step.index == own.step.index && it.has_place_of(own)),
            None => (control.failure.iter().flat_map(by_step)).any(|it| it.step == finding.step),
        };
        if is_needless {
            return;
        }
        let after = |what: &str| format!("after a {}: {what}", fault.noun());
        // One harm is one finding, whichever step has met it.
        if let Some(harm) = own.and_then(|it| it.harm()) {
            (finding.cause, finding.path) = (harm.words(), None);
            finding.is_of_live_table &= !harm.is_outage();
            finding.clause = harm.clause().unwrap_or_default().to_owned();
            finding.tier = own.and_then(|it| it.tier()).unwrap_or(finding.tier);
            finding.detail = own
                .map(lookback_cases::words::difference)
                .unwrap_or_default();
        }
        // The twin that acquits the writes to a copy has had no fault, so it says nothing about the path.
        let origin = finding.step.and_then(|it| self.program.origin(it));
        if origin.is_some_and(|it| it.subject == LIVE_TABLE)
            && (finding.path.take().is_some()
                || own.is_some_and(|it| it.blamed == Blamed::Unjudged))
            && let Some(cause) = finding.former_cause.take()
        {
            (finding.cause, finding.is_of_live_table) = (cause, true);
            "ITEM-024".clone_into(&mut finding.clause);
        }
        // A store that is sound at rest may still fail while a job writes to it. Each defect needs its own case.
        let earlier = self.case.steps.iter().take(finding.step.unwrap_or(0));
        let restart = earlier.rev().find(|it| it.fault().is_some());
        let is_of_job = fault.shutdown().is_some() && restart.is_some_and(|it| it.call().is_some());
        if is_of_job && finding.has_wrong_items && own.is_none_or(|it| it.harm().is_none()) {
            finding.cause += " (a job was interrupted)";
        }
        finding.fault = Some((fault, finding.cause.clone()));
        (finding.cause, finding.former_cause) = (after(&finding.cause), None);
        finding.title = finding.title.as_deref().map(after);
    }

    /// How many faults of each kind it has injected and got past, or found a defect with.
    pub(crate) fn injected(&self) -> BTreeMap<Fault, u64> {
        let harmed = self
            .run
            .failure
            .iter()
            .flat_map(|it| &it.0)
            .filter(|it| it.harm().is_some());
        let harmed = Vec::from_iter(harmed.filter_map(|it| it.step.index));
        let mut counts = BTreeMap::new();
        for (step, action) in self.case.steps.iter().enumerate() {
            if let Some(fault) = action.fault()
                && (harmed.contains(&step) || self.run.trail.has_passed(&format!("steps/{step}")))
            {
                *counts.entry(fault).or_default() += 1;
            }
        }
        counts
    }
}
