//! Serialises a tiny history.

use lookback_checker::history::{self, History};
use serde_json::{Value, json};

use super::notation::{addition, condition, set_members};
use super::{EXPIRING, ItemState, Operation, PutCondition, PutOutcome, SECOND_US, TinyHistory};

fn key(item: usize) -> Value {
    let name = ["a", "b", "c"][item];
    json!({"pk": {"S": name}})
}

fn item_json(item: usize, value: u8) -> Value {
    let mut json = key(item);
    json["v"] = json!({"N": value.to_string()});
    // The 50 values from `EXPIRING` on encode expiry times; `x` is the time-to-live attribute.
    if (EXPIRING..EXPIRING + 50).contains(&value) {
        json["x"] = json!({"N": (value - EXPIRING).to_string()});
    }
    json
}

fn get_item_output(item: usize, state: ItemState) -> Value {
    match state {
        Some(value) => json!({"Item": item_json(item, value)}),
        None => json!({}),
    }
}

fn items_json(states: &[ItemState]) -> Vec<Value> {
    let items = states.iter().enumerate();
    items.filter_map(|(item, state)| Some(item_json(item, (*state)?))).collect()
}

impl TinyHistory {
    pub fn history(&self) -> History {
        // Each entry with its time and its rank among simultaneous entries: setup, then calls, then returns.
        let mut lines: Vec<(i64, usize, Value)> = Vec::new();
        let table = json!({"table": {
            "name": "t", "at_us": 0, "items": items_json(&self.initial),
            "key_schema": [{"AttributeName": "pk", "KeyType": "HASH"}],
            "attribute_definitions": [{"AttributeName": "pk", "AttributeType": "S"}],
        }});
        lines.push((0, 0, table));
        if self.expires {
            let input = json!({"TableName": "t", "TimeToLiveSpecification": {"AttributeName": "x", "Enabled": true}});
            lines.push((
                0,
                0,
                json!({"call": {"id": 999, "at_us": 0, "client": 999, "op": "UpdateTimeToLive", "in": input}}),
            ));
            lines.push((0, 0, json!({"return": {"id": 999, "at_us": 0, "out": {}}})));
        }
        for (index, op) in self.ops.iter().enumerate() {
            let (from_us, to_us) = (op.from_s * SECOND_US, op.to_s * SECOND_US);
            if let Operation::Artefact { mode, observed } = &op.operation {
                let artefact = json!({"artefact": {
                    "id": index, "kind": mode.kind(), "table": "t", "anchor_us": from_us, "items": items_json(observed),
                }});
                lines.push((to_us, 1, artefact));
                continue;
            }
            let (name, input, mut returned) = op.operation.to_json(op.legacy);
            lines.push((
                from_us,
                1,
                json!({"call": {"id": index, "at_us": from_us, "client": index, "op": name, "in": input}}),
            ));
            returned["id"] = json!(index);
            returned["at_us"] = json!(to_us);
            lines.push((to_us, 2, json!({"return": returned})));
        }
        lines.sort_by_key(|(at_us, rank, _)| (*at_us, *rank));
        let last_us = lines.last().map_or(0, |(at_us, ..)| *at_us);
        let mut text = format!("{}\n", json!({"history": {"version": 1}}));
        for (_, _, line) in lines {
            text.push_str(&line.to_string());
            text.push('\n');
        }
        text.push_str(&json!({"end": {"at_us": last_us}}).to_string());
        history::read(text.as_bytes()).unwrap()
    }
}

impl Operation {
    /// The operation's name, its request, and the members of its `return` entry.
    fn to_json(&self, legacy: bool) -> (&'static str, Value, Value) {
        let return_entry = |unanswered: bool, out: Value| match unanswered {
            true => json!({"uncertain": "timed out"}),
            false => json!({"out": out}),
        };
        match self {
            Self::Write { item, written: Some(written), unanswered } => (
                "PutItem",
                json!({"TableName": "t", "Item": item_json(*item, *written)}),
                return_entry(*unanswered, json!({})),
            ),
            Self::Write { item, written: None, unanswered } => {
                ("DeleteItem", json!({"TableName": "t", "Key": key(*item)}), return_entry(*unanswered, json!({})))
            }
            Self::Add { item, unanswered, returned } => {
                let mut input = json!({"TableName": "t", "Key": key(*item)});
                set_members(&mut input, addition(legacy));
                let mut out = json!({});
                if let Some(returned) = returned {
                    input["ReturnValues"] = json!("ALL_NEW");
                    out = json!({"Attributes": item_json(*item, *returned)});
                }
                ("UpdateItem", input, return_entry(*unanswered, out))
            }
            Self::ConditionalPut { item, written, put_condition, put_outcome: outcome } => {
                let mut input = json!({"TableName": "t", "Item": item_json(*item, *written)});
                set_members(&mut input, condition(*put_condition, legacy));
                let returned = match outcome {
                    PutOutcome::Rejected => {
                        json!({"error": "ConditionalCheckFailedException", "out": {}})
                    }
                    outcome => return_entry(*outcome == PutOutcome::Unanswered, json!({})),
                };
                ("PutItem", input, returned)
            }
            Self::TransactWrite { writes, check, unanswered } => {
                let mut members: Vec<Value> = writes
                    .iter()
                    .map(|(item, written)| match written {
                        Some(written) => {
                            json!({"Put": {"TableName": "t", "Item": item_json(*item, *written)}})
                        }
                        None => json!({"Delete": {"TableName": "t", "Key": key(*item)}}),
                    })
                    .collect();
                members.extend(check.map(|(item, required)| {
                    let mut check = condition(required.map_or(PutCondition::Absent, PutCondition::Has), false);
                    set_members(&mut check, json!({"TableName": "t", "Key": key(item)}));
                    json!({ "ConditionCheck": check })
                }));
                ("TransactWriteItems", json!({"TransactItems": members}), return_entry(*unanswered, json!({})))
            }
            Self::Get { item, observed, strong } => (
                "GetItem",
                json!({"TableName": "t", "Key": key(*item), "ConsistentRead": strong}),
                json!({"out": get_item_output(*item, *observed)}),
            ),
            Self::TransactGet { observed } => {
                let gets: Vec<Value> =
                    observed.iter().map(|(item, _)| json!({"Get": {"TableName": "t", "Key": key(*item)}})).collect();
                let responses: Vec<Value> =
                    observed.iter().map(|(item, observed)| get_item_output(*item, *observed)).collect();
                ("TransactGetItems", json!({"TransactItems": gets}), json!({"out": {"Responses": responses}}))
            }
            Self::Artefact { .. } => unreachable!("no call"),
        }
    }
}
