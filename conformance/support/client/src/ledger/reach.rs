//! Reads from a request what it may change, on any service that could receive it.
//!
//! Parsers differ: one takes the first of two members with the same name and another the last, and some ignore the case of a
//! name. So every reading counts. A request that allows no certain reading is an error, and the guard does not send it.

use std::fmt;

use serde::de::{Deserializer as _, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::statement;
use crate::Request;

const SERVICE: &str = "DynamoDB_20120810.";
const READING_VERBS: [&str; 7] = [
    "Describe",
    "List",
    "Get",
    "BatchGet",
    "TransactGet",
    "Query",
    "Scan",
];

/// Something that a request would create, change or delete, under the name or ARN that the request gives.
#[derive(Debug, PartialEq, Eq)]
pub enum Reached {
    Table(String),
    Backup(String),
    /// The objects of a bucket whose keys begin with `prefix`.
    Files {
        bucket: String,
        prefix: String,
    },
}

/// The value of the header by which the service chooses the operation. A case may set it to anything.
fn target_header(request: &Request) -> Option<&str> {
    let mut overrides = request.headers.iter();
    match overrides.rfind(|(name, _)| name.eq_ignore_ascii_case("x-amz-target")) {
        Some((_, value)) => value.as_deref(),
        None => request.target.as_deref(),
    }
}

/// The operation of DynamoDB that the service is asked for; empty if there is none.
pub fn operation(request: &Request) -> &str {
    let operation = target_header(request).and_then(|it| it.strip_prefix(SERVICE));
    operation.unwrap_or_default()
}

/// Everything that a request may change. The error says what was not understood.
pub fn of(request: &Request) -> Result<Vec<Reached>, String> {
    check_address(request)?;
    let header = target_header(request);
    let verb = header.and_then(|it| it.split_once('.')).unwrap_or_default();
    let is_read = READING_VERBS.iter().any(|it| verb.1.starts_with(it));
    if is_read && verb.1.bytes().all(|it| it.is_ascii_alphanumeric()) {
        return Ok(Vec::new());
    }
    if let Some(header) = header.filter(|it| !it.starts_with(SERVICE)) {
        return Err(format!("{header} is no operation of DynamoDB"));
    }
    // Cases cut the last brace off to see the error, and a lenient parser reads the same members without it.
    let closed;
    let body = match serde_json::from_slice::<&RawValue>(&request.body) {
        Err(error) if error.is_eof() => {
            closed = [&request.body, &b"}"[..]].concat();
            serde_json::from_slice(&closed).map_err(|_| error)
        }
        body => body,
    };
    let body = body.map_err(|error| format!("its body is not JSON ({error})"))?;
    let tables = |path| Ok(texts(body, path)?.into_iter().map(Reached::Table).collect());
    let statements = |path| {
        let statements = texts(body, path)?;
        let written = statements.iter().map(|it| statement::written_table(it));
        let written: Vec<_> = written.collect::<Result<_, _>>()?;
        Ok(written.into_iter().flatten().map(Reached::Table).collect())
    };
    match operation(request) {
        "CreateBackup" => Ok(Vec::new()),
        "PutItem"
        | "UpdateItem"
        | "DeleteItem"
        | "CreateTable"
        | "UpdateTable"
        | "DeleteTable"
        | "UpdateTimeToLive"
        | "UpdateContinuousBackups"
        | "UpdateContributorInsights"
        | "UpdateTableReplicaAutoScaling"
        | "EnableKinesisStreamingDestination"
        | "UpdateKinesisStreamingDestination"
        | "DisableKinesisStreamingDestination" => tables("TableName"),
        "TagResource" | "UntagResource" | "PutResourcePolicy" | "DeleteResourcePolicy" => {
            tables("ResourceArn")
        }
        "CreateGlobalTable" | "UpdateGlobalTable" | "UpdateGlobalTableSettings" => {
            tables("GlobalTableName")
        }
        "RestoreTableFromBackup" | "RestoreTableToPointInTime" => tables("TargetTableName"),
        "ImportTable" => tables("TableCreationParameters/TableName"),
        "TransactWriteItems" => tables("TransactItems/[]/*/TableName"),
        "BatchWriteItem" => {
            let mut tables = Vec::new();
            for batch in select(body, "RequestItems")? {
                tables.extend(members(batch)?.into_iter().map(|it| Reached::Table(it.0)));
            }
            Ok(tables)
        }
        "DeleteBackup" => Ok(Vec::from_iter(
            texts(body, "BackupArn")?.into_iter().map(Reached::Backup),
        )),
        "ExportTableToPointInTime" => {
            // With several prefixes, the whole bucket is taken to be reached.
            let prefix = match texts(body, "S3Prefix")?.as_slice() {
                [prefix] if body.get().contains("\"S3Prefix\"") => format!("{prefix}/"),
                _ => String::new(),
            };
            let files = |bucket| Reached::Files {
                bucket,
                prefix: prefix.clone(),
            };
            Ok(texts(body, "S3Bucket")?.into_iter().map(files).collect())
        }
        "ExecuteStatement" => statements("Statement"),
        "BatchExecuteStatement" => statements("Statements/[]/Statement"),
        "ExecuteTransaction" => statements("TransactStatements/[]/Statement"),
        _ if members(body)?.is_empty() => Ok(Vec::new()),
        _ => Err("its operation is not known".to_owned()),
    }
}

/// Beside DynamoDB, an emulator serves S3 and its own controls, which it tells apart by host and path.
fn check_address(request: &Request) -> Result<(), String> {
    let (method, path) = (
        request.method.as_deref().unwrap_or("POST"),
        request.path.as_deref().unwrap_or("/"),
    );
    let mut headers = request.headers.iter();
    let is_elsewhere = path != "/" || headers.any(|it| it.0.eq_ignore_ascii_case("host"));
    let is_safe = matches!(method, "GET" | "HEAD" | "OPTIONS") && !path.contains('?');
    match is_elsewhere && !is_safe {
        true => Err(format!(
            "{method} with a path or host of its own may reach another service"
        )),
        false => Ok(()),
    }
}

/// The members of an object, with repetitions. Their values stay unparsed.
fn members(object: &RawValue) -> Result<Vec<(String, &RawValue)>, String> {
    struct Members;
    impl<'de> Visitor<'de> for Members {
        type Value = Vec<(String, &'de RawValue)>;

        fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
            out.write_str("an object")
        }

        fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
            std::iter::from_fn(|| map.next_entry().transpose()).collect()
        }
    }
    let members = serde_json::Deserializer::from_str(object.get()).deserialize_map(Members);
    members.or_else(|_| mistyped(object, "an object"))
}

/// A value of another type than `expected` reaches nothing if no three letters in it could be a name. Cases send such values.
fn mistyped<T>(value: &RawValue, expected: &str) -> Result<Vec<T>, String> {
    let mut words = value.get().split(|it| "\"[]{}:, ".contains(it));
    match words.all(|word| word.len() < 3) {
        true => Ok(Vec::new()),
        false => Err(format!(
            "its body has something else where {expected} belongs"
        )),
    }
}

/// The values other than null at a path of member names. `[]` stands for the elements of a list, and `*` for the actions of a
/// transaction that write.
fn select<'j>(body: &'j RawValue, path: &str) -> Result<Vec<&'j RawValue>, String> {
    let mut values = vec![body];
    for step in path.split('/') {
        let is_selected = |name: &str| match step {
            "*" => name != "ConditionCheck",
            _ => name.eq_ignore_ascii_case(step),
        };
        for value in std::mem::take(&mut values) {
            if step == "[]" {
                let elements = serde_json::from_str::<Vec<&RawValue>>(value.get());
                values.extend(elements.or_else(|_| mistyped(value, "a list"))?);
            } else {
                let selected = members(value)?.into_iter().filter(|it| is_selected(&it.0));
                values.extend(selected.map(|it| it.1));
            }
        }
        values.retain(|value| value.get() != "null");
    }
    Ok(values)
}

fn texts(body: &RawValue, path: &str) -> Result<Vec<String>, String> {
    let name = path.rsplit('/').next().unwrap_or(path);
    let text = |value: &RawValue| {
        serde_json::from_str(value.get()).map_err(|_| format!("its {name} is not a string"))
    };
    select(body, path)?.into_iter().map(text).collect()
}
