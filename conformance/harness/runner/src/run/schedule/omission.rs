//! Runs the rest of a case after the service has failed to reject an invalid request.
//!
//! Such a request, whether accepted or answered with a server error, may have changed anything, so it normally ends the
//! case. But when two builds are compared and both have that defect, it would hide all regressions in later steps. So
//! the case starts again under new names, and from then on undoes such writes. Where that is not possible, it starts
//! again without the request. The verdict stays that of the first attempt, and only its check log (the list of the
//! checks made) grows.

use lookback_case_format::program::{Action, Program};
use lookback_findings::finding::Findings;
use lookback_findings::verdict::check_log::RunEnding;

use super::attempt::{self, AttemptPlan};
use crate::run::observe::env::Env;
use crate::run::{CaseResult, TargetLost};

/// How many requests one case may leave out.
const OMITTED_MAX: usize = 100;

/// Runs a case, and repeats it as needed to reach the steps after an invalid request that was not rejected.
pub(super) async fn run(env: Env<'_>, number: usize) -> Result<CaseResult, TargetLost> {
    let mut plan = AttemptPlan::default();
    plan.omitted.clone_from(&env.options.omitted);
    let mut first = Box::pin(attempt::run(env, number, plan.clone())).await?;
    while let Some(RunEnding::NotRejected { position, can_be_watched }) = &first.check_log.ending
        && env.policy().makes_every_check
        && plan.omitted.len() < OMITTED_MAX
    {
        match *can_be_watched && !plan.is_watching {
            true => plan.is_watching = true,
            false if is_last(env.program, position) => break,
            false => plan.omitted.push(position.clone()),
        }
        let number = number + (plan.omitted.len() + usize::from(plan.is_watching)) * attempt::NUMBER_SPAN;
        let later = Box::pin(attempt::run(env, number, plan.clone())).await?;
        let findings = later.failure.iter().flat_map(Findings::counted).collect();
        first.check_log.continue_with(later.check_log, findings);
        first.leftovers.extend(later.leftovers);
        first.losses.extend(later.losses);
        first.took_s += later.took_s;
    }
    Ok(first)
}

fn is_last(program: &Program, position: &str) -> bool {
    matches!(program.steps.last(), Some(Action::Call(_) | Action::Round(_)))
        && position == format!("steps/{}", program.steps.len() - 1)
}
