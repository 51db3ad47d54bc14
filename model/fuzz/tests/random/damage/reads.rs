//! Corruptions of read results. Each public function applies one, or returns `None` if it cannot be applied to the
//! scenario.

use super::facts::{is_impossible, is_never_replaced, keys, sources, states};
use super::pick;
use crate::rng::Rng;
use crate::store::{ItemBody, ItemState, Key, Operation, RecordedCall, Scenario};

/// Replaces one item in the result of a read by an impossible state from `alternatives`.
fn replace_result(
    scenario: &mut Scenario,
    rng: &mut Rng,
    is_selected: impl Fn(&RecordedCall) -> bool,
    alternatives: impl Fn(&Scenario, &RecordedCall, Key, ItemState) -> Vec<ItemState>,
) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, call) in scenario.calls.iter().enumerate() {
        if call.succeeded() && is_selected(call) {
            candidates.extend((0..call.observed.len()).map(|item_index| (index, item_index)));
        }
    }
    while !candidates.is_empty() {
        let (index, item_index) = candidates.swap_remove(rng.below(candidates.len()));
        let call = &scenario.calls[index];
        let (key, observed) = call.observed[item_index];
        // Sort keys from 90 on are counters.
        if !is_never_replaced(scenario, key.table) || key.sk >= 90 {
            continue;
        }
        let mut alternatives = alternatives(scenario, call, key, observed);
        alternatives.retain(|it| *it != observed && is_impossible(scenario, key, *it, call.from_us, call.to_us));
        if let Some(replacement) = pick(rng, &alternatives) {
            scenario.calls[index].observed[item_index].1 = replacement;
            return Some(());
        }
    }
    None
}

fn is_strong_get(call: &RecordedCall) -> bool {
    matches!(call.operation, Operation::Get { strong: true, projected: false, .. })
}

fn write_began_by(scenario: &Scenario, key: Key, state: ItemState, at_us: i64) -> bool {
    sources(scenario, key, state).iter().any(|it| it.lo_us <= at_us)
}

fn older_states(scenario: &Scenario, call: &RecordedCall, key: Key, _: ItemState) -> Vec<ItemState> {
    let mut older_states = states(scenario, key);
    older_states.retain(|it| it.is_some() && write_began_by(scenario, key, *it, call.from_us));
    older_states
}

fn newer_states(scenario: &Scenario, call: &RecordedCall, key: Key, _: ItemState) -> Vec<ItemState> {
    let mut newer_states = states(scenario, key);
    newer_states.retain(|it| it.is_some() && !write_began_by(scenario, key, *it, call.to_us));
    newer_states
}

/// A strongly consistent read returns a value that had been overwritten.
pub fn stale(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_result(scenario, rng, is_strong_get, older_states)
}

/// A strongly consistent read returns a value that was written only later.
pub fn future(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_result(scenario, rng, is_strong_get, newer_states)
}

pub fn missing_item(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_result(scenario, rng, is_strong_get, |_, _, _, _| vec![None])
}

pub fn never_written(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_result(scenario, rng, is_strong_get, |_, _, _, _| vec![Some(ItemBody::with_value(777_777))])
}

/// An eventually consistent read returns a value that was written only later.
pub fn eventual_future(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let is_eventual_get =
        |call: &RecordedCall| matches!(call.operation, Operation::Get { strong: false, projected: false, .. });
    replace_result(scenario, rng, is_eventual_get, newer_states)
}

pub fn stale_in_multi_item_read(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let is_multi_item_read = |call: &RecordedCall| {
        matches!(call.operation, Operation::BatchGet { strong: true, .. } | Operation::TransactGet { .. })
    };
    replace_result(scenario, rng, is_multi_item_read, older_states)
}

/// Whether the call is a strongly consistent page of a Query (if `is_query`) or of a Scan.
fn is_strong_page(call: &RecordedCall, is_query: bool) -> bool {
    matches!(call.operation, Operation::Page { strong: true, pk, .. } if pk.is_some() == is_query)
}

/// Whether a page is both the first and the last of its Scan or Query.
fn is_only_page(call: &RecordedCall) -> bool {
    matches!(call.operation, Operation::Page { start: None, .. }) && call.last_evaluated_key.is_none()
}

/// Removes an item that must have existed from a single-page Query (if `is_query`) or Scan.
fn drop_from_page(scenario: &mut Scenario, rng: &mut Rng, is_query: bool) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, call) in scenario.calls.iter().enumerate() {
        if !call.succeeded() || !is_strong_page(call, is_query) || !is_only_page(call) {
            continue;
        }
        for (item_index, (key, _)) in call.observed.iter().enumerate() {
            if is_never_replaced(scenario, key.table) && is_impossible(scenario, *key, None, call.from_us, call.to_us) {
                candidates.push((index, item_index));
            }
        }
    }
    let (index, item_index) = pick(rng, &candidates)?;
    scenario.calls[index].observed.remove(item_index);
    Some(())
}

pub fn missing_in_scan(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    drop_from_page(scenario, rng, false)
}

pub fn missing_in_query(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    drop_from_page(scenario, rng, true)
}

pub fn stale_in_page(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_result(scenario, rng, |call| is_strong_page(call, false) || is_strong_page(call, true), older_states)
}

/// A Scan or Query page gains an item with a value that had been deleted or overwritten.
pub fn resurrected_in_page(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, call) in scenario.calls.iter().enumerate() {
        let Operation::Page { table, pk, strong: true, .. } = call.operation else {
            continue;
        };
        if !call.succeeded() || !is_only_page(call) || !is_never_replaced(scenario, table) {
            continue;
        }
        for key in keys(scenario) {
            let is_in_range = key.table == table && pk.is_none_or(|pk| key.pk == pk);
            if !is_in_range || call.observed.iter().any(|(returned_key, _)| *returned_key == key) {
                continue;
            }
            for state in older_states(scenario, call, key, None) {
                if is_impossible(scenario, key, state, call.from_us, call.to_us) {
                    candidates.push((index, key, state));
                }
            }
        }
    }
    let (index, key, state) = pick(rng, &candidates)?;
    scenario.calls[index].observed.push((key, state));
    Some(())
}
