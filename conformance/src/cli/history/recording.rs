//! What a history shows about the run that recorded it. None of it changes the verdict, which covers the recorded calls.

use std::collections::BTreeMap;

use lookback_checker::history::Entry;

/// The faults of a history, and whether it is complete.
#[derive(Debug, Default)]
pub struct Recording {
    /// The number of faults, by kind.
    pub faults: BTreeMap<String, u64>,
    /// Whether the history has an `end` line.
    pub ended: bool,
    /// Whether the history holds the content of a backup, restore or export.
    pub has_artefacts: bool,
}

impl Recording {
    /// Takes the next entry into account.
    pub fn add(&mut self, entry: &Entry) {
        match entry {
            Entry::Fault(fault) => *self.faults.entry(fault.kind.clone()).or_default() += 1,
            Entry::End(_) => self.ended = true,
            _ => {}
        }
    }
}
