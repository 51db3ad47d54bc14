//! Draws whole items.
//!
//! | attribute | what it holds |
//! | --- | --- |
//! | `a`, `b`, `c` and the hard names | any value |
//! | `g`, `h` | the keys of indexes |
//! | `n`, `s`, `l`, `m` | a whole number, a set of strings, a list and a map, which updates can edit |
//!
//! `requests`, `writes` and `uploads` call this module. *Hard* names are those that a service is likely to mishandle (see `hard`).

use serde_json::{Value, json};

use super::Draw;
use super::hard::lookalikes;
use crate::attribute::{Attribute, Scalar, numbered_key};
use crate::operation::Name;
use crate::random::Random;
use crate::state::expiry::expiry_names;
use crate::{Feature, Item};

/// The key number of the first numbered item. It is above the numbers of the key pool and of the counters.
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

impl Draw {
    /// A new item with this key. Its index key attributes have the right types, so no index causes it to be rejected.
    pub fn item(&mut self, key: &Item) -> Item {
        if self.chance(5) {
            return key.clone();
        }
        let mut item = Item::new();
        for _ in 0..self.rng.below(4) {
            let name = self.attribute_name();
            item.insert(name.to_owned(), self.value());
        }
        for index_key in self.world.index_keys() {
            if self.chance(60) {
                item.insert(index_key.name.to_owned(), self.index_value(index_key));
            }
        }
        if self.chance(70) {
            item.insert("n".to_owned(), self.small_number());
        }
        if self.chance(20) {
            item.insert(
                "l".to_owned(),
                json!({ "L": [self.flat_value(), self.flat_value()] }),
            );
            item.insert("m".to_owned(), json!({ "M": { "a": self.flat_value() } }));
            item.insert("s".to_owned(), json!({ "SS": ["x", "y"] }));
        }
        item.extend(key.clone());
        item
    }

    fn small_number(&mut self) -> Value {
        Scalar::N.plain(self.rng.between(1, 8))
    }

    /// An item for a key of a table: a new one, or one that the key has had before, usually with one slight change.
    pub fn item_for(&mut self, name: Name, key: &Item) -> Option<Item> {
        let table = self.state().table(name)?;
        let indexed = table.shape.indexed.clone();
        let mut earlier = table.history.items_of(key);
        // The latest is twice as likely as the others.
        earlier.extend(earlier.last().cloned());
        if let Some(item) = self.perhaps_one_of(35, &earlier) {
            if self.chance(80) {
                return Some(self.slightly_changed(key, &item));
            }
            return Some(Item::clone(&item));
        }

        let mut item = self.item(key);
        for index_key in self.world.index_keys() {
            // A boolean is not a valid index key. An index that is created later must omit the item, and the table must keep it.
            if !indexed.contains(&index_key) && self.maybe(Feature::IndexChanges, 12) {
                item.insert(index_key.name.to_owned(), json!({ "BOOL": true }));
            }
        }
        if let Some((name, value)) = self.expiry_attribute()
            && self.chance(30)
        {
            item.insert(name.to_owned(), value);
        }
        Some(item)
    }

    /// The item with one value replaced by a similar one, or with one attribute renamed or removed.
    pub fn slightly_changed(&mut self, key: &Item, item: &Item) -> Item {
        let mut changes = vec![SlightChange::Replace {
            name: "n",
            value: self.small_number(),
        }];
        for (name, old) in item {
            if key.contains_key(name) || self.is_index_key_or_expiry(name) {
                continue;
            }
            for value in lookalikes(old) {
                changes.push(SlightChange::Replace { name, value });
            }
            if self.chance(30) {
                changes.push(if self.chance(50) {
                    SlightChange::Rename(name)
                } else {
                    SlightChange::Remove(name)
                });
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

    /// `count` plain items with consecutive keys, which all have the same value in the attribute `g`.
    pub fn numbered_items(
        &self,
        schema: &[Attribute],
        count: u64,
        per_partition: u64,
    ) -> Vec<Item> {
        let mut items = Vec::new();
        for number in FIRST_NUMBERED_KEY..FIRST_NUMBERED_KEY + count {
            let mut item = numbered_key(schema, number, per_partition);
            self.world.group_key.set_plain(&mut item, 1);
            items.push(item);
        }
        items
    }
}
