//! Finds attribute values in a case that lack a DynamoDB type descriptor.

use lookback_protocol::value::AttributeValue;
use serde_json::{Map, Value};

use super::generated;
use crate::program::{Action, Program, flattened};

/// The names of attributes that lack a type descriptor, such as `S`, in the initial tables and `items` steps of a case.
pub fn untyped(program: &Program) -> Vec<&str> {
    let mut items = Vec::from_iter(program.tables.values().flat_map(|table| &table.items));
    for step in flattened(&program.steps) {
        if let Action::Items(step) = step
            && generated::data_reference(step.are.as_ref()).is_none()
            && !step.is_of_itself()
        {
            let lists = [&step.are, &step.contain, &step.lack].into_iter().flatten();
            items.extend(lists.flatten().filter_map(Value::as_object));
        }
    }
    items.into_iter().flat_map(untyped_attributes).collect()
}

fn untyped_attributes(item: &Map<String, Value>) -> impl Iterator<Item = &str> {
    let untyped = item.iter().filter(|(_, value)| !is_typed(value));
    untyped.map(|(name, _)| name.as_str())
}

/// Whether a value has a type descriptor. `${name}` variables and `$` operators are accepted: their value is not known
/// yet.
fn is_typed(value: &Value) -> bool {
    match value {
        Value::Object(fields) => {
            fields.keys().all(|name| name.starts_with('$') || AttributeValue::DESCRIPTORS.contains(&name.as_str()))
        }
        Value::String(text) => text.contains("${"),
        _ => false,
    }
}
