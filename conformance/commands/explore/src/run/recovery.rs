//! Runs recovery programs as test cases.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use lookback_cases::program::Program;
use lookback_cases::run::{
    CaseResult, Options, RerunPolicy, TargetLost, Verdict, judge_program, judge_programs_on,
};
use lookback_cases::target::Identities;
use lookback_cases::target::model::Model;
use lookback_cases::verdict::trail::Ending;
use lookback_cases::words;
use lookback_command::CommandError;
use lookback_gate::confirmation::Ruling;
use lookback_machine::Feature;
use lookback_reference::{Choices, Settings};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::{Explorer, joined};
use crate::draw::{Drawn, Planned, Redraw};

/// Why a run ends early.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Abort {
    #[error(transparent)]
    TargetUnreachable(#[from] TargetLost),
    #[error("{0}")]
    Baseline(CommandError),
}

/// A drawn program, what the runner has taken of it, and the result.
pub(crate) struct Execution {
    pub program: Drawn,
    /// The feature of which it is the probe.
    pub probed: Option<Feature>,
    pub case: Program,
    pub run: CaseResult,
    /// If it has faults and has failed: the result of the same program without them.
    pub without_faults: Option<CaseResult>,
    pub redraw: Redraw,
    /// Whether the time of the search was up before its end.
    pub is_cut_off: bool,
    /// Whether only its findings and recoveries count, and neither its steps nor a lack of a verdict.
    pub is_aside: bool,
    /// What has become of each cause that was examined.
    pub rulings: BTreeMap<String, Ruling>,
    /// Why one of them has no verdict.
    pub not_judged: Option<String>,
}

/// How cases run. By default that is as in `check`.
#[derive(Clone, Default)]
pub(crate) struct Manner {
    /// Spares a failure its second run on a careful clock. A search and a shrinker have theirs confirmed later.
    pub trusts_clock: bool,
    /// The positions of the steps that are left out.
    pub omitted: Vec<String>,
}

impl Manner {
    pub const HASTY: Self = Self {
        trusts_clock: true,
        omitted: Vec::new(),
    };
}

fn restarts(case: &Program) -> bool {
    case.faults().any(|it| it.shutdown().is_some())
}

impl Explorer {
    pub(crate) fn is_interrupted(&self) -> bool {
        self.settings.shared.interrupted.load(Ordering::Relaxed)
    }

    /// Runs cases concurrently. The results are sorted by id.
    pub(crate) async fn run_cases(
        &self,
        cases: &[Program],
        wait_s_max: u64,
        mut on_finished: impl FnMut(&CaseResult),
    ) -> Result<Vec<CaseResult>, TargetLost> {
        // Two builds and an expectation file are compared as they always were.
        let manner = Manner {
            trusts_clock: !self.settings.confirms,
            ..Manner::default()
        };
        // A restart would hit the other cases of its process.
        let width = if cases.iter().any(restarts) {
            1
        } else {
            usize::MAX
        };
        let mut runs = Vec::new();
        for cases in cases.chunks(width) {
            runs.extend(
                self.run_cases_as(cases, wait_s_max, None, manner.clone(), &mut on_finished)
                    .await?,
            );
        }
        runs.sort_by(|one, other| one.id.cmp(&other.id));
        Ok(runs)
    }

    /// Runs a program that has failed once more, without its faults.
    pub(crate) async fn run_without_faults(
        &self,
        execution: &mut Execution,
    ) -> Result<(), TargetLost> {
        let steps = execution.run.failure.iter().flat_map(|it| it.counted());
        let last = steps
            .map(|it| it.step.index.unwrap_or(usize::MAX - 1))
            .max();
        if let (Drawn::Machine(program), Some(last)) = (&execution.program, last)
            && program.program.faults().next().is_some()
        {
            let control = program.without_faults().ending_at(last);
            let cases = [Drawn::Machine(control.into()).runnable(0)];
            let runs = self.run_cases_as(
                &cases,
                self.settings.wait_s_max,
                None,
                Manner::HASTY,
                |_| {},
            );
            execution.without_faults = runs.await?.pop();
        }
        Ok(())
    }

    pub(crate) async fn run_cases_as(
        &self,
        cases: &[Program],
        wait_s_max: u64,
        until: Option<Instant>,
        manner: Manner,
        mut on_finished: impl FnMut(&CaseResult),
    ) -> Result<Vec<CaseResult>, TargetLost> {
        let defaults = Options::new();
        let options = Options {
            prefix: format!(
                "{}-{}",
                defaults.prefix,
                self.batch_count.fetch_add(1, Ordering::Relaxed)
            ),
            wait_s_max: wait_s_max as f64,
            stops_at: until,
            trusts_clock: manner.trusts_clock,
            omitted: manner.omitted,
            blames_crash: true,
            // Expectations need the findings that their seed has always had.
            compares_fields: self.settings.is_guided,
            shared: Arc::clone(&self.settings.shared),
            // Never rerun a failed case to confirm it: shrinking repeats it anyway. This policy accepts every result, and
            // allows no confirmations (`proofs`).
            expecting: Some(RerunPolicy {
                expects: Arc::new(|_| true),
                proofs: 0,
            }),
            ..defaults
        };
        if cases.is_empty() {
            return Ok(Vec::new());
        }
        let lease = match self.instances.lease().await {
            Ok(lease) => lease,
            Err(CommandError(why)) => {
                let why = format!("it was not run: {why}");
                let unrun = cases
                    .iter()
                    .map(|it| CaseResult::new(&it.id, Verdict::Indeterminate, Some(why.clone())));
                return Ok(unrun.collect());
            }
        };
        let (instance, has_restart) = (lease.instance(), cases.iter().any(restarts));
        let (factory, cases, jobs) = (lease.factory(), cases.to_vec(), self.settings.jobs);
        let (sender, mut finished) = tokio::sync::mpsc::unbounded_channel();
        // In the caller's task, comparing the items of one program would hold up all others. Dropping the set ends the task.
        let mut task = JoinSet::new();
        task.spawn(async move {
            let report = |run: &CaseResult| drop(sender.send(run.clone()));
            Box::pin(judge_programs_on(
                instance.as_ref(),
                &*factory,
                &cases,
                jobs,
                &options,
                report,
            ))
            .await
        });
        while let Some(run) = finished.recv().await {
            if has_restart && run.failure.is_some() {
                lease.note_damage();
            }
            on_finished(&run);
        }
        task.join_all().await.pop().unwrap_or(Ok(Vec::new()))
    }

    /// Runs programs concurrently. They stop at `until` with what they have found, unless they are owed.
    pub(crate) async fn execute(
        &self,
        programs: Vec<Planned>,
        wait_s_max: u64,
        until: Option<Instant>,
        on_finished: impl Fn(&Planned),
    ) -> Result<Vec<Execution>, Abort> {
        let cases = programs.iter().enumerate();
        let cases = Vec::from_iter(cases.map(|(position, it)| it.program.runnable(position)));
        let (owed, others): (Vec<_>, Vec<_>) =
            (programs.iter().zip(&cases)).partition(|(it, _)| it.is_owed);
        let run = async |part: Vec<(&Planned, &Program)>, until| {
            let cases = Vec::from_iter(part.iter().map(|it| it.1.clone()));
            let on_finished = |run: &CaseResult| {
                let own = part.iter().filter(|(_, case)| case.id == run.id);
                own.for_each(|(program, _)| on_finished(program));
            };
            let runs = self.run_cases_as(&cases, wait_s_max, until, Manner::HASTY, on_finished);
            let runs = runs.await?.into_iter();
            let is_late = until.is_some_and(|it| Instant::now() >= it);
            Ok::<_, TargetLost>(Vec::from_iter(runs.map(|it| (it, is_late))))
        };
        let (mut runs, others) = futures::try_join!(run(owed, None), run(others, until))?;
        runs.extend(others);
        if let Some(estimate) = &self.settings.estimate {
            estimate.end_batch(self.settings.jobs);
        }
        let executions = programs.into_iter().zip(cases).filter_map(|(it, case)| {
            let (run, is_late) = runs.remove(runs.iter().position(|it| it.0.id == case.id)?);
            let is_cut_off = is_late && run.trail.ending == Some(Ending::Indeterminate);
            Some(Execution {
                program: it.program,
                probed: it.probed,
                redraw: it.redraw,
                case,
                run,
                without_faults: None,
                is_cut_off,
                is_aside: is_cut_off,
                rulings: BTreeMap::new(),
                not_judged: None,
            })
        });
        Ok(executions.collect())
    }
}

/// Runs a case on the reference model, with exact and with adversarial choices, and returns why it does not pass.
pub(crate) async fn model_failure(case: &Program, identities: Identities) -> Option<String> {
    let case = case.clone();
    // The model never yields. In the caller's task it would hold up the programs that run on the service.
    let judged = tokio::spawn(async move {
        for (choices, has_to_pass) in [(Choices::exact(), true), (Choices::adversarial(1), false)] {
            let model = Model::new(Settings {
                choices,
                ..Settings::default()
            })
            .with_identities(identities.clone());
            match Box::pin(judge_program(&model, &case, 0, &Options::new())).await {
                Ok(run)
                    if run.verdict == Verdict::Pass
                        || !(has_to_pass || run.verdict == Verdict::Fail) => {}
                Ok(run) => return Some(explanation(&run)),
                Err(error) => return Some(error.to_string()),
            }
        }
        None
    });
    joined(judged.await)
}

/// Why a case did not pass.
pub(crate) fn explanation(run: &CaseResult) -> String {
    run.failure
        .as_ref()
        .map(words::summary)
        .or(run.reason.clone())
        .unwrap_or_default()
}
