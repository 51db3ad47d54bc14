//! Shrinking passes that remove or rename an attribute in all items at once. They are listed in `edit::PASSES`.
//!
//! A *scenario* is a handwritten case for one rule of DynamoDB.

use std::collections::BTreeSet;

use super::items::{each_in, each_item, sent_attributes};
use super::{Edit, edit, expressions, remove};
use crate::json::{Json, child};
use crate::sequence::Sequence;
use crate::step;

const PLAIN_KEY_NAMES: [&str; 2] = ["pk", "sk"];
const PLAIN_NAMES: [&str; 6] = ["a", "b", "c", "d", "e", "f"];
/// With at most this many puts and attributes, the pass also tries to remove each attribute from each put separately.
const FEW: usize = 4;
/// The fields of a request whose objects have names of attributes as their values.
const FIELDS_WITH_NAMES: [&str; 3] = [
    "KeySchema",
    "AttributeDefinitions",
    "ExpressionAttributeNames",
];

/// The names of the attributes that are sent, and are in no table's key.
fn non_key_names(sequence: &Sequence) -> BTreeSet<String> {
    let keys = BTreeSet::from_iter(sequence.definitions().flat_map(step::key_names));
    let names = sent_attributes(sequence).map(|(name, _)| name);
    names.filter(|name| !keys.contains(name.as_str())).collect()
}

pub fn without_attributes(sequence: &Sequence) -> Vec<Edit> {
    let names = non_key_names(sequence);
    let puts = Vec::from_iter(sequence.select(|step| step.input().has("Item")));
    let mut edits = Vec::new();
    // One version of an item may need an attribute that the other does not.
    if (2..=FEW).contains(&puts.len()) && names.len() <= FEW && !sequence.is_concurrent() {
        for (position, put) in puts {
            let pointers = names.iter().map(|name| child("/Item", name));
            for pointer in pointers.filter(|it| put.input().has(it)) {
                edits.push(remove(position, &pointer));
            }
        }
    }
    edits.extend(names.into_iter().map(without_attribute));
    edits
}

fn without_attribute(name: String) -> Edit {
    edit(move |sequence| {
        each_item(sequence, &mut |item| {
            item.remove(&name);
        });
    })
}

/// Renames the keys to `pk` and `sk`, and the other attributes to `a`, `b` and so on. A scenario keeps the names that its author chose.
pub fn plain_names(sequence: &Sequence) -> Vec<Edit> {
    if sequence.is_scenario {
        return Vec::new();
    }
    let first_table = sequence.definitions().next();
    let keys = first_table.map(step::key_names).unwrap_or_default();
    let mut others = non_key_names(sequence);
    let in_expressions = sequence.iter().flat_map(expressions::attribute_names);
    others.extend(in_expressions.filter(|name| !keys.contains(&name.as_str())));
    let is_free = |name: &&str| !others.contains(*name) && !keys.contains(name);

    let mut edits = Vec::new();
    for (old, new) in keys
        .iter()
        .zip(PLAIN_KEY_NAMES.into_iter().chain(PLAIN_NAMES))
    {
        if is_free(&new) {
            edits.push(renamed((*old).to_owned(), new));
        }
    }
    let wanted = Vec::from_iter(PLAIN_NAMES.into_iter().take(others.len()));
    let unusual = others
        .iter()
        .filter(|name| !wanted.contains(&name.as_str()));
    for (old, new) in unusual.zip(PLAIN_NAMES.into_iter().filter(is_free)) {
        edits.push(renamed(old.clone(), new));
    }
    edits
}

/// Renames an attribute in items, expressions and the definitions of tables.
fn renamed(old: String, new: &'static str) -> Edit {
    edit(move |sequence| {
        each_item(sequence, &mut |item| {
            if let Some(value) = item.remove(&old) {
                item.insert(new.to_owned(), value);
            }
        });
        for step in &mut sequence.steps {
            expressions::rename(step, &old, new);
            for part in step.parts_mut() {
                each_in(part, &FIELDS_WITH_NAMES, &mut |object| {
                    for name in object.values_mut().filter(|it| **it == old) {
                        *name = new.into();
                    }
                });
            }
        }
    })
}
