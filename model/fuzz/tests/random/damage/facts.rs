//! Properties that follow from the calls without a search: which writes can have produced a value, and when.

use std::collections::BTreeSet;

use crate::store::{Action, ItemState, ItemWrite, Key, Operation, Outcome, RecordedCall, SECOND_US, Scenario};

/// A write of one item, with the interval in which it may have taken effect.
#[derive(Clone, Copy, Debug)]
pub struct Writer {
    pub lo_us: i64,
    pub hi_us: i64,
    /// Whether it certainly happened.
    pub is_certain: bool,
    /// The resulting state: `Some(None)` for a deletion, and `None` for an increment, whose result is unknown.
    pub value: Option<ItemState>,
}

/// The per-item writes of a call.
pub fn item_writes(call: &RecordedCall) -> &[ItemWrite] {
    match &call.operation {
        Operation::Write { item_write, .. } => std::slice::from_ref(item_write),
        Operation::Batch { item_writes } | Operation::Transact { item_writes, .. } => item_writes,
        _ => &[],
    }
}

/// All possible sources of an item's states, including its initial one. Cached per history, so call it before
/// corrupting the history.
pub fn writers(scenario: &Scenario, key: Key) -> &[Writer] {
    let all = scenario.writers.get_or_init(|| {
        // The two counters of the workload, which `keys` leaves out.
        let counters = [0, 1].map(|index| Key { table: index, pk: index, sk: 90 + index });
        let keys = keys(scenario).into_iter().chain(counters);
        keys.map(|key| (key, collect_writers(scenario, key))).collect()
    });
    all.get(&key).map_or(&[], |writers| writers)
}

fn collect_writers(scenario: &Scenario, key: Key) -> Vec<Writer> {
    let initial = scenario.initial[usize::from(key.table)].get(&key).copied();
    let mut writers = vec![Writer { lo_us: i64::MIN, hi_us: i64::MIN, is_certain: true, value: Some(initial) }];
    for call in &scenario.calls {
        for item_write in item_writes(call).iter().filter(|item_write| item_write.key == key) {
            let value = match item_write.action {
                Action::Put(body) => Some(Some(body)),
                Action::Delete => Some(None),
                Action::Add(_) => None,
                Action::Check => continue,
            };
            let lo_us = first_attempt_us(scenario, call);
            let uncertain = Writer { lo_us, hi_us: i64::MAX, is_certain: false, value };
            let was_retried = lo_us != call.from_us || has_another_attempt(scenario, call);
            match call.outcome {
                Outcome::Done if !was_retried => {
                    writers.push(Writer { hi_us: call.to_us, is_certain: true, ..uncertain });
                    writers.extend(call.duplicated.then_some(uncertain));
                }
                Outcome::Done | Outcome::Unanswered => writers.push(uncertain),
                _ => writers.extend(call.duplicated.then_some(uncertain)),
            }
        }
    }
    if scenario.calls.iter().any(|call| call.operation == Operation::EnableTtl) {
        // Each value with a time to live may be deleted at any time from its expiry on, allowing for clock error.
        let expiring: Vec<i64> = writers.iter().filter_map(|it| it.value??.ttl_s).collect();
        for ttl_s in expiring {
            let slack_us = 2 * scenario.clocks.uncertainty_us + scenario.clocks.estimate_period_us / 100 + 10;
            let lo_us = scenario.clocks.recorder_time_us(ttl_s * SECOND_US) - slack_us;
            writers.push(Writer { lo_us, hi_us: i64::MAX, is_certain: false, value: Some(None) });
        }
    }
    writers
}

fn token(call: &RecordedCall) -> Option<u64> {
    match call.operation {
        Operation::Transact { token, .. } => token,
        _ => None,
    }
}

/// This call and its retries with the same token.
fn attempts<'s>(scenario: &'s Scenario, call: &'s RecordedCall) -> Vec<&'s RecordedCall> {
    match token(call) {
        None => vec![call],
        token => scenario.calls.iter().filter(|other| self::token(other) == token).collect(),
    }
}

fn has_another_attempt(scenario: &Scenario, call: &RecordedCall) -> bool {
    attempts(scenario, call).len() > 1
}

fn first_attempt_us(scenario: &Scenario, call: &RecordedCall) -> i64 {
    attempts(scenario, call).iter().map(|it| it.from_us).min().unwrap_or(call.from_us)
}

/// Whether a call certainly took effect exactly once, within its interval.
pub fn happened_once(scenario: &Scenario, call: &RecordedCall) -> bool {
    call.outcome == Outcome::Done && !call.duplicated && !has_another_attempt(scenario, call)
}

/// The writes that can have produced this state.
pub fn sources(scenario: &Scenario, key: Key, state: ItemState) -> Vec<Writer> {
    let mut writers = writers(scenario, key).to_vec();
    writers.retain(|it| match it.value {
        Some(value) => value == state,
        None => state.is_some_and(|body| body.n.is_some()),
    });
    writers
}

/// Whether an item cannot have had this state between `lo_us` and `hi_us`: no write of the state had begun, or the
/// state had certainly been overwritten. There may be false negatives, but no false positives.
pub fn is_impossible(scenario: &Scenario, key: Key, state: ItemState, lo_us: i64, hi_us: i64) -> bool {
    let sources = sources(scenario, key, state);
    if sources.iter().all(|it| it.lo_us > hi_us) {
        return true;
    }
    writers(scenario, key).iter().any(|overwrite| {
        overwrite.is_certain
            && overwrite.value.is_some_and(|value| value != state)
            && overwrite.hi_us < lo_us
            && sources.iter().all(|it| it.hi_us < overwrite.lo_us || it.lo_us > hi_us)
    })
}

/// Whether every write that can have produced this state ended before `at_us`.
pub fn ended_before(scenario: &Scenario, key: Key, state: ItemState, at_us: i64) -> bool {
    sources(scenario, key, state).iter().all(|it| it.hi_us < at_us)
}

/// All states that the calls can have given an item.
pub fn states(scenario: &Scenario, key: Key) -> Vec<ItemState> {
    let states = writers(scenario, key).iter().filter_map(|it| it.value);
    let states: BTreeSet<ItemState> = states.chain([None]).collect();
    states.into_iter().collect()
}

/// All keys that calls write or that exist initially, except counters (sort keys from 90 on).
pub fn keys(scenario: &Scenario) -> Vec<Key> {
    let written = scenario.calls.iter().flat_map(item_writes).map(|item_write| item_write.key);
    let initial = scenario.initial.iter().flat_map(|items| items.keys().copied());
    let keys: BTreeSet<Key> = written.chain(initial).collect();
    keys.into_iter().filter(|key| key.sk < 90).collect()
}

/// Whether a table is never recreated or restored in place. Only table 0 ever is.
pub fn is_never_replaced(scenario: &Scenario, table: u8) -> bool {
    table != 0
        || !scenario.calls.iter().any(|call| {
            matches!(
                call.operation,
                Operation::CreateTable | Operation::RequestArtefact { kind: "in-place-restore", .. }
            )
        })
}

/// Whether the checker's cross-item rules are complete (miss no violation) for an item: all its writes are
/// unconditional puts or deletions, nothing expires, and only one write can have produced the observed state.
pub fn is_fully_checkable(scenario: &Scenario, key: Key, observed: ItemState) -> bool {
    let is_unconditional_put_or_delete = |item_write: &ItemWrite| {
        item_write.condition.is_none() && matches!(item_write.action, Action::Put(_) | Action::Delete)
    };
    has_one_source(scenario, key, observed, is_unconditional_put_or_delete)
}

/// Like [`is_fully_checkable`], but allows conditional writes.
pub fn is_fully_checkable_with_conditions(scenario: &Scenario, key: Key, observed: ItemState) -> bool {
    let is_put_or_delete = |item_write: &ItemWrite| matches!(item_write.action, Action::Put(_) | Action::Delete);
    has_one_source(scenario, key, observed, is_put_or_delete)
}

/// Whether exactly one write can have produced `observed`, the item never expires, and all its writes satisfy
/// `is_allowed`.
fn has_one_source(scenario: &Scenario, key: Key, observed: ItemState, is_allowed: impl Fn(&ItemWrite) -> bool) -> bool {
    let mut writes = scenario
        .calls
        .iter()
        .flat_map(item_writes)
        .filter(|item_write| item_write.key == key && item_write.action != Action::Check);
    let may_expire =
        writers(scenario, key).iter().any(|it| it.value.flatten().is_some_and(|body| body.ttl_s.is_some()));
    !may_expire && sources(scenario, key, observed).len() == 1 && writes.all(is_allowed)
}
