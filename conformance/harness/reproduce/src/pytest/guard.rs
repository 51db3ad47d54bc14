//! Keeps a test from changing what it has not created, by the same reading of requests as the guard of `check`.
//!
//! Most names have the test's prefix, and need nothing. Before any other, the test makes sure that nothing foreign has it.

use std::collections::BTreeSet;

use lookback_cases::case::fault::Load;
use lookback_client::Request;
use lookback_client::ledger::reach::{self, Reached};
use serde_json::Value;

use crate::json::Json;
use crate::sequence::Sequence;
use crate::step::{Action, OWN, Step};

/// Stands for `${case}`, because a statement is understood only if its table has a legal name.
const PREFIX: &str = "lookback-own-prefix";
/// Where the response about a table has that table's ARN, or that of its new backup.
const OWN_ARNS: [&str; 3] = [
    "/TableDescription/TableArn",
    "/Table/TableArn",
    "/BackupDetails/BackupArn",
];

fn request(step: &Step, operation: &str, body: &str) -> Request {
    let raw = step.raw().cloned().unwrap_or_default();
    let mut request = Request::of(operation, &Value::Null);
    request.body = body.replace("${case}", PREFIX).into_bytes();
    request.target = raw.target.unwrap_or(request.target);
    request.headers = raw.headers.into_iter().collect();
    (request.method, request.path) = (raw.method, raw.path);
    request
}

/// `own` are the templates that are known to stand for something of the test.
fn of_step(step: &Step, own: &BTreeSet<String>) -> Result<Vec<(String, Value)>, String> {
    let input = step.wire_body();
    let body = crate::json::as_text(&input);
    let reached = match (&step.action, step.operation()) {
        (Action::Put(it), _) => vec![Reached::Files {
            bucket: it.bucket.clone(),
            prefix: it.put.clone(),
        }],
        (Action::Restart(it), _) => match &it.input.load {
            Some(Load::PutItem(it) | Load::TransactWriteItems(it)) => {
                vec![Reached::Table(it.clone())]
            }
            None => Vec::new(),
        },
        (_, None) => Vec::new(),
        _ if body.contains(PREFIX) => return Err(format!("it has the text {PREFIX}")),
        // `check` would delete the backup by its ledger, but could not undo that a foreign table was read into it.
        (_, Some("CreateBackup")) if step.raw().is_none() => {
            Vec::from_iter(input.text("TableName").map(|it| Reached::Table(it.into())))
        }
        (_, Some(operation)) => reach::of(&request(step, operation, &body))?,
    };
    let mut guards = Vec::new();
    // A variable may turn out to be the field that names a table.
    let has_open_field = input.fields("").any(|it| it.0.contains("${"));
    let raw_body = step.raw().and_then(|it| it.body.as_ref());
    if (has_open_field || raw_body.is_some_and(|it| it.contains("${"))) && !step.is_read() {
        guards.push(("request".into(), input.clone()));
    }
    let creates = step.definition_pointer().is_some() || step.input().has("TargetTableName");
    for it in reached {
        let (kind, name) = match it {
            Reached::Table(name) => (if creates { "new table" } else { "table" }, name),
            Reached::Backup(arn) => ("backup", arn),
            Reached::Files { prefix, .. } if prefix.split(['/', '\\']).any(|it| it == "..") => {
                return Err("a key with `..` may lead out of its bucket".to_owned());
            }
            Reached::Files { bucket, .. } => ("bucket", bucket),
            Reached::AnyTable(_) if body.contains("\\u") => {
                return Err("it is malformed, and has escapes".to_owned());
            }
            Reached::AnyTable(_) => {
                guards.push(("request".into(), input.clone()));
                continue;
            }
        };
        let name = name.replace(PREFIX, "${case}");
        let table = name
            .split_once(":table/")
            .filter(|_| name.starts_with("arn:"))
            .map_or(&*name, |it| it.1);
        if !table.starts_with("${case}") && !own.contains(&name) {
            guards.push((kind.into(), name.into()));
        }
    }
    guards.dedup();
    Ok(guards)
}

/// Gives each step its guards. The error says which request is not understood.
pub fn mark(sequence: &Sequence, steps: &mut [Step]) -> Result<(), String> {
    let template = |name: &String| format!("${{{name}}}");
    let mut own = BTreeSet::from_iter(sequence.buckets.iter().map(template));
    for step in steps {
        let guards = of_step(step, &own).map_err(|why| {
            let operation = step.operation().unwrap_or("PutObject");
            format!(
                "{operation} could change something that this test has not created, because {why}"
            )
        })?;
        for name in step.defined_variables() {
            let input = step.input();
            let table = input.get("TargetTableName").or(input.get("TableName"));
            let is_own = table
                .and_then(Value::as_str)
                .is_some_and(|it| it.starts_with(OWN));
            let is_arn = |it: (_, &String)| it.0 == name && OWN_ARNS.contains(&it.1.as_str());
            match is_own && step.bound().any(is_arn) {
                true => own.insert(template(name)),
                false => own.remove(&template(name)),
            };
        }
        step.marks.guards = guards;
    }
    Ok(())
}
