//! Distinguishes work that never ends, such as an export that stays `IN_PROGRESS`, from work that is only slow.
//! DynamoDB's documentation sets no time limit for such work, so being slow is not a defect.

use std::time::Duration;

use lookback_client::wait::Wait;
use lookback_client::{Answer, Request, Target};
use lookback_reporting::incidents::{Incident, IncidentKind};
use serde_json::Value;

/// The real time that work on a small table gets before it is examined.
pub const REAL_TIME_MIN: Duration = Duration::from_secs(60);
const JUMP: Duration = Duration::from_secs(3 * 86_400);
/// The real time after the jump, in which a timer of the service can notice it.
const WATCH_TIME: Duration = Duration::from_secs(5);

/// What has become of work that was in progress when its wait ran out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Examination {
    NeverEnds(Incident),
    /// It has ended after all, or makes progress.
    Slow,
    /// Not all clocks can be moved, or the service describes no work.
    Unknown,
}

/// The first status in a response that says that the service is at work, such as CREATING.
pub fn pending_status(value: &Value) -> Option<&str> {
    match value {
        Value::Array(elements) => elements.iter().find_map(pending_status),
        Value::Object(fields) => fields.iter().find_map(|(name, value)| match value.as_str() {
            Some(text) if name.ends_with("Status") => is_pending(text).then_some(text),
            _ => pending_status(value),
        }),
        _ => None,
    }
}

fn is_pending(status: &str) -> bool {
    status.ends_with("ING") || status == "IN_PROGRESS"
}

/// Examines the work that the Describe request `poll` reports on. The clock is days ahead afterwards, so any test that
/// was running on this service must not be judged further.
pub async fn examine(target: &dyn Target, poll: &Request) -> Examination {
    if !poll.operation.is_describe() {
        return Examination::Unknown;
    }
    let before = describe(target, poll).await;
    if before.as_ref().and_then(pending_status).is_none() {
        return Examination::Unknown;
    }
    let Some(jump) = target.wait_on_all_clocks(JUMP) else {
        return Examination::Unknown;
    };
    if jump.await.is_err() {
        return Examination::Unknown;
    }
    // The jump alone may change a description, whose sizes are refreshed every few hours. So progress counts from here.
    let Some(after_jump) = describe(target, poll).await else {
        return Examination::Slow;
    };
    let Some(incident) = incident(poll.operation.name(), &after_jump) else {
        return Examination::Slow;
    };
    let mut wait = Wait::new(WATCH_TIME);
    while wait.sleep().await.is_ok() {
        if describe(target, poll).await.as_ref() != Some(&after_jump) {
            return Examination::Slow;
        }
    }
    Examination::NeverEnds(incident)
}

async fn describe(target: &dyn Target, poll: &Request) -> Option<Value> {
    let answer = Answer::new(target.call(poll).await.ok()?);
    match answer.is_ok() {
        true => answer.json,
        false => None,
    }
}

/// The incident for a response to `operation`; `None` if that shows no work in progress.
pub fn incident(operation: &str, response: &Value) -> Option<Incident> {
    let status_at = |pointer: &str| {
        let status = response.pointer(pointer)?.as_str()?;
        is_pending(status).then_some(status)
    };
    let table_status = status_at("/Table/TableStatus");
    let is_restore = response.pointer("/Table/RestoreSummary/RestoreInProgress");
    let indexes = response.pointer("/Table/GlobalSecondaryIndexes");
    let subject = match operation {
        "DescribeImport" => "an import",
        "DescribeExport" => "an export",
        "DescribeBackup" => "a backup",
        _ if table_status.is_some() && is_restore == Some(&Value::Bool(true)) => "a restored table",
        _ if table_status.is_some() => "a table",
        _ if indexes.and_then(pending_status).is_some() => "an index",
        _ => "a setting",
    };
    let status = table_status.or(pending_status(response))?;
    let title = format!("{subject} is still {status} after days");
    Some(Incident { operation: Some(operation.to_owned()), ..Incident::new(IncidentKind::Unfinished, title) })
}
