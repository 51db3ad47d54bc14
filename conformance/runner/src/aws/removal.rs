//! One attempt to delete a table, a backup or a bucket.

use std::fmt;

use serde_json::{Value, json};

use crate::target::{Caller, Request, Target, retry};

/// A resource to delete. Tables and backups carry the [`Caller`], which selects the region that they are in.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Resource {
    /// A backup's ARN.
    Backup(Caller, String),
    /// A table's name.
    Table(Caller, String),
    /// A bucket's name.
    Bucket(String),
    /// The ARN of an export that may still write files.
    RunningExport(String),
}

impl fmt::Display for Resource {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Backup(_, arn) => write!(formatter, "backup {arn}"),
            Self::Table(Caller::Own, name) => write!(formatter, "table {name}"),
            Self::Table(_, name) => write!(formatter, "table {name} in the other region"),
            Self::RunningExport(arn) => write!(formatter, "the files of export {arn}"),
            Self::Bucket(name) => write!(formatter, "bucket {name} with everything in it"),
        }
    }
}

/// The result of a deletion request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The deletion has started.
    Accepted,
    /// The resource no longer exists.
    Gone,
    /// Retry later: the resource is CREATING or in use by a restore or an export, its deletion protection has just been
    /// disabled, or a limit is reached.
    Busy(String),
    /// A failure that waiting is unlikely to fix.
    Refused(String),
}

/// Requests one deletion, and disables deletion protection if that prevents it.
pub(super) async fn remove(target: &dyn Target, resource: &Resource) -> Outcome {
    let (caller, operation, body) = match resource {
        Resource::Backup(caller, arn) => (*caller, "DeleteBackup", json!({ "BackupArn": arn })),
        Resource::Table(caller, name) => (*caller, "DeleteTable", json!({ "TableName": name })),
        Resource::RunningExport(_) => return Outcome::Busy("it is still running".to_owned()),
        Resource::Bucket(name) => return remove_bucket(target, name).await,
    };
    let outcome = send(target, caller, operation, &body).await;
    match (resource, &outcome) {
        (Resource::Table(_, name), (Outcome::Refused(_), Some(error)))
            if error == "ValidationException" =>
        {
            let update = json!({ "TableName": name, "DeletionProtectionEnabled": false });
            match send(target, caller, "UpdateTable", &update).await.0 {
                Outcome::Accepted => Outcome::Busy("deletion protection was on".to_owned()),
                // Protection was not the cause, so report the original error.
                Outcome::Refused(_) => outcome.0,
                other => other,
            }
        }
        _ => outcome.0,
    }
}

async fn remove_bucket(target: &dyn Target, name: &str) -> Outcome {
    let Some(buckets) = target.buckets() else {
        return Outcome::Gone;
    };
    match buckets.remove(name).await {
        Ok(()) => Outcome::Accepted,
        // A running export has added objects.
        Err(error) if error.is_bucket_not_empty() => Outcome::Busy(error.to_string()),
        Err(error) => Outcome::Refused(error.to_string()),
    }
}

/// Sends a request, and returns its outcome and its error type, if any.
async fn send(
    target: &dyn Target,
    caller: Caller,
    operation: &str,
    body: &Value,
) -> (Outcome, Option<String>) {
    let request = Request {
        caller,
        ..Request::of(operation, body)
    };
    let answer = match retry::call(target, &request).await {
        Ok(answer) => answer,
        Err(error) => return (Outcome::Refused(error.to_string()), None),
    };
    let error = answer.error().map(str::to_owned);
    let error_type = error.as_deref().unwrap_or_default();
    let outcome = if answer.is_ok() {
        Outcome::Accepted
    } else if error_type.ends_with("NotFoundException") {
        Outcome::Gone
    } else if answer.is_throttle()
        || error_type.contains("InUse")
        || error_type == "LimitExceededException"
    {
        Outcome::Busy(answer.outline())
    } else {
        Outcome::Refused(format!("{operation}: {}", answer.outline()))
    };
    (outcome, error)
}
