//! DynamoDB's legacy parameters, which predate expressions.

mod expected;
mod invalid;
mod reads;
mod updates;
mod witnesses;

use serde_json::{Value, json};

use crate::script::{Script, key};

const CONDITION_FAILED: &str = "ConditionalCheckFailedException";

/// UpdateItem of `a` with these AttributeUpdates.
fn update(updates: Value) -> Value {
    json!({"TableName": "t", "Key": key("a"), "AttributeUpdates": updates})
}

fn add_one() -> Value {
    update(json!({"v": {"Action": "ADD", "Value": {"N": "1"}}}))
}

/// A history in which `a` has these attributes besides its key.
fn script_with_item(attributes: Value) -> Script {
    let mut script = Script::new();
    let input = json!({"TableName": "t", "Item": with_key(attributes)});
    script.call(1, 2, "PutItem", input, json!({}));
    script
}

fn with_key(attributes: Value) -> Value {
    let mut item = key("a");
    for (name, value) in attributes.as_object().unwrap() {
        item[name] = value.clone();
    }
    item
}

/// Appends a strong read of `a` that returns these attributes besides its key.
fn add_strong_read(script: &mut Script, from_ms: i64, attributes: Option<Value>) {
    let input = json!({"TableName": "t", "Key": key("a"), "ConsistentRead": true});
    let out = match attributes {
        Some(attributes) => json!({"Item": with_key(attributes)}),
        None => json!({}),
    };
    script.call(from_ms, from_ms + 1, "GetItem", input, out);
}

/// Asserts that the history passes, without any remarks from the checker.
#[track_caller]
fn assert_clean_pass(script: &Script) {
    let verdict = script.judge("dynamodb");
    assert!(verdict.is_pass() && verdict.remarks.is_empty(), "{verdict:#?}");
}

#[track_caller]
fn assert_one_violation(script: &Script) {
    assert_eq!(script.violations("dynamodb").len(), 1);
}
