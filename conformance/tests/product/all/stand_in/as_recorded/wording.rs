//! The records that differ from the server only in how a request is rejected. Some are of an earlier time, or of a few
//! regions.

use serde_json::{Value, json};

use super::{Application, Call, Memory, NO_CHANGE, Reply};

const ONE_ERROR: &str = "1 validation error detected: ";

fn scan(mut fields: Value) -> Value {
    fields["TableName"] = json!("music");
    json!([["Scan", fields]])
}

fn update(mut fields: Value) -> Value {
    fields["TableName"] = json!("music");
    fields["Key"] = json!({ "pk": { "S": "a" } });
    json!([["UpdateItem", fields]])
}

pub const ALL: &[Application] = &[
    Application {
        records: &["7.11"],
        before: reject_empty_parameters,
        occasion: || json!([["ExecuteStatement", { "Statement": "SELECT * FROM music", "Parameters": [] }]]),
        ..NO_CHANGE
    },
    Application {
        records: &["10.27"],
        after: |call, _, reply| {
            reword(call, reply, |_, message| {
                let is_alone = message.starts_with(ONE_ERROR);
                (is_alone && message.contains("TransactWriteRequest should contain")).then(|| {
                    "Invalid Request: TransactWriteRequest should contain Delete or Put or Update request".to_owned()
                })
            })
        },
        occasion: || json!([["TransactWriteItems", { "TransactItems": [{}] }]]),
        ..NO_CHANGE
    },
    Application {
        records: &["10.30"],
        after: |call, _, reply| reword(call, reply, with_the_segments),
        occasion: || scan(json!({ "Segment": 5, "TotalSegments": 5 })),
        ..NO_CHANGE
    },
    Application {
        records: &["10.31"],
        after: |call, _, reply| reword(call, reply, as_a_fault_of_the_values),
        occasion: || scan(json!({ "FilterExpression": "a = :a", "ExpressionAttributeValues": { ":a": { "SS": [] } } })),
        ..NO_CHANGE
    },
    Application {
        records: &["10.32"],
        after: |call, _, reply| reword(call, reply, with_the_absent_expressions),
        occasion: || scan(json!({ "ExpressionAttributeValues": { ":a": { "S": "a" } } })),
        ..NO_CHANGE
    },
    Application {
        records: &["11.1"],
        after: |call, _, reply| reword(call, reply, without_a_count),
        occasion: || update(json!({ "UpdateExpression": "" })),
        ..NO_CHANGE
    },
    Application {
        records: &["11.3", "13.22", "14.33"],
        after: |call, _, reply| reword(call, reply, with_the_earlier_sets),
        occasion: || update(json!({ "ReturnValues": "INVALID" })),
        ..NO_CHANGE
    },
    Application {
        records: &["13.5"],
        after: |call, _, reply| reword(call, reply, |_, it| Some(it.replace("FOR_DELETE_OPERAND", "FOR_ADD_OPERAND"))),
        occasion: || {
            update(json!({ "UpdateExpression": "DELETE a :a", "ExpressionAttributeValues": { ":a": { "S": "a" } } }))
        },
        ..NO_CHANGE
    },
    Application {
        records: &["15.2"],
        after: |call, _, reply| reword(call, reply, at_the_map_of_a_batch),
        occasion: || json!([["BatchWriteItem", { "RequestItems": { "music": [] } }]]),
        ..NO_CHANGE
    },
];

/// Replaces the message of an error, if `recorded` returns another one for it.
fn reword(call: &Call, reply: &mut Reply, recorded: fn(&Call, &str) -> Option<String>) {
    if !reply.message().is_empty()
        && let Some(message) = recorded(call, reply.message())
    {
        reply.body["message"] = message.into();
    }
}

fn reject_empty_parameters(call: &mut Call, _: &mut Memory) -> Option<Reply> {
    let message = "1 validation error detected: Value '[]' at 'parameters' failed to satisfy constraint: Member must have length greater than or equal to 1";
    (call.is("ExecuteStatement") && call.input["Parameters"] == json!([]))
        .then(|| Reply::error("ValidationException", message))
}

fn with_the_segments(call: &Call, message: &str) -> Option<String> {
    let (segment, count) = (&call.input["Segment"], &call.input["TotalSegments"]);
    message
        .starts_with("The Segment parameter is zero-based")
        .then(|| format!("{message}: Segment: {segment} is not less than TotalSegments: {count}"))
}

/// Writes of one item have had other words since 2026, as the record says.
fn as_a_fault_of_the_values(call: &Call, message: &str) -> Option<String> {
    let is_empty_set = message.starts_with("One or more") && message.contains("set  may not be");
    (is_empty_set && (call.is("Scan") || call.is("Query")))
        .then(|| format!("ExpressionAttributeValues contains invalid value: {message}"))
}

fn with_the_absent_expressions(call: &Call, message: &str) -> Option<String> {
    let absent = match call.request.operation.name() {
        "Scan" => "FilterExpression is null",
        "Query" => "FilterExpression and KeyConditionExpression are null",
        _ => return None,
    };
    (message == "ExpressionAttributeValues can only be specified when using expressions")
        .then(|| format!("{message}: {absent}"))
}

fn without_a_count(call: &Call, message: &str) -> Option<String> {
    let bare = message.strip_prefix(ONE_ERROR)?;
    let is_of_shape = bare.to_lowercase().contains("failed to satisfy constraint");
    ((call.is("PutItem") || call.is("UpdateItem")) && !is_of_shape).then(|| bare.to_owned())
}

fn with_the_earlier_sets(_: &Call, message: &str) -> Option<String> {
    match message.split_once("Value '").filter(|_| message.ends_with("[AND, OR]")) {
        Some((count, _)) => {
            Some(format!("{count}Failed to satisfy constraint: Member must satisfy enum value set: [ALL, OR]"))
        }
        None => Some(message.replace("ALL_NEW, UPDATED_NEW, NONE]", "ALL_NEW, UPDATE_NEW, NONE]")),
    }
}

/// The record quotes the whole map, on which no case depends.
fn at_the_map_of_a_batch(call: &Call, message: &str) -> Option<String> {
    (call.is("BatchWriteItem") && message.contains(".member' failed")).then(|| {
        format!("{ONE_ERROR}Value '{{}}' at 'requestItems' failed to satisfy constraint: Map value must satisfy constraint: [Member must have length less than or equal to 25, Member must have length greater than or equal to 1]")
    })
}
