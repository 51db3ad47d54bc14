//! Corruptions of read results.

use super::facts::{is_impossible, is_never_replaced, keys, sources, states};
use super::pick;
use crate::rng::Rng;
use crate::store::{Body, Key, Operation, RecordedCall, Scenario, State};

/// Replaces one item in the result of a read by an impossible state from `others`.
fn replace_result(
    scenario: &mut Scenario,
    rng: &mut Rng,
    which: impl Fn(&RecordedCall) -> bool,
    others: impl Fn(&Scenario, &RecordedCall, Key, State) -> Vec<State>,
) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, call) in scenario.calls.iter().enumerate() {
        if call.is_answered() && which(call) {
            candidates.extend((0..call.seen.len()).map(|item_index| (index, item_index)));
        }
    }
    while !candidates.is_empty() {
        let (index, item_index) = candidates.swap_remove(rng.below(candidates.len()));
        let call = &scenario.calls[index];
        let (key, observed) = call.seen[item_index];
        if !is_never_replaced(scenario, key.table) || key.sk >= 90 {
            continue;
        }
        let mut others = others(scenario, call, key, observed);
        others.retain(|it| {
            *it != observed && is_impossible(scenario, key, *it, call.from_us, call.to_us)
        });
        if let Some(other) = pick(rng, &others) {
            scenario.calls[index].seen[item_index].1 = other;
            return Some(());
        }
    }
    None
}

fn is_strong_get(call: &RecordedCall) -> bool {
    matches!(
        call.operation,
        Operation::Get {
            strong: true,
            projected: false,
            ..
        }
    )
}

fn begun(scenario: &Scenario, key: Key, state: State, at_us: i64) -> bool {
    sources(scenario, key, state)
        .iter()
        .any(|it| it.lo_us <= at_us)
}

fn older(scenario: &Scenario, call: &RecordedCall, key: Key, _: State) -> Vec<State> {
    let mut older = states(scenario, key);
    older.retain(|it| it.is_some() && begun(scenario, key, *it, call.from_us));
    older
}

fn newer(scenario: &Scenario, call: &RecordedCall, key: Key, _: State) -> Vec<State> {
    let mut newer = states(scenario, key);
    newer.retain(|it| it.is_some() && !begun(scenario, key, *it, call.to_us));
    newer
}

pub fn stale(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_result(scenario, rng, is_strong_get, older)
}

pub fn future(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_result(scenario, rng, is_strong_get, newer)
}

pub fn nothing(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_result(scenario, rng, is_strong_get, |_, _, _, _| vec![None])
}

pub fn never_written(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_result(scenario, rng, is_strong_get, |_, _, _, _| {
        vec![Some(Body::of(777_777))]
    })
}

pub fn eventual_future(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let eventual = |call: &RecordedCall| {
        matches!(
            call.operation,
            Operation::Get {
                strong: false,
                projected: false,
                ..
            }
        )
    };
    replace_result(scenario, rng, eventual, newer)
}

pub fn stale_among_others(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let several = |call: &RecordedCall| {
        matches!(
            call.operation,
            Operation::BatchGet { strong: true, .. } | Operation::TransactGet { .. }
        )
    };
    replace_result(scenario, rng, several, older)
}

fn is_page(call: &RecordedCall, query: bool) -> bool {
    matches!(call.operation, Operation::Page { strong: true, pk, .. } if pk.is_some() == query)
}

/// Whether a page is both the first and the last.
fn is_complete(call: &RecordedCall) -> bool {
    matches!(call.operation, Operation::Page { start: None, .. }) && call.next.is_none()
}

fn missing(scenario: &mut Scenario, rng: &mut Rng, query: bool) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, call) in scenario.calls.iter().enumerate() {
        if !call.is_answered() || !is_page(call, query) || !is_complete(call) {
            continue;
        }
        for (item_index, (key, _)) in call.seen.iter().enumerate() {
            if is_never_replaced(scenario, key.table)
                && is_impossible(scenario, *key, None, call.from_us, call.to_us)
            {
                candidates.push((index, item_index));
            }
        }
    }
    let (index, item_index) = pick(rng, &candidates)?;
    scenario.calls[index].seen.remove(item_index);
    Some(())
}

pub fn missing_in_scan(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    missing(scenario, rng, false)
}

pub fn missing_in_query(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    missing(scenario, rng, true)
}

pub fn stale_in_page(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_result(
        scenario,
        rng,
        |call| is_page(call, false) || is_page(call, true),
        older,
    )
}

pub fn resurrected_in_page(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, call) in scenario.calls.iter().enumerate() {
        let Operation::Page {
            table,
            pk,
            strong: true,
            ..
        } = call.operation
        else {
            continue;
        };
        if !call.is_answered() || !is_complete(call) || !is_never_replaced(scenario, table) {
            continue;
        }
        for key in keys(scenario) {
            let asked = key.table == table && pk.is_none_or(|pk| key.pk == pk);
            if !asked || call.seen.iter().any(|(seen, _)| *seen == key) {
                continue;
            }
            for state in older(scenario, call, key, None) {
                if is_impossible(scenario, key, state, call.from_us, call.to_us) {
                    candidates.push((index, key, state));
                }
            }
        }
    }
    let (index, key, state) = pick(rng, &candidates)?;
    scenario.calls[index].seen.push((key, state));
    Some(())
}
