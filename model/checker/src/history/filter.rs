//! Selects the entries of a history by table and by attributes.

use std::collections::BTreeSet;

use serde_json::value::RawValue;
use serde_json::{Map, Value};

use super::{Artefact, Call, Entry, Return};

/// Selects the entries that refer to a table and contain given attributes, and the faults injected into the selected
/// calls.
#[derive(Debug)]
pub struct Filter<'a> {
    table: Option<&'a str>,
    /// The attributes, usually an item's key, that a selected entry must contain.
    key: Option<&'a Map<String, Value>>,
    /// The ids of the selected calls.
    calls: BTreeSet<u64>,
}

impl<'a> Filter<'a> {
    /// Selects calls by their request or response. `None` matches everything.
    pub fn new(table: Option<&'a str>, key: Option<&'a Map<String, Value>>, entries: &[Entry]) -> Self {
        let mut filter = Self { table, key, calls: BTreeSet::new() };
        if filter.selects_all() {
            return filter;
        }
        let mut calls_on_table = BTreeSet::new();
        for entry in entries {
            match entry {
                Entry::Call(call) if filter.call_matches_table(call) => {
                    calls_on_table.insert(call.id);
                    if filter.contains_attributes(&call.input) {
                        filter.calls.insert(call.id);
                    }
                }
                Entry::Return(Return { id, output: Some(output), .. })
                    if calls_on_table.contains(id) && filter.contains_attributes(output) =>
                {
                    filter.calls.insert(*id);
                }
                _ => {}
            }
        }
        filter
    }

    /// Whether an entry is selected. The header, jumps of the clock, faults that affect no particular call and the
    /// `end` entry always are, as context. So is every return, even that of a call which is not selected.
    pub fn selects(&self, entry: &Entry) -> bool {
        match entry {
            _ if self.selects_all() => true,
            Entry::Call(Call { id, .. }) => self.calls.contains(id),
            Entry::Fault(fault) => fault.call.is_none_or(|id| self.calls.contains(&id)),
            Entry::Table(table) => {
                self.matches_table(&table.name)
                    && (self.key.is_none() || table.items.iter().any(|item| self.contains_attributes(item)))
            }
            // The absence of the item from a backup, restore or export is relevant too.
            Entry::Artefact(Artefact { table, .. }) => self.matches_table(table),
            Entry::Estimate(_) => false,
            Entry::History(_) | Entry::Return(_) | Entry::Clock(_) | Entry::End(_) => true,
        }
    }

    /// The selected items of a backup, restore or export.
    pub fn items<'i>(&self, items: &'i [Box<RawValue>]) -> Vec<&'i RawValue> {
        let selected = items.iter().filter(|item| self.contains_attributes(item));
        selected.map(|item| &**item).collect()
    }

    /// Whether the filter selects by item attributes, not only by table.
    pub fn has_attributes(&self) -> bool {
        self.key.is_some()
    }

    fn selects_all(&self) -> bool {
        self.table.is_none() && self.key.is_none()
    }

    fn call_matches_table(&self, call: &Call) -> bool {
        self.table.is_none() || call.tables().iter().any(|name| self.matches_table(name))
    }

    fn matches_table(&self, name: &str) -> bool {
        self.table.is_none_or(|table| table == name)
    }

    fn contains_attributes(&self, body: &RawValue) -> bool {
        let Some(key) = self.key else {
            return true;
        };
        // A substring test avoids parsing most bodies.
        let mentions_all_names = key.keys().all(|name| name.contains('\\') || body.get().contains(name.as_str()));
        mentions_all_names && serde_json::from_str(body.get()).is_ok_and(|body: Value| contains_attributes(&body, key))
    }
}

/// Whether a value, or anything in it, is an object with these members.
fn contains_attributes(value: &Value, key: &Map<String, Value>) -> bool {
    match value {
        Value::Object(members) => {
            key.iter().all(|(name, value)| members.get(name) == Some(value))
                || members.values().any(|value| contains_attributes(value, key))
        }
        Value::Array(values) => values.iter().any(|value| contains_attributes(value, key)),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_key_matches_at_any_depth_but_only_exactly() {
        let key = json!({ "pk": { "S": "a" } });
        let key = key.as_object().unwrap();
        assert!(contains_attributes(&json!({ "pk": { "S": "a" }, "n": { "N": "1" } }), key));
        assert!(contains_attributes(&json!({ "Responses": { "music": [{ "pk": { "S": "a" } }] } }), key));
        assert!(!contains_attributes(&json!({ "pk": { "S": "ab" } }), key));
        assert!(!contains_attributes(&json!({ "pk": { "B": "a" } }), key));
    }
}
