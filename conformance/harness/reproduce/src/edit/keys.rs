//! A shrinking pass that simplifies a table's primary key while distinct items keep distinct keys. It is listed in
//! `edit::PASSES`.
//!
//! For example, two items have the composite keys (`x`, 1) and (`x`, 2). One edit gives them the single keys `a` and
//! `b`. Another keeps only the sort key, which tells them apart alone. No edit keeps only the partition key, which
//! would merge them.

use std::collections::BTreeSet;

use lookback_sequence::items::{Item, sent_items, visit_items, visit_objects_in};
use lookback_sequence::json::Json;
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Step};
use serde_json::{Value, json};

use super::tables::prune_definitions;
use super::values::LETTERS;
use super::{Edit, edit};

/// The values of an item's key attributes, in the order of their schema.
type KeyValues = Vec<Value>;

/// The change of a table's key to a single attribute.
struct NewKey {
    old_names: Vec<String>,
    /// The attribute that is the new key. It is one of `old_names`.
    name: String,
    /// The old keys that become the strings `a`, `b` and so on, in this order. `None` if the attribute keeps its
    /// values.
    lettered_keys: Option<Vec<KeyValues>>,
}

/// The edits for each table. The first gives it a single string key with the values `a`, `b` and so on. If its key has
/// two attributes, there is a further edit for each of them that alone tells all items apart.
pub fn simpler_keys(sequence: &Sequence) -> Vec<Edit> {
    let items = Vec::from_iter(sequence.iter().flat_map(sent_items));
    let mut edits = Vec::new();
    for definition in sequence.definitions() {
        let names = Vec::from_iter(step::key_names(definition).into_iter().map(str::to_owned));
        let mut attributes = definition.list("AttributeDefinitions").iter();
        let is_single_string = names.len() == 1 && attributes.all(|it| it.is("AttributeType", "S"));
        if !is_single_string && let Some(keys) = few_distinct_keys(&names, &items) {
            edits.push(with_one_key(&names, names.first(), Some(keys)));
        }
        if names.len() != 2 {
            continue;
        }
        let key_count = count_of_distinct_keys(&names, &items);
        for name in &names {
            let count_with_name_alone = count_of_distinct_keys(std::slice::from_ref(name), &items);
            if count_with_name_alone == key_count {
                edits.push(with_one_key(&names, Some(name), None));
            }
        }
    }
    edits
}

/// The values that an item has for the key attributes `names`. `None` if it lacks one of them.
fn key_of(names: &[String], item: &Item) -> Option<KeyValues> {
    names.iter().map(|name| item.get(name).cloned()).collect()
}

/// The distinct keys in order of first use. `None` if there are more of them than [`LETTERS`].
fn few_distinct_keys(names: &[String], items: &[Item]) -> Option<Vec<KeyValues>> {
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

/// The edit that reduces the key with the attributes `names` to the attribute `kept`, in every item and in every table
/// with that key. `kept` is `None` if the definition has no key schema at all, and the edit then changes nothing.
fn with_one_key(names: &[String], kept: Option<&String>, lettered_keys: Option<Vec<KeyValues>>) -> Edit {
    let Some(name) = kept.cloned() else {
        return edit(|_| {});
    };
    let new_key = NewKey { old_names: names.to_vec(), name, lettered_keys };
    edit(move |sequence| {
        visit_items(sequence, &mut |item| new_key.change_item(item));
        for definition in sequence.iter_mut().filter_map(Step::definition_mut) {
            if step::key_names(definition) == new_key.old_names {
                new_key.change_definition(definition);
            }
        }
    })
}

impl NewKey {
    /// Gives an item its new key value, if there is one, and removes the attribute that is no longer part of the key.
    fn change_item(&self, item: &mut Item) {
        if let Some(letter) = self.letter_for(item) {
            item.insert(self.name.clone(), json!({ "S": letter }));
        }
        item.retain(|name, _| *name == self.name || !self.old_names.contains(name));
    }

    /// The new value of an item's key. `None` if it keeps its value.
    fn letter_for(&self, item: &Item) -> Option<&'static str> {
        let old_keys = self.lettered_keys.as_ref()?;
        let old_key = key_of(&self.old_names, item)?;
        let index = old_keys.iter().position(|key| *key == old_key)?;
        LETTERS.get(index).copied()
    }

    /// Gives a table the new key schema. If the key's values become letters, its declared type becomes string.
    fn change_definition(&self, definition: &mut Value) {
        let schema = json!([{ "AttributeName": self.name, "KeyType": "HASH" }]);
        definition.set("KeySchema", schema);
        prune_definitions(definition);
        if self.lettered_keys.is_none() {
            return;
        }
        visit_objects_in(definition, &["AttributeDefinitions"], &mut |attribute| {
            let name = attribute.get("AttributeName");
            if name.is_some_and(|it| *it == self.name) {
                attribute.insert("AttributeType".to_owned(), "S".into());
            }
        });
    }
}
