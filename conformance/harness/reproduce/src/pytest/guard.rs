//! Keeps a generated test from changing resources that it did not create. It analyses requests with [`reach::of`], as
//! the guard of `lookback check` does.
//!
//! Most names start with the test's prefix `${case}`, and are safe. For any other name, [`mark`] adds a [`Guard`] to
//! the step. For example, a DeleteTable of `missing` gets `Guard::Table("missing")`. The `TestWriter` turns that into a
//! run-time check that the name does not belong to someone else's resource.
//!
//! Names are handled as *templates*: strings in which variables such as `${case}` are not yet replaced.

use std::collections::BTreeSet;

use lookback_case_format::case::fault::Load;
use lookback_client::Operation::{self, CreateBackup};
use lookback_client::Request;
use lookback_client::body::table_name;
use lookback_client::ledger::reach::{self, Reached};
use lookback_sequence::json::{Json, as_text, template};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{Action, Guard, Step, TABLE_PREFIX};
use serde_json::Value;

/// Replaces `${case}` during the analysis, because a PartiQL statement parses only if its table name is valid.
const STAND_IN_PREFIX: &str = "lookback-own-prefix";
/// Where the response about a table has that table's ARN, or that of its new backup.
const OWN_ARNS: [&str; 3] = ["/TableDescription/TableArn", "/Table/TableArn", "/BackupDetails/BackupArn"];

/// The request of a step as the guard of `check` would see it.
fn request(step: &Step, operation: Operation, body: &str) -> Request {
    let raw = step.raw().cloned().unwrap_or_default();
    let mut request = Request::of(operation, &Value::Null);
    request.body = body.replace("${case}", STAND_IN_PREFIX).into_bytes().into();
    request.target = raw.target.unwrap_or(request.target);
    request.headers = raw.headers.into_iter().collect();
    request.method = raw.method;
    request.path = raw.path;
    request
}

/// Gives each step its guards. `steps` are those that the test is written from, and `sequence` only supplies the names
/// of the test's buckets. The error says which request cannot be guarded, and becomes the reason to skip the test.
pub fn mark(sequence: &Sequence, steps: &mut [Step]) -> Result<(), String> {
    // The templates, such as `${bucket}`, that are known to name a resource of the test.
    let mut own = BTreeSet::from_iter(sequence.buckets.iter().map(|name| template(name)));
    for step in steps {
        step.marks.guards = guards_of(step, &own).map_err(|why| reason_to_skip(step, &why))?;
        for name in step.defined_variables() {
            if binds_own_arn(step, name) {
                own.insert(template(name));
            } else {
                // The variable may have held a name of the test before, and now gets an unknown value.
                own.remove(&template(name));
            }
        }
    }
    Ok(())
}

fn reason_to_skip(step: &Step, why: &str) -> String {
    // The only step without an operation that can be refused is an upload to S3.
    let operation = step.operation().unwrap_or(Operation::Other("PutObject"));
    format!("{operation} could change something that this test has not created, because {why}")
}

/// Whether a step gives a variable the ARN of a table of the test, or of a backup of one.
fn binds_own_arn(step: &Step, variable: &str) -> bool {
    let input = step.input();
    let table = input.get("TargetTableName").or(input.get("TableName"));
    let is_own_table = table.and_then(Value::as_str).is_some_and(|it| it.starts_with(TABLE_PREFIX));
    let mut bindings = step.bound();
    is_own_table && bindings.any(|(name, pointer)| name == variable && OWN_ARNS.contains(&pointer.as_str()))
}

/// The resources that a step may change. `body` is the text that it sends. The error says why they cannot be known.
fn reached_by(step: &Step, body: &str) -> Result<Vec<Reached>, String> {
    match &step.action {
        Action::Put(put) => Ok(vec![Reached::Files { bucket: put.bucket.clone(), prefix: put.put.clone() }]),
        // A restart may happen under load, and that load writes to a table.
        Action::Restart(restart) => match &restart.input.load {
            Some(Load::PutItem(table) | Load::TransactWriteItems(table)) => Ok(vec![Reached::Table(table.clone())]),
            None => Ok(Vec::new()),
        },
        _ => reached_by_request(step, body),
    }
}

fn reached_by_request(step: &Step, body: &str) -> Result<Vec<Reached>, String> {
    let Some(operation) = step.operation() else {
        return Ok(Vec::new());
    };
    // A name that really starts with the stand-in would be mistaken for one that starts with `${case}`.
    if body.contains(STAND_IN_PREFIX) {
        return Err(format!("it has the text {STAND_IN_PREFIX}"));
    }
    // `reach::of` does not count a backup as a change of its table, because `lookback check` deletes the backup
    // afterwards. A test must not back up someone else's table at all.
    if step.calls(CreateBackup) && step.raw().is_none() {
        return match step.input().text("TableName") {
            Some(table) => Ok(vec![Reached::Table(table.into())]),
            None => Ok(Vec::new()),
        };
    }
    reach::of(&request(step, operation, body))
}

/// Whether the name of a top-level field, or the raw body, contains a variable. The affected table is then known only
/// at run time.
fn has_variable_fields(step: &Step) -> bool {
    match step.raw().and_then(|raw| raw.body.as_ref()) {
        Some(text) => text.contains("${"),
        None => step.input().fields("").any(|(name, _)| name.contains("${")),
    }
}

/// Turns a name from the analysed request back into the step's template. `None` if it is known to belong to the test.
fn foreign_name(name: &str, own: &BTreeSet<String>) -> Option<String> {
    let name = name.replace(STAND_IN_PREFIX, "${case}");
    let plain_name = if name.starts_with("arn:") { table_name(&name) } else { &name };
    if plain_name.starts_with("${case}") || own.contains(&name) {
        return None;
    }
    Some(name)
}

/// The guards that a step needs. `own` has the templates that are known to name a resource of the test.
fn guards_of(step: &Step, own: &BTreeSet<String>) -> Result<Vec<Guard>, String> {
    let input = step.wire_body();
    let body = as_text(&input);
    let creates_table = step.definition_pointer().is_some() || step.input().has("TargetTableName");
    let mut guards = Vec::new();
    if has_variable_fields(step) && !step.is_read() {
        guards.push(Guard::Request(input.clone()));
    }
    for reached in reached_by(step, &body)? {
        let guard = match reached {
            Reached::Table(name) if creates_table => foreign_name(&name, own).map(Guard::NewTable),
            Reached::Table(name) => foreign_name(&name, own).map(Guard::Table),
            Reached::Backup(arn) => foreign_name(&arn, own).map(Guard::Backup),
            Reached::Files { prefix, .. } if prefix.split(['/', '\\']).any(|it| it == "..") => {
                return Err("a key with `..` may lead out of its bucket".to_owned());
            }
            Reached::Files { bucket, .. } => foreign_name(&bucket, own).map(Guard::Bucket),
            // `AnyTable` means that the request is malformed, so that any word in it may name its table. The test then
            // searches the request as text at run time, and a `\u` escape could hide a name from that search.
            Reached::AnyTable(_) if body.contains("\\u") => {
                return Err("it is malformed, and has escapes".to_owned());
            }
            Reached::AnyTable(_) => Some(Guard::Request(input.clone())),
        };
        guards.extend(guard);
    }
    guards.dedup();
    Ok(guards)
}
