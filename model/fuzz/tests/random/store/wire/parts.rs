//! Builds the request for a write of one item, either with expressions or with DynamoDB's legacy parameters.

use serde_json::{Map, Value, json};

use super::{item_json, key_json, number, table_name};
use crate::store::{Action, Condition, ItemWrite};

/// An attribute that no item has.
const MISSING_ATTRIBUTE: &str = "never-there";

/// The name of the DynamoDB operation that performs a write on its own.
pub(super) fn operation(item_write: &ItemWrite) -> &'static str {
    match item_write.action {
        Action::Put(_) => "PutItem",
        Action::Delete => "DeleteItem",
        Action::Check => unreachable!("only in transactions"),
        Action::Add(_) => "UpdateItem",
    }
}

pub(super) fn transaction_action_name(item_write: &ItemWrite) -> &'static str {
    match item_write.action {
        Action::Put(_) => "Put",
        Action::Delete => "Delete",
        Action::Check => "ConditionCheck",
        Action::Add(_) => "Update",
    }
}

/// The table and the item or key of a write.
fn base_request(item_write: &ItemWrite) -> Value {
    let table = table_name(item_write.key.table);
    match item_write.action {
        Action::Put(body) => json!({"TableName": table, "Item": item_json(item_write.key, body)}),
        _ => json!({"TableName": table, "Key": key_json(item_write.key)}),
    }
}

/// The request for a write, with expressions.
pub(super) fn with_expressions(item_write: &ItemWrite) -> Value {
    let mut input = base_request(item_write);
    let mut values = Map::new();
    if let Action::Add(amount) = item_write.action {
        input["UpdateExpression"] = json!("ADD n :by");
        values.insert(":by".to_owned(), number(amount));
    }
    if let Some(condition) = item_write.condition {
        input["ConditionExpression"] = json!(match condition {
            Condition::Absent => "attribute_not_exists(pk)",
            Condition::Present => "attribute_exists(pk)",
            Condition::HasV(v) => {
                values.insert(":v".to_owned(), number(v));
                "v = :v"
            }
        });
    }
    if !values.is_empty() {
        input["ExpressionAttributeValues"] = Value::Object(values);
    }
    input
}

/// The request for a write, with legacy parameters. `form` selects one of several equivalent spellings.
pub(super) fn with_legacy_parameters(item_write: &ItemWrite, form: u64) -> Value {
    let mut input = base_request(item_write);
    if let Action::Add(amount) = item_write.action {
        let mut updates = json!({"n": {"Action": "ADD", "Value": number(amount)}});
        if form.is_multiple_of(2) {
            updates[MISSING_ATTRIBUTE] = json!({"Action": "DELETE"});
        }
        input["AttributeUpdates"] = updates;
    }
    let Some(condition) = item_write.condition else {
        return input;
    };
    let (name, short_form, long_form) = match condition {
        Condition::Absent => ("pk", json!({"Exists": false}), comparison("NULL", &[])),
        Condition::Present => {
            let begins_with = comparison("BEGINS_WITH", &[json!({"S": "p"})]);
            ("pk", begins_with, comparison("NOT_NULL", &[]))
        }
        Condition::HasV(v) => {
            let value = json!({"Value": number(v)});
            ("v", value, comparison("EQ", &[number(v)]))
        }
    };
    let (condition, operator) = match form % 4 {
        0 => (json!({name: short_form}), None),
        1 => (json!({name: long_form}), None),
        2 => {
            let always_true = json!({"Exists": false});
            (json!({name: short_form, MISSING_ATTRIBUTE: always_true}), Some("AND"))
        }
        _ => {
            let always_false = comparison("NOT_NULL", &[]);
            (json!({name: long_form, MISSING_ATTRIBUTE: always_false}), Some("OR"))
        }
    };
    input["Expected"] = condition;
    if let Some(operator) = operator {
        input["ConditionalOperator"] = json!(operator);
    }
    input
}

/// The legacy KeyConditions of a Query of partition `pk`.
pub(super) fn key_conditions(pk: u8) -> Value {
    json!({"pk": comparison("EQ", &[json!({"S": format!("p{pk}")})])})
}

fn comparison(operator: &str, values: &[Value]) -> Value {
    json!({"ComparisonOperator": operator, "AttributeValueList": values})
}
