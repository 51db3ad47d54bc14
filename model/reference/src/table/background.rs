//! The changes that go on while their table is ACTIVE, and have a status of their own (TABLE-009; AWS records 20.14 and
//! 20.15 in `corpus/records`). That of warm throughput is in [`super::warm`].

use std::collections::BTreeMap;

use lookback_protocol::wire::table::SSEDescription;

use super::definition::{Encryption, Throughput};
use super::throughput_changes::ThroughputChanges;

/// A change of the capacity or the on-demand maxima of a global index.
#[derive(Clone, Copy, Debug)]
pub(crate) struct IndexChange {
    pub end_us: i64,
    /// The capacity that is reported until the end (record 21.9).
    pub throughput: Throughput,
    /// The history that is reported until the end.
    pub changes: ThroughputChanges,
}

/// When the latest changes of a table's encryption and of its indexes end.
#[derive(Clone, Debug, Default)]
pub(crate) struct BackgroundChanges {
    /// The encryption before the change, and the end of the change.
    encryption: Option<(Option<Encryption>, i64)>,
    /// By the name of the global index.
    indexes: BTreeMap<String, IndexChange>,
}

impl BackgroundChanges {
    /// Begins a change of encryption. One that is running goes on as it is, because only its own repetition is
    /// accepted.
    pub fn change_encryption(&mut self, before: Option<Encryption>, now_us: i64, end_us: i64) {
        if !self.is_changing_encryption(now_us) {
            self.encryption = Some((before, end_us));
        }
    }

    pub fn is_changing_encryption(&self, now_us: i64) -> bool {
        self.describe_encryption(now_us).is_some()
    }

    /// The SSEDescription during a change, with the earlier key. The live service shows the new one after about half
    /// the time.
    pub fn describe_encryption(&self, now_us: i64) -> Option<SSEDescription> {
        let (before, end_us) = self.encryption.as_ref()?;
        (now_us < *end_us).then(|| SSEDescription {
            status: Some("UPDATING".to_owned()),
            ..before.as_ref().map(Encryption::describe).unwrap_or_default()
        })
    }

    /// Begins a change of a global index.
    pub fn change_index(&mut self, name: &str, now_us: i64, change: IndexChange) {
        self.indexes.retain(|_, it| now_us < it.end_us);
        self.indexes.insert(name.to_owned(), change);
    }

    /// The change of a global index that is running.
    pub fn index_change(&self, name: &str, now_us: i64) -> Option<&IndexChange> {
        self.indexes.get(name).filter(|it| now_us < it.end_us)
    }

    pub fn is_changing_index(&self, name: &str, now_us: i64) -> bool {
        self.index_change(name, now_us).is_some()
    }

    pub fn is_changing_any_index(&self, now_us: i64) -> bool {
        self.indexes.values().any(|it| now_us < it.end_us)
    }
}
