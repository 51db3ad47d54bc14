//! Runs item programs concurrently on two services. One such run is a campaign.

use std::sync::atomic::{AtomicBool, Ordering};

use futures::StreamExt as _;
use lookback_command::Shard;
use lookback_traffic::program::program;
use lookback_traffic::program::tree::ValueTree as _;

use super::confirm;
use crate::judge::items::Pair;
use crate::judge::items::results::CampaignResult;
use crate::run::joined;
use crate::run::side::WAIT_MAX;
use crate::save::Drafts;
use crate::settings::{CampaignControl, Plan};

/// Runs programs until enough calls are compared, the target stays unreachable, or `control` ends the run. Unless
/// [`Plan::keeps_going`] is set, a difference that is not already known also ends it.
pub async fn explore(pair: &Pair, plan: &Plan, control: &CampaignControl) -> CampaignResult {
    explore_shard(pair, plan, Shard::default(), control).await
}

/// Like [`explore`], for one shard of the programs and its share of the steps.
pub async fn explore_shard(
    pair: &Pair,
    plan: &Plan,
    shard: Shard,
    control: &CampaignControl,
) -> CampaignResult {
    explore_saving(pair, plan, shard, control, None).await
}

/// Like [`explore_shard`]. Each new cause is saved in `drafts` at once.
#[doc(hidden)]
pub async fn explore_saving(
    pair: &Pair,
    plan: &Plan,
    shard: Shard,
    control: &CampaignControl,
    drafts: Option<&Drafts>,
) -> CampaignResult {
    let mut result = CampaignResult::default();
    let (is_done, wait_max) = (AtomicBool::new(false), control.wait_max.unwrap_or(WAIT_MAX));
    let has_ended = || is_done.load(Ordering::Relaxed) || control.ended.load(Ordering::Relaxed);
    let mut programs = futures::stream::iter(shard.numbers())
        .take_while(|_| std::future::ready(!has_ended()))
        .map(|number| {
            let (pair, plan) = (pair.clone(), plan.clone());
            let wait_max = control.time_limit.shorten(wait_max);
            // Generating a program costs as much as running it, so both happen in the task.
            let run = tokio::spawn(async move {
                // `program` returns a shrinkable value, and `current` its unshrunk form.
                let generated = program(plan.programs, plan.seed, number).current();
                pair.run_within(&generated, &number.to_string(), wait_max)
                    .await
            });
            async move { (number, joined(run.await)) }
        })
        // Results arrive in program order, so that every run with this seed reports the same first difference.
        .buffered(plan.jobs.max(1));
    let needs_more = |result: &CampaignResult| {
        let has_gaps = || control.closes_gaps && !result.coverage.gaps(&result.missing).is_empty();
        let steps = shard.share(plan.steps);
        result.steps < steps || (result.steps / 2 < steps && has_gaps())
    };
    while needs_more(&result) && !control.is_late() {
        let Some((number, mut program_result)) = programs.next().await else {
            result.interrupted = true;
            break;
        };
        // If a supervisor restarts a crashed service, the campaign continues.
        if program_result.lost.is_some() && pair.reconnects().await {
            program_result.lost = None;
            result.deaths += 1;
        }
        if control.confirms && !program_result.differences.is_empty() {
            let program = program(plan.programs, plan.seed, number).current();
            let differences = &mut program_result.differences;
            confirm::items(pair, control, (number, &program), differences, &mut result).await;
        }
        result.add(pair, number, program_result);
        if let Some(drafts) = drafts {
            let new = result.unjudged().map(|(_, it)| it);
            let new = Vec::from_iter(
                new.filter(|it| it.examples.first().is_some_and(|it| it.program == number)),
            );
            for it in new {
                let program = program(plan.programs, plan.seed, number).current();
                let whole = crate::shrink::Shrunk::up_to(it.first.clone(), program, 0);
                drafts.add_items(pair, &whole).await;
            }
        }
        control.steps.store(result.steps, Ordering::Relaxed);
        let has_new_difference = result.unjudged().next().is_some();
        if result.lost.is_some()
            || result.timed_out.is_some()
            || (has_new_difference && !plan.keeps_going)
        {
            break;
        }
    }
    // The programs that have begun delete their tables. Their results would depend on the number of jobs, and are dropped.
    is_done.store(true, Ordering::Relaxed);
    while programs.next().await.is_some() {}
    result
}
