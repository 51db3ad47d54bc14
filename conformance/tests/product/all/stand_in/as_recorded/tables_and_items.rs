//! The records about tables, their capacity, and calls that meet at one item.

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::{Placeholders, Update};
use lookback_protocol::item_op::update::check_expression_size;
use lookback_protocol::value::Item;
use lookback_protocol::wire::{WireItem, item_from_wire};
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::tests::definition;
use super::{Application, Call, Memory, NO_CHANGE, Reply};

/// DynamoDB's documentation lets a table save its unused capacity for so long.
const BURST_S: f64 = 300.0;
/// The write units that one partition key gets each second.
const KEY_UNITS_MAX: f64 = 1_000.0;
/// The writes that a new table with one write unit took at first.
const FIRST_UNITS: f64 = 1_100.0;

fn put() -> Value {
    json!({ "TableName": "music", "Item": { "pk": { "S": "a" } } })
}

fn update(mut request: Value, value: Value) -> Value {
    request["TableName"] = json!("music");
    request["Key"] = put()["Item"].take();
    request["ExpressionAttributeValues"] = json!({ ":v": value });
    json!([["UpdateItem", request]])
}

fn switch_to_provisioned() -> Value {
    let units = json!({ "ReadCapacityUnits": 1, "WriteCapacityUnits": 1 });
    let index = json!({ "Update": { "IndexName": "by-artist", "ProvisionedThroughput": units } });
    json!(["UpdateTable", { "TableName": "music", "BillingMode": "PROVISIONED", "ProvisionedThroughput": units, "GlobalSecondaryIndexUpdates": [index] }])
}

pub const ALL: &[Application] = &[
    Application {
        records: &["20.13", "21.5"],
        settings: |settings| settings.choices.typical_creation_us = 10_000_000,
        occasion: || json!([["CreateTable", definition("new")], 20, ["DescribeTable", { "TableName": "new" }]]),
        ..NO_CHANGE
    },
    // The model has one duration for all updates, so the others are slower than any record says.
    Application {
        records: &["22.26"],
        settings: |settings| settings.choices.typical_update_us = 289_000_000,
        occasion: || json!([switch_to_provisioned(), 280, ["DescribeTable", { "TableName": "music" }]]),
        ..NO_CHANGE
    },
    Application {
        records: &["22.28"],
        after: ignore_a_switch_back,
        occasion: || json!([switch_to_provisioned(), ["UpdateTable", { "TableName": "music", "BillingMode": "PAY_PER_REQUEST" }]]),
        ..NO_CHANGE
    },
    Application {
        records: &["15.35", "22.32"],
        before: run_out_of_write_capacity,
        occasion: || {
            let batch = json!({ "RequestItems": { "music": [{ "PutRequest": { "Item": put()["Item"] } }] } });
            json!([switch_to_provisioned(), 300, ["DescribeTable", { "TableName": "music" }], { "times": 1_200, "call": ["BatchWriteItem", batch] }])
        },
        ..NO_CHANGE
    },
    Application {
        records: &["15.35"],
        before: run_out_of_read_capacity,
        occasion: || {
            let get = json!({ "TableName": "music", "Key": put()["Item"] });
            json!([switch_to_provisioned(), 300, ["DescribeTable", { "TableName": "music" }], { "times": 1_200, "call": ["GetItem", get] }])
        },
        ..NO_CHANGE
    },
    Application {
        records: &["15.36"],
        before: throttle_a_hot_key,
        occasion: || {
            let mut put = put();
            put["Item"]["text"] = json!({ "S": "x".repeat(10_000) });
            json!([{ "times": 250, "call": ["PutItem", put] }])
        },
        ..NO_CHANGE
    },
    Application {
        records: &["15.19", "15.37"],
        before: reject_what_meets_a_transaction,
        occasion: || json!([{ "times": 2, "call": ["TransactWriteItems", { "TransactItems": [{ "Put": put() }] }] }]),
        ..NO_CHANGE
    },
    Application {
        records: &["13.14", "13.15"],
        before: limit_an_update_expression,
        occasion: || update(json!({ "UpdateExpression": "SET v = :v" }), json!({ "S": "x".repeat(409_590) })),
        ..NO_CHANGE
    },
    Application {
        records: &["13.4"],
        before: reject_a_deep_value,
        occasion: || {
            update(
                json!({ "ConditionExpression": "v <> :v" }),
                (0..32).fold(json!({ "S": "a" }), |inner, _| json!({ "L": [inner] })),
            )
        },
        ..NO_CHANGE
    },
    Application {
        records: &["16.68"],
        before: limit_changes_of_tags,
        occasion: || json!([{ "times": 2, "call": ["TagResource", { "ResourceArn": "${arn}", "Tags": [{ "Key": "a", "Value": "b" }] }] }]),
        ..NO_CHANGE
    },
    Application {
        records: &["22.34"],
        after: prolong_changes_of_a_destination,
        occasion: || {
            let stream = "arn:aws:kinesis:us-east-1:999999999999:stream/music";
            let enable = json!({ "TableName": "music", "StreamArn": stream });
            json!([["EnableKinesisStreamingDestination", enable], 60, ["DescribeKinesisStreamingDestination", { "TableName": "music" }]])
        },
        ..NO_CHANGE
    },
];

/// The values behind the placeholders of an UpdateItem, as an item may have them.
fn values_of_update(call: &Call) -> Option<Result<Item, ServiceError>> {
    let values = call.input.get("ExpressionAttributeValues").filter(|_| call.is("UpdateItem"))?;
    Some(item_from_wire(WireItem::deserialize(values).ok()?))
}

fn limit_an_update_expression(call: &mut Call, _: &mut Memory) -> Option<Reply> {
    let values = values_of_update(call)?.ok()?;
    let values = BTreeMap::from_iter(values.iter().map(|(name, it)| (name.to_string(), it.clone())));
    let names = Option::deserialize(&call.input["ExpressionAttributeNames"]).ok()?;
    let mut placeholders = Placeholders::new(names.as_ref(), Some(&values)).ok()?;
    let update = Update::parse(call.input["UpdateExpression"].as_str()?, &mut placeholders).ok()?;
    let message = check_expression_size(&update).err()?.message?;
    Some(Reply::error("ValidationException", &message))
}

/// A fault of the names still comes first.
fn reject_a_deep_value(call: &mut Call, _: &mut Memory) -> Option<Reply> {
    let message = values_of_update(call)?.err()?.with_error_count().message?;
    let names = Option::deserialize(&call.input["ExpressionAttributeNames"]).ok()?;
    Placeholders::new(names.as_ref(), None).ok()?;
    let is_alone = message.contains("Nesting Levels") && !call.input.to_string().contains("Return");
    is_alone.then(|| Reply::error("ValidationException", &message))
}

fn prolong_changes_of_a_destination(call: &Call, memory: &mut Memory, reply: &mut Reply) {
    let Some(Value::Array(destinations)) = reply.body.get_mut("KinesisDataStreamDestinations") else {
        return;
    };
    let is_enabling = memory.is_within(64.0, "EnableKinesisStreamingDestination", call);
    let is_updating = memory.is_within(209.0, "UpdateKinesisStreamingDestination", call);
    for destination in destinations {
        let status = &mut destination["DestinationStatus"];
        if *status == "ENABLE_FAILED" && is_enabling {
            *status = json!("ENABLING");
        } else if *status == "ACTIVE" && is_updating {
            *status = json!("UPDATING");
        }
    }
}

fn ignore_a_switch_back(call: &Call, memory: &mut Memory, reply: &mut Reply) {
    if !call.is("UpdateTable") {
        return;
    }
    let switch = memory.note(format!("switch of {}", call.table()));
    let is_in_use = reply.body["__type"].to_string().contains("ResourceInUse");
    if reply.status == 200 {
        *switch = match call.input["BillingMode"].as_str() {
            Some("PROVISIONED") => reply.body.clone(),
            _ => Value::Null,
        };
    } else if is_in_use && call.input["BillingMode"] == "PAY_PER_REQUEST" && !switch.is_null() {
        *reply = Reply { status: 200, body: switch.clone() };
    }
}

/// The table and the item or key of each write of a request.
fn writes(call: &Call) -> Vec<(String, &Value)> {
    fn item(write: &Value) -> &Value {
        write.get("Item").unwrap_or(&write["Key"])
    }
    fn actions(list: &Value) -> impl Iterator<Item = &Value> {
        let members = list.as_array().into_iter().flatten();
        members.filter_map(|it| it.as_object()?.values().next())
    }
    let table_of = |write: &Value| call.table_key(write["TableName"].as_str().unwrap_or(""));
    match call.request.operation.name() {
        "PutItem" | "UpdateItem" | "DeleteItem" => vec![(call.table(), item(&call.input))],
        "TransactWriteItems" => actions(&call.input["TransactItems"]).map(|it| (table_of(it), item(it))).collect(),
        "BatchWriteItem" => {
            let tables = call.input["RequestItems"].as_object().into_iter().flatten();
            tables.flat_map(|(name, list)| actions(list).map(|it| (call.table_key(name), item(it)))).collect()
        }
        _ => Vec::new(),
    }
}

/// The values of an item's key attributes, with the partition key first. `None` if its table has not been described.
fn key<'i>(memory: &Memory, table: &str, item: &'i Value) -> Option<Vec<&'i Value>> {
    let schema = memory.tables.get(table)?["KeySchema"].as_array()?;
    let value = |part: &Value| item.get(part["AttributeName"].as_str()?);
    schema.iter().map(value).collect()
}

/// A token bucket, which is full at first.
struct Limit {
    units_per_s: f64,
    units_max: f64,
}

impl Limit {
    fn of_provisioned(units_per_s: f64) -> Self {
        Self { units_per_s, units_max: f64::max(FIRST_UNITS, units_per_s * BURST_S) }
    }

    /// Takes units from the bucket with this state, if it has them.
    fn admits(&self, state: &mut Value, units: f64, now_s: f64) -> bool {
        let earlier = state[0].as_f64().zip(state[1].as_f64());
        let saved = earlier.map_or(self.units_max, |(saved, then_s)| {
            f64::min(self.units_max, saved + (now_s - then_s) * self.units_per_s)
        });
        let is_admitted = saved >= units;
        *state = json!([if is_admitted { saved - units } else { saved }, now_s]);
        is_admitted
    }
}

fn throughput_exceeded(memory: &Memory, table: &str, reason: &str) -> Reply {
    let message = "The level of configured provisioned throughput for the table was exceeded. Consider increasing your provisioning level with the UpdateTable API.";
    let mut reply = Reply::error("ProvisionedThroughputExceededException", message);
    let arn = &memory.tables[table]["TableArn"];
    reply.body["ThrottlingReasons"] = json!([{ "reason": reason, "resource": arn }]);
    reply
}

/// GetItem, Query and Scan cost the table one unit each, which is the least that a consistent read costs.
fn run_out_of_read_capacity(call: &mut Call, memory: &mut Memory) -> Option<Reply> {
    let is_read = ["GetItem", "Query", "Scan"].iter().any(|it| call.is(it));
    if !is_read || call.input.get("IndexName").is_some() {
        return None;
    }
    let table = call.table();
    let units = memory.tables.get(&table)?["ProvisionedThroughput"]["ReadCapacityUnits"].as_f64();
    let limit = Limit::of_provisioned(units.filter(|it| *it > 0.0)?);
    let state = memory.note(format!("read capacity of {table}"));
    let is_admitted = limit.admits(state, 1.0, call.now_s);
    let reason = "TableReadProvisionedThroughputExceeded";
    (!is_admitted).then(|| throughput_exceeded(memory, &table, reason))
}

/// A request is rejected whole, and costs a unit for each of its items.
fn run_out_of_write_capacity(call: &mut Call, memory: &mut Memory) -> Option<Reply> {
    let writes = writes(call);
    let (table, _) = writes.first()?;
    let units = memory.tables.get(table)?["ProvisionedThroughput"]["WriteCapacityUnits"].as_f64();
    let limit = Limit::of_provisioned(units.filter(|it| *it > 0.0)?);
    let state = memory.note(format!("capacity of {table}"));
    let is_admitted = limit.admits(state, writes.len() as f64, call.now_s);
    let reason = "TableWriteProvisionedThroughputExceeded";
    (!is_admitted).then(|| throughput_exceeded(memory, table, reason))
}

fn throttle_a_hot_key(call: &mut Call, memory: &mut Memory) -> Option<Reply> {
    if !call.is("PutItem") {
        return None;
    }
    let table = call.table();
    let partition = *key(memory, &table, &call.input["Item"])?.first()?;
    let limit = Limit { units_per_s: KEY_UNITS_MAX, units_max: KEY_UNITS_MAX };
    // The body is larger than its item, whose limit is 400 KB.
    let units = call.request.body.len().div_ceil(1_024).min(400);
    let state = memory.note(format!("capacity of {partition} in {table}"));
    let is_admitted = limit.admits(state, units as f64, call.now_s);
    let reason = "TableWriteKeyRangeThroughputExceeded";
    (!is_admitted).then(|| throughput_exceeded(memory, &table, reason))
}

fn reject_what_meets_a_transaction(call: &mut Call, memory: &mut Memory) -> Option<Reply> {
    const MESSAGE: &str = "Transaction is ongoing for the item";
    if call.is("BatchWriteItem") {
        return None;
    }
    memory.locked_items.retain(|it| it.0.strong_count() > 0);
    let name = |(table, item): (String, &Value)| Some(format!("{table} {:?}", key(memory, &table, item)?));
    let items: Vec<String> = writes(call).into_iter().map(name).collect::<Option<_>>()?;
    let is_locked = |item: &String| memory.locked_items.iter().any(|it| it.1 == *item);
    if !items.iter().any(is_locked) {
        if call.is("TransactWriteItems") {
            let lock = |item| (Arc::downgrade(&call.in_flight), item);
            memory.locked_items.extend(items.into_iter().map(lock));
        }
        return None;
    }
    if !call.is("TransactWriteItems") {
        return Some(Reply::error("TransactionConflictException", MESSAGE));
    }
    let reason = |item| match is_locked(item) {
        true => json!({ "Code": "TransactionConflict", "Message": MESSAGE }),
        false => json!({ "Code": "None" }),
    };
    let reasons = Vec::from_iter(items.iter().map(reason));
    let codes = Vec::from_iter(reasons.iter().filter_map(|it| it["Code"].as_str())).join(", ");
    let message = format!("Transaction cancelled, please refer cancellation reasons for specific reasons [{codes}]");
    let mut reply = Reply::error("TransactionCanceledException", &message);
    reply.body["CancellationReasons"] = reasons.into();
    Some(reply)
}

/// The record only bounds the time. This one is longer than a change takes to be listed.
fn limit_changes_of_tags(call: &mut Call, memory: &mut Memory) -> Option<Reply> {
    let changes = ["TagResource", "UntagResource"];
    let is_recent = |operation: &&str| memory.is_within(5.0, operation, call);
    let message = "Subscriber limit exceeded: Table tags are being updated";
    (changes.iter().any(|it| call.is(it)) && changes.iter().any(is_recent))
        .then(|| Reply::error("LimitExceededException", message))
}
