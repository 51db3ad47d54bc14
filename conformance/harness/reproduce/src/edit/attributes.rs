//! Shrinking passes that remove or rename an attribute in all items at once. They are listed in `edit::PASSES`.

use std::collections::BTreeSet;

use lookback_sequence::items::{sent_attributes, visit_items, visit_objects_in};
use lookback_sequence::json::{Json, child};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step;
use serde_json::Value;

use super::{Edit, edit, expressions, remove_part};

const SHORT_KEY_NAMES: [&str; 2] = ["pk", "sk"];
const SHORT_NAMES: [&str; 6] = ["a", "b", "c", "d", "e", "f"];
/// With at most this many puts and attributes, the pass also tries to remove each attribute from each put separately.
const FEW: usize = 4;
/// The fields of a request whose objects have names of attributes as their values.
const FIELDS_WITH_NAMES: [&str; 3] = ["KeySchema", "AttributeDefinitions", "ExpressionAttributeNames"];

/// The names of the attributes that are sent, and are in no table's key.
fn non_key_names(sequence: &Sequence) -> BTreeSet<String> {
    let keys = BTreeSet::from_iter(sequence.definitions().flat_map(step::key_names));
    let names = sent_attributes(sequence).map(|(name, _)| name);
    names.filter(|name| !keys.contains(name.as_str())).collect()
}

/// Removes each attribute that is in no key. A small case first gets edits that remove it from a single PutItem,
/// because one version of an item may need an attribute that another does not.
pub fn without_attributes(sequence: &Sequence) -> Vec<Edit> {
    let names = non_key_names(sequence);
    let puts = Vec::from_iter(sequence.select(|step| step.input().has("Item")));
    // With a single put, the edit for all items does the same.
    let has_few_puts = (2..=FEW).contains(&puts.len());
    let mut edits = Vec::new();
    // A race has to be run many times for each edit, so it gets only the edits for all items.
    if has_few_puts && names.len() <= FEW && !sequence.is_concurrent() {
        for (position, put) in puts {
            let pointers = names.iter().map(|name| child("/Item", name));
            for pointer in pointers.filter(|it| put.input().has(it)) {
                edits.push(remove_part(position, &pointer));
            }
        }
    }
    edits.extend(names.into_iter().map(without_attribute));
    edits
}

fn without_attribute(name: String) -> Edit {
    edit(move |sequence| {
        visit_items(sequence, &mut |item| {
            item.remove(&name);
        });
    })
}

/// Renames the keys of the first table to `pk` and `sk`, and the other attributes to `a`, `b` and so on, unless the
/// case is handwritten.
pub fn short_names(sequence: &Sequence) -> Vec<Edit> {
    if sequence.is_handwritten {
        return Vec::new();
    }
    let first_table = sequence.definitions().next();
    let keys = first_table.map(step::key_names).unwrap_or_default();
    let mut others = non_key_names(sequence);
    let in_expressions = sequence.iter().flat_map(expressions::attribute_names);
    others.extend(in_expressions.filter(|name| !keys.contains(&name.as_str())));
    let mut taken = others.clone();
    taken.extend(keys.iter().map(|key| (*key).to_owned()));

    let mut edits = renames_of_keys(&keys, &mut taken);
    edits.extend(renames_of_others(&others, &taken));
    edits
}

/// Gives each key the name of its position, unless that is `taken`, and adds the new names to `taken`. A case may test
/// a key schema with more than two attributes, whose further ones get `a`, `b` and so on.
fn renames_of_keys(keys: &[&str], taken: &mut BTreeSet<String>) -> Vec<Edit> {
    let new_names = SHORT_KEY_NAMES.into_iter().chain(SHORT_NAMES);
    let mut edits = Vec::new();
    for (old, new) in keys.iter().zip(new_names) {
        if taken.insert(new.to_owned()) {
            edits.push(renamed((*old).to_owned(), new));
        }
    }
    edits
}

/// Gives attributes the first short names that are not `taken`. Of `a`, `colour` and `f`, the first stays, and the
/// others become `b` and `c`: a short name stays only if it is among as many first ones as there are attributes.
fn renames_of_others(names: &BTreeSet<String>, taken: &BTreeSet<String>) -> Vec<Edit> {
    let names_that_stay = Vec::from_iter(SHORT_NAMES.into_iter().take(names.len()));
    let old_names = names.iter().filter(|name| !names_that_stay.contains(&name.as_str()));
    let new_names = SHORT_NAMES.into_iter().filter(|name| !taken.contains(*name));
    let pairs = old_names.zip(new_names);
    pairs.map(|(old, new)| renamed(old.clone(), new)).collect()
}

/// Renames an attribute in items, expressions and the definitions of tables.
fn renamed(old: String, new: &'static str) -> Edit {
    edit(move |sequence| {
        visit_items(sequence, &mut |item| {
            if let Some(value) = item.remove(&old) {
                item.insert(new.to_owned(), value);
            }
        });
        for step in &mut sequence.steps {
            expressions::rename(step, &old, new);
            for json in step.json_values_mut() {
                rename_in_schemas_and_placeholders(json, &old, new);
            }
        }
    })
}

fn rename_in_schemas_and_placeholders(json: &mut Value, old: &str, new: &str) {
    visit_objects_in(json, &FIELDS_WITH_NAMES, &mut |object| {
        for name in object.values_mut() {
            if name.as_str() == Some(old) {
                *name = new.into();
            }
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_new_name_of_a_third_key_is_not_given_again() {
        let others = BTreeSet::from(["colour".to_owned()]);
        let mut taken = others.clone();
        assert_eq!(renames_of_keys(&["x", "y", "z"], &mut taken).len(), 3);
        assert!(taken.contains("a"));
        taken.extend(["b", "c", "d", "e", "f"].map(str::to_owned));
        assert!(renames_of_others(&others, &taken).is_empty());
    }
}
