//! Corruptions of the content of backups, restores and exports.
//!
//! Each public function applies one corruption, or returns `None` if it cannot be applied to the scenario.
//!
//! A *log position* is a position in the test store's commit log. One kind of store reports it for writes, and
//! identifies snapshots by it instead of by time.

use super::facts::{
    ended_before, is_fully_checkable, is_impossible, is_never_replaced, item_writes, keys, sources, states, writers,
};
use super::{add_successful_call, pick};
use crate::rng::Rng;
use crate::store::{
    Action, Artefact, ItemBody, ItemState, ItemWrite, Key, Operation, RecordedCall, Returns, SECOND_US, Scenario,
};

/// Replaces one item of a backup, restore or export by an impossible state from `alternatives`.
fn replace_item(
    scenario: &mut Scenario,
    rng: &mut Rng,
    alternatives: impl Fn(&Scenario, &Artefact, Key, ItemState) -> Vec<ItemState>,
) -> Option<()> {
    let mut candidates = Vec::new();
    let keys = keys(scenario);
    for (index, artefact) in scenario.artefacts.iter().enumerate() {
        if is_never_replaced(scenario, artefact.table) && artefact.kind != "in-place-restore" {
            let keys = keys.iter().filter(|key| key.table == artefact.table);
            candidates.extend(keys.map(|key| (index, *key)));
        }
    }
    while !candidates.is_empty() {
        let (index, key) = candidates.swap_remove(rng.below(candidates.len()));
        let artefact = &scenario.artefacts[index];
        let (lo_us, hi_us) = artefact.read_interval_us;
        let observed = artefact.items.get(&key).copied();
        let mut alternatives = alternatives(scenario, artefact, key, observed);
        alternatives.retain(|it| *it != observed && is_impossible(scenario, key, *it, lo_us, hi_us));
        if let Some(replacement) = pick(rng, &alternatives) {
            set_item(&mut scenario.artefacts[index], key, replacement);
            return Some(());
        }
    }
    None
}

/// Sets or removes an item of a backup, restore or export, and drops the index contents, which would no longer match.
pub fn set_item(artefact: &mut Artefact, key: Key, state: ItemState) {
    artefact.indexes.clear();
    match state {
        Some(body) => artefact.items.insert(key, body),
        None => artefact.items.remove(&key),
    };
}

/// Whether some write that can have produced `state` had begun by `at_us`.
fn write_began_by(scenario: &Scenario, key: Key, state: ItemState, at_us: i64) -> bool {
    sources(scenario, key, state).iter().any(|it| it.lo_us <= at_us)
}

/// An item has a value that was overwritten before the permitted read interval.
pub fn too_old(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |scenario, artefact, key, observed| {
        let mut older = states(scenario, key);
        older.retain(|it| {
            it.is_some() && observed.is_some() && write_began_by(scenario, key, *it, artefact.read_interval_us.0)
        });
        older
    })
}

/// An item has a value that was written only after the permitted read interval.
pub fn too_new(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |scenario, artefact, key, _| {
        let mut newer = states(scenario, key);
        newer.retain(|it| it.is_some() && !write_began_by(scenario, key, *it, artefact.read_interval_us.1));
        newer
    })
}

/// An item that had to be present is missing.
pub fn dropped(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |_, _, _, _| vec![None])
}

/// An item that had been deleted is present.
pub fn resurrected(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |scenario, artefact, key, observed| {
        let mut older = states(scenario, key);
        older.retain(|it| {
            it.is_some() && observed.is_none() && write_began_by(scenario, key, *it, artefact.read_interval_us.0)
        });
        older
    })
}

/// An item has a value that no call wrote.
pub fn never_written(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |_, _, _, _| vec![Some(ItemBody::with_value(777_777))])
}

/// An item combines attributes of two different writes.
pub fn mixed_versions(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |scenario, _, key, _| {
        let versions: Vec<ItemBody> = states(scenario, key).into_iter().flatten().collect();
        let pairs = versions.iter().flat_map(|a| versions.iter().map(move |b| (a, b)));
        let different_pairs = pairs.filter(|(a, b)| a.v != b.v);
        different_pairs.map(|(a, b)| Some(ItemBody { w: b.w, ..*a })).collect()
    })
}

/// Two items have each other's values.
pub fn swapped_items(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, artefact) in scenario.artefacts.iter().enumerate() {
        if artefact.kind == "in-place-restore" || !is_never_replaced(scenario, artefact.table) {
            continue;
        }
        let (lo_us, hi_us) = artefact.read_interval_us;
        for (a, body_a) in &artefact.items {
            for (b, body_b) in &artefact.items {
                if a < b && body_a != body_b && is_impossible(scenario, *a, Some(*body_b), lo_us, hi_us) {
                    candidates.push((index, (*a, *body_b), (*b, *body_a)));
                }
            }
        }
    }
    let (index, a, b) = pick(rng, &candidates)?;
    set_item(&mut scenario.artefacts[index], a.0, Some(a.1));
    set_item(&mut scenario.artefacts[index], b.0, Some(b.1));
    Some(())
}

/// An item with a time to live is missing before it can have expired.
pub fn expired_too_early(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |_, _, _, observed| match observed {
        Some(ItemBody { ttl_s: Some(_), .. }) => vec![None],
        _ => Vec::new(),
    })
}

/// A counter exceeds the sum of all its increments.
pub fn counter_too_high(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    // The workload reserves sort keys from 90 on for counters.
    let is_counter = |key: &Key| key.sk >= 90;
    let mut candidates = Vec::new();
    for (index, artefact) in scenario.artefacts.iter().enumerate() {
        let keys = artefact.items.keys().copied().filter(is_counter);
        if artefact.kind != "in-place-restore" && is_never_replaced(scenario, artefact.table) {
            candidates.extend(keys.map(|key| (index, key)));
        }
    }
    let (index, key) = pick(rng, &candidates)?;
    set_item(&mut scenario.artefacts[index], key, Some(ItemBody { n: Some(10_000), ..ItemBody::default() }));
    Some(())
}

/// The creation time that the service reports lies outside the call that requested the backup or export.
pub fn creation_time_outside_call(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let service_chooses_time = |artefact: &&mut Artefact| matches!(artefact.kind, "on-demand-backup" | "export");
    let mut artefacts: Vec<&mut Artefact> = scenario.artefacts.iter_mut().filter(service_chooses_time).collect();
    let count = artefacts.len().max(1);
    let artefact = artefacts.get_mut(rng.below(count))?;
    let call = scenario.calls.iter().find(|call| Some(call.id) == artefact.call)?;
    // Large enough that neither the band, nor clock uncertainty, nor drift can explain it.
    let deviation_us = 2 * SECOND_US
        + 4 * scenario.clocks.uncertainty_us
        + scenario.clocks.estimate_period_us / 500
        + rng.between(0, SECOND_US);
    let at_us = if rng.one_in(2) { call.from_us - deviation_us } else { call.to_us + deviation_us };
    artefact.anchor_us = Some(scenario.clocks.target_time_us(at_us));
    Some(())
}

fn add_put(scenario: &mut Scenario, from_us: i64, to_us: i64, key: Key, body: ItemBody) -> &mut RecordedCall {
    let item_write = ItemWrite { key, action: Action::Put(body), condition: None };
    let operation = Operation::Write { item_write, returns: Returns::Nothing, item_on_failure: false };
    add_successful_call(scenario, from_us, to_us, operation)
}

/// Adds a put that spans two snapshots: the first shows it, and the second shows the older value.
pub fn contradicting_snapshots(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for (first, a) in scenario.artefacts.iter().enumerate() {
        for (second, b) in scenario.artefacts.iter().enumerate() {
            let are_snapshots_of_one_table = a.kind == "snapshot" && b.kind == "snapshot" && a.table == b.table;
            if !are_snapshots_of_one_table
                || a.read_interval_us.1 >= b.read_interval_us.0
                || !is_never_replaced(scenario, a.table)
            {
                continue;
            }
            for key in keys(scenario).into_iter().filter(|key| key.table == a.table) {
                let observed = b.items.get(&key).copied();
                if ended_before(scenario, key, observed, a.read_interval_us.0) {
                    candidates.push((first, second, key, (a.read_interval_us.0, b.read_interval_us.1)));
                }
            }
        }
    }
    let (first, second, key, (from_us, to_us)) = pick(rng, &candidates)?;
    let body = ItemBody::with_value(666_666);
    add_put(scenario, from_us, to_us, key, body);
    set_item(&mut scenario.artefacts[first], key, Some(body));
    // Each snapshot must be legal without the other.
    for removed_index in [first, second] {
        let mut single_snapshot = scenario.clone();
        single_snapshot.artefacts.remove(removed_index);
        let verdict =
            lookback_checker::judge(&single_snapshot.history(), &scenario.store_kind.contract(), &Default::default());
        if !verdict.is_pass() {
            return None;
        }
    }
    Some(())
}

/// Adds two sequential puts during an SQL statement's snapshot, which shows only the later one.
pub fn torn_statement(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, artefact) in scenario.artefacts.iter().enumerate() {
        let (from_us, to_us) = artefact.read_interval_us;
        if artefact.kind != "snapshot" || to_us - from_us < 8 || !is_never_replaced(scenario, artefact.table) {
            continue;
        }
        let keys: Vec<Key> = keys(scenario).into_iter().filter(|key| key.table == artefact.table).collect();
        for a in &keys {
            let observed = artefact.items.get(a).copied();
            if is_fully_checkable(scenario, *a, observed) && ended_before(scenario, *a, observed, from_us) {
                candidates.extend(
                    keys.iter()
                        .filter(|b| a != *b && is_fully_checkable(scenario, **b, artefact.items.get(b).copied()))
                        .map(|b| (index, *a, *b, from_us)),
                );
            }
        }
    }
    let (index, a, b, from_us) = pick(rng, &candidates)?;
    add_put(scenario, from_us + 1, from_us + 2, a, ItemBody::with_value(666_666));
    add_put(scenario, from_us + 4, from_us + 5, b, ItemBody::with_value(666_667));
    set_item(&mut scenario.artefacts[index], b, Some(ItemBody::with_value(666_667)));
    Some(())
}

/// Changes a value in the first non-empty global (or local) index that has caught up with its table.
fn corrupt_index(scenario: &mut Scenario, global: bool) -> Option<()> {
    let indexes = scenario.artefacts.iter_mut().flat_map(|artefact| &mut artefact.indexes);
    let mut indexes = indexes.filter(|index| index.global == global && index.settled && !index.entries.is_empty());
    let index = indexes.next()?;
    let (_, body) = index.entries.iter_mut().next()?;
    body.v = body.v.map(|v| v + 500_000);
    Some(())
}

pub fn stale_local_index(scenario: &mut Scenario, _: &mut Rng) -> Option<()> {
    corrupt_index(scenario, false)
}

pub fn stale_global_index(scenario: &mut Scenario, _: &mut Rng) -> Option<()> {
    corrupt_index(scenario, true)
}

/// The log positions of an item's writes with the resulting states, ascending, without those whose condition failed.
/// `None` unless all are puts or deletions, and each that may have taken effect did so once, at a known position.
fn log_of(scenario: &Scenario, key: Key) -> Option<Vec<(u64, ItemState)>> {
    let mut log = Vec::new();
    for call in &scenario.calls {
        for item_write in item_writes(call).iter().filter(|item_write| item_write.key == key) {
            let value = match item_write.action {
                Action::Put(body) => Some(body),
                Action::Delete => None,
                _ => return None,
            };
            match (call.succeeded() && !call.duplicated, call.position) {
                (true, Some(position)) => log.push((position, value)),
                (false, _) if matches!(call.outcome, crate::store::Outcome::Cancelled(_)) && !call.duplicated => {}
                _ => return None,
            }
        }
    }
    log.sort_unstable();
    let is_certain = writers(scenario, key).iter().all(|it| it.is_certain);
    is_certain.then_some(log)
}

/// Gives an item of a snapshot the state of another write: one after the snapshot's log position if
/// `use_later_write`, otherwise one up to that position.
fn replace_from_log(scenario: &mut Scenario, rng: &mut Rng, use_later_write: bool) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, artefact) in scenario.artefacts.iter().enumerate() {
        let Some(position) = artefact.position.filter(|_| is_never_replaced(scenario, artefact.table)) else {
            continue;
        };
        for key in keys(scenario).into_iter().filter(|key| key.table == artefact.table) {
            let observed = artefact.items.get(&key).copied();
            let log = log_of(scenario, key).unwrap_or_default();
            let alternatives = log.iter().filter(|(write_position, state)| {
                (*write_position > position) == use_later_write && *state != observed
            });
            candidates.extend(alternatives.map(|(_, state)| (index, key, *state)));
        }
    }
    let (index, key, state) = pick(rng, &candidates)?;
    set_item(&mut scenario.artefacts[index], key, state);
    Some(())
}

/// An item has a value from after the snapshot's log position.
pub fn write_after_log_position(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_from_log(scenario, rng, true)
}

/// An item is missing a write from before the snapshot's log position.
pub fn missing_write_before_log_position(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_from_log(scenario, rng, false)
}
