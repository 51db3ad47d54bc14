//! Finds attribute values in a case that lack a DynamoDB type descriptor.

use lookback_protocol::value::AttributeValue;
use serde_json::{Map, Value};

use super::{Case, Step, generated};

/// The names of attributes that lack a type descriptor, such as `S`, in the initial tables and `items` steps of a case.
pub(crate) fn untyped(case: &Case) -> Vec<&str> {
    let mut found: Vec<&str> = case
        .tables
        .values()
        .flat_map(|table| &table.items)
        .flat_map(untyped_attributes)
        .collect();
    collect_untyped(&case.steps, &mut found);
    found
}

fn collect_untyped<'c>(steps: &'c [Step], found: &mut Vec<&'c str>) {
    for step in steps {
        match step {
            Step::Items(step)
                if generated::data_reference(step.are.as_ref()).is_none()
                    && !step.is_of_itself() =>
            {
                let lists = [&step.are, &step.contain, &step.lack];
                let items = lists.into_iter().flatten().flatten();
                found.extend(
                    items
                        .filter_map(Value::as_object)
                        .flat_map(untyped_attributes),
                );
            }
            Step::Each(each) => collect_untyped(&each.steps, found),
            _ => {}
        }
    }
}

fn untyped_attributes(item: &Map<String, Value>) -> impl Iterator<Item = &str> {
    let untyped = item.iter().filter(|(_, value)| !is_typed(value));
    untyped.map(|(name, _)| name.as_str())
}

/// Whether a value has a type descriptor. `${name}` variables and `$` operators are accepted: their value is not known yet.
fn is_typed(value: &Value) -> bool {
    match value {
        Value::Object(members) => members.keys().all(|name| {
            name.starts_with('$') || AttributeValue::DESCRIPTORS.contains(&name.as_str())
        }),
        Value::String(text) => text.contains("${"),
        _ => false,
    }
}
