//! Request parameters as expressions or in DynamoDB's legacy notation (`Expected`, `AttributeUpdates`).

use serde_json::{Value, json};

use super::PutCondition;

/// Copies the members of the JSON object `members` into `input`.
pub(super) fn set_members(input: &mut Value, members: Value) {
    for (name, member) in members.as_object().unwrap() {
        input[name] = member.clone();
    }
}

/// An update that adds one.
pub(super) fn addition(legacy: bool) -> Value {
    let one = json!({"N": "1"});
    match legacy {
        true => json!({"AttributeUpdates": {"v": {"Action": "ADD", "Value": one}}}),
        false => {
            json!({"UpdateExpression": "ADD v :one", "ExpressionAttributeValues": {":one": one}})
        }
    }
}

/// The condition of a put.
pub(super) fn condition(put_condition: PutCondition, legacy: bool) -> Value {
    let n = |value: u8| json!({"N": value.to_string()});
    match (put_condition, legacy) {
        (PutCondition::Absent, true) => json!({"Expected": {"pk": {"Exists": false}}}),
        (PutCondition::Absent, false) => json!({"ConditionExpression": "attribute_not_exists(pk)"}),
        (PutCondition::Has(value), true) => json!({
            "Expected": {"v": {"Value": n(value)}, "pk": {"ComparisonOperator": "NOT_NULL"}},
            "ConditionalOperator": "AND",
        }),
        (PutCondition::Has(value), false) => json!({
            "ConditionExpression": "v = :v", "ExpressionAttributeValues": {":v": n(value)},
        }),
        (PutCondition::AbsentOrHas(value), true) => json!({
            "Expected": {
                "v": {"ComparisonOperator": "EQ", "AttributeValueList": [n(value)]},
                "pk": {"ComparisonOperator": "NULL"},
            },
            "ConditionalOperator": "OR",
        }),
        (PutCondition::AbsentOrHas(value), false) => json!({
            "ConditionExpression": "attribute_not_exists(pk) OR v = :v",
            "ExpressionAttributeValues": {":v": n(value)},
        }),
    }
}
