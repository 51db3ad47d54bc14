//! The search loop for item programs: random sequences of item operations, which run on two services whose responses
//! are compared.
//!
//! One service is the *target* under test, and the other is the reference; together they are a `Pair`. A *campaign* is
//! one run of this loop. It groups differences that look alike into classes, called *causes*. A cause is *new* unless
//! something lets it pass, such as an entry in the user's known differences or expectations. `CampaignResult::unjudged`
//! returns the new causes.

use std::sync::atomic::{AtomicBool, Ordering};

use futures::StreamExt as _;
use lookback_command::Shard;
use lookback_differential_items::ServicePair;
use lookback_differential_items::difference::DifferenceKind;
use lookback_differential_items::execute::ProgramResult;
use lookback_differential_items::results::CampaignResult;
use lookback_differential_items::side::WAIT_MAX;

use super::confirm::items::Examiner;
use crate::run::joined;
use crate::save::Drafts;
use crate::settings::{CampaignControl, ItemSettings};
use crate::shrink::ShrunkItemProgram;

/// Runs programs until enough calls are compared, the target stays unreachable, or `control` ends the run. Unless
/// [`ItemSettings::keeps_going`] is set, a difference that is not already known also ends it.
pub async fn explore(pair: &ServicePair, plan: &ItemSettings, control: &CampaignControl) -> CampaignResult {
    explore_saving(pair, plan, Shard::default(), control, None).await
}

/// Like [`explore`], for one shard of the programs and its share of the steps. With `drafts`, the first program that
/// shows each new cause is saved there at once, before any shrinking.
pub async fn explore_saving(
    pair: &ServicePair,
    plan: &ItemSettings,
    shard: Shard,
    control: &CampaignControl,
    drafts: Option<&Drafts>,
) -> CampaignResult {
    let mut result = CampaignResult::default();
    let is_done = AtomicBool::new(false);
    let wait_max = control.wait_max.unwrap_or(WAIT_MAX);
    let has_ended = || is_done.load(Ordering::Relaxed) || control.ended.load(Ordering::Relaxed);
    let mut programs = futures::stream::iter(shard.numbers())
        .take_while(|_| std::future::ready(!has_ended()))
        .map(|number| {
            let pair = pair.clone();
            let plan = plan.clone();
            let wait_max = control.time_limit.shorten(wait_max);
            // Generating a program costs as much as running it, so both happen in the task.
            let run =
                tokio::spawn(
                    async move { pair.run_within(&plan.program(number), &number.to_string(), wait_max).await },
                );
            async move { (number, joined(run.await)) }
        })
        // Results arrive in program order, so that every run with this seed reports the same first difference.
        .buffered(plan.jobs.max(1));
    while needs_more(&result, shard.share(plan.steps)) && !control.is_late() {
        let Some((number, mut program_result)) = programs.next().await else {
            // There is no end of program numbers, so the stream has ended because `control` said so.
            result.interrupted = true;
            break;
        };
        // After Ctrl-C, Lookback itself stops a service that does not answer.
        if lacks_answers(&program_result) && control.ended.load(Ordering::Relaxed) {
            result.interrupted = true;
            break;
        }
        // `lost` is set if the service has become unreachable. If a supervisor restarts it, the campaign continues.
        if program_result.lost.is_some() && pair.reconnects().await {
            program_result.lost = None;
            result.deaths += 1;
        }
        program_result.log_incidents(&control.incidents);
        if control.confirms && !program_result.differences.is_empty() {
            let program = &plan.program(number);
            let examiner = Examiner { pair, control, number, program };
            examiner.examine(&mut program_result, &mut result).await;
        }
        result.add(pair, number, program_result);
        if let Some(drafts) = drafts {
            save_new_causes(drafts, pair, plan, &result, number).await;
        }
        control.steps.store(result.steps, Ordering::Relaxed);
        if must_stop(&result, plan) {
            break;
        }
    }
    // Let the running programs finish, so that they delete their tables. Drop their results, or the report would depend
    // on the number of jobs.
    is_done.store(true, Ordering::Relaxed);
    while programs.next().await.is_some() {}
    result
}

fn lacks_answers(result: &ProgramResult) -> bool {
    let mut differences = result.differences.iter();
    result.lost.is_some() || differences.any(|it| it.cause.kind == DifferenceKind::Unanswered)
}

/// Whether the service has stopped responding, or has shown a new cause in a campaign that ends at the first.
fn must_stop(result: &CampaignResult, plan: &ItemSettings) -> bool {
    let has_stopped_responding = result.lost.is_some() || result.timed_out.is_some();
    let mut new_causes = result.unjudged();
    has_stopped_responding || (new_causes.next().is_some() && !plan.keeps_going)
}

/// Whether to run more programs. A campaign compares at least `steps` calls. It goes on to at most twice as many while
/// its coverage has *gaps*, such as a request parameter that was never used. Operations that the target lacks
/// (`missing`) are no gaps.
fn needs_more(result: &CampaignResult, steps: u64) -> bool {
    if result.steps < steps {
        return true;
    }
    let may_extend = result.steps < steps.saturating_mul(2);
    may_extend && !result.coverage.gaps(&result.missing).is_empty()
}

/// Saves the causes that the program with this number was the first to show.
async fn save_new_causes(
    drafts: &Drafts,
    pair: &ServicePair,
    plan: &ItemSettings,
    result: &CampaignResult,
    number: u64,
) {
    let new_causes: Vec<_> = result.unjudged().collect();
    for (cause, occurrences) in new_causes {
        let first_program = occurrences.examples.first().map(|it| it.program);
        if first_program == Some(number) {
            let unshrunk = ShrunkItemProgram::as_found(occurrences.first.clone(), plan.program(number));
            drafts.add_items(pair, &unshrunk, result.flaky.contains(cause)).await;
        }
    }
}
