//! Removes and renames attributes, in all items at once.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::tables::prune_definitions;
use super::{Edit, edit, expressions, values};
use crate::json::{Json, child};
use crate::sequence::Sequence;
use crate::step::{self, Step};

pub type Item = Map<String, Value>;

/// The fields that hold an item, a key, or a list of those.
const HOLDERS: [&str; 5] = ["Item", "Key", "Keys", "ExclusiveStartKey", "$item"];
const PLAIN_NAMES: [&str; 8] = ["pk", "sk", "a", "b", "c", "d", "e", "f"];

/// Visits the objects in these fields.
pub fn each_in(value: &mut Value, fields: &[&str], visit: &mut dyn FnMut(&mut Item)) {
    match value {
        Value::Array(list) => list.iter_mut().for_each(|it| each_in(it, fields, visit)),
        Value::Object(object) => {
            for (name, inner) in object {
                let is_holder = fields.contains(&name.as_str()) && !inner.has("$item");
                match inner {
                    Value::Object(item) if is_holder => visit(item),
                    Value::Array(items) if is_holder => items
                        .iter_mut()
                        .filter_map(Value::as_object_mut)
                        .for_each(&mut *visit),
                    _ => each_in(inner, fields, visit),
                }
            }
        }
        _ => {}
    }
}

pub fn each_item(sequence: &mut Sequence, visit: &mut dyn FnMut(&mut Item)) {
    for step in &mut sequence.steps {
        // The name of an attribute in a list of items means nothing, whatever it is.
        let mut lists = [const { None }; 4];
        step.change_lists(|it| lists = std::mem::take(it));
        step.parts_mut().for_each(|it| each_in(it, &HOLDERS, visit));
        let items = lists.iter_mut().take(3).flatten().flatten();
        items.filter_map(Value::as_object_mut).for_each(&mut *visit);
        step.change_lists(|it| *it = lists);
    }
    if let Some(subject) = &mut sequence.subject {
        visit(&mut subject.key);
        subject.attribute.iter_mut().for_each(visit);
    }
}

/// The items and keys that a step sends.
pub fn sent_items(step: &Step) -> Vec<Item> {
    let mut items = Vec::new();
    each_in(&mut step.sent().into(), &HOLDERS, &mut |it| {
        items.push(std::mem::take(it))
    });
    items
}

/// The names of the attributes that are in no table's key.
fn other_names(sequence: &Sequence) -> BTreeSet<String> {
    let keys = BTreeSet::from_iter(sequence.definitions().flat_map(step::key_names));
    let names = sequence
        .iter()
        .flat_map(sent_items)
        .flatten()
        .map(|it| it.0);
    names.filter(|it| !keys.contains(it.as_str())).collect()
}

pub fn without_attributes(sequence: &Sequence) -> Vec<Edit> {
    const PUTS_MAX: usize = 4;
    let names = other_names(sequence);
    let puts =
        Vec::from_iter(sequence.select(|it| it.input().has("Item") && !sequence.is_concurrent()));
    let mut edits = Vec::new();
    // One version of an item may need an attribute that the other does not.
    for (position, put) in puts
        .iter()
        .filter(|_| (2..=PUTS_MAX).contains(&puts.len()) && names.len() <= PUTS_MAX)
    {
        let pointers = names
            .iter()
            .map(|it| child("/Item", it))
            .filter(|it| put.input().has(it));
        edits.extend(pointers.map(|it| super::remove(*position, &it)));
    }
    edits.extend(
        names
            .into_iter()
            .map(|name| edit(move |it| each_item(it, &mut |item| drop(item.remove(&name))))),
    );
    edits
}

/// Gives the tables one key of the type S, in which distinct keys stay distinct. Failing that, it only drops one of two.
pub fn plain_keys(sequence: &Sequence) -> Vec<Edit> {
    let items = Vec::from_iter(sequence.iter().flat_map(sent_items));
    let mut edits = Vec::new();
    for definition in sequence.definitions() {
        let names = Vec::from_iter(step::key_names(definition).into_iter().map(str::to_owned));
        let mut keys = Vec::new();
        for key in items.iter().filter_map(|it| key_of(&names, it)) {
            if !keys.contains(&key) && keys.len() <= values::LETTERS.len() {
                keys.push(key);
            }
        }
        let is_plain = names.len() == 1
            && definition
                .list("AttributeDefinitions")
                .iter()
                .all(|it| it.is("AttributeType", "S"));
        if keys.len() <= values::LETTERS.len() && !is_plain {
            let letters = values::LETTERS.iter().map(|it| json!({ "S": it }));
            edits.push(with_one_key(
                names.clone(),
                0,
                Some(keys.into_iter().zip(letters).collect()),
            ));
        }
        let count = |names: &[String]| {
            BTreeSet::from_iter(items.iter().map(|it| json!(key_of(names, it)).to_string())).len()
        };
        for (kept, name) in names.chunks(1).enumerate() {
            if names.len() == 2 && count(name) == count(&names) {
                edits.push(with_one_key(names.clone(), kept, None));
            }
        }
    }
    edits
}

pub fn key_of(names: &[String], item: &Item) -> Option<Vec<Value>> {
    names.iter().map(|it| item.get(it).cloned()).collect()
}

fn with_one_key(
    names: Vec<String>,
    kept: usize,
    new_keys: Option<Vec<(Vec<Value>, Value)>>,
) -> Edit {
    edit(move |sequence| {
        let Some(hash) = names.get(kept) else {
            return;
        };
        each_item(sequence, &mut |item| {
            let key = key_of(&names, item);
            item.extend(
                new_keys
                    .iter()
                    .flatten()
                    .find(|it| Some(&it.0) == key.as_ref())
                    .map(|it| (hash.clone(), it.1.clone())),
            );
            item.retain(|name, _| name == hash || !names.contains(name));
        });
        for definition in sequence.iter_mut().filter_map(Step::definition_mut) {
            if step::key_names(definition) == names {
                definition.set(
                    "KeySchema",
                    json!([{ "AttributeName": hash, "KeyType": "HASH" }]),
                );
                prune_definitions(definition);
                each_in(definition, &["AttributeDefinitions"], &mut |it| {
                    if new_keys.is_some() && it.get("AttributeName").is_some_and(|it| it == hash) {
                        it.insert("AttributeType".to_owned(), "S".into());
                    }
                });
            }
        }
    })
}

pub fn plain_names(sequence: &Sequence) -> Vec<Edit> {
    let keys = sequence
        .definitions()
        .next()
        .map(step::key_names)
        .unwrap_or_default();
    let mut others = other_names(sequence);
    others.extend(
        sequence
            .iter()
            .flat_map(expressions::attribute_names)
            .filter(|it| !keys.contains(&it.as_str())),
    );
    let is_free = |name: &&str| !others.contains(*name) && !keys.contains(name);
    let unusual = others.iter().map(String::as_str).filter(|it| {
        !PLAIN_NAMES
            .iter()
            .skip(2)
            .take(others.len())
            .any(|plain| plain == it)
    });
    let of_keys = keys
        .iter()
        .copied()
        .zip(PLAIN_NAMES)
        .filter(|it| is_free(&it.1));
    let renamings = of_keys.chain(unusual.zip(PLAIN_NAMES.into_iter().skip(2).filter(is_free)));
    renamings
        .filter(|_| !sequence.is_scenario)
        .map(|(old, new)| renamed(old.to_owned(), new))
        .collect()
}

fn renamed(old: String, new: &'static str) -> Edit {
    edit(move |sequence| {
        each_item(sequence, &mut |item| {
            let value = item.remove(&old);
            item.extend(value.map(|it| (new.to_owned(), it)));
        });
        for step in &mut sequence.steps {
            expressions::rename(step, &old, new);
            let holders = [
                "KeySchema",
                "AttributeDefinitions",
                "ExpressionAttributeNames",
            ];
            for part in step.parts_mut() {
                each_in(part, &holders, &mut |names| {
                    let uses = names.values_mut().filter(|it| **it == old);
                    uses.for_each(|it| *it = new.into());
                });
            }
        }
    })
}
