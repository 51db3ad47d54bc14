//! Lists the tables, backups and buckets that a request could change, so that the guard
//! ([`GuardedTarget`](super::GuardedTarget)) can block requests that would harm the user's data.
//!
//! Test cases send malformed requests on purpose, and services parse those differently. Given
//! `{"TableName": "a", "tablename": "b"}`, one service deletes `a` and another `b`. So every possible interpretation
//! counts. If the interpretations cannot be listed, that is an error, and the guard does not send the request.

use std::collections::BTreeSet;
use std::fmt;

use serde::de::{Deserializer as _, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::statement;
use crate::{Request, aws_backup};

const SERVICE: &str = "DynamoDB_20120810.";
const READING_VERBS: [&str; 7] = ["Describe", "List", "Get", "BatchGet", "TransactGet", "Query", "Scan"];

/// Something that a request would create, change or delete, under the name or ARN that the request gives.
#[derive(Debug, PartialEq, Eq)]
pub enum Reached {
    Table(String),
    /// Whichever of these words is the name of a table.
    AnyTable(BTreeSet<String>),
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

/// The operation of DynamoDB or AWS Backup that the service is asked for; empty if there is none.
pub fn operation(request: &Request) -> &str {
    let operation = target_header(request).and_then(|it| it.strip_prefix(SERVICE));
    let operation = operation.or_else(|| aws_backup::operation(request));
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
    if let Some(operation) = aws_backup::operation(request) {
        return of_aws_backup(operation, &request.body);
    }
    if let Some(header) = header.filter(|it| !it.starts_with(SERVICE)) {
        return Err(format!("{header} is no operation of DynamoDB"));
    }
    let body = serde_json::from_slice::<&RawValue>(&request.body);
    let body = body.map_err(|error| format!("its body is not JSON ({error})"));
    // Tests send malformed bodies to see the error. A service might take any word of such a body for the table's name.
    let tables_or_words = |names: Result<Vec<String>, String>| match names {
        Ok(names) => Ok(names.into_iter().map(Reached::Table).collect()),
        Err(why) => Ok(vec![Reached::AnyTable(words(&request.body).ok_or(why)?)]),
    };
    let texts = |path| texts(body.clone()?, path);
    let tables = |path| tables_or_words(texts(path));
    let statements = |path| {
        let statements = texts(path)?;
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
        "TagResource" | "UntagResource" | "PutResourcePolicy" | "DeleteResourcePolicy" => tables("ResourceArn"),
        "CreateGlobalTable" | "UpdateGlobalTable" | "UpdateGlobalTableSettings" => tables("GlobalTableName"),
        "RestoreTableFromBackup" | "RestoreTableToPointInTime" => tables("TargetTableName"),
        "ImportTable" => tables("TableCreationParameters/TableName"),
        "TransactWriteItems" => tables("TransactItems/[]/*/TableName"),
        "BatchWriteItem" => tables_or_words(body.clone().and_then(batch_tables)),
        "DeleteBackup" => Ok(Vec::from_iter(texts("BackupArn")?.into_iter().map(Reached::Backup))),
        "ExportTableToPointInTime" => {
            // With several prefixes, the whole bucket is taken to be reached.
            let prefix = match texts("S3Prefix")?.as_slice() {
                [prefix] if body.clone()?.get().contains("\"S3Prefix\"") => format!("{prefix}/"),
                _ => String::new(),
            };
            let files = |bucket| Reached::Files { bucket, prefix: prefix.clone() };
            Ok(texts("S3Bucket")?.into_iter().map(files).collect())
        }
        "ExecuteStatement" => statements("Statement"),
        "BatchExecuteStatement" => statements("Statements/[]/Statement"),
        "ExecuteTransaction" => statements("TransactStatements/[]/Statement"),
        _ if members(body.clone()?)?.is_empty() => Ok(Vec::new()),
        _ => Err("its operation is not known".to_owned()),
    }
}

/// No run creates a vault or a recovery point, so none may change or delete one.
fn of_aws_backup(operation: &str, body: &[u8]) -> Result<Vec<Reached>, String> {
    match operation {
        "StartRestoreJob" => {
            let body = serde_json::from_slice(body).map_err(|error| error.to_string())?;
            let names = texts(body, "Metadata/targetTableName")?;
            Ok(names.into_iter().map(Reached::Table).collect())
        }
        "PutRestoreValidationResult" => Ok(Vec::new()),
        _ => Err("vaults, plans and recovery points are never a run's own".to_owned()),
    }
}

/// Rejects a possible write to another host or path, where an emulator may serve S3 or its own administration API.
fn check_address(request: &Request) -> Result<(), String> {
    let (method, path) = (request.method.as_deref().unwrap_or("POST"), request.path.as_deref().unwrap_or("/"));
    let mut headers = request.headers.iter();
    let is_elsewhere = path != "/" || headers.any(|it| it.0.eq_ignore_ascii_case("host"));
    let is_safe = matches!(method, "GET" | "HEAD" | "OPTIONS") && !path.contains('?');
    match is_elsewhere && !is_safe {
        true => Err(format!("{method} with a path or host of its own may reach another service")),
        false => Ok(()),
    }
}

fn batch_tables(body: &RawValue) -> Result<Vec<String>, String> {
    let mut tables = Vec::new();
    for batch in select(body, "RequestItems")? {
        tables.extend(members(batch)?.into_iter().map(|it| it.0));
    }
    Ok(tables)
}

/// Every substring of a body that could be a table's name, with and without its `\u` escapes resolved. `None` if the
/// body is not text.
fn words(body: &[u8]) -> Option<BTreeSet<String>> {
    let text = str::from_utf8(body).ok().filter(|it| !it.contains('\0'))?;
    let mut pieces = text.split("\\u");
    let mut resolved = pieces.next()?.to_owned();
    for piece in pieces {
        let (digits, rest) = piece.split_at_checked(4).unwrap_or_default();
        let code = u32::from_str_radix(digits, 16).ok();
        resolved.push(code.and_then(char::from_u32).unwrap_or(' '));
        resolved.push_str(rest);
    }
    let is_separator = |it: char| !it.is_ascii_alphanumeric() && !"_.-".contains(it);
    let words = text.split(is_separator).chain(resolved.split(is_separator));
    Some(words.map(str::to_owned).collect())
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
    members.map_err(|_| "its body has something else where an object belongs".to_owned())
}

/// The values other than null at a path of member names. `[]` stands for the elements of a list, and `*` for the
/// actions of a transaction that write.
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
                values.extend(elements.map_err(|_| "its body has something else where a list belongs")?);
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
    let text = |value: &RawValue| serde_json::from_str(value.get()).map_err(|_| format!("its {name} is not a string"));
    select(body, path)?.into_iter().map(text).collect()
}
