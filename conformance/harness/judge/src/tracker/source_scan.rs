//! A *source scan*: the items that a table held at one instant. The runner scans the source of a backup, restore or
//! export, so that `blame` can see whether a wrong item was already wrong there.

use std::collections::BTreeMap;

use lookback_findings::equality::{Canonical, canonical_item, canonical_key, has};
use lookback_findings::finding::Got;
use serde_json::Value;

use super::key_of;

/// The items of a table: those that a Scan has returned, and those that it lacked and a lookup by key has found.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct SourceScan {
    key_names: Vec<String>,
    /// The items of each key: several if the Scan has repeated it.
    entries: BTreeMap<Canonical, Vec<Value>>,
    /// How the Scan has failed.
    pub failure: Option<Got>,
    /// Whether a key could not be looked up, so that an item without an entry may exist all the same.
    pub has_gaps: bool,
    /// The items that the Scan lacked, and that a lookup has found.
    pub hidden_items: Vec<Value>,
}

impl SourceScan {
    pub fn of_scan(key_names: Vec<String>, scan: Result<Vec<Value>, Got>) -> Self {
        let mut source_scan = Self { key_names, failure: scan.as_ref().err().cloned(), ..Self::default() };
        source_scan.add(scan.unwrap_or_default(), true);
        source_scan
    }

    /// `is_scanned` is false for items that only a lookup by key has found.
    pub fn add(&mut self, items: Vec<Value>, is_scanned: bool) {
        if !is_scanned {
            self.hidden_items.extend(items.iter().cloned());
        }
        for item in items {
            let entry = self.entries.entry(self.identity(&item));
            entry.or_default().push(item);
        }
    }

    pub fn hides_items(&self) -> bool {
        !self.hidden_items.is_empty()
    }

    /// The key of an item, or all its attributes if it lacks a key attribute.
    fn identity(&self, item: &Value) -> Canonical {
        canonical_key(&self.key_names, item).unwrap_or_else(|| canonical_item(item))
    }

    /// The entry with the key of this item.
    pub fn entry(&self, item: &Value) -> Option<&Vec<Value>> {
        self.entries.get(&self.identity(item))
    }

    pub fn has_key(&self, key: &Canonical) -> bool {
        self.entries.contains_key(key)
    }

    /// Like [`Self::entry`], but a partial item without the key attributes is searched for by the attributes it has.
    pub fn find(&self, part: &Value) -> Option<&Vec<Value>> {
        let has_part = |entry: &&Vec<Value>| entry.iter().any(|it| has(part, it));
        match key_of(&self.key_names, part) {
            Some(_) => self.entry(part),
            None => self.entries.values().find(has_part),
        }
    }

    /// What a key holds; `None` if that is not known.
    pub fn item(&self, key: &Value) -> Option<Option<&Value>> {
        let item = self.entry(key).and_then(|it| it.last());
        (item.is_some() || !self.has_gaps).then_some(item)
    }

    pub fn items(&self) -> impl Iterator<Item = &Value> {
        self.entries.values().filter_map(|it| it.last())
    }

    pub fn keys(&self) -> impl Iterator<Item = Value> {
        self.items().filter_map(|it| key_of(&self.key_names, it))
    }

    /// The keys that the Scan has returned more than once.
    pub fn repeated_keys(&self) -> impl Iterator<Item = Value> {
        let repeated = self.entries.values().filter_map(|it| it.get(1));
        repeated.filter_map(|it| key_of(&self.key_names, it))
    }

    /// The number of attributes that only the source scan has, or only `expected`. Counting whole items would not
    /// distinguish two states if a defect has changed every item.
    pub fn distance(&self, expected: &[Value]) -> usize {
        let mut surplus = BTreeMap::<_, isize>::new();
        let own = self.items().map(|it| (it, 1));
        for (item, sign) in own.chain(expected.iter().map(|it| (it, -1))) {
            for (name, value) in item.as_object().into_iter().flatten() {
                let attribute = canonical_item(&Value::from_iter([(name, value.clone())]));
                *surplus.entry(attribute).or_default() += sign;
            }
        }
        surplus.into_values().map(isize::unsigned_abs).sum()
    }
}
