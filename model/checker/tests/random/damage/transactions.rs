//! Corruptions of the atomicity of transactions.
//!
//! An *artefact* is the recorded content of a backup, restore or export.

use super::artefacts::set;
use super::facts::{
    ended_before, happened_once, is_exact, is_exact_under_conditions, is_never_replaced, parts,
    sources,
};
use super::writes::get;
use super::{insert, pick};
use crate::rng::Rng;
use crate::store::{Action, Body, ItemWrite, Key, Operation, Outcome, Returns, Scenario, State};

/// Two puts of one transaction, and a state that the second item can have had only before it.
#[derive(Clone, Debug)]
struct Pair {
    from_us: i64,
    to_us: i64,
    first: (Key, Body),
    second: (Key, Body),
    before: State,
}

fn pairs(scenario: &Scenario, answered: bool, duration_us: i64) -> Vec<Pair> {
    pairs_of(scenario, answered, duration_us, false)
}

/// With `conditions`, selects conditional transactions and allows other conditional writes to their items.
fn pairs_of(scenario: &Scenario, answered: bool, duration_us: i64, conditions: bool) -> Vec<Pair> {
    let exact = match conditions {
        true => is_exact_under_conditions,
        false => is_exact,
    };
    let mut pairs = Vec::new();
    for call in &scenario.calls {
        let Operation::Transact { token, .. } = call.operation else {
            continue;
        };
        let fits = match answered {
            true => happened_once(scenario, call),
            false => call.outcome == Outcome::Unanswered && !call.duplicated && token.is_none(),
        };
        let conditional = parts(call).iter().any(|part| part.condition.is_some());
        if !fits || call.to_us - call.from_us < duration_us || conditions && !conditional {
            continue;
        }
        // A value with one source.
        let puts = parts(call)
            .iter()
            .filter_map(|part| match (part.action, part.condition) {
                (Action::Put(body), condition)
                    if body.ttl_s.is_none()
                        && (conditions || condition.is_none())
                        && is_never_replaced(scenario, part.key.table) =>
                {
                    (sources(scenario, part.key, Some(body)).len() == 1).then_some((part.key, body))
                }
                _ => None,
            });
        let puts: Vec<(Key, Body)> = puts.collect();
        for first in &puts {
            for second in puts.iter().filter(|second| second.0 != first.0) {
                for before in super::facts::states(scenario, second.0) {
                    if before != Some(second.1)
                        && exact(scenario, first.0, Some(first.1))
                        && exact(scenario, second.0, before)
                        && ended_before(scenario, second.0, before, call.from_us)
                    {
                        let (first, second) = (*first, *second);
                        pairs.push(Pair {
                            from_us: call.from_us,
                            to_us: call.to_us,
                            first,
                            second,
                            before,
                        });
                    }
                }
            }
        }
    }
    pairs
}

/// One read shows the transaction's first item as written; a later read shows its second item as unwritten.
pub fn split_in_reads(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let pair = pick(rng, &pairs(scenario, true, 3))?;
    get(
        scenario,
        pair.from_us,
        pair.from_us + 1,
        pair.first.0,
        Some(pair.first.1),
    );
    get(
        scenario,
        pair.from_us + 2,
        pair.from_us + 3,
        pair.second.0,
        pair.before,
    );
    Some(())
}

pub fn split_in_transact_get(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let pair = pick(rng, &pairs(scenario, true, 0))?;
    read_in_part(scenario, &pair)
}

pub fn split_under_conditions(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let pair = pick(rng, &pairs_of(scenario, true, 0, true))?;
    read_in_part(scenario, &pair)
}

fn read_in_part(scenario: &mut Scenario, pair: &Pair) -> Option<()> {
    let keys = vec![pair.first.0, pair.second.0];
    let read = insert(
        scenario,
        pair.from_us,
        pair.to_us,
        Operation::TransactGet { keys },
    );
    read.seen = vec![
        (pair.first.0, Some(pair.first.1)),
        (pair.second.0, pair.before),
    ];
    Some(())
}

/// A snapshot during the transaction shows only part of it.
pub fn split_in_snapshot(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for pair in pairs(scenario, true, 0) {
        for (index, artefact) in scenario.artefacts.iter().enumerate() {
            let table =
                pair.first.0.table == artefact.table && pair.second.0.table == artefact.table;
            if table && artefact.kind == "snapshot" {
                candidates.push((index, pair.clone()));
            }
        }
    }
    let (index, pair) = pick(rng, &candidates)?;
    // Move the snapshot into the transaction's interval.
    let at_us = rng.between(pair.from_us, pair.to_us);
    let artefact = &mut scenario.artefacts[index];
    artefact.anchor_us = Some(scenario.clocks.on_target(at_us));
    set(artefact, pair.first.0, Some(pair.first.1));
    set(artefact, pair.second.0, pair.before);
    Some(())
}

/// The transaction's first item is visible before a put of its second item begins, yet it overwrites that put.
pub fn coupled_wrongly(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let pair = pick(rng, &pairs(scenario, true, 5))?;
    get(
        scenario,
        pair.from_us,
        pair.from_us + 1,
        pair.first.0,
        Some(pair.first.1),
    );
    let part = ItemWrite {
        key: pair.second.0,
        action: Action::Put(Body::of(666_666)),
        condition: None,
    };
    let put = Operation::Write {
        part,
        returns: Returns::Nothing,
        item_on_failure: false,
    };
    insert(scenario, pair.from_us + 3, pair.from_us + 4, put);
    get(
        scenario,
        pair.to_us + 1,
        pair.to_us + 2,
        pair.second.0,
        Some(pair.second.1),
    );
    Some(())
}

pub fn half_applied(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let pair = pick(rng, &pairs(scenario, false, 0))?;
    get(
        scenario,
        pair.to_us + 1,
        pair.to_us + 2,
        pair.first.0,
        Some(pair.first.1),
    );
    let end_us = scenario.end_us;
    get(scenario, end_us, end_us + 1, pair.second.0, pair.before);
    Some(())
}
