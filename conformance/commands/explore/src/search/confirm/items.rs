//! Rules out that the clock has caused the new differences of an item program. `search::items` calls this before it records them.
//!
//! A difference is new if its *cause*, the symptom by which differences are grouped, is neither listed as known nor seen earlier in this
//! run. A [`Pair`] is the two services whose responses are compared: the target and the reference.

use std::collections::BTreeMap;

use lookback_reporting::incidents::{Incident, IncidentKind};
use lookback_traffic::program::Program;

use crate::judge::items::Pair;
use crate::judge::items::execute::Difference;
use crate::judge::items::intervals::{Interval, TOKEN_S};
use crate::judge::items::results::CampaignResult;
use crate::run::side::WAIT_MAX;
use crate::settings::CampaignControl;

/// What the log of incidents says about a difference that [`withdraw_effects_of_timers`] has removed.
const NEEDS_TIMER: &str = "a difference that shows only after a token or a limit was to expire, which the service may time by a \
    clock that was not moved";

fn is_new(difference: &Difference, pair: &Pair, result: &CampaignResult) -> bool {
    // The key of a cause begins with the index of its entry among the known differences, which a new cause lacks.
    let key_if_new = (None, difference.cause.clone());
    pair.known(difference).is_none() && !result.causes.contains_key(&key_if_new)
}

/// Advancing the wall clock does not expire the timers of a service that uses its monotonic clock. So a difference at or after a
/// step that needs such an expiry counts only if it comes again without those steps. The others are removed from `differences`, and
/// logged as not judged. Only new differences are considered.
pub(in crate::search) async fn withdraw_effects_of_timers(
    pair: &Pair,
    control: &CampaignControl,
    number: u64,
    program: &Program,
    differences: &mut Vec<Difference>,
    result: &CampaignResult,
) {
    let timed_positions = positions_after_intervals(program);
    let Some(first_position) = timed_positions.first() else {
        return;
    };
    // Step indexes start after the CreateTable requests, of which there is one per table.
    let first_step = program.tables.len() + first_position;
    let may_be_effect = |it: &Difference| it.step >= first_step && is_new(it, pair, result);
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
