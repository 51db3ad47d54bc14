//! Items as plain JSON values, so that tests stay short: `{"pk": "a", "v": 1}` instead of
//! `{"pk": {"S": "a"}, "v": {"N": "1"}}`. Values that plain JSON cannot express are written in wire format, inside an
//! object with the single member `wire`: `{"wire": {"B": "AAE="}}`.

use serde_json::{Map, Value, json};

/// Converts a plain JSON item to DynamoDB JSON by adding the type tags.
pub fn wire_item(item: &Value) -> Value {
    let members = item.as_object().unwrap();
    let wire_members = members
        .iter()
        .map(|(name, value)| (name.clone(), wire(value)));
    Value::Object(wire_members.collect::<Map<_, _>>())
}

/// Converts a plain JSON value to DynamoDB JSON.
fn wire(value: &Value) -> Value {
    match value {
        Value::Null => json!({"NULL": true}),
        Value::Bool(value) => json!({"BOOL": value}),
        Value::Number(number) => json!({"N": number.to_string()}),
        Value::String(text) => json!({"S": text}),
        Value::Array(list) => json!({"L": list.iter().map(wire).collect::<Vec<_>>()}),
        Value::Object(members) => match members.get("wire") {
            Some(wire_value) => wire_value.clone(),
            None => json!({"M": wire_item(value)}),
        },
    }
}

/// Converts a wire item to plain JSON by removing the type tags.
pub fn plain(item: &Value) -> Value {
    let members = item.as_object().unwrap();
    let plain = members
        .iter()
        .map(|(name, value)| (name.clone(), plain_value(value)));
    Value::Object(plain.collect::<Map<_, _>>())
}

fn plain_value(wire_value: &Value) -> Value {
    let (kind, value) = wire_value.as_object().unwrap().iter().next().unwrap();
    match kind.as_str() {
        "NULL" => Value::Null,
        "BOOL" | "S" => value.clone(),
        "N" => match value.as_str().unwrap().parse::<i64>() {
            Ok(number) => json!(number),
            Err(_) => json!({"wire": wire_value}),
        },
        "L" => value.as_array().unwrap().iter().map(plain_value).collect(),
        "M" => plain(value),
        _ => json!({"wire": wire_value}),
    }
}
