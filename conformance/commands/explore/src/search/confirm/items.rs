//! Confirms the new differences of an item program by running it a second time. `search::items` calls this before it records them.
//!
//! A difference is new if its *cause*, the symptom by which differences are grouped, is neither listed as known nor seen earlier in this
//! run. A [`Pair`] is the two services whose responses are compared: the target and the reference.

use std::collections::BTreeMap;

use lookback_cases::finding::Tier;
use lookback_gate::confirmation::{self, Repetition};
use lookback_reporting::incidents::{Incident, IncidentKind};
use lookback_traffic::program::Program;

use crate::judge::items::Pair;
use crate::judge::items::execute::{Difference, ProgramResult};
use crate::judge::items::intervals::{Interval, TOKEN_S};
use crate::judge::items::results::CampaignResult;
use crate::run::side::WAIT_MAX;
use crate::settings::CampaignControl;

/// What the log of incidents says about a difference that [`withdraw_effects_of_timers`] has removed.
const NEEDS_TIMER: &str = "a difference that shows only after a token or a limit was to expire, which the service may time by a \
    clock that was not moved";

/// Reruns program `number` if any of its `differences` is new. New differences that the rerun does not confirm are removed, and listed
/// in `result.unconfirmed`.
pub(in crate::search) async fn confirm(
    pair: &Pair,
    control: &CampaignControl,
    number: u64,
    program: &Program,
    differences: &mut Vec<Difference>,
    result: &mut CampaignResult,
) {
    // Lookback may advance the service's wall clock without its monotonic clock. Its timers then do not expire when the model's do.
    if control.has_unmoved_timers {
        let is_doubted = |difference: &Difference| is_new(difference, pair, result);
        withdraw_effects_of_timers(pair, control, number, program, differences, is_doubted).await;
    }
    if !differences.iter().any(|it| is_new(it, pair, result)) {
        return;
    }
    let name = format!("{number}-again");
    let wait_max = control.wait_max.unwrap_or(WAIT_MAX);
    let second_run = Box::pin(pair.run_within(program, &name, wait_max)).await;
    if second_run.lost.is_some() {
        // The service has become unreachable. Give a supervisor the time to restart it before the next program.
        pair.reconnects().await;
    }
    let withdrawn: Vec<Difference> = differences
        .extract_if(.., |it| {
            is_new(it, pair, result) && !is_failure(it, &second_run)
        })
        .collect();
    for Difference { cause, .. } in withdrawn {
        result.unconfirmed.insert(format!(
            "a verdict on a difference that did not come again: {cause}"
        ));
    }
}

fn is_new(difference: &Difference, pair: &Pair, result: &CampaignResult) -> bool {
    // The key of a cause begins with the index of its entry among the known differences, which a new cause lacks.
    let key_if_new = (None, difference.cause.clone());
    pair.known(difference).is_none() && !result.causes.contains_key(&key_if_new)
}

/// Whether a difference counts, given the second run of its program.
fn is_failure(difference: &Difference, second_run: &ProgramResult) -> bool {
    let has_come_again = second_run
        .differences
        .iter()
        .any(|again| again.step == difference.step && again.cause.kind == difference.cause.kind);
    // The second run proves nothing if a wait timed out, or if responses such as throttles could not be compared.
    let has_verdict = second_run.timed_out.is_none() && second_run.indeterminate == 0;
    let repetition = if has_come_again {
        Repetition::Fails
    } else if has_verdict {
        Repetition::Passes
    } else {
        Repetition::Unknown
    };
    let facts = confirmation::Difference {
        has_wrong_items: difference.cause.tier() == Tier::Data,
        repetition,
        ..Default::default()
    };
    // Strictness matters only for a difference without evidence, and the default above has evidence.
    let is_strict = false;
    facts.rule(is_strict).is_failure()
}

/// Advancing the wall clock does not expire the timers of a service that uses its monotonic clock. So a difference at or after a
/// step that needs such an expiry counts only if it comes again without those steps. The others are removed from `differences`, and
/// logged as not judged. Only differences for which `is_doubted` holds are considered.
async fn withdraw_effects_of_timers(
    pair: &Pair,
    control: &CampaignControl,
    number: u64,
    program: &Program,
    differences: &mut Vec<Difference>,
    is_doubted: impl Fn(&Difference) -> bool,
) {
    let timed_positions = positions_after_intervals(program);
    let Some(first_position) = timed_positions.first() else {
        return;
    };
    // Step indexes start after the CreateTable requests, of which there is one per table.
    let first_step = program.tables.len() + first_position;
    let may_be_effect = |it: &Difference| it.step >= first_step && is_doubted(it);
    if !differences.iter().any(may_be_effect) {
        return;
    }
    let mut untimed = program.clone();
    for position in timed_positions.iter().rev() {
        untimed.steps.remove(*position);
    }
    let name = format!("{number}-untimed");
    let wait_max = control.wait_max.unwrap_or(WAIT_MAX);
    let untimed_run = Box::pin(pair.run_within(&untimed, &name, wait_max)).await;
    let comes_again = |difference: &Difference| {
        let mut later = untimed_run.differences.iter();
        later.any(|it| it.cause == difference.cause)
    };
    for _ in differences.extract_if(.., |it| may_be_effect(it) && !comes_again(it)) {
        let incident = Incident::new(IncidentKind::NotJudged, NEEDS_TIMER);
        control.incidents.add(incident);
    }
}

/// The positions of the steps whose responses may depend on an interval having expired, in ascending order.
fn positions_after_intervals(program: &Program) -> Vec<usize> {
    // When each interval first started, in seconds since the start of the program. `gap_s` is the pause before a step.
    let mut starts_s = BTreeMap::new();
    let mut now_s = 0;
    let mut positions = Vec::new();
    for (position, step) in program.steps.iter().enumerate() {
        now_s += step.gap_s;
        let Some(interval) = Interval::of(step) else {
            continue;
        };
        let start_s = *starts_s.entry(interval).or_insert(now_s);
        // No interval is shorter than that of a token.
        if now_s - start_s >= TOKEN_S {
            positions.push(position);
        }
    }
    positions
}
