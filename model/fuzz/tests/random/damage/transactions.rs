//! Corruptions of the atomicity of transactions.

use super::artefacts::set_item;
use super::facts::{
    ended_before, happened_once, is_fully_checkable, is_fully_checkable_with_conditions, is_never_replaced,
    item_writes, sources,
};
use super::writes::add_strong_read;
use super::{add_successful_call, pick};
use crate::rng::Rng;
use crate::store::{Action, ItemBody, ItemState, ItemWrite, Key, Operation, Outcome, Returns, Scenario};

/// Two puts of one transaction, with the interval of its call.
#[derive(Clone, Debug)]
struct PutPair {
    from_us: i64,
    to_us: i64,
    first: (Key, ItemBody),
    second: (Key, ItemBody),
    /// A state that the second put's item can have had only before the transaction.
    second_old_state: ItemState,
}

/// The pairs of puts in transactions that last at least `duration_us_min` and were acknowledged (`answered`) or not.
fn put_pairs(scenario: &Scenario, answered: bool, duration_us_min: i64) -> Vec<PutPair> {
    find_put_pairs(scenario, answered, duration_us_min, false)
}

/// Like [`put_pairs`]. With `with_conditions`, it selects conditional transactions and allows other conditional writes
/// to their items.
fn find_put_pairs(scenario: &Scenario, answered: bool, duration_us_min: i64, with_conditions: bool) -> Vec<PutPair> {
    let can_be_fully_checked = match with_conditions {
        true => is_fully_checkable_with_conditions,
        false => is_fully_checkable,
    };
    let mut pairs = Vec::new();
    for call in &scenario.calls {
        let Operation::Transact { token, .. } = call.operation else {
            continue;
        };
        let has_wanted_outcome = match answered {
            true => happened_once(scenario, call),
            false => call.outcome == Outcome::Unanswered && !call.duplicated && token.is_none(),
        };
        let conditional = item_writes(call).iter().any(|item_write| item_write.condition.is_some());
        if !has_wanted_outcome || call.to_us - call.from_us < duration_us_min || with_conditions && !conditional {
            continue;
        }
        // Keep only the puts whose value no other write can have produced.
        let puts = item_writes(call).iter().filter_map(|item_write| match (item_write.action, item_write.condition) {
            (Action::Put(body), condition)
                if body.ttl_s.is_none()
                    && (with_conditions || condition.is_none())
                    && is_never_replaced(scenario, item_write.key.table) =>
            {
                (sources(scenario, item_write.key, Some(body)).len() == 1).then_some((item_write.key, body))
            }
            _ => None,
        });
        let puts: Vec<(Key, ItemBody)> = puts.collect();
        for first in &puts {
            for second in puts.iter().filter(|second| second.0 != first.0) {
                for second_old_state in super::facts::states(scenario, second.0) {
                    if second_old_state != Some(second.1)
                        && can_be_fully_checked(scenario, first.0, Some(first.1))
                        && can_be_fully_checked(scenario, second.0, second_old_state)
                        && ended_before(scenario, second.0, second_old_state, call.from_us)
                    {
                        let (first, second) = (*first, *second);
                        pairs.push(PutPair {
                            from_us: call.from_us,
                            to_us: call.to_us,
                            first,
                            second,
                            second_old_state,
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
    let pair = pick(rng, &put_pairs(scenario, true, 3))?;
    add_strong_read(scenario, pair.from_us, pair.from_us + 1, pair.first.0, Some(pair.first.1));
    add_strong_read(scenario, pair.from_us + 2, pair.from_us + 3, pair.second.0, pair.second_old_state);
    Some(())
}

/// TransactGetItems returns one put of a transaction and the state before the other.
pub fn split_in_transact_get(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let pair = pick(rng, &put_pairs(scenario, true, 0))?;
    add_torn_transact_get(scenario, &pair)
}

/// Like [`split_in_transact_get`], for a transaction with conditions.
pub fn split_conditional_transaction(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let pair = pick(rng, &find_put_pairs(scenario, true, 0, true))?;
    add_torn_transact_get(scenario, &pair)
}

fn add_torn_transact_get(scenario: &mut Scenario, pair: &PutPair) -> Option<()> {
    let keys = vec![pair.first.0, pair.second.0];
    let read = add_successful_call(scenario, pair.from_us, pair.to_us, Operation::TransactGet { keys });
    read.observed = vec![(pair.first.0, Some(pair.first.1)), (pair.second.0, pair.second_old_state)];
    Some(())
}

/// A snapshot during the transaction shows only part of it.
pub fn split_in_snapshot(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let mut candidates = Vec::new();
    for pair in put_pairs(scenario, true, 0) {
        for (index, artefact) in scenario.artefacts.iter().enumerate() {
            let is_same_table = pair.first.0.table == artefact.table && pair.second.0.table == artefact.table;
            if is_same_table && artefact.kind == "snapshot" {
                candidates.push((index, pair.clone()));
            }
        }
    }
    let (index, pair) = pick(rng, &candidates)?;
    // Move the snapshot into the transaction's interval.
    let at_us = rng.between(pair.from_us, pair.to_us);
    let artefact = &mut scenario.artefacts[index];
    artefact.anchor_us = Some(scenario.clocks.target_time_us(at_us));
    set_item(artefact, pair.first.0, Some(pair.first.1));
    set_item(artefact, pair.second.0, pair.second_old_state);
    Some(())
}

/// The transaction's write of its first item is visible before a separate put of its second item begins, yet the
/// transaction overwrites that put.
pub fn items_commit_at_different_times(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let pair = pick(rng, &put_pairs(scenario, true, 5))?;
    add_strong_read(scenario, pair.from_us, pair.from_us + 1, pair.first.0, Some(pair.first.1));
    let item_write =
        ItemWrite { key: pair.second.0, action: Action::Put(ItemBody::with_value(666_666)), condition: None };
    let put = Operation::Write { item_write, returns: Returns::Nothing, item_on_failure: false };
    add_successful_call(scenario, pair.from_us + 3, pair.from_us + 4, put);
    add_strong_read(scenario, pair.to_us + 1, pair.to_us + 2, pair.second.0, Some(pair.second.1));
    Some(())
}

/// Of an unanswered transaction, one put takes effect and another never does.
pub fn half_applied(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let pair = pick(rng, &put_pairs(scenario, false, 0))?;
    add_strong_read(scenario, pair.to_us + 1, pair.to_us + 2, pair.first.0, Some(pair.first.1));
    let end_us = scenario.end_us;
    add_strong_read(scenario, end_us, end_us + 1, pair.second.0, pair.second_old_state);
    Some(())
}
