//! Finds the items and keys in a sequence's steps, so that a shrinking pass can change them in requests and assertions
//! alike.
//!
//! For example, a pass that renames an attribute has to rename it in each PutItem and in the items that the last step
//! expects. It gives [`visit_items`] a function that changes one item.

use serde_json::{Map, Value};

use crate::json::Json;
use crate::sequence::Sequence;
use crate::step::Step;

/// An item or a key in DynamoDB JSON.
pub type Item = Map<String, Value>;

/// The fields that hold an item, a key, or a list of those.
const ITEM_FIELDS: [&str; 5] = ["Item", "Key", "Keys", "ExclusiveStartKey", "$item"];

/// Visits the objects that the fields with these names hold, alone or in a list, at any depth of a value.
pub fn visit_objects_in(value: &mut Value, field_names: &[&str], visit: &mut dyn FnMut(&mut Item)) {
    match value {
        Value::Array(list) => {
            for element in list {
                visit_objects_in(element, field_names, visit);
            }
        }
        Value::Object(fields) => {
            for (name, inner) in fields {
                // A response pattern wraps the item in `{"$item": ...}`, so descend into it instead of visiting the
                // wrapper.
                let holds_objects = field_names.contains(&name.as_str()) && !inner.has("$item");
                match inner {
                    Value::Object(item) if holds_objects => visit(item),
                    Value::Array(items) if holds_objects => visit_each(items, visit),
                    _ => visit_objects_in(inner, field_names, visit),
                }
            }
        }
        _ => {}
    }
}

fn visit_each(items: &mut [Value], visit: &mut dyn FnMut(&mut Item)) {
    for item in items.iter_mut().filter_map(Value::as_object_mut) {
        visit(item);
    }
}

/// Visits every item and key that a sequence sends or expects.
pub fn visit_items(sequence: &mut Sequence, visit: &mut dyn FnMut(&mut Item)) {
    for step in &mut sequence.steps {
        // The step's lists of expected items (`are`, `contain` and `lack`) are taken out and visited directly.
        // Otherwise the search by field name would mistake an attribute called `Item` for a field of a request.
        let mut lists = step.take_lists();
        // Everything else in the step has its items in fields with known names.
        for part in step.json_values_mut() {
            visit_objects_in(part, &ITEM_FIELDS, visit);
        }
        for items in [&mut lists.are, &mut lists.contain, &mut lists.lack] {
            visit_each(items.as_deref_mut().unwrap_or_default(), visit);
        }
        step.set_lists(lists);
    }
    // The *subject* is the wrong item that the shrunk case must still show. It has to follow each change of a key or a
    // name.
    if let Some(subject) = &mut sequence.subject {
        visit(&mut subject.key);
        if let Some(attribute) = &mut subject.attribute {
            visit(attribute);
        }
    }
}

/// The items and keys that a step sends.
pub fn sent_items(step: &Step) -> Vec<Item> {
    // The search needs a mutable value, so it runs on a copy.
    let mut sent = Value::from(step.sent());
    let mut items = Vec::new();
    visit_objects_in(&mut sent, &ITEM_FIELDS, &mut |item| {
        items.push(std::mem::take(item));
    });
    items
}

/// The name and the value of each attribute that a sequence sends.
pub fn sent_attributes(sequence: &Sequence) -> impl Iterator<Item = (String, Value)> {
    sequence.iter().flat_map(sent_items).flatten()
}
