//! Corruptions around deleted, recreated and restored tables.

use super::facts::{ended_before, is_impossible, keys, states};
use super::pick;
use super::writes::add_strong_read;
use crate::rng::Rng;
use crate::store::{ItemState, Key, Operation, Scenario};

/// A recreated table returns an item of its predecessor.
pub fn item_of_deleted_table(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let creation = scenario.calls.iter().find(|call| call.operation == Operation::CreateTable)?;
    let candidates = values_written_before(scenario, creation.from_us);
    let (key, state) = pick(rng, &candidates)?;
    let end_us = scenario.end_us;
    add_strong_read(scenario, end_us, end_us + 1, key, state);
    Some(())
}

/// The values of the first table whose writes all ended before an instant.
fn values_written_before(scenario: &Scenario, at_us: i64) -> Vec<(Key, ItemState)> {
    let mut candidates = Vec::new();
    for key in keys(scenario).into_iter().filter(|key| key.table == 0) {
        for state in states(scenario, key) {
            if state.is_some() && ended_before(scenario, key, state, at_us) {
                candidates.push((key, state));
            }
        }
    }
    candidates
}

/// The backup that DeleteTable leaves holds a state that the item cannot have had at the deletion.
pub fn stale_system_backup(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let index = scenario.artefacts.iter().position(|artefact| artefact.kind == "system-backup")?;
    let (lo_us, hi_us) = scenario.artefacts[index].read_interval_us;
    let mut candidates = Vec::new();
    for key in keys(scenario).into_iter().filter(|key| key.table == 0) {
        let observed = scenario.artefacts[index].items.get(&key).copied();
        for state in states(scenario, key) {
            if state != observed && is_impossible(scenario, key, state, lo_us, hi_us) {
                candidates.push((key, state));
            }
        }
    }
    let (key, state) = pick(rng, &candidates)?;
    super::artefacts::set_item(&mut scenario.artefacts[index], key, state);
    Some(())
}

/// After an in-place restore, a read returns a value that was written before the restore but is not part of it.
pub fn in_place_restore_keeps_later_write(scenario: &mut Scenario, rng: &mut Rng) -> Option<()> {
    let artefact = scenario.artefacts.iter().find(|artefact| artefact.kind == "in-place-restore")?;
    let call = scenario.calls.iter().find(|call| Some(call.id) == artefact.call)?;
    let mut candidates = values_written_before(scenario, call.from_us);
    candidates.retain(|(key, state)| artefact.items.get(key).copied() != *state);
    let (key, state) = pick(rng, &candidates)?;
    let end_us = scenario.end_us;
    add_strong_read(scenario, end_us, end_us + 1, key, state);
    Some(())
}
