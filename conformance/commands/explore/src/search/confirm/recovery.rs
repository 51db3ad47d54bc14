//! Confirms the findings of a recovery program, for `search::batch`. Each finding is turned into the case that would be saved. That
//! case runs on the reference model, and is then rerun on the service with the options of `lookback check`.
//!
//! - A *cause* is the symptom by which failures are grouped.
//! - A *ruling* says whether a difference counts as a failure, after its case was checked on the model and rerun.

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
use crate::run::recovery::{Execution, RunOptions, explanation, model_failure};
use crate::save::Entry;

/// What is known about a failure after its case has run on the model and on the service.
pub(crate) struct Examined {
    pub difference: Difference,
    /// The reason to report if the failure is not confirmed.
    doubt: String,
}

impl Explorer {
    /// Examines each cause of the program that would fail the run and is not confirmed yet, and stores its ruling in `execution`.
    pub(crate) async fn rule_on(&self, execution: &mut Execution) -> Result<(), TargetLost> {
        let gate = &self.settings.gate;
        let mut seen_causes = BTreeSet::new();
        let mut findings = execution.findings(gate);
        findings.retain(|it| gate.fails(it.tier, &it.cause) && !self.is_confirmed(&it.cause));
        findings.retain(|it| seen_causes.insert(it.cause.clone()));
        // The findings are examined at the same time, so that their waits overlap on a real clock.
        let examinations = findings
            .iter()
            .map(|it| self.examine_finding(execution, it));
        let results = futures::future::try_join_all(examinations).await?;

        for (Finding { cause, .. }, Examined { difference, doubt }) in
            findings.into_iter().zip(results)
        {
            let is_strict = false;
            let ruling = difference.rule(is_strict);
            match ruling {
                Ruling::Failure => self.note_confirmed(&cause),
                Ruling::FaultOfLookback => {
                    let seed = self.settings.seed;
                    execution.not_judged.get_or_insert(format!(
                        "a defect of Lookback; please report it with the seed {seed}. The reference model fails this too: {doubt}"
                    ));
                }
                Ruling::NotJudged => {
                    execution
                        .not_judged
                        .get_or_insert(format!("{cause}: {doubt}"));
                }
                Ruling::FlakyFailure | Ruling::DiffersFromModel | Ruling::Correct => {}
            }
            execution.rulings.insert(cause, ruling);
        }
        Ok(())
    }

    fn is_confirmed(&self, cause: &str) -> bool {
        self.confirmed
            .lock()
            .is_ok_and(|causes| causes.contains(cause))
    }

    fn note_confirmed(&self, cause: &str) {
        if let Ok(mut causes) = self.confirmed.lock() {
            causes.insert(cause.to_owned());
        }
    }

    async fn examine_finding(
        &self,
        execution: &Execution,
        finding: &Finding,
    ) -> Result<Examined, TargetLost> {
        let Some(entry) = Entry::of_finding(finding, "") else {
            return Ok(self.examine_on_model(&execution.case).await);
        };
        let wrong_writes = execution.wrong_writes_before(finding);
        let follows_wrong_write = !wrong_writes.is_empty();
        // After the deadline, skip the rerun, unless Lookback moves the service's clock from outside: a clock jump must be ruled out.
        let may_run = !self.is_late() || self.instances.has_forced_clock();
        let mut examined = Box::pin(self.examine(&entry, wrong_writes, may_run)).await?;
        // The rerun omitted the wrongly accepted writes. If it passed, they caused this finding, which is then no defect of its own.
        if follows_wrong_write && examined.difference.repetition == Repetition::Passes {
            examined.difference.repetition = Repetition::Explained;
        }
        Ok(examined)
    }

    async fn examine_on_model(&self, program: &Program) -> Examined {
        let why_failing = model_failure(program, self.instances.identities()).await;
        Examined {
            difference: Difference {
                passes_on_model: why_failing.is_none(),
                ..Difference::default()
            },
            doubt: why_failing.unwrap_or_default(),
        }
    }

    /// Runs an entry's case on the model. If it passes there and `may_run` is set, reruns it on the service without the `omitted`
    /// steps.
    pub(crate) async fn examine(
        &self,
        entry: &Entry,
        omitted: Vec<String>,
        may_run: bool,
    ) -> Result<Examined, TargetLost> {
        let mut examined = self.examine_on_model(&entry.program).await;
        // An outage needs no rerun, because neither a clock jump nor an earlier write can excuse it.
        let is_outage = entry.failure.0.harm().is_some_and(Harm::is_outage);
        if is_outage || !examined.difference.passes_on_model || !may_run || !self.settings.confirms
        {
            return Ok(examined);
        }
        examined.difference.has_wrong_items = entry.found.tier == Tier::Data;
        let options = RunOptions {
            omitted,
            ..RunOptions::as_in_check(self.settings.wait_s_max)
        };
        let cases = std::slice::from_ref(&entry.program);
        let Some(run) = self.run_cases_with(cases, options, |_| {}).await?.pop() else {
            return Ok(examined);
        };
        let repetition = repetition(&run, entry);
        // If the time limit cut the rerun short, a clock jump has not been ruled out.
        let is_cut_short = self.time_limit().has_given_up() && !run.trail.calls.is_complete;
        if is_cut_short && repetition == Repetition::Unknown && self.instances.has_forced_clock() {
            examined.difference.repetition = Repetition::ClockInDoubt;
            GIVEN_UP.clone_into(&mut examined.doubt);
            return Ok(examined);
        }
        examined.difference.repetition = repetition;
        examined.doubt = if run.trail.clock_doubt.is_some() && run.failure.is_none() {
            explanation(&run)
        } else {
            "it did not happen again when its case ran alone".to_owned()
        };
        Ok(examined)
    }
}

/// What the second `run` of an entry's case shows.
fn repetition(run: &CaseResult, entry: &Entry) -> Repetition {
    let first = &entry.failure;
    // A wrong response field is checked by an extra step at the end of its case, so that is the step that should fail.
    let step = if first.0.assertion.is_some() {
        entry.program.steps.len().checked_sub(1)
    } else {
        first.0.step.index
    };
    let mut failures = run.failure.iter().flat_map(Failure::all_of);
    if failures.any(|it| it.0.step.index == step || it.is_like(first)) {
        return Repetition::Fails;
    }
    match run.trail.clock_doubt {
        // An incomplete run does not count as a pass.
        Some(Repetition::PassesOnAllClocks) | None if !run.trail.calls.is_complete => {
            Repetition::Unknown
        }
        Some(doubt) => doubt,
        None => Repetition::Passes,
    }
}

impl Execution {
    /// The positions of the requests before `finding` that the service accepted although it had to reject them.
    fn wrong_writes_before(&self, finding: &Finding) -> Vec<String> {
        // The case for a wrong field numbers its steps differently from the program, so these positions would not apply to it.
        if finding.is_of_field() {
            return Vec::new();
        }
        self.counted_findings()
            .into_iter()
            .filter(|it| it.is_wrong_acceptance() && it.step.index < finding.step)
            .map(|it| it.step.position.clone())
            .collect()
    }
}
