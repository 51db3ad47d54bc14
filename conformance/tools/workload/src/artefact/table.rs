//! Creates and deletes tables.

use lookback_client::ledger::{Ledger, Outcome, Resource};
use lookback_client::retry::Backoff;
use lookback_client::wait::{TimedOut, Wait};
use lookback_protocol::wire::Request;
use serde_json::{Value, json};

use super::{AdminError, Driver};
use crate::caller::{Caller, request_body};

/// The limit of each wait in real time, in seconds, if the caller sets none.
pub(super) const WAIT_S_MAX: f64 = 120.0;

/// Creates a table with a recorded call, and waits until it is ACTIVE.
///
/// # Errors
/// The request fails, or the table is not ACTIVE in time.
pub async fn create(caller: &Caller, client: u32, request: &Request, name: &str) -> Result<(), String> {
    let active = create_within(caller, client, request, name, WAIT_S_MAX).await?;
    active.map(drop).map_err(|timed_out| format!("{name} is not ACTIVE {timed_out}"))
}

/// Like [`create`], and returns the table's description. The inner error means that the table exists, but has not
/// become ACTIVE within `wait_s_max`.
pub(crate) async fn create_within(
    caller: &Caller,
    client: u32,
    request: &Request,
    name: &str,
    wait_s_max: f64,
) -> Result<Result<Value, TimedOut>, String> {
    // While the task is registered, a run that advances the target's clock gives it time to run first.
    let _task = caller.time.register_task();
    let (_, answer) = caller.call(client, "CreateTable", request_body(request)).await;
    match answer {
        Some(answer) if answer.is_ok() => {}
        Some(answer) => return Err(format!("CreateTable {name}: {}", answer.outline())),
        None => return Err(format!("CreateTable {name}: no response")),
    }
    let body = json!({ "TableName": name });
    let (target, mut wait) = (caller.unrecorded(), Wait::of_seconds(wait_s_max));
    while !caller.time.is_stopped() {
        let answer = caller.call_unrecorded("DescribeTable", &body).await?;
        if answer.at("/Table/TableStatus").and_then(Value::as_str) == Some("ACTIVE") {
            // The checker needs the description too, so that it does not blame a restore for repeating its mistakes.
            caller.call_with(client, "DescribeTable", &body).await;
            return Ok(Ok(answer.at("/Table").cloned().unwrap_or_default()));
        }
        if let Err(timed_out) = wait.pause(&target).await {
            return Ok(Err(timed_out));
        }
    }
    Err(format!("{name}: not done when the run ended"))
}

impl Driver {
    /// Deletes a restored table or the bucket. If that fails, the final clean-up tries again.
    pub(super) async fn remove(&self, resource: &Resource) -> Result<(), AdminError> {
        self.caller.wait_for_restart().await;
        let (mut ledger, target) = (Ledger::new(&self.prefix), self.caller.unrecorded());
        ledger.add_prefix(&self.prefix.to_lowercase());
        match ledger.remove(&target, resource, &Backoff::default()).await {
            Outcome::Deleted => Ok(()),
            Outcome::Busy(_) | Outcome::Refused(_) | Outcome::Failing(_) | Outcome::Unreachable(_) => {
                Err(AdminError::Skipped("a restored table or the bucket could not be deleted at once".to_owned()))
            }
        }
    }
}
