//! The records that differ from the server only in how a request is rejected. Some are of an earlier time, or of a few regions.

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
        records: &["16.46"],
        before: reject_two_signatures,
        occasion: || json!([["ListTables", {}, { "path": "/?X-Amz-Algorithm=AWS4-HMAC-SHA256" }]]),
        ..NO_CHANGE
    },
    Application {
        records: &["16.47"],
        before: name_all_parts_of_a_signature,
        occasion: || json!([["ListTables", {}, { "authorization": "AWS4-HMAC-SHA256 nothing" }]]),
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
        occasion: || {
            scan(
                json!({ "FilterExpression": "a = :a", "ExpressionAttributeValues": { ":a": { "SS": [] } } }),
            )
        },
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
        records: &["11.2"],
        after: |call, _, reply| reword(call, reply, with_the_name_alone),
        occasion: || json!([["PutItem", { "TableName": "", "Item": {}, "ReturnValues": "INVALID" }]]),
        ..NO_CHANGE
    },
    Application {
        records: &["11.3"],
        after: |call, _, reply| reword(call, reply, with_the_first_set_alone),
        occasion: || {
            update(json!({ "ReturnValues": "INVALID", "ReturnConsumedCapacity": "INVALID" }))
        },
        ..NO_CHANGE
    },
    Application {
        records: &["19.16"],
        after: |call, _, reply| reword(call, reply, with_a_year_beyond_9999),
        occasion: || json!([["RestoreTableToPointInTime", { "SourceTableName": "music", "TargetTableName": "copy", "RestoreDateTime": 1e17 }]]),
        ..NO_CHANGE
    },
    Application {
        records: &["20.9"],
        after: |call, _, reply| reword(call, reply, as_a_restore_across_regions),
        occasion: || {
            let arn =
                "arn:aws:dynamodb:nowhere:111122223333:table/music/backup/01700000000000-0123abcd";
            json!([["RestoreTableFromBackup", { "BackupArn": arn, "TargetTableName": "copy" }]])
        },
        ..NO_CHANGE
    },
    Application {
        records: &["20.10"],
        after: |call, _, reply| reword(call, reply, with_the_form_of_the_arn_first),
        occasion: || json!([["RestoreTableFromBackup", { "BackupArn": "x".repeat(40), "TargetTableName": "copy", "BillingModeOverride": "FREE" }]]),
        ..NO_CHANGE
    },
];

/// Replaces the message of an error, if `recorded` returns another one for it.
fn reword(call: &Call, reply: &mut Reply, recorded: fn(&Call, &str) -> Option<String>) {
    if reply.status != 200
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

/// What a request has in place of its Authorization header: `Some(None)` if it has none.
fn replaced_authorization(call: &Call) -> Option<Option<&str>> {
    let mut headers = call.request.headers.iter();
    let header = headers.find(|it| it.0.eq_ignore_ascii_case("authorization"));
    header.map(|it| it.1.as_deref())
}

fn reject_two_signatures(call: &mut Call, _: &mut Memory) -> Option<Reply> {
    let has_both = call.request.path.as_ref()?.contains("X-Amz-Algorithm=")
        && replaced_authorization(call) != Some(None);
    has_both.then(|| Reply {
        status: 400,
        body: json!({ "__type": "com.amazon.coral.service#InvalidSignatureException" }),
    })
}

fn name_all_parts_of_a_signature(call: &mut Call, _: &mut Memory) -> Option<Reply> {
    let header = replaced_authorization(call)??;
    let parts = ["Credential", "Signature", "SignedHeaders"].into_iter();
    let missing = parts.filter(|it| !header.contains(&format!("{it}=")));
    let sentence = |part| format!("Authorization header requires '{part}' parameter. ");
    let missing = String::from_iter(missing.map(sentence));
    (header.starts_with("AWS4-") && !missing.is_empty()).then(|| {
        let message = missing + "(Hashed with SHA-256 and encoded with Base64) Authorization=AAAA";
        Reply::error("IncompleteSignatureException", &message)
    })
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
    let absent = match call.request.operation.as_str() {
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

fn with_the_name_alone(call: &Call, message: &str) -> Option<String> {
    let has_both = message.contains("Value '' at 'tableName'") && message.contains("returnValues");
    (call.is("PutItem") && has_both).then(|| {
        format!("{ONE_ERROR}Value at 'TableName' failed to satisfy constraint: Member must have length greater than or equal to 1")
    })
}

fn with_the_first_set_alone(call: &Call, message: &str) -> Option<String> {
    let has_two =
        message.starts_with("2 validation") && message.matches("enum value set").count() == 2;
    (call.is("UpdateItem") && has_two).then(|| {
        format!("{ONE_ERROR}Failed to satisfy constraint: Member must satisfy enum value set: [ALL_OLD, UPDATED_OLD, ALL_NEW, UPDATE_NEW, NONE]")
    })
}

/// The record has two times. Each of them stands for the later ones too.
fn with_a_year_beyond_9999(call: &Call, message: &str) -> Option<String> {
    let time = match call.input["RestoreDateTime"].as_f64()? {
        9.3e15.. => "+292278994-08-17T07:12:55.807Z",
        253_402_300_800.0.. => "+10000-01-01T00:00:00Z",
        _ => return None,
    };
    let (_, rest) = message
        .strip_prefix("RestoreDateTime '")?
        .split_once('\'')?;
    Some(format!("RestoreDateTime '{time}'{rest}"))
}

fn as_a_restore_across_regions(call: &Call, message: &str) -> Option<String> {
    let region = call.input["BackupArn"].as_str()?.split(':').nth(3)?;
    let is_affected = call.is("RestoreTableFromBackup")
        && call.input.get("SSESpecificationOverride").is_none()
        && region.split('-').count() < 3
        && message == "Invalid Request: BackupArn is not valid";
    is_affected.then(|| {
        "Invalid Request: sseSpecificationOverride must be provided for cross-region restores"
            .to_owned()
    })
}

fn with_the_form_of_the_arn_first(call: &Call, message: &str) -> Option<String> {
    let arn = call.input["BackupArn"].as_str()?;
    let is_affected = call.is("RestoreTableFromBackup")
        && arn.split(':').count() < 6
        && message.contains("validation error")
        && !message.contains("'backupArn'");
    is_affected.then(|| "Invalid Backup ARN".to_owned())
}
