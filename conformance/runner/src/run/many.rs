//! Many cases, side by side where they share nothing.

use std::cmp::Reverse;
use std::sync::Arc;

use futures::StreamExt;
use futures::stream::FuturesUnordered;

use super::health::{Health, is_risky};
use super::poll::estimated_idle_s;
use super::slots::Slots;
use super::{CaseRun, Options, again, attempt};
use crate::case::Case;
use crate::target::Target;

/// The target is gone.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the target cannot be reached any more, at {0}")]
pub struct Lost(pub String);

/// Runs the cases, `jobs` at a time; `target` gives the target of each. Results come sorted by id.
///
/// Cases that wait long are begun first and wait together. What may come from other cases, and not from the case itself, is
/// looked at again: the second verdict counts ([`again`]). Cases that may break the target run last, one at a time.
///
/// # Errors
/// The target is gone: the cases that were under way have been given up.
pub async fn run_many(
    target: impl Fn() -> Arc<dyn Target>,
    cases: &[&Case],
    jobs: usize,
    options: &Options,
    mut done: impl FnMut(&CaseRun),
) -> Result<Vec<CaseRun>, Lost> {
    let health = &Health::of(target().as_ref()).await;
    let numbered = cases.iter().copied().enumerate();
    let (risky, usual): (Vec<_>, Vec<_>) = numbered.partition(|(_, case)| is_risky(&case.steps));
    let mut runs = side_by_side(&target, usual, jobs, options, health, &mut done).await?;
    runs.sort_by(|one, other| one.id.cmp(&other.id));
    again::look(&target, cases, &mut runs, options, health).await?;
    if !risky.is_empty() {
        health.checkpoint(target().as_ref(), options).await;
    }
    let mut last = Vec::new();
    for case in risky {
        last.extend(side_by_side(&target, vec![case], 1, options, health, &mut done).await?);
    }
    again::look(&target, cases, &mut last, options, health).await?;
    runs.extend(last);
    runs.sort_by(|one, other| one.id.cmp(&other.id));
    Ok(runs)
}

/// Runs these cases, each with the number that its names carry; results come as the cases end.
pub(super) async fn side_by_side(
    target: &impl Fn() -> Arc<dyn Target>,
    mut cases: Vec<(usize, &Case)>,
    jobs: usize,
    options: &Options,
    health: &Health,
    mut done: impl FnMut(&CaseRun),
) -> Result<Vec<CaseRun>, Lost> {
    if !target().describe().movable_clock {
        cases.sort_by_cached_key(|(_, case)| Reverse(estimated_idle_s(case) as u64));
    }
    let slots = &Slots::new(jobs);
    let mut runs: FuturesUnordered<_> = cases
        .into_iter()
        .map(|(number, case)| async move {
            let slot = slots.admit().await;
            let target = target();
            if let Some(skipped) = health.start(case) {
                return Ok(skipped);
            }
            let run = attempt::run(target.as_ref(), case, number, options, &slot).await?;
            Ok(health.end(target.as_ref(), options, case, run).await)
        })
        .collect();
    let mut results = Vec::with_capacity(runs.len());
    while let Some(run) = runs.next().await {
        let run = run?;
        done(&run);
        results.push(run);
    }
    Ok(results)
}
