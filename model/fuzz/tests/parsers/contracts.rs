//! Fuzzes contracts: parsing, round trip, and checking a history against them.

use lookback_checker::Contract;
use lookback_checker::history::{Artefact, Entry, History, read};

use crate::allocation::with_allocation_limit;
use crate::histories::check_and_render;

const HISTORY: &[u8] = include_bytes!("../../../checker/tests/history/golden.jsonl");

pub fn check(input: &[u8]) {
    let Ok(text) = String::from_utf8(input.to_vec()) else {
        return;
    };
    let Ok(contract) = with_allocation_limit(text.len(), || Contract::from_json(&text)) else {
        return;
    };
    let written = serde_json::to_string(&contract).unwrap();
    assert_eq!(Contract::from_json(&written).unwrap(), contract);
    check_and_render(&history_with_each_kind(&contract), &contract);
}

/// Builds a history with one artefact for each of the contract's first four artefact kinds.
fn history_with_each_kind(contract: &Contract) -> History {
    let mut history = read(HISTORY).unwrap();
    let is_artefact = |entry: &Entry| matches!(entry, Entry::Artefact(_));
    let index = history.entries.iter().position(is_artefact).unwrap();
    let Entry::Artefact(artefact) = history.entries.remove(index) else {
        panic!("there is an artefact");
    };
    for (id, kind) in (1..).zip(contract.artefacts.keys().take(4)) {
        let kind = kind.clone();
        let copy = Artefact { id, kind, ..artefact.clone() };
        history.entries.insert(index, Entry::Artefact(copy));
    }
    history
}
