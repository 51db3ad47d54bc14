//! Corruptions of the content of backups, restores and exports.
//!
//! An *artefact* (a backup, restore or export) has a nominal time (its *anchor*) and a permitted read interval (its *band*).

use super::facts::{
    ended_before, is_exact, is_impossible, is_never_replaced, keys, parts, sources, states, writers,
};
use super::{insert, pick};
use crate::rng::Rng;
use crate::store::{
    Action, Artefact, Body, ItemWrite, Key, Operation, RecordedCall, Returns, SECOND_US, Scenario,
    State,
};

/// Replaces one item of an artefact by an impossible state from `others`.
fn replace_item(
    scenario: &mut Scenario,
    rng: &mut Rng,
    others: impl Fn(&Scenario, &Artefact, Key, State) -> Vec<State>,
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
        let (lo_us, hi_us) = artefact.band_us;
        let shown = artefact.items.get(&key).copied();
        let mut others = others(scenario, artefact, key, shown);
        others.retain(|it| *it != shown && is_impossible(scenario, key, *it, lo_us, hi_us));
        if let Some(other) = pick(rng, &others) {
            set(&mut scenario.artefacts[index], key, other);
            return Some(());
        }
    }
    None
}

pub fn set(artefact: &mut Artefact, key: Key, state: State) {
    artefact.indexes.clear();
    match state {
        Some(body) => artefact.items.insert(key, body),
        None => artefact.items.remove(&key),
    };
}

fn begun(scenario: &Scenario, key: Key, state: State, at_us: i64) -> bool {
    sources(scenario, key, state)
        .iter()
        .any(|it| it.lo_us <= at_us)
}

pub fn too_old(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |scenario, artefact, key, shown| {
        let mut older = states(scenario, key);
        older.retain(|it| {
            it.is_some() && shown.is_some() && begun(scenario, key, *it, artefact.band_us.0)
        });
        older
    })
}

pub fn too_new(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |scenario, artefact, key, _| {
        let mut newer = states(scenario, key);
        newer.retain(|it| it.is_some() && !begun(scenario, key, *it, artefact.band_us.1));
        newer
    })
}

pub fn dropped(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |_, _, _, _| vec![None])
}

pub fn resurrected(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |scenario, artefact, key, shown| {
        let mut older = states(scenario, key);
        older.retain(|it| {
            it.is_some() && shown.is_none() && begun(scenario, key, *it, artefact.band_us.0)
        });
        older
    })
}

pub fn never_written(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |_, _, _, _| vec![Some(Body::of(777_777))])
}

pub fn mixed(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |scenario, _, key, _| {
        let whole: Vec<Body> = states(scenario, key).into_iter().flatten().collect();
        let pairs = whole.iter().flat_map(|a| whole.iter().map(move |b| (a, b)));
        let differ = pairs.filter(|(a, b)| a.v != b.v);
        differ.map(|(a, b)| Some(Body { w: b.w, ..*a })).collect()
    })
}

pub fn swapped(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, artefact) in scenario.artefacts.iter().enumerate() {
        if artefact.kind == "in-place-restore" || !is_never_replaced(scenario, artefact.table) {
            continue;
        }
        let (lo_us, hi_us) = artefact.band_us;
        for (a, of_a) in &artefact.items {
            for (b, of_b) in &artefact.items {
                if a < b && of_a != of_b && is_impossible(scenario, *a, Some(*of_b), lo_us, hi_us) {
                    candidates.push((index, (*a, *of_b), (*b, *of_a)));
                }
            }
        }
    }
    let (index, a, b) = pick(rng, &candidates)?;
    set(&mut scenario.artefacts[index], a.0, Some(a.1));
    set(&mut scenario.artefacts[index], b.0, Some(b.1));
    Some(())
}

pub fn expired_too_early(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    replace_item(scenario, rng, |_, _, _, shown| match shown {
        Some(Body { ttl_s: Some(_), .. }) => vec![None],
        _ => Vec::new(),
    })
}

pub fn counter_too_high(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let counter = |key: &Key| key.sk >= 90;
    let mut candidates = Vec::new();
    for (index, artefact) in scenario.artefacts.iter().enumerate() {
        let keys = artefact.items.keys().copied().filter(counter);
        if artefact.kind != "in-place-restore" && is_never_replaced(scenario, artefact.table) {
            candidates.extend(keys.map(|key| (index, key)));
        }
    }
    let (index, key) = pick(rng, &candidates)?;
    set(
        &mut scenario.artefacts[index],
        key,
        Some(Body {
            n: Some(10_000),
            ..Body::default()
        }),
    );
    Some(())
}

pub fn creation_time_outside_call(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let named = |artefact: &&mut Artefact| matches!(artefact.kind, "on-demand-backup" | "export");
    let mut artefacts: Vec<&mut Artefact> = scenario.artefacts.iter_mut().filter(named).collect();
    let count = artefacts.len().max(1);
    let artefact = artefacts.get_mut(rng.below(count))?;
    let call = scenario
        .calls
        .iter()
        .find(|call| Some(call.id) == artefact.call)?;
    let off_us = 2 * SECOND_US
        + 4 * scenario.clocks.uncertain_us
        + scenario.clocks.every_us / 500
        + rng.between(0, SECOND_US);
    let at_us = if rng.one_in(2) {
        call.from_us - off_us
    } else {
        call.to_us + off_us
    };
    artefact.anchor_us = Some(scenario.clocks.on_target(at_us));
    Some(())
}

fn put(
    scenario: &mut Scenario,
    from_us: i64,
    to_us: i64,
    key: Key,
    body: Body,
) -> &mut RecordedCall {
    let part = ItemWrite {
        key,
        action: Action::Put(body),
        condition: None,
    };
    let operation = Operation::Write {
        part,
        returns: Returns::Nothing,
        item_on_failure: false,
    };
    insert(scenario, from_us, to_us, operation)
}

/// Adds a put that spans two snapshots: the first shows it, and the second shows the older value.
pub fn contradicting(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for (first, a) in scenario.artefacts.iter().enumerate() {
        for (second, b) in scenario.artefacts.iter().enumerate() {
            let kinds = a.kind == "snapshot" && b.kind == "snapshot" && a.table == b.table;
            if !kinds || a.band_us.1 >= b.band_us.0 || !is_never_replaced(scenario, a.table) {
                continue;
            }
            for key in keys(scenario)
                .into_iter()
                .filter(|key| key.table == a.table)
            {
                let shown = b.items.get(&key).copied();
                if ended_before(scenario, key, shown, a.band_us.0) {
                    candidates.push((first, second, key, (a.band_us.0, b.band_us.1)));
                }
            }
        }
    }
    let (first, second, key, (from_us, to_us)) = pick(rng, &candidates)?;
    let body = Body::of(666_666);
    put(scenario, from_us, to_us, key, body);
    set(&mut scenario.artefacts[first], key, Some(body));
    // Each snapshot must be legal without the other.
    for left_out in [first, second] {
        let mut alone = scenario.clone();
        alone.artefacts.remove(left_out);
        let verdict = lookback_checker::judge(
            &alone.history(),
            &scenario.store_kind.contract(),
            &Default::default(),
        );
        if !verdict.is_pass() {
            return None;
        }
    }
    Some(())
}

/// Adds two sequential puts during a statement, which shows only the later one.
pub fn torn_statement(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, artefact) in scenario.artefacts.iter().enumerate() {
        let (from_us, to_us) = artefact.band_us;
        if artefact.kind != "snapshot"
            || to_us - from_us < 8
            || !is_never_replaced(scenario, artefact.table)
        {
            continue;
        }
        let keys: Vec<Key> = keys(scenario)
            .into_iter()
            .filter(|key| key.table == artefact.table)
            .collect();
        for a in &keys {
            let shown = artefact.items.get(a).copied();
            if is_exact(scenario, *a, shown) && ended_before(scenario, *a, shown, from_us) {
                candidates.extend(
                    keys.iter()
                        .filter(|b| {
                            a != *b && is_exact(scenario, **b, artefact.items.get(b).copied())
                        })
                        .map(|b| (index, *a, *b, from_us)),
                );
            }
        }
    }
    let (index, a, b, from_us) = pick(rng, &candidates)?;
    put(scenario, from_us + 1, from_us + 2, a, Body::of(666_666));
    put(scenario, from_us + 4, from_us + 5, b, Body::of(666_667));
    set(&mut scenario.artefacts[index], b, Some(Body::of(666_667)));
    Some(())
}

fn index(scenario: &mut Scenario, global: bool) -> Option<()> {
    let indexes = scenario
        .artefacts
        .iter_mut()
        .flat_map(|artefact| &mut artefact.indexes);
    let mut indexes = indexes
        .filter(|index| index.global == global && index.settled && !index.entries.is_empty());
    let index = indexes.next()?;
    let (_, body) = index.entries.iter_mut().next()?;
    body.v = body.v.map(|v| v + 500_000);
    Some(())
}

pub fn stale_local_index(scenario: &mut Scenario, _: &mut Rng) -> Option<()> {
    index(scenario, false)
}

pub fn stale_global_index(scenario: &mut Scenario, _: &mut Rng) -> Option<()> {
    index(scenario, true)
}

/// The log positions of an item's writes with the resulting states, ascending; `None` unless all have a position.
fn log_of(scenario: &Scenario, key: Key) -> Option<Vec<(u64, State)>> {
    let mut log = Vec::new();
    for call in &scenario.calls {
        for part in parts(call).iter().filter(|part| part.key == key) {
            let value = match part.action {
                Action::Put(body) => Some(body),
                Action::Delete => None,
                _ => return None,
            };
            match (call.is_answered() && !call.duplicated, call.position) {
                (true, Some(position)) => log.push((position, value)),
                (false, _)
                    if matches!(call.outcome, crate::store::Outcome::Cancelled(_))
                        && !call.duplicated => {}
                _ => return None,
            }
        }
    }
    log.sort_unstable();
    let is_certain = writers(scenario, key).iter().all(|it| it.must);
    is_certain.then_some(log)
}

fn by_position(scenario: &mut Scenario, rng: &mut Rng, beyond: bool) -> Option<()> {
    let mut candidates = Vec::new();
    for (index, artefact) in scenario.artefacts.iter().enumerate() {
        let Some(position) = artefact
            .position
            .filter(|_| is_never_replaced(scenario, artefact.table))
        else {
            continue;
        };
        for key in keys(scenario)
            .into_iter()
            .filter(|key| key.table == artefact.table)
        {
            let shown = artefact.items.get(&key).copied();
            let log = log_of(scenario, key).unwrap_or_default();
            let others = log
                .iter()
                .filter(|(at, state)| (*at > position) == beyond && *state != shown);
            candidates.extend(others.map(|(_, state)| (index, key, *state)));
        }
    }
    let (index, key, state) = pick(rng, &candidates)?;
    set(&mut scenario.artefacts[index], key, state);
    Some(())
}

pub fn beyond_its_position(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    by_position(scenario, rng, true)
}

pub fn gap_before_its_position(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    by_position(scenario, rng, false)
}
