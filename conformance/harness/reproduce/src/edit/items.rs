//! Finds the items and keys in a sequence's steps, so that a shrinking pass can change them in requests and assertions alike.

use serde_json::{Map, Value};

use crate::json::Json;
use crate::sequence::Sequence;
use crate::step::Step;

pub type Item = Map<String, Value>;

/// The fields that hold an item, a key, or a list of those.
const ITEM_FIELDS: [&str; 5] = ["Item", "Key", "Keys", "ExclusiveStartKey", "$item"];

/// Visits the objects that the fields with these names hold, alone or in a list, at any depth of a value.
pub fn each_in(value: &mut Value, field_names: &[&str], visit: &mut dyn FnMut(&mut Item)) {
    match value {
        Value::Array(list) => {
            for element in list {
                each_in(element, field_names, visit);
            }
        }
        Value::Object(fields) => {
            for (name, inner) in fields {
                // A response pattern wraps the item in `{"$item": ...}`, so descend into it instead of visiting the wrapper.
                let holds_objects = field_names.contains(&name.as_str()) && !inner.has("$item");
                match inner {
                    Value::Object(item) if holds_objects => visit(item),
                    Value::Array(items) if holds_objects => each_of(items, visit),
                    _ => each_in(inner, field_names, visit),
                }
            }
        }
        _ => {}
    }
}

fn each_of(items: &mut [Value], visit: &mut dyn FnMut(&mut Item)) {
    for item in items.iter_mut().filter_map(Value::as_object_mut) {
        visit(item);
    }
}

/// Visits every item and key that a sequence sends or expects.
pub fn each_item(sequence: &mut Sequence, visit: &mut dyn FnMut(&mut Item)) {
    for step in &mut sequence.steps {
        // The lists are taken out, so that the search does not mistake an attribute called `Item` for a field.
        let mut lists = step.take_lists();
        for part in step.parts_mut() {
            each_in(part, &ITEM_FIELDS, visit);
        }
        for items in [&mut lists.are, &mut lists.contain, &mut lists.lack] {
            each_of(items.as_deref_mut().unwrap_or_default(), visit);
        }
        step.set_lists(lists);
    }
    if let Some(subject) = &mut sequence.subject {
        visit(&mut subject.key);
        if let Some(attribute) = &mut subject.attribute {
            visit(attribute);
        }
    }
}

/// The items and keys that a step sends.
pub fn sent_items(step: &Step) -> Vec<Item> {
    let mut sent = Value::from(step.sent());
    let mut items = Vec::new();
    each_in(&mut sent, &ITEM_FIELDS, &mut |item| {
        items.push(std::mem::take(item));
    });
    items
}

/// The name and the value of each attribute that a sequence sends.
pub fn sent_attributes(sequence: &Sequence) -> impl Iterator<Item = (String, Value)> {
    sequence.iter().flat_map(sent_items).flatten()
}
