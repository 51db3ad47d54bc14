//! What a history shows about the run that recorded it. None of it changes the verdict, which covers the recorded
//! calls.

use std::collections::BTreeMap;

use lookback_checker::history::Entry;

/// The faults of a history, whether it is complete, and whether it holds a backup, restore or export.
#[derive(Debug, Default)]
pub struct RunSummary {
    /// The number of faults, by kind.
    pub faults: BTreeMap<String, u64>,
    /// Whether the history has an `end` line.
    pub ended: bool,
    /// Whether the history holds the content of a backup, restore or export.
    pub has_artefacts: bool,
}

impl RunSummary {
    /// Takes the next entry into account.
    pub fn add(&mut self, entry: &Entry) {
        match entry {
            Entry::Fault(fault) => *self.faults.entry(fault.kind.clone()).or_default() += 1,
            Entry::End(_) => self.ended = true,
            _ => {}
        }
    }
}
