//! Detects when a service goes down and comes back, by polling ListTables. An open port is not enough, because a
//! service may already listen while it loads its data.

use std::time::Duration;

use lookback_client::{Answer, Request, Target};
use serde_json::json;

/// How long a service may take from its start until it serves.
pub const START_TIMEOUT: Duration = Duration::from_secs(180);
/// The pause between polls for an outage. It is short, because a restart that fits between two polls goes unnoticed.
const WATCH_PAUSE: Duration = Duration::from_millis(2);
const RETURN_PAUSE: Duration = Duration::from_millis(25);

fn listing() -> Request {
    Request::of("ListTables", &json!({ "Limit": 1 }))
}

/// Whether the service accepts ListTables; `None` without a response, or with one that asks for another try.
pub(crate) async fn lists_tables(target: &dyn Target) -> Option<bool> {
    let answer = Answer::new(target.call(&listing()).await.ok()?);
    let is_transient = answer.is_throttle() || answer.is_server_error();
    (!is_transient || answer.not_implemented().is_some()).then(|| answer.is_ok())
}

/// Completes when a request gets no response, or a gateway reports that the service is unavailable.
pub async fn until_away(target: &dyn Target) {
    while let Ok(answer) = target.call(&listing()).await
        && !(502..=504).contains(&answer.status)
    {
        tokio::time::sleep(WATCH_PAUSE).await;
    }
}

/// Returns whether the service serves within [`START_TIMEOUT`].
pub async fn comes_back(target: &dyn Target) -> bool {
    let serves = async {
        while lists_tables(target).await.is_none() {
            tokio::time::sleep(RETURN_PAUSE).await;
        }
    };
    tokio::time::timeout(START_TIMEOUT, serves).await.is_ok()
}
