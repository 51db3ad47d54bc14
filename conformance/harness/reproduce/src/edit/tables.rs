//! Makes the definitions of tables and indexes plainer.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{Edit, both, edit_step, remove};
use crate::json::{Json, any_string, child};
use crate::sequence::Sequence;
use crate::step::{self, Step};

const INDEX_LISTS: [&str; 2] = ["GlobalSecondaryIndexes", "LocalSecondaryIndexes"];

/// Removes the definitions of attributes that are in no key.
pub fn prune_definitions(definition: &mut Value) {
    let owners = INDEX_LISTS
        .iter()
        .flat_map(|it| definition.list(it))
        .chain([&*definition]);
    let used = BTreeSet::from_iter(owners.flat_map(step::key_names).map(str::to_owned));
    if let Some(Value::Array(attributes)) = definition.get_mut("AttributeDefinitions") {
        attributes.retain(|it| used.iter().any(|name| it.is("AttributeName", name)));
    }
}

/// The position of each step that defines a table, with the pointers to that definition and to each of its indexes.
fn definitions(sequence: &Sequence) -> impl Iterator<Item = (usize, &'static str, Vec<String>)> {
    let steps = sequence.iter().enumerate();
    steps.filter_map(|(position, step)| {
        let pointer = step.definition_pointer()?;
        let lists = INDEX_LISTS.map(|it| child(pointer, it)).into_iter();
        let indexes = lists.flat_map(|list| {
            (0..step.input().list(&list).len()).map(move |it| format!("{list}/{it}"))
        });
        Some((position, pointer, indexes.collect()))
    })
}

fn pruned(position: usize, change: Edit) -> Edit {
    both(
        change,
        edit_step(position, |it| {
            it.definition_mut().into_iter().for_each(prune_definitions)
        }),
    )
}

pub fn without_indexes(sequence: &Sequence) -> Vec<Edit> {
    let edits = definitions(sequence).flat_map(|(position, _, indexes)| {
        let indexes = indexes.into_iter();
        indexes.map(move |it| pruned(position, remove(position, &it)))
    });
    edits.collect()
}

/// Makes tables on demand, gives each key one attribute, and drops projections and unused definitions.
pub fn plainer(sequence: &Sequence) -> Vec<Edit> {
    let mut edits: Vec<Edit> = vec![Box::new(|sequence, removed| {
        for (position, step) in sequence.iter_mut().enumerate() {
            removed.extend((!on_demand(step)).then_some(position));
        }
    })];
    for (position, pointer, indexes) in definitions(sequence) {
        let mut set = |owner: &str, field: &'static str, value: Value| {
            let owner = owner.to_owned();
            let set = edit_step(position, move |step| {
                if let Some(owner) = step.input_mut(&owner) {
                    owner.set(field, value.clone());
                }
            });
            edits.push(pruned(position, set));
        };
        let input = sequence
            .steps
            .get(position)
            .map_or(&Value::Null, Step::input);
        for owner in indexes.iter().map(String::as_str).chain([pointer]) {
            for name in step::key_names(input.at(owner)) {
                let schema = json!([{ "AttributeName": name, "KeyType": "HASH" }]);
                set(owner, "KeySchema", schema);
            }
        }
        for index in &indexes {
            set(index, "Projection", json!({ "ProjectionType": "ALL" }));
            if input.at(index).has("/Projection/NonKeyAttributes") {
                set(
                    index,
                    "Projection",
                    json!({ "ProjectionType": "KEYS_ONLY" }),
                );
            }
        }
    }
    for (position, step) in sequence.iter().enumerate() {
        let updates = step.input().at("GlobalSecondaryIndexUpdates");
        let attributes = step.input().list("AttributeDefinitions").iter().enumerate();
        let unused = attributes.filter(|(_, attribute)| {
            updates.is_array() && !any_string(updates, |it| attribute.is("AttributeName", it))
        });
        edits.extend(unused.map(|it| remove(position, &format!("/AttributeDefinitions/{}", it.0))));
    }
    edits.retain(|_| !sequence.is_scenario);
    edits
}

/// The billing mode of a table and the throughput of its indexes have to change together. Returns whether the step still does anything.
fn on_demand(step: &mut Step) -> bool {
    fn without_throughput(value: &mut Value) {
        value.unset("ProvisionedThroughput");
        match value {
            Value::Array(list) => list.iter_mut().for_each(without_throughput),
            Value::Object(fields) => fields.values_mut().for_each(without_throughput),
            _ => {}
        }
    }
    let is_update = step.calls("UpdateTable");
    let pointer = step.definition_pointer().or(is_update.then_some(""));
    let Some(fields) = pointer.and_then(|it| step.input_mut(it)) else {
        return true;
    };
    without_throughput(fields);
    match is_update {
        true => drop(fields.unset("BillingMode")),
        false => fields.set("BillingMode", "PAY_PER_REQUEST"),
    }
    fields.fields("").any(|it| it.0 != "TableName")
}
