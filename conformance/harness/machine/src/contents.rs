//! The items that a table may hold at one time, from which `apply` derives the assertions of its reads.
//!
//! DynamoDB often allows several outcomes. For example, a backup may or may not include a write of the same minute.
//! Such a key has several *candidates*, and a step asserts only what holds for all of them. A key with one candidate is
//! *certain*.

use std::rc::Rc;

use serde_json::{Value, json};

use crate::Item;

/// What one key may hold, with `None` for no item.
pub type PossibleItems = Vec<Option<Rc<Item>>>;

/// A key, with what it may hold.
#[derive(Clone)]
pub struct KeyEntry {
    pub key: Rc<Item>,
    pub candidates: PossibleItems,
}

/// An entry for every key that a table has ever had.
#[derive(Clone, Default)]
pub struct TableContents {
    pub entries: Vec<KeyEntry>,
}

/// What a read has to return.
pub enum ExpectedRead {
    Exactly(Vec<Value>),
    Partly {
        /// Parts of items. Each is in some item of the result.
        contain: Vec<Value>,
        /// Parts of items. None is in any item of the result.
        lack: Vec<Value>,
    },
}

impl KeyEntry {
    pub fn is_certain(&self) -> bool {
        self.candidates.len() == 1
    }

    /// Whether the key is certain to have no item.
    pub fn is_absent(&self) -> bool {
        self.candidates == [None]
    }

    /// The items among its candidates.
    pub fn items(&self) -> impl Iterator<Item = &Item> {
        self.candidates.iter().filter_map(Option::as_deref)
    }

    pub fn owned_key(&self) -> Item {
        Item::clone(&self.key)
    }

    /// The key, and the attributes on which all candidates agree. `None` if there may be no item.
    fn common_part(&self) -> Option<Item> {
        if self.candidates.contains(&None) {
            return None;
        }
        let mut common = self.items().next()?.clone();
        // Candidates may spell the same key differently, so the key is kept without a comparison.
        common.retain(|name, value| self.key.contains_key(name) || self.all_items_have(name, value));
        Some(common)
    }

    fn all_items_have(&self, name: &str, value: &Value) -> bool {
        self.items().all(|item| item.get(name) == Some(value))
    }

    /// Whether one of its candidates has an attribute of each name that `item` has.
    fn has_candidate_with_names_of(&self, item: &Item) -> bool {
        self.items().any(|candidate| item.keys().all(|name| candidate.contains_key(name)))
    }
}

impl TableContents {
    pub fn is_certain(&self) -> bool {
        self.entries.iter().all(KeyEntry::is_certain)
    }

    /// The items that are the only candidates of their keys.
    pub fn certain_items(&self) -> impl Iterator<Item = &Item> {
        let certain = self.entries.iter().filter(|entry| entry.is_certain());
        certain.flat_map(KeyEntry::items)
    }

    /// Every item that any key may hold.
    pub fn possible_items(&self) -> impl Iterator<Item = &Item> {
        self.entries.iter().flat_map(KeyEntry::items)
    }

    /// Whether a read may return nothing, as far as its certain items tell.
    pub fn has_no_certain_item(&self) -> bool {
        self.certain_items().next().is_none()
    }

    /// These contents as seen through an index or a filter. `view_of_item` projects one item, or returns `None` to
    /// exclude it.
    pub fn view(&self, view_of_item: impl Fn(&Item) -> Option<Item>) -> Self {
        let mut entries = Vec::new();
        for entry in &self.entries {
            let mut candidates = PossibleItems::new();
            for candidate in &entry.candidates {
                let shown = candidate.as_deref().and_then(&view_of_item);
                candidates.push(shown.map(Rc::new));
            }
            candidates.dedup();
            let key = Rc::clone(&entry.key);
            entries.push(KeyEntry { key, candidates });
        }
        Self { entries }
    }

    /// The items that a service would have if it merged two candidates of a key, instead of replacing one by the other.
    /// A mixture is left out if a real candidate has all its attributes, since a step could not tell the two apart.
    ///
    /// For example, the candidates `{pk, x}` and `{pk, y}` have the mixture `{pk, x, y}`, whereas `{pk, x}` and
    /// `{pk, x, y}` have none.
    pub fn mixtures(&self) -> Vec<Item> {
        let mut mixtures = Vec::new();
        for entry in &self.entries {
            for older in entry.items() {
                for newer in entry.items() {
                    let mut mixture = older.clone();
                    mixture.extend(newer.clone());
                    if !entry.has_candidate_with_names_of(&mixture) {
                        mixtures.push(mixture);
                    }
                }
            }
        }
        mixtures
    }

    /// The assertion that holds for every combination of candidates.
    pub fn expected(&self) -> ExpectedRead {
        if self.is_certain() {
            return ExpectedRead::Exactly(self.certain_items().map(|item| json!(item)).collect());
        }
        let common_parts = self.entries.iter().filter_map(KeyEntry::common_part);
        let absent = self.entries.iter().filter(|entry| entry.is_absent());
        ExpectedRead::Partly {
            contain: common_parts.map(Value::from).collect(),
            lack: absent.map(|entry| json!(*entry.key)).collect(),
        }
    }
}
