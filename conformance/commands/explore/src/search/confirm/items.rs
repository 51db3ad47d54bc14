//! Confirms the differences of an item program.

use std::collections::BTreeMap;

use lookback_cases::tier::Tier;
use lookback_gate::confirmation::{self, Repetition};
use lookback_traffic::program::{Body, Program};

use crate::judge::items::Pair;
use crate::judge::items::execute::Difference;
use crate::judge::items::results::CampaignResult;
use crate::run::side::WAIT_MAX;
use crate::settings::CampaignControl;

/// How long the token of a transaction lasts (ITEM-019). The pause between two changes of a time to live is longer.
const INTERVAL_S_MIN: u32 = 600;

/// Takes those of a program's `differences` away that would be the first of a failing cause, and are not confirmed.
pub(in crate::search) async fn confirm(
    pair: &Pair,
    control: &CampaignControl,
    (number, program): (u64, &Program),
    differences: &mut Vec<Difference>,
    result: &mut CampaignResult,
) {
    if let Some(step) = first_after_interval(program).filter(|_| control.has_unmoved_timers) {
        differences.retain(|it| it.step < step);
    }
    let is_new = |it: &Difference| {
        pair.known(it).is_none() && !result.causes.contains_key(&(None, it.cause.clone()))
    };
    if !differences.iter().any(is_new) {
        return;
    }
    let (name, wait_max) = (format!("{number}-again"), control.wait_max);
    let again = pair.run_within(program, &name, wait_max.unwrap_or(WAIT_MAX));
    let again = Box::pin(again).await;
    if again.lost.is_some() {
        pair.reconnects().await;
    }
    let has_verdict = again.timed_out.is_none() && again.indeterminate == 0;
    let is_withdrawn = |difference: &mut Difference| {
        let has_come_again = (again.differences.iter())
            .any(|it| (it.step, it.cause.kind) == (difference.step, difference.cause.kind));
        let difference_now = confirmation::Difference {
            has_wrong_items: difference.cause.tier() == Tier::Data,
            repetition: match (has_come_again, has_verdict) {
                (true, _) => Repetition::Fails,
                (false, true) => Repetition::Passes,
                (false, false) => Repetition::Unknown,
            },
            ..Default::default()
        };
        is_new(difference) && !difference_now.rule(false).is_failure()
    };
    let withdrawn = Vec::from_iter(differences.extract_if(.., is_withdrawn));
    result.unconfirmed.extend(withdrawn.iter().map(|it| {
        format!(
            "a verdict on a difference that did not come again: {}",
            it.cause
        )
    }));
}

/// The first step whose response depends on whether a token or a limit has run out. A service may time those by its monotonic clock.
fn first_after_interval(program: &Program) -> Option<usize> {
    let (mut first_uses_s, mut now_s) = (BTreeMap::new(), 0);
    let position = program.steps.iter().position(|step| {
        now_s += step.gap_s;
        let interval = match &step.body {
            _ if step.operation == "UpdateTimeToLive" => None,
            Body::Json(body) if let Some(token) = body.get("ClientRequestToken") => token.as_str(),
            _ => return false,
        };
        now_s - *first_uses_s.entry(interval).or_insert(now_s) >= INTERVAL_S_MIN
    });
    position.map(|it| it + program.tables.len())
}
