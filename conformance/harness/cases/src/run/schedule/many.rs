//! Runs many cases concurrently.

use std::cmp::Reverse;
use std::sync::Arc;

use futures::TryStreamExt as _;
use futures::stream::FuturesUnordered;
use lookback_client::Target;
use lookback_launch::started::Instance;

use super::health::{Health, may_break_target};
use super::moved_clock::run_in_slot;
use super::slots::{Slot, Slots};
use super::{omission, outage, rerun};
use crate::case::Case;
use crate::program::Program;
use crate::recording::JournalWriter;
use crate::run::observe::env::Env;
use crate::run::observe::poll::estimated_idle_s;
use crate::run::{CaseResult, Options};
use crate::sync::lock;

/// The target has become unreachable. The text names the case and the step.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the service cannot be reached any more, at {0}")]
pub struct TargetLost(pub String);

/// Runs the cases, `jobs` at a time, each on a target that the factory `target` returns. The results are sorted by id.
///
/// The cases that may wait longest start first, and their waits overlap. Cases that others may have disturbed run a second time.
/// Cases that may break the target run last, one at a time.
///
/// # Errors
/// The target has become unreachable; running cases are abandoned.
pub async fn judge_many(
    target: impl Fn() -> Arc<dyn Target>,
    cases: &[&Case],
    jobs: usize,
    options: &Options,
    on_result: impl FnMut(&CaseResult),
) -> Result<Vec<CaseResult>, TargetLost> {
    let programs = Vec::from_iter(cases.iter().map(|it| it.program().clone()));
    judge_programs(target, &programs, jobs, options, on_result).await
}

pub async fn judge_programs(
    target: impl Fn() -> Arc<dyn Target>,
    programs: &[Program],
    jobs: usize,
    options: &Options,
    on_result: impl FnMut(&CaseResult),
) -> Result<Vec<CaseResult>, TargetLost> {
    judge_programs_on(None, target, programs, jobs, options, on_result).await
}

/// [`judge_programs`] on a `target` that leads to this `instance`, whose clock and process are then watched.
pub async fn judge_programs_on(
    instance: Option<&Arc<Instance>>,
    target: impl Fn() -> Arc<dyn Target>,
    programs: &[Program],
    jobs: usize,
    options: &Options,
    mut on_result: impl FnMut(&CaseResult),
) -> Result<Vec<CaseResult>, TargetLost> {
    let health = &match instance {
        Some(instance) => Health::of_instance(instance).await,
        None => Health::of(target().as_ref()).await,
    };
    let numbered = programs.iter().enumerate();
    let (risky, safe): (Vec<_>, Vec<_>) =
        numbered.partition(|(_, program)| may_break_target(program));
    let mut runs = run_concurrently(&target, safe, jobs, options, health, &mut on_result).await?;
    runs.sort_by(|a, b| a.id.cmp(&b.id));
    rerun::rerun_suspects(&target, programs, &mut runs, options, health).await?;
    if !risky.is_empty() {
        health.checkpoint(target().as_ref(), options).await;
    }
    let mut risky_runs = Vec::new();
    for program in risky {
        risky_runs.extend(
            run_concurrently(&target, vec![program], 1, options, health, &mut on_result).await?,
        );
    }
    rerun::rerun_suspects(&target, programs, &mut risky_runs, options, health).await?;
    runs.extend(risky_runs);
    runs.sort_by(|a, b| a.id.cmp(&b.id));
    Ok(runs)
}

/// Runs the cases. Each is paired with a number that makes its resource names unique. The results are in order of completion.
pub async fn run_concurrently(
    target: &impl Fn() -> Arc<dyn Target>,
    mut programs: Vec<(usize, &Program)>,
    jobs: usize,
    options: &Options,
    health: &Health,
    on_result: impl FnMut(&CaseResult),
) -> Result<Vec<CaseResult>, TargetLost> {
    if !target().describe().movable_clock {
        programs.sort_by_cached_key(|(_, program)| Reverse(estimated_idle_s(program) as u64));
    }
    let slots = &Slots::new(jobs);
    let runs: FuturesUnordered<_> = programs
        .into_iter()
        .map(|(number, program)| async move {
            let slot = slots.acquire_new().await;
            run_in_slot(target().as_ref(), program, number, options, &slot, health).await
        })
        .collect();
    runs.inspect_ok(on_result).try_collect().await
}

/// Runs one case, checks the target after it, and records it if the run is recorded.
pub async fn run_once(
    target: &dyn Target,
    program: &Program,
    number: usize,
    options: &Options,
    slot: &Slot,
    health: &Health,
) -> Result<CaseResult, TargetLost> {
    if let Some(skipped) = health.register_start(program) {
        return Ok(skipped);
    }
    let recorder = options.shared.recorder.as_ref();
    let journal = JournalWriter::new(recorder.is_some());
    let env = Env {
        target,
        service: target,
        program,
        options,
        slot,
        journal: &journal,
        instance: health.instance.as_deref(),
    };
    let run = health.survive(program, omission::run(env, number).await);
    lock(&options.shared.current_steps).remove(&program.id);
    let run = run?;
    let verdict_before_health_check = run.verdict;
    let run = outage::conclude(run, options.blames_crash);
    let run = health.check_after_case(target, options, program, run).await;
    if let Some(recorder) = recorder {
        recorder
            .append(
                program,
                &run,
                run.verdict != verdict_before_health_check,
                journal,
            )
            .await;
    }
    Ok(run)
}
