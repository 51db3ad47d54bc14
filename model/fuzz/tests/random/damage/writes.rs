//! Corruptions of the responses and effects of writes.
//!
//! Each corruption returns `None` if it cannot be applied to the scenario. Sort keys from 90 on are counters.

use super::facts::{
    ended_before, happened_once, is_impossible, is_never_replaced, item_writes, keys, sources, states, writers,
};
use super::{add_successful_call, pick};
use crate::rng::Rng;
use crate::store::{
    Action, Condition, ItemBody, ItemState, ItemWrite, Key, Operation, Outcome, RecordedCall, Returns, Scenario,
};

/// Adds a strongly consistent read that returns this state.
pub fn add_strong_read(scenario: &mut Scenario, from_us: i64, to_us: i64, key: Key, state: ItemState) {
    let operation = Operation::Get { key, strong: true, projected: false };
    add_successful_call(scenario, from_us, to_us, operation).observed = vec![(key, state)];
}

/// The sum that was certainly added to a counter before an instant.
fn certainly_added_sum(scenario: &Scenario, key: Key, at_us: i64) -> i64 {
    let certain = scenario.calls.iter().filter(|call| call.to_us < at_us && happened_once(scenario, call));
    let item_writes = certain.flat_map(item_writes).filter(|item_write| item_write.key == key);
    item_writes.map(|item_write| if let Action::Add(by) = item_write.action { by } else { 0 }).sum()
}

/// A read returns less than the sum of the increments that were acknowledged before it.
pub fn counter_too_low(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, call) in scenario.calls.iter().enumerate() {
        let Operation::Get { key, strong: true, projected: false } = call.operation else {
            continue;
        };
        let added = certainly_added_sum(scenario, key, call.from_us);
        if call.succeeded() && key.sk >= 90 && is_never_replaced(scenario, key.table) && added > 0 {
            candidates.push((index, added - 1));
        }
    }
    let (index, n) = pick(rng, &candidates)?;
    scenario.calls[index].observed[0].1 = (n > 0).then(|| ItemBody { n: Some(n), ..ItemBody::default() });
    Some(())
}

/// The counter updates that return the new value, each as its index in `scenario.calls` and its key.
fn additions_returning_new(scenario: &Scenario) -> Vec<(usize, Key)> {
    let returning = scenario.calls.iter().enumerate().filter_map(|(index, call)| match call.operation {
        Operation::Write {
            item_write: ItemWrite { key, action: Action::Add(_), .. },
            returns: Returns::AllNew,
            ..
        } if call.succeeded() && key.sk >= 90 && is_never_replaced(scenario, key.table) => Some((index, key)),
        _ => None,
    });
    returning.collect()
}

/// Two increments of one counter return the same result.
pub fn lost_update(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let returning = additions_returning_new(scenario);
    let pairs = returning.iter().flat_map(|a| returning.iter().map(move |b| (a, b)));
    let pairs: Vec<(usize, usize)> = pairs.filter(|(a, b)| a.0 < b.0 && a.1 == b.1).map(|(a, b)| (a.0, b.0)).collect();
    let (a, b) = pick(rng, &pairs)?;
    scenario.calls[b].before_and_after = scenario.calls[a].before_and_after;
    Some(())
}

/// An increment with `ReturnValues: ALL_NEW` returns an impossible sum.
pub fn wrong_all_new(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let (index, _) = pick(rng, &additions_returning_new(scenario))?;
    let wrong = ItemBody { n: Some(10_000), ..ItemBody::default() };
    scenario.calls[index].before_and_after = Some((None, Some(wrong)));
    Some(())
}

/// A write with `ReturnValues: ALL_OLD` returns a state that the item cannot have had.
pub fn wrong_all_old(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, call) in scenario.calls.iter().enumerate() {
        let Operation::Write { item_write, returns: Returns::AllOld, .. } = &call.operation else {
            continue;
        };
        if !call.succeeded() || !is_never_replaced(scenario, item_write.key.table) || item_write.key.sk >= 90 {
            continue;
        }
        for state in states(scenario, item_write.key) {
            if is_impossible(scenario, item_write.key, state, call.from_us, call.to_us) {
                candidates.push((index, state));
            }
        }
    }
    let (index, state) = pick(rng, &candidates)?;
    let recorded = &mut scenario.calls[index].before_and_after;
    *recorded = recorded.map(|(_, after)| (state, after));
    Some(())
}

/// The puts with the condition that the item does not exist, each as its index in `scenario.calls`, key and value.
fn puts_if_absent(scenario: &Scenario) -> Vec<(usize, Key, ItemBody)> {
    let puts = scenario.calls.iter().enumerate().filter_map(|(index, call)| match call.operation {
        Operation::Write {
            item_write: ItemWrite { key, action: Action::Put(body), condition: Some(Condition::Absent) },
            ..
        } if !call.duplicated && is_never_replaced(scenario, key.table) => Some((index, key, body)),
        _ => None,
    });
    puts.collect()
}

/// A put-if-absent succeeds although the item exists.
pub fn put_if_absent_overwrites_item(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut rejected_puts = puts_if_absent(scenario);
    rejected_puts.retain(|(index, key, _)| {
        let call = &scenario.calls[*index];
        matches!(call.outcome, Outcome::Cancelled(_)) && is_impossible(scenario, *key, None, call.from_us, call.to_us)
    });
    let (index, _, body) = pick(rng, &rejected_puts)?;
    scenario.calls[index].outcome = Outcome::Done;
    scenario.calls[index].before_and_after = Some((None, Some(body)));
    Some(())
}

/// A put-if-absent is rejected although the item is absent.
pub fn spurious_condition_failure(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut successful_puts = puts_if_absent(scenario);
    successful_puts.retain(|(index, key, _)| {
        let call = &scenario.calls[*index];
        let other_writers = || {
            let writers = writers(scenario, *key);
            let is_own_write = move |lo_us: i64, hi_us: i64| lo_us == call.from_us && hi_us == call.to_us;
            writers.iter().copied().filter(move |it| !is_own_write(it.lo_us, it.hi_us))
        };
        let may_create = |value: Option<ItemState>| value != Some(None);
        let proves_absence = |deletion: super::facts::Writer| {
            deletion.is_certain
                && deletion.value == Some(None)
                && deletion.hi_us < call.from_us
                && other_writers()
                    .filter(|it| may_create(it.value))
                    .all(|it| it.hi_us < deletion.lo_us || it.lo_us > call.to_us)
        };
        // An item that has never existed is absent without a deletion.
        let never_existed = other_writers().filter(|it| may_create(it.value)).all(|it| it.lo_us > call.to_us);
        call.succeeded() && (never_existed || other_writers().any(proves_absence))
    });
    let (index, ..) = pick(rng, &successful_puts)?;
    scenario.calls[index].outcome = Outcome::Cancelled(vec![(None, false)]);
    Some(())
}

/// A read returns the value of a put whose condition failed.
pub fn visible_rejected_write(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for call in &scenario.calls {
        let is_rejected = matches!(call.outcome, Outcome::Cancelled(_)) && !call.duplicated;
        for item_write in item_writes(call)
            .iter()
            .filter(|item_write| is_rejected && is_never_replaced(scenario, item_write.key.table))
        {
            if let Action::Put(body) = item_write.action
                && sources(scenario, item_write.key, Some(body)).is_empty()
            {
                candidates.push((item_write.key, body));
            }
        }
    }
    let (key, body) = pick(rng, &candidates)?;
    let at_us = scenario.end_us;
    add_strong_read(scenario, at_us, at_us + 1, key, Some(body));
    Some(())
}

/// An acknowledged put is lost: the reads and backups that showed it, and an added final read, show an older state.
pub fn lost_write(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for call in scenario.calls.iter().filter(|call| happened_once(scenario, call)) {
        for item_write in item_writes(call) {
            let Action::Put(body) = item_write.action else {
                continue;
            };
            if !is_never_replaced(scenario, item_write.key.table)
                || sources(scenario, item_write.key, Some(body)).len() != 1
            {
                continue;
            }
            for before in states(scenario, item_write.key) {
                if before != Some(body) && ended_before(scenario, item_write.key, before, call.from_us) {
                    candidates.push((item_write.key, body, before));
                }
            }
        }
    }
    let (key, body, before) = pick(rng, &candidates)?;
    let end_us = scenario.end_us;
    for call in &mut scenario.calls {
        hide_write(call, key, body, before);
    }
    for artefact in &mut scenario.artefacts {
        if artefact.items.get(&key) == Some(&body) {
            super::artefacts::set_item(artefact, key, before);
        }
    }
    add_strong_read(scenario, end_us, end_us + 1, key, before);
    debug_assert!(keys(scenario).contains(&key));
    Some(())
}

/// Wherever the call read `body` for this key, makes it return `before` instead.
fn hide_write(call: &mut RecordedCall, key: Key, body: ItemBody, before: ItemState) {
    for (observed_key, state) in &mut call.observed {
        if *observed_key == key && *state == Some(body) {
            *state = before;
        }
    }
}
