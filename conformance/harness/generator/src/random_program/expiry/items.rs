//! Generates the items of a table in the time to live (TTL) program. `stages` and `changes` call it.
//!
//! A report shows only the key of a wrong item, so a string key includes a label that says what the item tests, as in
//! "1004: not yet due". An item is [`DUE`] if it must be gone after the program's long wait.

use lookback_machine::Item;
use lookback_machine::attribute::{Scalar, numbered_key};
use lookback_machine::operation::Operation;
use lookback_machine::state::expiry::expiry_names;
use lookback_machine::write::{ItemAction, ItemWrite, LARGE};
use serde_json::{Value, json};

use super::table::{ExpiringTable, Role};
use super::times::{self, DUE, NONE, NOT_YET_DUE};

/// Four items of 280 KB exceed the 1 MiB of the first page of a Scan.
const LARGE_ITEM_COUNT: usize = 4;
/// Added to each item's number, so that all numbers have four digits and string keys sort in numeric order.
const KEY_NUMBER_OFFSET: u64 = 1_000;

impl ExpiringTable {
    /// The key of the item with this number and label.
    pub fn key(&self, number: u64, label: &str) -> Item {
        let keys = &self.definition.keys;
        let number = KEY_NUMBER_OFFSET + number;
        // Where the time to live is the sort key, items with the same time need partitions of their own.
        let per_partition = if self.role == Role::ExpiryAsKey { 1 } else { 3 };
        let mut key = numbered_key(keys, number, per_partition);
        if let Some(last) = keys.last()
            && last.kind == Scalar::S
        {
            let text = format!("{number}: {label}");
            key.insert(last.name.to_owned(), Scalar::S.value(&text));
        }
        key
    }

    /// The next item, with this value as its time to live. `None` if the table's keys or indexes do not allow that
    /// value.
    pub fn new_item(&mut self, label: &str, time: Option<Value>) -> Option<Item> {
        self.item_count += 1;
        let mut item = self.key(self.item_count, label);
        item.insert("a".to_owned(), Scalar::S.plain(0));
        // The attribute `g` is a key of the indexes.
        if !self.definition.indexes.is_empty() {
            item.insert("g".to_owned(), Scalar::S.plain(0));
        }
        self.set_time(&mut item, time);
        let is_valid = self.definition.key(&item).is_some() && self.definition.admits(&item);
        is_valid.then_some(item)
    }

    /// The next item, with the TTL value that `times` has under this name. The name is also the item's label.
    fn item_with_named_time(&mut self, name: &str) -> Option<Item> {
        self.new_item(name, times::value_of(name))
    }

    /// Gives an item this time to live, or none.
    pub fn set_time(&self, item: &mut Item, time: Option<Value>) {
        match time {
            Some(time) => item.insert(self.attribute.to_owned(), time),
            None => item.remove(self.attribute),
        };
    }

    /// The items that every table has. The first must be due, because the program reads it to see whether items expire
    /// at all.
    ///
    /// None expires before the long wait. Otherwise nobody could tell whether a backup or a change of the setting came
    /// before its deletion.
    pub fn basic_items(&mut self) -> Vec<Item> {
        let mut items = Vec::new();
        for name in [DUE, DUE, DUE, NOT_YET_DUE, NONE] {
            items.extend(self.item_with_named_time(name));
        }
        items.extend(self.item_due_under_other_names());
        items
    }

    /// An item that must not expire. It has a due timestamp under every other TTL attribute name, and under the table's
    /// own name only inside a map.
    fn item_due_under_other_names(&mut self) -> Option<Item> {
        let mut item = self.new_item("due under other names", None)?;
        let due = times::value_of(DUE)?;
        for name in expiry_names().filter(|&name| name != self.attribute) {
            item.insert(name.to_owned(), due.clone());
        }
        // A service may take the name `expires.at` for a path into this map.
        let nested = json!({ "M": { "at": due, self.attribute: due } });
        item.insert("expires".to_owned(), nested);
        Some(item)
    }

    /// `size` items that must stay, followed by `size` that are due, in both key order and write order. This catches a
    /// service that looks only at the start of a table.
    pub fn bulk_items(&mut self, size: usize) -> Vec<Item> {
        let mut items = Vec::new();
        for _ in 0..size {
            items.extend(self.item_with_named_time(NOT_YET_DUE));
        }
        for item in items.iter_mut().take(LARGE_ITEM_COUNT) {
            item.insert(LARGE.to_owned(), json!({ "S": "${repeat:x:280000}" }));
        }
        for _ in 0..size {
            items.extend(self.item_with_named_time(DUE));
        }
        items
    }

    /// An item with each time to live, with each value that only resembles one, and without any.
    pub fn items_with_every_time(&mut self) -> Vec<Item> {
        let mut items = Vec::new();
        for (name, time) in times::all() {
            items.extend(self.new_item(name, Some(time)));
        }
        items.extend(self.item_with_named_time(NONE));
        items
    }

    /// The batches that put these items.
    pub fn puts(&self, items: &[Item]) -> Vec<Operation> {
        let puts: Vec<ItemAction> = items.iter().cloned().map(ItemAction::Put).collect();
        let batches = ItemWrite::batches(self.name, &puts);
        batches.into_iter().map(Operation::Write).collect()
    }
}
