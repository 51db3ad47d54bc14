//! The case of a new finding, as it would be saved, runs on the model, and again on the service under the rules of `check`.

use std::collections::BTreeSet;

use lookback_cases::finding::Harm;
use lookback_cases::program::Program;
use lookback_cases::run::{CaseResult, TargetLost};
use lookback_cases::tier::Tier;
use lookback_client::time_limit::GIVEN_UP;
use lookback_gate::confirmation::{Difference, Repetition, Ruling};
use lookback_reproduce::Failure;

use crate::judge::recovery::Finding;
use crate::run::Explorer;
use crate::run::recovery::{Execution, Manner, explanation, model_failure};
use crate::save::Entry;

impl Explorer {
    /// Gives the new findings of a program their rulings.
    pub(crate) async fn rule_on(&self, execution: &mut Execution) -> Result<(), TargetLost> {
        let (gate, mut causes) = (&self.settings.gate, BTreeSet::new());
        let mut findings = execution.findings(gate);
        findings.retain(|it| {
            let is_confirmed = self
                .confirmed
                .lock()
                .is_ok_and(|all| all.contains(&it.cause));
            gate.fails(it.tier, &it.cause) && !is_confirmed && causes.insert(it.cause.clone())
        });
        // On a real clock, their waits overlap.
        let examined = findings
            .iter()
            .map(|it| self.examine_finding(execution, it));
        let examined = futures::future::try_join_all(examined).await?;
        for (Finding { cause, .. }, (difference, why)) in findings.into_iter().zip(examined) {
            let ruling = difference.rule(false);
            if let (Ruling::Failure, Ok(mut confirmed)) = (ruling, self.confirmed.lock()) {
                confirmed.insert(cause.clone());
            }
            let reason = match ruling {
                Ruling::FaultOfLookback => Some(format!(
                    "a defect of Lookback; please report it with the seed {}. The reference model fails this too: {why}",
                    self.settings.seed
                )),
                Ruling::NotJudged => Some(format!("{cause}: {why}")),
                _ => None,
            };
            execution.not_judged = execution.not_judged.take().or(reason);
            execution.rulings.insert(cause, ruling);
        }
        Ok(())
    }

    async fn examine_finding(
        &self,
        execution: &Execution,
        finding: &Finding,
    ) -> Result<(Difference, String), TargetLost> {
        let Some(entry) = Entry::of_finding(finding, "") else {
            return Ok(self.examine_on_model(&execution.case).await);
        };
        let omitted = execution.wrong_writes_before(finding);
        let is_sequel = !omitted.is_empty();
        // However late it is, a moved clock has to be ruled out.
        let may_run = !self.is_late() || self.instances.has_forced_clock();
        let (mut difference, why) = Box::pin(self.examine(&entry, omitted, may_run)).await?;
        if is_sequel && difference.repetition == Repetition::Passes {
            difference.repetition = Repetition::Explained;
        }
        Ok((difference, why))
    }

    async fn examine_on_model(&self, program: &Program) -> (Difference, String) {
        let why = model_failure(program, self.instances.identities()).await;
        let difference = Difference {
            passes_on_model: why.is_none(),
            ..Difference::default()
        };
        (difference, why.unwrap_or_default())
    }

    /// What is known about the failure of a case, and what speaks against it. The steps at `omitted` are not sent to the service.
    pub(crate) async fn examine(
        &self,
        entry: &Entry,
        omitted: Vec<String>,
        may_run: bool,
    ) -> Result<(Difference, String), TargetLost> {
        let programs = [entry.case.program()];
        let (mut difference, why) = self.examine_on_model(&programs[0]).await;
        // No clock and no earlier write excuses an outage.
        let is_outage = entry.failure.0.harm().is_some_and(Harm::is_outage);
        if is_outage || !(difference.passes_on_model && may_run && self.settings.confirms) {
            return Ok((difference, why));
        }
        difference.has_wrong_items = entry.found.tier == Tier::Data;
        let manner = Manner {
            omitted,
            ..Manner::default()
        };
        let runs = self.run_cases_as(&programs, self.settings.wait_s_max, None, manner, |_| {});
        let Some(run) = runs.await?.pop() else {
            return Ok((difference, String::new()));
        };
        difference.repetition = repetition(&run, entry);
        let is_cut_short = self.time_limit().has_given_up() && !run.trail.calls.is_complete;
        if is_cut_short
            && difference.repetition == Repetition::Unknown
            && self.instances.has_forced_clock()
        {
            difference.repetition = Repetition::ClockInDoubt;
            return Ok((difference, GIVEN_UP.to_owned()));
        }
        let why = match run.trail.clock_doubt {
            Some(_) if run.failure.is_none() => explanation(&run),
            _ => "it did not happen again when its case ran alone".to_owned(),
        };
        Ok((difference, why))
    }
}

fn repetition(run: &CaseResult, entry: &Entry) -> Repetition {
    // A wrong field has no step of its own, so its case ends with one that checks it.
    let (failure, last) = (&entry.failure, entry.case.steps.len().checked_sub(1));
    let step = if failure.0.assertion.is_some() {
        last
    } else {
        failure.0.step.index
    };
    let mut failures = run.failure.iter().flat_map(Failure::all_of);
    if failures.any(|it| it.0.step.index == step || it.is_like(failure)) {
        return Repetition::Fails;
    }
    match run.trail.clock_doubt {
        Some(Repetition::PassesOnAllClocks) | None if !run.trail.calls.is_complete => {
            Repetition::Unknown
        }
        Some(doubt) => doubt,
        None => Repetition::Passes,
    }
}

impl Execution {
    /// The positions of the earlier requests that had to be rejected, and were not.
    fn wrong_writes_before(&self, finding: &Finding) -> Vec<String> {
        let all = self.run.failure.iter().flat_map(|it| it.counted());
        let earlier = all.filter(|it| it.is_wrong_acceptance() && it.step.index < finding.step);
        // The case of a field has other positions.
        let earlier = earlier.filter(|_| !finding.is_of_field());
        earlier.map(|it| it.step.position.clone()).collect()
    }
}
