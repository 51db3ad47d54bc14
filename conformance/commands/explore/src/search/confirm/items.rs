//! Confirms the differences of an item program.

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

/// How long the token of a transaction lasts (ITEM-019). The pause between two changes of a time to live is longer.
const INTERVAL_S_MIN: u32 = 600;

/// Runs the program with this number again if some of its `differences` would be the first of a failing cause. Those that are not
/// confirmed are removed, and noted in `result`.
pub(in crate::search) async fn confirm(
    pair: &Pair,
    control: &CampaignControl,
    number: u64,
    program: &Program,
    differences: &mut Vec<Difference>,
    result: &mut CampaignResult,
) {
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
    known.rule(false).is_failure()
}

/// An interval that a request begins, and that decides the response to a later one.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Interval<'a> {
    /// The pause between two changes of a time to live.
    TimeToLive,
    /// The life of this client token.
    Token(Option<&'a str>),
}

/// The first step whose response depends on whether an interval has run out. A service may time those by its monotonic clock.
fn first_after_interval(program: &Program) -> Option<usize> {
    let mut starts_s = BTreeMap::new();
    let mut now_s = 0;
    // The index of a step counts the CreateTable requests first.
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
