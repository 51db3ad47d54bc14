//! Generates whole items for random programs. `requests`, `writes` and `uploads` call it.
//!
//! | attribute | what it holds |
//! | --- | --- |
//! | `a`, `b`, `c` and the [edge-case names](super::hard::HARD_NAMES) | any value |
//! | `g`, `h` | the keys of indexes |
//! | `n`, `s`, `l`, `m` | a whole number, a set of strings, a list and a map, which updates can edit |

use std::collections::BTreeSet;

use lookback_machine::attribute::{Attribute, Scalar, numbered_key};
use lookback_machine::operation::Name;
use lookback_machine::random::Random;
use lookback_machine::state::expiry::expiry_names;
use lookback_machine::{Feature, Item};
use serde_json::{Value, json};

use super::Generator;
use super::hard::lookalikes;

/// The key number of the first of [`Generator::numbered_items`]. It is above the numbers of the keys that other writes
/// use.
const FIRST_NUMBERED_KEY: u64 = 1_000;

/// A change of one attribute.
#[derive(Clone)]
enum SlightChange<'a> {
    Replace {
        name: &'a str,
        value: Value,
    },
    /// The value moves to the attribute `c`.
    Rename(&'a str),
    Remove(&'a str),
}

impl Generator {
    /// A new item with this key. Its index key attributes have the right types, so no index causes it to be rejected.
    pub fn any_item(&mut self, key: &Item) -> Item {
        let has_only_key = self.rng.chance(5);
        if has_only_key {
            return key.clone();
        }
        let mut item = Item::new();
        let attribute_count = self.rng.below(4);
        for _ in 0..attribute_count {
            let name = self.any_attribute_name();
            item.insert(name.to_owned(), self.any_value());
        }
        for index_key in self.world.index_keys() {
            if self.rng.chance(60) {
                item.insert(index_key.name.to_owned(), self.any_index_value(index_key));
            }
        }
        if self.rng.chance(70) {
            item.insert("n".to_owned(), self.small_number());
        }
        if self.rng.chance(20) {
            self.add_collections(&mut item);
        }
        item.extend(key.clone());
        item
    }

    /// Gives an item a list, a map and a set, which updates can edit.
    pub fn add_collections(&mut self, item: &mut Item) {
        let list = json!({ "L": [self.any_flat_value(), self.any_flat_value()] });
        let map = json!({ "M": { "a": self.any_flat_value() } });
        item.insert("l".to_owned(), list);
        item.insert("m".to_owned(), map);
        item.insert("s".to_owned(), json!({ "SS": ["x", "y"] }));
    }

    pub fn small_number(&mut self) -> Value {
        Scalar::N.plain(self.rng.between(1, 8))
    }

    /// An item for a key of a table: a new one, or one that the key has had before, usually with one slight change.
    /// `None` if the table does not exist.
    pub fn any_item_for(&mut self, name: Name, key: &Item) -> Option<Item> {
        let table = self.state().table(name)?;
        let indexed_attributes = table.shape.indexed.clone();
        let mut earlier_items = table.history.items_of(key);
        // List the latest twice, so that it is twice as likely as the others.
        earlier_items.extend(earlier_items.last().cloned());

        let item = match self.perhaps_one_of(35, &earlier_items) {
            Some(earlier) if self.rng.chance(80) => self.slightly_changed(key, &earlier),
            Some(earlier) => Item::clone(&earlier),
            None => {
                let mut item = self.any_item(key);
                self.perhaps_spoil_index_keys(&mut item, &indexed_attributes);
                self.perhaps_add_expiry(&mut item);
                item
            }
        };
        Some(item)
    }

    /// May put a boolean, which is no valid index key, into an attribute that is not indexed yet. An index that is
    /// created on it later must omit the item, and the table must keep it.
    fn perhaps_spoil_index_keys(&mut self, item: &mut Item, indexed: &BTreeSet<Attribute>) {
        for index_key in self.world.index_keys() {
            if !indexed.contains(&index_key) && self.percent_chance_if(Feature::IndexChanges, 12) {
                item.insert(index_key.name.to_owned(), json!({ "BOOL": true }));
            }
        }
    }

    fn perhaps_add_expiry(&mut self, item: &mut Item) {
        if let Some((name, value)) = self.any_expiry_attribute()
            && self.rng.chance(30)
        {
            item.insert(name.to_owned(), value);
        }
    }

    /// The item with one value replaced by a similar one, or with one attribute renamed or removed.
    pub fn slightly_changed(&mut self, key: &Item, item: &Item) -> Item {
        // Collect the possible changes, and then make one of them. Setting `n` is possible for every item.
        let mut changes = vec![SlightChange::Replace { name: "n", value: self.small_number() }];
        for (name, old) in item {
            if key.contains_key(name) || self.is_index_key_or_expiry(name) {
                continue;
            }
            for value in lookalikes(old) {
                changes.push(SlightChange::Replace { name, value });
            }
            if self.rng.chance(30) {
                changes.push(if self.rng.chance(50) { SlightChange::Rename(name) } else { SlightChange::Remove(name) });
            }
        }

        let mut changed = item.clone();
        match self.rng.one_of(&changes) {
            SlightChange::Replace { name, value } => {
                changed.insert(name.to_owned(), value);
            }
            SlightChange::Rename(name) => {
                if let Some(value) = changed.remove(name) {
                    changed.insert("c".to_owned(), value);
                }
            }
            SlightChange::Remove(name) => {
                changed.remove(name);
            }
        }
        changed
    }

    /// Whether an attribute may be the key of an index, or a time to live.
    fn is_index_key_or_expiry(&self, name: &str) -> bool {
        let index_names = self.world.index_keys().map(|key| key.name);
        index_names.contains(&name) || expiry_names().any(|it| it == name)
    }

    /// `count` simple items with consecutive keys, of which `per_partition` share a partition. All have the same value
    /// in the index key `g`.
    pub fn numbered_items(&self, schema: &[Attribute], count: u64, per_partition: u64) -> Vec<Item> {
        let mut items = Vec::new();
        for number in FIRST_NUMBERED_KEY..FIRST_NUMBERED_KEY + count {
            let mut item = numbered_key(schema, number, per_partition);
            self.world.group_key.set_plain(&mut item, 1);
            items.push(item);
        }
        items
    }
}
