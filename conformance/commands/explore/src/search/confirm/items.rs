//! Examines the new differences of an item program by second runs. `search::items` calls this before it records them.
//!
//! The rules are those of the engine's table: a wrong response stands, whatever the second run does, and a call without a response
//! counts only if it has none again.
//!
//! A difference is new if its *cause*, the symptom by which differences are grouped, is neither listed as known nor seen earlier in this
//! run. A [`Pair`] is the two services whose responses are compared: the target and the reference.

use std::collections::BTreeMap;

use lookback_engine::Recheck;
use lookback_reporting::incidents::{Incident, IncidentKind};
use lookback_traffic::program::Program;

use crate::judge::items::Pair;
use crate::judge::items::difference::Kind;
use crate::judge::items::execute::{Difference, ProgramResult};
use crate::judge::items::intervals::{Interval, TOKEN_S};
use crate::judge::items::results::CampaignResult;
use crate::run::side::WAIT_MAX;
use crate::settings::CampaignControl;

/// What the log of incidents says about a difference that [`withdraw_effects_of_timers`] has removed.
const NEEDS_TIMER: &str = "a difference that shows only after a token or a limit was to expire, which the service may time by a \
    clock that was not moved";

/// Runs program `number` again if any difference of its `first` run is new.
pub(in crate::search) async fn examine(
    pair: &Pair,
    control: &CampaignControl,
    number: u64,
    program: &Program,
    first: &mut ProgramResult,
    result: &mut CampaignResult,
) {
    if control.has_unmoved_timers {
        withdraw_effects_of_timers(
            pair,
            control,
            number,
            program,
            &mut first.differences,
            result,
        )
        .await;
    }
    if !first.differences.iter().any(|it| is_new(it, pair, result)) {
        return;
    }
    let wait_max = control.wait_max.unwrap_or(WAIT_MAX);
    let name = format!("{number}-again");
    let second = Box::pin(pair.run_within(program, &name, wait_max)).await;
    if second.lost.is_some() {
        // Give a supervisor the time to restart the service before the next program.
        pair.reconnects().await;
    }
    for difference in std::mem::take(&mut first.differences) {
        let has_passed = is_new(&difference, pair, result)
            && recheck(&difference, first, &second) == Recheck::Passed;
        if has_passed && difference.cause.kind == Kind::Unanswered {
            continue;
        }
        if has_passed {
            result.flaky.insert(difference.cause.clone());
        }
        first.differences.push(difference);
    }
}

/// What the `second` run of a program has made of a difference of its `first`.
fn recheck(difference: &Difference, first: &ProgramResult, second: &ProgramResult) -> Recheck {
    if second
        .differences
        .iter()
        .any(|it| it.step == difference.step)
    {
        return Recheck::Failed;
    }
    let has_compared_all =
        second.timed_out.is_none() && second.indeterminate == 0 && second.steps >= first.steps;
    if has_compared_all {
        Recheck::Passed
    } else {
        Recheck::NotMade
    }
}

fn is_new(difference: &Difference, pair: &Pair, result: &CampaignResult) -> bool {
    // The key of a cause begins with the index of its entry among the known differences, which a new cause lacks.
    let key_if_new = (None, difference.cause.clone());
    pair.known(difference).is_none() && !result.causes.contains_key(&key_if_new)
}

/// Advancing the wall clock does not expire the timers of a service that uses its monotonic clock. So a difference at or after a
/// step that needs such an expiry counts only if it comes again without those steps. The others are removed from `differences`, and
/// logged as not judged. Only new differences are considered.
async fn withdraw_effects_of_timers(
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
