//! Creates and deletes tables.

use std::time::Duration;

use lookback_protocol::wire::Request;
use serde_json::{Value, json};

use super::{AdminError, Driver};
use crate::caller::{Caller, request_body};

/// How long a new table may take to be ACTIVE.
const ACTIVE_TIMEOUT: Duration = Duration::from_secs(120);

/// Creates a table with a recorded call, and waits until it is ACTIVE.
///
/// # Errors
/// The request fails, or the table is not ACTIVE in time.
pub async fn create(
    caller: &Caller,
    client: u32,
    request: &Request,
    name: &str,
) -> Result<(), String> {
    // While the task is registered, a run that advances the target's clock gives it time to run first.
    let _task = caller.time.register_task();
    let (_, answer) = caller
        .call(client, "CreateTable", request_body(request))
        .await;
    match answer {
        Some(answer) if answer.is_ok() => {}
        Some(answer) => return Err(format!("CreateTable {name}: {}", answer.outline())),
        None => return Err(format!("CreateTable {name}: no answer")),
    }
    let body = json!({ "TableName": name });
    let until_us = caller.time.now_us() + i64::try_from(ACTIVE_TIMEOUT.as_micros()).unwrap_or(0);
    while caller.time.now_us() < until_us && !caller.time.is_stopped() {
        let answer = caller.call_unrecorded("DescribeTable", &body).await?;
        if answer.at("/Table/TableStatus").and_then(Value::as_str) == Some("ACTIVE") {
            return Ok(());
        }
        caller.time.sleep(Duration::from_millis(250)).await;
    }
    Err(format!(
        "{name} is not ACTIVE after {} s",
        ACTIVE_TIMEOUT.as_secs()
    ))
}

impl Driver {
    /// Deletes a restored table. If that fails, the final clean-up tries again.
    pub(super) async fn drop_table(&self, name: &str) -> Result<(), AdminError> {
        self.request_unrecorded("DeleteTable", &json!({ "TableName": name }))
            .await
            .map(drop)
            .map_err(AdminError::during_clean_up)
    }
}
