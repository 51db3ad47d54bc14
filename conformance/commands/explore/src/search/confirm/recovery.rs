//! Examines the findings of a recovery program before they are reported or saved. `search::batch` calls this.
//!
//! Suppose that step 40 of a program has found an item missing from a restore:
//!
//! 1. The program is cut after step 40, as it would be saved.
//! 2. It runs on the reference model. If that fails too, the defect is in Lookback.
//! 3. The engine runs it on the service again, alone and as `lookback check` would, and gives its [`Explanation`]. That
//!    holds for the finding's *cause*, the symptom by which findings are grouped, so a cause that always shows is not
//!    examined again.
//!
//! A listed cause that has spread to a step which used to pass may be the known defect, if that strikes at random. So
//! it has to fail in each of several runs.

use std::collections::BTreeSet;
use std::sync::Arc;

use lookback_case_format::program::Program;
use lookback_client::time_limit::GIVEN_UP;
use lookback_engine::{Explanation, Recheck, Ruling};
use lookback_findings::finding::{self, Harm};
use lookback_findings::verdict::check_log::CheckId;
use lookback_reproduce::TrackedFailure;
use lookback_runner::run::{CaseResult, Options, TargetLost};

use crate::judge::recovery::FailureGroup;
use crate::run::recovery::{Execution, explanation, model_failure};
use crate::run::{Explorer, lock};
use crate::save::FailingProgram;

/// How many reruns have to confirm that a listed cause has spread.
const RERUNS_OF_SPREAD_CAUSE: usize = 6;

/// What the examination of a failure has shown.
struct Explained {
    explanation: Explanation,
    /// What the report says if that leaves the failure unjudged.
    why: String,
}

impl Explained {
    fn new(explanation: Explanation, why: impl Into<String>) -> Self {
        let why = why.into();
        Self { explanation, why }
    }
}

impl Explorer {
    /// Examines each cause of the program that would fail the run, and stores its explanation in `execution`. If a
    /// finding can be neither upheld nor withdrawn, `execution` is also marked as not judged.
    pub(crate) async fn rule_on(&self, execution: &mut Execution) -> Result<(), TargetLost> {
        let gate = &self.settings.gate;
        let mut seen_causes = BTreeSet::new();
        let mut findings = execution.findings(gate);
        // A cause that has so far only come and gone is examined again.
        let is_open = |cause: &str| matches!(self.explanation_of(cause), None | Some(Explanation::Sometimes));
        findings.retain(|it| it.fails(gate) && is_open(&it.cause));
        // Keep the first finding of each cause.
        findings.retain(|it| seen_causes.insert(it.cause.clone()));
        let spread: Vec<FailureGroup> = findings.extract_if(.., |it| it.has_spread).collect();
        for finding in spread {
            let explanation = self.examine_spread(execution, &finding).await?;
            execution.explanations.insert(finding.cause, explanation);
        }
        // The findings are examined at the same time, so that their waits overlap on a real clock.
        let examinations = findings.iter().map(|it| self.examine_finding(execution, it));
        let explained = futures::future::try_join_all(examinations).await?;

        for (FailureGroup { cause, step, .. }, explained) in findings.into_iter().zip(explained) {
            let Explained { explanation, why } = explained;
            let seed = self.settings.seed;
            let reason = match explanation {
                Explanation::FailsOnModel => format!(
                    "a defect of Lookback; please report it with the seed {seed}. The reference model fails this too: {why}"
                ),
                _ => format!("{cause}: {why}"),
            };
            if explanation.ruling() != Ruling::Stands {
                let losses = execution.run.losses.iter();
                for loss in losses.filter(|it| it.finding.step.index == step) {
                    loss.entry.cast_doubt("a second run has cast doubt on it");
                }
            }
            match explanation.ruling() {
                Ruling::Stands => self.note_explanation(&cause, &explanation),
                Ruling::NotJudged => {
                    execution.not_judged.get_or_insert(reason);
                }
                Ruling::Withdrawn => {}
            }
            execution.explanations.insert(cause, explanation);
        }
        Ok(())
    }

    fn explanation_of(&self, cause: &str) -> Option<Explanation> {
        lock(&self.explained).get(cause).cloned()
    }

    fn note_explanation(&self, cause: &str, explanation: &Explanation) {
        lock(&self.explained).insert(cause.to_owned(), explanation.clone());
    }

    /// `Always` if a listed cause shows a new defect at a step that used to pass. Otherwise it remains the listed
    /// cause.
    async fn examine_spread(&self, execution: &Execution, finding: &FailureGroup) -> Result<Explanation, TargetLost> {
        let is_unsteady = lock(&self.unsteady).contains(&finding.cause);
        if is_unsteady || !self.may_rerun() {
            return Ok(Explanation::Sometimes);
        }
        let Some(entry) = FailingProgram::of_finding(finding, "") else {
            return Ok(Explanation::Sometimes);
        };
        let step = entry.failure.finding().step.index;
        let engine = self.engine(self.options_for(execution, finding), self.reruns());
        for _ in 0..RERUNS_OF_SPREAD_CAUSE {
            let reruns = engine.results(std::slice::from_ref(&entry.program), |_| {}).await?;
            let mut failures = reruns.iter().flat_map(|it| &it.failure).flat_map(TrackedFailure::all_of);
            if !failures.any(|it| it.finding().step.index == step) {
                lock(&self.unsteady).insert(finding.cause.clone());
                return Ok(Explanation::Sometimes);
            }
        }
        self.note_explanation(&finding.cause, &Explanation::Always);
        Ok(Explanation::Always)
    }

    /// After the deadline a failure gets no second run, unless a jump of the clock has to be ruled out.
    fn may_rerun(&self) -> bool {
        self.settings.confirms && (!self.is_late() || self.pool.has_forced_clock())
    }

    /// The options for a run without the writes before `finding` that the service had to reject.
    fn options_for(&self, execution: &Execution, finding: &FailureGroup) -> Options {
        Options { omitted: execution.wrong_writes_before(finding), ..self.options(self.settings.wait_s_max) }
    }

    /// Examines the case that would be saved for a finding of `execution`.
    async fn examine_finding(&self, execution: &Execution, finding: &FailureGroup) -> Result<Explained, TargetLost> {
        // This entry is not saved, so it cites no command. There is none if no valid case can show the finding alone.
        let entry = FailingProgram::of_finding(finding, "");
        let program = entry.as_ref().map_or(&execution.case, |it| &it.program);
        if let Some(why) = model_failure(program, self.pool.identities()).await {
            return Ok(Explained::new(Explanation::FailsOnModel, why));
        }
        let unknown = Explained::new(Explanation::Unknown, "");
        let Some(entry) = &entry else {
            return Ok(unknown);
        };
        if !self.may_rerun() {
            return Ok(unknown);
        }
        let failure = &entry.failure;
        // The programs that have shared its process may be what it needs to fail. That is looked into only once for
        // each cause.
        let other_programs = match self.explanation_of(&finding.cause) {
            Some(_) => &[][..],
            None => &execution.other_programs,
        };
        let mut options = self.options_for(execution, finding);
        // A crash or a failed restart stands whatever has led to it. Only the company that it may need is of interest.
        if is_outage(failure) {
            if other_programs.is_empty() || self.is_late() {
                return Ok(unknown);
            }
            options.omitted.clear();
            let explained = self.explain(program, failure, other_programs, options).await?;
            let stands = explained.explanation.ruling() == Ruling::Stands;
            return Ok(if stands { explained } else { unknown });
        }
        if options.omitted.is_empty() {
            return self.explain(program, failure, other_programs, options).await;
        }
        let without_wrong_writes = self.explain(program, failure, &[], options).await?;
        if !matches!(without_wrong_writes.explanation, Explanation::Sometimes) {
            return Ok(without_wrong_writes);
        }
        // Those writes are the cause only if the failure comes back with them.
        let options = self.options(self.settings.wait_s_max);
        let mut explained = self.explain(program, failure, other_programs, options).await?;
        if matches!(explained.explanation, Explanation::Always) {
            explained.explanation = Explanation::CausedByWrongWrite;
        }
        Ok(explained)
    }

    /// Lets the engine run `program` again, alone and then perhaps beside its `other_programs`, to see whether
    /// `failure` comes back.
    async fn explain(
        &self,
        program: &Program,
        failure: &TrackedFailure,
        other_programs: &[Arc<Program>],
        options: Options,
    ) -> Result<Explained, TargetLost> {
        let engine = self.engine(options, self.reruns());
        // The comparison that has found a wrong field is made again too, and not only the step that stands for it.
        let program = &Program { compares_fields: failure.finding().assertion.is_some(), ..program.clone() };
        let explaining = engine.explain(program, other_programs, |rerun| recheck(rerun, program, failure));
        let (explained, rerun) = Box::pin(explaining).await?;
        let has_shown_nothing = matches!(explained, Explanation::Unknown) && self.time_limit().has_given_up();
        if has_shown_nothing && self.pool.has_forced_clock() {
            return Ok(Explained::new(Explanation::ClockInDoubt, GIVEN_UP));
        }
        Ok(Explained::new(explained, explanation(&rerun)))
    }

    /// Whether a shrunk case still shows a defect by itself: it passes on the model, and fails on a process on which
    /// the shrinker has left nothing behind, without the help of a jump of the clock. A case that `is_flaky` need not
    /// fail each time.
    pub(crate) async fn holds_by_itself(&self, program: &Program, failure: &TrackedFailure, is_flaky: bool) -> bool {
        if model_failure(program, self.pool.identities()).await.is_some() {
            return false;
        }
        if !self.pool.is_started() || !self.may_rerun() || self.pool.is_shared() {
            return true;
        }
        let engine = self.engine(self.options(self.settings.wait_s_max), self.reruns());
        let Ok(rerun) = engine.run_on_unused_process(program).await else {
            return true;
        };
        match recheck(&rerun, program, failure) {
            Recheck::Failed => true,
            _ if rerun.check_log.clock_doubt.is_some() => is_outage(failure),
            Recheck::NotMade => true,
            Recheck::Passed => is_flaky || is_outage(failure),
        }
    }
}

/// Whether the service has crashed, or has failed to restart.
fn is_outage(failure: &TrackedFailure) -> bool {
    failure.finding().harm().is_some_and(Harm::is_outage)
}

/// What a `rerun` of a program has made of its `first` failure. The same kind of failure at another step counts too.
fn recheck(rerun: &CaseResult, program: &Program, first: &TrackedFailure) -> Recheck {
    let finding = first.finding();
    // A wrong field is checked by a further step at the end of its program.
    let step = match finding.assertion {
        Some(_) => program.steps.len().checked_sub(1),
        None => finding.step.index,
    };
    let mut failures = rerun.failure.iter().flat_map(TrackedFailure::all_of);
    if failures.any(|it| it.finding().step.index == step || it.is_like(first)) {
        return Recheck::Failed;
    }
    let topic = |it: &finding::Finding| Some(it.assertion.as_ref()?.topic.clone());
    let mut wrong_fields = rerun.check_log.further_findings.iter().filter_map(topic);
    if wrong_fields.any(|it| Some(it) == topic(finding)) {
        return Recheck::Failed;
    }
    match (&finding.assertion, step) {
        _ if is_outage(first) && rerun.check_log.calls.is_complete => Recheck::Passed,
        (Some(_), Some(step)) => Recheck::of(&CheckId::of_step(format!("steps/{step}")), rerun),
        _ => Recheck::of(&CheckId::of(finding), rerun),
    }
}

impl Execution {
    /// The positions of the requests before `finding` that the service accepted although it had to reject them.
    fn wrong_writes_before(&self, finding: &FailureGroup) -> Vec<String> {
        // The case for a wrong field numbers its steps differently from the program, so these positions would not apply
        // to it.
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
