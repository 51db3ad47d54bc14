//! Converts an item program into a test case file (docs/cases.md) that records responses without asserting them.
//!
//! An *item program* is a random series of item operations whose responses are compared between two services. A
//! difference normally becomes a case that asserts the model's response, which the module `assertion` builds with some
//! helpers of this file. `Saver` writes the file of this module where that is impossible.
//!
//! In a case, `"observe": true` makes a step accept any response.

use lookback_case_format::knowledge::rule_of_operation;
use lookback_findings::json::Json;
use lookback_traffic::program::{Body, ProgramStep, Reading};
use serde_json::{Map, Value, json};

use super::ShrunkItemProgram;

/// The names by which the requests of an item program refer to its tables, as `${t}` and `${u}`. It has at most two.
const TABLE_VARIABLES: [&str; 2] = ["t", "u"];

/// The JSON text of the case file. `command` is the command line that found the difference.
pub fn text(shrunk: &ShrunkItemProgram, target: &str, command: &str) -> String {
    let ShrunkItemProgram { program, difference, .. } = shrunk;
    let operation = difference.cause.operation;
    // `difference.step` counts all requests of the program, and those begin with one CreateTable for each table.
    let is_in_create_table = difference.step < program.tables.len();
    let steps = if is_in_create_table {
        let created = program.tables.iter().take(difference.step + 1);
        created.map(create_table_step).collect()
    } else {
        steps_with_waits(&program.steps)
    };
    let mut case = json!({
        "$schema": "../case.schema.json",
        "title": format!("{operation} of a program found by exploration"),
        "clauses": rule_of_operation(operation).as_slice(),
        "unspecified": "found by exploration and not judged yet",
        "why": format!("{target} answers {}; expected was {}. Found by: {command}", difference.found, difference.expected),
        "steps": steps,
    });
    // If the difference is in a CreateTable, the steps create the tables. Otherwise the case declares them, and
    // whatever runs it creates them before the first step.
    if !is_in_create_table {
        let mut specs = Map::new();
        for (variable, table) in TABLE_VARIABLES.into_iter().zip(&program.tables) {
            specs.insert(variable.to_owned(), table_spec(table));
        }
        case.set("tables", specs);
    }
    serde_json::to_string_pretty(&case).unwrap_or_default() + "\n"
}

fn create_table_step(request: &Value) -> Value {
    json!({ "call": "CreateTable", "in": with_case_prefix(request), "observe": true })
}

/// One step of the case for each step of the program, preceded by a wait if the program pauses (`gap_s`) before that
/// call.
fn steps_with_waits(program_steps: &[ProgramStep]) -> Vec<Value> {
    let mut steps = Vec::new();
    for step in program_steps {
        if step.gap_s > 0 {
            steps.push(json!({ "wait_s": step.gap_s, "why": "time passes between these calls" }));
        }
        steps.push(call_step(step));
    }
    steps
}

/// The step of a case that sends the request of `step`, and only records the response.
pub(crate) fn call_step(step: &ProgramStep) -> Value {
    match &step.body {
        Body::Raw(text) => {
            json!({ "call": step.operation, "raw": { "body": text }, "observe": true })
        }
        // `Reading::Pages` means that the program compares all pages of a Query or Scan together. A `pages` step of a
        // case reads them in the same way, but cannot go through the segments of a parallel Scan, so that stays a
        // single call.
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

/// Converts a CreateTable request into an entry of the case file's `tables` object, which has keys such as
/// `"hash": "pk:S"`.
fn table_spec(request: &Value) -> Value {
    let mut other_parameters = request.as_object().cloned().unwrap_or_default();
    other_parameters.remove("TableName");
    other_parameters.remove("KeySchema");
    // A request has this mode by default, but the table of a case is on demand.
    other_parameters.entry("BillingMode").or_insert("PROVISIONED".into());
    // `settle: false` skips the wait until backups of the new table can be taken.
    let mut spec = json!({ "settle": false, "with": other_parameters });
    for (role, key) in ["hash", "range"].into_iter().zip(request.list("KeySchema")) {
        if let Some(name) = key.text("AttributeName") {
            spec.set(role, format!("{name}:{}", attribute_type(request, name)));
        }
    }
    spec
}

/// The type that a CreateTable request defines for an attribute, or else that of strings.
fn attribute_type<'r>(request: &'r Value, name: &str) -> &'r str {
    let mut definitions = request.list("AttributeDefinitions").iter();
    let definition = definitions.find(|it| it.is("AttributeName", name));
    definition.and_then(|it| it.text("AttributeType")).unwrap_or("S")
}

/// Replaces each table variable, such as `${t}`, by a name with the case's prefix, `${case}-t`. A case that creates its
/// tables in steps needs this, because `${t}` is defined only for a table that the case declares under `tables`.
pub(crate) fn with_case_prefix(json: &Value) -> Value {
    match json {
        Value::String(text) => text_with_case_prefix(text).into(),
        Value::Array(elements) => elements.iter().map(with_case_prefix).collect(),
        // A batch has table names as the names of fields.
        Value::Object(fields) => {
            fields.iter().map(|(name, value)| (text_with_case_prefix(name), with_case_prefix(value))).collect()
        }
        other => other.clone(),
    }
}

fn text_with_case_prefix(text: &str) -> String {
    text.replace("${t}", "${case}-t").replace("${u}", "${case}-u")
}

/// A file name: the target, the operation and a hash of the class of the difference.
pub fn name(target: &str, shrunk: &ShrunkItemProgram) -> String {
    let cause = &shrunk.difference.cause;
    let description = format!("{cause:?}");
    format!("{target}-{}-{:08x}", cause.operation.name().to_lowercase(), crc32fast::hash(description.as_bytes()))
}
