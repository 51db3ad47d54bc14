//! Confirms the new differences of an item program by running it a second time. `search::items` calls this before it records them.
//!
//! A *cause* is the symptom by which failures are grouped.

use std::collections::BTreeMap;

use lookback_cases::tier::Tier;
use lookback_gate::confirmation::{self, Repetition};
use lookback_protocol::wire::Operation;
use lookback_traffic::program::{Body, Program};

use crate::judge::items::Pair;
use crate::judge::items::execute::{Difference, ProgramResult};
use crate::judge::items::results::CampaignResult;
use crate::run::side::{WAIT_MAX, operation_of};
use crate::settings::CampaignControl;

/// The shortest interval that a service times: the life of a transaction's client token (clause ITEM-019). The required pause between
/// two UpdateTimeToLive calls is longer.
const INTERVAL_S_MIN: u32 = 600;

/// Reruns program `number` if any of its `differences` has a cause that is neither known nor seen earlier in this run. New
/// differences that the rerun does not confirm are removed, and listed in `result.unconfirmed`.
pub(in crate::search) async fn confirm(
    pair: &Pair,
    control: &CampaignControl,
    number: u64,
    program: &Program,
    differences: &mut Vec<Difference>,
    result: &mut CampaignResult,
) {
    // Advancing the wall clock does not expire this service's timers, so ignore all differences from the first step that needs that.
    if control.has_unmoved_timers
        && let Some(step) = first_after_interval(program)
    {
        differences.retain(|it| it.step < step);
    }
    let is_new = |difference: &Difference| {
        pair.known(difference).is_none()
            && !result
                .causes
                .contains_key(&(None, difference.cause.clone()))
    };
    if !differences.iter().any(is_new) {
        return;
    }
    let name = format!("{number}-again");
    let wait_max = control.wait_max.unwrap_or(WAIT_MAX);
    let second_run = Box::pin(pair.run_within(program, &name, wait_max)).await;
    if second_run.lost.is_some() {
        pair.reconnects().await;
    }
    let withdrawn: Vec<Difference> = differences
        .extract_if(.., |it| is_new(it) && !is_failure(it, &second_run))
        .collect();
    for Difference { cause, .. } in withdrawn {
        result.unconfirmed.insert(format!(
            "a verdict on a difference that did not come again: {cause}"
        ));
    }
}

/// Whether a difference counts, given the second run of its program.
fn is_failure(difference: &Difference, second_run: &ProgramResult) -> bool {
    let mut later = second_run.differences.iter();
    let has_come_again =
        later.any(|it| it.step == difference.step && it.cause.kind == difference.cause.kind);
    let has_verdict = second_run.timed_out.is_none() && second_run.indeterminate == 0;
    let repetition = match (has_come_again, has_verdict) {
        (true, _) => Repetition::Fails,
        (false, true) => Repetition::Passes,
        (false, false) => Repetition::Unknown,
    };
    let known = confirmation::Difference {
        has_wrong_items: difference.cause.tier() == Tier::Data,
        repetition,
        ..Default::default()
    };
    let is_strict = false;
    known.rule(is_strict).is_failure()
}

/// An interval that starts with one request. The response to a later request depends on whether it has expired.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Interval<'a> {
    /// The pause between two changes of a time to live.
    TimeToLive,
    /// The life of this client token.
    Token(Option<&'a str>),
}

/// The first step whose response may depend on an interval having expired. A service may time intervals with its monotonic clock,
/// which does not always move when Lookback advances the wall clock.
fn first_after_interval(program: &Program) -> Option<usize> {
    let mut starts_s = BTreeMap::new();
    let mut now_s = 0;
    // Step indexes start after the CreateTable requests, of which there is one per table.
    for (index, step) in (program.tables.len()..).zip(&program.steps) {
        now_s += step.gap_s;
        let interval = match &step.body {
            _ if operation_of(step) == Some(Operation::UpdateTimeToLive) => Interval::TimeToLive,
            Body::Json(body) if let Some(token) = body.get("ClientRequestToken") => {
                Interval::Token(token.as_str())
            }
            _ => continue,
        };
        let start_s = *starts_s.entry(interval).or_insert(now_s);
        if now_s - start_s >= INTERVAL_S_MIN {
            return Some(index);
        }
    }
    None
}
