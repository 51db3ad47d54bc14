//! Converts an item program into a test case file (docs/cases.md) that records responses without asserting them.
//!
//! `Saver` writes such a file for a difference that no case can assert. `assertion` shares the helpers that build its steps.

use lookback_cases::json::Json;
use lookback_protocol::wire::Operation;
use lookback_traffic::program::{Body, ProgramStep, Reading};
use serde_json::{Map, Value, json};

use super::Shrunk;

/// The JSON text of the case file. `command` is the command line that found the difference.
pub fn text(shrunk: &Shrunk, target: &str, command: &str) -> String {
    let difference = &shrunk.difference;
    let cause = &difference.cause;
    let table_count = shrunk.program.tables.len();
    let mut steps = Vec::new();
    for step in &shrunk.program.steps {
        if step.gap_s > 0 {
            steps.push(json!({ "wait_s": step.gap_s, "why": "time passes between these calls" }));
        }
        steps.push(call_step(step));
    }
    if difference.step < table_count {
        // The difference is in CreateTable, so that call must be an explicit step.
        steps = shrunk
            .program
            .tables
            .iter()
            .take(difference.step + 1)
            .map(|table| json!({ "call": "CreateTable", "in": with_case_prefix(table), "observe": true }))
            .collect();
    }
    let mut case = json!({
        "$schema": "../case.schema.json",
        "title": format!("{} of a program found by exploration", cause.operation),
        "clauses": [general_clause(&cause.operation)],
        "unspecified": "found by exploration and not judged yet",
        "why": format!("{target} answers {}; expected was {}. Found by: {command}", difference.found, difference.expected),
        "steps": steps,
    });
    if difference.step >= table_count {
        // A program has at most two tables, which its requests call `${t}` and `${u}`.
        let specs: Map<String, Value> = shrunk
            .program
            .tables
            .iter()
            .zip(["t", "u"])
            .map(|(table, name)| (name.to_owned(), table_spec(table)))
            .collect();
        case.set("tables", specs);
    }
    serde_json::to_string_pretty(&case).unwrap_or_default() + "\n"
}

/// The step of a case that sends the request of `step`, and only records the response.
pub(crate) fn call_step(step: &ProgramStep) -> Value {
    match &step.body {
        Body::Raw(text) => {
            json!({ "call": step.operation, "raw": { "body": text }, "observe": true })
        }
        Body::Json(body) if step.reading == Reading::Pages && body.get("Segment").is_none() => {
            json!({
                "pages": step.operation,
                "in": body,
                "collect": "/Items",
                "cursor": "/LastEvaluatedKey",
                "as_input": "ExclusiveStartKey",
            })
        }
        Body::Json(body) => json!({ "call": step.operation, "in": body, "observe": true }),
    }
}

/// Converts a CreateTable request into an entry of the case file's `tables` object.
fn table_spec(table: &Value) -> Value {
    let mut other_parameters = table.as_object().cloned().unwrap_or_default();
    other_parameters.remove("TableName");
    let schema = other_parameters.remove("KeySchema").unwrap_or_default();
    let name_with_type = |name: &str| {
        let mut definitions = table.list("AttributeDefinitions").iter();
        let found = definitions.find(|definition| definition.is("AttributeName", name));
        let kind = found.and_then(|definition| definition.text("AttributeType"));
        format!("{name}:{}", kind.unwrap_or("S"))
    };
    // `settle: false` skips the wait until backups of the new table can be taken.
    let mut table_spec = json!({ "settle": false, "with": other_parameters });
    for (index, name) in ["hash", "range"].into_iter().enumerate() {
        if let Some(key) = schema.get(index).and_then(|it| it.text("AttributeName")) {
            table_spec.set(name, name_with_type(key));
        }
    }
    table_spec
}

/// Adds the case's prefix to table names, as required for tables that a step creates.
pub(crate) fn with_case_prefix(table: &Value) -> Value {
    let text = table
        .to_string()
        .replace("${t}", "${case}-t")
        .replace("${u}", "${case}-u");
    serde_json::from_str(&text).unwrap_or_default()
}

/// The id of the clause that covers an operation in general.
pub(crate) fn general_clause(operation: &str) -> &'static str {
    match Operation::from_name(operation) {
        Some(Operation::PutItem) => "ITEM-003",
        Some(Operation::GetItem) => "ITEM-024",
        Some(Operation::UpdateItem) => "ITEM-015",
        Some(Operation::DeleteItem) => "ITEM-012",
        Some(Operation::BatchWriteItem) => "ITEM-016",
        Some(Operation::BatchGetItem) => "ITEM-017",
        Some(Operation::TransactWriteItems | Operation::TransactGetItems) => "ITEM-018",
        Some(Operation::Query) => "ITEM-020",
        Some(Operation::Scan) => "ITEM-021",
        Some(Operation::UpdateTimeToLive | Operation::DescribeTimeToLive) => "TTL-001",
        Some(Operation::TagResource | Operation::UntagResource | Operation::ListTagsOfResource) => {
            "TAG-001"
        }
        Some(Operation::UpdateTable) => "TABLE-009",
        Some(Operation::ListTables) => "TABLE-017",
        _ => "TABLE-001",
    }
}

/// A file name: the target, the operation and a hash of the class of the difference.
pub fn name(target: &str, shrunk: &Shrunk) -> String {
    let cause = &shrunk.difference.cause;
    let description = format!("{cause:?}");
    format!(
        "{target}-{}-{:08x}",
        cause.operation.to_lowercase(),
        crc32fast::hash(description.as_bytes())
    )
}
