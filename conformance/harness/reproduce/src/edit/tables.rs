//! Shrinking passes that remove indexes and simplify the definitions of tables. They are listed in `edit::PASSES`.
//!
//! The *definition* of a table is the body of its CreateTable, or the `TableCreationParameters` of its ImportTable.

use std::collections::BTreeSet;

use lookback_client::Operation::UpdateTable;
use lookback_sequence::json::{Json, any_string, child};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Step};
use serde_json::{Value, json};

use super::{Edit, both, edit_step, remove_part};

const INDEX_LISTS: [&str; 2] = ["GlobalSecondaryIndexes", "LocalSecondaryIndexes"];

/// Removes the definitions of attributes that are in no key of a table or its indexes.
pub fn prune_definitions(table: &mut Value) {
    let indexes = INDEX_LISTS.iter().flat_map(|list| table.list(list));
    let key_names = indexes.chain([&*table]).flat_map(step::key_names);
    let used = BTreeSet::from_iter(key_names.map(str::to_owned));
    if let Some(Value::Array(attributes)) = table.get_mut("AttributeDefinitions") {
        attributes.retain(|attribute| used.iter().any(|name| attribute.is("AttributeName", name)));
    }
}

/// The JSON pointers to the indexes of the table that a step defines, such as `/GlobalSecondaryIndexes/0`.
fn index_pointers(step: &Step) -> Vec<String> {
    let Some(table) = step.definition_pointer() else {
        return Vec::new();
    };
    let mut pointers = Vec::new();
    for list in INDEX_LISTS.map(|name| child(table, name)) {
        let count = step.input().list(&list).len();
        pointers.extend((0..count).map(|index| format!("{list}/{index}")));
    }
    pointers
}

/// A change of a table's definition, followed by the removal of the attributes that it leaves unused.
fn then_prune(position: usize, change: Edit) -> Edit {
    let prune = edit_step(position, |step| {
        if let Some(table) = step.definition_mut() {
            prune_definitions(table);
        }
    });
    both(change, prune)
}

/// One edit for each index of a table that is created or imported.
pub fn without_indexes(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.iter().enumerate() {
        for index in index_pointers(step) {
            edits.push(then_prune(position, remove_part(position, &index)));
        }
    }
    edits
}

/// Switches tables to on-demand billing, reduces key schemas to one attribute, simplifies projections, and removes
/// unused attribute definitions.
pub fn simpler_definitions(sequence: &Sequence) -> Vec<Edit> {
    // A case that was written by hand keeps its definitions, because the rule that it tests may depend on them.
    if sequence.is_handwritten {
        return Vec::new();
    }
    let mut edits: Vec<Edit> = vec![Box::new(make_all_on_demand)];
    for (position, step) in sequence.iter().enumerate() {
        edits.extend(simpler_keys_and_projections(position, step));
    }
    for (position, step) in sequence.iter().enumerate() {
        edits.extend(without_unused_attributes(position, step));
    }
    edits
}

/// The edits for the table that a step defines. For each key attribute of the table or of an index, one makes it the
/// only key. For each index, one projects all attributes, and another only the keys if the index lists further
/// attributes.
fn simpler_keys_and_projections(position: usize, step: &Step) -> Vec<Edit> {
    let Some(table) = step.definition_pointer() else {
        return Vec::new();
    };
    let indexes = index_pointers(step);
    let mut edits = Vec::new();
    for table_or_index in indexes.iter().map(String::as_str).chain([table]) {
        for name in step::key_names(step.input().at(table_or_index)) {
            let schema = json!([{ "AttributeName": name, "KeyType": "HASH" }]);
            edits.push(with_field(position, table_or_index, "KeySchema", schema));
        }
    }
    for index in &indexes {
        edits.push(with_projection(position, index, "ALL"));
        if step.input().at(index).has("/Projection/NonKeyAttributes") {
            edits.push(with_projection(position, index, "KEYS_ONLY"));
        }
    }
    edits
}

fn with_projection(position: usize, index_pointer: &str, kind: &str) -> Edit {
    let projection = json!({ "ProjectionType": kind });
    with_field(position, index_pointer, "Projection", projection)
}

/// Sets a field of the table or the index at the pointer `table_or_index`.
fn with_field(position: usize, table_or_index: &str, field: &'static str, value: Value) -> Edit {
    let table_or_index = table_or_index.to_owned();
    let set = edit_step(position, move |step| {
        if let Some(fields) = step.input_mut(&table_or_index) {
            fields.set(field, value.clone());
        }
    });
    then_prune(position, set)
}

/// Removes the attributes that an UpdateTable defines, and that none of its new indexes uses.
fn without_unused_attributes(position: usize, step: &Step) -> Vec<Edit> {
    let updates = step.input().at("GlobalSecondaryIndexUpdates");
    if !updates.is_array() {
        return Vec::new();
    }
    let mut edits = Vec::new();
    for (index, attribute) in step.input().list("AttributeDefinitions").iter().enumerate() {
        if !any_string(updates, |name| attribute.is("AttributeName", name)) {
            let pointer = format!("/AttributeDefinitions/{index}");
            edits.push(remove_part(position, &pointer));
        }
    }
    edits
}

/// An [`Edit`] that switches all tables to on-demand billing. It is a single edit for all steps, because an on-demand
/// table rejects any throughput that is left on an index or in an UpdateTable. The position of an UpdateTable with
/// nothing left to do is added to `removed`.
fn make_all_on_demand(sequence: &mut Sequence, removed: &mut BTreeSet<usize>) {
    for (position, step) in sequence.iter_mut().enumerate() {
        if let Some(table) = step.definition_mut() {
            remove_throughput(table);
            table.set("BillingMode", "PAY_PER_REQUEST");
        } else if step.calls(UpdateTable)
            && let Some(update) = step.input_mut("")
        {
            remove_throughput(update);
            update.unset("BillingMode");
            let changes_nothing = update.fields("").all(|(name, _)| name == "TableName");
            if changes_nothing {
                removed.insert(position);
            }
        }
    }
}

fn remove_throughput(value: &mut Value) {
    value.unset("ProvisionedThroughput");
    match value {
        Value::Array(list) => list.iter_mut().for_each(remove_throughput),
        Value::Object(fields) => fields.values_mut().for_each(remove_throughput),
        _ => {}
    }
}
