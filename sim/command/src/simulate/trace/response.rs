//! Chooses what a trace shows of a response: its items, and the fields that say how far work has come or which time it
//! holds.

use lookback_command::counted;
use lookback_reporting::failure_report::plain;
use serde_json::{Map, Value};

/// A field is shown if its name ends with one of these.
const SHOWN_ENDINGS: [&str; 17] = [
    "Status",
    "BackupType",
    "BackupCreationDateTime",
    "ExpiryDateTime",
    "RestorableDateTime",
    "RestoreDateTime",
    "ExportTime",
    "RecoveryPeriodInDays",
    "FailureCode",
    "ErrorCount",
    "ImportedItemCount",
    "IndexName",
    "StreamEnabled",
    "LastEvaluatedTableName",
    "LastEvaluatedBackupArn",
    "TableNames",
    "UnprocessedItems",
];
/// The fields that name what a description is about.
const JOB_ARNS: [&str; 3] = ["BackupArn", "ExportArn", "ImportArn"];
/// These repeat the request or the source table, or never change.
const HIDDEN: [&str; 6] = [
    "SourceTableFeatureDetails",
    "TableCreationParameters",
    "WarmThroughput",
    "SSEDescription",
    "ContinuousBackupsStatus",
    "LocalSecondaryIndexes",
];

/// `ok` if nothing is worth showing.
pub fn text(output: &Value, input: &Value) -> String {
    let mut parts = Vec::new();
    if let Some(fields) = output.as_object() {
        add_fields(fields, input, &mut parts);
    }
    match (parts.is_empty(), input.get("ConsistentRead")) {
        (false, _) => parts.join(" "),
        (true, Some(_)) => "no item".to_owned(),
        (true, None) => "ok".to_owned(),
    }
}

fn add_fields(fields: &Map<String, Value>, input: &Value, parts: &mut Vec<String>) {
    for name in JOB_ARNS.into_iter().filter(|it| fields.get(*it) != input.get(it)) {
        parts.extend(fields.get(name).and_then(Value::as_str).map(str::to_owned));
    }
    for (name, field) in fields.iter().filter(|it| !HIDDEN.contains(&it.0.as_str())) {
        match (name.as_str(), field) {
            ("Item" | "Attributes", _) => parts.push(plain::value(field)),
            ("Items", Value::Array(items)) => {
                parts.push(format!("{} {}", counted(items.len(), "item"), plain::value(field)));
            }
            ("LastEvaluatedKey" | "NextToken", _) => parts.push("(more follow)".to_owned()),
            (_, Value::Object(inner)) if inner.is_empty() => {}
            _ if SHOWN_ENDINGS.iter().any(|it| name.ends_with(it)) => {
                parts.push(format!("{name}={}", field.as_str().map_or_else(|| plain::value(field), str::to_owned)));
            }
            (_, Value::Object(inner)) => add_fields(inner, input, parts),
            (_, Value::Array(entries)) => {
                let shown = entries.iter().filter_map(Value::as_object).map(|entry| {
                    let mut parts = Vec::new();
                    add_fields(entry, input, &mut parts);
                    parts.join(" ")
                });
                let shown = Vec::from_iter(shown.filter(|it| !it.is_empty()));
                if !shown.is_empty() || name.ends_with("Summaries") {
                    parts.push(format!("[{}]", shown.join(", ")));
                }
            }
            _ => {}
        }
    }
}
