//! Confirms the findings of a recovery program before they are reported or saved. `search::batch` calls this.
//!
//! Suppose that step 40 of a program has found an item missing from a restore:
//!
//! 1. The program is cut after step 40, as it would be saved.
//! 2. It runs on the reference model. If that fails too, the defect is in Lookback.
//! 3. It runs on the service again, alone and with the options of `lookback check`, so that the saved case is known to fail there.
//! 4. [`Difference::rule`] decides from both runs whether it is a failure. That [`Ruling`] holds for the finding's *cause*, the symptom
//!    by which findings are grouped, so a confirmed cause is not examined again.
//!
//! A listed cause that has spread to a step which used to pass may be the known defect, if that strikes at random. So it has to fail in
//! each of several runs.
//!
//! The second run on the service also rules out a *clock jump*. Lookback may move the clock of a service from outside
//! (`has_forced_clock`), and a correct service that does not expect this can fail because of it.

use std::collections::BTreeSet;

use lookback_cases::finding::{Harm, Tier};
use lookback_cases::program::Program;
use lookback_cases::run::{CaseResult, TargetLost};
use lookback_client::time_limit::GIVEN_UP;
use lookback_gate::confirmation::{Difference, Repetition, Ruling};
use lookback_reproduce::Failure;

use crate::judge::recovery::Finding;
use crate::run::Explorer;
use crate::run::recovery::{Execution, RunOptions, explanation, model_failure};
use crate::save::{Claim, Entry};

/// How many reruns have to confirm that a listed cause has spread.
const RERUNS_OF_SPREAD_CAUSE: usize = 6;

/// What is known about a failure after its case has run on the model and on the service.
pub(crate) struct Examined {
    pub difference: Difference,
    /// The reason to report if the failure is not confirmed.
    why_unconfirmed: String,
    /// Whether the rerun has failed at the very same step, and not only in the same way.
    has_failed_at_same_step: bool,
}

impl Explorer {
    /// Examines each cause of the program that would fail the run and is not confirmed yet, and stores its ruling in `execution`. If a
    /// finding can be neither confirmed nor refuted, or is a defect of Lookback, `execution` is also marked as not judged.
    pub(crate) async fn rule_on(&self, execution: &mut Execution) -> Result<(), TargetLost> {
        let gate = &self.settings.gate;
        let mut seen_causes = BTreeSet::new();
        let mut findings = execution.findings(gate);
        findings.retain(|it| gate.fails(it.tier, &it.cause) && !self.is_confirmed(&it.cause));
        // Keep the first finding of each cause.
        findings.retain(|it| seen_causes.insert(it.cause.clone()));
        let spread: Vec<Finding> = findings.extract_if(.., |it| it.has_spread).collect();
        for finding in spread {
            let ruling = self.rule_on_spread(execution, &finding).await?;
            execution.rulings.insert(finding.cause, ruling);
        }
        // The findings are examined at the same time, so that their waits overlap on a real clock.
        let examinations = findings
            .iter()
            .map(|it| self.examine_finding(execution, it));
        let results = futures::future::try_join_all(examinations).await?;

        for (finding, examined) in findings.into_iter().zip(results) {
            let cause = finding.cause;
            let Examined {
                difference,
                why_unconfirmed,
                ..
            } = examined;
            // Strictness matters only for a difference without evidence, and those that are examined here count as having it.
            let is_strict = false;
            let ruling = difference.rule(is_strict);
            match ruling {
                Ruling::Failure => self.note_confirmed(&cause),
                Ruling::FaultOfLookback => {
                    let seed = self.settings.seed;
                    execution.not_judged.get_or_insert(format!(
                        "a defect of Lookback; please report it with the seed {seed}. The reference model fails this too: {why_unconfirmed}"
                    ));
                }
                Ruling::NotJudged => {
                    execution
                        .not_judged
                        .get_or_insert(format!("{cause}: {why_unconfirmed}"));
                }
                Ruling::FlakyFailure | Ruling::DiffersFromModel | Ruling::Correct => {}
            }
            execution.rulings.insert(cause, ruling);
        }
        Ok(())
    }

    /// Whether a listed cause shows a new defect at a step that used to pass. If not, it remains the listed cause.
    async fn rule_on_spread(
        &self,
        execution: &Execution,
        finding: &Finding,
    ) -> Result<Ruling, TargetLost> {
        let cause = &finding.cause;
        if self.unsteady.lock().is_ok_and(|it| it.contains(cause)) {
            return Ok(Ruling::Correct);
        }
        for _ in 0..RERUNS_OF_SPREAD_CAUSE {
            let examined = self.examine_finding(execution, finding).await?;
            if !examined.has_failed_at_same_step {
                if let Ok(mut unsteady) = self.unsteady.lock() {
                    unsteady.insert(cause.clone());
                }
                return Ok(Ruling::Correct);
            }
        }
        self.note_confirmed(cause);
        Ok(Ruling::Failure)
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

    /// Makes the case that would be saved for a finding of `execution`, and passes it to [`Self::examine`].
    async fn examine_finding(
        &self,
        execution: &Execution,
        finding: &Finding,
    ) -> Result<Examined, TargetLost> {
        // This entry is not saved, so it cites no command.
        let command = "";
        let Some(entry) = Entry::of_finding(finding, command) else {
            // No valid case can show this finding alone, so there is nothing to rerun. Only try the whole program on the model.
            return Ok(self.examine_on_model(&execution.case).await);
        };
        let wrong_writes = execution.wrong_writes_before(finding);
        let follows_wrong_write = !wrong_writes.is_empty();
        // After the deadline, skip the rerun, unless Lookback moves the service's clock from outside: a clock jump must be ruled out.
        let may_rerun = !self.is_late() || self.instances.has_forced_clock();
        let claim = Claim {
            program: &entry.program,
            failure: &entry.failure,
            tier: entry.found.tier,
            omitted_steps: wrong_writes,
            may_rerun,
        };
        let mut examined = Box::pin(self.examine(claim)).await?;
        // The rerun omitted the wrongly accepted writes. If it passed, they caused this finding, which is then no defect of its own.
        if follows_wrong_write && examined.difference.repetition == Repetition::Passes {
            examined.difference.repetition = Repetition::Explained;
        }
        Ok(examined)
    }

    /// The first half of [`Self::examine`]: runs a program on the model only, so that its repetition stays unknown.
    async fn examine_on_model(&self, program: &Program) -> Examined {
        let why_failing = model_failure(program, self.instances.identities()).await;
        Examined {
            difference: Difference {
                passes_on_model: why_failing.is_none(),
                ..Difference::default()
            },
            why_unconfirmed: why_failing.unwrap_or_default(),
            has_failed_at_same_step: false,
        }
    }

    /// Tests the claim that a program shows a defect: runs it on the model and, if it passes there, on the service again.
    pub(crate) async fn examine(&self, claim: Claim<'_>) -> Result<Examined, TargetLost> {
        let mut examined = self.examine_on_model(claim.program).await;
        // An outage (a crash, or a failed restart) needs no rerun: it is a failure even if a clock jump or an earlier write has led to it.
        let is_outage = claim.failure.finding().harm().is_some_and(Harm::is_outage);
        let needs_rerun = examined.difference.passes_on_model && !is_outage;
        let may_rerun = claim.may_rerun && self.settings.confirms;
        if !needs_rerun || !may_rerun {
            return Ok(examined);
        }
        examined.difference.has_wrong_items = claim.tier == Tier::Data;
        let options = RunOptions {
            omitted: claim.omitted_steps,
            ..RunOptions::as_in_check(self.settings.wait_s_max)
        };
        let programs = std::slice::from_ref(claim.program);
        let Some(rerun) = self.run_cases_with(programs, options, |_| {}).await?.pop() else {
            return Ok(examined);
        };
        let repetition = repetition_in(&rerun, claim.program, claim.failure);
        let step = claim.failure.finding().step.index;
        let mut failures = rerun.failure.iter().flat_map(Failure::all_of);
        examined.has_failed_at_same_step = failures.any(|it| it.finding().step.index == step);
        let is_cut_short = self.time_limit().has_given_up() && !rerun.trail.calls.is_complete;
        let has_shown_nothing = is_cut_short && repetition == Repetition::Unknown;
        // `Unknown` counts as a failure. That is not safe if Lookback moves the clock, because a clock jump has not been ruled out.
        if has_shown_nothing && self.instances.has_forced_clock() {
            examined.difference.repetition = Repetition::ClockInDoubt;
            // `GIVEN_UP` is the message that the time of `--minutes` ran out.
            GIVEN_UP.clone_into(&mut examined.why_unconfirmed);
        } else {
            examined.difference.repetition = repetition;
            examined.why_unconfirmed = why_not_repeated(&rerun);
        }
        Ok(examined)
    }
}

/// What a `rerun` of a program says about its `first_failure`.
fn repetition_in(rerun: &CaseResult, program: &Program, first_failure: &Failure) -> Repetition {
    if fails_again(rerun, program, first_failure) {
        return Repetition::Fails;
    }
    // `clock_doubt` is set if the runner suspected that a clock jump had failed the case, and has investigated that itself. It holds the
    // runner's conclusion, which takes the place of a plain pass.
    match rerun.trail.clock_doubt {
        // A run that has not reached its end does not count as a pass.
        None | Some(Repetition::PassesOnAllClocks) if !rerun.trail.calls.is_complete => {
            Repetition::Unknown
        }
        None => Repetition::Passes,
        Some(conclusion) => conclusion,
    }
}

/// Whether a `rerun` fails at the same step as `first_failure`, or in the same way at any step.
fn fails_again(rerun: &CaseResult, program: &Program, first_failure: &Failure) -> bool {
    // A wrong response field is checked by an extra step at the end of its program, so that is the step that should fail.
    let is_of_field = first_failure.finding().assertion.is_some();
    let failing_step = if is_of_field {
        program.steps.len().checked_sub(1)
    } else {
        first_failure.finding().step.index
    };
    let mut failures = rerun.failure.iter().flat_map(Failure::all_of);
    failures.any(|it| it.finding().step.index == failing_step || it.is_like(first_failure))
}

/// The reason to report if a `rerun` does not confirm a failure. If the runner has traced the failure to the clock, it is the runner's.
fn why_not_repeated(rerun: &CaseResult) -> String {
    if rerun.trail.clock_doubt.is_some() && rerun.failure.is_none() {
        explanation(rerun)
    } else {
        "it did not happen again when its case ran alone".to_owned()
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
