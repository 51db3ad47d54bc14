//! Builds conditional repair requests, which fail if the item has been written since the comparison.

use std::collections::BTreeSet;

use lookback_formats::laws::KeyNames;
use lookback_protocol::expression::EXPRESSION_BYTES_MAX;
use lookback_protocol::value::Item;
use serde_json::{Map, Value, json};

use super::RepairedSide;
use crate::lookup::{self, value_json};

/// The longest term of a condition, with its AND. [`ATTRIBUTES_MAX`] terms also stay within the limit on operators.
const TERM_BYTES_MAX: usize = "attribute_not_exists(#999) AND ".len();
/// How many attributes fit into one condition.
pub const ATTRIBUTES_MAX: usize = EXPRESSION_BYTES_MAX / TERM_BYTES_MAX;

/// The action of TransactWriteItems that puts an item back, unless its key has been written since.
pub fn put(table: &str, key: &KeyNames, expected: &Item) -> Value {
    json!({ "Put": {
        "TableName": table,
        "Item": lookup::json(expected),
        "ConditionExpression": "attribute_not_exists(#0)",
        "ExpressionAttributeNames": { "#0": key.hash },
    } })
}

/// The action that turns the item `found` into `expected`, or deletes it. `None` beyond [`ATTRIBUTES_MAX`].
///
/// A condition cannot demand that an item has no further attribute, only that it lacks attributes of given names. So
/// the condition also lists the names that other items have. A changed item is updated instead of replaced, so that a
/// new attribute of any other name survives.
pub fn change(side: &RepairedSide<'_>, key: &Value, expected: Option<&Item>, found: &Item) -> Option<Value> {
    let attributes = found.iter().chain(expected.into_iter().flat_map(Item::iter));
    let mut attributes = BTreeSet::from_iter(attributes.map(|(name, _)| name.as_str()));
    if attributes.len() > ATTRIBUTES_MAX {
        return None;
    }
    for name in &side.usual_names {
        if attributes.len() < ATTRIBUTES_MAX {
            attributes.insert(name);
        }
    }
    let (mut names, mut values) = (Map::new(), Map::new());
    let (mut conditions, mut set, mut remove) = (Vec::new(), Vec::new(), Vec::new());
    for (number, name) in attributes.into_iter().enumerate() {
        names.insert(format!("#{number}"), name.into());
        conditions.push(match found.get(name) {
            Some(value) => {
                values.insert(format!(":f{number}"), value_json(value));
                format!("#{number}=:f{number}")
            }
            None => format!("attribute_not_exists(#{number})"),
        });
        match expected.map(|it| it.get(name)) {
            Some(Some(value)) if found.get(name) != Some(value) => {
                values.insert(format!(":e{number}"), value_json(value));
                set.push(format!("#{number}=:e{number}"));
            }
            Some(None) if found.get(name).is_some() => remove.push(format!("#{number}")),
            _ => {}
        }
    }
    let sections = [("SET", set), ("REMOVE", remove)].into_iter();
    let sections = sections.filter(|(_, actions)| !actions.is_empty());
    let sections = sections.map(|(word, actions)| format!("{word} {}", actions.join(",")));
    let mut request = json!({
        "TableName": side.table_name,
        "Key": key,
        "ConditionExpression": conditions.join(" AND "),
        "ExpressionAttributeNames": names,
        "ExpressionAttributeValues": values,
    });
    if expected.is_none() {
        return Some(json!({ "Delete": request }));
    }
    let update = Vec::from_iter(sections).join(" ");
    request.as_object_mut()?.insert("UpdateExpression".to_owned(), update.into());
    Some(json!({ "Update": request }))
}
