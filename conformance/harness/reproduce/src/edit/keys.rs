//! A shrinking pass that simplifies a table's primary key while distinct items keep distinct keys. It is listed in `edit::PASSES`.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::items::{Item, each_in, each_item, sent_items};
use super::tables::prune_definitions;
use super::values::LETTERS;
use super::{Edit, edit};
use crate::json::Json;
use crate::sequence::Sequence;
use crate::step::{self, Step};

/// The values of an item's key attributes, in the order of their schema.
type Key = Vec<Value>;

/// The change of a table's key to a single attribute.
struct NewKey {
    old_names: Vec<String>,
    /// One of the old names.
    name: String,
    /// The old keys, which become the strings `a`, `b` and so on. `None` if the attribute keeps its values.
    lettered: Option<Vec<Key>>,
}

/// For each table, tries first a single string key with the values `a`, `b` and so on, and then each of two key attributes alone.
pub fn plain_keys(sequence: &Sequence) -> Vec<Edit> {
    let items = Vec::from_iter(sequence.iter().flat_map(sent_items));
    let mut edits = Vec::new();
    for definition in sequence.definitions() {
        let names = Vec::from_iter(step::key_names(definition).into_iter().map(str::to_owned));
        let mut attributes = definition.list("AttributeDefinitions").iter();
        let is_plain = names.len() == 1 && attributes.all(|it| it.is("AttributeType", "S"));
        if !is_plain && let Some(keys) = few_distinct_keys(&names, &items) {
            edits.push(with_one_key(&names, names.first(), Some(keys)));
        }
        if names.len() != 2 {
            continue;
        }
        let key_count = count_of_distinct_keys(&names, &items);
        for name in &names {
            if count_of_distinct_keys(std::slice::from_ref(name), &items) == key_count {
                edits.push(with_one_key(&names, Some(name), None));
            }
        }
    }
    edits
}

fn key_of(names: &[String], item: &Item) -> Option<Key> {
    names.iter().map(|name| item.get(name).cloned()).collect()
}

/// The distinct keys in order of first use. `None` if there are more of them than [`LETTERS`].
fn few_distinct_keys(names: &[String], items: &[Item]) -> Option<Vec<Key>> {
    let mut keys = Vec::new();
    for key in items.iter().filter_map(|item| key_of(names, item)) {
        if !keys.contains(&key) {
            keys.push(key);
        }
        if keys.len() > LETTERS.len() {
            return None;
        }
    }
    Some(keys)
}

fn count_of_distinct_keys(names: &[String], items: &[Item]) -> usize {
    let keys = items.iter().map(|it| json!(key_of(names, it)).to_string());
    BTreeSet::from_iter(keys).len()
}

/// `kept` is `None` for a table without a key, which stays as it is.
fn with_one_key(names: &[String], kept: Option<&String>, lettered: Option<Vec<Key>>) -> Edit {
    let Some(name) = kept.cloned() else {
        return edit(|_| {});
    };
    let new_key = NewKey {
        old_names: names.to_vec(),
        name,
        lettered,
    };
    edit(move |sequence| {
        each_item(sequence, &mut |item| new_key.change_item(item));
        for definition in sequence.iter_mut().filter_map(Step::definition_mut) {
            if step::key_names(definition) == new_key.old_names {
                new_key.change_definition(definition);
            }
        }
    })
}

impl NewKey {
    fn change_item(&self, item: &mut Item) {
        if let Some(old_key) = key_of(&self.old_names, item) {
            let mut letters = self.lettered.iter().flatten().zip(LETTERS);
            if let Some((_, letter)) = letters.find(|(key, _)| **key == old_key) {
                item.insert(self.name.clone(), json!({ "S": letter }));
            }
        }
        item.retain(|name, _| *name == self.name || !self.old_names.contains(name));
    }

    fn change_definition(&self, definition: &mut Value) {
        let schema = json!([{ "AttributeName": self.name, "KeyType": "HASH" }]);
        definition.set("KeySchema", schema);
        prune_definitions(definition);
        if self.lettered.is_none() {
            return;
        }
        each_in(definition, &["AttributeDefinitions"], &mut |attribute| {
            if attribute
                .get("AttributeName")
                .is_some_and(|it| *it == self.name)
            {
                attribute.insert("AttributeType".to_owned(), "S".into());
            }
        });
    }
}
