//! The changes that go on while their table is ACTIVE, and have a status of their own (TABLE-009; AWS records 20.14 and 20.15 in
//! `corpus/records`). That of warm throughput is in [`super::warm`].

use std::collections::BTreeMap;

use lookback_protocol::wire::table::SSEDescription;

use super::definition::Encryption;

/// When the latest changes of a table's encryption and of its indexes end.
#[derive(Clone, Debug, Default)]
pub(crate) struct BackgroundChanges {
    /// The encryption before the change, and the end of the change.
    encryption: Option<(Option<Encryption>, i64)>,
    /// By the name of the global index.
    index_ends_us: BTreeMap<String, i64>,
}

impl BackgroundChanges {
    /// Begins a change of encryption. One that is running goes on as it is, because only its own repetition is accepted.
    pub fn change_encryption(&mut self, before: Option<Encryption>, now_us: i64, end_us: i64) {
        if !self.is_changing_encryption(now_us) {
            self.encryption = Some((before, end_us));
        }
    }

    pub fn is_changing_encryption(&self, now_us: i64) -> bool {
        self.describe_encryption(now_us).is_some()
    }

    /// The SSEDescription during a change, with the earlier key. The live service shows the new one after about half the time.
    pub fn describe_encryption(&self, now_us: i64) -> Option<SSEDescription> {
        let (before, end_us) = self.encryption.as_ref()?;
        (now_us < *end_us).then(|| SSEDescription {
            status: Some("UPDATING".to_owned()),
            ..before
                .as_ref()
                .map(Encryption::describe)
                .unwrap_or_default()
        })
    }

    /// Begins a change of the capacity or the on-demand maxima of a global index.
    pub fn change_index(&mut self, name: &str, now_us: i64, end_us: i64) {
        self.index_ends_us.retain(|_, end_us| now_us < *end_us);
        self.index_ends_us.insert(name.to_owned(), end_us);
    }

    pub fn is_changing_index(&self, name: &str, now_us: i64) -> bool {
        let end_us = self.index_ends_us.get(name);
        end_us.is_some_and(|end_us| now_us < *end_us)
    }

    pub fn is_changing_any_index(&self, now_us: i64) -> bool {
        self.index_ends_us.values().any(|end_us| now_us < *end_us)
    }
}
